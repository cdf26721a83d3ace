/* What the files of doctor's trace share; trace.c explains it. */
#ifndef WEAVECTL_DOCTOR_TRACE_INTERNAL_H
#define WEAVECTL_DOCTOR_TRACE_INTERNAL_H

#include "common/net/pod.h"
#include "weavectl/doctor/selftest.h"

struct trace {
	const struct report *report;
	struct netlink *netlink;
	struct netlink *client_netlink; /* in the client's namespace, or NULL */
	struct call *call; /* for making a temporary pod, or NULL */
	struct netlink_link bridge;
	char name[CTL_TEXT_MAX]; /* the argument without its port */
	struct endpoint at; /* the port is 0 unless the user gave one */
	bool in_mesh_dns; /* the mesh's DNS has that name */
	bool is_nickname; /* a peer has that name */
	bool udp; /* the user wrote "/udp" after the port */
	struct ipnet net; /* the same address */
	char address[IPADDR_STRLEN];
	const char *sender; /* the client's address, or "" for this host */
	struct ipaddr spoofed; /* as in struct doctor_failure */
	struct doctor_bypass bypass; /* of the client */
	bool needs_no_gateway; /* see step_scan() */
	bool inside; /* the address is in the pods' network */
	/* this host's address in that network, or unset */
	struct ipaddr gateway;
	/* the bridge has an address in the same subnet */
	bool in_bridge_subnet;
	struct pod_row pod; /* port.index is 0 unless the pod is on this host */
	struct port_label port_label;
	/* owner of the address in IPAM, or NULL */
	const struct ctl_ipam_peer *owner;
	struct doctor host; /* the pod's host, if that is another one */
	char
	    host_name[TEXT_PEER_MAX]; /* name of the pod's host, for messages */
	char peer[PEER_ID_STRLEN]; /* its peer ID; host.text points here */
	/* last probe of the target; tried_ports is false if there is none */
	struct doctor_probe probe;
};

/* trace_target.c */
const char *trace_name_pod(const struct trace *trace, char buf[TEXT_CLEAN_MAX]);
bool trace_find_in_ring(const struct report *report, struct ipnet net,
    const struct ctl_ipam_peer **owner);
bool trace_resolve(struct trace *trace, const char *text, bool refuse_peers);
void trace_retarget(struct trace *trace, struct ipaddr addr);

/* trace_name.c */
void trace_look_up(struct call *call, struct trace *trace,
    const struct trace *client, int client_ns, struct doctor_check *check);

/* trace_probe.c */
int trace_open_ns(const struct trace *trace);
void trace_probe_from_pod(const char *client, struct ipaddr from, int host_ns,
    struct trace *trace, struct doctor_check *check);
struct doctor_bypass trace_find_bypass(
    const struct trace *trace, struct netlink *pod);
void trace_probe(
    struct trace *trace, struct ipaddr from, struct doctor_probe *found);
bool trace_diagnose(const struct trace *trace, int host_ns, struct ipaddr from,
    unsigned kinds, struct doctor_check *check);
bool trace_diagnose_underlay(
    const struct trace *trace, unsigned kinds, struct doctor_check *check);
unsigned trace_probe_kinds(const struct trace *trace);
void trace_report_answer(
    const struct trace *trace, int host_ns, struct doctor_check *check);
void trace_try_from_new_pod(void *arg, int host_ns, struct doctor_check *check);

/* trace_encryption.c: two steps, for pods' packets and for this node's own. */
void trace_pod_encryption(struct trace *trace, struct doctor_check *check);
void trace_node_encryption(struct trace *trace, struct doctor_check *check);

/* trace_steps.c */
void trace_walk(struct trace *trace, const struct doctor_check *client_result,
    struct doctor_checks *checks);

#endif
