# Reads measured values, lines "SUBJECT METRIC VALUE", and fills them into a
# template. With summary=1 it lists them instead. With digits=N it rounds each
# figure to N digits.
#
#   awk -f figures.awk RAW TEMPLATE
#   awk -v summary=1 -f figures.awk RAW
#
#   {A METRIC}		the median of subject A; for "machine" perhaps text
#   {A METRIC 1000}	the same, divided by 1000
#   {A/B METRIC}	A's median divided by B's; of "B,C" the higher one counts
#   {A:B METRIC}	the median of the rounds' own ratios, which slow changes
#			of the machine affect least
#   {#A METRIC}		the number of rounds
#   {~...}		one of the above, rounded to two digits
#   ?A LINE		a line that appears only if A was measured
#   !A LINE		a line that appears only if A was not measured
#
# A value that is missing, or that is no number, is an error.

function fail(text) {
	print "bench: " text >"/dev/stderr"
	failed = 1
}

function known(key) {
	if (!(key in count))
		fail("no value for " key)
	return key in count
}

# Leaves the values in "sorted". With "other", they are the ratios to that key.
function median(key, other,	n, i, j, x) {
	if (!known(key) || (other != "" && !known(other)))
		return 0
	for (i = 1; i <= count[key]; i++) {
		if (other != "" && values[other, i] + 0 <= 0)
			continue
		x = values[key, i] / (other == "" ? 1 : values[other, i])
		for (j = ++n; j > 1 && sorted[j - 1] > x; j--)
			sorted[j] = sorted[j - 1]
		sorted[j] = x
	}
	return n ? (sorted[int((n + 1) / 2)] + sorted[int(n / 2) + 1]) / 2 : "-"
}

function number(x) {
	if (x == "-")
		return x
	if (x <= 0)
		return 0
	if (digits)
		return sprintf("%." digits "g", x) + 0
	if (rounded)
		x = sprintf("%.2g", x) + 0
	if (rounded && x >= 1 && x < 10)
		return sprintf("%.1f", x)
	return sprintf(x >= 10 ? "%.0f" : x >= 0.1 ? "%.2f" : "%.2g", x)
}

# Leaves out zeros at the end, which the measurement may not have had.
function amount(x) {
	x = number(x)
	if (x ~ /\./ && !rounded)
		sub(/\.?0*$/, "", x)
	return x
}

function figure(text,	word, pair, others, metric, i, x, best) {
	rounded = sub(/^~/, "", text)
	split(text, word, " ")
	metric = " " word[2]
	if ((word[1] metric) in texts)
		return texts[word[1] metric]
	if (sub(/^#/, "", word[1]))
		return known(word[1] metric) ? count[word[1] metric] : 0
	if (split(word[1], pair, ":") == 2)
		return number(median(pair[1] metric, pair[2] metric))
	if (split(word[1], pair, "/") == 1)
		return amount(median(word[1] metric) / (3 in word ? word[3] : 1))
	for (i = split(pair[2], others, ","); i > 0; i--)
		if ((x = median(others[i] metric)) > best + 0)
			best = x
	x = median(pair[1] metric)
	return best ? number(x / best) : "-"
}

FILENAME == ARGV[1] && $1 == "machine" && $2 != "busy" && NF > 2 {
	key = $1 " " $2
	$1 = $2 = ""
	texts[key] = substr($0, 3)
	next
}

FILENAME == ARGV[1] {
	if (NF != 3 || $3 !~ /^-?[0-9]+(\.[0-9]+)?(e[-+][0-9]+)?$/)
		fail("no number: " $0)
	key = $1 " " $2
	if (!(key in count)) {
		subjects[$2] = subjects[$2] " " $1
		if (subjects[$2] == " " $1)
			metrics[++nmetrics] = $2
	}
	values[key, ++count[key]] = $3
	measured[$1] = 1
	next
}

/^[?!]/ {
	if ((substr($1, 2) in measured) != ($1 ~ /^\?/))
		next
	sub(/^[^ ]* /, "")
}

{
	for (rest = $0; match(rest, /\{[^}]*\}/);) {
		printf "%s", substr(rest, 1, RSTART - 1)
		text = substr(rest, RSTART + 1, RLENGTH - 2)
		rest = substr(rest, RSTART + RLENGTH)
		printf "%s", figure(text)
	}
	print rest
}

END {
	row = "%-13s %-18s %8s %8s %8s %8s %12s\n"
	if (summary)
		printf row, "", "", "median", "lowest", "highest", "to first",
		    "by the round"
	for (m = 1; summary && m <= nmetrics; m++)
		for (s = 1; s <= split(subjects[metrics[m]], name, " "); s++) {
			key = name[s] " " metrics[m]
			x = number(median(key))
			low = number(sorted[1])
			high = number(sorted[count[key]])
			printf row, s == 1 ? metrics[m] : "", name[s], x, low,
			    high, figure(name[s] "/" name[1] " " metrics[m]),
			    figure(name[s] ":" name[1] " " metrics[m])
		}
	exit failed
}
