#include <stdio.h>
#include <string.h>

#include "regress/lib/kube/kube_net.h"

static char output[65536];

struct kube_net
kube_net_new(size_t nodes)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct kubeapi *api = kubeapi_new(net_host(net));
	char name[16];

	for (size_t i = 0; i < nodes; i++) {
		struct host *host = net_host(net);

		kubeapi_option(api, host);
		host_option(host, "ipalloc-range", "10.32.0.0/24");
		snprintf(name, sizeof(name), "host%d", host->number);
		kubeapi_node(api, name, host->address);
	}
	return (struct kube_net){net, api};
}

void
kube_net_start(const struct kube_net *it)
{
	for (size_t i = 1; i < it->net->nhosts; i++)
		host_start(&it->net->hosts[i]);
}

bool
kube_has_target(struct host *host, const char *address)
{
	char line[32];

	snprintf(line, sizeof(line), "%s\n", address);
	return host_ctl(host, output, sizeof(output), "peer targets") == 0 &&
	    strstr(output, line) != NULL;
}

size_t
kube_count_log(struct host *host, const char *text)
{
	size_t n = 0;
	FILE *f = fopen(host->log, "re");

	ATF_REQUIRE(f != NULL);
	while (fgets(output, sizeof(output), f) != NULL)
		n += output[0] != '{' && strstr(output, text) != NULL;
	fclose(f);
	return n;
}
