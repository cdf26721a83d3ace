# Reads measured values, lines "SUBJECT METRIC VALUE", and fills them into a
# template. With digits=N it rounds each figure to N digits. With summary=1 it
# lists the values instead. With narrow=1 it only fails if the quartiles of a
# ratio to the first subject differ by more than a tenth of its median.
#
#   awk -f figures.awk RAW TEMPLATE
#   awk -v summary=1 -f figures.awk RAW
#
#   {A METRIC}		the median of subject A; for "machine" perhaps text
#   {A METRIC 1000}	the same, divided by 1000
#   {A:B METRIC}	the median and the quartiles of the rounds' own ratios,
#			which slow changes of the machine affect least. If the
#			quartiles enclose 1, "≈ 1" stands for the median
#   {%A:B METRIC}	the same in per cent
#   {=A:B METRIC}	the same without the quartiles
#   {A METRIC 8/}	8 divided by the median
#   {#A METRIC}		the number of rounds
#   {~...}		one of the above, rounded to two digits
#   ?A LINE		a line that appears only if A was measured
#   !A LINE		a line that appears only if A was not measured
#   >A:B:METRIC LINE	a line that appears only if A has more than B
#   <A:B:METRIC LINE	a line that appears only otherwise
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

# Puts the values into sorted[1] to sorted[nsorted]. With "other", they are the
# ratios to the values of that key.
function sort(key, other,	i, j, x) {
	nsorted = 0
	if (!known(key) || (other != "" && !known(other)))
		return
	for (i = 1; i <= count[key]; i++) {
		if (other != "" && values[other, i] + 0 <= 0)
			continue
		x = values[key, i] / (other == "" ? 1 : values[other, i])
		for (j = ++nsorted; j > 1 && sorted[j - 1] > x; j--)
			sorted[j] = sorted[j - 1]
		sorted[j] = x
	}
}

# Interpolates between the sorted values; 0.5 gives their median.
function quantile(share,	at, i) {
	if (nsorted == 0)
		return 0
	at = 1 + share * (nsorted - 1)
	i = int(at)
	return sorted[i] + (at - i) * (sorted[i + (at > i)] - sorted[i])
}

function number(x) {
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

function ratio(key, other, percent,	low, middle, high, same) {
	sort(key, other)
	if (nsorted == 0)
		return "-"
	low = quantile(0.25)
	middle = quantile(0.5)
	high = quantile(0.75)
	same = low <= 1 && high >= 1
	if (percent)
		return sprintf("%s%.0f %% (%.0f–%.0f)", same ? "≈ " : "",
		    same ? 100 : 100 * middle, 100 * low, 100 * high)
	return (same ? "≈ 1" : number(middle)) \
	    " (" number(low) "–" number(high) ")"
}

function figure(text,	word, pair, metric, percent, plain) {
	rounded = sub(/^~/, "", text)
	percent = sub(/^%/, "", text)
	plain = sub(/^=/, "", text)
	split(text, word, " ")
	metric = " " word[2]
	if ((word[1] metric) in texts)
		return texts[word[1] metric]
	if (sub(/^#/, "", word[1]))
		return known(word[1] metric) ? count[word[1] metric] : 0
	if (split(word[1], pair, ":") == 2 && plain) {
		sort(pair[1] metric, pair[2] metric)
		return number(quantile(0.5))
	}
	if (2 in pair)
		return ratio(pair[1] metric, pair[2] metric, percent)
	sort(word[1] metric)
	if (!(3 in word))
		return amount(quantile(0.5))
	if (word[3] ~ /\/$/)
		return quantile(0.5) > 0 ? amount(word[3] / quantile(0.5)) : "-"
	return amount(quantile(0.5) / word[3])
}

function print_summary(	row, m, s, name, key, low, middle, high) {
	row = "%-13s %-18s %8s %8s %8s %6s  %s\n"
	printf row, "", "", "median", "lowest", "highest", "rounds",
	    "to first (quartiles)"
	for (m = 1; m <= nmetrics; m++)
		for (s = 1; s <= split(subjects[metrics[m]], name, " "); s++) {
			key = name[s] " " metrics[m]
			sort(key)
			low = number(quantile(0))
			middle = number(quantile(0.5))
			high = number(quantile(1))
			printf row, s == 1 ? metrics[m] : "", name[s], middle,
			    low, high, count[key],
			    s == 1 ? "" : ratio(key, name[1] " " metrics[m])
		}
}

function all_narrow(	m, s, name) {
	for (m = 1; m <= nmetrics; m++)
		for (s = 2; s <= split(subjects[metrics[m]], name, " "); s++) {
			sort(name[s] " " metrics[m], name[1] " " metrics[m])
			if (quantile(0.75) - quantile(0.25) > quantile(0.5) / 10)
				return 0
		}
	return 1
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

/^[<>]/ {
	split(substr($1, 2), compared, ":")
	sort(compared[1] " " compared[3], compared[2] " " compared[3])
	if ((quantile(0.5) > 1) != ($1 ~ /^>/))
		next
	sub(/^[^ ]* /, "")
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
	if (summary)
		print_summary()
	exit failed || (narrow && !all_narrow())
}
