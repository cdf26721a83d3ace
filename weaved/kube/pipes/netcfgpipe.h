/*
 * The pipe to the netcfg process, which installs the kernel's rules for network
 * policies and the guard. The messages are described in weaved/ipc/policy.h.
 */
#ifndef KUBE_PIPES_NETCFGPIPE_H
#define KUBE_PIPES_NETCFGPIPE_H

#include <stddef.h>
#include <stdint.h>

#include "weaved/ipc/policy.h"
#include "weaved/privsep/dispatch.h"

struct netcfgpipe_ops {
	/*
	 * Called when netcfg has gone. "end" is PIPE_BROKEN if netcfg sent an
	 * invalid message.
	 */
	void (*gone)(enum pipe_end end);
	/* Called for each message that policy_valid() accepts. */
	void (*recv)(uint32_t type, const void *data);
	/* Called when the send queue has become empty. */
	void (*drained)(void);
};

/* Sets the functions that handle the pipe's events. */
void netcfgpipe_init(const struct netcfgpipe_ops *ops);
/* Replaces the pipe to netcfg with fd, which then belongs to this module. */
void netcfgpipe_connect(int fd);
/* Sends a message. Does nothing if netcfg is not connected. */
void netcfgpipe_send(uint32_t type, const void *data, size_t len);
/* Keeps netcfg informed of a value, as values_publish() does. */
bool netcfgpipe_publish(uint32_t type, const void *data, size_t len);
/*
 * Returns how many messages wait to be sent. If more than IMSG_QUEUE_MAX would
 * have to wait, the pipe is closed.
 */
size_t netcfgpipe_pending(void);

#endif
