/*
 * The parent's side of its children: start, supervise, restart, stop. A child
 * gets work only after it has reported that it is in its sandbox.
 */
#ifndef PARENT_RESOURCES_SPAWN_H
#define PARENT_RESOURCES_SPAWN_H

#include <event2/event.h>

#include "weaved/privsep/dispatch.h"
#include "weaved/privsep/sandbox.h"
#include "weaved/weaved.h"

/*
 * The parent has a dispatch table for the messages of each child. These entries
 * begin every such table. All handlers get the struct spawn of that child as
 * arg.
 */
#define SPAWN_DISPATCH                                                       \
	{IMSG_LOG, sizeof(uint32_t), sizeof(uint32_t) + LOG_LINE_MAX, false, \
	    spawn_handle_log},                                               \
	    DISPATCH_EMPTY(IMSG_PING, spawn_handle_pong),                    \
	    DISPATCH(IMSG_READY, struct imsg_ready, spawn_handle_ready)

/* A pipe between two children. */
struct link {
	enum proc_id a, b;
	uint32_t type; /* message type that passes the pipe; 0 ends the list */
	bool late; /* made only when the engine can answer requests */
};

extern const struct link parent_links[];

struct spawn;

struct spawn_ops {
	const struct dispatch_entry *table;
	size_t entries;
	/*
	 * Called when the child has entered its sandbox. Sends the child what
	 * it needs.
	 */
	void (*ready)(struct spawn *spawn);
	/* The child has exited and will be started again. */
	void (*gone)(struct spawn *spawn);
};

struct spawn_conf {
	uint32_t uid;
	uint32_t gid;
	enum sandbox_policy policy;
	uint32_t lanes; /* see struct imsg_start */
	bool poll;
};

/* A struct spawn is never freed, because it lives as long as the parent. */
struct spawn *spawn_new(struct event_base *base, enum proc_id proc,
    const struct spawn_conf *conf, const struct spawn_ops *ops);
/*
 * Starts the child now, and restarts it whenever it exits. Can also be called
 * after spawn_stop(). Returns 0, or -1 with errno.
 */
int spawn_start(struct spawn *spawn);
/*
 * Like spawn_start(), but if the start fails, logs that and tries again later.
 */
void spawn_start_or_retry(struct spawn *spawn);
/*
 * Handles the exit of a process that waitpid(2) reported. Returns true if it
 * was this child.
 */
bool spawn_reap(struct spawn *spawn, pid_t pid, int status);
/* Ends the child by closing its pipe, and does not restart it. */
void spawn_stop(struct spawn *spawn);
/* Kills a child that sent an invalid message. A new one is started. */
void spawn_protocol_error(struct spawn *spawn);
/* The same, if another child reports the message, and has logged it. */
void spawn_reported(struct spawn *spawn, const struct spawn *reporter);
void spawn_kill(struct spawn *spawn);
/* Restarts a child deliberately. The caller logs why. */
void spawn_renew(struct spawn *spawn);
bool spawn_running(const struct spawn *spawn);
/*
 * Returns true if the child exited before it was ever ready. In that case a new
 * child would fail, too.
 */
bool spawn_failed_at_start(const struct spawn *spawn);
bool spawn_was_ready(const struct spawn *spawn);

/* Returns the pipe to the child, or NULL if the child is not ready. */
struct pipe *spawn_pipe(struct spawn *spawn);
/*
 * Sends a message and hands over fd. If the child is not ready, only closes fd.
 */
void spawn_send(struct spawn *spawn, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len);
/* Sends an item of a list, if the child is ready; see pipe_send_item(). */
void spawn_send_item(
    struct spawn *spawn, uint32_t type, const void *item, size_t len);
/*
 * Sets a value for the child; see values.h. Each instance gets values only from
 * spawn_send_values() on, and spawn_has_values() is true from then on.
 */
void spawn_publish(
    struct spawn *spawn, uint32_t type, const void *data, size_t len);
void spawn_send_values(struct spawn *spawn);
bool spawn_has_values(const struct spawn *spawn);
/* Sends the data of a file as IMSG_FILE_PART. "data" may be NULL. */
void spawn_send_parts(struct spawn *child, enum state_file which,
    const uint8_t *data, size_t len);
/* Returns what to append to a log line about a death by this signal. */
const char *spawn_signal_hint(int signal);
void spawn_describe(const struct spawn *spawn, struct ctl_process *row);
/* Returns CAUSE_PROCESS_SILENT, CAUSE_PROCESS_DYING or CAUSE_NONE. */
enum cause spawn_fault(const struct spawn *spawn);

/* spawn_handle_pong() records that the child has answered. */
dispatch_handler spawn_handle_log, spawn_handle_ready, spawn_handle_pong;

#endif
