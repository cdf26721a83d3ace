/*
 * The health check sends what a pod would, and warns if that keeps failing. No
 * probe (ipc/health.h) goes to another host of the mesh.
 *
 *    engine   finds two free addresses of this host, which IPAM may still
 *             give to pods; it then finds others
 *    parent   makes a TAP device, and gives it to the health process
 *    netcfg   makes that device a port, chooses the probes, and warns
 *    health   sends the probes, and reads the answers
 *
 * The bridge floods nothing to the port.
 *
 * A "round" sends each chosen probe, and its result names the lost ones. Each
 * tick (health_tick()) counts the last result. A round begins every
 * INTERVAL_TICKS, or at the next tick after a loss.
 *
 * The probes and the scan of other programs' rules (foreign_rules.h) correct
 * each other. Lost probes make the scan stricter, by health_describe(). If the
 * scan then finds a rule, its warning replaces ours. Probes that pass after
 * the scan cancel its warning about forwarding, by health_overrule().
 */
#include <sys/param.h>

#include <stdio.h>

#include "common/finding.h"
#include "common/log.h"
#include "common/net/pod.h"
#include "weaved/ipc/health.h"
#include "weaved/netcfg/health/health.h"
#include "weaved/netcfg/health/routes.h"
#include "weaved/netcfg/links/bridge.h"
#include "weaved/netcfg/links/links.h"
#include "weaved/netcfg/policy/flow_log.h"
#include "weaved/privsep/child.h"

/* Must be included after the C library's network headers. */
#include <linux/netfilter.h>

#define WARN_AFTER 3 /* failed rounds in a row that are a warning */
/* Rules are suspected a round earlier, so that a rule can explain the loss. */
#define SUSPECT_AFTER (WARN_AFTER - 1)
#define INTERVAL_TICKS 4 /* ticks between rounds while no probe fails */
/* Above 1,000 other ports the check pauses, to leave the rest to pods. */
#define PORTS_MAX (POD_PORTS_MAX - 23)

#define BIT(probe) (1u << (probe))
/*
 * Pods do not need these to pass. They only show whether a firewall's input
 * rules match pods.
 */
#define HOST_PROBES (BIT(PROBE_HOST_PING) | BIT(PROBE_HOST_TCP))
/* These cross the bridge to the engine, like packets between pods. */
#define BRIDGE_PROBES (BIT(PROBE_TCP) | BIT(PROBE_TCP6) | BIT(PROBE_UDP))

static struct {
	struct imsg_conf conf;
	struct pipe *pipe; /* to the health process, or NULL */
	struct imsg_spare spare; /* the two free addresses for the probes */

	int port; /* interface index; 0 until the parent has made the device */
	unsigned port_failures; /* failures in a row to make the device */
	int port_error; /* errno of the last attempt */

	unsigned ticks_to_round; /* ticks until the next round */
	unsigned missed_rounds; /* rounds in a row that could not begin */
	struct imsg_health_round round; /* the last one */
	struct endpoint round_target; /* its health-target */
	bool has_result; /* "result" has not been counted yet */
	struct imsg_health_result result;
	unsigned failures[HEALTH_PROBES]; /* consecutive losses of each probe */
	struct endpoint answered; /* the last health-target that has answered */

	/* what the scan of other programs' rules has last found */
	bool input_drops;
	struct reason forward_drops;
	bool round_is_newer; /* the last round began after that scan */
	unsigned passed; /* a bit for each answered probe of such a round */

	struct route_faults routes; /* of the last round */
	uint64_t dns_outage_until; /* ms */
} health;

static dispatch_handler handle_result;

static const struct dispatch_entry table[] = {
    DISPATCH(IMSG_HEALTH_RESULT, struct imsg_health_result, handle_result),
};

static struct subnet
pod_subnet(void)
{
	const struct settings *set = &health.conf.set;

	return set->ipalloc_subnet.len != 0 ? set->ipalloc_subnet
					    : set->ipalloc_range;
}

static bool
is_enabled(void)
{
	return settings_want_health(&health.conf.set);
}

/*
 * Gives the engine's MAC address a static FDB entry. Otherwise the bridge would
 * flood the first probes to the pods.
 */
static void
pin_engine(const char *tap)
{
	struct netlink_link link;
	uint8_t mac[PEER_ID_LEN];

	peer_id_put(ctl_daemon_mac(health.conf.peer_id), mac);
	if (netlink_get_link(links_netlink(), tap, &link) == 0)
		port_set_static_fdb(links_netlink(), link.index, mac, true);
}

/*
 * Repairs the port, removes it, or asks the parent for it. Returns true if it
 * is ready for probes.
 */
