/*
 * Up to a thousand hosts in one process, under one fake clock. Each has a real
 * mesh layer. Fakes stand in for the network (streams.h), the overlay, and the
 * parent's cryptography; the limits of the parent are the real ones. There are
 * no packets and there is no IPAM.
 *
 * As in the engine, mesh_tick() is called each time a connection has read or
 * written data, and each time the parent has answered. All data take 1 ms to
 * arrive, and answers do, too, if sim.delay is 0.
 */
#ifndef LIB_FAKES_SIMULATOR_H
#define LIB_FAKES_SIMULATOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "regress/lib/fakes/streams.h"
#include "weaved/engine/mesh/mesh.h"
#include "weaved/parent/exchange/handles.h"

#define SIM_TARGETS_MAX 8
#define SIM_NET UINT32_C(0x0a000000) /* host N has address 10.0.0.0 + N */

struct sim_task;
TAILQ_HEAD(sim_tasks, sim_task);

struct sim_host {
	struct stream_owner streams; /* must come first, see host_wake() */
	struct sim *sim;
	struct mesh *mesh; /* NULL if the host is down */
	struct mesh_conf conf;
	uint32_t addr;
	uint32_t targets[SIM_TARGETS_MAX]; /* indexes of hosts */
	size_t ntargets;

	struct handles handles; /* key exchanges, as in the parent */
	struct sim_tasks tasks; /* requests to the parent, in order of time */
	uint32_t last_session;
	uint64_t dial_window;
	uint32_t dial_starts; /* dials since the time "dial_window" */
	uint32_t dials; /* dials that are not finished */

	uint64_t due; /* when the host has something to do */
	size_t pos; /* index in the heap of struct sim */
	uint64_t cpu; /* processor time, ns */
	uint64_t ticks; /* calls of mesh_tick() */
	uint32_t up; /* neighbours */
};

struct sim {
	uint64_t now; /* ms */
	struct sim_host *hosts;
	size_t count;
	/* all hosts, as a heap: heap[0] has the earliest time "due" */
	struct sim_host **heap;
	size_t from, to; /* hosts between which we last found no route */
	uint64_t delay; /* how much later each parent answers, ms */
};

/*
 * Makes the hosts, but does not start them. Only one simulation can exist at a
 * time. The same seed gives the same events.
 */
void sim_init(struct sim *sim, size_t hosts, uint64_t seed);
void sim_free(struct sim *sim);
/* Returns a number below "bound" that depends on the seed. */
size_t sim_random(struct sim *sim, size_t bound);
/* Makes the host dial the host "to". Call this before sim_start(). */
void sim_target(struct sim *sim, size_t host, size_t to);
void sim_start(struct sim *sim, size_t host);
void sim_stop(struct sim *sim, size_t host);
void sim_run(struct sim *sim, uint64_t ms);
/*
 * Divides the hosts: those before the host "first" no longer reach the others.
 * After sim_divide(sim, 0), all reach each other again.
 */
void sim_divide(struct sim *sim, size_t first);

/*
 * Returns true if all hosts that run have connections to each other. If the
 * connection limit is too low for that, returns true if all have routes to each
 * other.
 */
bool sim_is_formed(struct sim *sim);
/*
 * Returns the number of connections on the way from one host to another, or 0
 * if there is no way.
 */
size_t sim_hops(const struct sim *sim, size_t from, size_t to);

/* What each host has done since sim_reset(), on average. */
struct sim_cost {
	double cpu; /* processor time, ms */
	double ticks; /* calls of mesh_tick() */
	double messages; /* sent */
	double bytes; /* sent */
	double neighbours; /* now */
	double most; /* processor time of the busiest host, ms */
};

/* Sets the counters of all hosts to 0. */
void sim_reset(struct sim *sim);
/*
 * Returns the average cost of the hosts with an index below "first". Leaves out
 * hosts that are stopped.
 */
struct sim_cost sim_cost(const struct sim *sim, size_t first);

#endif
