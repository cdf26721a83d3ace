/* Which addresses of a name a container gets; the test plays netcfg. */
#include "regress/unit/played_fixture.h"
#include "weaved/dns/addr_filter.h"

#define UNANSWERED_MAX 512

static size_t kept;

static struct played netcfg;

static void
begin(void)
{
	start_child(dns_main);
	connect_as(&netcfg, IMSG_PIPE, PROC_NETCFG);
}

static void
done(void *arg, const struct dns_found *found)
{
	kept = found->naddrs;
}

static struct addr_filter *
query(bool strict)
{
	return addr_filter_query(
	    POD(1), strict, &(struct dns_found){{POD(2)}, 1}, done, NULL);
}

/* Returns how many addresses a container in this network gets. */
static size_t
count_kept(struct subnet network, bool strict)
{
	struct imsg_dns_networks networks = {1, {network}};
	struct addr_filter *filter = query(strict);

	kept = SIZE_MAX;
	advance(0);
	PLAY(&netcfg, IMSG_DNS_NETWORKS, netcfg.got[IMSG_DNS_CLIENT].id,
	    networks);
	addr_filter_free(filter);
	return kept;
}

TEST(network_with_impossible_length_contains_nothing)
{
	begin();
	ATF_CHECK_EQ(1, count_kept((struct subnet){POD(2), 32}, true));
	ATF_CHECK_EQ(0, count_kept((struct subnet){POD(2), 64}, true));
}

TEST(without_range_every_address_is_outside_it)
{
	const struct subnet other = {POD(256), 24};

	begin();
	ATF_CHECK_EQ(0, count_kept(other, false));
	settings.ipalloc_range = (struct subnet){0};
	ATF_CHECK_EQ(1, count_kept(other, false));
}

TEST(queries_are_refused_while_netcfg_hangs)
{
	struct addr_filter *filter;

	begin();
	for (int i = 0; i < UNANSWERED_MAX; i++) {
		ATF_REQUIRE((filter = query(false)) != NULL);
		addr_filter_free(filter);
	}
	ATF_CHECK(query(false) == NULL);
	connect_as(&netcfg, IMSG_PIPE, PROC_NETCFG);
	ATF_CHECK((filter = query(false)) != NULL);
	addr_filter_free(filter);
}
