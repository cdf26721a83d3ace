/*
 * The address book; see addrbook.h. It is an array with the newest entry first.
 */
#include "weaved/engine/mesh/dialer/addrbook.h"

#include <sys/param.h>

#define LINE_SIZE (PEERNAME_STRLEN + ENDPOINT_STRLEN)

static size_t index_of(const struct addrbook *, uint64_t);
static void drop_at(struct addrbook *, size_t);
static void parse_line(struct addrbook *, char *);
static void drop_oldest(struct addrbook *, addrbook_absent *, const void *);

/* Returns book->count if the peer has no entry. */
static size_t
index_of(const struct addrbook *book, uint64_t peer)
{
	size_t i = 0;

	while (i < book->count && book->entries[i].peer != peer)
		i++;
	return i;
}

static void
drop_at(struct addrbook *book, size_t i)
{
	memmove(book->entries + i, book->entries + i + 1,
	    (--book->count - i) * sizeof(book->entries[0]));
	if (i < book->next)
		book->next--;
	book->changes++;
}

/* Drops the oldest absent host, or else the oldest host. */
static void
drop_oldest(struct addrbook *book, addrbook_absent *absent, const void *arg)
{
	for (size_t i = book->count; i-- > 0;)
		if (absent(arg, book->entries[i].peer)) {
			drop_at(book, i);
			return;
		}
	drop_at(book, book->count - 1);
}

void
addrbook_record(struct addrbook *book, uint64_t peer, struct endpoint at,
    addrbook_absent *absent, const void *arg)
{
	size_t i;

	for (i = book->count; i-- > 0;)
		if (endpoint_equal(book->entries[i].at, at) &&
		    absent(arg, book->entries[i].peer))
			drop_at(book, i);
	if ((i = index_of(book, peer)) < book->count) {
		if (endpoint_equal(book->entries[i].at, at)) {
			book->entries[i] = (struct addrbook_entry){peer, at};
			return;
		}
		drop_at(book, i);
	} else if (book->count == ADDRBOOK_MAX) {
		drop_oldest(book, absent, arg);
	}
	memmove(book->entries + 1, book->entries,
	    book->count++ * sizeof(book->entries[0]));
	book->entries[0] = (struct addrbook_entry){peer, at};
	if (book->next > 0)
		book->next++;
	book->changes++;
}

void
addrbook_drop(struct addrbook *book, uint64_t peer, struct endpoint at)
{
	for (size_t i = book->count; i-- > 0;)
		if (book->entries[i].peer == peer ||
		    endpoint_equal(book->entries[i].at, at))
			drop_at(book, i);
}

const struct addrbook_entry *
addrbook_find(const struct addrbook *book, uint64_t peer)
{
	const size_t i = index_of(book, peer);

	return i < book->count ? &book->entries[i] : NULL;
}

const struct addrbook_entry *
addrbook_find_at(const struct addrbook *book, struct endpoint at)
{
	for (size_t i = 0; i < book->count; i++)
		if (endpoint_equal(book->entries[i].at, at))
			return &book->entries[i];
	return NULL;
}

/*
 * If an outsider answers, the entry is paused but kept, so that its peer is
 * still accepted at the address of another entry.
 */
void
addrbook_failed(struct addrbook *book, struct endpoint at, uint64_t peer,
    const struct reason *why, uint64_t now)
{
	const bool refused = cause_topic(why->cause) == TOPIC_PASSWORD ||
	    cause_topic(why->cause) == TOPIC_VERSIONS;

	for (size_t i = 0; i < book->count; i++) {
		struct addrbook_entry *entry = &book->entries[i];

		if (!endpoint_equal(entry->at, at))
			continue;
		entry->cause = why->cause;
		strlcpy(entry->detail, why->detail, sizeof(entry->detail));
		entry->identified = addrbook_find(book, peer) != NULL;
		if (refused && peer == PEERNAME_UNKNOWN)
			entry->refusals++;
		if (why->cause == CAUSE_NAME_UNKNOWN ||
		    entry->refusals >= ADDRBOOK_REFUSALS_MAX)
			entry->paused_until = UINT64_MAX;
		else if (refused)
			entry->paused_until = now + ADDRBOOK_REFUSED;
	}
}

void
addrbook_reset_backoff(struct addrbook *book)
{
	for (size_t i = 0; i < book->count; i++) {
		book->entries[i].paused_until = 0;
		book->entries[i].refusals = 0;
	}
	book->round_at = 0;
}

/*
 * A round walks the entries once, and returns one absent host in each step.
 * book->next equals book->count between two rounds, and is 0 when one begins.
 */
const struct addrbook_entry *
addrbook_next(struct addrbook *book, bool alone, addrbook_absent *absent,
    const void *arg, uint64_t now, uint64_t *due)
{
	const uint64_t step = alone ? ADDRBOOK_STEP_ALONE : ADDRBOOK_STEP;
	const uint64_t round = alone ? ADDRBOOK_ROUND_ALONE : ADDRBOOK_ROUND;

	*due = book->count == 0 ? UINT64_MAX : book->dial_at + step;
	if (book->count == 0 || (book->dial_at != 0 && now < *due))
		return NULL;
	if (book->next == book->count &&
	    (book->round_at == 0 || now >= book->round_at + round))
		book->next = 0;
	if (book->next == 0)
		book->round_at = now;
	while (book->next < book->count) {
		const struct addrbook_entry *entry =
		    &book->entries[book->next++];

		if (now >= entry->paused_until && absent(arg, entry->peer)) {
			book->dial_at = now;
			*due = now + step;
			return entry;
		}
	}
	*due = MAX(book->round_at + round, now + step);
	return NULL;
}

static void
parse_line(struct addrbook *book, char *line)
{
	struct addrbook_entry entry = {0};
	const char *name = strsep(&line, " ");

	if (line != NULL && peername_parse(name, &entry.peer) &&
	    entry.peer != PEERNAME_UNKNOWN && endpoint_parse(line, &entry.at) &&
	    entry.at.port != 0 && ipaddr_is_dialable(entry.at.addr) &&
	    index_of(book, entry.peer) == book->count)
		book->entries[book->count++] = entry;
}

void
addrbook_parse(
    struct addrbook *book, const char *key, const char *text, size_t len)
{
	for (size_t at = 0, n; at < len && book->count < ADDRBOOK_MAX;
	    at += n + 1) {
		const char *end = memchr(text + at, '\n', len - at);
		char line[LINE_SIZE] = "";

		if (end == NULL) /* truncated, perhaps in a port number */
			return;
		if ((n = (size_t)(end - text) - at) < sizeof(line))
			memcpy(line, text + at, n);
		if (at > 0)
			parse_line(book, line);
		else if (key[0] != '\0' && strcmp(line, key) != 0)
			return;
	}
}

void
addrbook_print(const struct addrbook *book, const char *key, FILE *out)
{
	char name[PEERNAME_STRLEN], at[ENDPOINT_STRLEN];

	fprintf(out, "%s\n", key);
	for (size_t i = 0; i < book->count; i++)
		fprintf(out, "%s %s\n",
		    peername_format(book->entries[i].peer, name),
		    endpoint_format(book->entries[i].at, at));
}
