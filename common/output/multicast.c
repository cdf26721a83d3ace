/* Prints "weavectl multicast list", as text and as JSON. */
#include <string.h>

#include "common/output/multicast.h"
#include "common/output/text.h"

static const struct {
	const char *word; /* for JSON */
	const char *text;
} reasons[CTL_SNOOPING_STATES] = {
    [CTL_SNOOPING_ON] = {"listener", "has a listener"},
    [CTL_SNOOPING_OFF] = {"unknown", "does not announce its groups"},
    [CTL_SNOOPING_LEARNING] = {"learning", "is learning its groups"},
    [CTL_SNOOPING_ROUTER] = {"router", "may have a multicast router"},
    [CTL_SNOOPING_FULL] = {"full", "has too many groups"},
};

static const char *
group_of(const struct ctl_multicast *row, char buf[IPADDR_STRLEN])
{
	struct ipaddr group;

	memcpy(group.bytes, row->group, sizeof(group.bytes));
	return row->state == CTL_SNOOPING_ON ? ipaddr_format(group, buf)
					     : "all";
}

static uint32_t
state_of(const struct ctl_multicast *row)
{
	return row->state < CTL_SNOOPING_STATES ? row->state : CTL_SNOOPING_OFF;
}

void
output_multicast_text(const struct report *report, FILE *out)
{
	char group[IPADDR_STRLEN], host[TEXT_PEER_MAX];
	const struct ctl_multicast *row;

	REPORT_FOREACH(row, report, CTL_MULTICAST)
		fprintf(out, "%-24s %-24s %s\n", group_of(row, group),
		    text_peer_short(
			row->peer, report_nickname(report, row->peer), host),
		    reasons[state_of(row)].text);
}

json_t *
output_multicast_json(const struct report *report)
{
	char group[IPADDR_STRLEN], name[PEER_ID_STRLEN], clean[TEXT_CLEAN_MAX];
	const struct ctl_multicast *row;
	json_t *list = json_array();

	REPORT_FOREACH(row, report, CTL_MULTICAST)
		json_array_append_new(list,
		    json_pack("{s:s, s:s, s:s, s:s}", "Group",
			group_of(row, group), "Name",
			peer_id_format(row->peer, name), "NickName",
			text_clean(report_nickname(report, row->peer), clean),
			"Reason", reasons[state_of(row)].word));
	return list;
}
