/*
 * The patterns of the field domainNames in cluster network policies: "a.org",
 * or "*.a.org" for all names below it. Processes exchange only their hashes, so
 * that netcfg need not read names.
 */
#ifndef DOMAIN_H
#define DOMAIN_H

#include "common/addr.h"

#define DOMAIN_SIZE 256 /* of a name or pattern with NUL, bytes */
#define DOMAIN_IDS_MAX 128 /* patterns that can match one name */
/* The number of our nfqueue, and of the first of our two nflog groups. */
#define DOMAIN_NETFILTER_ID 6783
#define DOMAIN_BIND_SEQ 1 /* marks the request that binds the queue */
#define LEARNED_MAX 64 /* patterns, and addresses, in a struct learned */
#define UNUSED_MAX 24 /* unused patterns in a struct learned */
#define DOMAIN_TTL_MAX 86400 /* a longer TTL counts as this, s */
#define DOMAIN_WIDER_MAX 7 /* wildcards that are kept for one pattern */
#define DOMAIN_LIST_MAX 1024 /* patterns in one message */
#define DOMAIN_ALIASES 16384 /* slots in the learner's cache of CNAMEs */
#define DOMAIN_ALIAS_LIST_MAX 256 /* aliases in one message */

/* The hash of a pattern. */
struct domain_id {
	uint8_t bytes[12];
};

/*
 * A pattern, and the wildcards that cover it, the widest first: "*.org" and
 * "*.a.org" for "b.a.org". Unused entries are zero.
 */
struct domain_pattern {
	struct domain_id id;
	struct domain_id wider[DOMAIN_WIDER_MAX];
};

/* A part of the list of the patterns that are in force on this host. */
struct domain_list {
	uint32_t first, last; /* 1 if the part begins or ends the list */
	uint32_t n;
	struct domain_id ids[DOMAIN_LIST_MAX];
};

/* The target of a CNAME, and a pattern that has led to it. */
struct domain_alias {
	uint32_t slot, pad;
	struct domain_id target, pattern;
	struct ipaddr client;
	uint64_t until; /* ms of proc_now() */
};

struct domain_alias_list {
	uint32_t n, pad;
	struct domain_alias aliases[DOMAIN_ALIAS_LIST_MAX];
};

/* Patterns that match a DNS answer, but are not in force. */
struct unused_patterns {
	uint32_t n;
	struct domain_id ids[UNUSED_MAX];
};

/* Addresses from a DNS answer, and the patterns that match it. */
struct learned {
	uint32_t ttl; /* s */
	uint16_t nids, naddrs;
	struct domain_id ids[LEARNED_MAX]; /* those in force */
	struct unused_patterns unused;
	struct ipaddr addrs[LEARNED_MAX];
	struct ipaddr client; /* the pod that sent the query */
	/*
	 * the name that was queried; "?" replaces characters that a host name
	 * cannot have
	 */
	char name[DOMAIN_SIZE];
};

#define DOMAIN_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789-_."

/* Returns true if the name is fit for a struct learned. */
bool domain_name_valid(const char name[DOMAIN_SIZE]);
bool domain_learned_valid(const struct learned *learned);
/* Like domain_parse(), but also finds the wider patterns. */
bool domain_parse_pattern(const char *text, struct domain_pattern *pattern);
bool domain_is_listed(
    const struct domain_id *id, const struct domain_id *list, size_t n);
/* Returns false if the text is no pattern. Case and a final dot are ignored. */
bool domain_parse(const char *text, struct domain_id *id);
/* Lists the patterns that match a name, and returns their number. */
size_t domain_patterns(const char *name, struct domain_id ids[DOMAIN_IDS_MAX]);

#endif
