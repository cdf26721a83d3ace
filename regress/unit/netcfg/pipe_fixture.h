/* A pipe to another child, on which the test plays that child. */
#ifndef UNIT_NETCFG_PIPE_FIXTURE_H
#define UNIT_NETCFG_PIPE_FIXTURE_H

#include <string.h>

#include "regress/unit/child_fixture.h"

static struct {
	const struct dispatch_entry *table;
	size_t entries;
	bool open;
	unsigned protocol_errors;
	/* the last message to the other child */
	uint32_t type, id;
	uint8_t data[IMSG_DATA_MAX];
} played;

FAKE(struct pipe *, pipe_new, struct event_base *base, int fd,
    const struct dispatch_entry *table, size_t entries,
    void (*ended)(void *, enum pipe_end), void *arg)
{
	played.table = table;
	played.entries = entries;
	played.open = true;
	return (struct pipe *)&played;
}

FAKE(void, pipe_free, struct pipe *pipe)
{
	played.open = false;
}

FAKE(void, pipe_send, struct pipe *pipe, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len)
{
	ATF_REQUIRE(pipe != NULL);
	played.type = type;
	played.id = id;
	if (len > 0)
		memcpy(played.data, data, len);
}

FAKE(void, child_protocol_error, enum proc_id proc)
{
	played.protocol_errors++;
}

/* Sends a message with the request id of the last one that was received. */
static inline void
play(uint32_t type, void *data, size_t len)
{
	struct imsg imsg = {{.type = type, .id = played.id}, data, len, -1};
	const struct dispatch_entry *entry =
	    dispatch_check(played.table, played.entries, &imsg);

	ATF_REQUIRE(played.open && entry != NULL);
	entry->handler(NULL, &imsg);
}

#endif
