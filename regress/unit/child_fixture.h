/* Settings and findings of a child whose layers run without a process. */
#ifndef UNIT_CHILD_FIXTURE_H
#define UNIT_CHILD_FIXTURE_H

#include "common/finding.h"
#include "regress/lib/causes.h"
#include "regress/lib/test.h"
#include "weaved/privsep/child.h"

#define POD(n) (0x0a200000u + (n))

static struct settings settings = {.ipalloc_range = {POD(0), 12}};

FAKE(const struct settings *, child_settings, void)
{
	return &settings;
}

static inline void
set_ipv6_prefix(const char *prefix)
{
	settings.ip6map.range_addr = settings.ipalloc_range.addr;
	settings.ip6map.range_len = settings.ipalloc_range.len;
	ATF_REQUIRE(ipnet_parse(prefix, &settings.ip6map.prefix));
}

static inline void
keep_finding(void *arg, const struct reason *why)
{
	struct reason *wanted = arg;

	if (why->cause == wanted->cause)
		*wanted = *why;
}

/* Returns the details of the current finding with this cause, or "". */
static inline const char *
finding_detail(uint32_t cause)
{
	static struct reason wanted;

	wanted = (struct reason){.cause = cause};
	finding_each(keep_finding, &wanted);
	return details_of(&wanted);
}

#endif
