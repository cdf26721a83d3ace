# Prints the plugins of weaved's CNI configuration that the node lacks, or that
# lack its version of CNI. A plugin that does not run in this container is trusted.

values() {		# key
	grep -so "\"$1\" *: *\"[[:alnum:]._-]*\"" 10-weave.conflist | cut -d '"' -f 4
}

version=$(values cniVersion | head -n 1)
for name in $(values type); do
	plugin=/host/opt/cni/bin/$name
	if [ ! -e "$plugin" ] || CNI_COMMAND=VERSION timeout 10 "$plugin" </dev/null 2>/dev/null |
	    tr -d '\n' | grep -o '"supportedVersions"[^]]*' | grep -qvF "\"$version\""; then
		echo "$name"
	fi
done
