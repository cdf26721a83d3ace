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
function bar(y, width, colour, words) {
	printf "<rect x=\"270\" y=\"%d\" width=\"%d\" height=\"12\" " \
	    "fill=\"%s\"/>\n", y, width, colour
	text(275 + width, y + 10, "start", words)
}
/^[|] [|]/ {
	print "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"720\" " \
	    "height=\"290\" font-family=\"sans-serif\" font-size=\"12\">"
	print "<rect width=\"720\" height=\"290\" fill=\"white\"/>"
	text(260, 25, "end", "speed, as a share of unencrypted VXLAN")
	bar(8, 12, "#33689e", $4)
	bar(22, 12, "#aaaaaa", $5)
	print "<path d=\"M630 45V285\" stroke=\"#aaaaaa\"/>"
	text(630, 40, "middle", "1.00")
	y = 50
}
/^[|] [A-Z]/ {
	text(260, y + 17, "end", $2)
	bar(y, 360 * $4, "#33689e", $4)
	bar(y + 14, 360 * $5, "#aaaaaa", $5)
	y += 34
}
END { print "</svg>" }' >"$2"
