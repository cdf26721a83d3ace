# Turns the text that pod/foreign.sh and pod/plugins.sh print into an object. Only
# the "type" of an entry or of its "ipam" names a plugin.

split("\n") | [.[2:] | join("\n") | fromjson? | .plugins[]? | (.type, .ipam.type)?] as $plugins |
{foreign: (.[0] // ""), misfits: (.[1] // "" | split(" ") | map(select(IN($plugins[] | strings))))}
