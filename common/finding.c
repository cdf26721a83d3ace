/*
 * The list of findings (finding.h). A check runs as mark and sweep:
 * finding_add() marks each finding that the check has found, and
 * finding_commit() then handles all entries of the check's slot by their state:
 *
 *   NEW        found for the first time       log it; becomes COMMITTED
 *   AGAIN      found in this run, too         becomes COMMITTED
 *   COMMITTED  not found in this run          log "resolved"; remove it
 *
 * The rate limit can suppress a finding's line; each later commit then tries
 * again. "resolved" is logged only for a finding whose beginning was logged.
 */
#include <sys/queue.h>

#include <string.h>

#include "common/clock.h"
#include "common/finding.h"
#include "common/log.h"
#include "common/ratelimit.h"

/* Peers can trigger findings, so logging is rate-limited for each cause. */
#define LOG_EVERY_MS UINT64_C(60000)
#define LOG_BURST 10

struct entry {
	TAILQ_ENTRY(entry) link;
	const struct finding_slot *slot;
	struct reason why;
	enum {
		COMMITTED,
		NEW,
		AGAIN
	} state;
	bool logged; /* log_beginning() has logged exactly these details */
	/*
	 * The log shows this finding as current, so its end must be logged. Set
	 * with "logged", or inherited from an entry with earlier details.
	 */
	bool needs_end;
};

static TAILQ_HEAD(, entry) entries = TAILQ_HEAD_INITIALIZER(entries);
static size_t count;
static bool muted; /* finding_mute() was called */

void
finding_add(void *slot, const struct reason *why)
{
	struct entry *entry;

	if (why->cause == CAUSE_NONE)
		return;
	TAILQ_FOREACH(entry, &entries, link)
		if (entry->slot == slot && entry->why.cause == why->cause &&
		    memcmp(entry->why.detail, why->detail,
			sizeof(why->detail)) == 0)
			break;
	if (entry != NULL) {
		TAILQ_REMOVE(&entries, entry, link);
		entry->state = AGAIN;
	} else if (count < FINDINGS_MAX &&
	    (entry = malloc(sizeof(*entry))) != NULL) {
		*entry =
		    (struct entry){.slot = slot, .why = *why, .state = NEW};
		count++;
	} else
		return;
	TAILQ_INSERT_TAIL(&entries, entry, link);
}

static void
log_beginning(struct entry *entry)
{
	static uint64_t ratelimit[2][CAUSE_MAX];
	/* A detail, such as a count, may change all the time. */
	const bool is_update = entry->needs_end;
	const uint64_t every = is_update ? LOG_REPEAT_MS : LOG_EVERY_MS;
	enum cause cause = entry->why.cause;
	char text[CAUSE_TEXT_MAX];

	if (muted || entry->logged ||
	    !ratelimit_take(&ratelimit[is_update][cause], every,
		(LOG_BURST - 1) * every, clock_ms(CLOCK_MONOTONIC)))
		return;
	log_line(cause_is_note(cause) || entry->slot->expected
		? LOGLEVEL_INFO
		: LOGLEVEL_WARNING,
	    false, "%s", reason_text(&entry->why, text));
	entry->logged = entry->needs_end = true;
}

/*
 * Logs that a finding is resolved. If only its details have changed, logs
 * nothing, and leaves that duty to the NEW entry that replaces it.
 */
static void
log_end(const struct entry *old)
{
	char text[CAUSE_TEXT_MAX];
	struct entry *entry;

	if (!old->needs_end)
		return;
	TAILQ_FOREACH(entry, &entries, link)
		if (entry->slot == old->slot && entry->state == NEW &&
		    entry->why.cause == old->why.cause && !entry->needs_end) {
			entry->needs_end = true;
			return;
		}
	log_info("resolved: %s", reason_text(&old->why, text));
}

/*
 * New entries are at the tail, so resolved findings are logged before new ones.
 */
void
finding_commit(struct finding_slot *slot)
{
	struct entry *entry, *next;

	TAILQ_FOREACH_SAFE(entry, &entries, link, next) {
		if (entry->slot != slot)
			continue;
		if (entry->state != COMMITTED) {
			entry->state = COMMITTED;
			log_beginning(entry);
			continue;
		}
		log_end(entry);
		TAILQ_REMOVE(&entries, entry, link);
		free(entry);
		count--;
	}
}

void
finding_set(struct finding_slot *slot, const struct reason *why)
{
	finding_add(slot, why);
	finding_commit(slot);
}

void
finding_each(finding_take *take, void *arg)
{
	const struct entry *entry;

	TAILQ_FOREACH(entry, &entries, link)
		if (entry->state != NEW)
			take(arg, &entry->why);
}

void
finding_mute(void)
{
	muted = true;
}
