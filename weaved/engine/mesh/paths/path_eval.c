/*
 * Path evaluation: searches for a better pair of addresses while the one in use
 * works (docs/protocol.md 16). An attempt of punch.c opens the other pairs. The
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

static struct candidate *find(struct path_eval *, struct punch_pair);
static unsigned rank(
    const struct paths *, struct connection *, const struct candidate *);
static bool is_better(const struct paths *, struct connection *,
    const struct candidate *, const struct candidate *, bool);
static const struct candidate *choose(
    const struct paths *, struct connection *, const struct estimates *);
static void send_round(struct paths *, struct connection *, uint64_t);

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
	struct estimates estimates;
	uint64_t pause;

	if (!path_measure(paths, conn, &estimates, now) || !conn->overlay_up ||
	    conn->suspicion != CAUSE_NONE)
		return UINT64_MAX;
	preferred_src_record(paths, conn, estimates.local);
	if (!punch_has_checks(conn) || paths->offer.own.count == 0 ||
	    path->addresses.count == 0)
		return UINT64_MAX;
	/*
	 * Choose the pause; UINT64_MAX means that we have no reason to
	 * evaluate.
	 */
	if (preferred_src_is_backup(paths, conn, estimates.local)) {
		/*
		 * Incoming frames do not trigger a call, so poll again later.
		 */
		if (now >= punch->path_eval_ended + PAUSE_BACKUP &&
		    now >= estimates.active + FLOWING &&
		    now < punch->path_eval_ended + PAUSE_LONG)
			return now + PAUSE_BACKUP;
		pause = PAUSE_BACKUP;
	} else if (paths->offer.own.count + path->addresses.count == 2)
		/* Each end has one address, so only a NAT offers a choice. */
		pause = conn->outbound && punch_is_between_nats(paths, conn)
		    ? PAUSE_LONG
		    : UINT64_MAX;
	else if (has_frames && now < estimates.active + FLOWING &&
	    (estimate_floor(&estimates.direct) > ESTIMATE_NEAR ||
		estimate_lossy(&estimates.direct)))
		pause = PAUSE_POOR;
	else if (conn->outbound && punch_is_between_nats(paths, conn))
		pause = PAUSE_LONG;
	else
		pause =
		    has_frames && punch->path_eval_ended == 0 ? 0 : UINT64_MAX;
	if (pause == UINT64_MAX ||
	    (pause == PAUSE_LONG && !has_frames && punch->path_eval_ended != 0))
		return UINT64_MAX;
	return punch->path_eval_ended == 0 ? now
					   : punch->path_eval_ended + pause;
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
		round += preferred_src_is_backup(paths, conn, pair.local)
		    ? PATH_EVAL_BACKUP
		    : PATH_EVAL_PREFERRED;
		paths->ops->overlay_punch(paths->overlay, conn->id, pair.local,
		    pair.remote, 0, (int)round, now);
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

/*
 * Ranks a pair of addresses; lower is better. The rank is 0 for a preferred
 * pair without NAT, 1 for a preferred pair through a NAT, and 2 or 3 if one or
 * both ends use a backup address.
 */
static unsigned
rank(const struct paths *paths, struct connection *conn,
    const struct candidate *candidate)
{
	unsigned backup_ends = (unsigned)candidate->peer_backup +
	    preferred_src_is_backup(paths, conn, candidate->pair.local);
	bool through_nat =
	    !offer_has(&path_of(conn)->addresses, candidate->pair.remote.addr);

	if (backup_ends > 0)
		return 1 + backup_ends;
	return through_nat ? 1 : 0;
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
	for (other = used + 1; other < used + path_eval->count; other++)
		if ((path_eval->hold_down == NULL ||
			other == path_eval->hold_down) &&
		    estimate_missing(&other->estimate) == 0 &&
		    is_better(paths, conn, other, used, estimates->loaded) &&
		    (best == NULL ||
			is_better(paths, conn, other, best, false)))
			best = other;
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
		if (i > 0 && path_eval->hold_down != NULL &&
		    candidate != path_eval->hold_down)
			continue;
		estimate_ping(&candidate->estimate, now);
		paths->ops->overlay_punch(paths->overlay, conn->id,
		    candidate->pair.local, candidate->pair.remote, 0,
		    (int)(PATH_EVAL_ASK + round), now);
	}
	path_eval->due = now +
	    (path_eval->rounds == path_eval->max_rounds ? ANSWER_WAIT
		    : path_eval->hold_down != NULL      ? HOLD_DOWN_PAUSE
							: ROUND_PAUSE);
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
