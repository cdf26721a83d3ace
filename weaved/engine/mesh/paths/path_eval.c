/*
 * Path evaluation: searches for a better pair of addresses while the one in use
 * works (protocol.md 16). An attempt of punch.c opens the other pairs. The
 * end that dialled then measures the RTT of checks on all of them in parallel.
 * It moves to a pair that is much better, or back to the preferred one
 * (preferred_src.c) once that has worked for a while.
 *
 * A check is a small UDP packet with a number (paths.h), and a round is one
 * check on each pair. The end that dialled goes through these steps:
 *
 * 1. path_eval_add() collects the pairs that the attempt has opened.
 * 2. path_eval_tick() sends ESTIMATE_PINGS rounds. The peer answers each
 *    check, and says whether its address in the pair is preferred or a backup.
 * 3. choose() compares each pair with the one in use. A pair that is much
 *    better wins immediately.
 * 4. A pair that is only preferred enters the hold-down: HOLD_DOWN_ROUNDS more
 *    rounds on it and on the pair in use. Then choose() decides again.
 */
#include <stdlib.h>

#include "weaved/engine/mesh/paths/paths.h"

/* Pauses between two evaluations, ms. */
#define PAUSE_BACKUP 14000 /* while frames take a backup path */
#define PAUSE_POOR 30000 /* while they take a slow or lossy one */
#define PAUSE_LONG 300000 /* without frames, and between NATs */
/* frames count as flowing until this many ms after the last one */
#define FLOWING 10000

#define ROUND_PAUSE 150 /* ms between two rounds of checks */
#define ANSWER_WAIT 1000 /* wait for answers after the last round, ms */
/*
 * Hold-down: the preferred pair must also pass these rounds, so that the path
 * does not flap.
 */
#define HOLD_DOWN_ROUNDS 36
#define HOLD_DOWN_PAUSE 500
/* consecutive lost checks that fail the hold-down */
#define HOLD_DOWN_MISSING 4

/* The rank of a pair of addresses; lower is better. */
enum pair_rank {
	PAIR_PREFERRED, /* both ends prefer their address, and no NAT is used */
	PAIR_THROUGH_NAT, /* both ends prefer their address */
	PAIR_ONE_BACKUP, /* one end uses a backup address */
	PAIR_TWO_BACKUPS
};

struct candidate {
	struct punch_pair pair;
	uint8_t number; /* the peer's number for the pair */
	bool peer_backup; /* the peer does not prefer its address in the pair */
	struct estimate estimate;
};

struct path_eval {
	struct candidate pairs[1 + PUNCH_PAIRS]; /* the first one is in use */
	size_t count;
	unsigned rounds; /* how many have been sent */
	unsigned max_rounds; /* after this many rounds, we decide */
	uint64_t sent[PATH_EVAL_NUMBERS]; /* times of the latest rounds */
	uint64_t due;
	/* the preferred pair, if in hold-down */
	const struct candidate *hold_down;
};

/*
 * Returns the end of this pause after the last evaluation, or "now" if there
 * has been no evaluation yet.
 */
static uint64_t
due_after(const struct punch *punch, uint64_t pause, uint64_t now)
{
	return punch->path_eval_ended == 0 ? now
					   : punch->path_eval_ended + pause;
}

/* Does the work of path_eval_due() while we use a backup address. */
static uint64_t
due_on_backup(
    const struct punch *punch, const struct estimates *estimates, uint64_t now)
{
	const bool idle = now >= estimates->active + FLOWING;

	/*
	 * An idle path waits for PAUSE_LONG. Poll meanwhile, because incoming
	 * frames do not trigger a call.
	 */
	if (idle && now >= punch->path_eval_ended + PAUSE_BACKUP &&
	    now < punch->path_eval_ended + PAUSE_LONG)
		return now + PAUSE_BACKUP;
	return due_after(punch, PAUSE_BACKUP, now);
}

/* Returns true if frames flow on a path that is slow or lossy. */
static bool
is_active_and_poor(const struct estimates *estimates, uint64_t now)
{
	return now < estimates->active + FLOWING &&
	    (estimate_floor(&estimates->direct) > ESTIMATE_NEAR ||
		estimate_lossy(&estimates->direct));
}

/*
 * Only a working path is evaluated. In these cases, the first evaluation is due
 * immediately, and the first case that applies gives the pause until the next:
 *
 *   we use a backup address      PAUSE_BACKUP; without frames, PAUSE_LONG
 *   frames flow on a poor path   PAUSE_POOR, if either end has several
 *                                addresses
 *   we dialled, between NATs     PAUSE_LONG, while frames flow
 *
 * Any other path is evaluated only once, when frames flow and either end has
 * several addresses. Returns UINT64_MAX if no evaluation is planned.
 */