static bool
reconcile_port(void)
{
	struct netlink *netlink = links_netlink();
	struct netlink_link link = {0};
	struct reason ignored;
	struct in_use host;

	if (health.port != 0)
		netlink_get_link_by_index(
		    netlink, NETLINK_NSID_NONE, health.port, &link);
	if (!is_enabled() || health.pipe == NULL || !links_describe(&host))
		return false;
	/* Give way to pods. Our own port does not count. */
	if (links_count_ports() >
	    (link.index != 0 ? PORTS_MAX + 1 : PORTS_MAX)) {
		if (link.index != 0)
			netlink_delete_link(netlink, link.index);
		return false;
	}
	if (link.index == 0) {
		child_send(IMSG_HEALTH_OPEN, 0, NULL, 0);
		return false;
	}
	pin_engine(host.tap);
	if (link.mtu != links_mtu(&ignored))
		netlink_set_mtu(netlink, link.index, links_mtu(&ignored));
	if (link.master == host.bridge && link.hairpin && (link.flags & IFF_UP))
		return true;
	netlink_set_port(netlink, link.index, host.bridge, NULL);
	bridge_stop_flooding(netlink, link.index);
	netlink_set_hairpin(netlink, link.index, true);
	netlink_set_up(netlink, link.index);
	return true;
}

void
health_handle_port(void *arg, struct imsg *imsg)
{
	const uint32_t *error = imsg->data;
	struct netlink_link link;
	char name[IF_NAMESIZE];

	health.port_error = (int)*error;
	health.port_failures = *error != 0 ? health.port_failures + 1 : 0;
	if (*error != 0 ||
	    netlink_get_link(links_netlink(), links_health_port(name), &link) ==
		-1)
		return;
	health.port = link.index;
	reconcile_port();
}

void
health_handle_spare(void *arg, struct imsg *imsg)
{
	memcpy(&health.spare, imsg->data, sizeof(health.spare));
	flow_log_exempt(is_enabled() ? health.spare.addrs[0] : 0);
}

/* Returns the bridge's address in the pods' subnet, or 0. */
static uint32_t
find_gateway(void)
{
	const struct subnet subnet = pod_subnet();
	size_t n;
	const struct ctl_expose *exposed = links_exposed(&n);

	if (health.conf.set.ip6map.only)
		return 0;
	for (size_t i = 0; i < n; i++)
		if (exposed[i].len == subnet.len &&
		    subnet_contains(subnet, exposed[i].addr))
			return exposed[i].addr;
	return 0;
}

static void
check_routes(void)
{
	static struct finding_slot diverted;
	struct in_use host;

	health.routes = (struct route_faults){0};
	if (is_enabled() && links_describe(&host))
		health.routes =
		    health_check_routes(host.bridge, &health.conf.set);
	if (health.routes.pod.cause == CAUSE_NONE &&
	    health.routes.part.cause == CAUSE_NONE)
		health.routes.part = *health_check_overlap(&health.conf.set);
	finding_set(&diverted, &health.routes.part);
}

/* Returns a bit for each probe of the next round. "gateway" may be 0. */
static unsigned
choose_probes(uint32_t gateway)
{
	const struct settings *set = &health.conf.set;
	unsigned probes = 0;

	if (set->ip6map.prefix.family != 0)
		probes |= BIT(PROBE_TCP6);
	if (!set->ip6map.only)
		probes |= BIT(PROBE_TCP) | BIT(PROBE_UDP) | BIT(PROBE_SOURCE);
	if (gateway == 0)
		return probes;
	probes |= BIT(PROBE_ARP);
	if (set->kubernetes)
		probes |= BIT(PROBE_HOST_PING);
	/*
	 * Try TCP only if the ping fails, because firewalls log packets for
	 * closed ports.
	 */
	if (health.failures[PROBE_HOST_PING] > 0)
		probes |= BIT(PROBE_HOST_TCP);
	if (set->dns.port != 0 && !ipaddr_is_loopback(set->dns.addr))
		probes |= BIT(PROBE_DNS);
	if (set->health_target.port != 0)
		probes |= BIT(PROBE_TARGET);
	return probes;
}

/* Returns false if the check has no port or no addresses. */
static bool
begin_round(void)
{
	const uint32_t gateway = find_gateway();
	struct reason ignored;

	if (!reconcile_port() || health.spare.addrs[0] == 0)
		return false;
	health.round = (struct imsg_health_round){
	    choose_probes(gateway), health.spare, gateway, links_mtu(&ignored)};
	health.round_target = health.conf.set.health_target;
	health.round_is_newer = true;
	pipe_send(health.pipe, IMSG_HEALTH_ROUND, 0, -1, &health.round,
	    sizeof(health.round));
	return true;
}

