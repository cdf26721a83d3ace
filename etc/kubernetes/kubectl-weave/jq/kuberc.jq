# Prints a document of a kuberc without what changes kubectl's commands. The
# version v1alpha1 calls the defaults "overrides".

"---", del(.defaults, .overrides, .aliases, .metadata)
