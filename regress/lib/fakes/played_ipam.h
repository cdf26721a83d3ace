/*
 * A daemon with IPAM, at the other end of the control socket. In each subnet,
 * it gives the host the first address, and any other owner the ninth.
 */
#ifndef LIB_FAKES_PLAYED_IPAM_H
#define LIB_FAKES_PLAYED_IPAM_H

#include <string.h>

#include "common/client/ctlip.h"
#include "common/ctl_policy.h"
#include "common/names.h"
#include "regress/lib/fakes/played_control.h"
#include "regress/lib/test.h"

#define POD(n) (0x0a200000u + (n))
#define ANY_REQUEST CTL_TYPE_MAX
#define SEND_ROW(type, name, ...) \
	row(arg, (type), &(struct name){__VA_ARGS__}, sizeof(struct name))

static struct played_ipam {
	bool off, guard, policies, ranges; /* the settings */
	struct ip6map ip6map;
	bool down; /* connections and requests fail */
	bool silent; /* answers of IPAM lack their row */
	uint32_t refuses; /* see refuse(); 0 after the refusal */
	unsigned spared;
	enum cause refusal;
	bool hangs_up; /* instead of that refusal */
	void (*before_release)(void); /* may be NULL */

	struct ctl_address rows[16]; /* a free row has no id */
	uint32_t exposed; /* the bridge's address, or 0 */
	struct ctl_attached warning;
	struct ctl_pod pod; /* the last one that policies were told of */
	struct ctl_name name; /* the last one that was added */
} ipam;

static inline void
new_ipam(void)
{
	ipam = (struct played_ipam){0};
}

/* The daemon answers "spared" requests of this type, and refuses the next. */
static inline void
refuse(uint32_t type, unsigned spared)
{
	ipam.refuses = type;
	ipam.spared = spared;
}

static inline void
enable_ipv6(bool only)
{
	ipam.ip6map = (struct ip6map){POD(0), 12, only};
	ATF_REQUIRE(ipnet_parse("fd00::/64", &ipam.ip6map.prefix));
}

/* Returns the row of an address, or else a free one. */
static inline struct ctl_address *
row_of(uint32_t addr)
{
	struct ctl_address *row = ipam.rows;

	while (row->addr != 0 && row->addr != addr)
		ATF_REQUIRE(++row < ipam.rows + NROWS(ipam.rows));
	return row;
}

static inline bool
is_assigned(uint32_t addr)
{
	return row_of(addr)->id[0] != '\0';
}

static inline void
assign(const char *owner, uint32_t addr, uint8_t len)
{
	*row_of(addr) = (struct ctl_address){.addr = addr, .len = len};
	strlcpy(row_of(addr)->id, owner, CTL_IP_ID_MAX);
}

static void
serve_show(const struct ctl_show *show, ctlclient_row row, void *arg)
{
	if (show->parts & CTL_SHOW_STATUS) {
		SEND_ROW(
		    CTL_STATUS, ctl_status, .mtu = 1400, .bridge = "weave");
		SEND_ROW(CTL_GUARD_STATE, ctl_guard, .on = ipam.guard);
		row(arg, CTL_IP6MAP, &ipam.ip6map, sizeof(ipam.ip6map));
		if (ipam.policies)
			SEND_ROW(CTL_NETPOL, ctl_netpol, CTL_NETPOL_ENFORCED);
		if (ipam.ranges)
			SEND_ROW(CTL_RANGES, ctl_ranges, 1);
		if (ipam.warning.error[0] != '\0')
			SEND_ROW(CTL_CAUSE, ctl_cause, CAUSE_NOT_ATTACHED,
			    CTL_WARNING);
	}
	if (!ipam.off && (show->parts & (CTL_SHOW_STATUS | CTL_SHOW_IPAM)))
		SEND_ROW(CTL_IPAM, ctl_ipam, CTL_IPAM_READY,
		    .range_addr = POD(0), .range_len = 12,
		    .subnet_addr = POD(0), .subnet_len = 12);
	for (size_t i = 0; i < NROWS(ipam.rows); i++)
		if ((show->parts & CTL_SHOW_ADDRESSES) &&
		    ipam.rows[i].id[0] != '\0')
			row(arg, CTL_ADDRESS, &ipam.rows[i],
			    sizeof(*ipam.rows));
}

static void
serve_ip(uint32_t type, struct ctl_ip ip, ctlclient_row row, void *arg)
{
	ATF_CHECK(!ipam.off);
	if (type == CTL_IP_RELEASE && ipam.before_release != NULL)
		ipam.before_release();
	if (type == CTL_IP_ALLOCATE && ip.len == 0) {
		ip.addr = POD(0);
		ip.len = 12;
	}
	if (type == CTL_IP_ALLOCATE)
		ip.addr += strcmp(ip.id, CTL_EXPOSE_ID) == 0 ? 1 : 9;
	if (type != CTL_IP_RELEASE)
		assign(ip.id, ip.addr, ip.len);
	for (size_t i = 0; type == CTL_IP_RELEASE && i < NROWS(ipam.rows); i++)
		if (strcmp(ipam.rows[i].id, ip.id) == 0 &&
		    (ip.addr == 0 || ip.addr == ipam.rows[i].addr))
			ipam.rows[i].id[0] = '\0';
	if (!ipam.silent)
		SEND_ROW(CTL_IP_ANSWER, ctl_ip_answer, ip.addr, ip.len);
}

static int
daemon_answer(uint32_t type, const void *data, size_t len, ctlclient_row row,
    void *arg, char *error)
{
	if ((ipam.refuses == type || ipam.refuses == ANY_REQUEST) &&
	    ipam.spared-- == 0) {
		ipam.refuses = 0;
		if (ipam.hangs_up)
			return daemon_hang_up(arg);
		return daemon_refuse(ipam.refusal, arg, error);
	}
	if (ipam.down)
		return ctlclient_fail(error, "down");
	switch (type) {
	case CTL_SHOW:
		serve_show(data, row, arg);
		break;
	case CTL_IP_ALLOCATE:
	case CTL_IP_CLAIM:
	case CTL_IP_RELEASE:
		serve_ip(type, *(const struct ctl_ip *)data, row, arg);
		break;
	case CTL_EXPOSE:
		ipam.exposed = ((const struct ctl_expose *)data)->addr;
		break;
	case CTL_HIDE:
		ipam.exposed = 0;
		break;
	case CTL_GUARD:
		SEND_ROW(CTL_PORT, ctl_port, .state = CTL_PORT_GUARDED);
		break;
	case CTL_ATTACHED:
		memcpy(&ipam.warning, data, len);
		break;
	case CTL_POD:
		memcpy(&ipam.pod, data, len);
		break;
	case CTL_NAME_ADD:
		memcpy(&ipam.name, data, len);
		break;
	}
	return 0;
}

static bool
daemon_accept(void)
{
	return !ipam.down;
}

#endif
