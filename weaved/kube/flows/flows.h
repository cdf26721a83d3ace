/*
 * The record of who has talked to whom: one flow for each client, server,
 * protocol and port. Its ends are workloads, nodes or addresses. A workload is
 * a namespace and those labels of a pod that last from one pod to the next.
 *
 * The record keeps only flows with a pod of our node. Times are seconds since
 * 1970, because the record outlives the process.
 */
#ifndef KUBE_FLOWS_FLOWS_H
#define KUBE_FLOWS_FLOWS_H

#include <stdio.h>

#include "common/addr.h"
#include "weaved/kube/policy/cluster.h"
#include "weaved/shared/policy.h"

#define FLOWS_MAX 16384
#define FLOWS_EACH_MAX 4096 /* flows that the pods of one namespace cause */
#define FLOWS_ADDRESSES_MAX 16 /* outside addresses of a workload and port */
#define FLOWS_KEEP_SECONDS (8 * 86400) /* long enough for weekly jobs */
#define FLOWS_ENDED_MAX 1024

enum end_kind {
	END_WORKLOAD,
	END_NODE,
	END_ADDRESS,
	END_OTHERS /* the addresses beyond FLOWS_ADDRESSES_MAX */
};

struct end {
	RB_ENTRY(end) entry;
	enum end_kind kind;
	uint32_t refs;
	char *shown; /* the JSON object that users see; it tells ends apart */
	char *pod; /* JSON: what policies need of the last pod, as in a Pod */
	char namespace[64]; /* of a workload */
	void *made; /* for the code that walks the flows */
};

/* The arrays have the client at EGRESS, and the server at INGRESS. */
struct flow {
	RB_ENTRY(flow) entry;
	struct end *ends[DIRECTIONS];
	/* the pod has used another address than the one that selectors admit */
	bool further[DIRECTIONS];
	bool ipv6;
	uint8_t protocol;
	uint16_t port;
	/* The fields above tell flows apart. */
	bool passed; /* false if its packets have only been refused */
	uint8_t addresses; /* with END_OTHERS: number of END_ADDRESS flows */
	struct ipaddr last_addrs[DIRECTIONS];
	int64_t first, last; /* 0 while the flow only counts addresses */
};

RB_HEAD(end_tree, end);
RB_HEAD(flow_tree, flow);
RB_PROTOTYPE(end_tree, end, entry, end_compare)
RB_PROTOTYPE(flow_tree, flow, entry, flow_compare)

struct flows {
	struct cluster *cluster;
	struct end_tree ends;
	struct flow_tree all;
	size_t n;
	size_t bytes; /* in the texts of the ends */
	json_t *used; /* number of flows, by namespace */
	/* pods that had an address lately, because a job may end quickly */
	struct {
		uint32_t addr;
		bool ours;
		int64_t at;
		struct end *end;
	} ended[FLOWS_ENDED_MAX];
	size_t next_ended;
	int64_t since; /* when the record began */
	uint64_t lost; /* packets and connections that found no room */
	int64_t lost_at;
	bool changed; /* not only in times; the caller resets this */
};

/* Returns NULL if there is no memory. */
struct flows *flows_new(struct cluster *cluster, int64_t now);
void flows_free(struct flows *flows);
/* Returns true if an address in "range" is neither a pod's nor a node's. */
bool flows_has_stranger(const struct flows *flows,
    const struct policy_denied *connection, struct subnet range);
void flows_note(struct flows *flows, const struct policy_denied *connection,
    bool passed, int64_t now);
void flows_lose(struct flows *flows, uint64_t n, int64_t now);
/* Call this before a pod loses its address. */
void flows_pod_ends(struct flows *flows, const struct pod *pod, int64_t now);
void flows_expire(struct flows *flows, int64_t now);
/* Returns the node that has this address, also at its bridge, or NULL. */
const struct bridge *flows_node(
    const struct cluster *cluster, struct ipaddr addr);

/*
 * Returns a bit for each label in this text that differs between the pods of a
 * workload.
 */
uint32_t flows_changing_labels(const char *json);

/* For flows_file.c. */
/*
 * Finds or adds an end, and takes a reference to it. Frees the two objects; the
 * second may be NULL. Returns NULL if there is no room.
 */
struct end *flows_end(struct flows *flows, json_t *shown, json_t *pod);
void flows_drop(struct flows *flows, struct end *end);
/* Adds the flow, or renews the equal one. Returns false if there is no room. */
bool flows_put(struct flows *flows, const struct flow *flow);

/* flows_file.c: the record as lines of JSON. */
void flows_save(struct flows *flows, FILE *file);
/* Fills an empty record. Returns false if the file is damaged. */
bool flows_load(struct flows *flows, const char *text, size_t len);

#endif
