/* The commands of nft, iptables and ufw that let pods pass a chain. */
#include <netinet/in.h>

#include <linux/netfilter.h>
#include <string.h>

#include "weaved/netcfg/foreign/foreign_advice.h"

/* Only ufw saves the rules that its commands make. */
#define SAVE_AND_RUN "add this to your saved firewall rules, and run: "

static bool
is_ufw(const char *program)
{
	return program != NULL && strcmp(program, FOREIGN_UFW) == 0;
}

/* Returns the word of nft(8) for the family of the chain's table. */
static const char *
family_name(const struct foreign_chain *chain)
{
	if (chain->family == NFPROTO_INET)
		return "inet";
	return chain->family == NFPROTO_IPV4 ? "ip" : "ip6";
}

/* Returns the words that follow "chain" in a warning. */
static const char *
name_chain(const struct foreign_chain *chain, const char *program,
    char buf[CAUSE_TEXT_MAX])
{
	if (program != NULL)
		return reason_format_detail(
		    buf, "%s of %s", chain->name, program);
	return reason_format_detail(buf, "%.64s of table %s %.64s", chain->name,
	    family_name(chain), chain->table);
}

/* Returns the beginning of an nft(8) command. "verb" is "add" or "insert". */
static const char *
begin_nft_rule(const struct foreign_chain *chain, const char *verb,
    char buf[CAUSE_TEXT_MAX])
{
	return reason_format_detail(buf, "%s rule %s %.64s %.64s", verb,
	    family_name(chain), chain->table, chain->name);
}

/* Pods need more than the bridge only if they have this host as a gateway. */
static bool
is_gateway(const struct foreign_needs *needs)
{
	return needs->exposed || needs->inbound;
}

static void
forward_by_nft(const struct foreign_needs *needs,
    const struct foreign_chain *chain, bool first, char how[CAUSE_TEXT_MAX])
{
	const char *bridge = needs->bridge;
	char rule[CAUSE_TEXT_MAX];

	begin_nft_rule(chain, first ? "insert" : "add", rule);
	if (!is_gateway(needs))
		reason_format_detail(how,
		    SAVE_AND_RUN
		    "nft '%s iifname \"%s\" oifname \"%s\" accept'",
		    rule, bridge, bridge);
	else
		reason_format_detail(how,
		    SAVE_AND_RUN
		    "nft '%s iifname \"%s\" accept; %s oifname \"%s\" "
		    "ct state established,related accept; %s oifname \"%s\" ct status dnat accept'",
		    rule, bridge, rule, bridge, rule, bridge);
}

static void
forward_by_iptables(const struct foreign_needs *needs, const char *rule,
    char how[CAUSE_TEXT_MAX])
{
	const char *bridge = needs->bridge;

	if (!is_gateway(needs))
		reason_format_detail(how,
		    SAVE_AND_RUN "%s -i %s -o %s -j ACCEPT", rule, bridge,
		    bridge);
	else
		reason_format_detail(how,
		    SAVE_AND_RUN "%s -i %s -j ACCEPT && %s -o %s %s-j ACCEPT",
		    rule, bridge, rule, bridge,
		    needs->inbound
			? ""
			: "-m conntrack --ctstate ESTABLISHED,RELATED,DNAT ");
}

/* ufw accepts replies by itself, and has no command for redirected ports. */
static void
forward_by_ufw(const struct foreign_needs *needs, char how[CAUSE_TEXT_MAX])
{
	const char *bridge = needs->bridge;

	reason_format_detail(how, "run: ufw route allow in on %s", bridge);
	if (needs->inbound)
		strlcat(how, " && ufw route allow", CAUSE_TEXT_MAX);
	if (needs->inbound || !is_gateway(needs))
		strlcat(how, DETAIL(" out on %s", bridge), CAUSE_TEXT_MAX);
}

/* Returns which connections the command for a forward chain allows. */
static const char *
forward_purpose(const struct foreign_needs *needs, const char *program)
{
	if (!is_gateway(needs))
		return "connections between pods";
	if (needs->inbound && program != NULL)
		return "all connections from and to pods";
	return is_ufw(program)
	    ? "all connections from pods"
	    : "all connections from pods, and to their published ports";
}

