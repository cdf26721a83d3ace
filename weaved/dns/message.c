/*
 * Reads and writes DNS messages; see message.h.
 *
 * dns_parse() reads the OPT record and the question, and set_question_kind()
 * decides who answers. dns_answer() copies the header and the question, and
 * appends the answers (put_answers()), a SOA record if an authoritative answer
 * is negative, and an OPT record if the query had one. The put_*() functions
 * that return a pointer return the end of what they wrote.
 */
#include <sys/param.h>

#include <arpa/inet.h>
#include <ctype.h>
#include <sodium.h>
#include <string.h>
#include <strings.h>

#include "common/addr.h"
#include "weaved/dns/message.h"

/* The offsets of the header's fields. Four count the entries of a section. */
#define AT_FLAGS 2
#define AT_QUESTIONS 4
#define AT_ANSWERS 6
#define AT_AUTHORITIES 8
#define AT_ADDITIONALS 10

#define FLAG_ANSWER 0x8000
#define OPCODE_MASK 0x7800
#define FLAG_AUTHORITY 0x0400
#define FLAG_TRUNCATED 0x0200
#define FLAG_RECURSE 0x0100
#define FLAG_CAN_RECURSE 0x0080
#define FLAG_UNCHECKED 0x0010
#define RCODE_MASK 0x000f
#define RCODE_BITS 4 /* in the header; higher bits are in the OPT record */
#define OPT_DNSSEC 0x8000 /* the flag DO, RFC 3225 */

#define TYPE_A 1
#define TYPE_SOA 6
#define TYPE_PTR 12
#define TYPE_AAAA 28
#define TYPE_OPT 41
#define TYPE_ANY 255
#define CLASS_IN 1

#define LABEL_MAX 63
#define NAME_LEN_MAX 255 /* longest name on the wire, bytes */
#define POINTER 0xc0 /* marks the first byte of a compressed name */
#define RECORD_HEADER_LEN \
	12 /* length of our records without their data, bytes */
/* length of a record's fields between its name and its data, bytes */
#define FIELDS_LEN 10
#define TYPE_CLASS_LEN 4 /* the fields after the name of a question, bytes */
#define OPT_LEN (1 + FIELDS_LEN) /* its name is the root */
#define PLAIN_UDP_MAX 512 /* longest answer by UDP without EDNS, bytes */
#define EDNS_UDP_MAX 1232 /* with EDNS; avoids fragmentation */
#define TTL_S 1
#define REVERSE ".in-addr.arpa."
#define LOCALHOST "localhost."
#define PODMAN_DOMAIN "dns.podman."
#define TASKS "tasks." /* in Swarm, all replicas of the name that follows */
/* length of the short container id in Docker and podman */
#define SHORT_ID_DIGITS 12

/* The fields of an OPT record after its name (RFC 6891 6.1.2), big-endian. */
struct opt_fields {
	uint16_t type, udp_size;
	uint8_t upper_code, version;
	uint16_t flags, data_len;
};

_Static_assert(sizeof(struct opt_fields) == FIELDS_LEN, "size on the wire");

/* The answer section while it is written. */
struct answers {
	uint8_t *at; /* where the next record goes */
	size_t n; /* records so far */
	unsigned flags; /* response code and truncation flag for the header */
};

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

/*
 * Parses "D.C.B.A.in-addr.arpa." as the address A.B.C.D. Cuts the suffix off
 * "name".
 */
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
 * Sets the kind of the question, and the name or address to look up. May change
 * "name". A name without dots is a container's if the question is for
 * addresses. For other types it may also be a top-level domain.
 *
 * podman lists its own name server and ours in a random order. We refuse its
 * names, because the client then asks the next server, unlike after NXDOMAIN.
 */
static void
set_question_kind(char *name, bool class_in, struct dns_question *question)
{
	const char *dot = strchr(name, '.');
	bool one_label = dot != NULL && dot[1] == '\0';
	bool wants_address = question->type == TYPE_A ||
	    question->type == TYPE_AAAA || question->type == TYPE_ANY;

	question->in_domain = names_in_zone(name, NAMES_DOMAIN);
	if (class_in && names_in_zone(name, LOCALHOST))
		question->kind = DNS_LOCALHOST;
	else if (names_in_zone(name, PODMAN_DOMAIN))
		question->error = DNS_REFUSED;
	else if (question->in_domain || (one_label && wants_address)) {
		question->kind = DNS_OURS;
		if (!class_in)
			question->error = DNS_REFUSED;
	} else if (one_label && class_in)
		question->kind = DNS_SHORT;
	else if (question->type == TYPE_PTR && class_in &&
	    read_reverse(name, &question->addr))
		question->kind = DNS_REVERSE;
	else if (dot != NULL && wants_address && class_in) {
		name[strlen(name) - 1] = '\0';
		if (names_complete_container(name, question->name))
			question->kind = DNS_DOTTED;
		else
			question->name[0] = '\0';
	}
	if ((question->kind == DNS_OURS || question->kind == DNS_SHORT) &&
	    !names_complete(name, question->name))
		question->name[0] = '\0';
}

