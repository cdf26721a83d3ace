# Functions for the programs of read_answers in common.sh, which have the
# variables "cluster" and "texts".

def text_lines: $texts | split("\n")[] | split(":") | select(length > 1) | [.[0], (.[1:] | join(":"))];
# Returns {NODE: {KIND: [VALUE or LINE, ...]}} for the files ./NODE.KIND.*.
def files_by_node: reduce ((inputs | [input_filename, .]), text_lines) as [$file, $value] ({};
	($file[2:] | split(".")) as $name | .[$name[:-2] | join(".")][$name[-2]] += [$value]);
# Prints each node, with the fields that "answer" makes of the node's files.
def each_node(answer): files_by_node as $files |
	$cluster[0].nodes[] | . + ($files[.node] // {} | answer);
def mark_silent($field): if .[$field] == null and .running then .state = "does not answer" |
	.forbidden = (.error // "" | test("cannot [a-z]+ resource \"pods/(exec|log)\"")) else . end;

# These take the files of a node.
def last_error: [.error[]? | select(startswith("command terminated with") | not)] | last // "" |
	sub(" \"[^\" ]*command=[^\" ]*\""; "");
# The plugin's own scripts print {"Extra": FIELDS}, anywhere among weavectl's values.
def is_extra: type == "object" and has("Extra");
def extra: [.out[]? | select(is_extra).Extra | objects] | add // {};
def printed: [.out[]? | select(is_extra | not)];
# Takes the lines that pod/foreign.sh and pod/plugins.sh print. They tell whether
# a node's next pods get our network; the daemon knows it of those that run. Only
# the "type" of an entry or of its "ipam" names a plugin.
def cni: [.[2:] | join("\n") | fromjson? | .plugins[]? | (.type, .ipam.type)?] as $plugins |
	{foreign: (.[0] // ""), misfits: (.[1] // "" | split(" ") | map(select(IN($plugins[] | strings))))};
