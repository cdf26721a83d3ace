/* Lists other programs' chains, and looks for known rules in one of them. */
#ifndef NETCFG_FOREIGN_FOREIGN_CHAIN_H
#define NETCFG_FOREIGN_FOREIGN_CHAIN_H

#include "weaved/netcfg/foreign/foreign_rules.h"
#include "weaved/netcfg/nft/nft.h"

/* Maximum number of forward and input chains to check. A host has a few. */
#define HOOKS_MAX 64

struct foreign_hooks {
	const struct foreign_needs *needs;
	struct foreign_chain chains[HOOKS_MAX];
	size_t n;
};

/* What the rules of one chain do with packets of the bridge. */
struct foreign_scan {
	const char *bridge;
	/* a rule without further conditions accepts: */
	bool from; /* all packets from the bridge */
	bool to; /* all packets to the bridge */
	bool published; /* connections that DNAT has redirected to the bridge */
	bool replies; /* packets of known connections to the bridge */
	bool to_weave; /* a rule jumps to a chain of Weave Net */
	/* firewalld: the chain of the bridge's zone, or of the default zone */
	char zone[FOREIGN_NAME_MAX];
	bool source_zone; /* some zone has source addresses */
	bool own_zone; /* "zone" is the bridge's, not the default one */
};

/* Returns true if a chain with this name belongs to Weave Net. */
bool foreign_chain_is_weave(const char *chain);
/* Returns true if the name has no character that a shell or nft interprets. */
bool foreign_chain_is_shell_safe(const char *name);
/* Keeps another program's forward or input chain, if pods' packets pass it. */
void foreign_chain_collect(const struct nlmsghdr *hdr, void *arg);
/*
 * Scans a chain's rules. Returns false if they changed meanwhile; the kernel
 * then reports that change, and netcfg scans again.
 */
bool foreign_chain_scan(struct foreign_scan *result, const char *bridge,
    uint8_t family, const char *table, const char *chain);

#endif
