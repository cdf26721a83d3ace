/*
 * TCP between pods, whose super-frames travel in pieces, on a link that loses,
 * repeats and reorders datagrams. sites.h draws the network.
 */
#include "regress/lib/hosts/lanes.h"
#include "regress/lib/hosts/releases.h"
#include "regress/lib/hosts/sites.h"
#include "regress/lib/test.h"

#define TCP_BYTES 4000000

struct link {
	struct net *net;
	struct host *a, *b;
	struct wire_shape *shape;
};

static struct link
link_new(void)
{
	struct sites *sites = sites_new(NET_ENCRYPTED);
	struct uplink *first = sites_host(ACCESS_PUBLIC, ACCESS_NONE), *second;

	sites->wired = true;
	second = sites_host(ACCESS_PUBLIC, ACCESS_NONE);
	host_peer(second->host, first->address[0]);
	return (struct link){
	    sites->net, first->host, second->host, second->shape};
}

/* Returns how many datagrams were full: longer than any with one segment. */
static unsigned
exchange(const struct link *link)
{
	sites_start();
	NET_WAIT(sites_path_is(link->a, link->b, "direct"));
	NET_WAIT(host_sum(link->a, "mtu") == 1414 &&
	    host_sum(link->b, "mtu") == 1414);
	*link->shape = (struct wire_shape){
	    .delay = 1, .queue = 1000, .loss = 2, .repeat = 2, .reorder = 2};
	ATF_CHECK(pod_exchanges_tcp(
	    sites_pod(link->a), sites_pod(link->b), TCP_BYTES));
	ATF_CHECK_EQ(0, link->shape->clear);
	ATF_CHECK_EQ(0, host_counter(link->a, "overlay.drop.bad_packet"));
	ATF_CHECK_EQ(0, host_counter(link->b, "overlay.drop.bad_packet"));
	net_check(link->net);
	return link->shape->full;
}

TEST(streams_survive_a_bad_link)
{
	const struct link link = link_new();

	ATF_CHECK(exchange(&link) > TCP_BYTES / 1500 / 4);
}

LANES_CASES(streams_survive_a_bad_link_with_several_workers)
{
	const struct link link = link_new();

	host_option(link.a, "workers", "4");
	host_option(link.b, "workers", "4");
	ATF_CHECK(exchange(&link) > TCP_BYTES / 1500 / 4);
}

static void
streams_survive_a_bad_link_to(const char *release)
{
	const struct link link = link_new();

	host_start_release(link.b, release);
	exchange(&link);
}
RELEASES(RELEASE_CASE, streams_survive_a_bad_link_to)
