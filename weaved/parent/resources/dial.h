/*
 * Connects to peers for the engine without blocking. Limits how many attempts
 * run at the same time, and how many begin in a second. Refuses some addresses,
 * such as 127.0.0.1, unless the operator has named them.
 */
#ifndef PARENT_RESOURCES_DIAL_H
#define PARENT_RESOURCES_DIAL_H

#include <event2/event.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/addr.h"
#include "weaved/weaved.h"

#define DIAL_MAX 64 /* maximum number of simultaneous connection attempts */
/*
 * maximum number of new attempts a second; enough for a new engine, which dials
 * up to 200 neighbours
 */
#define DIAL_PER_S 256
#define DIAL_TIMEOUT_S 10

struct connector;

/*
 * Called with the result of a dial. fd is the connected socket, which this
 * function takes over, or -1. If it is -1, "error" is the errno that says why.
 */
typedef void (*dial_done)(
    void *arg, uint32_t dial, int fd, int error, struct endpoint local);

/*
 * "source" is the address of our UDP sockets. Only its family can be dialled,
 * or both if it is ::. If it is unset, the engine or the routes decide the
 * local address.
 */
struct connector *dial_connector_new(
    struct event_base *base, struct ipaddr source, dial_done done, void *arg);
/*
 * Dials a peer. "given" is true if the operator named this address. done() gets
 * the result, perhaps before this function returns. The error is EPERM if the
 * address is not allowed, and EAGAIN if there are too many attempts.
 */
void dial_start(struct connector *connector, const struct imsg_dial *request,
    bool given, uint64_t now);
/* Ends all attempts without calling done(), because the engine has ended. */
void dial_cancel_all(struct connector *connector);

#endif
