/*
 * Makes the Kubernetes Event that tells one pod about a refused connection.
 *
 * Anyone with access to the pod's namespace can read the Event. So if the peer
 * is in another namespace, the Event gives only its name, address and naming
 * labels, and says whether the peer's side dropped the packet.
 */
#ifndef KUBE_EVENTS_EVENT_OBJECT_H
#define KUBE_EVENTS_EVENT_OBJECT_H

#include "weaved/kube/policy/denials.h"

#define EVENT_UID_STRLEN 37

struct refusal {
	const struct cluster *cluster;
	/* the client at EGRESS, and the server at INGRESS */
	struct conn_end ends[DIRECTIONS];
	const struct evaluation *evaluation;
};

/* Returns the pod's UID as text, which is empty if the UID is unknown. */
const char *event_pod_uid(const struct pod *pod, char text[EVENT_UID_STRLEN]);
/*
 * Returns the Event for the pod at this side, without its count and times, or
 * NULL if there is no memory. "id" makes the Event's name unique. A "combined"
 * Event stands for further connections, too.
 */
json_t *event_object(const struct refusal *refusal, enum direction side,
    uint64_t id, bool combined);

#endif