uint64_t
path_eval_due(struct paths *paths, struct connection *conn, uint64_t now)
{
	const struct path *path = path_of(conn);
	const struct punch *punch = &path->punch;
	bool has_frames = punch->wanted != 0 && now < punch->wanted + FLOWING;
	bool is_first = punch->path_eval_ended == 0;
	bool one_address_each =
	    paths->offer.own.count == 1 && path->addresses.count == 1;
	struct estimates estimates;

	if (!path_measure(paths, conn, &estimates, now) || !conn->overlay_up ||
	    conn->suspicion != CAUSE_NONE)
		return UINT64_MAX;
	preferred_src_record(paths, conn, estimates.local);
	if (!punch_has_checks(conn) || paths->offer.own.count == 0 ||
	    path->addresses.count == 0)
		return UINT64_MAX;
	if (preferred_src_is_backup(paths, conn, estimates.local))
		return due_on_backup(punch, &estimates, now);
	if (!one_address_each && has_frames &&
	    is_active_and_poor(&estimates, now))
		return due_after(punch, PAUSE_POOR, now);
	if (conn->outbound && punch_is_between_nats(paths, conn))
		return has_frames || is_first
		    ? due_after(punch, PAUSE_LONG, now)
		    : UINT64_MAX;
	return !one_address_each && has_frames && is_first ? now : UINT64_MAX;
}

struct path_eval *
path_eval_new(struct paths *paths, struct connection *conn, uint64_t now)
{
	struct estimates estimates;
	struct path_eval *path_eval;

	if (!path_measure(paths, conn, &estimates, now) ||
	    (path_eval = calloc(1, sizeof(*path_eval))) == NULL)
		return NULL;
	path_eval->pairs[path_eval->count++].pair =
	    (struct punch_pair){estimates.local, estimates.remote};
	path_eval->max_rounds = ESTIMATE_PINGS;
	return path_eval;
}

static struct candidate *
find(struct path_eval *path_eval, struct punch_pair pair)
{
	for (size_t i = 0; i < path_eval->count; i++)
		if (punch_pair_equal(path_eval->pairs[i].pair, pair))
			return &path_eval->pairs[i];
	return NULL;
}

void
path_eval_add(
    struct path_eval *path_eval, struct punch_pair pair, uint8_t number)
{
	if (path_eval->rounds == 0 && path_eval->count <= PUNCH_PAIRS &&
	    find(path_eval, pair) == NULL)
		path_eval->pairs[path_eval->count++] =
		    (struct candidate){pair, number};
}

void
path_eval_checked(struct paths *paths, struct connection *conn,
    struct punch_pair pair, uint8_t number, uint64_t now)
{
	struct path_eval *path_eval = path_of(conn)->punch.path_eval;
	unsigned round = number % PATH_EVAL_NUMBERS, age;
	struct candidate *candidate;

	if (path_eval == NULL)
		return;
	/*
	 * Answer a question, and say whether we prefer our address in this
	 * pair.
	 */
	if (number < PATH_EVAL_PREFERRED) {
		const unsigned base =
		    preferred_src_is_backup(paths, conn, pair.local)
		    ? PATH_EVAL_BACKUP
		    : PATH_EVAL_PREFERRED;

		paths->ops->overlay_punch(paths->overlay, conn->id, pair.local,
		    pair.remote, 0, (int)(base + round), now);
		return;
	}
	if ((candidate = find(path_eval, pair)) == NULL)
		return;
	/*
	 * This is an answer. "round" is modulo PATH_EVAL_NUMBERS, and "age"
	 * says how many rounds we have sent since.
	 */
	age = (path_eval->rounds - 1 - round) % PATH_EVAL_NUMBERS;
	candidate->peer_backup = number >= PATH_EVAL_BACKUP;
	estimate_answer(&candidate->estimate,
	    (uint16_t)(candidate->estimate.pings - 1 - age),
	    (uint32_t)(now - path_eval->sent[round]) * 1000, now);
}

static enum pair_rank
rank(const struct paths *paths, struct connection *conn,
    const struct candidate *candidate)
{
	bool own_backup =
	    preferred_src_is_backup(paths, conn, candidate->pair.local);
	bool through_nat =
	    !offer_has(&path_of(conn)->addresses, candidate->pair.remote.addr);

	if (own_backup && candidate->peer_backup)
		return PAIR_TWO_BACKUPS;
	if (own_backup || candidate->peer_backup)
		return PAIR_ONE_BACKUP;
	return through_nat ? PAIR_THROUGH_NAT : PAIR_PREFERRED;
}

