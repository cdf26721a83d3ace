/*
 * Reads a DNS answer in two passes. read_message() first checks that all
 * records are well-formed. It then follows the "chain": the question's name,
 * the target of its CNAME, and so on.
 *
 * For each name of the chain, follow() adds the patterns that match it, and
 * searches the answer section. A CNAME continues the chain. Addresses end it,
 * and report() passes them on with all patterns found so far. The work is
 * charged to the client's budget afterwards.
 */
#include <sys/endian.h>
#include <sys/param.h>

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "weaved/learner/answer.h"
#include "weaved/learner/budget.h"
#include "weaved/learner/patterns.h"

#define CHAIN_MAX 16 /* most names in a CNAME chain */
#define POINTERS_MAX 32 /* compression pointers in one name */
#define RECORDS_MAX 1024 /* further records of the answer section are ignored */
#define POINTER_OFFSET_MASK 0x3fff /* these bits of a compression pointer */

struct cursor {
	const uint8_t *data;
	size_t len, at;
};

struct record {
	char name[DOMAIN_SIZE];
	uint16_t type; /* 0 unless the class is IN */
	uint32_t ttl;
	size_t at, len; /* offset and length of RDATA */
};

struct chain {
	struct cursor first; /* start of the answer section */
	size_t nanswers; /* how many records of that section count */
	char name[DOMAIN_SIZE]; /* last name of the chain so far */
	struct matches matches; /* patterns that match a name of the chain */
	struct learned found; /* addresses that are not reported yet */
	const struct reader *reader;
	size_t work; /* see budget.h */
};

/*
 * Reads a possibly compressed name, and moves the cursor past it. Returns false
 * if the name is malformed. Each label ends in a dot. Dots and NULs within
 * labels become "?", so that they match no pattern.
 *
 * A length byte of NS_CMPRSFLGS or more begins a two-byte pointer to the rest
 * of the name. "at" follows such pointers, but the cursor does not.
 */
static bool
read_name(struct cursor *in, char name[DOMAIN_SIZE])
{
	size_t at = in->at, n = 0, pointers = 0;

	while (at < in->len) {
		size_t label = in->data[at++];

		/* The name ends in the message with its first pointer. */
		if (pointers == 0)
			in->at = label >= NS_CMPRSFLGS ? at + 1 : at;
		if (label == 0) {
			name[n] = '\0';
			return true;
		}
		if (label >= NS_CMPRSFLGS && at < in->len &&
		    pointers++ < POINTERS_MAX) {
			at = be16dec(in->data + at - 1) & POINTER_OFFSET_MASK;
			continue;
		}
		if (label > NS_MAXLABEL || at + label > in->len ||
		    n + label + 2 > NS_MAXCDNAME)
			break;
		while (label-- > 0) {
			const uint8_t c = in->data[at++];

			name[n++] = (char)(c == '.' || c == '\0' ? '?' : c);
		}
		name[n++] = '.';
	}
	return false;
}

static bool
read_record(struct cursor *in, struct record *record)
{
	struct {
		uint16_t type, class;
		uint32_t ttl;
		uint16_t len;
	} fields;

	if (!read_name(in, record->name) || in->at + NS_RRFIXEDSZ > in->len)
		return false;
	memcpy(&fields, in->data + in->at, NS_RRFIXEDSZ);
	record->type = ntohs(fields.class) == ns_c_in ? ntohs(fields.type) : 0;
	/* A TTL with the top bit set counts as 0 (RFC 2181 8). */
	record->ttl = ntohl(fields.ttl) > INT32_MAX ? 0 : ntohl(fields.ttl);
	record->len = ntohs(fields.len);
	record->at = in->at + NS_RRFIXEDSZ;
	in->at = record->at + record->len;
	return in->at <= in->len;
}

/*
 * Passes on the addresses found so far, with LEARNED_MAX patterns at a time. If
 * no pattern matches, passes them on once, for the kube process.
 */
static void
report(struct chain *chain)
{
	const struct matches *matches = &chain->matches;
	struct learned *found = &chain->found;

	found->unused = matches->unused;
	for (size_t i = 0; found->naddrs > 0 && (i == 0 || i < matches->n);
	    i += LEARNED_MAX) {
		found->nids = (uint16_t)MIN(matches->n - i, LEARNED_MAX);
		memcpy(found->ids, matches->ids + i,
		    found->nids * sizeof(*found->ids));
		chain->reader->take(found);
	}
	chain->work += matches->n * found->naddrs * BUDGET_ADDRESS;
	found->naddrs = 0;
}

