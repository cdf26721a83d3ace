/*
 * The health process sends the probes of the health check when netcfg asks for
 * a round, and reads the answers. It has a TAP device in the bridge, whose
 * frames pass the bridge, the firewall and the routes as a pod's do. Pods, the
 * engine and the health-target can write to that device, so netcfg does not
 * read it.
 *
 * The addresses are only lent, and a pod may get one at any time. So we never
 * answer ARP. The host learns our MAC address from each round's own request,
 * which is a unicast.
 *
 * A round has three steps. handle_round() sends the probes and marks them all
 * in result.lost. take_packet() clears a probe's bit when its answer arrives;
 * except for ARP, the answer's destination port identifies the probe. After
 * HEALTH_ROUND_MS, end_round() sends the result to netcfg.
 */
#include <sys/param.h>
#include <sys/uio.h>

#include <errno.h>
#include <net/if_arp.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/health/packets.h"
#include "weaved/ipc/health.h"
#include "weaved/privsep/child.h"

#define DISCARD_PORT 9
#define PROTOCOL_ARP 0 /* in struct health_packet, ARP has no IP protocol */
/* the source ports of the probes */
#define FIRST_PORT 32768
#define PORTS 16384

static struct {
	struct pipe *netcfg;
	struct event *tap; /* NULL until the parent has sent the device */
	struct event *deadline; /* pending during a round */
	uint64_t peer_id; /* is also the gateway's MAC address */
	/* Probe N of this round has the port own.port + N. */
	struct health_end own;
	struct imsg_health_result result;
} health;

static dispatch_handler handle_round, handle_tap, handle_pipe;

static const struct dispatch_entry table[] = {
    CHILD_DISPATCH,
    DISPATCH_WITH_FD(IMSG_PIPE, struct imsg_pipe, handle_pipe),
    DISPATCH_FD(IMSG_HEALTH_TAP, handle_tap),
};

static const struct dispatch_entry netcfg_table[] = {
    DISPATCH(IMSG_HEALTH_ROUND, struct imsg_health_round, handle_round),
};

static void
send_packet(const struct health_packet *packet)
{
	static uint8_t frame[HEALTH_FRAME_MAX];

	/* If this fails, the probe gets no answer. */
	if (health.tap != NULL)
		(void)!writev(event_get_fd(health.tap),
		    &(struct iovec){frame, health_encode(packet, frame)}, 1);
}

/*
 * Returns the packet of a probe. Each entry of the table has the protocol, the
 * kind, the source, the destination and, for TCP, the sequence number. The
 * first lent address is ours, and the engine answers at the second one.
 */
static struct health_packet
make_probe(enum health_probe probe, const struct imsg_health_round *round)
{
	const struct settings *set = child_settings();
	const uint32_t engine_addr = round->spare.addrs[1];
	const struct health_end own = {health.own.mac, health.own.addr,
	    (uint16_t)(health.own.port + probe)};
	const struct health_end engine = {
	    ctl_daemon_mac(health.peer_id), engine_addr, CTL_PING_PORT};
	const struct health_end host = {
	    health.peer_id, round->gateway, DISCARD_PORT};
	const struct health_packet probes[HEALTH_PROBES] = {
	    [PROBE_TCP] = {IPPROTO_TCP, TH_SYN, own, engine, own.port},
	    [PROBE_TCP6] = {IPPROTO_TCP, TH_SYN, own, engine, own.port,
		.ipv6 = {ip6_embed(&set->ip6map, own.addr, 32),
		    ip6_embed(&set->ip6map, engine_addr, 32)}},
	    [PROBE_UDP] = {IPPROTO_UDP, 0, own, engine,
		.size = MIN(round->mtu, HEALTH_IP_MAX)},
	    [PROBE_SOURCE] = {IPPROTO_UDP, 0, own,
		{own.mac, engine_addr, own.port}},
	    [PROBE_ARP] = {PROTOCOL_ARP, ARPOP_REQUEST, own, host},
	    [PROBE_HOST_PING] = {IPPROTO_ICMP, ICMP_ECHO, own, host},
	    [PROBE_HOST_TCP] = {IPPROTO_TCP, TH_SYN, own, host, own.port},
	    [PROBE_DNS] = {IPPROTO_UDP, 0, own,
		{host.mac, ipaddr_ipv4(set->dns.addr), set->dns.port}},
	    [PROBE_TARGET] = {IPPROTO_TCP, TH_SYN, own,
		{host.mac, ipaddr_ipv4(set->health_target.addr),
		    set->health_target.port},
		own.port},
	};

	return probes[probe];
}

