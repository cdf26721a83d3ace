/*
 * A map of the mesh, made from a report: which hosts are connected directly,
 * and which host relays between two that are not.
 */
#ifndef COMMON_OUTPUT_MAP_H
#define COMMON_OUTPUT_MAP_H

#include <stddef.h>
#include <stdint.h>

#include "common/output/findings.h"

/* The parts of a report that a map needs. */
#define MAP_PARTS (FINDINGS_PARTS | CTL_SHOW_MESH)

#define MAP_HOSTS_MAX 8192
#define MAP_GAPS_MAX 20000 /* maximum number of host pairs in map.gaps */
#define MAP_NOBODY UINT32_MAX

/* How packets from this host reach another host. */
enum map_reach {
	MAP_SELF,
	MAP_DIRECT,
	MAP_RELAYED,
	/*
	 * The host has left the mesh without giving its addresses away, or is
	 * about to be forgotten, because nobody is connected to it.
	 */
	MAP_GONE
};

struct map_host {
	uint64_t peer_id;
	/*
	 * the nickname if no other host has the same one, otherwise
	 * "name(nickname)"; the name alone if the host has no nickname
	 */
	char *label;
	const char *nickname;
	enum map_reach reach;
	uint32_t relay; /* the host that relays for us, if MAP_RELAYED */
	/* number of other hosts to which the host has no direct connection */
	uint32_t gaps;
	uint32_t addresses; /* number of addresses that the host owns in IPAM */
	/* our connection to the host, established or pending, or NULL */
	const struct ctl_connection *connection;
	/* path of our frames to the host; NULL if the daemon reports none */
	const struct ctl_path *path;
	/* RTT and loss of that path, or NULL */
	const struct ctl_rtt *rtt_stats;
	uint32_t rtt; /* RTT, microseconds, or 0 if unknown */
	const char *address; /* of a connection to the host, or NULL */
	uint32_t used; /* how many of its addresses in IPAM are assigned */
	/* "used" is known; with host-ranges, only for this host */
	bool counted;
	/* position among all hosts sorted by label, from 0 */
	uint32_t position;
};

/* Two hosts that are not connected directly. Each field is a host's index. */
struct map_gap {
	uint32_t host;
	uint32_t other;
	uint32_t relay; /* first hop from "host" to "other" */
};

struct map {
	/*
	 * hosts in the topology, ascending by name, then those known only to
	 * IPAM
	 */
	struct map_host *hosts;
	size_t count;
	size_t known; /* number of hosts in the topology */
	uint32_t *order; /* indices of all hosts, sorted by label */
	uint32_t self;
	size_t reached; /* hosts in the mesh, including this one */
	uint64_t pairs; /* pairs of hosts in the mesh */
	uint64_t missing; /* pairs of hosts without a direct connection */
	/*
	 * The gaps, which are pairs of hosts without a direct connection, at
	 * most MAP_GAPS_MAX. Gaps with the same "host" and the same "relay"
	 * stand together. The hosts with the most gaps come first.
	 */
	struct map_gap *gaps;
	size_t ngaps;
};

/*
 * Returns NULL if there is no memory, or if the report has more than
 * MAP_HOSTS_MAX hosts. The map points into the report.
 */
struct map *map_new(const struct report *report);
void map_free(struct map *map);
/* Returns how many hosts have this kind of path. */
size_t map_count(const struct map *map, enum map_reach reach);
/*
 * The entries of map->gaps with the same "host" and the same "relay" form a
 * group. Returns the index after the last entry of the group that begins at the
 * index "first".
 */
size_t map_group_end(const struct map *map, size_t first);
/*
 * Returns true if the host of a group has only one direct connection, which
 * leads to the group's relay. The group begins at the index "first".
 */
bool map_group_is_all(const struct map *map, size_t first);

#endif
