/*
 * Merges a peer's message into a table of names. What the table passes on must
 * be well-formed, and merging the message again must yield nothing new.
 */
#include <stdlib.h>

#include "weaved/engine/names/table.h"

#define SELF 1

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static bool
is_known(uint64_t peer)
{
	return peer % 2 == 1;
}

static void
check(void *forbidden, const uint8_t *data, size_t len)
{
	int64_t timestamp;

	if (forbidden != NULL ||
	    !entries_decode(data, len, &timestamp, NULL, NULL))
		abort();
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	const struct ctl_name own = {"id", "db.weave.local.", .addr = 1};
	struct names *names = names_new(SELF, is_known);
	int64_t wall;

	/* Take the sender's time, so that the message is not ignored. */
	entries_decode(data, len, &wall, NULL, NULL);
	wall = (wall & INT32_MAX) | 1;
	names_add(names, &own, wall);
	names_receive(names, data, len, check, NULL, wall);
	names_receive(names, data, len, check, names, wall);
	names_sweep(names, wall);
	names_send_dirty(names, check, NULL, wall);
	names_sweep(names, wall + 3600);
	names_send_all(names, check, NULL, wall);
	names_free(names);
	return 0;
}
