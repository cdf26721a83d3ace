#!/bin/bash
# Compiles these sources, then those that define what they lack, and so on. Writes
# the names of all to BUILD/needed.
#
#   needed.sh BUILD SOURCE...
#   needed.sh                  only prints "SYMBOL SOURCE" for each definition
set -euo pipefail
export LC_ALL=C

# In KNF, a definition begins in the first column. The macros of red-black trees
# define symbols that begin with the tree's name.
definitions() {
	# shellcheck disable=SC2016 # for awk
	find common weaved weavectl weave-net regress/lib -name '*.c' -not -name main.c -not -path '*/bpf/*' \
	    -exec awk '/^[A-Za-z_]/ && !/^(static|typedef|extern)/ && previous !~ /^static[^;]*$/ {
		line = $0
		sub(/^RB_GENERATE\(|\(\*/, "", line)
		sub(/ *[[()=;,].*/, "", line)
		if (line != $0)
			print substr(line, match(line, /[A-Za-z0-9_]+$/)), FILENAME
	    }
	    /^#define EMULATED / { print $3, FILENAME }
	    { previous = $0 }' {} + | sort -u
}

[ $# != 0 ] || { definitions; exit; }
build=$1
shift
defined=$(definitions)
new=("$@")
: >"$build/needed"
while [ ${#new[@]} != 0 ]; do
	printf '%s\n' "${new[@]}" >>"$build/needed"
	objects=("${new[@]/#/$build/obj/}")
	objects=("${objects[@]/%.c/.o}")
	make --no-print-directory "${objects[@]}" | sed '/is up to date/d'
	mapfile -t new < <(nm -uj "${objects[@]}" | sed 's/^__real_//; s/_RB_.*//' | sort -u |
	    join -o 2.2 - <(echo "$defined") | sort -u | grep -vxFf "$build/needed")
done