static void
handle_result(void *arg, struct imsg *imsg)
{
	const struct imsg_health_result *result = imsg->data;
	struct in_use host;

	if (result->lost >= BIT(HEALTH_PROBES)) {
		child_protocol_error(PROC_HEALTH);
		return;
	}
	health.result = *result;
	health.has_result = true;
	/*
	 * The host has learned our MAC address for the borrowed address. A
	 * container that gets the address next may not announce its own.
	 */
	if ((health.round.probes & BIT(PROBE_ARP)) != 0 &&
	    links_describe(&host))
		bridge_delete_neighbour(host.netlink, host.bridge,
		    ipnet_from_ipv4(health.round.spare.addrs[0], 32));
}

/* Updates "failures" and "passed" from the result of the last round. */
static void
count_failures(void)
{
	const unsigned lost = health.result.lost & health.round.probes;

	for (unsigned i = 0; i < HEALTH_PROBES; i++)
		health.failures[i] = lost & BIT(i) ? health.failures[i] + 1 : 0;
	if ((health.round.probes & ~lost & BIT(PROBE_TARGET)) != 0)
		health.answered = health.round_target;
	health.passed = health.round_is_newer ? health.round.probes & ~lost : 0;
	/*
	 * After a loss, the next tick begins a round. Of the pings to the host,
	 * only the first lost one does that, so that TCP is tried instead.
	 */
	if ((lost & ~HOST_PROBES) != 0 || health.failures[PROBE_HOST_PING] == 1)
		health.ticks_to_round = 0;
}

/* Returns a bit for each netfilter hook at which the probes are lost. */
static unsigned
find_blocked(void)
{
	const unsigned *failures = health.failures;
	unsigned blocked = 0;

	if (MAX(failures[PROBE_TCP], failures[PROBE_TCP6]) >= SUSPECT_AFTER)
		blocked |= 1u << NF_INET_FORWARD;
	if (failures[PROBE_DNS] >= SUSPECT_AFTER ||
	    failures[PROBE_HOST_TCP] > 0)
		blocked |= 1u << NF_INET_LOCAL_IN;
	return blocked;
}

/*
 * Returns true if only this host's own programs use the mesh. A host that
 * forwards may be the gateway of other hosts' pods.
 */
static bool
serves_only_itself(void)
{
	size_t exposed;

	links_exposed(&exposed);
	return exposed > 0 && !links_has_pods() && !health_host_forwards();
}

/*
 * Returns true if the probes show that the firewall forwards all that pods
 * need. For a gateway, only the probe of health-target shows that, and only for
 * IPv4.
 */
static bool
forwarding_is_proven(void)
{
	const unsigned bridged = health.round.probes & BRIDGE_PROBES;
	size_t exposed;

	links_exposed(&exposed);
	if (bridged == 0 || (health.passed & bridged) != bridged)
		return false;
	if (exposed == 0)
		return true;
	return (health.passed & BIT(PROBE_TARGET)) != 0 &&
	    (bridged & BIT(PROBE_TCP6)) == 0;
}

void
health_describe(struct foreign_needs *needs)
{
	needs->checked = is_enabled() && health.missed_rounds < WARN_AFTER;
	needs->blocked = find_blocked();
}

void
health_overrule(struct reason found[FOREIGN_KINDS])
{
	struct reason *forward = &found[FOREIGN_DROP];

	health.input_drops = found[FOREIGN_INPUT].cause != CAUSE_NONE;
	/* Probes from before a change of the firewall prove nothing. */
	if (memcmp(forward, &health.forward_drops, sizeof(*forward)) != 0) {
		health.forward_drops = *forward;
		health.round_is_newer = false;
		health.passed = 0;
		health.ticks_to_round = 0;
	}
	if (serves_only_itself() || forwarding_is_proven())
		reason_set(forward, CAUSE_NONE);
}

/* Returns true if the probe was lost in enough rounds for a warning. */
static bool
keeps_failing(unsigned probe)
{
	return health.failures[probe] >= WARN_AFTER;
}

/* Returns true if the scan has found a rule that explains lost probes. */
static bool
firewall_explains_loss(void)
{
	return health.input_drops ||
	    (health.forward_drops.cause != CAUSE_NONE &&
		!forwarding_is_proven());
}

/*
 * Returns true if the probe keeps its borrowed address on the way to a
 * health-target that has never answered. The network may route the answers to
 * another host, which does not know that address, so a loss proves nothing.
 */
static bool
target_may_answer_elsewhere(void)
{
	const struct settings *set = &health.conf.set;

	return !endpoint_equal(health.answered, set->health_target) &&
	    ipnet_any_contains(
		set->no_masq, set->nno_masq, set->health_target.addr);
}