/*
 * New rules go to the end of the chain, so that what the operator's rules drop
 * stays dropped. They must come first if the chain ends in a rule that drops.
 */
void
foreign_advise_forward(const struct foreign_needs *needs,
    const struct foreign_chain *chain, unsigned passes, const char *program,
    struct reason *warning)
{
	/* The addresses and ports in rules of iptables are not all known. */
	const unsigned ends = PASSES_DROPS_OTHERS |
	    (program == NULL ? PASSES_REJECTS_BROADLY : 0);
	const bool first = (passes & ends) && !is_ufw(program);
	const char *purpose = DETAIL("%s%s", forward_purpose(needs, program),
	    first ? ", ahead of all its rules" : "");
	char name[CAUSE_TEXT_MAX], how[CAUSE_TEXT_MAX];

	name_chain(chain, program, name);
	if (program == NULL) {
		forward_by_nft(needs, chain, first, how);
		reason_set(warning, CAUSE_CHAIN_DROPS, name, needs->bridge,
		    purpose, how);
		return;
	}
	if (is_ufw(program))
		forward_by_ufw(needs, how);
	else
		forward_by_iptables(needs,
		    DETAIL("%s -t %s %s FORWARD", program, chain->table,
			first ? "-I" : "-A"),
		    how);
	reason_set(
	    warning, CAUSE_IPTABLES_DROPS, name, needs->bridge, purpose, how);
}

/*
 * Writes how to open the address and port of the name server: for the packets
 * from "bridge", or from any interface if that is NULL.
 */
static void
open_name_server(struct endpoint server, const char *bridge,
    const struct foreign_chain *chain, const char *program,
    char how[CAUSE_TEXT_MAX])
{
	const bool any = ipaddr_ipv4(server.addr) == 0;
	char addr[IPADDR_STRLEN], rule[CAUSE_TEXT_MAX];

	ipaddr_format(server.addr, addr);
	if (is_ufw(program)) {
		reason_format_detail(how, "run: ufw allow%s to %s port %u",
		    bridge == NULL ? "" : DETAIL(" in on %s", bridge),
		    any ? "any" : addr, server.port);
		return;
	}
	begin_nft_rule(chain, "insert", rule);
	if (bridge != NULL)
		strlcat(rule, DETAIL(" iifname \"%s\"", bridge), sizeof(rule));
	if (!any)
		strlcat(rule, DETAIL(" ip daddr %s", addr), sizeof(rule));
	reason_format_detail(how,
	    SAVE_AND_RUN "nft '%s udp dport %u accept; %s tcp dport %u accept'",
	    rule, server.port, rule, server.port);
}

/*
 * An input chain of iptables-nft gets a command of nft(8), too, because
 * iptables can read the resulting rules.
 */
void
foreign_advise_input(const struct foreign_needs *needs,
    const struct foreign_chain *chain, const char *program,
    struct reason *warning)
{
	const char *bridge = needs->bridge;
	char name[CAUSE_TEXT_MAX], rule[CAUSE_TEXT_MAX], how[CAUSE_TEXT_MAX];

	if (!needs->inbound)
		open_name_server(needs->dns, bridge, chain, program, how);
	else if (is_ufw(program))
		reason_format_detail(how, "run: ufw allow in on %s", bridge);
	else
		reason_format_detail(how,
		    SAVE_AND_RUN "nft '%s iifname \"%s\" accept'",
		    begin_nft_rule(chain, "insert", rule), bridge);
	reason_set(warning, CAUSE_INPUT_DROPS, name_chain(chain, program, name),
	    bridge,
	    needs->inbound ? "all ports of this node" : "the name server", how);
}

/*
 * Each network of Docker has its own bridge, so the rule names none. The name
 * server itself ignores queries from other interfaces.
 */
void
foreign_advise_docker_dns(const struct foreign_needs *needs,
    const struct foreign_chain *chain, const char *program,
    struct reason *warning)
{
	char name[CAUSE_TEXT_MAX], how[CAUSE_TEXT_MAX];

	open_name_server(needs->dns, NULL, chain, program, how);
	reason_set(
	    warning, CAUSE_DNS_DROPS, name_chain(chain, program, name), how);
}
