/*
 * Changes of passwords and keys whose results a test needs. No thread for the
 * disk runs, so each result comes before the call returns.
 */
#ifndef UNIT_PARENT_KEYS_RESULTS_FIXTURE_H
#define UNIT_PARENT_KEYS_RESULTS_FIXTURE_H

#include "weaved/parent/keys/hosts_forget.h"
#include "weaved/parent/keys/passwords.h"
#include "weaved/parent/trust/known_hosts.h"

static struct reason *result_wanted;

static inline void
keep_result(const struct reason *why)
{
	*result_wanted = *why;
	result_wanted = NULL;
}

static inline bool
reloads(
    struct passwords_read *read, const struct conf *next, struct reason *why)
{
	result_wanted = why;
	passwords_reload(read, next, keep_result);
	return result_wanted == NULL && why->cause == CAUSE_NONE;
}

static inline bool
takes_step(enum password_kind kind, enum ctl_rotate_action action,
    const struct password *password, bool generated, struct reason *why)
{
	result_wanted = why;
	passwords_change(kind, action, password, generated, keep_result);
	return result_wanted == NULL && why->cause == CAUSE_NONE;
}

static inline void
keep_left(void *wanted, uint32_t left)
{
	*(uint32_t *)wanted = left;
}

static inline uint32_t
left_by_removal(uint64_t peer_id, bool verified)
{
	uint32_t left = UINT32_MAX;

	hosts_forget_removed(peer_id, verified, keep_left, &left);
	return left;
}

#endif
