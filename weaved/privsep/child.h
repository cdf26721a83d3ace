/*
 * What all children share. A child is this program, re-executed with one pipe
 * to the parent. The parent's first message makes the child enter its sandbox.
 * The child logs through the pipe, and exits when the pipe ends. When it has
 * failed, the parent logs the beginning of its standard error.
 */
#ifndef PRIVSEP_CHILD_H
#define PRIVSEP_CHILD_H

#include <event2/buffer.h>

#include "weaved/privsep/dispatch.h"
#include "weaved/weaved.h"

/* The first entries of each child's table of messages from the parent. */
#define CHILD_DISPATCH                                              \
	DISPATCH(IMSG_START, struct imsg_start, child_start),       \
	    DISPATCH(IMSG_CONF, struct imsg_conf, child_configure), \
	    DISPATCH_EMPTY(IMSG_PING, child_handle_ping),           \
	    DISPATCH(IMSG_LOG_LEVEL, struct imsg_log_level, child_log_level)

/*
 * Initialises libraries, event base, logging and the pipe to the parent. The
 * array "table" lists the messages that the parent may send; "arg" is passed to
 * their handlers. Exits on failure.
 */
void child_init(enum proc_id proc, const struct dispatch_entry *table,
    size_t entries, void *arg);
/* Runs the event loop and never returns. */
void child_run(void) __attribute__((noreturn));

/* The main function of each child process. */
void engine_main(void) __attribute__((noreturn));
void control_main(void) __attribute__((noreturn));
void resolver_main(void) __attribute__((noreturn));
void netcfg_main(void) __attribute__((noreturn));
void http_main(void) __attribute__((noreturn));
void kube_main(void) __attribute__((noreturn));
void dns_main(void) __attribute__((noreturn));
void learner_main(void) __attribute__((noreturn));
void health_main(void) __attribute__((noreturn));
void docker_main(void) __attribute__((noreturn));

/*
 * For weaved -l: netcfg's rules against leaks, without a daemon. Prints the
 * error and returns false on failure.
 */
bool netcfg_drop_leaks(
    const struct settings *set, const struct imsg_next_boot *seen);
/*
 * For weaved -n: returns false, with the reason in "error", if this kernel
 * cannot guard pods, although the settings ask for that.
 */
bool netcfg_check(const struct settings *set, char *error, size_t size);

struct event_base *child_base(void);
/* Returns the settings of the last IMSG_CONF; all are zero before the first. */
const struct settings *child_settings(void);
/* Sets a function to be called after each IMSG_CONF. */
void child_at_conf(void (*callback)(const struct imsg_conf *conf));
/* Sets a function that checks for findings at each ping from the parent. */
void child_at_ping(void (*callback)(void));
/*
 * Sets a function to be called when the parent has gone, before this process
 * exits.
 */
void child_at_end(void (*callback)(void));
/*
 * Sets a function to be called inside the sandbox, just before new threads are
 * forbidden and the system call filter is installed.
 */
void child_before_filter(void (*prepare)(const struct imsg_start *start));
/*
 * Returns true if many messages to the parent still wait to be sent. Callers
 * then drop their message if it is less important.
 */
bool child_is_congested(void);
/* Sends a message to the parent. */
void child_send(uint32_t type, uint32_t id, const void *data, size_t len);
/* Sends the parent an item of a list; see pipe_send_item(). */
void child_send_item(uint32_t type, const void *item, size_t len);
/* Sends a value to the parent if it has changed; see values.h. */
void child_publish(uint32_t type, const void *data, size_t len);
/*
 * Reports that another child sent an invalid message to this one, so that the
 * parent restarts that other child.
 */
void child_protocol_error(enum proc_id proc);

dispatch_handler child_start, child_configure, child_handle_ping,
    child_log_level;

const char *proc_name(enum proc_id proc);
/* Returns the time of CLOCK_MONOTONIC, ms. */
uint64_t proc_now(void);
/*
 * Returns how long this host has been suspended since boot, ms: CLOCK_BOOTTIME
 * minus CLOCK_MONOTONIC.
 */
uint64_t proc_slept(void);

#endif
