#!/bin/sh
# Prints files of jq, with the numbers of common/cause_table.h in place of names
# such as CAUSE_NO_PATH. An unknown name stays, and so does not compile.
#
#   numbered.sh FILE...
set -eu

common=$(dirname "$0")/../../../common
awk -f "$common/cause_numbers.awk" "$common/cause_table.h" | awk '
NR == FNR {
	if ($2 == "=")
		number[$1] = $3 + 0
	next
}
{
	while (match($0, /CAUSE_[A-Z0-9_]+/) && substr($0, RSTART, RLENGTH) in number)
		$0 = substr($0, 1, RSTART - 1) number[substr($0, RSTART, RLENGTH)] substr($0, RSTART + RLENGTH)
	print
}' - "$@"
