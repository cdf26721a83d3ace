/* The text of host-ranges. The table must be ascending, disjoint and owned. */
#include <stdlib.h>

#include "weaved/ipc/ranges.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct ranges table;
	uint32_t taken = 0;

	ranges_parse(&table, (const char *)data, len);
	for (size_t i = 0; i < table.n; i++) {
		const struct host_range *range = &table.list[i];

		if (range->first <= taken || range->last < range->first ||
		    range->last == UINT32_MAX || range->peer == 0 ||
		    ranges_find(&table, range->first) != range ||
		    ranges_find(&table, range->last) != range)
			abort();
		taken = range->last;
	}
	free(table.list);
	return 0;
}
