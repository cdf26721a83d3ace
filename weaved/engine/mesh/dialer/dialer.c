/*
 * Decides when to dial each address; dialer.h describes the interface. Each
 * address and port has one struct attempt, in one of these states:
 *
 *   WAITING    not connected; the next dial is due at try_at
 *   DIALLING   the TCP connect or the handshake is running
 *   CONNECTED  the connection is in our topology record
 *   SUSPENDED  we need not dial the address at present
 *
 * Each dialer_run() recomputes which addresses are wanted (dialer_wanted.c). An
 * unwanted address that is idle and has no redial pending is suspended if it
 * belongs to a target or is discovered, and forgotten otherwise. Targets are
 * dialled first, with at most DIALER_DIALS_MAX dials in progress. A failed dial
 * or an ended connection leads back to WAITING:
 *
 * 1. The pause is random, from 0.5 to 1.5 intervals. The interval starts at
 *    DIALER_BACKOFF_FIRST, and grows by half each time up to
 *    DIALER_BACKOFF_MAX.
 * 2. A connection that has lasted DIALER_RESET_AFTER ms resets the interval and
 *    is redialled immediately, unless it was shed at the connection limit.
 * 3. dialer_redial() dials once, even if the address is not wanted, and lowers
 *    the interval to DIALER_BACKOFF_RECONNECT. A failure in which a host did
 *    answer raises it to DIALER_BACKOFF_FIRST again.
 * 4. If our first password is refused, the second is tried immediately. The
 *    two dials count as one for the backoff.
 * 5. A name collision causes no backoff; see attempt_await_name().
 * 6. An address that turns out to be our own (conn->no_redial) is not retried.
 * 7. If no UDP came on the connection, DIALER_NO_UDP_WAIT is added.
 * 8. While we are cut off, the pause of targets at which nobody answered
 *    is capped (DIALER_CUT_OFF). dialer_retry_unanswered() ends such pauses.
 * 9. If an address's last peer is connected at another address, we dial only to
 *    identify its present peer: after DIALER_IDENTIFY_FIRST ms for a target, or
 *    else DIALER_BACKOFF_FIRST, and then with a pause that doubles up to
 *    DIALER_IDENTIFY_LARGEST.
 * 10. A reload ends all pauses (dialer_retry_all()), and the address book ends
 *    those of absent members (dialer_recall()).
 *
 * A dial that is due counts as failed if the connection limit allows none. It
 * is delayed during an inbound handshake from the same host, and during a new
 * DNS lookup of the target's name.
 */

#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "common/ctl_hosts.h"
#include "weaved/engine/mesh/dialer/dialer_internal.h"

/* minimum interval between dialer_redial() dials of one address, ms */
#define REDIAL_PAUSE 10000

static bool nobody_answered(const struct reason *reason);

RB_GENERATE(attempt_tree, attempt, entry, attempt_compare)

int
attempt_compare(const struct attempt *a, const struct attempt *b)
{
	if (!ipaddr_equal(a->at.addr, b->at.addr))
		return ipaddr_compare(a->at.addr, b->at.addr);
	return (a->at.port > b->at.port) - (a->at.port < b->at.port);
}

struct dialer *
dialer_new(uint16_t port, const struct dialer_ops *ops, void *arg)
{
	struct dialer *dialer = calloc(1, sizeof(*dialer));

	if (dialer == NULL)
		return NULL;
	dialer->port = port;
	dialer->ops = ops;
	dialer->arg = arg;
	TAILQ_INIT(&dialer->targets);
	RB_INIT(&dialer->attempts);
	return dialer;
}

void
dialer_free(struct dialer *dialer)
{
	struct attempt *attempt;

	if (dialer == NULL)
		return;
	dialer_targets_free(dialer);
	while ((attempt = RB_ROOT(&dialer->attempts)) != NULL)
		attempt_drop(dialer, attempt);
	free(dialer);
}

struct attempt *
dialer_attempt_at(const struct dialer *dialer, struct endpoint at)
{
	struct attempt key;
	struct attempt_tree tree = dialer->attempts;

	key.at = at;
	return RB_FIND(attempt_tree, &tree, &key);
}

