/* Hosts 1 and 3 know only host 2, which relays between them. */
#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

static struct net *line_new(enum net_cipher);
static void line_relays(enum net_cipher);

static struct net *
line_new(enum net_cipher cipher)
{
	struct net *net = net_new(cipher);
	size_t i;

	for (i = 0; i < 3; i++)
		host_option(net_host(net), "discovery", "no");
	host_peer(&net->hosts[1], net->hosts[0].address);
	host_peer(&net->hosts[2], net->hosts[1].address);
	net_cut(&net->hosts[0], &net->hosts[2]);
	for (i = 0; i < 3; i++)
		host_start(&net->hosts[i]);
	for (i = 0; i < 3; i++)
		net_pod(&net->hosts[i], 1376);
	return net;
}

static void
line_relays(enum net_cipher cipher)
{
	struct net *net = line_new(cipher);
	struct pod *first = &net->pods[0], *last = &net->pods[2];

	NET_WAIT(host_connections(&net->hosts[1], "established", NULL) == 2);
	NET_WAIT(net_pings_all(net));
	NET_WAIT(pod_exchanges_tcp(first, last, 500000));
	NET_WAIT(pod_pings_df(first, last, 1300));
	ATF_CHECK_EQ(20, pod_broadcasts(first, last, 20));
	ATF_CHECK_EQ(20, pod_broadcasts(first, &net->pods[1], 20));
	ATF_CHECK_EQ(20, pod_broadcasts(&net->pods[1], last, 20));
	ATF_CHECK_EQ(1, host_connections(&net->hosts[0], "established", NULL));
	net_check(net);
}

TEST(middle_host_relays_encrypted)
{
	line_relays(NET_ENCRYPTED);
}

TEST(middle_host_relays_unencrypted)
{
	line_relays(NET_PLAIN);
}
