#include <stdio.h>

#include "regress/lib/ipv6.h"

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