static struct attempt *
attempt_by_dial(const struct dialer *dialer, uint32_t dial)
{
	struct attempt_tree tree = dialer->attempts;
	struct attempt *attempt;

	RB_FOREACH(attempt, attempt_tree, &tree) {
		if (attempt->dial == dial &&
		    (attempt->state == ATTEMPT_DIALLING ||
			attempt->state == ATTEMPT_CONNECTED))
			return attempt;
	}
	return NULL;
}

void
attempt_drop(struct dialer *dialer, struct attempt *attempt)
{
	RB_REMOVE(attempt_tree, &dialer->attempts, attempt);
	dialer->nattempts--;
	free(attempt);
}

bool
attempt_is_self(const struct attempt *attempt)
{
	return attempt->try_at == DIALER_NEVER;
}

void
attempt_restart(struct attempt *attempt, uint64_t now)
{
	attempt->try_at = now;
	attempt->interval = DIALER_BACKOFF_FIRST;
}

void
attempt_clear_failure(struct attempt *attempt, uint64_t now)
{
	attempt->since = now;
	attempt->retrying = false;
	reason_set(&attempt->reason, CAUSE_NONE);
}

struct attempt *
attempt_find_or_add(struct dialer *dialer, struct endpoint at, uint64_t now)
{
	struct attempt *attempt = dialer_attempt_at(dialer, at);

	if (attempt != NULL)
		return attempt;
	if (dialer->nattempts == DIALER_ADDRS_MAX)
		return NULL;
	attempt = calloc(1, sizeof(*attempt));
	if (attempt == NULL)
		return NULL;
	attempt->at = at;
	attempt->since = now;
	attempt_restart(attempt, now);
	RB_INSERT(attempt_tree, &dialer->attempts, attempt);
	dialer->nattempts++;
	return attempt;
}

uint64_t
dialer_back_off(uint64_t *interval, uint64_t now)
{
	uint64_t at;

	at = now + *interval / 2 + randombytes_uniform((uint32_t)*interval);
	*interval = *interval * 3 / 2;
	if (*interval > DIALER_BACKOFF_MAX)
		*interval = DIALER_BACKOFF_MAX;
	return at;
}

void
dialer_redial(struct dialer *dialer, struct endpoint at, uint64_t peer,
    uint32_t wait, uint64_t now)
{
	struct attempt *attempt = attempt_find_or_add(dialer, at, now);

	if (attempt == NULL || attempt_is_self(attempt) ||
	    (attempt->state != ATTEMPT_WAITING &&
		attempt->state != ATTEMPT_SUSPENDED) ||
	    now < attempt->redial_next)
		return;
	if (attempt->state == ATTEMPT_SUSPENDED)
		attempt_clear_failure(attempt, now);
	attempt->state = ATTEMPT_WAITING;
	attempt->redial_pending = true;
	attempt->recalled_or_invited = false;
	attempt->redial_peer = peer;
	attempt->redial_next = now + REDIAL_PAUSE;
	attempt->try_at = now + wait;
	attempt->interval = DIALER_BACKOFF_RECONNECT;
}

void
dialer_recall(
    struct dialer *dialer, struct endpoint at, uint64_t peer, uint64_t now)
{
	struct attempt *attempt = dialer_attempt_at(dialer, at);

	if (attempt != NULL) {
		if (attempt->state == ATTEMPT_WAITING &&
		    nobody_answered(&attempt->reason)) {
			attempt->try_at = MIN(attempt->try_at, now);
			attempt->interval =
			    MIN(attempt->interval, DIALER_BACKOFF_RECALLED);
		}
	} else if ((attempt = attempt_find_or_add(dialer, at, now)) != NULL) {
		attempt->redial_pending = attempt->recalled_or_invited = true;
		attempt->redial_peer = peer;
	}
}

bool
dialer_is_recalling(const struct dialer *dialer, struct endpoint at)
{
	const struct attempt *attempt = dialer_attempt_at(dialer, at);

	return attempt != NULL && attempt->recalled_or_invited &&
	    !attempt->wanted;
}

