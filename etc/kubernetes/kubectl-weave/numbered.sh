#!/bin/sh
# Prints files of jq, with the numbers of generated/causes in place of names
# such as CAUSE_NO_PATH. An unknown name stays, and so does not compile.
#
#   numbered.sh FILE...
set -eu

awk '
NR == FNR {
	number[$1] = $2
	next
}
{
	while (match($0, /CAUSE_[A-Z0-9_]+/) && substr($0, RSTART, RLENGTH) in number)
		$0 = substr($0, 1, RSTART - 1) number[substr($0, RSTART, RLENGTH)] substr($0, RSTART + RLENGTH)
	print
}' "$(dirname "$0")/generated/causes" "$@"
