/*
 * Lets a child process of the daemon, such as the http process, send requests
 * to the control process. The child sends one request at a time and has only
 * the permissions that the control process gives it.
 */
#ifndef PRIVSEP_CTLPIPE_H
#define PRIVSEP_CTLPIPE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/ctl.h"
#include "weaved/privsep/dispatch.h"

struct ctlpipe_ops {
	const char *software; /* name of this process for CTL_HELLO */
	/*
	 * The control process is connected, for the first time or after a
	 * restart, and no request is waiting.
	 */
	void (*ready)(void);
	/*
	 * The control process has ended, so the waiting request is lost. "end"
	 * is PIPE_BROKEN if that process sent an invalid message.
	 */
	void (*gone)(enum pipe_end end);
	/* Called for each row of the answer; ctl_valid() has accepted it. */
	void (*row)(uint32_t type, const void *row, size_t len);
	/* The request has ended. error is NULL or says why it failed. */
	void (*done)(const char *error);
	/*
	 * May be NULL. Gets the rows and the CTL_END of each request of
	 * ctlpipe_query_async(). Returns false if no such request has this id.
	 */
	bool (*async)(uint32_t id, uint32_t type, const void *data);
};

/*
 * Sets the functions to call when the control process connects, answers or
 * ends. A process has at most one pipe to the control process.
 */
void ctlpipe_init(const struct ctlpipe_ops *ops);
/*
 * Takes over fd, a pipe to the control process, and closes the previous pipe.
 */
void ctlpipe_connect(int fd);
/*
 * Returns true if the control process is connected and no request is waiting.
 */
bool ctlpipe_idle(void);
/* Sends a request. ops->row() and ops->done() deliver the answer. */
void ctlpipe_query(uint32_t type, const void *data, size_t len);
/*
 * Sends an asynchronous request, so that the pipe stays free for others. The
 * control process supports this only for the docker process's address requests.
 * Returns the request's id.
 */
uint32_t ctlpipe_query_async(uint32_t type, const void *data, size_t len);

#endif