void
dialer_invite(
    struct dialer *dialer, struct endpoint at, bool anybody, uint64_t now)
{
	struct attempt *attempt = attempt_find_or_add(dialer, at, now);

	if (attempt == NULL || attempt->state == ATTEMPT_CONNECTED)
		return;
	/* An earlier failure may have had another password. */
	if (now >= attempt->invited_until &&
	    attempt->state == ATTEMPT_WAITING && !attempt_is_self(attempt)) {
		attempt_restart(attempt, now);
		attempt_clear_failure(attempt, now);
	}
	attempt->invited_until = now + CTL_INVITE_MS;
	attempt->invites_anybody = anybody;
	attempt->recalled_or_invited = true;
}

bool
dialer_invites_anybody(const struct dialer *dialer, struct endpoint at)
{
	const struct attempt *attempt = dialer_attempt_at(dialer, at);

	return attempt != NULL && attempt->invited && attempt->invites_anybody;
}

bool
dialer_is_inviting(const struct dialer *dialer)
{
	return dialer->invitations > 0;
}

void
dialer_retry_all(struct dialer *dialer, uint64_t now)
{
	struct dialer_target *target;
	struct attempt *attempt;

	RB_FOREACH(attempt, attempt_tree, &dialer->attempts)
		if (attempt->state == ATTEMPT_WAITING &&
		    !attempt_is_self(attempt) &&
		    attempt->reason.cause != CAUSE_NONE)
			attempt_restart(attempt, now);
	TAILQ_FOREACH(target, &dialer->targets, entry)
		target->try_at = now;
}

void
dialer_retry_unanswered(struct dialer *dialer, uint64_t now)
{
	struct attempt *attempt;

	RB_FOREACH(attempt, attempt_tree, &dialer->attempts)
		if (attempt->targeted && attempt->state == ATTEMPT_WAITING &&
		    nobody_answered(&attempt->reason))
			attempt->try_at = now;
}

bool
dialer_address(const struct dialer *dialer, uint32_t dial, struct endpoint *at)
{
	const struct attempt *attempt = attempt_by_dial(dialer, dial);

	if (attempt == NULL)
		return false;
	*at = attempt->at;
	return true;
}

bool
dialer_may_introduce(const struct dialer *dialer, uint32_t dial, uint64_t peer)
{
	const struct attempt *attempt = attempt_by_dial(dialer, dial);

	if (attempt == NULL)
		return false;
	if (attempt->may_introduce)
		return true;
	return attempt->is_redial &&
	    (attempt->redial_peer == PEER_ID_UNKNOWN ||
		attempt->redial_peer == peer);
}

void
dialer_peer_answered(struct dialer *dialer, uint32_t dial, uint64_t peer)
{
	struct attempt *attempt = attempt_by_dial(dialer, dial);

	if (attempt != NULL)
		attempt->peer = peer;
}

/*
 * Updates the counts of dials in progress when a dial has completed or failed.
 */
static void
attempt_dial_done(struct dialer *dialer, struct attempt *attempt)
{
	dialer->dialling--;
	if (attempt->counts_as_seeking)
		dialer->seeking--;
	attempt->counts_as_seeking = false;
}

void
dialer_connected(struct dialer *dialer, uint32_t dial)
{
	struct attempt *attempt = attempt_by_dial(dialer, dial);

	if (attempt == NULL || attempt->state != ATTEMPT_DIALLING)
		return;
	attempt_dial_done(dialer, attempt);
	attempt->state = ATTEMPT_CONNECTED;
	attempt->second = false;
	attempt->identify_at = attempt->invited_until = 0;
}

bool
dialer_is_identifying(const struct dialer *dialer, struct endpoint at)
{
	const struct attempt *attempt = dialer_attempt_at(dialer, at);

	return attempt != NULL && attempt->state == ATTEMPT_DIALLING &&
	    attempt->identify_at != 0;
}

