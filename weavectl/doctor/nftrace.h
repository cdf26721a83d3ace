/* Follows a probe through the nftables rules of one network namespace. */
#ifndef WEAVECTL_DOCTOR_NFTRACE_H
#define WEAVECTL_DOCTOR_NFTRACE_H

#include "common/addr.h"
#include "common/net/netlink.h"

#define NFTRACE_TEXT_MAX 400

struct nftrace_rule {
	uint8_t family; /* NFPROTO_, or 0 if there is no rule */
	char table[256], chain[256];
	uint64_t handle; /* 0 for the chain's policy */
};

struct nftrace {
	/* The caller sets these. */
	struct ipaddr from, to;
	/* the probe's source port, or the identifier of its pings */
	uint16_t port;
	uint16_t to_port;
	int bridge; /* index of the pods' bridge, or 0 */

	struct nftrace_rule dropped;
	bool dropped_answer; /* not the request */
	struct nftrace_rule translated; /* another program's NAT */
	bool seen, answered; /* a request, or an answer, has passed */
	int out; /* the link by which the last request left, or 0 */
	struct ipaddr source, destination; /* of that request, after NAT */
	uint16_t destination_port; /* the same; to_port for a ping */

	int fd; /* -1 if the kernel cannot trace */
	bool answering; /* our latest packet is an answer */
	char table[32];
	uint32_t id; /* the kernel's number for our latest packet */
	/* the last rule that has accepted that packet since a chain of ours */
	struct nftrace_rule accepted;
};

/* Traces in the caller's namespace. Closing trace->fd ends the trace. */
void nftrace_begin(struct nftrace *trace, struct netlink *netlink);
/* Takes all events that have come so far. */
void nftrace_read(struct nftrace *trace);
/* Names the rule, and quotes it if nft(8) is installed. Escapes nothing. */
void nftrace_describe(
    const struct nftrace_rule *rule, char text[NFTRACE_TEXT_MAX]);

#endif
