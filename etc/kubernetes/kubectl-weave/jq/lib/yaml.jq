# Prints JSON as lines of YAML.

# Regular expressions are slow in jq, so the words of every policy skip them.
def is_usual_word: {"apiVersion": 1, "kind": 1, "metadata": 1, "name": 1, "namespace": 1, "labels": 1,
	"spec": 1, "podSelector": 1, "namespaceSelector": 1, "matchLabels": 1, "ingress": 1, "egress": 1,
	"from": 1, "to": 1, "ports": 1, "port": 1, "protocol": 1, "TCP": 1, "UDP": 1}[.];
def is_keyword: length <= 5 and (ascii_downcase | IN("true", "false", "null", "yes", "no", "on", "off"));
def needs_no_quotes: is_usual_word or (test("\\A[a-zA-Z][a-zA-Z0-9./_-]+\\z") and (is_keyword | not));
def scalar: if type == "string" and needs_no_quotes then . else tojson end;
def has_members: (type == "object" or type == "array") and length > 0;

def yaml:
	if has_members | not then scalar
	elif type == "array" then .[] | [yaml] | "- " + .[0], "  " + .[1:][]
	else to_entries[] | (.key | scalar) as $key | .value |
		if has_members then "\($key):", "  " + yaml else "\($key): \(scalar)" end
	end;

def comment: "# " + gsub("[^ -~]"; " ");
