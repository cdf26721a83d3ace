/* Marks passwords as stolen; see stolen.h. */
#include <sodium.h>
#include <string.h>

#include "common/finding.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/trust/stolen.h"

bool stolen_in_grace;

static bool
has_mark(const struct marks *marks, const uint8_t *mark)
{
	return sodium_memcmp(marks->of[0], mark, KX3_MARK_LEN) == 0 ||
	    sodium_memcmp(marks->of[1], mark, KX3_MARK_LEN) == 0;
}

bool
stolen_accepts_any(const struct marks *marks)
{
	uint8_t mark[KX3_MARK_LEN];

	for (size_t i = 0; i < KX3_SLOTS_MAX; i++)
		if (kx3_mark(parent.kx3, i, mark) && has_mark(marks, mark))
			return true;
	return false;
}

/* An empty slot counts as stolen. */
bool
stolen_is_marked(size_t slot, const struct marks *marks)
{
	uint8_t mark[KX3_MARK_LEN];

	return !kx3_mark(parent.kx3, slot, mark) || has_mark(marks, mark) ||
	    has_mark(&known_hosts.stolen, mark);
}

/*
 * Rebuilds known_hosts.stolen from the passwords that we accept now, so the
 * marks of all others are dropped.
 */
bool
stolen_mark(const struct marks *marks)
{
	static struct finding_slot unfinished;
	struct marks stolen = {0};
	uint8_t mark[KX3_MARK_LEN];
	bool changed = false;

	for (size_t i = 0; i < KX3_SLOTS_MAX; i++) {
		bool was_marked;

		if (!kx3_mark(parent.kx3, i, mark))
			continue;
		was_marked = has_mark(&known_hosts.stolen, mark);
		if (!was_marked && !has_mark(marks, mark))
			continue;
		memcpy(stolen.of[i], mark, sizeof(mark));
		if (!was_marked)
			changed = true;
	}
	known_hosts.stolen = stolen;
	if (changed)
		known_hosts.changed = true;
	finding_set(&unfinished,
	    stolen_in_force() ? REASON(PASSWORD_STOLEN) : REASON(NONE));
	return changed;
}

bool
stolen_in_force(void)
{
	return !sodium_is_zero(
	    (const uint8_t *)&known_hosts.stolen, sizeof(known_hosts.stolen));
}
