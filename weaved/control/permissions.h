/*
 * Which client may make which request, how it is checked, and which process
 * answers it.
 */
#ifndef CONTROL_PERMISSIONS_H
#define CONTROL_PERMISSIONS_H

#include "weaved/control/clients.h"

/* Returns what is wrong with the data of a request, or CAUSE_NONE. */
typedef enum cause request_check(const void *data);

struct request_kind {
	uint32_t type; /* enum ctl_type */
	unsigned who; /* enum clients_who: which clients may make the request */
	enum clients_server server;
	/*
	 * enum imsg_type: the control process passes the request on to "server"
	 * as a message of this type
	 */
	uint32_t relay_type;
	request_check *check;
	/* names the request in "permission denied" messages */
	const char *action;
};

/*
 * Finds the entry for a request of this type from this client. If only other
 * clients are allowed to make such a request, returns their entry, so that the
 * error message can name the denied action. Returns NULL if the type is
 * unknown.
 */
const struct request_kind *request_find(uint32_t type, enum clients_who who);

#endif
