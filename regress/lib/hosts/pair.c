#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/hosts/pair.h"

struct pair
pair_new(enum net_cipher cipher)
{
	struct pair pair = {.net = net_new(cipher)};

	pair.a = net_host(pair.net);
	pair.b = net_host(pair.net);
	host_peer(pair.b, pair.a->address);
	return pair;
}

void
pair_option_all(struct pair *pair)
{
	host_option(pair->a, "metrics", "127.0.0.1:6782");
	kubeapi_option(kubeapi_new(pair->b), pair->a);
	host_option(pair->a, "expect-npc", "yes");
}

void
host_option_containers(struct host *host)
{
	host_option(host, "ipalloc-range", "10.32.0.0/24");
	host_option(host, "dns", "127.0.0.1:53");
	host_option(host, "dns-upstream", "127.0.0.1:54");
	host_option(host, "docker", "yes");
	host_option(host, "docker-directory", "%s", host->directory);
}

void
pair_start(struct pair *pair, int mtu)
{
	host_start(pair->a);
	host_start(pair->b);
	pair->x = net_pod(pair->a, mtu);
	pair->y = net_pod(pair->b, mtu);
	pair_require(pair);
}

void
pair_require(struct pair *pair)
{
	NET_WAIT(host_connected(pair->a, pair->b) &&
	    host_connected(pair->b, pair->a));
	NET_WAIT(pod_pings(pair->x, pair->y, 56));
	NET_WAIT(pod_pings(pair->y, pair->x, 56));
}
