# Prints the first CNI configuration in this directory, or an empty line if it
# leads to weaved.

# shellcheck disable=SC2010 # the runtime sorts the names in the same way
first=$(ls | grep -E "\.(conf|conflist|json)$" | head -n 1)
[ -z "$first" ] || ! grep -qE "weave|multus" "$first" || first=
echo "$first"