/* Returns when the next dial is due, which may be one that only identifies. */
static uint64_t
attempt_time(const struct attempt *attempt)
{
	return attempt->identify_at != 0 && !attempt->redial_pending
	    ? attempt->identify_at
	    : attempt->try_at;
}

/*
 * Returns true if nobody answered. Then it is worth dialling again soon,
 * because the peer may be about to start.
 */
static bool
nobody_answered(const struct reason *reason)
{
	return reason->cause == CAUSE_DIAL || reason->cause == CAUSE_FAMILY ||
	    reason->cause == CAUSE_LOST || reason->cause == CAUSE_CLOSED_HEADER;
}

/*
 * Sets the time of the next dial. attempt->reason is the new failure, and
 * attempt->state is still the state in which it happened.
 */
static void
attempt_schedule_retry(struct attempt *attempt, uint64_t now)
{
	const bool second_password_failed =
	    attempt->second && attempt->state == ATTEMPT_DIALLING;
	const bool was_stable = attempt->state == ATTEMPT_CONNECTED &&
	    now > attempt->try_at + DIALER_RESET_AFTER;

	if (attempt->identify_at != 0) { /* rule 9 */
		attempt->identify_wait *= 2;
		if (attempt->identify_wait > DIALER_IDENTIFY_LARGEST)
			attempt->identify_wait = DIALER_IDENTIFY_LARGEST;
		attempt->identify_at = now + attempt->identify_wait;
	} else if (second_password_failed) /* rule 4 */
		attempt->try_at = MAX(attempt->after_second_at, now);
	else if (was_stable && attempt->reason.cause != CAUSE_ROOM) /* rule 2 */
		attempt_restart(attempt, now);
	else /* rule 1 */
		attempt->try_at = dialer_back_off(&attempt->interval, now);
}

/* Records the failure, and schedules the next dial by the rules at the top. */
static void
attempt_fail(struct attempt *attempt, const struct reason *reason, uint64_t now)
{
	if (attempt->interval < DIALER_BACKOFF_FIRST &&
	    !nobody_answered(reason))
		attempt->interval = DIALER_BACKOFF_FIRST;
	if (attempt->state == ATTEMPT_CONNECTED)
		attempt->since = now;
	attempt->retrying = attempt->state != ATTEMPT_CONNECTED;
	attempt->reason = *reason;
	attempt_schedule_retry(attempt, now);
	if (reason->cause == CAUSE_OVERLAY)
		attempt->try_at += DIALER_NO_UDP_WAIT;
	attempt->second = false;
	attempt->state = ATTEMPT_WAITING;
}

/*
 * Plans the next dial after a name collision. The name may become free at any
 * time without notice, so there is no backoff. All addresses share one
 * schedule, because one connection is enough to get back into the mesh.
 */
static void
attempt_await_name(struct dialer *dialer, struct attempt *attempt, uint64_t now)
{
	if (dialer->name_retry_at < now)
		dialer->name_retry_at = now;
	dialer->name_retry_at +=
	    DIALER_NAME_WAIT + randombytes_uniform(DIALER_NAME_WAIT);
	attempt_restart(attempt, dialer->name_retry_at);
}

void
dialer_ended(struct dialer *dialer, uint32_t dial, const struct reason *reason,
    bool never, uint64_t now)
{
	struct attempt *attempt = attempt_by_dial(dialer, dial);

	if (attempt == NULL)
		return;
	if (attempt->state == ATTEMPT_DIALLING)
		attempt_dial_done(dialer, attempt);
	attempt_fail(attempt, reason, now);
	if (never)
		attempt->try_at = DIALER_NEVER;
	else if (reason->cause == CAUSE_NAME_TWICE)
		attempt_await_name(dialer, attempt, now);
}

void
dialer_refused(struct dialer *dialer, uint32_t dial,
    const struct reason *reason, uint64_t now)
{
	struct attempt *attempt = attempt_by_dial(dialer, dial);
	bool second = attempt != NULL && attempt->second;

	dialer_ended(dialer, dial, reason, false, now);
	if (attempt == NULL || second)
		return;
	attempt->second = true;
	attempt->redial_pending = attempt->is_redial && !attempt->targeted;
	attempt->after_second_at = attempt->try_at;
	attempt->try_at = now;
}