/*
 * Makes the CNAME's target the last name of the chain, and forgets addresses
 * that are not reported yet. Returns false if the record is malformed.
 */
static bool
follow_cname(struct chain *chain, const struct record *record)
{
	const struct reader *reader = chain->reader;
	const uint64_t seconds =
	    MIN(record->ttl, DOMAIN_TTL_MAX) + reader->grace;
	struct cursor in = {chain->first.data, chain->first.len, record->at};

	chain->found.ttl = MIN(chain->found.ttl, record->ttl);
	chain->found.naddrs = 0;
	if (!read_name(&in, chain->name) || in.at != record->at + record->len)
		return false;
	patterns_follow(
	    chain->name, reader->now + 1000 * seconds, reader, &chain->matches);
	return true;
}

/*
 * Reports the addresses of the chain's last name, or follows its CNAME and
 * returns true. Some servers do not keep the records in order. Of different
 * TTLs the lowest counts (RFC 2181 5.2).
 */
static bool
follow(struct chain *chain)
{
	struct learned *found = &chain->found;
	struct cursor in = chain->first;
	struct record record;

	chain->work += BUDGET_HASH *
	    patterns_match(chain->name, chain->reader->now, &chain->matches);
	for (size_t i = 0; i < chain->nanswers && read_record(&in, &record);
	    i++) {
		struct ipaddr *addr = &found->addrs[found->naddrs];

		chain->work++;
		if (strcasecmp(record.name, chain->name) != 0)
			continue;
		if (record.type == ns_t_cname)
			return follow_cname(chain, &record);
		if (record.type == ns_t_a && record.len == NS_INADDRSZ)
			*addr = ipaddr_from_ipv4(be32dec(in.data + record.at));
		else if (record.type == ns_t_aaaa && record.len == NS_IN6ADDRSZ)
			memcpy(addr, in.data + record.at, sizeof(*addr));
		else
			continue;
		found->ttl = MIN(found->ttl, record.ttl);
		if (++found->naddrs == LEARNED_MAX)
			report(chain);
	}
	report(chain);
	return false;
}

/* Leaves out the final dot. "to" must be zeroed. */
static void
copy_name(const char *name, char to[DOMAIN_SIZE])
{
	for (size_t i = 0; name[i] != '\0' && name[i + 1] != '\0'; i++) {
		to[i] = (char)tolower((unsigned char)name[i]);
		if (strchr(DOMAIN_CHARACTERS, to[i]) == NULL)
			to[i] = '?';
	}
}

static bool
is_successful_answer(const HEADER *header)
{
	return header->qr && header->opcode == ns_o_query &&
	    header->rcode == ns_r_noerror && ntohs(header->qdcount) == 1;
}

/* Returns the length of the message, or 0 if it is malformed. */
static size_t
read_message(struct cursor in, struct chain *chain)
{
	struct record record;
	HEADER header;
	int nrecords;

	memcpy(&header, in.data, NS_HFIXEDSZ);
	for (size_t n = ntohs(header.qdcount); n > 0; n--) {
		if (!read_name(&in, chain->name))
			return 0;
		in.at += NS_QFIXEDSZ;
		if (in.at > in.len)
			return 0;
		chain->work++;
	}
	copy_name(chain->name, chain->found.name);
	chain->first = in;
	chain->nanswers = MIN(ntohs(header.ancount), RECORDS_MAX);
	nrecords = ntohs(header.ancount) + ntohs(header.nscount) +
	    ntohs(header.arcount);
	for (int i = 0; i < nrecords; i++) {
		if (!read_record(&in, &record))
			return 0;
		chain->work++;
	}
	if (is_successful_answer(&header))
		for (int i = 0; i < CHAIN_MAX && follow(chain); i++)
			continue;
	return in.at;
}

size_t
answer_read(const uint8_t *data, size_t len, const struct reader *reader)
{
	struct chain chain = {
	    .found = {DOMAIN_TTL_MAX, .client = reader->client},
	    .reader = reader};

	if (len < NS_HFIXEDSZ)
		return 0;
	if (budget_is_spent(reader->client, reader->now)) {
		reader->over_budget(reader->client);
		return 0;
	}
	len = read_message((struct cursor){data, len, NS_HFIXEDSZ}, &chain);
	budget_charge(reader->client, reader->now, chain.work);
	return len;
}
