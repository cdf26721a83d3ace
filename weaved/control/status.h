/*
 * Puts together the status and what "weavectl compliance" tells. The parent,
 * kube and the engine each report only their own part, so the engine, which
 * reads the network, cannot misreport sandboxes, passwords or policies.
 *
 * The last answers of the parent and of kube are kept, so that the status can
 * be shown while one of them does not answer. Times are in milliseconds.
 */
#ifndef CONTROL_STATUS_H
#define CONTROL_STATUS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/control/clients.h"

#define STATUS_PARTS (CTL_SHOW_STATUS | CTL_SHOW_SECURITY)
#define STATUS_WAIT_MS 2000 /* longest wait for the parent and for kube */

struct status_findings {
	size_t n;
	struct reason list[FINDINGS_MAX];
};

struct status {
	struct imsg_host_status host;
	struct {
		struct status_findings shown;
		struct status_findings coming; /* of an incomplete answer */
	} of_host, of_kube;
	struct imsg_kube_status kube;
	/* end of the wait for each process, or 0 if it owes no answer */
	uint64_t until[CLIENTS_SERVERS];
};

typedef void status_emit(void *arg, uint32_t type, const void *row, size_t len);

/*
 * Asks the parent and kube for their parts. Clients share the answers, and a
 * process that still owes one is not asked again.
 */
void status_ask(struct status *status, const struct clients_ops *ops, void *arg,
    uint64_t now);
/* Returns until when to wait for the answers, or 0 if all have come. */
uint64_t status_wait(const struct status *status);

/* These take the answers. */
void status_add_finding(struct status *status, enum clients_server server,
    const struct reason *why);
void status_set_host(
    struct status *status, const struct imsg_host_status *host);
/* Returns false if the message is malformed. */
bool status_set_kube(
    struct status *status, const struct imsg_kube_status *kube);
/* Call this when the kube process has ended or restarted. */
void status_kube_gone(struct status *status);

/* Emits the rows of a finding, unless its cause is CAUSE_NONE. */
void status_show_finding(
    const struct reason *why, status_emit *emit, void *arg);
/*
 * Emits the rows of those of "parts" that are in STATUS_PARTS. "mesh" is NULL
 * if the engine has not answered.
 */
void status_show(const struct status *status,
    const struct imsg_mesh_status *mesh, uint32_t parts, status_emit *emit,
    void *arg, uint64_t now);

#endif
