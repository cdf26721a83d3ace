/*
 * The health check. netcfg has a TAP device of its own in the bridge, whose
 * frames pass the bridge, the firewall and the routes as a pod's do. A round
 * sends these probes, none of which goes to another host of the mesh:
 *
 *    to the engine, which reflects them:  a TCP SYN in each address family,
 *                                         and a full-size datagram
 *    to our own port, by hairpin mode:    a datagram, to see its source address
 *    to the gateway:                      ARP and a ping; TCP if that failed
 *    through the gateway:                 a DNS query; a SYN to health-target
 *
 * The endpoint has the first address of the pods' subnet, and the engine the
 * last. IPAM gives neither to a pod, so all hosts can use the same two. The
 * bridge floods nothing to the port, and the ARP request is a unicast, which
 * also teaches the host our MAC address. Only the first probe uses IPv6.
 */
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/uio.h>

#include <errno.h>
#include <fcntl.h>
#include <net/if_arp.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/finding.h"
#include "common/log.h"
#include "common/net/pod.h"
#include "common/net/route_lookup.h"
#include "weaved/netcfg/bridge.h"
#include "weaved/netcfg/health/health.h"
#include "weaved/netcfg/health/packets.h"
#include "weaved/netcfg/link_cache.h"
#include "weaved/netcfg/links.h"
#include "weaved/privsep/child.h"

/* Must be included after the C library's network headers. */
#include <linux/if_tun.h>
#include <linux/netfilter.h>

#define FAILURES 3 /* failed rounds in a row that are a warning */
#define CALM_TICKS 4 /* ticks between rounds while no probe fails */
#define PORTS_MAX (POD_PORTS_MAX - 23) /* leave the last ports to pods */
#define DISCARD 9

enum probe {
	PORT, /* sends nothing, and fails if the port cannot be made */
	BRIDGE_TCP,
	BRIDGE_TCP6,
	BRIDGE_UDP,
	SOURCE,
	GATEWAY,
	GATEWAY_ARP,
	DNS,
	TARGET,
	PROBES
};

static struct {
	int fd;
	struct event *readable;
	struct imsg_conf conf;
	char name[IF_NAMESIZE];
	int bridge; /* interface index */
	int port; /* the same; 0 while the check is off */
	int error; /* why PORT has failed */
	/* Probe N of this round has the port own.port + N. */
	struct health_end own;
	struct health_end gateway;
	unsigned pause; /* ticks until the next round */
	unsigned unanswered; /* a bit for each probe of this round */
	unsigned failures[PROBES];
	uint32_t source; /* what SOURCE has arrived with, if that is not ours */
	struct reason route;
	uint64_t dns_outage_until; /* ms */
} health;

static void
send_packet(struct health_packet packet)
{
	uint8_t frame[HEALTH_FRAME_MAX];

	/* If this fails, the probe gets no answer. */
	(void)!writev(health.fd,
	    &(struct iovec){frame, health_encode(&packet, frame)}, 1);
}

/* "port" is the target's. For SOURCE that is the probe's own. */
static void
send_probe(enum probe probe, uint8_t protocol, uint64_t mac, uint32_t addr,
    uint16_t port)
{
	struct health_packet packet = {protocol,
	    protocol == IPPROTO_TCP ? TH_SYN : ICMP_ECHO, health.own,
	    {mac, addr, port}, health.own.port};
	struct reason ignored;

	packet.from.port += probe;
	if (probe == BRIDGE_UDP)
		packet.size = MIN(links_mtu(&ignored), HEALTH_IP_MAX);
	if (probe == BRIDGE_TCP6) {
		const struct ip6map *map = &health.conf.set.ip6map;

		packet.ipv6[0] = ip6_embed(map, health.own.addr, 32);
		packet.ipv6[1] = ip6_embed(map, addr, 32);
	}
	health.unanswered |= 1u << probe;
	send_packet(packet);
}

