# Prints the namespaces whose workloads the suggested policies may name.
# Variables: cluster only

[$only, (.[].record.Flows[]? | select(.Passed and .Allowed) |
	select(.Port != 53 or .Server.Labels["k8s-app"] != "kube-dns") |
	.Client.Namespace, .Server.Namespace | strings)] |
unique[] | select(test("\\A[a-z0-9][-a-z0-9]*\\z"))
