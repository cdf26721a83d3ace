/*
 * Path evaluation: searches for a better pair of addresses while the one in use
 * works (docs/protocol.md 16). An attempt of punch.c opens the other pairs. The
 * end that dialled then measures the RTT of checks on all of them in parallel.
 * It moves to a pair that is much better, or back to the preferred one (home.c)
 * once that has worked for a while.
 */
#include <stdlib.h>

#include "weaved/engine/mesh/paths/paths.h"

/* Pauses between two evaluations, ms. */
#define PAUSE_AWAY 14000 /* while frames take a backup path */
#define PAUSE_POOR 30000 /* while they take a slow or lossy one */
#define PAUSE_LONG 300000 /* without frames, and between NATs */
/* frames count as flowing until this many ms after the last one */
#define FLOWING 10000

#define ROUND_PAUSE 150 /* ms */
#define ANSWER_WAIT 1000 /* ms after the last round */
/*
 * Hold-down: the preferred pair must also pass these rounds, so that the path
 * does not flap.
 */
#define TRIAL_ROUNDS 36
#define TRIAL_PAUSE 500
#define TRIAL_MISSING 4 /* consecutive lost checks that fail the hold-down */

struct candidate {
	struct punch_pair pair;
	uint8_t number; /* the peer's number for the pair */
	bool peer_away; /* the peer does not prefer its address in the pair */
	struct estimate estimate;
};

struct survey {
	struct candidate pairs[1 + PUNCH_PAIRS]; /* the first one is in use */
	size_t count;
	unsigned rounds; /* how many have been sent */
	unsigned last; /* after this many rounds, we decide */
	uint64_t sent[SURVEY_NUMBERS]; /* times of the latest rounds */
	uint64_t due;
	const struct candidate *trial; /* the preferred pair, if in hold-down */
};

static struct candidate *find(struct survey *, struct punch_pair);
static unsigned rank(
    const struct paths *, struct connection *, const struct candidate *);
static bool is_better(const struct paths *, struct connection *,
    const struct candidate *, const struct candidate *, bool);
static const struct candidate *choose(
    const struct paths *, struct connection *, const struct estimates *);
static void send_round(struct paths *, struct connection *, uint64_t);

uint64_t
survey_due(struct paths *paths, struct connection *conn, uint64_t now)
{
	const struct path *peer = path_of(conn);
	const struct punch *punch = &peer->punch;
	bool wanted = punch->wanted != 0 && now < punch->wanted + FLOWING;
	struct estimates path;
	uint64_t pause;

	if (!path_measure(paths, conn, &path, now) || !conn->overlay_up ||
	    conn->suspicion != CAUSE_NONE)
		return UINT64_MAX;
	home_note(paths, conn, path.local);
	if (!punch_has_checks(conn) || paths->offer.own.count == 0 ||
	    peer->addresses.count == 0)
		return UINT64_MAX;
	if (home_is_away(paths, conn, path.local)) {
		/*
		 * Incoming frames do not trigger a call, so poll again later.
		 */
		if (now >= punch->surveyed + PAUSE_AWAY &&
		    now >= path.active + FLOWING &&
		    now < punch->surveyed + PAUSE_LONG)
			return now + PAUSE_AWAY;
		pause = PAUSE_AWAY;
	} else if (paths->offer.own.count + peer->addresses.count == 2)
		pause = conn->outbound && punch_is_between_nats(paths, conn)
		    ? PAUSE_LONG
		    : UINT64_MAX;
	else if (wanted && now < path.active + FLOWING &&
	    (estimate_floor(&path.direct) > ESTIMATE_NEAR ||
		estimate_lossy(&path.direct, false)))
		pause = PAUSE_POOR;
	else if (conn->outbound && punch_is_between_nats(paths, conn))
		pause = PAUSE_LONG;
	else
		pause = wanted && punch->surveyed == 0 ? 0 : UINT64_MAX;
	if (pause == UINT64_MAX ||
	    (pause == PAUSE_LONG && !wanted && punch->surveyed != 0))
		return UINT64_MAX;
	return punch->surveyed == 0 ? now : punch->surveyed + pause;
}

struct survey *
survey_new(struct paths *paths, struct connection *conn, uint64_t now)
{
	struct estimates path;
	struct survey *survey;

	if (!path_measure(paths, conn, &path, now) ||
	    (survey = calloc(1, sizeof(*survey))) == NULL)
		return NULL;
	survey->pairs[survey->count++].pair =
	    (struct punch_pair){path.local, path.remote};
	survey->last = ESTIMATE_PINGS;
	return survey;
}

static struct candidate *
find(struct survey *survey, struct punch_pair pair)
{
	for (size_t i = 0; i < survey->count; i++)
		if (punch_pair_equal(survey->pairs[i].pair, pair))
			return &survey->pairs[i];
	return NULL;
}

