/*
 * The parent's own files, without children. The test plays these, and sets the
 * configuration.
 */
#ifndef UNIT_PARENT_PARENT_FIXTURE_H
#define UNIT_PARENT_PARENT_FIXTURE_H

#include <sodium.h>

#include "regress/unit/process_fixture.h"
#include "weaved/parent/parent_internal.h"

/* stands for a child, or for the pipe to it */
#define OPAQUE ((void *)&conf)

static char state_directory[] = "state";
static struct conf conf = {
    .set.bridge = "weave", .state_directory = state_directory};
static struct message sent[IMSG_TYPE_MAX];

static struct message killed; /* children that have broken the protocol */
static bool children_down;

FAKE(void, spawn_protocol_error, struct spawn *spawn)
{
	killed.count++;
}

FAKE(struct pipe *, spawn_pipe, struct spawn *spawn)
{
	return children_down ? NULL : OPAQUE;
}

FAKE(void, spawn_send, struct spawn *spawn, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len)
{
	keep(&sent[type], id, data, len);
}

TEST_SETUP()
{
	parent.conf = &conf;
	TAILQ_INIT(&parent.targets);
	log_init(log_keep, NULL);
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