/* Describes the first lasting failure, because others may follow from it. */
static void
describe_probe_failure(struct reason *why)
{
	const struct settings *set = &health.conf.set;
	char text[ENDPOINT_STRLEN];

	if (keeps_failing(PROBE_SOURCE) && health.result.source != 0)
		reason_set(why, CAUSE_HEALTH_SOURCE,
		    ipv4_format(health.result.source, text));
	else if (keeps_failing(PROBE_TCP))
		reason_set(why, CAUSE_HEALTH_BRIDGE, "TCP");
	else if (keeps_failing(PROBE_UDP))
		reason_set(why, CAUSE_HEALTH_BRIDGE, "full-size UDP");
	else if (keeps_failing(PROBE_TCP6))
		reason_set(why, CAUSE_HEALTH_BRIDGE, "IPv6");
	else if (keeps_failing(PROBE_ARP))
		reason_set(why, CAUSE_HEALTH_GATEWAY,
		    ipv4_format(health.round.gateway, text));
	else if (keeps_failing(PROBE_DNS))
		reason_set(
		    why, CAUSE_HEALTH_DNS, endpoint_format(set->dns, text));
	else if (keeps_failing(PROBE_TARGET) && !target_may_answer_elsewhere())
		reason_set(why, CAUSE_HEALTH_TARGET,
		    endpoint_format(set->health_target, text), text);
	else if (set->health_check && proc_now() < health.dns_outage_until)
		reason_set(why, CAUSE_DNS_UPSTREAM);
}

/*
 * Warns of lost probes only if no route or firewall rule explains them. Once
 * that is repaired, the probes that it has cost no longer count.
 */
static void
report_failure(void)
{
	static struct finding_slot slot;
	static bool was_explained;
	struct reason why = health.routes.pod;
	const bool explained =
	    why.cause != CAUSE_NONE || firewall_explains_loss();
	char name[IF_NAMESIZE];

	if (was_explained && !explained)
		memset(health.failures, 0, sizeof(health.failures));
	was_explained = explained;
	if (health.port_failures >= WARN_AFTER)
		reason_set(&why, CAUSE_HEALTH_PORT, links_health_port(name),
		    strerror(health.port_error));
	else if (!explained)
		describe_probe_failure(&why);
	finding_set(&slot, &why);
}

static void
report_unused_target(void)
{
	static struct finding_slot slot;
	const struct settings *set = &health.conf.set;
	const char *because = NULL;
	struct reason why = {0};
	char text[ENDPOINT_STRLEN];

	if (!set->health_check)
		because = "health-check is off";
	else if (pod_subnet().len == 0 || set->ip6map.only)
		because = "there is no ipalloc-range for IPv4";
	else if (find_gateway() == 0)
		because = "this host is no gateway for pods; see weavectl help "
			  "ip expose";
	else if (health.missed_rounds >= WARN_AFTER)
		because = "the health check needs a bridge port and two free "
			  "addresses of this host";
	else if (keeps_failing(PROBE_TARGET) && target_may_answer_elsewhere())
		because =
		    "it is in no-masq-subnets, and its answers do not reach this host";
	if (set->health_target.port != 0 && because != NULL)
		reason_set(&why, CAUSE_HEALTH_TARGET_UNUSED,
		    endpoint_format(set->health_target, text), because);
	finding_set(&slot, &why);
}

/* Checks the routes and begins a round. If none can begin, forgets results. */
static void
try_round(void)
{
	check_routes();
	if (begin_round()) {
		health.missed_rounds = 0;
		health.ticks_to_round = INTERVAL_TICKS - 1;
		return;
	}
	health.missed_rounds++;
	health.passed = 0;
	memset(health.failures, 0, sizeof(health.failures));
}

bool
health_tick(void)
{
	const unsigned old_blocked = find_blocked();
	const unsigned old_passed = health.passed;

	if (health.has_result)
		count_failures();
	health.has_result = false;
	if (health.ticks_to_round > 0)
		health.ticks_to_round--;
	else
		try_round();
	report_failure();
	report_unused_target();
	return find_blocked() != old_blocked || health.passed != old_passed ||
	    health.missed_rounds == WARN_AFTER;
}

void
health_configure(const struct imsg_conf *conf)
{
	health.conf = *conf;
	health.ticks_to_round = 0;
	if (!is_enabled())
		health.port_failures = 0;
	flow_log_exempt(is_enabled() ? health.spare.addrs[0] : 0);
	reconcile_port();
}

static void
pipe_ended(void *arg, enum pipe_end end)
{
	if (end == PIPE_BROKEN)
		child_protocol_error(PROC_HEALTH);
	pipe_free(health.pipe);
	health.pipe = NULL;
}

void
health_connect(int fd)
{
	pipe_free(health.pipe);
	health.pipe = pipe_new(child_base(), fd, table,
	    sizeof(table) / sizeof(table[0]), pipe_ended, NULL);
	if (health.pipe == NULL)
		fatal("cannot use the pipe to the health process");
	/* A new process needs the device, so ask for it again. */
	health.port = 0;
	reconcile_port();
}

void
health_record_dns_outage(void)
{
	health.dns_outage_until = proc_now() + DNS_SILENT_MS;
}
