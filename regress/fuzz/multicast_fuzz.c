/*
 * The life of a host that snoops: frames from pods and peers, announcements,
 * and the time between them (steps.h). Its table stays sorted, its timer never
 * spins, peers read its announcement as it was meant, and after a long silence
 * it has no group left.
 */
#include "regress/fuzz/steps.h"
#include "weaved/engine/multicast/listeners.h"

#define UID 1 /* of every peer's process */
#define PEERS 4
#define SILENCE (SNOOP_ROUTER_TIME + 3 * SNOOP_INTERVAL) /* ms */

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

enum kind {
	FRAME_OF_POD,
	FRAME_OF_PEER,
	WAIT, /* two bytes: hundredths of a second */
	PROBE,
	FILL, /* one byte: how many places in the table stay free */
	ANNOUNCEMENT, /* this kind and the next ones, one for each peer */
	KINDS = ANNOUNCEMENT + PEERS
};

static struct snoop snoop;
static struct listeners listeners;
static uint64_t now, due;

static void
query(bool ipv6, uint32_t delay, uint64_t at)
{
	require(at == now && now >= snoop.router_until);
}

static uint64_t
uid_of(uint64_t peer)
{
	return UID;
}

static void
tick(void)
{
	due = snoop_tick(&snoop, query, now);
	require(due > now);
}

static void
pass_time(uint64_t ms)
{
	const uint64_t end = now + ms;

	while (due <= end) {
		now = due;
		tick();
	}
	now = end;
	listeners_sweep(&listeners, uid_of, now);
}

/* Data for a group always passes. */
static void
take_frame(const struct step *step)
{
	struct frame frame = {step->data, step->len};
	struct ipaddr group;

	frame_decode(&frame);
	if (!snoop_frame(&snoop, &frame, step->kind == FRAME_OF_POD, now))
		require(!igmp_data_group(&frame, &group));
}

/* The fuzzer would hardly find a thousand different reports by itself. */
static void
fill(const struct step *step)
{
	uint8_t unused;

	step_fill(step, &unused, sizeof(unused));
	snoop.n = SNOOP_GROUPS_MAX - unused;
	for (uint32_t i = 0; i < snoop.n; i++)
		snoop.groups[i] =
		    (struct snoop_group){ipaddr_from_ipv4(0xef000000 + 2 * i)};
}

static void
take_announcement(const struct step *step)
{
	const struct listener *entry = listeners_receive(&listeners,
	    step->kind - ANNOUNCEMENT, UID, step->data, step->len, now);

	if (entry == NULL)
		return;
	for (size_t i = 0; i < entry->ngroups; i++)
		require(
		    listeners_want(&listeners, entry->peer, entry->groups[i]));
	if (entry->knows_router)
		snoop_router_rumour(&snoop, now);
}

static void
take(const struct step *step)
{
	uint16_t hundredths;

	switch (step->kind) {
	case FRAME_OF_POD:
	case FRAME_OF_PEER:
		take_frame(step);
		break;
	case WAIT:
		step_fill(step, &hundredths, sizeof(hundredths));
		pass_time(UINT64_C(10) * be16toh(hundredths));
		break;
	case PROBE:
		snoop_probe(&snoop, now);
		break;
	case FILL:
		fill(step);
		break;
	default:
		take_announcement(step);
	}
	tick();
}

/* A peer would take a table that is not sorted for "snooping is off". */
static void
check_own_announcement(void)
{
	static uint8_t data[LISTENERS_MESSAGE_MAX];
	const struct listener *entry = listeners_receive(&listeners, PEERS, UID,
	    data, listeners_encode(data, &snoop, UID, 1, now), now);

	require(entry != NULL && entry->state == snoop.state);
	for (size_t i = 0; i < snoop.n; i++)
		require(ipaddr_is_wide_group(snoop.groups[i].addr) &&
		    listeners_want(&listeners, PEERS, snoop.groups[i].addr));
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	now = 1;
	snoop_start(&snoop, now);
	tick();
	steps_run(data, len, KINDS, take);
	check_own_announcement();
	pass_time(SILENCE);
	require(
	    snoop.state == CTL_SNOOPING_ON && snoop.n == 0 && listeners.n == 0);
	return 0;
}
