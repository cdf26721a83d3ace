/*
 * The overlay layer of the engine. It forwards Ethernet frames between the TAP
 * device and the neighbours: forwarding rules (protocol-weave.md 9), the
 * search for overlays that both ends support (3.1) and the sleeve overlay (7).
 *
 * Like the mesh, it uses neither the event loop nor other processes: its owner
 * passes in descriptors, readiness and time (milliseconds, CLOCK_MONOTONIC).
 * Nothing is allocated or logged per packet.
 *
 * Frames pass through one or more lanes, which may run in threads of their own
 * (workers.h). The functions overlay_*() need the lock (weaved/privsep/lock.h),
 * and are for the thread of lane 0.
 */
#ifndef ENGINE_OVERLAY_OVERLAY_H
#define ENGINE_OVERLAY_OVERLAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "common/addr.h"
#include "common/ctl.h"
#include "common/ip6map.h"
#include "weaved/engine/frame/frame.h"
#include "weaved/engine/mesh/mesh.h"
#include "weaved/engine/overlay/fastdp.h"
#include "weaved/ipc/lanes.h"
#include "weaved/ipc/ranges.h"

struct lane;
struct overlay;

struct overlay_conf {
	uint64_t peer_id; /* this host's peer ID */
	uint16_t port; /* port of the UDP sockets */
	uint32_t mtu; /* MTU of the bridge and the pods */
	uint32_t offloads; /* OFFLOAD_* flags that the descriptors support */
	/*
	 * use the fast path also on encrypted connections to other hosts with
	 * weaved, not only to routers of Weave Net
	 */
	bool fast_always;
	unsigned threads; /* number of lanes besides lane 0 */
	/* give this host's unicast frames only to their receiver to read */
	bool sealed_only;
	/*
	 * "sealed-only: yes": make no exception for peers in trusted-subnets,
	 * and flood no unicast frame of other hosts either
	 */
	bool sealed_strictly;
	struct ip6map ip6map;
	bool ranged; /* see overlay_set_ranges(); needs sealed_only */
	uint8_t host_key[CTL_HOST_KEY_LEN]; /* this host's public key */
	struct paths *paths; /* for the functions of overlay_ops that take it */
};

/*
 * The argument "mesh" of the functions is the one given to overlay_new(). Any
 * lane may call them, and holds the lock for all except yield().
 */
struct overlay_ops {
	/*
	 * What the overlay reports to the mesh layer: see mesh_overlay_send(),
	 * mesh_overlay_established(), mesh_overlay_set_suspicion(),
	 * mesh_overlay_probe() and mesh_overlay_failed().
	 */
	void (*control)(struct mesh *mesh, uint32_t conn, uint8_t tag,
	    const uint8_t *body, size_t len, uint64_t now);
	void (*established)(struct mesh *mesh, uint32_t conn, uint64_t now);
	void (*suspect)(
	    struct mesh *mesh, uint32_t conn, enum cause cause, uint64_t now);
	bool (*silent)(
	    struct mesh *mesh, uint32_t conn, uint64_t *reached, uint64_t now);
	void (*failed)(
	    struct mesh *mesh, uint32_t conn, enum cause cause, uint64_t now);
	/*
	 * Lookups in the mesh: see mesh_peer_known(), mesh_next_hop() and
	 * mesh_broadcast_hops().
	 */
	bool (*peer_known)(const struct mesh *mesh, uint64_t peer);
	uint64_t (*next_hop)(const struct mesh *mesh, uint64_t peer);
	size_t (*broadcast_hops)(
	    const struct mesh *mesh, uint64_t source, const uint64_t **hops);
	/*
	 * Returns the peer that owns this IPv4 address of a pod, or
	 * PEER_ID_UNKNOWN. May be NULL.
	 */
	uint64_t (*address_owner)(uint32_t addr);
	/* See forward.recv_arp. May be NULL. */
	void (*arp)(uint32_t addr, uint64_t mac, uint64_t peer, bool answer);
	/*
	 * Multicast snooping; each may be NULL. snoop() sees each frame to a
	 * group, and returns false if it must not pass between bridge and mesh.
	 * wanted() returns false if the peer frame->last does not need this
	 * broadcast, nor, if it "relays", any peer behind it. moved_here() is
	 * called when a MAC address of another host appears on our bridge.
	 */
	bool (*snoop)(const struct frame *frame, uint64_t now);
	bool (*wanted)(const struct frame *frame, bool relays);
	void (*moved_here)(uint64_t now);
	/* See mesh_own_packet(). May be NULL. */
	bool (*own_packet)(struct mesh *mesh, bool tcp, struct endpoint from,
	    struct endpoint to, uint64_t now);
	/* See paths_want(), which may be NULL, and punch_may_answer(). */
	bool (*want)(struct paths *paths, uint64_t peer, uint64_t now);
	bool (*may_answer)(
	    const struct paths *paths, uint64_t peer, struct endpoint from);
	/* See paths_next_relay(). */
	uint64_t (*relay)(struct paths *paths, uint64_t peer, uint64_t after);
	/* See punch_checked() and punch_refused(). Both may be NULL. */
	void (*checked)(struct paths *paths, uint32_t conn, struct ipaddr local,
	    struct endpoint from, uint8_t number, uint64_t now);
	void (*refused)(struct paths *paths, struct endpoint to, uint64_t now);
	/* See clock_us(). If it is NULL, RTTs are whole ms. */
	uint64_t (*clock)(clockid_t clock);
	/* See mesh_overlay_paused(). */
	bool (*paused)(const struct mesh *mesh, uint32_t conn);
	/* See mesh_trusts(). */
	bool (*trusts)(const struct mesh *mesh, struct ipaddr addr);
	/*
	 * For the fast path: see mesh_short_id(), mesh_short_id_owner() and
	 * mesh_routes_version().
	 */
	uint32_t (*short_id)(const struct mesh *mesh, uint64_t peer);
	uint64_t (*short_id_owner)(const struct mesh *mesh, uint16_t short_id);
	uint64_t (*routes_version)(const struct mesh *mesh);
	/*
	 * Sends a request to the parent, which sets up ESP for the fast path
	 * (parent/exchange/esp_peers.h). Its answers go to
	 * overlay_handle_parent().
	 */
	void (*send_parent)(
	    void *mesh, uint32_t type, const void *data, size_t len);
	/* See mesh_reauth(). Gives the connection new keys for ESP, too. */
	void (*reauth)(struct mesh *mesh, uint32_t conn, uint64_t now);
	/*
	 * If "on" is true, the descriptor can take no more packets now. Watch
	 * it, and call lane_udp_writable() when it can take packets again.
	 * If "on" is false, stop watching it, because no packet waits for it.
	 */
	void (*watch_write)(struct mesh *mesh, int fd, bool on);
	/*
	 * Called after many frames were written to the TAP. This function must
	 * yield the processor, so that receivers on the same processor run
	 * before their socket buffers overflow.
	 */
	void (*yield)(struct mesh *mesh);
	/*
	 * Only for conf.threads: see mesh_urgent(). wake() must make this
	 * lane's thread call lane_tap_readable() soon, and that of lane 0 also
	 * mesh_tick() and overlay_tick().
	 */
	bool (*urgent)(const struct mesh *mesh);
	void (*wake)(struct mesh *mesh, unsigned lane);
};