static void
take(const struct health_packet *got)
{
	const unsigned probe = (uint16_t)(got->to.port - health.own.port);
	const struct health_end own = {
	    health.own.mac, health.own.addr, got->to.port};
	struct health_end target = got->from;

	if (got->protocol == 0 && got->kind == ARPOP_REQUEST &&
	    got->from.mac == health.conf.name && got->to.addr == own.addr)
		send_packet(
		    (struct health_packet){0, ARPOP_REPLY, own, target});
	if (got->protocol == 0 && got->kind == ARPOP_REPLY)
		health.unanswered &= ~(1u << GATEWAY_ARP);
	if (got->protocol == 0 || probe >= PROBES ||
	    (health.unanswered & 1u << probe) == 0 ||
	    (got->protocol == IPPROTO_ICMP && got->kind != ICMP_ECHOREPLY) ||
	    (got->protocol == IPPROTO_TCP && probe != GATEWAY &&
		(got->kind & TH_SYN) == 0))
		return;
	if (probe == SOURCE && got->from.addr != own.addr) {
		health.source = got->from.addr;
		return;
	}
	health.unanswered &= ~(1u << probe);
	/* Do not leave a half-open connection at the server. */
	target.port =
	    probe == TARGET ? health.conf.set.health_target.port : DISCARD;
	if (got->protocol == IPPROTO_TCP && got->kind == (TH_SYN | TH_ACK))
		send_packet((struct health_packet){
		    IPPROTO_TCP, TH_RST, own, target, got->seq});
}

static void
receive(evutil_socket_t fd, short what, void *arg)
{
	uint8_t frame[80]; /* the kernel cuts longer frames */
	struct health_packet packet;
	ssize_t len = read(fd, frame, sizeof(frame));

	if (len == -1 && errno != EAGAIN)
		event_del(health.readable); /* the device has been removed */
	if (len > 0 &&
	    health_decode(frame, MIN((size_t)len, sizeof(frame)), &packet))
		take(&packet);
}

/* Otherwise the bridge would flood the first probes to the pods. */
static void
pin_engine(const char *tap)
{
	struct netlink_link link;
	uint8_t mac[PEERNAME_LEN];

	peername_put(ctl_daemon_mac(health.conf.name), mac);
	if (netlink_get_link(links_netlink(), tap, &link) == 0)
		port_set_static_fdb(links_netlink(), link.index, mac, true);
}

/*
 * Makes the port, repairs it or removes it. Returns false, with errno, if it is
 * needed but cannot be made.
 */
static bool
reconcile_port(void)
{
	const struct settings *set = &health.conf.set;
	struct ifreq ifr = {.ifr_flags = IFF_TAP | IFF_NO_PI};
	struct netlink *netlink = links_netlink();
	struct netlink_link link = {0};
	struct in_use host;

	if (health.port != 0)
		netlink_get_link_of(
		    netlink, NETLINK_NSID_NONE, health.port, &link);
	health.port = 0;
	if (!links_describe(&host) || !set->health_check ||
	    health_subnet(set).len == 0 ||
	    links_ports() > PORTS_MAX + (link.index != 0)) {
		if (link.index != 0)
			netlink_delete_link(netlink, link.index);
		return true;
	}
	strlcpy(ifr.ifr_name, health.name, sizeof(ifr.ifr_name));
	if (link.index == 0 &&
	    (ioctl(health.fd, TUNSETIFF, &ifr) == -1 ||
		netlink_get_link(netlink, health.name, &link) == -1 ||
		event_add(health.readable, NULL) == -1))
		return false;
	health.port = link.index;
	health.bridge = host.bridge;
	pin_engine(host.tap);
	if (link.master == host.bridge && link.hairpin && (link.flags & IFF_UP))
		return true;
	netlink_set_port(netlink, link.index, host.bridge, NULL);
	bridge_stop_flooding(netlink, link.index);
	netlink_set_hairpin(netlink, link.index, true);
	netlink_set_up(netlink, link.index);
	return true;
}

