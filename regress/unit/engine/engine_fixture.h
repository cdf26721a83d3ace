/*
 * The engine's own files, without a process, a mesh or an overlay. The test
 * plays the parent and control, and sets the clock.
 */
#ifndef UNIT_ENGINE_ENGINE_FIXTURE_H
#define UNIT_ENGINE_ENGINE_FIXTURE_H

#include "regress/unit/spy_fixture.h"
#include "weaved/engine/engine_internal.h"

#define SELF 0x020000000001
#define PEER 0x020000000002
#define OTHER 0x020000000003
#define LAST_ROW(type, structure) ((struct structure *)rows[type].data)

static uint64_t now = 100000;
static size_t backlog; /* messages in the pipe to control */
static uint64_t peers[2]; /* the other hosts in the mesh, or 0 */
static struct message sent[IMSG_TYPE_MAX], rows[CTL_TYPE_MAX];

SPY(engine_tick, void);
SPY_AS(uint64_t, proc_now, now, 0, void);
SPY_AS(size_t, pipe_pending, backlog, 0, const struct pipe *pipe);

FAKE(void, pipe_send, struct pipe *pipe, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len)
{
	const uint32_t *row = data;

	keep(&sent[type], id, data, len);
	if (type == IMSG_ROW)
		keep(&rows[*row], id, row + 1, len - sizeof(*row));
}

FAKE(void, child_send, uint32_t type, uint32_t id, const void *data, size_t len)
{
	keep(&sent[type], id, data, len);
}

FAKE(bool, mesh_peer_known, const struct mesh *mesh, uint64_t peer)
{
	return peer == peers[0] || peer == peers[1];
}

FAKE(void, path_print_nickname, const struct paths *paths, uint64_t peer,
    char *out, size_t size)
{
	strlcpy(out, "nick", size);
}

TEST_SETUP()
{
	static uint64_t opaque[4096];

	engine.mesh = (struct mesh *)opaque;
	engine.overlay = (struct overlay *)opaque;
	engine.control = (struct pipe *)opaque;
	engine.rows = evbuffer_new();
	engine.conf.name = SELF;
	engine.tcp_fd = 0;
	log_init(log_keep, NULL);
}

/* Gives the text to a function that loads a file of the parent. */
static inline void
load(void (*loader)(struct evbuffer *), const char *text)
{
	static struct evbuffer *file;

	if (file == NULL)
		file = evbuffer_new();
	evbuffer_drain(file, evbuffer_get_length(file));
	evbuffer_add(file, text, strlen(text));
	loader(file);
}

#endif
