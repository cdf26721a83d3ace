# Prints the line of the input that $typed is a typo of, if there is one. The
# limits are those of weavectl, which the plugin cannot ask without a cluster.
# Variables: typed
include "tables";

def distance: explode as $word | reduce ($typed | explode[]) as $letter ([range(($word | length) + 1)];
	. as $above | reduce range($word | length) as $i ([$above[0] + 1];
		. + [[.[$i] + 1, $above[$i + 1] + 1, $above[$i] + (if $word[$i] == $letter then 0 else 1 end)] | min])) | last;
[splits("\n")] | min_by(distance) | distance as $typos | daemon_tables.typos as $allowed |
select($typos > 0 and $typos <= $allowed.most and $typos * $allowed.lettersForEach <= length)
