/*
 * Reads the question of a DNS query, writes our own answers, and checks those
 * of other servers (RFC 1035 4.1, RFC 6891 6).
 */
#ifndef DNS_MESSAGE_H
#define DNS_MESSAGE_H

#include "common/names.h"

#define DNS_HEADER_LEN 12
#define DNS_ADDRS_MAX 1024 /* maximum number of addresses in an answer */
#define DNS_ANSWER_MAX (1024 + 16 * DNS_ADDRS_MAX) /* bytes */

enum dns_code {
	DNS_NOERROR,
	DNS_FORMERR,
	DNS_SERVFAIL,
	DNS_NXDOMAIN,
	DNS_NOTIMP,
	DNS_REFUSED,
	DNS_BADVERS = 16 /* needs EDNS */
};

/* What an upstream server's message means for the query. */
enum dns_verdict {
	DNS_UNRELATED, /* the message does not answer this query */
	DNS_TRY_NEXT, /* refused or failed; try the next server */
	DNS_FINAL
};

enum dns_kind {
	DNS_OUTSIDE, /* for the upstream servers */
	/*
	 * never relayed: a name in NAMES_DOMAIN, or a name without dots in an
	 * address query
	 */
	DNS_OURS,
	/* a name without dots, in another query; ours if a container has it */
	DNS_SHORT,
	/*
	 * a dotted name, in an address query; also ours if a container has it
	 */
	DNS_DOTTED,
	DNS_LOCALHOST, /* "localhost" or a name below it (RFC 6761 6.3) */
	DNS_REVERSE /* reverse name of an IPv4 address, maybe a pod's */
};

struct dns_question {
	enum dns_code error; /* why the query is refused, or DNS_NOERROR */
	enum dns_kind kind;
	/* the whole name in NAMES_DOMAIN, or "" if no container can have it */
	char name[NAMES_SIZE];
	uint32_t addr; /* for DNS_REVERSE */
	uint16_t type;
	uint16_t udp_max; /* maximum UDP answer size, bytes */
	bool in_domain; /* the query itself names NAMES_DOMAIN */
	bool edns;
	bool dnssec; /* the query has the flag DO */
	size_t end; /* offset of the first byte after the question */
};

/* What the table of names has for a question. */
struct dns_found {
	uint32_t addrs[DNS_ADDRS_MAX];
	size_t naddrs;
	char name[NAMES_SIZE]; /* the container's preferred name */
	int rank; /* how well "name" suits a PTR answer; higher is better */
	bool below; /* names exist below the queried name */
};

/* Returns false if the message is not a query, and so must not be answered. */
bool dns_parse(const uint8_t *query, size_t len, struct dns_question *question);
/*
 * Turns the name "tasks.NAME" of a question into "NAME". Returns false for any
 * other name. Docker answers NAME itself, with its own host's replicas only.
 */
bool dns_drop_tasks(struct dns_question *question);
/* Inserts the row's address at a random position in the list. */
void dns_found_add(struct dns_found *found, const struct ctl_name *row);
/*
 * Writes the answer to a query that dns_parse() has read, and returns its
 * length. "found" is NULL for an answer that has only the error "code".
 */
size_t dns_answer(const uint8_t *query, const struct dns_question *question,
    enum dns_code code, const struct dns_found *found, bool tcp,
    uint8_t out[DNS_ANSWER_MAX]);
/*
 * Classifies an upstream server's answer. The query must have passed
 * dns_parse() without an error.
 */
enum dns_verdict dns_classify(
    const uint8_t *query, size_t query_len, const uint8_t *answer, size_t len);

#endif
