/*
 * The address book; see addrbook.h. It is an array with the newest entry first.
 */
#include "weaved/engine/mesh/dialer/addrbook.h"

#include <sys/param.h>

#include "common/ctl_hosts.h"

#define LINE_SIZE (PEER_ID_STRLEN + ENDPOINT_STRLEN)

static void
drop_at(struct addrbook *book, size_t i)
{
	memmove(book->entries + i, book->entries + i + 1,
	    (--book->count - i) * sizeof(book->entries[0]));
	if (i < book->next)
		book->next--;
	book->changes++;
}

/*
 * Drops the oldest learned entry of an absent host, or else the oldest learned
 * entry, or else the oldest entry.
 */
static void
drop_oldest(struct addrbook *book, addrbook_absent *absent, const void *arg)
{
	size_t oldest = book->count - 1;

	for (size_t i = book->count; i-- > 0;) {
		if (book->entries[i].joined)
			continue;
		if (absent(arg, book->entries[i].peer)) {
			oldest = i;
			break;
		}
		if (book->entries[oldest].joined)
			oldest = i;
	}
	drop_at(book, oldest);
}

void
addrbook_record(struct addrbook *book, uint64_t peer, struct endpoint at,
    addrbook_absent *absent, const void *arg)
{
	bool recorded = false;

	for (size_t i = book->count; i-- > 0;) {
		struct addrbook_entry *entry = &book->entries[i];
		const bool same_address = endpoint_equal(entry->at, at);

		if (entry->peer != peer) {
			if (same_address && !entry->joined &&
			    absent(arg, entry->peer))
				drop_at(book, i);
		} else if (same_address || entry->joined) {
			/* Its last failure is out of date. */
			*entry = (struct addrbook_entry){
			    peer, entry->at, entry->joined};
			recorded |= same_address;
		} else {
			drop_at(book, i);
		}
	}
	if (recorded)
		return;
	if (book->count == ADDRBOOK_MAX)
		drop_oldest(book, absent, arg);
	memmove(book->entries + 1, book->entries,
	    book->count++ * sizeof(book->entries[0]));
	book->entries[0] = (struct addrbook_entry){peer, at};
	if (book->next > 0)
		book->next++;
	book->changes++;
}

bool
addrbook_has_joined(const struct addrbook *book, struct endpoint at)
{
	for (size_t i = 0; i < book->count; i++)
		if (book->entries[i].joined &&
		    endpoint_equal(book->entries[i].at, at))
			return true;
	return false;
}

void
addrbook_join(struct addrbook *book, struct endpoint at)
{
	const struct addrbook_entry *entry = addrbook_find_at(book, at);

	if (entry == NULL || addrbook_has_joined(book, at))
		return;
	book->entries[entry - book->entries].joined = true;
	book->changes++;
}

void
addrbook_answered(struct addrbook *book, uint64_t peer, struct endpoint at)
{
	if (!addrbook_has_joined(book, at))
		return;
	for (size_t i = book->count; i-- > 0;) {
		struct addrbook_entry *entry = &book->entries[i];

		if (!endpoint_equal(entry->at, at))
			continue;
		if (entry->joined && entry->peer != peer) {
			*entry = (struct addrbook_entry){peer, at, true};
			book->changes++;
		} else if (!entry->joined && entry->peer == peer) {
			drop_at(book, i);
		}
	}
}

void
addrbook_drop_peer(struct addrbook *book, uint64_t peer)
{
	for (size_t i = book->count; i-- > 0;)
		if (book->entries[i].peer == peer)
			drop_at(book, i);
}

void
addrbook_drop_address(struct addrbook *book, struct endpoint at, bool all)
{
	for (size_t i = book->count; i-- > 0;)
		if (endpoint_equal(book->entries[i].at, at) &&
		    (all || !book->entries[i].joined))
			drop_at(book, i);
}

