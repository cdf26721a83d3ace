/*
 * Hosts leave a mesh whose other host runs a release or Weave Net, and an
 * address is in use on both.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/hosts/releases.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/hosts/weaver.h"
#include "regress/lib/test.h"

/* The first host runs this release, or Weave Net if that is NULL. */
static struct net *
start(const char *release)
{
	struct net *net = net_new(NET_ENCRYPTED);

	for (size_t i = 0; i < 3; i++) {
		struct host *host = i == 0 && release == NULL ? weaver_host(net)
							      : net_host(net);

		host_option(host, "ipalloc-range", "10.32.0.0/16");
		host_option(host, "ipalloc-init",
		    "seed=5a:00:00:00:00:01,5a:00:00:00:00:02,5a:00:00:00:00:03");
		if (i > 0)
			host_peer(host, net->hosts[0].address);
		if (i > 0 && release == NULL)
			host_option(host, "protocol", "weave");
		if (i == 0 && release != NULL)
			host_start_release(host, release);
		else
			host_start(host);
	}
	NET_WAIT(net_full_mesh(net));
	return net;
}

/* The first host confirms an rmpeer, and then that it is the heir. */
static void
rmpeer_and_reset_are_confirmed_by(const char *release)
{
	struct net *net = start(release);
	struct host *host = &net->hosts[1];

	host_kill(&net->hosts[2], SIGKILL);
	NET_WAIT(says(host, "rmpeer 5a:00:00:00:00:03", "16384 IPs taken"));
	ATF_CHECK_MSG(
	    says(host, "reset", "32768 IPs given to 5a:00:00:00:00:01"), "%s",
	    printed);
}
RELEASES(RELEASE_CASE, rmpeer_and_reset_are_confirmed_by)

/* A release reads the file that today's daemon has written. */
static void
saved_addresses_are_read_by(const char *release)
{
	struct host *host = net_host(net_new(NET_PLAIN));

	host_option(host, "ipalloc-range", "10.32.0.0/16");
	host_start(host);
	ATF_REQUIRE(says(host, "ip allocate mine", "10.32.0.1"));
	host_stop(host);
	host_start_release(host, release);
	net_set_build(release_build(release));
	ATF_CHECK(says(host, "ip list", "mine"));
}
RELEASES(RELEASE_CASE, saved_addresses_are_read_by)

TEST(real_router_inherits_addresses)
{
	weaver_required();
	rmpeer_and_reset_are_confirmed_by(NULL);
}

TEST(duplicate_of_real_router_is_reported)
{
	struct net *net;
	struct pod *pod;

	weaver_required();
	net = start(NULL);
	ATF_REQUIRE(weaver_http(&net->hosts[0], "PUT", "/ip/a/10.32.0.1/16",
	    printed, sizeof(printed)));
	net_pod(&net->hosts[0], 1376);
	pod = net_pod(&net->hosts[1], 1376);
	net_run(pod->ns, "ip address add 10.32.0.1/16 dev eth0");
	NET_WAIT(
	    says(&net->hosts[1], "status", cause_words(CAUSE_ADDRESS_TWICE)));
}