bool
dns_drop_tasks(struct dns_question *question)
{
	char *rest = question->name + strlen(TASKS);

	if (strncasecmp(question->name, TASKS, strlen(TASKS)) != 0 ||
	    strcasecmp(rest, NAMES_DOMAIN) == 0)
		return false;
	memmove(question->name, rest, strlen(rest) + 1);
	return true;
}

/* Returns the offset after the name. It exceeds len if the name is cut off. */
static size_t
skip_name(const uint8_t *query, size_t len, size_t at)
{
	while (at < len && query[at] != 0 && query[at] < POINTER)
		at += 1 + (size_t)query[at];
	/* A name ends with a pointer of two bytes, or with an empty label. */
	return at + (at < len && query[at] != 0 ? 2 : 1);
}

static void
apply_options(const struct opt_fields *opt, struct dns_question *question)
{
	question->edns = true;
	question->udp_max =
	    MIN(MAX(ntohs(opt->udp_size), PLAIN_UDP_MAX), EDNS_UDP_MAX);
	question->dnssec = (ntohs(opt->flags) & OPT_DNSSEC) != 0;
}

/*
 * Parses the OPT record. Does so even for a refused query, because the error
 * must then have an OPT record, too (RFC 6891 7). Returns the record's error
 * code.
 */
static enum dns_code
read_options(const uint8_t *query, size_t len, struct dns_question *question)
{
	const size_t before_additionals =
	    (size_t)get16(query + AT_ANSWERS) + get16(query + AT_AUTHORITIES);
	enum dns_code error = DNS_NOERROR;
	size_t at = DNS_HEADER_LEN, name_at;
	struct opt_fields fields; /* all records have its type and data_len */

	for (size_t i = get16(query + AT_QUESTIONS); i > 0 && at < len; i--)
		at = skip_name(query, len, at) + TYPE_CLASS_LEN;
	for (size_t i = 0;
	    i < before_additionals + get16(query + AT_ADDITIONALS); i++) {
		name_at = at;
		at = skip_name(query, len, at);
		if (at + FIELDS_LEN > len)
			break;
		memcpy(&fields, query + at, sizeof(fields));
		if (i >= before_additionals && ntohs(fields.type) == TYPE_OPT) {
			const bool is_second = question->edns;
			const bool has_root_name = query[name_at] == 0;

			if (is_second || !has_root_name)
				error = DNS_FORMERR;
			else if (fields.version != 0)
				error = DNS_BADVERS;
			apply_options(&fields, question);
		}
		at += FIELDS_LEN + (size_t)ntohs(fields.data_len);
	}
	return error;
}

bool
dns_parse(const uint8_t *query, size_t len, struct dns_question *question)
{
	const uint8_t *type_and_class;
	char name[NAMES_SIZE];
	enum dns_code options_error;
	size_t name_len;

	*question = (struct dns_question){
	    .udp_max = PLAIN_UDP_MAX, .end = DNS_HEADER_LEN};
	if (len < DNS_HEADER_LEN ||
	    (get16(query + AT_FLAGS) & FLAG_ANSWER) != 0)
		return false;
	options_error = read_options(query, len, question);
	name_len =
	    read_name(query + DNS_HEADER_LEN, len - DNS_HEADER_LEN, name);
	if ((get16(query + AT_FLAGS) & OPCODE_MASK) != 0)
		question->error = DNS_NOTIMP;
	else if (get16(query + AT_QUESTIONS) != 1 || name_len == 0 ||
	    DNS_HEADER_LEN + name_len + TYPE_CLASS_LEN > len)
		question->error = DNS_FORMERR;
	if (question->error != DNS_NOERROR)
		return true;
	question->end += name_len + TYPE_CLASS_LEN;
	type_and_class = query + DNS_HEADER_LEN + name_len;
	question->type = get16(type_and_class);
	set_question_kind(name,
	    get16(type_and_class + sizeof(uint16_t)) == CLASS_IN, question);
	if (options_error != DNS_NOERROR)
		question->error = options_error;
	return true;
}

