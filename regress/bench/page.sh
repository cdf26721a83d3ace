#!/bin/sh
# Writes the figures of one run of bench.sh into pages: replaces all that stands
# between the lines "<!-- bench: NAME -->" and "<!-- end -->" by the block NAME
# of blocks.sh. After any error, all pages stay as they are.
#
#   page.sh RAW PAGE...
set -eu
export LC_ALL=C

here=$(dirname "$0")
raw=$1
shift
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

if grep '^machine unusual ' "$raw" >&2; then
	echo "page.sh: the pages do not describe such a run" >&2
	exit 1
fi
"$here/blocks.sh" >"$work/template"
awk -f "$here/figures.awk" "$raw" "$work/template" >"$work/blocks"
awk -v work="$work" '
function fail(text) {
	print "page.sh: " text >"/dev/stderr"
	failed = 1
}
FILENAME == ARGV[1] && /^== / { name = $2; next }
FILENAME == ARGV[1] { blocks[name] = blocks[name] $0 "\n"; next }
open && (FNR == 1 || /^<!-- (bench|measured): /) { fail("block " open " has no end") }
FNR == 1 { out = work "/" ++pages }
$0 == "<!-- end -->" { open = "" }
!open { print >out }
/^<!-- bench: / {
	if (!((open = $3) in blocks) || used[open]++)
		fail(FILENAME ": block " open " is unknown, or there twice")
	printf "\n%s\n", blocks[open] >out
}
END {
	if (open)
		fail("block " open " has no end")
	for (name in blocks)
		if (!(name in used))
			fail("no page has the block " name)
	exit failed
}' "$work/blocks" "$@"
n=0
for page; do
	cat "$work/$((n += 1))" >"$page"
done
