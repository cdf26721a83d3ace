#include <string.h>

#include "weaved/engine/mesh/admit.h"

static size_t set_of(const struct admit *, struct ipaddr);
static struct admit_source *source_find(struct admit *, struct ipaddr);
static uint64_t tried_by(const struct admit_source *, uint64_t);

void
admit_init(struct admit *admit, uint64_t seed)
{
	memset(admit, 0, sizeof(*admit));
	admit->seed = seed;
}

static size_t
set_of(const struct admit *admit, struct ipaddr addr)
{
	return ipaddr_hash(addr, admit->seed) % ADMIT_SETS;
}

/*
 * Returns the entry of addr. If there is none, makes one. It replaces the entry
 * that has been idle for the longest time in the set to which addr belongs.
 */
static struct admit_source *
source_find(struct admit *admit, struct ipaddr addr)
{
	struct admit_source *set, *oldest;

	set = admit->sources[set_of(admit, addr)];
	oldest = &set[0];
	for (size_t i = 0; i < ADMIT_WAYS; i++) {
		if (ipaddr_equal(set[i].addr, addr))
			return &set[i];
		if (set[i].busy < oldest->busy)
			oldest = &set[i];
	}
	memset(oldest, 0, sizeof(*oldest));
	oldest->addr = addr;
	return oldest;
}

static uint64_t
tried_by(const struct admit_source *source, uint64_t now)
{
	uint64_t halvings = (now - source->at) / ADMIT_HALF;

	return halvings < 64 ? source->tried >> halvings : 0;
}

uint64_t
admit_tried(const struct admit *admit, struct ipaddr addr, uint64_t now)
{
	const struct admit_source *set = admit->sources[set_of(admit, addr)];

	for (size_t i = 0; i < ADMIT_WAYS; i++)
		if (ipaddr_equal(set[i].addr, addr))
			return tried_by(&set[i], now);
	return 0;
}

bool
admit_allow(struct admit *admit, struct ipaddr addr, uint64_t now)
{
	struct admit_source *source = source_find(admit, addr);

	if (now - source->at >= ADMIT_HALF) {
		source->tried = tried_by(source, now);
		source->at = now;
	}
	source->tried++;
	if (source->busy < now)
		source->busy = now;
	if (source->busy - now > (ADMIT_BURST - 1) * ADMIT_INTERVAL)
		return false;
	source->busy += ADMIT_INTERVAL;
	return true;
}

void
admit_befriend(struct admit *admit, struct ipaddr addr, uint64_t now)
{
	struct admit_friend *oldest = admit->friends;

	for (size_t i = 0; i < ADMIT_FRIENDS; i++) {
		if (ipaddr_equal(admit->friends[i].addr, addr)) {
			oldest = &admit->friends[i];
			break;
		}
		if (admit->friends[i].seen < oldest->seen)
			oldest = &admit->friends[i];
	}
	oldest->addr = addr;
	oldest->seen = now;
}

bool
admit_is_friend(const struct admit *admit, struct ipaddr addr, uint64_t now)
{
	for (size_t i = 0; i < ADMIT_FRIENDS; i++)
		if (ipaddr_equal(admit->friends[i].addr, addr))
			return now - admit->friends[i].seen <= ADMIT_FRIEND;
	return false;
}
