/* Queues the requests of driver and watcher to the control process. */
#ifndef DOCKER_QUEUE_H
#define DOCKER_QUEUE_H

#include <sys/queue.h>

#include "common/docker.h"
#include "common/names.h"

/* Belongs to the caller, which keeps it until done() is called. */
struct request {
	TAILQ_ENTRY(request) entry;
	uint32_t type; /* enum ctl_type */
	union {
		struct ctl_show show;
		struct ctl_ip ip;
		struct ctl_endpoint endpoint;
		struct ctl_name name;
	} data;
	size_t len;
	/* The request fails if it has not been sent by this time, ms. */
	uint64_t deadline;
	/* "error" is NULL on success. May send the request again. */
	void (*done)(struct request *request, const char *error);

	/* What the answers have told. */
	struct ctl_ipam ipam;
	/*
	 * The caller sets "addr". A row CTL_ADDRESS with that address sets "id"
	 * if one of Docker's containers has it. CTL_IP_ANSWER sets "addr".
	 */
	struct ctl_address address;
};

void queue_init(void);
/* Sends the first "len" bytes of request->data. */
void queue_send(struct request *request, uint32_t type, size_t len,
    void (*done)(struct request *, const char *));
/* Fills request->ipam, and request->address for this address. */
void queue_look_up(struct request *request, uint32_t addr,
    void (*done)(struct request *, const char *));

#endif
