/* A dialer under a fake clock, whose dials and look-ups are only recorded. */
#ifndef UNIT_ENGINE_MESH_DIALER_DIALER_FIXTURE_H
#define UNIT_ENGINE_MESH_DIALER_DIALER_FIXTURE_H

#include <string.h>

#include <sodium.h>

#include "common/ctl_hosts.h"
#include "regress/lib/test.h"
#include "weaved/engine/mesh/dialer/dialer.h"

#define PORT 6783

static struct {
	unsigned count;
	uint32_t dial;
	struct endpoint to;
	bool direct;
	unsigned lookups;
	uint32_t target;
	char host[CTL_TEXT_MAX];
} seen;

static struct dialer *dialer;
static struct dialer_view view;
static uint64_t now;

static void
op_dial(void *arg, uint32_t dial, struct endpoint to, bool direct)
{
	seen.count++;
	seen.dial = dial;
	seen.to = to;
	seen.direct = direct;
}

static void
op_resolve(void *arg, uint32_t target, const char *host)
{
	seen.lookups++;
	seen.target = target;
	strlcpy(seen.host, host, sizeof(seen.host));
}

static const struct reason ended = {CAUSE_CLOSED, ""};
static void
op_full(void *arg, uint64_t at)
{
}

static const struct dialer_ops ops = {op_dial, op_resolve, op_full};

static void
setup(void)
{
	ATF_REQUIRE(sodium_init() != -1);
	memset(&seen, 0, sizeof(seen));
	memset(&view, 0, sizeof(view));
	view.seek = SIZE_MAX;
	now = 500000;
	dialer = dialer_new(PORT, &ops, NULL);
	ATF_REQUIRE(dialer != NULL);
}

static void
add(uint32_t target, const char *text)
{
	ATF_REQUIRE_EQ(0, dialer_target_add(dialer, target, text, now));
}

static uint64_t
run(void)
{
	return dialer_run(dialer, &view, now);
}

/* Lets time pass until the next dial, and returns how long that took. */
static uint64_t
wait_for_dial(void)
{
	uint64_t start = now, next;
	unsigned before = seen.count;

	for (;;) {
		next = run();
		if (seen.count != before)
			return now - start;
		ATF_REQUIRE(next != DIALER_NEVER);
		ATF_REQUIRE(next > now);
		now = next;
	}
}

#endif
