#include <stdio.h>

#include "regress/lib/hosts/ipv6.h"

void
host_ipv6(struct host *host, bool only)
{
	net_run(host->ns,
	    "sysctl -qw net.ipv6.conf.all.disable_ipv6=0 "
	    "net.ipv6.conf.u0.accept_dad=0 net.ipv6.conf.default.accept_dad=0 && "
	    "ip address add fd77::%d/64 dev u0 nodad",
	    host->number);
	if (!only)
		return;
	net_run(host->ns, "ip -4 address flush dev u0");
	snprintf(
	    host->address, sizeof(host->address), "fd77::%d", host->number);
}

struct pair
pair_ipv6(enum net_cipher cipher)
{
	struct pair pair = pair_new(cipher);

	host_ipv6(pair.a, true);
	host_ipv6(pair.b, true);
	pair.b->npeers = 0;
	host_peer(pair.b, "[fd77::1]:6783");
	return pair;
}
