#include <string.h>

#include "weaved/netcfg/former_range.h"
#include "weaved/netcfg/links.h"

static struct {
	uint8_t len; /* prefix length of the former range */
	bool found;
} search;

static void note_pod(const struct imsg_in_use *);

/* The ranges may overlap, but then their prefix lengths differ. */
static void
note_pod(const struct imsg_in_use *address)
{
	search.found |= address->addr != 0 && address->len == search.len &&
	    strcmp(address->id, CTL_EXPOSE_ID) != 0;
}

void
former_range_warn(struct reason *warning)
{
	char text[IPNET_STRLEN];
	size_t n;
	const struct ctl_expose *list = links_exposed(&n);

	memset(warning, 0, sizeof(*warning));
	for (size_t i = 0; i < n; i++) {
		struct ipnet net = ipnet_from_ipv4(list[i].addr, list[i].len);

		if (list[i].origin != CTL_ORIGIN_FORMER)
			continue;
		ipnet_format(&net, text);
		ipnet_clear_host_bits(&net);
		search.len = net.len;
		search.found = false;
		if (!links_in_use((struct subnet){ipnet_ipv4(&net), net.len},
			true, note_pod) ||
		    search.found)
			reason_set_detail(
			    warning, CAUSE_FORMER_RANGE, "%s", text);
	}
}
