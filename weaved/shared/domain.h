/*
 * The patterns of domainNames: "a.org", or "*.a.org" for all names below it.
 * Processes exchange only their hashes, so that netcfg reads no names.
 */
#ifndef DOMAIN_H
#define DOMAIN_H

#include "common/addr.h"

#define DOMAIN_SIZE 256 /* of a name or pattern with NUL, bytes */
#define DOMAIN_IDS_MAX 128 /* patterns that can match one name */
/* Our number for nfqueue, and the first of our two groups of nflog. */
#define DOMAIN_GROUP 6783
#define DOMAIN_BIND_SEQ 1 /* marks the request that binds the queue */
#define LEARNED_MAX 64

struct domain_id {
	uint8_t bytes[12];
};

/*
 * Addresses learnt from a DNS answer, with the hashes of all patterns that
 * would match its names, whether or not a policy uses them.
 */
struct learned {
	uint32_t ttl; /* s */
	uint16_t nids, naddrs;
	struct domain_id ids[LEARNED_MAX];
	struct ipaddr addrs[LEARNED_MAX];
};

/* Returns false if the text is no pattern. Case and a final dot are ignored. */
bool domain_parse(const char *text, struct domain_id *id);
/* Lists the patterns that match a name, and returns their number. */
size_t domain_patterns(const char *name, struct domain_id ids[DOMAIN_IDS_MAX]);

#endif
