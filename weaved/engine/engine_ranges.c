/*
 * The setting host-ranges: gives each new table to overlay and IPAM, and
 * reports what is wrong with the table.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/engine/engine_internal.h"

/* maximum number of hosts that the status lists for one fault */
#define REPORTED_MAX 8
#define NICKNAME_SHOWN 64

static struct {
	struct ranges table; /* the overlay frees its list */
	uint32_t own; /* how many ranges this host has */
	bool too_many; /* the last file had too many ranges, and was refused */
	uint8_t reported[CAUSE_MAX]; /* hosts listed so far, for each fault */
	struct finding_slot found;
} ranges;

static overlay_ranges_cb report_fault;

static bool
is_ours(const struct host_range *range)
{
	return range_is_of(range, engine.conf.peer_id, engine.conf.host_key);
}

void
engine_ranges_load(struct evbuffer *file)
{
	const char *text = (const char *)evbuffer_pullup(file, -1);
	struct ipam_share *shares;
	struct ranges table;
	size_t n = 0;

	ranges.too_many =
	    !ranges_parse(&table, text, evbuffer_get_length(file));
	if (ranges.too_many)
		return;
	if ((shares = calloc(table.n + 1, sizeof(*shares))) == NULL)
		fatalx("no memory for host-ranges");
	ranges.table = table;
	ranges.own = 0;
	for (size_t i = 0; i < table.n; i++) {
		const struct host_range *range = &table.list[i];

		if (is_ours(range))
			ranges.own++;
		/* Skip a range that has our peer ID, but another host key. */
		if (range->peer != engine.conf.peer_id || is_ours(range))
			shares[n++] = (struct ipam_share){
			    {range->first, range->last + 1}, range->peer};
	}
	log_info(
	    "host-ranges: %zu in force, %u of this host", table.n, ranges.own);
	overlay_set_ranges(engine.overlay, &table);
	engine_ipam_assign(shares, n);
	free(shares);
	engine_tick();
}

/* The setting host-ranges names a file, or else Kubernetes' pod CIDRs. */
static bool
is_file(const char *source)
{
	return source[0] == '/';
}

static void
report_fault(enum cause cause, uint64_t peer, uint32_t addr)
{
	const char *source = engine.parent_conf.set.host_ranges;
	char nickname[NICKNAME_SHOWN], name[PEER_ID_STRLEN];
	char host[NICKNAME_SHOWN + PEER_ID_STRLEN + 2], text[IPV4_STRLEN];
	struct reason why;

	if (ranges.reported[cause] == REPORTED_MAX)
		return;
	ranges.reported[cause]++;
	path_print_nickname(
	    mesh_paths(engine.mesh), peer, nickname, sizeof(nickname));
	snprintf(
	    host, sizeof(host), "%s(%s)", peer_id_format(peer, name), nickname);
	if (peer == engine.conf.peer_id)
		strlcpy(host, "this host", sizeof(host));
	ipv4_format(addr, text);
	if (cause == CAUSE_RANGES_NONE && !is_file(source))
		reason_set(&why, CAUSE_RANGES_NO_POD_CIDR);
	else if (cause == CAUSE_RANGES_NONE)
		reason_set(&why, CAUSE_RANGES_NONE, source);
	else if (cause == CAUSE_RANGES_OTHER_KEY)
		reason_set(&why, CAUSE_RANGES_OTHER_KEY, host);
	else if (cause == CAUSE_RANGES_UNLISTED)
		reason_set(&why, CAUSE_RANGES_UNLISTED, host);
	else if (cause == CAUSE_RANGES_SOURCE)
		reason_set(&why, CAUSE_RANGES_SOURCE, text, host);
	else if (cause == CAUSE_RANGES_NO_OWNER)
		reason_set(&why, CAUSE_RANGES_NO_OWNER, text);
	else
		reason_set(&why, CAUSE_RANGES_LOCAL_SOURCE, text);
	finding_add(&ranges.found, &why);
}

void
engine_ranges_show(uint32_t parts)
{
	const struct settings *set = &engine.parent_conf.set;
	struct ctl_ranges row = {(uint32_t)ranges.table.n, ranges.own};

	if (!settings_have_ranges(set) || (parts & CTL_SHOW_STATUS) == 0)
		return;
	strlcpy(row.source, set->host_ranges, sizeof(row.source));
	engine_emit(NULL, CTL_RANGES, &row, sizeof(row));
}

void
engine_ranges_findings(uint64_t now)
{
	const char *source = engine.parent_conf.set.host_ranges;
	struct reason why;

	if (!settings_have_ranges(&engine.parent_conf.set))
		return;
	if (ranges.too_many) {
		reason_set(&why, CAUSE_RANGES_TOO_MANY, source,
		    DETAIL("%d", RANGES_MAX));
		finding_add(&ranges.found, &why);
	}
	if (ranges.table.malformed != 0) {
		reason_set(&why, CAUSE_RANGES_MALFORMED,
		    DETAIL("%u", ranges.table.malformed), source);
		finding_add(&ranges.found, &why);
	}
	if (ranges.table.overlapping != 0) {
		reason_set(&why, CAUSE_RANGES_OVERLAP,
		    DETAIL("%u", ranges.table.overlapping),
		    is_file(source) ? source
				    : "the file ranges in the state directory");
		finding_add(&ranges.found, &why);
	}
	memset(ranges.reported, 0, sizeof(ranges.reported));
	overlay_ranges_problems(engine.overlay, report_fault, now);
	finding_commit(&ranges.found);
}
