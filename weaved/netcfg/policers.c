#include <sys/param.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/finding.h"
#include "common/net/pod.h"
#include "common/net/shaper.h"
#include "weaved/netcfg/links/link_cache.h"
#include "weaved/netcfg/links/links.h"
#include "weaved/netcfg/links/tc_filter.h"
#include "weaved/netcfg/nft/port_hooks.h"
#include "weaved/netcfg/nft/tables.h"
#include "weaved/netcfg/policers.h"

#define PRIORITY 0 /* after the guard, so that refused frames cost nothing */
/* The kernel adds a second's worth. A frame with offloads must always fit. */
#define BURST_BYTES 65536

struct port {
	int index;
	char name[IF_NAMESIZE];
	uint32_t rate; /* bytes per second, or 0 for no limit */
	int error; /* errno from adding the filter, or 0 */
};

struct ports {
	int bridge;
	struct port list[POD_PORTS_MAX];
	size_t n;
};

static const struct sock_filter match_all[] = {
    BPF_STMT(BPF_RET | BPF_K, TC_FILTER_MATCH)};
static const struct tc_filter skip_others = {1, match_all, 1};

static struct {
	bool on;
	char bridge[IF_NAMESIZE];
	struct ports ports;
	struct reason problem;
	void (*changed)(void);
} policers;

void
policers_init(void (*changed)(void))
{
	policers.changed = changed;
}

static struct port *
find_port(struct ports *ports, int index)
{
	for (size_t i = 0; i < ports->n; i++)
		if (ports->list[i].index == index)
			return &ports->list[i];
	return NULL;
}

static void
collect_port(void *arg, const struct netlink_link *link)
{
	struct ports *ports = arg;
	struct port *port = &ports->list[ports->n];
	struct port_label label;

	if (link->master != ports->bridge || ports->n == POD_PORTS_MAX)
		return;
	if (!pod_is_port(link) &&
	    (link_cache_label(link->index, &label) == -1 || !label.has_mac))
		return;
	*port = (struct port){link->index};
	strlcpy(port->name, link->name, sizeof(port->name));
	ports->n++;
}

static void
collect_rate(void *ports, int index, uint64_t rate)
{
	struct port *port = find_port(ports, index);

	if (port != NULL)
		port->rate = (uint32_t)MIN(rate, UINT32_MAX);
}

static bool
scan_ports(struct ports *ports)
{
	struct netlink_link bridge;

	if (netlink_get_link(links_netlink(), policers.bridge, &bridge) == -1)
		return false;
	ports->bridge = bridge.index;
	ports->n = 0;
	return link_cache_list(collect_port, ports) == 0 &&
	    shaper_list_egress(links_netlink(), collect_rate, ports) == 0;
}

static void
write_table(void)
{
	struct nft_batch batch;
	char chain[32];

	table_begin_new(&batch, TABLE_POLICERS);
	for (size_t i = 0; i < policers.ports.n; i++) {
		const struct port *port = &policers.ports.list[i];

		if (port->rate == 0)
			continue;
		snprintf(chain, sizeof(chain), "limit_%d", port->index);
		nft_add_device_hook(
		    &batch, chain, port->name, PORT_INGRESS, PRIORITY);
		nft_add_rule(&batch, chain,
		    "limit rate over %u bytes/second burst %d bytes counter drop",
		    port->rate, BURST_BYTES);
	}
	table_commit(&batch, TABLE_POLICERS);
}

/* Returns true if "others" has each limit of "ports". */
static bool
has_limits_of(const struct ports *ports, struct ports *others)
{
	for (size_t i = 0; i < ports->n; i++) {
		const struct port *port = &ports->list[i], *other;

		if (port->rate == 0)
			continue;
		other = find_port(others, port->index);
		if (other == NULL || other->rate != port->rate ||
		    strcmp(other->name, port->name) != 0)
			return false;
	}
	return true;
}

static void
add_filter(struct port *port)
{
	const struct port *known = find_port(&policers.ports, port->index);

	if (known != NULL && known->error == 0)
		return;
	if (tc_filter_set(links_netlink(), port->index, &skip_others) == -1 &&
	    errno != ENODEV)
		port->error = errno;
}

static void
describe_error(const struct port *port, struct reason *why)
{
	reason_set(why, CAUSE_GUARD_FAILED,
	    DETAIL(
		"%s: cannot add its first tc filter: %s (that needs CONFIG_NET_SCH_INGRESS and CONFIG_NET_CLS_BPF in the kernel, and no limit by the plugin bandwidth)",
		port->name, strerror(port->error)));
}

static void
report_errors(void)
{
	static struct finding_slot slot;
	struct reason why = {0};

	for (size_t i = 0; i < policers.ports.n && why.cause == CAUSE_NONE; i++)
		if (policers.ports.list[i].error != 0)
			describe_error(&policers.ports.list[i], &why);
	if (memcmp(&why, &policers.problem, sizeof(why)) == 0)
		return;
	policers.problem = why;
	finding_set(&slot, &why);
	policers.changed();
}

void
policers_update(void)
{
	static struct ports ports;
	bool same_limits;

	if (!policers.on || !scan_ports(&ports))
		return;
	for (size_t i = 0; i < ports.n; i++)
		add_filter(&ports.list[i]);
	same_limits = has_limits_of(&ports, &policers.ports) &&
	    has_limits_of(&policers.ports, &ports);
	policers.ports = ports;
	if (!same_limits)
		write_table();
	report_errors();
}

bool
policers_admit(int index, struct reason *why)
{
	const struct port *port;

	policers_update();
	port = find_port(&policers.ports, index);
	if (port == NULL || port->error == 0)
		return true;
	describe_error(port, why);
	return false;
}

/* The table shows that an earlier daemon has added filters. */
static void
remove_all(void)
{
	if (table_exists(TABLE_POLICERS) && scan_ports(&policers.ports))
		for (size_t i = 0; i < policers.ports.n; i++)
			tc_filter_remove(links_netlink(),
			    policers.ports.list[i].index, &skip_others);
	policers.ports.n = 0;
	table_remove(TABLE_POLICERS);
	report_errors();
}

void
policers_configure(const struct settings *set)
{
	const bool was_on = policers.on;

	if (!port_hooks_needed())
		return;
	policers.on =
	    set != NULL && (set->guard || settings_want_policies(set));
	if (set != NULL)
		strlcpy(policers.bridge, set->bridge, sizeof(policers.bridge));
	if (!policers.on) {
		remove_all();
		return;
	}
	table_keep(TABLE_POLICERS, write_table);
	policers_update();
	if (!was_on)
		write_table();
}
