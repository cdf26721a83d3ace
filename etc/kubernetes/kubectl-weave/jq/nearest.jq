# Prints the line of the input that $typed is a typo of, if there is one.
# Variables: typed

def distance: explode as $word | reduce ($typed | explode[]) as $letter ([range(($word | length) + 1)];
	. as $above | reduce range($word | length) as $i ([$above[0] + 1];
		. + [[.[$i] + 1, $above[$i + 1] + 1, $above[$i] + (if $word[$i] == $letter then 0 else 1 end)] | min])) | last;
[splits("\n")] | min_by(distance) | select(distance as $typos | $typos > 0 and $typos <= 2 and 2 * $typos < length)