void
dialer_defer(struct dialer *dialer, uint32_t dial, const struct reason *reason,
    uint64_t now)
{
	struct attempt *attempt = attempt_by_dial(dialer, dial);
	bool second = attempt != NULL && attempt->second;

	dialer_ended(dialer, dial, reason, false, now);
	if (!second)
		return;
	attempt->second = true;
	attempt->try_at = attempt->after_second_at =
	    dialer_back_off(&attempt->interval, now);
}

bool
dialer_is_second(const struct dialer *dialer, uint32_t dial)
{
	const struct attempt *attempt = attempt_by_dial(dialer, dial);

	return attempt != NULL && attempt->second;
}

/*
 * Returns false if the address may be out of date. Then also starts a look-up
 * of the host name from which the address came.
 */
static bool
attempt_ensure_resolved(
    struct dialer *dialer, struct attempt *attempt, uint64_t now)
{
	if (attempt->not_from_dns || attempt->redial_pending ||
	    attempt->owner == NULL || now <= attempt->owner->usable_until)
		return true;
	dialer_lookup(dialer, attempt->owner, now);
	return false;
}

static void
attempt_dial(struct dialer *dialer, struct attempt *attempt, uint64_t now)
{
	attempt->state = ATTEMPT_DIALLING;
	attempt->may_introduce =
	    attempt->targeted || (attempt->invited && attempt->invites_anybody);
	attempt->is_redial = attempt->redial_pending;
	attempt->redial_pending = false;
	attempt->try_at = now;
	if (++dialer->last_dial == DIALER_IDS)
		dialer->last_dial = 1;
	attempt->dial = dialer->last_dial;
	attempt->yields = 0;
	attempt->counts_as_seeking = attempt->discovered;
	dialer->dialling++;
	if (attempt->counts_as_seeking)
		dialer->seeking++;
	dialer->ops->dial(
	    dialer->arg, attempt->dial, attempt->at, attempt->targeted);
}

/*
 * Puts a dial off and returns true if it would probably lead to a second
 * connection to the same peer. There are two such cases. We may already be
 * connected to the peer that others reach at this address. Or a host with this
 * IP address is connecting to us: it is probably the peer that we would dial.
 */
static bool
attempt_try_yield(
    struct attempt *attempt, const struct dialer_view *view, uint64_t now)
{
	if (!attempt->targeted && !attempt->redial_pending &&
	    dialer_connection_of_peer(view, attempt->expected) != NULL) {
		attempt->try_at = now + DIALER_YIELD;
		return true;
	}
	if (attempt->yields == DIALER_YIELDS_MAX || attempt->identify_at != 0)
		return false;
	for (size_t i = 0; i < view->nheld; i++) {
		if (view->held[i].outbound ||
		    view->held[i].peer != PEER_ID_UNKNOWN ||
		    !ipaddr_equal(view->held[i].remote.addr, attempt->at.addr))
			continue;
		attempt->yields++;
		attempt->try_at = now + DIALER_YIELD;
		return true;
	}
	return false;
}

/*
 * Dials this attempt's address if it is time. Returns false if too many dials
 * are already in progress.
 */
static bool
attempt_try_dial(struct dialer *dialer, struct attempt *attempt,
    const struct dialer_view *view, uint64_t now)
{
	struct reason reason;

	if (view->full && !(view->may_shed && attempt->targeted)) {
		reason_set(&reason, CAUSE_LIMIT, DETAIL("%u", view->limit));
		attempt->redial_pending = false;
		if (attempt->targeted)
			dialer->ops->full(dialer->arg, now);
		attempt_fail(attempt, &reason, now);
		return true;
	}
	if (dialer->dialling >= DIALER_DIALS_MAX)
		return false;
	if (attempt_try_yield(attempt, view, now))
		return true;
	if (attempt_ensure_resolved(dialer, attempt, now))
		attempt_dial(dialer, attempt, now);
	return true;
}

/*
 * Dials the addresses that are due: those of targets if "targeted" is true,
 * otherwise all others. Returns the time of the next dial.
 */
