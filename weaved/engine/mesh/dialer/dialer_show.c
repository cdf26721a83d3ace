/* Lists the addresses that we dial but have no connection to. */
#include <stdio.h>
#include <string.h>

#include "weaved/engine/mesh/dialer/dialer_internal.h"

static uint32_t
seconds_until(uint64_t at, uint64_t now)
{
	if (at == DIALER_NEVER)
		return CTL_NEVER;
	return at <= now ? 0 : (uint32_t)((at - now + 999) / 1000);
}

static void
show_attempt(
    const struct attempt *attempt, dialer_emit emit, void *arg, uint64_t now)
{
	struct dialer_row row = {.targeted = attempt->targeted,
	    .added = attempt->added,
	    .age = (uint32_t)((now - attempt->since) / 1000),
	    .peer = attempt->peer,
	    .expected = attempt->expected,
	    .reason = &attempt->reason};

	if (attempt->state == ATTEMPT_CONNECTED ||
	    attempt->state == ATTEMPT_SUSPENDED || attempt->identify_at != 0 ||
	    (attempt->recalled_or_invited && !attempt->wanted))
		return;
	/*
	 * Hide discovered addresses whose first dial is still to come, and
	 * those of a family that this host lacks.
	 */
	if (!attempt->targeted && !attempt->redial_pending &&
	    attempt->state == ATTEMPT_WAITING &&
	    attempt->reason.cause == CAUSE_NONE)
		return;
	if (!attempt->targeted && attempt->reason.cause == CAUSE_FAMILY)
		return;
	endpoint_format(attempt->at, row.address);
	if (attempt->state == ATTEMPT_DIALLING) {
		row.state = attempt->reason.cause == CAUSE_NONE ? CTL_CONNECTING
								: CTL_RETRYING;
	} else {
		row.state = attempt->reason.cause == CAUSE_NONE ? CTL_RETRYING
								: CTL_FAILED;
		row.retry_in = seconds_until(attempt->try_at, now);
	}
	emit(arg, &row);
}

static void
show_unresolved(const struct dialer_target *target, dialer_emit emit, void *arg,
    uint64_t now)
{
	struct reason reason;
	struct dialer_row row = {.targeted = true,
	    .added = target->added,
	    .age = (uint32_t)((now - target->since) / 1000),
	    .reason = &reason};

	reason_set(&reason, CAUSE_NONE);
	if (target->error[0] != '\0')
		reason_set(&reason, CAUSE_LOOKUP, target->error);
	strlcpy(row.address, target->text, sizeof(row.address));
	row.state = target->error[0] != '\0' ? CTL_FAILED : CTL_CONNECTING;
	row.retry_in = seconds_until(target->try_at, now);
	emit(arg, &row);
}

void
dialer_show(
    const struct dialer *dialer, dialer_emit emit, void *arg, uint64_t now)
{
	struct attempt_tree tree = dialer->attempts;
	struct attempt *attempt;
	struct dialer_target *target;

	RB_FOREACH(attempt, attempt_tree, &tree)
		show_attempt(attempt, emit, arg, now);
	TAILQ_FOREACH(target, &dialer->targets, entry) {
		if (target->naddrs == 0)
			show_unresolved(target, emit, arg, now);
	}
}
