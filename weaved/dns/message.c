#include <sys/param.h>

#include <arpa/inet.h>
#include <ctype.h>
#include <sodium.h>
#include <string.h>
#include <strings.h>

#include "common/addr.h"
#include "weaved/dns/message.h"

#define FLAG_ANSWER 0x8000
#define FLAG_OPCODE 0x7800
#define FLAG_AUTHORITY 0x0400
#define FLAG_TRUNCATED 0x0200
#define FLAG_RECURSE 0x0100
#define FLAG_CAN_RECURSE 0x0080
#define FLAG_UNCHECKED 0x0010
#define FLAG_CODE 0x000f
#define OPT_DNSSEC 0x8000 /* the flag DO, RFC 3225 */

#define TYPE_A 1
#define TYPE_PTR 12
#define TYPE_AAAA 28
#define TYPE_OPT 41
#define TYPE_ANY 255
#define CLASS_IN 1

#define LABEL_MAX 63
#define NAME_LEN_MAX 255 /* longest name on the wire, bytes */
#define RECORD_LEN 12 /* length of our records without their data, bytes */
#define OPT_LEN 11
#define PLAIN_ROOM 512 /* longest answer by UDP without EDNS, bytes */
#define EDNS_ROOM 1232 /* the same with EDNS; so much needs no fragments */
#define TTL_S 1
#define REVERSE ".in-addr.arpa."

static uint16_t get16(const uint8_t *);
static uint8_t *put16(uint8_t *, size_t);
static size_t read_name(const uint8_t *, size_t, char[NAMES_SIZE]);
static bool read_reverse(char *, uint32_t *);
static void classify(char *, bool, struct dns_question *);
static size_t write_name(const char *, uint8_t[NAMES_SIZE]);
static uint8_t *put_record(uint8_t *, uint16_t, const void *, size_t);

static uint16_t
get16(const uint8_t *at)
{
	return (uint16_t)(at[0] << 8 | at[1]);
}

static uint8_t *
put16(uint8_t *at, size_t value)
{
	at[0] = (uint8_t)(value >> 8);
	at[1] = (uint8_t)value;
	return at + 2;
}

/*
 * Writes the name with a dot after each label, and "?" for dots and NULs within
 * labels. Returns its length on the wire, or 0 if it is malformed. The first
 * name of a message cannot be compressed.
 */
static size_t
read_name(const uint8_t *wire, size_t len, char text[NAMES_SIZE])
{
	size_t at = 0;

	len = MIN(len, NAME_LEN_MAX);
	while (at < len && wire[at] != 0) {
		size_t end = at + wire[at];

		if (wire[at] > LABEL_MAX || end >= len)
			return 0;
		for (; at < end; at++) {
			uint8_t c = wire[at + 1];

			text[at] = (char)(c == '.' || c == '\0' ? '?' : c);
		}
		text[at++] = '.';
	}
	text[at] = '\0';
	return at < len ? at + 1 : 0;
}

static bool
read_reverse(char *name, uint32_t *addr)
{
	size_t len = strlen(name), suffix = strlen(REVERSE);

	if (len <= suffix || strcasecmp(name + len - suffix, REVERSE) != 0)
		return false;
	name[len - suffix] = '\0';
	if (!ipv4_parse(name, addr))
		return false;
	*addr = __builtin_bswap32(*addr);
	return true;
}

/*
 * A name without dots is a container's if the question is for addresses. For
 * other types it may also be a top-level domain.
 */
static void
classify(char *name, bool internet, struct dns_question *question)
{
	const char *dot = strchr(name, '.');
	bool single = dot != NULL && dot[1] == '\0';

	if (names_in_domain(name) ||
	    (single &&
		(question->type == TYPE_A || question->type == TYPE_AAAA ||
		    question->type == TYPE_ANY))) {
		question->kind = DNS_NAME;
		if (!internet)
			question->error = DNS_REFUSED;
	} else if (single && internet)
		question->kind = DNS_SHORT;
	else if (question->type == TYPE_PTR && internet &&
	    read_reverse(name, &question->addr))
		question->kind = DNS_ADDRESS;
	if ((question->kind == DNS_NAME || question->kind == DNS_SHORT) &&
	    !names_complete(name, question->name))
		question->name[0] = '\0';
}

bool
dns_parse(const uint8_t *query, size_t len, struct dns_question *question)
{
	const uint8_t *after;
	char name[NAMES_SIZE];
	size_t name_len;

	*question =
	    (struct dns_question){.room = PLAIN_ROOM, .end = DNS_HEADER_LEN};
	if (len < DNS_HEADER_LEN || (get16(query + 2) & FLAG_ANSWER) != 0)
		return false;
	name_len =
	    read_name(query + DNS_HEADER_LEN, len - DNS_HEADER_LEN, name);
	if ((get16(query + 2) & FLAG_OPCODE) != 0)
		question->error = DNS_NOTIMP;
	else if (get16(query + 4) != 1 || name_len == 0 ||
	    DNS_HEADER_LEN + name_len + 4 > len)
		question->error = DNS_FORMERR;
	if (question->error != DNS_NOERROR)
		return true;
	question->end += name_len + 4;
	after = query + question->end;
	question->type = get16(after - 4);
	classify(name, get16(after - 2) == CLASS_IN, question);
	if (get16(query + 10) != 0 && len - question->end >= OPT_LEN &&
	    after[0] == 0 && get16(after + 1) == TYPE_OPT) {
		question->edns = true;
		question->room =
		    MIN(MAX(get16(after + 3), PLAIN_ROOM), EDNS_ROOM);
		question->dnssec = (get16(after + 7) & OPT_DNSSEC) != 0;
		if (after[6] != 0 && question->kind != DNS_OUTSIDE)
			question->error = DNS_BADVERS;
	}
	return true;
}

