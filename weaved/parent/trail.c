/*
 * Writes kube's trail of flows to the log. Its lines get no prefix, so they
 * must not be able to pass for the other lines, none of which begins with "{".
 */
#include <string.h>

#include "common/log.h"
#include "common/ratelimit.h"
#include "weaved/parent/process/logging.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/privsep/child.h"
#include "weaved/ipc/trail.h"

static bool
is_trail_line(const char *text, size_t len)
{
	for (size_t i = 0; i < len; i++)
		if (text[i] < ' ' || text[i] > '~')
			return false;
	return len > 0 && len < LOG_LINE_MAX && text[0] == '{';
}

/* kube keeps its own limit. This one is twice as high, for a faulty kube. */
static bool
has_room(void)
{
	static uint64_t ratelimit;

	return ratelimit_take(&ratelimit, TRAIL_LINE_MS / 2,
	    TRAIL_BURST * TRAIL_LINE_MS, proc_now());
}

void
parent_handle_trail(void *kube, struct imsg *imsg)
{
	char *text = imsg->data, *const limit = text + imsg->len, *end;

	for (; text < limit; text = end + 1) {
		end = memchr(text, '\n', (size_t)(limit - text));
		if (end == NULL || !is_trail_line(text, (size_t)(end - text))) {
			spawn_protocol_error(kube);
			return;
		}
		*end = '\0';
		if (has_room())
			logging_write_bare(text);
		else
			log_rarely(LOGLEVEL_WARNING,
			    "left out lines of the trail of flows, because there were too many");
	}
}