static void
handle_round(void *arg, struct imsg *imsg)
{
	const struct imsg_health_round *round = imsg->data;

	/* New ports, so that conntrack does not know the packets. */
	health.own.port =
	    (uint16_t)(FIRST_PORT + (health.own.port + HEALTH_PROBES) % PORTS);
	health.own.addr = round->spare.addrs[0];
	health.result = (struct imsg_health_result){round->probes};
	for (enum health_probe i = 0; i < HEALTH_PROBES; i++)
		if (round->probes & 1u << i) {
			const struct health_packet packet =
			    make_probe(i, round);

			send_packet(&packet);
		}
	event_after(health.deadline, HEALTH_ROUND_MS);
}

static void
end_round(evutil_socket_t fd, short what, void *arg)
{
	if (health.netcfg != NULL)
		pipe_send(health.netcfg, IMSG_HEALTH_RESULT, 0, -1,
		    &health.result, sizeof(health.result));
}

/*
 * A TCP reset answers only the probe to the host's closed port. For other
 * probes it may come from a firewall.
 */
static bool
is_awaited_answer(const struct health_packet *got, unsigned probe)
{
	if (probe >= HEALTH_PROBES || (health.result.lost & 1u << probe) == 0)
		return false;
	if (got->protocol == IPPROTO_TCP)
		return probe == PROBE_HOST_TCP || (got->kind & TH_SYN) != 0;
	if (got->protocol == IPPROTO_ICMP)
		return got->kind == ICMP_ECHOREPLY;
	if (got->protocol == PROTOCOL_ARP)
		return got->kind == ARPOP_REPLY;
	return true;
}

/*
 * Marks the probe that this packet answers as passed. PROBE_SOURCE comes back
 * to our own MAC address; if its source address has been rewritten on the way,
 * the probe stays lost, and the result has the new address.
 */
static void
take_packet(const struct health_packet *got)
{
	const unsigned probe = got->protocol == PROTOCOL_ARP
	    ? PROBE_ARP
	    : (uint16_t)(got->to.port - health.own.port);
	struct health_packet reset = {IPPROTO_TCP, TH_RST, health.own,
	    {health.peer_id, got->from.addr, got->from.port}, got->seq};

	if (!is_awaited_answer(got, probe))
		return;
	if (probe == PROBE_SOURCE && got->from.addr != health.own.addr) {
		health.result.source = got->from.addr;
		return;
	}
	health.result.lost &= ~(1u << probe);
	/* Do not leave a half-open connection at the server. */
	reset.from.port = got->to.port;
	if (got->protocol == IPPROTO_TCP && got->kind == (TH_SYN | TH_ACK))
		send_packet(&reset);
}

static void
close_tap(void)
{
	int fd;

	if (health.tap == NULL)
		return;
	fd = event_get_fd(health.tap);
	event_free(health.tap);
	close(fd);
	health.tap = NULL;
}

static void
receive(evutil_socket_t fd, short what, void *arg)
{
	uint8_t frame[80]; /* the kernel cuts longer frames */
	struct health_packet packet;
	ssize_t len = read(fd, frame, sizeof(frame));

	if (len == -1 && errno != EAGAIN)
		close_tap(); /* the device has been removed */
	if (len > 0 && evtimer_pending(health.deadline, NULL) &&
	    health_decode(frame, MIN((size_t)len, sizeof(frame)), &packet))
		take_packet(&packet);
}

static void
handle_tap(void *arg, struct imsg *imsg)
{
	close_tap();
	health.tap =
	    watch_new(child_base(), imsg_take_fd(imsg), EV_READ, receive, NULL);
}

/*
 * This process cannot report a protocol error to the parent, so it exits. The
 * parent gives its successor a new pipe.
 */
static void
netcfg_ended(void *arg, enum pipe_end end)
{
	if (end == PIPE_BROKEN)
		fatalx("the netcfg process %s", pipe_fault());
	pipe_free(health.netcfg);
	health.netcfg = NULL;
}

static void
handle_pipe(void *arg, struct imsg *imsg)
{
	pipe_free(health.netcfg);
	health.netcfg = pipe_new(child_base(), imsg_take_fd(imsg), netcfg_table,
	    sizeof(netcfg_table) / sizeof(netcfg_table[0]), netcfg_ended, NULL);
	if (health.netcfg == NULL)
		fatal("cannot use the pipe to the netcfg process");
}

static void
configure(const struct imsg_conf *conf)
{
	health.peer_id = conf->peer_id;
}

void
health_main(void)
{
	child_init(PROC_HEALTH, table, sizeof(table) / sizeof(table[0]), NULL);
	child_at_conf(configure);
	health.deadline = timer_new(child_base(), end_round, NULL);
	/* random, locally administered, unicast */
	health.own.mac = UINT64_C(0x0a68) << 32 | arc4random();
	health.own.port = (uint16_t)health.own.mac;
	child_run();
}
