/*
 * Learns which multicast groups have listeners on this host's bridge; snoop.h
 * has the reasons. Two timers run:
 *
 *   periodic  every SNOOP_INTERVAL: one query for each IP version
 *   step      every SNOOP_STEP during a probe: sends the probe's queries, and
 *             counts down snoop->learning and each probed group's "steps"
 *
 * A probe of all groups lasts until "learning" is 0. A probe of one group
 * removes the group when its "steps" is 0, unless a report comes first.
 * snoop_tick() derives the state; the first that applies wins:
 *
 *   ROUTER    a router queries our bridge, so we neither query nor learn
 *   FULL      the table has recently refused a group
 *   LEARNING  a probe of all groups is running
 *   ON        the table is complete
 */
#include "weaved/engine/multicast/snoop.h"

#include <sys/param.h>

#include <string.h>

/* How long pods may take to answer a query, ms. */
#define PERIODIC_DELAY 10000
#define STEP_DELAY (SNOOP_STEP / 2)

struct reading {
	struct snoop *snoop;
	uint64_t now;
};

static igmp_record take_record;

void
snoop_start(struct snoop *snoop, uint64_t now)
{
	*snoop = (struct snoop){CTL_SNOOPING_LEARNING, true, .started = now,
	    .periodic_due = now + SNOOP_INTERVAL, .step_due = UINT64_MAX};
	snoop_probe(snoop, now);
}

/*
 * All queries are general ones, because a pod answers one of these for all its
 * groups in a few frames. A step that is already scheduled keeps its time,
 * because listeners need that time to answer the last query.
 */
static void
start_queries(struct snoop *snoop, bool ipv6, uint64_t now)
{
	snoop->queries[ipv6] = SNOOP_QUERIES;
	if (snoop->step_due == UINT64_MAX)
		snoop->step_due = now;
}

/*
 * While its table is full, the host gets all multicast. It probes afterwards.
 */
void
snoop_probe(struct snoop *snoop, uint64_t now)
{
	if (now < snoop->full_until)
		return;
	snoop->learning = SNOOP_SLOW_STEPS;
	start_queries(snoop, false, now);
	start_queries(snoop, true, now);
}

/*
 * Starts a probe of one group, unless one is running. The step after the last
 * query leaves time for its answer.
 */
static void
probe_group(struct snoop *snoop, struct snoop_group *group, uint64_t now)
{
	if (group->steps > 0)
		return;
	group->steps = group->slow ? SNOOP_SLOW_STEPS : SNOOP_QUERIES + 1;
	start_queries(snoop, !ipaddr_is_ipv4(group->addr), now);
}

