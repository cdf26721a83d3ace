/*
 * One connection that we have dialled, and whose UDP works, without a mesh. The
 * test sets its state, and plays the overlay and the peer.
 */
#ifndef UNIT_ENGINE_MESH_PATHS_PATHS_FIXTURE_H
#define UNIT_ENGINE_MESH_PATHS_PATHS_FIXTURE_H

#include "regress/unit/spy_fixture.h"
#include "weaved/engine/mesh/paths/paths.h"

#define PEER 2
#define PORT 6783
#define AT(addr) ((struct endpoint){IPADDR4(addr), PORT})
#define OURS 0xc0000201
#define THEIRS 0xc6336402
#define OUR_NAT 0xcb007101
#define THEIR_NAT 0xcb007102

static uint64_t now = 1000000, next_hop = PEER;
static struct estimates measured;
static struct path path;
static struct paths paths;
static struct connection *const conn = &path.conn;
static struct punch *const punch = &path.punch;
/* The checks that were sent since the test has last set "nchecks" to 0. */
static struct {
	struct punch_pair pair;
	int number;
} checks[64];
static size_t nchecks;

SPY_AS(struct connection *, connection_find, id == conn->id ? conn : NULL, NULL,
    const struct connection_tree *tree, uint32_t id);

static inline void
op_wake(struct mesh *mesh)
{
	spy_record("wake");
}

static inline void
op_changed(void *mesh, struct connection *changed)
{
}

static inline void
op_stalled(void *mesh)
{
	spy_record("stalled");
}

static inline uint64_t
op_next_hop(const struct mesh *mesh, uint64_t peer)
{
	return next_hop;
}

static inline void
op_send_parent(void *arg, uint32_t type, const void *data, size_t len)
{
	spy_record("dial");
}

static inline bool
op_measure(struct overlay *overlay, uint32_t id, struct estimates *estimates,
    uint64_t at)
{
	*estimates = measured;
	return spy_record("measure");
}

static inline void
op_test(struct overlay *overlay, uint32_t id, uint64_t at)
{
}

static inline void
op_punch(struct overlay *overlay, uint32_t id, struct ipaddr local,
    struct endpoint to, uint8_t ttl, int number, uint64_t at)
{
	ATF_REQUIRE(nchecks < sizeof(checks) / sizeof(*checks));
	checks[nchecks].pair = (struct punch_pair){local, to};
	checks[nchecks++].number = number;
}

static inline void
op_use_path(struct overlay *overlay, uint32_t id, struct ipaddr local,
    struct endpoint to, uint64_t at)
{
	spy_record("use_path");
}

static inline void
op_forget_path(struct overlay *overlay, uint32_t id, uint64_t at)
{
	spy_record("forget_path");
}

static inline void
setup(void)
{
	static const struct paths_calls mesh_calls = {op_wake, op_changed,
	    .stalled = op_stalled, .next_hop = op_next_hop};
	static const struct mesh_ops ops = {
	    .services.send_parent = op_send_parent,
	    .overlay_measure = op_measure,
	    .overlay_test = op_test,
	    .overlay_punch = op_punch,
	    .overlay_use_path = op_use_path,
	    .overlay_forget_path = op_forget_path};
	static const struct mesh_conf conf = {
	    1, .port = PORT, .encrypted = true, .discovery = true};
	static struct neighbour_tree neighbours;

	log_init(log_keep, NULL);
	paths = (struct paths){&mesh_calls, .ops = &ops, .conf = &conf,
	    .neighbours = &neighbours, .offer.own = {1, {AT(OURS)}}};
	TAILQ_INIT(&paths.failovers.list);
	path = (struct path){{.id = 1,
				 .outbound = true,
				 .local = AT(OURS),
				 .remote = AT(THEIRS),
				 .features.name = PEER,
				 .added = true,
				 .overlay_up = true,
				 .established = true},
	    &paths, .has_fallback = true, .sends_addresses = true,
	    .addresses = {1, {AT(THEIRS)}}};
	measured = (struct estimates){
	    .local = conn->local.addr, .remote = conn->remote};
	nchecks = 0;
}

#endif
