# Prints policies that let the pods of the test talk, where a ClusterNetworkPolicy
# of the tier Baseline closes new namespaces.

{apiVersion: "v1", kind: "List", items: [
{metadata: {name: "open-server"}, spec: {podSelector: {matchLabels: {role: "server"}},
    policyTypes: ["Ingress"], ingress: [{}]}},
{metadata: {name: "open-client"}, spec: {podSelector: {matchLabels: {role: "client"}},
    policyTypes: ["Egress"], egress: [{}]}} |
{apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy"} + .]}