const struct addrbook_entry *
addrbook_find(const struct addrbook *book, uint64_t peer)
{
	for (size_t i = 0; i < book->count; i++)
		if (book->entries[i].peer == peer)
			return &book->entries[i];
	return NULL;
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
	const bool refused = why->cause == CAUSE_NAME_UNKNOWN ||
	    cause_topic(why->cause) == TOPIC_PASSWORD ||
	    cause_topic(why->cause) == TOPIC_VERSIONS;

	for (size_t i = 0; i < book->count; i++) {
		struct addrbook_entry *entry = &book->entries[i];

		if (!endpoint_equal(entry->at, at))
			continue;
		entry->cause = why->cause;
		strlcpy(entry->detail, why->detail, sizeof(entry->detail));
		entry->identified = addrbook_find(book, peer) != NULL;
		if (refused)
			entry->paused_until = now + ADDRBOOK_REFUSED;
	}
}

void
addrbook_reset_backoff(struct addrbook *book)
{
	for (size_t i = 0; i < book->count; i++)
		book->entries[i].paused_until = 0;
	book->round_at = 0;
}

/*
 * A round walks the entries once, and returns one absent host in each step.
 * book->next equals book->count between two rounds, and is 0 when one begins.
 */
const struct addrbook_entry *
addrbook_next(struct addrbook *book, bool cut_off, bool discovery,
    addrbook_absent *absent, const void *arg, uint64_t now, uint64_t *due)
{
	const uint64_t step = cut_off ? ADDRBOOK_STEP_CUT_OFF : ADDRBOOK_STEP;
	const uint64_t round =
	    cut_off ? ADDRBOOK_ROUND_CUT_OFF : ADDRBOOK_ROUND;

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

		if ((discovery || entry->joined) &&
		    now >= entry->paused_until && absent(arg, entry->peer)) {
			book->dial_at = now;
			*due = now + step;
			return entry;
		}
	}
	*due = MAX(book->round_at + round, now + step);
	return NULL;
}

static void
parse_entry(struct addrbook *book, char *line, bool joined)
{
	struct addrbook_entry entry = {.joined = joined};
	const char *name = strsep(&line, " ");

	if (line == NULL || !peer_id_parse(name, &entry.peer) ||
	    entry.peer == PEER_ID_UNKNOWN || !endpoint_parse(line, &entry.at) ||
	    entry.at.port == 0 || !ipaddr_is_dialable(entry.at.addr))
		return;
	if (joined ? !addrbook_has_joined(book, entry.at)
		   : addrbook_find(book, entry.peer) == NULL)
		book->entries[book->count++] = entry;
}

void
addrbook_parse(
    struct addrbook *book, const char *key, const char *text, size_t len)
{
	bool had_peers = false, joined = false;

	for (size_t at = 0, n; at < len; at += n + 1) {
		const char *end = memchr(text + at, '\n', len - at);
		char line[LINE_SIZE] = "";

		if (end == NULL) /* truncated, perhaps in a port number */
			break;
		if ((n = (size_t)(end - text) - at) < sizeof(line))
			memcpy(line, text + at, n);
		if (at == 0) {
			had_peers = n > 0;
			if (key[0] != '\0' && strcmp(line, key) != 0)
				return;
		} else if (strcmp(line, CTL_JOINED_LINE) == 0) {
			joined = true;
		} else if (book->count < ADDRBOOK_MAX) {
			parse_entry(book, line, joined);
		}
	}
	/*
	 * Files of formats 7 and 8 have no joined entries. A host without
	 * configured peers has joined at its oldest entry, unless that peer has
	 * moved since.
	 */
	if (!joined && !had_peers && book->count > 0) {
		book->entries[book->count - 1].joined = true;
		book->changes++;
	}
}

static void
print_entries(const struct addrbook *book, bool joined, FILE *out)
{
	char name[PEER_ID_STRLEN], at[ENDPOINT_STRLEN];

	for (size_t i = 0; i < book->count; i++)
		if (book->entries[i].joined == joined)
			fprintf(out, "%s %s\n",
			    peer_id_format(book->entries[i].peer, name),
			    endpoint_format(book->entries[i].at, at));
}

void
addrbook_print(const struct addrbook *book, const char *key, FILE *out)
{
	fprintf(out, "%s\n", key);
	if (book->count == 0)
		return;
	print_entries(book, false, out);
	fprintf(out, "%s\n", CTL_JOINED_LINE);
	print_entries(book, true, out);
}
