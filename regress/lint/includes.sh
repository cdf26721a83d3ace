#!/bin/sh
# Checks the includes of the source against regress/lint/includes, and that
# no folder has more than FILES_MAX files.
#
#   includes.sh [TREE]
set -u

FILES_MAX=40

cd "${1:-$(dirname "$0")/../..}" || exit 2
# shellcheck disable=SC2046 # a list of files
awk -v files_max=$FILES_MAX '
function folder(path) {
	sub(/\/[^\/]*$/, "", path)
	return path
}
function may_include(from, header,	rules, n, i) {
	if (header ~ /^event|^common\/imsg\.h$/)
		header = "events"
	else if (folder(header) == from || folder(header) == "common")
		return 1
	n = split(table[from], rules)
	for (i = 2; i <= n; i++)
		if (rules[i] == header || rules[i] == folder(header) "/" ||
		    (sub(/\/\/$/, "/", rules[i]) && index(header, rules[i]) == 1))
			return 1
	return 0
}
function wrong(text) {
	print text
	failed = 1
}
FILENAME == "regress/lint/includes" {
	table[$1] = $0
	next
}
FNR == 1 {
	here = folder(FILENAME)
	if (++files[here] == 1 && !(here in table))
		wrong(here ": this folder is not in regress/lint/includes")
	if (files[here] == files_max + 1)
		wrong(here ": more than " files_max " files; divide it by subject")
}
# Headers that the build makes have no folder in their name.
/^#[ \t]*include[ \t]*("[^"]*\/|<(event|common\/|weave))/ {
	split($0, part, /["<>]/)
	if (part[2] ~ /\.\./ || !may_include(here, part[2]))
		wrong(FILENAME ":" FNR ": regress/lint/includes forbids " part[2])
}
END { exit failed }
' regress/lint/includes $(find common weaved weavectl weave-net -name '*.[ch]' | sort)