static uint64_t
run_due_dials(struct dialer *dialer, const struct dialer_view *view,
    bool targeted, uint64_t now)
{
	struct attempt *attempt;
	uint64_t at, next = DIALER_NEVER;

	RB_FOREACH(attempt, attempt_tree, &dialer->attempts) {
		if (attempt->targeted != targeted ||
		    (!attempt->wanted && !attempt->redial_pending) ||
		    attempt->state == ATTEMPT_DIALLING ||
		    attempt->state == ATTEMPT_CONNECTED)
			continue;
		if (attempt->state == ATTEMPT_SUSPENDED)
			attempt_clear_failure(attempt, now);
		attempt->state = ATTEMPT_WAITING;
		if (attempt->discovered && !attempt->redial_pending &&
		    dialer->seeking >= view->seek)
			continue;
		if (attempt_time(attempt) <= now &&
		    !attempt_try_dial(dialer, attempt, view, now))
			return next;
		if (attempt->state != ATTEMPT_WAITING)
			continue;
		at = attempt_time(attempt);
		/* The dial is still due, so it waits for a DNS look-up. */
		if (at <= now)
			at = now + DIALER_RESOLVE;
		if (at < next)
			next = at;
	}
	return next;
}

/*
 * For a host that is cut off: caps the backoff of targets that were not
 * reached or not resolved.
 */
static void
cap_backoff(struct dialer *dialer, uint64_t now)
{
	uint32_t cap = (uint32_t)MAX(
	    DIALER_CUT_OFF, dialer->ntargets * DIALER_CUT_OFF_EACH);
	struct dialer_target *target;
	struct attempt *attempt;

	RB_FOREACH(attempt, attempt_tree, &dialer->attempts)
		if ((attempt->targeted || attempt->invited) &&
		    nobody_answered(&attempt->reason) &&
		    attempt->state == ATTEMPT_WAITING &&
		    !attempt_is_self(attempt) && attempt->try_at > now + cap)
			attempt->try_at =
			    now + cap - randombytes_uniform(cap / 2);
	TAILQ_FOREACH(target, &dialer->targets, entry)
		if (target->try_at > now + cap)
			target->try_at =
			    now + cap - randombytes_uniform(cap / 2);
}

uint64_t
dialer_run(struct dialer *dialer, const struct dialer_view *view, uint64_t now)
{
	uint64_t at, next;

	dialer_mark_wanted(dialer, view, now);
	dialer_drop_unwanted(dialer);
	if (view->cut_off)
		cap_backoff(dialer, now);
	next = dialer_lookup_unresolved(dialer, now);
	if (dialer->invitations > 0)
		next = MIN(next, now + CTL_INVITE_MS);
	at = run_due_dials(dialer, view, true, now);
	if (at < next)
		next = at;
	at = run_due_dials(dialer, view, false, now);
	return at < next ? at : next;
}

bool
dialer_is_target(const struct dialer *dialer, struct endpoint at)
{
	const struct attempt *attempt = dialer_attempt_at(dialer, at);

	return attempt != NULL && attempt->targeted;
}

bool
dialer_is_retrying(const struct dialer *dialer, struct endpoint at)
{
	const struct attempt *attempt = dialer_attempt_at(dialer, at);

	return attempt != NULL && attempt->retrying;
}

uint64_t
dialer_since(const struct dialer *dialer, struct endpoint at)
{
	const struct attempt *attempt = dialer_attempt_at(dialer, at);

	return attempt != NULL ? attempt->since : 0;
}

bool
dialer_knows(const struct dialer *dialer, struct ipaddr addr)
{
	return dialer_attempt_at(
		   dialer, (struct endpoint){addr, dialer->port}) != NULL;
}

struct ipaddr
dialer_local_address(struct dialer *dialer, uint64_t peer)
{
	struct attempt *attempt;

	RB_FOREACH(attempt, attempt_tree, &dialer->attempts)
		if (attempt->targeted && attempt->established_peer == peer)
			return attempt->local;
	return (struct ipaddr){0};
}
