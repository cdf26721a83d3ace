#include "weaved/ipc/owned_ranges.h"

bool
owned_ranges_ok(const struct imsg_owned_ranges *local)
{
	uint32_t previous_end = 0;

	if (local->n > OWNED_RANGES_MAX)
		return false;
	for (size_t i = 0; i < local->n; i++) {
		if (local->ranges[i].start < previous_end ||
		    local->ranges[i].start >= local->ranges[i].end)
			return false;
		previous_end = local->ranges[i].end;
	}
	return true;
}