void
survey_add(struct survey *survey, struct punch_pair pair, uint8_t number)
{
	if (survey->rounds == 0 && survey->count <= PUNCH_PAIRS &&
	    find(survey, pair) == NULL)
		survey->pairs[survey->count++] =
		    (struct candidate){pair, number};
}

void
survey_checked(struct paths *paths, struct connection *conn,
    struct punch_pair pair, uint8_t number, uint64_t now)
{
	struct survey *survey = path_of(conn)->punch.survey;
	unsigned round = number % SURVEY_NUMBERS, age;
	struct candidate *candidate;

	if (survey == NULL)
		return;
	if (number < SURVEY_HOME) {
		round += home_is_away(paths, conn, pair.local) ? SURVEY_AWAY
							       : SURVEY_HOME;
		paths->ops->overlay_punch(paths->overlay, conn->id, pair.local,
		    pair.remote, 0, (int)round, now);
		return;
	}
	if ((candidate = find(survey, pair)) == NULL)
		return;
	age = (survey->rounds - 1 - round) % SURVEY_NUMBERS;
	candidate->peer_away = number >= SURVEY_AWAY;
	estimate_answer(&candidate->estimate,
	    (uint16_t)(candidate->estimate.pings - 1 - age),
	    (uint32_t)(now - survey->sent[round]) * 1000, now);
}

/*
 * The preferred pair has the lowest rank. Hosts that talk through NATs, as in a
 * cloud, may also reach each other at their own addresses, without NAT.
 */
static unsigned
rank(const struct paths *paths, struct connection *conn,
    const struct candidate *candidate)
{
	unsigned away = (unsigned)candidate->peer_away +
	    home_is_away(paths, conn, candidate->pair.local);

	return away > 0 ? 1 + away
			: !offer_has(&path_of(conn)->addresses,
			      candidate->pair.remote.addr);
}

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
 * Returns the pair to move to, or NULL. A pair whose last check has no answer
 * may have just failed.
 */
static const struct candidate *
choose(const struct paths *paths, struct connection *conn,
    const struct estimates *path)
{
	struct survey *survey = path_of(conn)->punch.survey;
	struct candidate *used = survey->pairs;
	const struct candidate *best = NULL, *other;

	if (path->direct.samples > 0 &&
	    path->direct.lowest < used->estimate.lowest)
		used->estimate.lowest = path->direct.lowest;
	for (other = used + 1; other < used + survey->count; other++)
		if ((survey->trial == NULL || other == survey->trial) &&
		    estimate_missing(&other->estimate) == 0 &&
		    is_better(paths, conn, other, used, path->loaded) &&
		    (best == NULL ||
			is_better(paths, conn, other, best, false)))
			best = other;
	return best;
}

static void
send_round(struct paths *paths, struct connection *conn, uint64_t now)
{
	struct survey *survey = path_of(conn)->punch.survey;
	unsigned round = survey->rounds++ % SURVEY_NUMBERS;
	struct candidate *candidate;

	survey->sent[round] = now;
	for (size_t i = 0; i < survey->count; i++) {
		candidate = &survey->pairs[i];
		if (i > 0 && survey->trial != NULL &&
		    candidate != survey->trial)
			continue;
		estimate_ping(&candidate->estimate, now);
		paths->ops->overlay_punch(paths->overlay, conn->id,
		    candidate->pair.local, candidate->pair.remote, 0,
		    (int)(SURVEY_ASK + round), now);
	}
	survey->due = now +
	    (survey->rounds == survey->last ? ANSWER_WAIT
		    : survey->trial != NULL ? TRIAL_PAUSE
					    : ROUND_PAUSE);
}

uint64_t
survey_tick(struct paths *paths, struct connection *conn,
    struct punch_pair *pair, uint8_t *number, uint64_t now)
{
	struct survey *survey = path_of(conn)->punch.survey;
	const struct candidate *best;
	struct estimates path;

	*number = 0;
	if (now < survey->due)
		return survey->due;
	if (survey->count == 1 ||
	    (survey->trial != NULL &&
		estimate_missing(&survey->trial->estimate) >= TRIAL_MISSING))
		return 0;
	if (survey->rounds == survey->last) {
		if (!path_measure(paths, conn, &path, now) ||
		    (best = choose(paths, conn, &path)) == NULL)
			return 0;
		if (survey->trial != NULL ||
		    estimate_better(&best->estimate, OTHER_PAIR,
			&survey->pairs[0].estimate, path.loaded)) {
			*pair = best->pair;
			*number = best->number;
			return 0;
		}
		survey->trial = best;
		survey->last += TRIAL_ROUNDS;
	}
	send_round(paths, conn, now);
	return survey->due;
}