/* Returns the index at which the group is, or would be inserted. */
static size_t
find_position(const struct snoop *snoop, struct ipaddr addr)
{
	size_t low = 0, high = snoop->n;

	while (low < high) {
		const size_t middle = low + (high - low) / 2;

		if (ipaddr_compare(snoop->groups[middle].addr, addr) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* Applies one group of a pod's report to the table. */
static void
take_record(void *arg, struct ipaddr addr, enum igmp_change change)
{
	const struct reading *reading = arg;
	struct snoop *snoop = reading->snoop;
	const size_t at = find_position(snoop, addr);
	struct snoop_group *group = &snoop->groups[at];
	const bool known = at < snoop->n && ipaddr_equal(group->addr, addr);

	if (change == IGMP_LEFT) {
		/* Other pods may still listen. */
		if (known)
			probe_group(snoop, group, reading->now);
		return;
	}
	if (!known && snoop->n == SNOOP_GROUPS_MAX) {
		snoop->changed |= snoop->state != CTL_SNOOPING_FULL;
		snoop->full_until =
		    reading->now + (uint64_t)SNOOP_QUERIES * SNOOP_INTERVAL;
		return;
	}
	if (!known) {
		memmove(group + 1, group, (snoop->n - at) * sizeof(*group));
		snoop->n++;
		snoop->changed = true;
	}
	/* This also clears "silent", and ends a probe of the group. */
	*group = (struct snoop_group){
	    addr, .slow = change == IGMP_JOINED_OLD || (known && group->slow)};
}

/*
 * Only routers need the reports of other hosts. Pods must not hear them,
 * because a listener with IGMPv2 or MLDv1 would then suppress its own.
 */
bool
snoop_frame(
    struct snoop *snoop, const struct frame *frame, bool local, uint64_t now)
{
	const bool router_here = now < snoop->router_until;
	const bool router_anywhere = now < snoop->any_router_until;
	const bool learns = local && !router_here;
	struct reading reading = {snoop, now};

	switch (igmp_read(frame, learns ? take_record : NULL, &reading)) {
	case IGMP_REPORT:
		/* Pass a report only if a router may be where it is going. */
		return local ? router_anywhere : router_here;
	case IGMP_ROUTER:
		if (local && !router_here)
			snoop->changed = true;
		if (!local && !router_anywhere)
			snoop->changed = true;
		snoop->any_router_until = now + SNOOP_ROUTER_TIME;
		if (local)
			snoop->router_until = snoop->any_router_until;
		return true;
	default:
		return true;
	}
}

/*
 * The router may be on our own bridge, and have sent its last query before we
 * started. So assume that, until it would have sent another one.
 */
void
snoop_router_rumour(struct snoop *snoop, uint64_t now)
{
	uint64_t until = snoop->started + SNOOP_ROUTER_TIME;

	if (now < until && now >= snoop->router_until)
		snoop->changed = true;
	snoop->router_until = MAX(snoop->router_until, until);
	snoop->any_router_until = MAX(snoop->any_router_until, until);
}

/*
 * Sends the periodic queries, and probes the groups that have not answered the
 * last ones. During a probe, its next query stands for the periodic one, whose
 * long response time would delay the answers.
 */
static void
query_periodically(struct snoop *snoop, snoop_query *query, uint64_t now)
{
	snoop->periodic_due = now + SNOOP_INTERVAL;
	for (size_t i = 0; i < snoop->n; i++) {
		struct snoop_group *group = &snoop->groups[i];

		if (group->silent)
			probe_group(snoop, group, now);
		group->silent = true;
	}
	for (int ipv6 = 0; ipv6 < 2; ipv6++)
		if (snoop->step_due == UINT64_MAX)
			query(ipv6, PERIODIC_DELAY, now);
		else
			snoop->queries[ipv6] = MAX(snoop->queries[ipv6], 1);
}

/*
 * Advances the probes, removes unanswered groups, and sends the next queries.
 */
static void
step(struct snoop *snoop, snoop_query *query, uint64_t now)
{
	size_t kept = 0;
	bool unfinished;

	if (snoop->learning > 0)
		snoop->learning--;
	unfinished = snoop->learning > 0;
	for (size_t i = 0; i < snoop->n; i++) {
		struct snoop_group group = snoop->groups[i];

		if (group.steps == 1) /* its probe ends without an answer */
			continue;
		if (group.steps > 0) {
			group.steps--;
			unfinished = true;
		}
		snoop->groups[kept++] = group;
	}
	snoop->changed |= kept < snoop->n;
	snoop->n = kept;
	for (int ipv6 = 0; ipv6 < 2; ipv6++)
		if (snoop->queries[ipv6] > 0) {
			snoop->queries[ipv6]--;
			query(ipv6, STEP_DELAY, now);
			unfinished = true;
		}
	snoop->step_due = unfinished ? now + SNOOP_STEP : UINT64_MAX;
}

static void
set_state(struct snoop *snoop, enum ctl_snooping state)
{
	if (snoop->state != state)
		snoop->changed = true;
	snoop->state = state;
}

uint64_t
snoop_tick(struct snoop *snoop, snoop_query *query, uint64_t now)
{
	/* Send no queries, because some routers would then stop theirs. */
	if (now < snoop->router_until) {
		set_state(snoop, CTL_SNOOPING_ROUTER);
		snoop->n = 0;
		return snoop->router_until;
	}
	if (snoop->state == CTL_SNOOPING_ROUTER ||
	    snoop->state == CTL_SNOOPING_FULL)
		snoop_probe(snoop, now);
	if (now >= snoop->periodic_due)
		query_periodically(snoop, query, now);
	if (now >= snoop->step_due)
		step(snoop, query, now);
	if (now < snoop->full_until)
		set_state(snoop, CTL_SNOOPING_FULL);
	else if (snoop->learning > 0)
		set_state(snoop, CTL_SNOOPING_LEARNING);
	else
		set_state(snoop, CTL_SNOOPING_ON);
	return MIN(snoop->periodic_due, snoop->step_due);
}
