/*
 * The messages of the health check. netcfg asks the health process for a round
 * of probes (netcfg/health/health.c), and learns only which ones were lost.
 */
#ifndef IPC_HEALTH_H
#define IPC_HEALTH_H

#include <stdint.h>

#include "weaved/ipc/settings.h"

#define HEALTH_PORT_NAME "%.11s-hc" /* format; %s is the bridge's name */
#define HEALTH_ROUND_MS 4000 /* time for the answers of a round */

enum health_probe {
	/* probes to the engine, which sends them back */
	PROBE_TCP,
	PROBE_TCP6,
	PROBE_UDP, /* a packet as large as the pods' MTU */
	/*
	 * a probe that returns to our own port, through hairpin mode, and so
	 * reveals whether the host rewrites source addresses
	 */
	PROBE_SOURCE,
	/* to the gateway */
	PROBE_ARP,
	PROBE_HOST_PING,
	PROBE_HOST_TCP,
	/* through the gateway */
	PROBE_DNS,
	PROBE_TARGET,
	HEALTH_PROBES
};

/*
 * Two addresses of this host that no pod has: the probes' source, and that of
 * the engine. Both are 0 if IPAM has none to spare.
 */
struct imsg_spare {
	uint32_t addrs[2];
};

struct imsg_health_round {
	uint32_t probes; /* a bit for each enum health_probe */
	struct imsg_spare spare;
	uint32_t gateway;
	uint32_t mtu;
};

struct imsg_health_result {
	uint32_t lost; /* a bit for each probe without an answer */
	/* the source with which PROBE_SOURCE has arrived, if not its own */
	uint32_t source;
};

static inline bool
settings_want_health(const struct settings *set)
{
	return set->health_check && set->ipalloc_range.len != 0;
}

#endif