struct overlay *overlay_new(const struct overlay_conf *conf,
    const struct overlay_ops *ops, struct mesh *mesh, uint64_t now);
void overlay_free(struct overlay *overlay);

struct lane *overlay_lane(struct overlay *overlay, unsigned number);
/*
 * Hands over a descriptor before the lane runs. The lane owns it from now on.
 */
void overlay_set_fd(
    struct overlay *overlay, unsigned lane, enum lane_fd kind, int fd);
/*
 * Hands over what the fast path needs: a descriptor to be mapped as struct fast
 * (weaved/ipc/fast.h), and a TAP device without virtio headers, from which
 * we read the frames that the kernel does not forward itself. Returns false if
 * this fails. The fast path is off until overlay_use_fast() turns it on.
 */
bool overlay_set_fast(struct overlay *overlay, int table, int miss);
void overlay_use_fast(struct overlay *overlay, bool on);
/* Takes IMSG_ESP_MESSAGE or IMSG_ESP_READY. */
void overlay_handle_parent(
    struct overlay *overlay, uint32_t type, const void *data, uint64_t now);
/*
 * Sets *why to the reason why a neighbour that supports the fast path does not
 * use it. Sets why->cause to CAUSE_NONE if there is no such neighbour.
 */
void overlay_fast_problem(
    const struct overlay *overlay, struct reason *why, uint64_t now);

/* The functions behind mesh_ops.overlay_*, see mesh.h. */
enum cause overlay_prepare(
    struct overlay *overlay, uint32_t conn, const struct mesh_link *link);
void overlay_confirm(struct overlay *overlay, uint32_t conn, uint64_t now);
void overlay_recv_message(struct overlay *overlay, uint32_t conn, uint8_t tag,
    const uint8_t *body, size_t len, uint64_t now);
void overlay_stop(struct overlay *overlay, uint32_t conn);
void overlay_rekey(struct overlay *overlay, uint32_t conn,
    const uint8_t keys[2][WIRE_KEY_LEN], uint64_t now);
void overlay_switch_keys(struct overlay *overlay, uint32_t conn, uint64_t now);
void overlay_hold(struct overlay *overlay, uint32_t conn);
uint64_t overlay_volume(struct overlay *overlay, uint32_t conn);
bool overlay_key_confirmed(struct overlay *overlay, uint32_t conn);
uint64_t overlay_rx_count(struct overlay *overlay, uint32_t conn);
void overlay_describe(
    struct overlay *overlay, uint32_t conn, struct ctl_connection *row);
