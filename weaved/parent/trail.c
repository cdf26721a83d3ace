/*
 * Writes kube's trail of flows, and its reports, to the log. These lines get no
 * prefix, so they must not be able to pass for the other lines, none of which
 * begins with "{". kube keeps its own rate limits. Those here are twice as
 * high, for a faulty kube.
 */
#include <sys/param.h>

#include <string.h>

#include "common/log.h"
#include "common/ratelimit.h"
#include "weaved/parent/process/logging.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/privsep/child.h"
#include "weaved/ipc/trail.h"

static uint64_t logged_reports;

static bool
is_bare_line(const char *text, size_t len)
{
	for (size_t i = 0; i < len; i++)
		if (text[i] < ' ' || text[i] > '~')
			return false;
	return len > 0 && text[0] == '{';
}

/* Tells kube what was not written, so that a later line counts it. */
void
parent_handle_trail(void *kube, struct imsg *imsg)
{
	static uint64_t ratelimit;
	char *text = imsg->data, *const limit = text + imsg->len, *end;
	uint64_t lost = 0;

	for (; text < limit; text = end + 1) {
		end = memchr(text, '\n', (size_t)(limit - text));
		if (end == NULL || end - text >= LOG_LINE_MAX ||
		    !is_bare_line(text, (size_t)(end - text))) {
			spawn_protocol_error(kube);
			return;
		}
		*end = '\0';
		if (!ratelimit_take(&ratelimit, TRAIL_LINE_MS / 2,
			TRAIL_BURST * TRAIL_LINE_MS, proc_now()) ||
		    !logging_write_bare(text))
			lost += imsg->hdr.id;
	}
	if (lost > 0)
		spawn_send(kube, IMSG_TRAIL_LOST, 0, -1,
		    &(uint32_t){(uint32_t)MIN(lost, UINT32_MAX)},
		    sizeof(uint32_t));
}

/* Nobody counts a lost report, because a reader notices that it is missing. */
void
parent_handle_report(void *kube, struct imsg *imsg)
{
	static uint64_t ratelimit;
	const char *text = imsg->data;

	if (text[imsg->len - 1] != '\0' || !is_bare_line(text, imsg->len - 1))
		spawn_protocol_error(kube);
	else if (ratelimit_take(&ratelimit, LOGGED_REPORT_MS / 2,
		     LOGGED_REPORT_BURST * LOGGED_REPORT_MS, proc_now()) &&
	    logging_write_bare(text))
		logged_reports++;
}

uint64_t
parent_logged_reports(void)
{
	return logged_reports;
}