void
dns_found_add(struct dns_found *found, const struct ctl_name *row)
{
	size_t at;

	if (found->naddrs == 0)
		strlcpy(found->name, row->name, sizeof(found->name));
	for (at = 0; at < found->naddrs; at++)
		if (found->addrs[at] == row->addr)
			return;
	if (found->naddrs == DNS_ADDRS_MAX)
		return;
	at = randombytes_uniform((uint32_t)found->naddrs + 1);
	found->addrs[found->naddrs++] = found->addrs[at];
	found->addrs[at] = row->addr;
}

/*
 * Returns the length on the wire, or 0 for a bad name, which a peer can send.
 */
static size_t
write_name(const char *name, uint8_t wire[NAMES_SIZE])
{
	size_t at = 0, label;

	for (; name[at] != '\0'; at += label + 1) {
		label = strcspn(name + at, ".");
		if (label == 0 || label > LABEL_MAX ||
		    name[at + label] != '.' || at + label + 2 > NAME_LEN_MAX)
			return 0;
		wire[at] = (uint8_t)label;
		memcpy(wire + at + 1, name + at, label);
	}
	wire[at] = 0;
	return at + 1;
}

static uint8_t *
put_record(uint8_t *at, uint16_t type, const void *data, size_t len)
{
	at = put16(at, 0xc000 | DNS_HEADER_LEN); /* the question's name */
	at = put16(put16(at, type), CLASS_IN);
	at = put16(put16(put16(at, 0), TTL_S), len);
	memcpy(at, data, len);
	return at + len;
}

size_t
dns_answer(const uint8_t *query, const struct dns_question *question,
    enum dns_code code, const struct dns_found *found, bool tcp,
    uint8_t out[DNS_ANSWER_MAX])
{
	size_t room = (tcp ? DNS_ANSWER_MAX : question->room) - question->end -
	    (question->edns ? OPT_LEN : 0);
	unsigned flags = FLAG_ANSWER | FLAG_CAN_RECURSE |
	    (get16(query + 2) & (FLAG_OPCODE | FLAG_RECURSE | FLAG_UNCHECKED));
	uint8_t *at = out + question->end, name[NAMES_SIZE];
	size_t n = 0, len;

	memcpy(out, query, question->end);
	if (found != NULL)
		flags |= FLAG_AUTHORITY;
	if (found == NULL)
		flags |= code & FLAG_CODE;
	else if (found->naddrs == 0) {
		/* NXDOMAIN would deny the names below, too (RFC 8020). */
		if (!found->below &&
		    strcasecmp(question->name, NAMES_DOMAIN) != 0)
			flags |= DNS_NXDOMAIN;
	} else if (question->kind == DNS_ADDRESS) {
		/* The question is short, so the longest name has room. */
		if ((len = write_name(found->name, name)) == 0)
			flags |= DNS_SERVFAIL;
		else {
			at = put_record(at, TYPE_PTR, name, len);
			n = 1;
		}
	} else if (question->type == TYPE_A || question->type == TYPE_ANY) {
		for (; n < MIN(found->naddrs, room / (RECORD_LEN + 4)); n++)
			at = put_record(
			    at, TYPE_A, &(uint32_t){htonl(found->addrs[n])}, 4);
		if (n < found->naddrs)
			flags |= FLAG_TRUNCATED;
	}
	put16(out + 2, flags);
	put16(out + 4, question->end > DNS_HEADER_LEN);
	put16(put16(put16(out + 6, n), 0), question->edns);
	if (question->edns) {
		memset(at, 0, OPT_LEN);
		put16(put16(at + 1, TYPE_OPT), EDNS_ROOM);
		at[5] = (uint8_t)(code >> 4);
		put16(at + 7, question->dnssec ? OPT_DNSSEC : 0);
		at += OPT_LEN;
	}
	return (size_t)(at - out);
}

/*
 * An answer must repeat the id and the question, with letters in either case
 * (RFC 5452 9.1). Some servers leave the question out of an error.
 */
enum dns_verdict
dns_judge(
    const uint8_t *query, size_t query_len, const uint8_t *answer, size_t len)
{
	size_t end = DNS_HEADER_LEN +
	    read_name(query + DNS_HEADER_LEN, query_len - DNS_HEADER_LEN,
		(char[NAMES_SIZE]){0});
	enum dns_verdict verdict = DNS_FINAL;
	unsigned code;

	if (len < DNS_HEADER_LEN || get16(answer) != get16(query) ||
	    (get16(answer + 2) & FLAG_ANSWER) == 0)
		return DNS_UNRELATED;
	code = get16(answer + 2) & FLAG_CODE;
	if (code == DNS_SERVFAIL || code == DNS_NOTIMP || code == DNS_REFUSED)
		verdict = DNS_TRY_NEXT;
	if (get16(answer + 4) == 0 &&
	    (verdict == DNS_TRY_NEXT || code == DNS_FORMERR))
		return verdict;
	if (get16(answer + 4) != 1 || len < end + 4 ||
	    memcmp(answer + end, query + end, 4) != 0)
		return DNS_UNRELATED;
	for (size_t i = DNS_HEADER_LEN; i < end; i++)
		if (tolower(answer[i]) != tolower(query[i]))
			return DNS_UNRELATED;
	return verdict;
}
