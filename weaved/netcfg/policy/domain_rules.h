/*
 * The rules and sets for domainNames. Each pattern has two sets for each
 * family. The "fresh" one has the addresses of DNS answers, and admits new
 * connections. The "kept" one has the addresses in use, so that their
 * connections outlive the TTL.
 *
 * DNS never waits: the kernel only copies answers. If a first packet might have
 * matched a pattern and is about to be refused, the kernel queues it once,
 * until the learner has read all earlier answers.
 *
 * Each transaction interrupts the dumps of all readers of nftables, such as
 * kube-proxy. So netcfg fills a fresh set from the packet path: it sends a
 * marked datagram to itself, and a rule in the output hook adds the address in
 * that datagram and drops it. A rule has only one timeout, so a lifetime is
 * rounded up to a power of two.
 *
 * Each pod's chain also has a set of the servers that a pattern has accepted in
 * the last second, so that packets of open connections skip the patterns.
 */
#ifndef DOMAIN_RULES_H
#define DOMAIN_RULES_H

#include "weaved/netcfg/policy/ruleset.h"

#define DOMAIN_CHAIN "answers" /* only tables with such rules have it */
/* Sets that count, for a minute, the packets that exceeded a limit. */
#define DOMAIN_FULL "names_full"
#define DOMAIN_FLOOD "names_flood"
/* sets of each pattern: fresh and kept, for IPv4 and IPv6 */
#define DOMAIN_SETS 4
/* approximate number of rules that come with these sets */
#define DOMAIN_RULES 40

/* Returns the value for ruleset_conf.queue, or NULL and the reason. */
const char *domain_probe(struct reason *why);
/* Adds what all patterns share to the table of ruleset_table(). */
void domain_write_base(
    struct nft_batch *batch, const struct ruleset_conf *conf);
/* Adds the hooks. They must exist only in the table that is in force. */
void domain_write_hooks(
    struct nft_batch *batch, const struct ruleset_conf *conf);
/* Adds or deletes the sets of one pattern, if the kernel supports them. */
void domain_change_sets(struct nft_batch *batch,
    const struct ruleset_conf *conf, const struct domain_id *id, bool add);
/*
 * Adds the elements that the pattern "from" has in a table to those of "to", as
 * far as they fit. "counts" has the numbers of the elements so far. "table" is
 * NULL if none is in force.
 */
void domain_inherit(struct nft_batch *batch, const char *table,
    const struct domain_id *from, const struct domain_id *to,
    size_t counts[DOMAIN_SETS]);
/*
 * Like domain_inherit(), for one earlier answer. An expired one only lets open
 * connections go on. An address that lasts longer in the table keeps its time.
 */
void domain_replay(struct nft_batch *batch, const char *table,
    const struct policy_answer *answer, size_t counts[DOMAIN_SETS]);
/* Calls "found" for each pattern that the table has. */
void domain_each(const char *table, void (*found)(const struct domain_id *));
/*
 * Writes the rules for POLICY_LEARN, which must precede domain_write_accept().
 */
void domain_write_learn(struct nft_batch *batch, const char *chain);
/* Removes what domain_write_learn() has made, after the chain itself. */
void domain_delete_learn(struct nft_batch *batch, const char *chain);
/*
 * Returns a name server that has answered pods in the last minute while no
 * server of policy-dns has. Otherwise the address is unset.
 */
struct ipaddr domain_other_server(const char *table);
/* Takes the socket of descriptors_open_loopback() for domain_admit(), or -1. */
void domain_set_socket(int fd);
/* Accepts the pattern's addresses, if "match" holds, too. */
void domain_write_accept(struct nft_batch *batch, const char *chain,
    const struct domain_id *id, bool ipv6, const char *match);
/*
 * Admits the addresses for at least "ms", if the table has the pattern. Returns
 * false if the kernel refuses some.
 */
bool domain_admit(const char *table, const struct domain_id *id,
    const struct learned *learned, uint64_t ms);

/*
 * Takes the cluster's DNS, which is trusted while policy-dns is empty. Returns
 * true if that changes the trusted servers.
 */
bool domain_set_found_servers(const struct policy_servers *servers);
size_t domain_count_servers(void);

#endif