/*
 * Returns true if frames should move from the pair "used" to "other". A better
 * rank lowers the bar; see estimate_better().
 */
static bool
is_better(const struct paths *paths, struct connection *conn,
    const struct candidate *other, const struct candidate *used, bool loaded)
{
	return estimate_better(&other->estimate,
	    rank(paths, conn, other) < rank(paths, conn, used) ? OTHER_PREFERRED
							       : OTHER_PAIR,
	    &used->estimate, loaded);
}

/* During a hold-down, only the preferred pair competes with the pair in use. */
static bool
competes(const struct path_eval *path_eval, const struct candidate *candidate)
{
	return path_eval->hold_down == NULL ||
	    candidate == path_eval->hold_down;
}

/*
 * Returns the pair to move to, or NULL. Skips a pair whose last check has no
 * answer, because it may have just failed.
 */
static const struct candidate *
choose(const struct paths *paths, struct connection *conn,
    const struct estimates *estimates)
{
	struct path_eval *path_eval = path_of(conn)->punch.path_eval;
	struct candidate *used = path_eval->pairs;
	const struct candidate *best = NULL, *other;

	/*
	 * Under load the lowest RTT counts, so include the samples from before
	 * this evaluation.
	 */
	if (estimates->direct.samples > 0 &&
	    estimates->direct.lowest < used->estimate.lowest)
		used->estimate.lowest = estimates->direct.lowest;
	for (size_t i = 1; i < path_eval->count; i++) {
		other = &path_eval->pairs[i];
		if (!competes(path_eval, other) ||
		    estimate_missing(&other->estimate) != 0)
			continue;
		if (!is_better(paths, conn, other, used, estimates->loaded))
			continue;
		if (best == NULL || is_better(paths, conn, other, best, false))
			best = other;
	}
	return best;
}

static void
send_round(struct paths *paths, struct connection *conn, uint64_t now)
{
	struct path_eval *path_eval = path_of(conn)->punch.path_eval;
	unsigned round = path_eval->rounds++ % PATH_EVAL_NUMBERS;
	struct candidate *candidate;

	path_eval->sent[round] = now;
	for (size_t i = 0; i < path_eval->count; i++) {
		candidate = &path_eval->pairs[i];
		if (i > 0 && !competes(path_eval, candidate))
			continue;
		estimate_ping(&candidate->estimate, now);
		paths->ops->overlay_punch(paths->overlay, conn->id,
		    candidate->pair.local, candidate->pair.remote, 0,
		    (int)(PATH_EVAL_ASK + round), now);
	}
	if (path_eval->rounds == path_eval->max_rounds)
		path_eval->due = now + ANSWER_WAIT;
	else if (path_eval->hold_down != NULL)
		path_eval->due = now + HOLD_DOWN_PAUSE;
	else
		path_eval->due = now + ROUND_PAUSE;
}

uint64_t
path_eval_tick(struct paths *paths, struct connection *conn,
    struct punch_pair *pair, uint8_t *number, uint64_t now)
{
	struct path_eval *path_eval = path_of(conn)->punch.path_eval;
	const struct candidate *best;
	struct estimates estimates;

	*number = 0;
	if (now < path_eval->due)
		return path_eval->due;
	/* End if there is no other pair, or if the hold-down has failed. */
	if (path_eval->count == 1 ||
	    (path_eval->hold_down != NULL &&
		estimate_missing(&path_eval->hold_down->estimate) >=
		    HOLD_DOWN_MISSING))
		return 0;
	if (path_eval->rounds == path_eval->max_rounds) {
		if (!path_measure(paths, conn, &estimates, now) ||
		    (best = choose(paths, conn, &estimates)) == NULL)
			return 0;
		/*
		 * A pair that is only preferred, not much better, must pass the
		 * hold-down.
		 */
		if (path_eval->hold_down != NULL ||
		    estimate_better(&best->estimate, OTHER_PAIR,
			&path_eval->pairs[0].estimate, estimates.loaded)) {
			*pair = best->pair;
			*number = best->number;
			return 0;
		}
		path_eval->hold_down = best;
		path_eval->max_rounds += HOLD_DOWN_ROUNDS;
	}
	send_round(paths, conn, now);
	return path_eval->due;
}
