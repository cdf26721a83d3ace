/*
 * Each lane sends from a port of its own where the network lets it, and from
 * the mesh's port elsewhere.
 */
#include "regress/lib/hosts/ipv6.h"
#include "regress/lib/hosts/lanes.h"
#include "regress/lib/test.h"

/* Drops and counts the arriving packets that match. */
static void
block(struct host *host, const char *match)
{
	net_run(host->ns,
	    "nft 'table inet block { chain c { type filter hook input "
	    "priority 0; %s counter drop; }; }'",
	    match);
}

static bool
has_blocked(struct host *host)
{
	return net_try(host->ns,
		   "nft list table inet block | grep -q 'packets [1-9]'") == 0;
}

static void
unblock(struct host *host)
{
	net_run(host->ns, "nft delete table inet block");
}

TEST(one_open_port_is_enough)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);

	block(pair.a, "iifname u0 udp dport != 6783");
	block(pair.b, "iifname u0 udp dport != 6783");
	lanes_finish(pair.net, lanes_start(&pair));
}

/* Each lane tests its port before it sends a frame from there. */
TEST(blocked_lane_port_is_never_used)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct load *load;

	block(pair.a, "udp dport 6783 udp sport != 6783");
	block(pair.b, "udp dport 6783 ct state new");
	pair_start(&pair, PAIR_MTU);
	load = load_start(pair.x, pair.y);
	NET_WAIT(has_blocked(pair.a) && has_blocked(pair.b));
	load_require_in_order(load);
	NET_WAIT(lanes_send_from(pair.a, load, LANES_SHARED));
	NET_WAIT(lanes_send_from(pair.b, load, LANES_SHARED));
	load_require_in_order(load);
	lanes_finish(pair.net, load);
}

LANES_CASES(lanes_leave_blocked_ports)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct load *load = lanes_start(&pair);

	block(pair.a, "udp dport 6783 udp sport != 6783");
	block(pair.b, "udp sport 61009");
	NET_WAIT(lanes_send_from(pair.a, load, "6783 61008 61010"));
	lanes_require(pair.b, load, LANES_SHARED);
	unblock(pair.a);
	unblock(pair.b);
	lanes_require_pair(&pair, load);
	ATF_CHECK_EQ(0, host_counter(pair.a, "mesh.terminations"));
	lanes_finish(pair.net, load);
}

/*
 * The link that one lane's port leads to drops large packets, even if they are
 * only one byte too large. Other lanes, whose packets just fit, keep their
 * port.
 */
TEST(lane_on_narrow_link_changes_port)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct load *load;

	/* A veth passes joined packets on whole. */
	host_option(pair.a, "offload-udp-send", "no");
	load = lanes_start(&pair);
	block(pair.b, "udp sport 61009 meta length >= 1500");
	NET_WAIT(lanes_send_from(pair.a, load, "6783 61008 61010"));
	unblock(pair.b);
	lanes_require(pair.a, load, LANES_FOUR);
	ATF_CHECK_EQ(0, host_counter(pair.b, "overlay.drop.short_frame"));
	ATF_CHECK_EQ(0, host_counter(pair.b, "overlay.drop.bad_special"));
	lanes_finish(pair.net, load);
}

TEST(lane_skips_port_in_use)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct pod program = {.net = pair.net, .ns = pair.a->ns};
	struct load *load;

	traffic_udp(&program, 61009);
	pair_start(&pair, PAIR_MTU);
	load = load_start(pair.x, pair.y);
	lanes_require(pair.a, load, "6783 61008 61010 61025");
	lanes_finish(pair.net, load);
}

TEST(lanes_work_over_ipv6)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);

	host_ipv6(pair.a, true);
	host_ipv6(pair.b, true);
	pair.b->npeers = 0;
	host_peer(pair.b, "[fd77::1]");
	lanes_finish(pair.net, lanes_start(&pair));
}

/* Of so many lanes, the flows can miss a few by chance. */
TEST(sixteen_lanes_use_own_ports)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct load *load;

	host_option(pair.b, "workers", "16");
	pair_start(&pair, PAIR_MTU);
	load = load_start(pair.x, pair.y);
	NET_WAIT(
	    net_try(pair.b->ns,
		"[ $(nft list set inet lanes ports | grep -oE '610[01][0-9]' | "
		"wc -l) -ge 12 ]") == 0);
	lanes_require(pair.a, load, LANES_FOUR);
	lanes_finish(pair.net, load);
}

/*
 * Host b routes only the packets from its lanes' ports into the overlay. None
 * of them may come out at host a, because the next one could circle.
 */
TEST(lane_packets_do_not_enter_overlay)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct load *load;

	host_option(pair.a, "expose", "10.40.0.1/24");
	host_option(pair.b, "expose", "10.40.0.2/24");
	load = lanes_start(&pair);
	NET_WAIT(
	    net_try(pair.b->ns, "ping -qc1 -W1 10.40.0.1 >/dev/null") == 0);
	block(pair.a, "iifname weave udp dport 6783");
	net_run(pair.b->ns,
	    "ip route add %s via 10.40.0.1 table 7 && "
	    "ip rule add ipproto udp sport 61000-61100 lookup 7",
	    pair.a->address);
	NET_WAIT(host_counter(pair.b, "overlay.drop.local_mesh") > 0);
	net_run(pair.b->ns, "ip rule delete lookup 7");
	lanes_require_pair(&pair, load);
	ATF_CHECK(!has_blocked(pair.a));
	lanes_finish(pair.net, load);
}