/* Finds the address of one pod in the gateway's subnet. */
static void
find_pod(void *found, const struct netlink_link *link)
{
	struct port_label label;

	if (*(uint32_t *)found == 0 && link->master == health.bridge &&
	    pod_is_port(link) && link_cache_label(link->index, &label) == 0 &&
	    label.naddresses > 0 && label.addresses[0].family == AF_INET &&
	    subnet_contains(
		health_subnet(&health.conf.set), ipnet_ipv4(label.addresses)))
		*(uint32_t *)found = ipnet_ipv4(label.addresses);
}

/* A route for a part of the range can hit the pods and miss our address. */
static void
check_route(void)
{
	char text[ROUTE_TEXT_MAX], address[IPV4_STRLEN];
	uint32_t pod = 0;

	link_cache_list(find_pod, &pod);
	if (pod != 0 &&
	    route_lookup(links_netlink(), (struct ipaddr){0},
		ipaddr_from_ipv4(pod), 0, text) != health.bridge)
		reason_set_detail(&health.route, CAUSE_POD_ROUTE, "%s\t%s",
		    ipv4_format(pod, address),
		    text[0] == '\0' ? "no route" : text);
}

static void
probe_gateway(void)
{
	const struct settings *set = &health.conf.set;
	const struct health_end to = health.gateway;

	/* Before Linux 5.14, the first address of a subnet is a broadcast. */
	if (route_lookup(links_netlink(), (struct ipaddr){0},
		ipaddr_from_ipv4(health.own.addr), 0, NULL) != health.bridge)
		return;
	health.unanswered |= 1u << GATEWAY_ARP;
	send_packet((struct health_packet){0, ARPOP_REQUEST, health.own, to});
	send_probe(GATEWAY, IPPROTO_ICMP, to.mac, to.addr, 0);
	/* Only then, because firewalls log packets for closed ports. */
	if (health.failures[GATEWAY] > 0)
		send_probe(GATEWAY, IPPROTO_TCP, to.mac, to.addr, DISCARD);
	if (set->dns.port != 0 && !ipaddr_is_loopback(set->dns.addr))
		send_probe(DNS, IPPROTO_UDP, to.mac, ipaddr_ipv4(set->dns.addr),
		    set->dns.port);
	if (set->health_target.port != 0)
		send_probe(TARGET, IPPROTO_TCP, to.mac,
		    ipaddr_ipv4(set->health_target.addr),
		    set->health_target.port);
}

static void
begin_round(void)
{
	const struct subnet subnet = health_subnet(&health.conf.set);
	const uint32_t last = subnet.addr | UINT32_MAX >> subnet.len;
	const uint64_t engine = ctl_daemon_mac(health.conf.name);
	size_t n;
	const struct ctl_expose *exposed = links_exposed(&n);

	/* New ports, so that conntrack does not know the packets. */
	health.own.port =
	    (uint16_t)(32768 + (health.own.port + PROBES) % 16384);
	health.own.addr = subnet.addr;
	health.source = 0;
	if (health.conf.set.ip6map.prefix.family != 0)
		send_probe(
		    BRIDGE_TCP6, IPPROTO_TCP, engine, last, CTL_PING_PORT);
	if (health.conf.set.ip6map.only)
		return;
	send_probe(BRIDGE_TCP, IPPROTO_TCP, engine, last, CTL_PING_PORT);
	send_probe(BRIDGE_UDP, IPPROTO_UDP, engine, last, CTL_PING_PORT);
	send_probe(SOURCE, IPPROTO_UDP, health.own.mac, last,
	    (uint16_t)(health.own.port + SOURCE));
	for (size_t i = 0; i < n; i++)
		if (exposed[i].len == subnet.len &&
		    subnet_contains(subnet, exposed[i].addr)) {
			health.gateway = (struct health_end){
			    health.conf.name, exposed[i].addr};
			check_route();
			probe_gateway();
			break;
		}
}

