# Prints a line with each "type" of weaved's CNI configuration for which the node has
# no plugin, or one that lacks its version of CNI; and then that configuration. A
# plugin that does not run in this container is trusted.

values() {		# key
	grep -so "\"$1\" *: *\"[[:alnum:]._-]*\"" 10-weave.conflist | cut -d '"' -f 4
}

version=$(values cniVersion | head -n 1)
for name in $(values type); do
	plugin=/host/opt/cni/bin/$name
	if [ ! -e "$plugin" ] || CNI_COMMAND=VERSION timeout 10 "$plugin" </dev/null 2>/dev/null |
	    tr -d '\n' | grep -o '"supportedVersions"[^]]*' | grep -qvF "\"$version\""; then
		printf '%s ' "$name"
	fi
done
echo
head -c 65536 10-weave.conflist 2>/dev/null || :