/*
 * Ranks the names of a container; higher is better. The primary name is
 * preferred. Weave Net marks none, so any other name ranks above the
 * container's id.
 */
static int
name_rank(const struct ctl_name *row)
{
	const bool is_id = strncmp(row->name, row->id, SHORT_ID_DIGITS) == 0;

	if (is_id)
		return row->primary ? 1 : 0;
	return row->primary ? 3 : 2;
}

void
dns_found_add(struct dns_found *found, const struct ctl_name *row)
{
	const int rank = name_rank(row);
	size_t at;

	if (found->naddrs == 0 || rank > found->rank) {
		strlcpy(found->name, row->name, sizeof(found->name));
		found->rank = rank;
	}
	for (at = 0; at < found->naddrs; at++)
		if (found->addrs[at] == row->addr)
			return;
	if (found->naddrs == DNS_ADDRS_MAX)
		return;
	/* Insert at a random place, so that clients spread their load. */
	at = randombytes_uniform((uint32_t)found->naddrs + 1);
	found->addrs[found->naddrs++] = found->addrs[at];
	found->addrs[at] = row->addr;
}

/*
 * Returns the length on the wire, or 0 for a bad name, which a peer can send.
 */
static size_t
write_name(const char *name, uint8_t *wire)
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

/* Writes a record without its name. */
static uint8_t *
put_fields(uint8_t *at, uint16_t type, const void *data, size_t len)
{
	at = put16(put16(at, type), CLASS_IN);
	at = put16(put16(put16(at, 0), TTL_S), len);
	memcpy(at, data, len);
	return at + len;
}

/* Writes a record with the question's name. */
static uint8_t *
put_record(uint8_t *at, uint16_t type, const void *data, size_t len)
{
	at = put16(at, POINTER << 8 | DNS_HEADER_LEN);
	return put_fields(at, type, data, len);
}

/*
 * Writes the SOA record, which gives the TTL of a negative answer (RFC 2308 3).
 * Its name must be the question's name or a parent of it. Outside our domain,
 * only names without dots can be "missing", and their parent is the root.
 */
static uint8_t *
put_soa(uint8_t *at, const struct dns_question *question, bool missing)
{
	/* serial, refresh, retry, expire, negative TTL */
	const uint32_t numbers[] = {
	    htonl(1), htonl(3600), htonl(600), htonl(86400), htonl(TTL_S)};
	uint8_t data[NAMES_SIZE];
	size_t len = write_name(NAMES_DOMAIN, data);

	len += write_name("nobody.invalid.", data + len);
	memcpy(data + len, numbers, sizeof(numbers));
	len += sizeof(numbers);
	if (!question->in_domain && !missing)
		return put_record(at, TYPE_SOA, data, len);
	at += write_name(question->in_domain ? NAMES_DOMAIN : "", at);
	return put_fields(at, TYPE_SOA, data, len);
}

static void
put_ipv4(struct answers *answers, uint32_t addr)
{
	addr = htonl(addr);
	answers->at = put_record(answers->at, TYPE_A, &addr, sizeof(addr));
	answers->n++;
}

static bool
wants_ipv4(const struct dns_question *question)
{
	return question->type == TYPE_A || question->type == TYPE_ANY;
}

static void
answer_localhost(struct answers *answers, const struct dns_question *question)
{
	if (wants_ipv4(question))
		put_ipv4(answers, INADDR_LOOPBACK);
	else if (question->type == TYPE_AAAA) {
		answers->at = put_record(answers->at, TYPE_AAAA,
		    &in6addr_loopback, sizeof(in6addr_loopback));
		answers->n++;
	}
}

/* Answers for a name that no container has. */
static void
answer_not_found(struct answers *answers, const struct dns_question *question,
    const struct dns_found *found)
{
	const bool is_domain = strcasecmp(question->name, NAMES_DOMAIN) == 0;

	if (is_domain && question->type == TYPE_SOA) {
		answers->at = put_soa(answers->at, question, false);
		answers->n++;
	}
	/* NXDOMAIN also denies all names below (RFC 8020). */
	if (!is_domain && !found->below)
		answers->flags |= DNS_NXDOMAIN;
}

/* A PTR question is short, so even the longest name fits. */
static void
answer_reverse(struct answers *answers, const struct dns_found *found)
{
	uint8_t name[NAMES_SIZE];
	const size_t len = write_name(found->name, name);

	if (len == 0) {
		answers->flags |= DNS_SERVFAIL;
		return;
	}
	answers->at = put_record(answers->at, TYPE_PTR, name, len);
	answers->n++;
}

