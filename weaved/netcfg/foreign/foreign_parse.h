/*
 * Reads the kernel's messages about other programs' chains and rules. It takes
 * from them only what foreign_rules.c needs, and skips everything else, so that
 * no kind of rule can make it fail.
 */
#ifndef NETCFG_FOREIGN_FOREIGN_PARSE_H
#define NETCFG_FOREIGN_FOREIGN_PARSE_H

#include <stdbool.h>
#include <stdint.h>

#define FOREIGN_NAME_MAX 256 /* the kernel's limit for names, with NUL */

struct nlmsghdr;

struct foreign_chain {
	uint8_t family;
	char table[FOREIGN_NAME_MAX];
	char name[FOREIGN_NAME_MAX];
	bool drops; /* the chain has a hook, and drops packets by default */
	uint32_t hook;
};

/* What a rule demands of a packet's input or output interface. */
enum foreign_link {
	LINK_ANY,
	LINK_BRIDGE,
	LINK_NOT_BRIDGE,
	LINK_OTHER,
	LINK_UNKNOWN /* a test that pods' packets may pass, such as of a set */
};

enum foreign_verdict {
	VERDICT_OTHER,
	VERDICT_ACCEPT,
	VERDICT_DROP,
	VERDICT_REJECT,
	VERDICT_RETURN,
	VERDICT_JUMP /* also "goto" */
};

struct foreign_rule {
	char chain[FOREIGN_NAME_MAX];
	uint64_t handle;
	enum foreign_link in, out;
	bool state; /* the rule tests conntrack's data with iptables' module */
	/*
	 * whether that test accepts replies, and connections that DNAT has
	 * redirected
	 */
	bool replies, redirected;
	bool more; /* the rule has further conditions or actions */
	bool ports; /* one of them is a destination port */
	bool dns; /* one of them is the destination port 53 */
	bool origin; /* one of them is a source address or a link's index */
	bool destination; /* one of them is a destination address */
	bool by_map; /* a map has the verdict */
	bool nflog; /* the rule sends packets to a logging program */
	enum foreign_verdict verdict;
	char target[FOREIGN_NAME_MAX]; /* the chain to jump to, or "" */
};

/* These return false if the object's names are missing from the message. */
bool foreign_chain_parse(
    const struct nlmsghdr *hdr, struct foreign_chain *chain);
bool foreign_rule_parse(
    const struct nlmsghdr *hdr, const char *bridge, struct foreign_rule *rule);

#endif
