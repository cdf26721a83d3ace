/*
 * Five hosts, each of which knows only one other at the start, find all others.
 */
#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define HOSTS 5

static void mesh5_forms(enum net_cipher);

static void
mesh5_forms(enum net_cipher cipher)
{
	struct net *net = net_new(cipher);
	struct host *host, *last = NULL;
	size_t i;

	for (i = 0; i < HOSTS; i++, last = host) {
		host = net_host(net);
		if (last != NULL)
			host_peer(host, last->address);
	}
	for (i = 0; i < HOSTS; i++)
		host_start(&net->hosts[i]);
	for (i = 0; i < HOSTS; i++)
		net_pod(&net->hosts[i], 1376);
	NET_WAIT(net_full_mesh(net));
	NET_WAIT(net_pings_all(net));
	net_check(net);
}

TEST(five_hosts_form_encrypted_mesh)
{
	mesh5_forms(NET_ENCRYPTED);
}

TEST(five_hosts_form_unencrypted_mesh)
{
	mesh5_forms(NET_PLAIN);
}
