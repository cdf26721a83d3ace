# Prints the objects of the test: a client and a server for each node, and a
# Service. With an encryption scope, each node also gets a pod with hostNetwork.
# Variables: cluster host secrets server

scoped as $scoped | {apiVersion: "v1", kind: "List", items: [
{apiVersion: "v1", kind: "ServiceAccount", metadata: {name: "test"}},
{apiVersion: "v1", kind: "Service", metadata: {name: "server"}, spec: {
    selector: {role: "server"}, ipFamilyPolicy: "PreferDualStack",
    ports: [{port: 80, targetPort: 8080}]}},
(map(select(.status)) | to_entries[] | .key as $number | .value |
    ("client", "server", (select($scoped) | "host")) as $role | {apiVersion: "v1", kind: "Pod",
    metadata: {name: "\($role)-\($number)", labels: {role: $role}},
    spec: {nodeName: .node, tolerations: [{operator: "Exists"}],
	serviceAccountName: "test", automountServiceAccountToken: false,
	imagePullSecrets: [{name: ($secrets | split("\n")[])}],
	terminationGracePeriodSeconds: 1, activeDeadlineSeconds: 3600,
	containers: [{name: "test", image, imagePullPolicy: "IfNotPresent"} +
	    if $role == "client" then {command: ["sleep", "3600"],
		securityContext: {capabilities: {add: ["NET_ADMIN", "NET_RAW"]}}}
	    else {command: ["sh", "-c", if $role == "host" then $host else $server end]} end]}} |
    if $role == "host" then .spec.hostNetwork = true else . end)]}
