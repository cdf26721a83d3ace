#include <sys/endian.h>
#include <sys/param.h>

#include <arpa/nameser.h>
#include <string.h>
#include <strings.h>

#include "weaved/learner/answer.h"

#define CHAIN_MAX 16 /* most names in a CNAME chain */
#define POINTERS_MAX 32 /* compression pointers in one name */
#define RECORDS_MAX 1024 /* further records of the answer section are ignored */
#define FLAGS_MASK 0xf80f /* QR, opcode and response code */
#define FLAGS_GOOD 0x8000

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
	size_t records;
	char name[DOMAIN_SIZE]; /* last name of the chain so far */
	uint32_t ttl; /* minimum TTL of the CNAME records so far */
	struct domain_id ids[CHAIN_MAX * DOMAIN_IDS_MAX];
	size_t nids;
};

static bool read_name(struct cursor *, char[DOMAIN_SIZE]);
static bool read_record(struct cursor *, struct record *);
static void report(const struct chain *, struct learned *, answer_take *);
static bool follow(struct chain *, answer_take *);

/*
 * Reads a possibly compressed name. Replaces dots and NULs within labels by
 * "?", so that they match no pattern.
 */
static bool
read_name(struct cursor *in, char name[DOMAIN_SIZE])
{
	size_t at = in->at, n = 0, pointers = 0;

	while (at < in->len) {
		size_t label = in->data[at++];

		if (pointers == 0)
			in->at = at + (label >= NS_CMPRSFLGS);
		if (label == 0) {
			name[n] = '\0';
			return true;
		}
		if (label >= NS_CMPRSFLGS && at < in->len &&
		    pointers++ < POINTERS_MAX) {
			at = be16dec(in->data + at - 1) & 0x3fff;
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
	const uint8_t *fields;

	if (!read_name(in, record->name) || in->at + NS_RRFIXEDSZ > in->len)
		return false;
	fields = in->data + in->at;
	record->type = be16dec(fields + 2) == ns_c_in ? be16dec(fields) : 0;
	/* A TTL with the top bit set counts as 0 (RFC 2181 8). */
	record->ttl = be32dec(fields + 4) > INT32_MAX ? 0 : be32dec(fields + 4);
	record->len = be16dec(fields + 8);
	record->at = in->at + NS_RRFIXEDSZ;
	in->at = record->at + record->len;
	return in->at <= in->len;
}

static void
report(const struct chain *chain, struct learned *found, answer_take *take)
{
	for (size_t i = 0; found->naddrs > 0 && i < chain->nids;
	    i += found->nids) {
		found->nids = (uint16_t)MIN(chain->nids - i, LEARNED_MAX);
		memcpy(found->ids, chain->ids + i,
		    found->nids * sizeof(*found->ids));
		take(found);
	}
	found->naddrs = 0;
}

/*
 * Reports the addresses of the chain's last name, or follows its CNAME and
 * returns true. Some servers do not keep the records in order.
 */
static bool
follow(struct chain *chain, answer_take *take)
{
	struct cursor in = chain->first;
	struct learned found = {0};
	struct record record;

	chain->nids += domain_patterns(chain->name, chain->ids + chain->nids);
	for (size_t i = 0; i < chain->records && read_record(&in, &record);
	    i++) {
		struct ipaddr *addr = &found.addrs[found.naddrs];

		if (strcasecmp(record.name, chain->name) != 0)
			continue;
		if (record.type == ns_t_cname) {
			chain->ttl = MIN(chain->ttl, record.ttl);
			in.at = record.at;
			return read_name(&in, chain->name) &&
			    in.at == record.at + record.len;
		}
		if (record.type == ns_t_a && record.len == NS_INADDRSZ)
			*addr = ipaddr_from_ipv4(be32dec(in.data + record.at));
		else if (record.type == ns_t_aaaa && record.len == NS_IN6ADDRSZ)
			memcpy(addr, in.data + record.at, sizeof(*addr));
		else
			continue;
		found.ttl = MAX(found.ttl, MIN(record.ttl, chain->ttl));
		if (++found.naddrs == LEARNED_MAX)
			report(chain, &found, take);
	}
	report(chain, &found, take);
	return false;
}

size_t
answer_read(const uint8_t *data, size_t len, answer_take *take)
{
	struct cursor in = {data, len, NS_HFIXEDSZ};
	struct chain chain = {.ttl = UINT32_MAX};
	struct record record;

	if (len < NS_HFIXEDSZ)
		return 0;
	for (size_t n = be16dec(data + 4); n > 0; n--)
		if (!read_name(&in, chain.name) || (in.at += NS_QFIXEDSZ) > len)
			return 0;
	chain.first = in;
	chain.records = MIN(be16dec(data + 6), RECORDS_MAX);
	for (int n = be16dec(data + 6) + be16dec(data + 8) + be16dec(data + 10);
	    n > 0; n--)
		if (!read_record(&in, &record))
			return 0;
	if ((be16dec(data + 2) & FLAGS_MASK) == FLAGS_GOOD &&
	    be16dec(data + 4) == 1)
		for (int i = 0; i < CHAIN_MAX && follow(&chain, take); i++)
			continue;
	return in.at;
}
