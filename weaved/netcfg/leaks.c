#include "weaved/netcfg/leaks.h"

#include "common/finding.h"
#include "weaved/netcfg/links/links.h"

/* Adds the notes for a host that has no route for the whole range. */
static void
add_notes(struct finding_slot *slot, const struct settings *set)
{
	const bool leaks_are_wanted =
	    set->given.drop_host_leaks && !set->drop_host_leaks;
	char range[SUBNET_STRLEN];
	size_t exposed;

	subnet_format(set->ipalloc_range, range);
	links_exposed(&exposed);
	/* Docker's containers have their default route outside the mesh. */
	if (set->docker && !set->given.drop_leaks)
		finding_add(slot, REASON(DOCKER_LEAKS, range));
	if (set->kubernetes || leaks_are_wanted)
		return;
	if (exposed > 0)
		finding_add(slot, REASON(SUBNETS_ONLY, range, range));
	else if (set->docker && !set->drop_host_leaks)
		finding_add(slot, REASON(HOST_LEAKS, range));
}

void
leaks_check(const struct imsg_conf *conf)
{
	static struct finding_slot slot;
	const struct settings *set = &conf->set;

	if (conf->encrypted && set->ipalloc_range.len != 0 &&
	    !set->ip6map.only && !links_range_is_routed())
		add_notes(&slot, set);
	finding_commit(&slot);
}
