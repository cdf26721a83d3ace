#!/bin/sh
# Draws the table "apps" of blocks.sh as a bar chart.
#
#   cost_chart.sh RAW SVG
set -eu
export LC_ALL=C

here=$(dirname "$0")
table=$("$here/blocks.sh" | sed -n '/^== apps$/,/^$/p' |
    awk -f "$here/figures.awk" "$1" -)
echo "$table" | awk -F ' *[|] *' '
function text(x, y, anchor, words) {
	printf "<text x=\"%d\" y=\"%d\" text-anchor=\"%s\">%s</text>\n",
	    x, y, anchor, words
}
# A cell is "70 % (68–72)": the bar is the median, the line the quartiles.
function bar(y, cell, colour,	n) {
	split(substr(cell, match(cell, /[0-9]/)), n, /[^0-9]+/)
	printf "<rect x=\"270\" y=\"%d\" width=\"%d\" height=\"12\" " \
	    "fill=\"%s\"/>\n", y, 3 * n[1], colour
	printf "<path d=\"M%d %dH%d\" stroke=\"black\"/>\n",
	    270 + 3 * n[2], y + 6, 270 + 3 * n[3]
	text(790, y + 10, "end", cell)
}
function legend(x, colour, words) {
	printf "<rect x=\"%d\" y=\"32\" width=\"12\" height=\"12\" " \
	    "fill=\"%s\"/>\n", x, colour
	text(x + 17, 42, "start", words)
}
/^[|] [|]/ {
	print "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"800\" " \
	    "height=\"400\" font-family=\"sans-serif\" font-size=\"12\">"
	print "<rect width=\"800\" height=\"400\" fill=\"white\"/>"
	print "<text x=\"400\" y=\"18\" text-anchor=\"middle\" " \
	    "font-weight=\"bold\">Speed as a share of unencrypted VXLAN: " \
	    "median and quartiles</text>"
	legend(20, "#6fa3d6", $4)
	legend(100, "#d6b06f", $5)
	legend(320, "#bbbbbb", $6)
	print "<path d=\"M570 50V395\" stroke=\"#888888\"/>"
	text(570, 42, "middle", "100 %")
	y = 58
}
/^[|] [A-Z]/ {
	text(260, y + 24, "end", $2)
	bar(y, $4, "#6fa3d6")
	bar(y + 14, $5, "#d6b06f")
	bar(y + 28, $6, "#bbbbbb")
	y += 48
}
END { print "</svg>" }' >"$2"
