/* The state of the parent, which its top layer fills in at the start. */
#ifndef PARENT_RESOURCES_CONTEXT_H
#define PARENT_RESOURCES_CONTEXT_H

#include <event2/event.h>

#include "weaved/parent/conf/conf.h"
#include "weaved/parent/exchange/kx2.h"
#include "weaved/parent/exchange/kx3.h"
#include "weaved/parent/resources/descriptors.h"
#include "weaved/parent/resources/dial.h"
#include "weaved/parent/resources/spawn.h"
#include "weaved/parent/resources/targets.h"
#include "weaved/parent/state/disk.h"
#include "weaved/parent/state/state.h"

struct parent {
	const struct parent_options *options;
	struct event_base *base;
	struct event *signals[4];
	struct event *stop_timer;
	struct conf *conf;
	struct kx2 *kx2;
	struct kx3 *kx3;
	struct sessions *sessions; /* sessions of protocol version 3 */
	struct state *state;
	struct connector *connector;
	struct descriptors fds;
	struct targets targets;
	struct endpoint neighbours[NEIGHBOURS_MAX];
	size_t nneighbours;
	size_t nprevious; /* neighbours of the previous daemon when it ended */
	bool had_session; /* a key exchange has succeeded */
	int supervisor; /* socket to the supervisor, or 0 if there is none */
	/*
	 * The operator removed a target, perhaps to take this host out of
	 * that peer's mesh. So parent_stop() does not save the neighbours'
	 * addresses; otherwise, the next daemon would dial them.
	 */
	bool discard_neighbours;
	/* targets that kube has removed, minus the keys that were forgotten */
	uint64_t nodes_gone;
	struct spawn *procs[PROC_MAX];
	bool learner; /* netcfg needs the learner process */
	struct spawn_conf spawn_conf;
	/* used instead of spawn_conf for netcfg, which runs as another user */
	struct spawn_conf netcfg_conf;
	uint64_t peer_id;
	bool engine_started; /* the engine has its configuration and sockets */
	bool host_ready; /* bridge and TAP have been set up */
	bool started; /* all children have been ready once */
	bool stopping;
	bool misconfigured; /* no restart helps until the operator acts */
	bool failed; /* the daemon stops because of an error */
};
extern struct parent parent;

/*
 * Answers the control process's request with this id. If the request succeeded,
 * "why" is REASON(NONE).
 */
void parent_answer_id(uint32_t id, const struct reason *why);
void parent_answer(const struct imsg *request, const struct reason *why);

#endif
