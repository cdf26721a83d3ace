/*
 * The parent's own files, without children. The test plays these, and sets the
 * configuration.
 */
#ifndef UNIT_PARENT_PARENT_FIXTURE_H
#define UNIT_PARENT_PARENT_FIXTURE_H

#include <sodium.h>

#include "regress/unit/parent/children_fixture.h"

static char state_directory[] = "state";
static struct conf conf = {
    .set.bridge = "weave", .state_directory = state_directory};

TEST_SETUP()
{
	parent.conf = &conf;
	TAILQ_INIT(&parent.targets);
	log_init(log_keep, NULL);
	start_children();
}

static inline void
open_state(void)
{
	char error[CONF_ERROR_MAX];

	ATF_REQUIRE(sodium_init() != -1);
	parent.state = state_open(state_directory, error);
	ATF_REQUIRE_MSG(parent.state != NULL, "%s", error);
	ATF_REQUIRE((parent.base = event_base_new()) != NULL);
}

#endif
