/*
 * The parent's own files, without children. The test plays these, and sets the
 * configuration.
 */
#ifndef UNIT_PARENT_PARENT_FIXTURE_H
#define UNIT_PARENT_PARENT_FIXTURE_H

#include "regress/unit/spy_fixture.h"
#include "weaved/parent/parent_internal.h"

/* stands for an object whose functions are all replaced */
#define OPAQUE ((void *)&conf)

static char state_directory[] = "state";
static struct conf conf = {
    .set.bridge = "weave", .state_directory = state_directory};
static struct message sent[IMSG_TYPE_MAX];

SPY(spawn_protocol_error, struct spawn *spawn);
SPY_AS(struct pipe *, spawn_pipe, OPAQUE, NULL, struct spawn *spawn);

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

#endif
