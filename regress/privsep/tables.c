/*
 * Linked into the weaved of contents_test. Each process logs the dispatch table
 * of each pipe that it reads: "table FD TYPE:LENGTH ...". The log omits
 * messages without a payload, and lists only the first few types of each
 * handler. The learner always runs.
 */
#include <sys/param.h>

#include <stdio.h>

#include "common/log.h"
#include "weaved/privsep/dispatch.h"
#include "weaved/weaved.h"

#define PER_HANDLER 10

struct pipe *__real_pipe_new(struct event_base *, int,
    const struct dispatch_entry *, size_t, void (*)(void *, enum pipe_end),
    void *);
struct pipe *__wrap_pipe_new(struct event_base *, int,
    const struct dispatch_entry *, size_t, void (*)(void *, enum pipe_end),
    void *);
dispatch_handler __real_learner_handle, __wrap_learner_handle;

void
__wrap_learner_handle(void *arg, struct imsg *imsg)
{
	*(uint32_t *)imsg->data |= 1;
	__real_learner_handle(arg, imsg);
}

struct pipe *
__wrap_pipe_new(struct event_base *base, int fd,
    const struct dispatch_entry *table, size_t entries,
    void (*ended)(void *, enum pipe_end), void *arg)
{
	char line[LOG_LINE_MAX] = "";
	size_t len = 0;

	for (size_t i = 0; i < entries && len < sizeof(line); i++) {
		size_t earlier = 0;

		for (size_t j = 0; j < i; j++)
			earlier += table[j].handler == table[i].handler;
		if (table[i].max > 0 && earlier < PER_HANDLER)
			len += (size_t)snprintf(line + len, sizeof(line) - len,
			    " %u:%zu", table[i].type,
			    MIN(table[i].max, IMSG_DATA_MAX));
	}
	/* A child cannot log before it has its pipe to the parent. */
	if (fd != PROC_PIPE_FD)
		log_info("table %d%s", fd, line);
	return __real_pipe_new(base, fd, table, entries, ended, arg);
}
