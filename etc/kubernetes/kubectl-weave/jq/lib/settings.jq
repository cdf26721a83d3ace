# The daemon's settings in a pod template, as objects from name to text.

def daemon: first(.spec.containers[]? | select(.name == "weave")) // {};
def variable($name): first(daemon.env[]? | select(.name == $name).value) // "";
def options: [scan("(?:^|\\s)(?:-o\\s*|--)([a-z0-9-]+)=(\\S*)") | {(.[0]): .[1]}] | add // {};
# Those that the operator has given, so without the chart's default range.
def own_settings:
	({"ipalloc-range": variable("IPALLOC_RANGE"), mtu: variable("WEAVE_MTU")} |
	    with_entries(select(.value | IN("", "10.32.0.0/12") | not))) +
	(variable("EXTRA_ARGS") | options) +
	(daemon | [.command[]?, .args[]?] | join(" ") | options);

# Takes the DaemonSet. False for the manifest, and for Argo CD or whatever else applies
# the output of "helm template". Helm's annotation stays when Argo CD adopts a release.
def is_managed_by_helm: .metadata |
	.labels["app.kubernetes.io/managed-by"] == "Helm" and .annotations["meta.helm.sh/release-name"] != null and
	.annotations["argocd.argoproj.io/tracking-id"] == null and all(.managedFields[]?; .manager != "argocd-controller");
