/*
 * The clients of the control socket: their permissions, their requests to
 * engine and parent, and the answers.
 *
 * This code has no event loop. Its owner passes in descriptors, readiness and
 * the time (milliseconds), and implements clients_ops. A client that violates
 * the protocol is disconnected; a client's message can cause nothing worse.
 */
#ifndef CONTROL_CLIENTS_H
#define CONTROL_CLIENTS_H

#include <sys/types.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/weaved.h"

/* CLIENTS_MAX clients of the socket, and the processes that are clients */
#define CLIENTS_SLOTS (CLIENTS_MAX + 4)
/*
 * maximum number of clients whose uid is not 0, so that root can always connect
 */
#define CLIENTS_OTHERS_MAX 24
/* maximum number of waiting requests of one client */
#define CLIENTS_REQUESTS_MAX 8
#define CLIENTS_HELLO_MS 5000 /* time for a new client to send CTL_HELLO */
/* CTL_SHOW fails if the engine sends nothing for this time, ms */
#define CLIENTS_ENGINE_MS 4000
/* a client that reads nothing for this time is dropped, ms */
#define CLIENTS_STALL_MS 30000
/*
 * Maximum size of the answers that wait for one client, bytes. The engine
 * answers faster than clients read: a report of 200 peers, each connected to
 * all others, has 21 MB. The answers that wait for all clients with a uid other
 * than 0 may together have twice this maximum size.
 */
#define CLIENTS_OUT_MAX (32u << 20)
#define CLIENTS_OTHERS_OUT_MAX (2 * CLIENTS_OUT_MAX)

struct clients;
struct status;

enum clients_server {
	CLIENTS_ENGINE,
	CLIENTS_PARENT,
	CLIENTS_POLICIES, /* the kube process, for questions about policies */
	CLIENTS_NETCFG,
	CLIENTS_SERVERS
};

/*
 * Kinds of clients. They are bits, so that a request can be allowed to several
 * kinds.
 */
enum clients_who {
	CLIENTS_ROOT = 0x1, /* programs that run with uid 0 */
	CLIENTS_OTHERS = 0x2, /* programs that run with a uid other than 0 */
	CLIENTS_HTTP = 0x4, /* our own http process */
	CLIENTS_KUBE = 0x8,
	CLIENTS_DNS = 0x10,
	CLIENTS_DOCKER = 0x20
};

struct clients_ops {
	/*
	 * Watches "fd", the socket of the client in this slot, for reading if
	 * "read" is true, and for writing if "write" is true. If both are
	 * false, stops watching it.
	 */
	void (*watch)(void *arg, unsigned slot, int fd, bool read, bool write);
	/*
	 * Reports one of our own processes that made a forbidden request or
	 * does not read its answers.
	 */
	void (*protocol_error)(void *arg, enum clients_who who);
	/*
	 * Sends one of the messages in weaved.h to the process that "server"
	 * stands for. Returns false if that process is busy or not running.
	 */
	bool (*ask)(void *arg, enum clients_server server, uint32_t type,
	    uint32_t id, const void *data, size_t len);
};

/* Returns NULL if there is no memory. */
struct clients *clients_new(const struct clients_ops *ops, void *arg);
void clients_free(struct clients *clients);
/* Returns where to put the answers to IMSG_STATUS (status.h). */
struct status *clients_status(struct clients *clients);

/* Returns true if no slot is free, so that no client can be accepted. */
bool clients_full(const struct clients *clients);
/*
 * Takes over fd, and closes it if there are too many clients. uid is from
 * SO_PEERCRED.
 */
void clients_accepted(struct clients *clients, int fd, uid_t uid, uint64_t now);
/*
 * Takes over fd, the pipe to one of our own processes, and
 * closes the earlier pipe to the same process. Answers that wait to be sent to
 * these processes do not count towards CLIENTS_OTHERS_OUT_MAX.
 */
void clients_set_process(
    struct clients *clients, int fd, enum clients_who who, uint64_t now);
void clients_readable(struct clients *clients, unsigned slot, uint64_t now);
void clients_writable(struct clients *clients, unsigned slot, uint64_t now);
/*
 * Drops clients that missed their deadline, and continues requests that have
 * waited for parts of the status. Returns when to call this function again, or
 * UINT64_MAX if no client has a deadline.
 */
uint64_t clients_tick(struct clients *clients, uint64_t now);

/*
 * These forward the rows and the end of a server's answer. An answer whose
 * client has gone is dropped. They return false if the message is malformed;
 * the caller must then report a protocol error of its sender.
 */
bool clients_finding(struct clients *clients, enum clients_server server,
    uint32_t id, const struct reason *why, uint64_t now);
bool clients_row(struct clients *clients, enum clients_server server,
    uint32_t id, const void *data, size_t len, uint64_t now);
bool clients_mesh_status(struct clients *clients, uint32_t id,
    const struct imsg_mesh_status *mesh, uint64_t now);
bool clients_end(struct clients *clients, enum clients_server server,
    uint32_t id, const void *data, size_t len, uint64_t now);
/*
 * Call this when a server other than the parent has ended or restarted. Fails
 * all requests that this process was handling.
 */
void clients_server_gone(
    struct clients *clients, enum clients_server server, uint64_t now);

#endif
