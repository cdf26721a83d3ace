#include "weaved/engine/multicast/snoop.h"

#include <sys/param.h>

#include <string.h>

/* How long pods may take to answer a general query, ms. */
#define GENERAL_DELAY 10000
#define LEARN_DELAY 300
/*
 * Queries for learning the groups, and one step to wait for the last answers.
 * They span more than the second that Linux may take to enable the TAP's port.
 */
#define LEARN_STEPS 5

struct reading {
	struct snoop *snoop;
	uint64_t now;
};

static void start_probes(struct snoop *, struct snoop_group *, uint64_t);
static igmp_record take_record;
static void query_all(struct snoop *, snoop_query *, uint64_t);
static void probe(struct snoop *, snoop_query *, uint64_t);

void
snoop_start(struct snoop *snoop, uint64_t now)
{
	*snoop = (struct snoop){CTL_SNOOPING_LEARNING, true, LEARN_STEPS,
	    .started = now, .probe_due = UINT64_MAX};
}

/*
 * Begins to query the group. Does not hasten a round that is due later, because
 * the listeners of other groups need their time to answer.
 */
static void
start_probes(struct snoop *snoop, struct snoop_group *group, uint64_t now)
{
	if (group->probes == 0)
		group->probes = SNOOP_QUERIES + 1;
	if (snoop->probe_due == UINT64_MAX)
		snoop->probe_due = now;
}

static void
take_record(void *arg, struct ipaddr addr, bool joined)
{
	const struct reading *reading = arg;
	struct snoop *snoop = reading->snoop;
	struct snoop_group *group = snoop->groups, *end = group + snoop->n;
	bool known;

	for (size_t n = snoop->n; n > 0; n /= 2)
		if (ipaddr_compare(group[n / 2].addr, addr) < 0) {
			group += n / 2 + 1;
			n--;
		}
	known = group < end && ipaddr_equal(group->addr, addr);
	if (!joined) {
		/* Other pods may still listen. */
		if (known)
			start_probes(snoop, group, reading->now);
		return;
	}
	if (!known && snoop->n == SNOOP_GROUPS_MAX) {
		snoop->changed |= snoop->state != CTL_SNOOPING_FULL;
		snoop->full_until =
		    reading->now + (uint64_t)SNOOP_QUERIES * SNOOP_INTERVAL;
		return;
	}
	if (!known) {
		memmove(
		    group + 1, group, (size_t)(end - group) * sizeof(*group));
		snoop->n++;
		snoop->changed = true;
	}
	*group = (struct snoop_group){addr};
}

/*
 * Only routers need the reports of other hosts. Pods must not hear them,
 * because a listener with IGMPv2 or MLDv1 would then suppress its own.
 */
bool
snoop_frame(
    struct snoop *snoop, const struct frame *frame, bool local, uint64_t now)
{
	const bool learns = local && now >= snoop->router_until;
	struct reading reading = {snoop, now};

	switch (igmp_read(frame, learns ? take_record : NULL, &reading)) {
	case IGMP_REPORT:
		return now <
		    (local ? snoop->any_router_until : snoop->router_until);
	case IGMP_ROUTER:
		snoop->changed |= now >=
		    (local ? snoop->router_until : snoop->any_router_until);
		snoop->any_router_until = now + SNOOP_ROUTER_TIME;
		if (local)
			snoop->router_until = snoop->any_router_until;
		return true;
	default:
		return true;
	}
}

/* The router may be ours, and have sent its last query before we started. */
void
snoop_router_rumour(struct snoop *snoop, uint64_t now)
{
	uint64_t until = snoop->started + SNOOP_ROUTER_TIME;

	snoop->changed |= now < until && now >= snoop->router_until;
	snoop->router_until = MAX(snoop->router_until, until);
	snoop->any_router_until = MAX(snoop->any_router_until, until);
}

static void
query_all(struct snoop *snoop, snoop_query *query, uint64_t now)
{
	uint32_t delay;

	if (snoop->learning > 0)
		snoop->learning--;
	delay = snoop->learning > 0 ? LEARN_DELAY : GENERAL_DELAY;
	snoop->general_due =
	    now + (snoop->learning > 0 ? SNOOP_LEARN_PAUSE : SNOOP_INTERVAL);
	for (size_t i = 0; i < snoop->n; i++) {
		struct snoop_group *group = &snoop->groups[i];

		if (group->silent)
			start_probes(snoop, group, now);
		group->silent = true;
	}
	query(ipaddr_from_ipv4(0), delay, now);
	query((struct ipaddr){0}, delay, now);
}

static void
probe(struct snoop *snoop, snoop_query *query, uint64_t now)
{
	size_t kept = 0;

	snoop->probe_due = UINT64_MAX;
	for (size_t i = 0; i < snoop->n; i++) {
		struct snoop_group group = snoop->groups[i];

		if (group.probes > 0) {
			snoop->probe_due = now + SNOOP_PROBE_PAUSE;
			if (--group.probes == 0)
				continue;
			query(group.addr, SNOOP_PROBE_PAUSE / 2, now);
		}
		snoop->groups[kept++] = group;
	}
	snoop->changed |= kept < snoop->n;
	snoop->n = kept;
}

uint64_t
snoop_tick(struct snoop *snoop, snoop_query *query, uint64_t now)
{
	enum ctl_snooping state = CTL_SNOOPING_ON;

	/* Some queriers would lose the election to us, and fall silent. */
	if (now < snoop->router_until) {
		snoop->changed |= snoop->state != CTL_SNOOPING_ROUTER;
		snoop->state = CTL_SNOOPING_ROUTER;
		snoop->n = 0;
		return snoop->router_until;
	}
	if (snoop->state == CTL_SNOOPING_ROUTER ||
	    (snoop->state == CTL_SNOOPING_FULL && now >= snoop->full_until)) {
		snoop->learning = LEARN_STEPS;
		snoop->general_due = now;
	}
	if (now >= snoop->general_due)
		query_all(snoop, query, now);
	if (now >= snoop->probe_due)
		probe(snoop, query, now);
	if (now < snoop->full_until)
		state = CTL_SNOOPING_FULL;
	else if (snoop->learning > 0)
		state = CTL_SNOOPING_LEARNING;
	snoop->changed |= state != snoop->state;
	snoop->state = state;
	return MIN(snoop->general_due, snoop->probe_due);
}
