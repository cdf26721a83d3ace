/* Handles other programs' rules in nftables that block the pods' traffic. */
#ifndef NETCFG_FOREIGN_FOREIGN_RULES_H
#define NETCFG_FOREIGN_FOREIGN_RULES_H

#include <stdbool.h>

#include "weaved/netcfg/foreign/foreign_walk.h"
#include "weaved/weaved.h"

#define FOREIGN_UFW "ufw"
#define FOREIGN_UFW_CHAIN "ufw-user-input" /* exists while ufw is enabled */

/* What must be able to pass the host's firewall. */
struct foreign_needs {
	const char *bridge;
	/* pods can reach the host, and other networks through the host */
	bool exposed;
	/*
	 * other networks can connect to pods, as the services of a cluster do
	 */
	bool inbound;
	struct endpoint dns; /* this host's name server */
	bool docker_dns; /* Docker's containers query it */
	/*
	 * the bridge of one of Docker's own networks, or ""; a container that
	 * is also in such a network sends its queries through that bridge
	 */
	char docker_network[sizeof("br-0123456789ab")];
	bool ipv6; /* pods have IPv6 addresses */
	bool checked; /* the health check runs */
	/* a bit for each netfilter hook at which its probes are lost */
	unsigned blocked;
};

/* Of each kind of harmful rules, only one is reported. */
enum foreign_kind {
	FOREIGN_DROP,
	FOREIGN_INPUT,
	FOREIGN_MAY_DROP,
	FOREIGN_DNS,
	FOREIGN_WEAVE_FILTER,
	FOREIGN_WEAVE_NAT,
	FOREIGN_KINDS
};

/*
 * If the chain FORWARD of iptables-nft drops packets by default, as it does on
 * hosts with Docker, appends rules to it that accept what is needed.
 */
void foreign_rules_accept(const struct foreign_needs *needs);
/*
 * Scans for other programs' rules that block what is needed. Fills the array
 * "found", whose index is an enum foreign_kind: each entry describes such a
 * rule, or is CAUSE_NONE if there is none.
 */
void foreign_rules_scan(
    const struct foreign_needs *needs, struct reason found[FOREIGN_KINDS]);

/*
 * Describes a chain that drops what is needed, by its policy or by a rule, with
 * the command that fixes it. "passes" is from foreign_walk(). "program"
 * manages the chain: FOREIGN_UFW, a variant of iptables(8), or NULL for nft(8).
 */
void foreign_rules_warn(const struct foreign_needs *needs,
    const struct foreign_chain *chain, unsigned passes, const char *program,
    struct reason found[FOREIGN_KINDS]);

#endif