/* Reports the first lasting failure, because later ones may follow from it. */
static void
report(bool explained)
{
	static struct finding_slot slot;
	const struct settings *set = &health.conf.set;
	const unsigned *failures = health.failures;
	struct reason why = health.route;
	char text[ENDPOINT_STRLEN];

	if (failures[PORT] >= FAILURES)
		reason_set_detail(&why, CAUSE_HEALTH_PORT, "%s\t%s",
		    health.name, strerror(health.error));
	else if (why.cause != CAUSE_NONE || explained)
		;
	else if (failures[SOURCE] >= FAILURES && health.source != 0)
		reason_set_detail(&why, CAUSE_HEALTH_SOURCE, "%s",
		    ipv4_format(health.source, text));
	else if (MAX(failures[BRIDGE_TCP], failures[BRIDGE_UDP]) >= FAILURES)
		reason_set_detail(&why, CAUSE_HEALTH_BRIDGE, "%s",
		    failures[BRIDGE_TCP] >= FAILURES ? "TCP" : "full-size UDP");
	else if (failures[BRIDGE_TCP6] >= FAILURES)
		reason_set_detail(&why, CAUSE_HEALTH_BRIDGE, "IPv6");
	else if (MAX(failures[GATEWAY], failures[GATEWAY_ARP]) >= FAILURES)
		reason_set_detail(&why, CAUSE_HEALTH_GATEWAY, "%s\t%s",
		    ipv4_format(health.gateway.addr, text),
		    failures[GATEWAY_ARP] >= FAILURES ? "ARP"
						      : "a ping or TCP");
	else if (failures[DNS] >= FAILURES)
		reason_set_detail(&why, CAUSE_HEALTH_DNS, "%s",
		    endpoint_format(set->dns, text));
	else if (failures[TARGET] >= FAILURES)
		reason_set_detail(&why, CAUSE_HEALTH_TARGET, "%s\t%s",
		    endpoint_format(set->health_target, text), text);
	else if (proc_now() < health.dns_outage_until)
		reason_set(&why, CAUSE_DNS_UPSTREAM);
	finding_set(&slot, &why);
}

unsigned
health_tick(bool explained)
{
	unsigned *failures = health.failures, blocked = 0;

	if (health.unanswered != 0)
		health.pause = 0;
	for (unsigned i = 0; i < PROBES; i++)
		failures[i] = health.unanswered & 1u << i ? failures[i] + 1 : 0;
	health.unanswered = 0;
	report(explained);
	/* One round before our warning, so that a rule can explain it. */
	if (MAX(failures[BRIDGE_TCP], failures[BRIDGE_TCP6]) >= FAILURES - 1)
		blocked |= 1u << NF_INET_FORWARD;
	if (failures[GATEWAY] >= FAILURES - 1)
		blocked |= 1u << NF_INET_LOCAL_IN;
	if (health.pause-- > 0)
		return blocked;
	health.pause = CALM_TICKS - 1;
	reason_set(&health.route, CAUSE_NONE);
	if (!reconcile_port()) {
		health.error = errno;
		health.unanswered = 1u << PORT;
	} else if (health.port != 0)
		begin_round();
	return blocked;
}

void
health_configure(const struct imsg_conf *conf)
{
	health.conf = *conf;
	health.pause = 0;
	snprintf(
	    health.name, sizeof(health.name), "%.11s-hc", conf->set.bridge);
	reconcile_port();
}

void
health_record_dns_outage(void)
{
	health.dns_outage_until = proc_now() + DNS_SILENT_MS;
}

bool
health_is_on(void)
{
	return health.port != 0;
}

bool
health_is_port(const struct netlink_link *link)
{
	return link->index == health.port;
}

struct subnet
health_subnet(const struct settings *set)
{
	const struct subnet subnet = set->ipalloc_subnet.len != 0
	    ? set->ipalloc_subnet
	    : set->ipalloc_range;

	return subnet.len <= 30 ? subnet : (struct subnet){0};
}

void
health_open(void)
{
	health.fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
	health.readable = event_new(
	    child_base(), health.fd, EV_READ | EV_PERSIST, receive, NULL);
	if (health.readable == NULL)
		fatalx("out of memory");
	/* random, locally administered, unicast */
	health.own.mac = UINT64_C(0x0a68) << 32 | arc4random();
	health.own.port = (uint16_t)health.own.mac;
}