bool overlay_measure(struct overlay *overlay, uint32_t conn,
    struct estimates *estimates, uint64_t now);
void overlay_test_one(struct overlay *overlay, uint32_t conn, uint64_t now);
void overlay_punch(struct overlay *overlay, uint32_t conn, struct ipaddr local,
    struct endpoint to, uint8_t ttl, uint8_t number, uint64_t now);
void overlay_use_path(struct overlay *overlay, uint32_t conn,
    struct ipaddr local, struct endpoint remote, uint64_t now);
void overlay_forget_path(struct overlay *overlay, uint32_t conn, uint64_t now);
void overlay_describe_path(
    struct overlay *overlay, uint32_t conn, struct ctl_path *row);
void overlay_peers_gone(
    struct overlay *overlay, const uint64_t *peers, size_t count);

/*
 * For the setting host-ranges (conf.ranged): replaces the table of ranges, and
 * takes over table->list.
 */
void overlay_set_ranges(struct overlay *overlay, const struct ranges *table);
/*
 * Calls report() for each host that does not fit that table, and for
 * addresses whose frames were dropped lately. "addr" is 0 if no address is
 * concerned.
 */
typedef void overlay_ranges_cb(enum cause cause, uint64_t host, uint32_t addr);
void overlay_ranges_problems(
    struct overlay *overlay, overlay_ranges_cb *report, uint64_t now);

/*
 * Changes conf.mtu, also for present connections. "port_mtu" is the smallest
 * MTU of a pod on the bridge, or 0 if there is none.
 */
void overlay_set_mtu(struct overlay *overlay, uint32_t mtu, uint32_t port_mtu);
/* Returns conf.offloads without those that turned out not to work. */
uint32_t overlay_offloads(const struct overlay *overlay);
/* Returns how many frames from the TAP were dropped in full queues. */
uint64_t overlay_local_overflows(const struct overlay *overlay);

/*
 * Handle a readable or writable descriptor. Call these functions without the
 * lock. Each call does a bounded amount of work. If lane 0 has work left,
 * overlay_tick() returns the present time, so that the caller calls these
 * functions again at once. Call lane_udp_readable() also when there are entries
 * in the error queue of the socket LANE_DF, and lane_udp_errors() for those of
 * LANE_NODF. The results are the bytes read.
 */
size_t lane_udp_readable(struct lane *lane, uint64_t now);
void lane_udp_errors(struct lane *lane, int fd, uint64_t now);
void lane_udp_writable(struct lane *lane, int fd, uint64_t now);
size_t lane_tap_readable(struct lane *lane, uint64_t now);
/* Reads from the TAP device that overlay_set_fast() was given. */
void lane_miss_readable(struct lane *lane, uint64_t now);
/*
 * Writes frames that were received earlier and still wait for the TAP. Call
 * this if no new packet has arrived; otherwise lane_udp_readable() does it.
 */
void lane_deliver(struct lane *lane);

/* See forward_probe(). Call overlay_tick() afterwards. */
void overlay_probe(struct overlay *overlay, uint32_t addr, uint64_t now);
/* Likewise for forward_announce(). */
void overlay_announce(
    struct overlay *overlay, uint32_t addr, uint64_t mac, uint64_t now);

/* Writes a frame of this daemon to the bridge. */
void overlay_inject(
    struct overlay *overlay, const uint8_t *data, size_t len, uint64_t now);

/* Does what is due. Returns the latest time for the next call. */
uint64_t overlay_tick(struct overlay *overlay, uint64_t now);

/*
 * Starts a measurement towards a neighbour (bench.h). Returns CAUSE_NONE, or
 * why it cannot start. After the measurement has ended, overlay_bench_result()
 * returns true once.
 */
enum cause overlay_bench_start(struct overlay *overlay, uint64_t peer,
    uint64_t session, const struct ctl_bench *bench, uint64_t now);
void overlay_bench_cancel(struct overlay *overlay);
bool overlay_bench_result(
    struct overlay *overlay, struct ctl_bench_result *row);

/*
 * Tests now whether packets pass on all connections. overlay_tested() returns
 * true when all results are known.
 */
void overlay_test(struct overlay *overlay, uint64_t now);
bool overlay_tested(const struct overlay *overlay);
/*
 * Emits the rows for each of these flags that is set in "parts":
 * CTL_SHOW_STATUS, CTL_SHOW_MACS, CTL_SHOW_COUNTERS and CTL_SHOW_CONNECTIONS.
 */
void overlay_show(const struct overlay *overlay, uint32_t parts, mesh_emit emit,
    void *arg, uint64_t now);
/* Ends the period for which overlay_show() gives the lanes' loads. */
void overlay_update_loads(
    struct overlay *overlay, const struct imsg_lane_times *scheduler);
/* Sets "why" to a MAC address that keeps moving, or to CAUSE_NONE. */
void overlay_flap_problem(
    const struct overlay *overlay, struct reason *why, uint64_t now);

#endif