/* Writes as many of the addresses as fit in "capacity" bytes. */
static void
answer_addresses(
    struct answers *answers, size_t capacity, const struct dns_found *found)
{
	const size_t n = MIN(found->naddrs,
	    capacity / (RECORD_HEADER_LEN + sizeof(struct in_addr)));

	for (size_t i = 0; i < n; i++)
		put_ipv4(answers, found->addrs[i]);
	if (n < found->naddrs)
		answers->flags |= FLAG_TRUNCATED;
}

static void
put_answers(struct answers *answers, size_t capacity,
    const struct dns_question *question, const struct dns_found *found)
{
	if (question->kind == DNS_LOCALHOST)
		answer_localhost(answers, question);
	else if (found->naddrs == 0)
		answer_not_found(answers, question, found);
	else if (question->kind == DNS_REVERSE)
		answer_reverse(answers, found);
	else if (wants_ipv4(question))
		answer_addresses(answers, capacity, found);
}

size_t
dns_answer(const uint8_t *query, const struct dns_question *question,
    enum dns_code code, const struct dns_found *found, bool tcp,
    uint8_t out[DNS_ANSWER_MAX])
{
	size_t capacity = (tcp ? DNS_ANSWER_MAX : question->udp_max) -
	    question->end - (question->edns ? OPT_LEN : 0);
	unsigned flags = FLAG_ANSWER | FLAG_CAN_RECURSE |
	    (get16(query + AT_FLAGS) &
		(OPCODE_MASK | FLAG_RECURSE | FLAG_UNCHECKED));
	struct answers answers = {out + question->end};
	bool negative = false;
	uint8_t *at;

	memcpy(out, query, question->end);
	if (found == NULL)
		flags |= code & RCODE_MASK;
	else {
		flags |= FLAG_AUTHORITY;
		put_answers(&answers, capacity, question, found);
		flags |= answers.flags;
		negative =
		    answers.n == 0 && (flags & RCODE_MASK) != DNS_SERVFAIL;
	}
	at = answers.at;
	if (negative)
		at =
		    put_soa(at, question, (flags & RCODE_MASK) == DNS_NXDOMAIN);
	put16(out + AT_FLAGS, flags);
	put16(out + AT_QUESTIONS, question->end > DNS_HEADER_LEN ? 1 : 0);
	put16(out + AT_ANSWERS, answers.n);
	put16(out + AT_AUTHORITIES, negative ? 1 : 0);
	put16(out + AT_ADDITIONALS, question->edns ? 1 : 0);
	if (question->edns) {
		const struct opt_fields opt = {htons(TYPE_OPT),
		    htons(EDNS_UDP_MAX), (uint8_t)(code >> RCODE_BITS),
		    .flags = htons(question->dnssec ? OPT_DNSSEC : 0)};

		at += write_name("", at);
		at = mempcpy(at, &opt, sizeof(opt));
	}
	return (size_t)(at - out);
}

/*
 * An answer must repeat the id and the question, with letters in either case
 * (RFC 5452 9.1). Some servers leave the question out of an error.
 */
enum dns_verdict
dns_classify(
    const uint8_t *query, size_t query_len, const uint8_t *answer, size_t len)
{
	size_t end = DNS_HEADER_LEN +
	    read_name(query + DNS_HEADER_LEN, query_len - DNS_HEADER_LEN,
		(char[NAMES_SIZE]){0});
	enum dns_verdict verdict = DNS_FINAL;
	unsigned code;

	if (len < DNS_HEADER_LEN || get16(answer) != get16(query) ||
	    (get16(answer + AT_FLAGS) & FLAG_ANSWER) == 0)
		return DNS_UNRELATED;
	code = get16(answer + AT_FLAGS) & RCODE_MASK;
	if (code == DNS_SERVFAIL || code == DNS_NOTIMP || code == DNS_REFUSED)
		verdict = DNS_TRY_NEXT;
	if (get16(answer + AT_QUESTIONS) == 0 &&
	    (verdict == DNS_TRY_NEXT || code == DNS_FORMERR))
		return verdict;
	if (get16(answer + AT_QUESTIONS) != 1 || len < end + TYPE_CLASS_LEN ||
	    memcmp(answer + end, query + end, TYPE_CLASS_LEN) != 0)
		return DNS_UNRELATED;
	for (size_t i = DNS_HEADER_LEN; i < end; i++)
		if (tolower(answer[i]) != tolower(query[i]))
			return DNS_UNRELATED;
	return verdict;
}
