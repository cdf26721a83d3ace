/*
 * Two hosts with a gateway and a name server, a pod of weaved on each, and an
 * outside server that has no route to pods.
 */
#ifndef NET_STATUS_DIAGNOSE_FIXTURE_H
#define NET_STATUS_DIAGNOSE_FIXTURE_H

#include <sys/socket.h>

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/guarded.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/test.h"

#define OUTSIDE "10.77.0.3"
#define RULE(family, hook, rule)                                     \
	"nft 'table " family " t { chain c { type filter hook " hook \
	" priority 0; " rule "; }; }'"
#define TC_DROP(link, direction)                                      \
	"tc qdisc add dev " link " clsact && tc filter add dev " link \
	" " direction " bpf da bytecode '1,6 0 0 2,'"

static struct net *net;
static struct host *a, *b, *outside;
static struct pod *web, *db, *cache; /* 10.32.0.2, on b, and 10.32.0.3 */

static inline void
listen_at(int ns, uint16_t port)
{
	const struct sockaddr_in any = {AF_INET, htons(port)};
	int fd = traffic_socket(net, ns, AF_INET, SOCK_STREAM, 0);

	ATF_REQUIRE(bind(fd, (const struct sockaddr *)&any, sizeof(any)) == 0 &&
	    listen(fd, 1024) == 0);
}

/* Host b runs only if "both" is true. */
static inline void
begin(bool both)
{
	net = net_new(NET_ENCRYPTED);
	a = guarded_host(net, 1);
	b = guarded_host(net, 1);
	outside = net_host(net);
	listen_at(outside->ns, 80);
	host_option(b, "ipalloc-init", "observer");
	host_peer(b, a->address);
	for (struct host *host = a; host <= (both ? b : a); host++) {
		net_run(host->ns, "sysctl -qw net.ipv4.ip_forward=1");
		host_option(host, "dns", "%s:53", host->address);
		host_option(host, "dns-upstream", OUTSIDE ":53");
		host_option(host, "health-target", OUTSIDE ":80");
		host_start(host);
		NET_WAIT(exits_saying(host, "ip expose", 0, "10.32."));
		if (host == b)
			db = guarded_pod(b, "shop", "db", "");
		else {
			web = guarded_pod(a, "shop", "web", "");
			cache = guarded_pod(a, "shop", "cache", "");
		}
	}
	/* Doctor finds a container's namespace by its processes. */
	for (size_t i = 0; i < net->npods; i++)
		if (net_fork() == 0) {
			net_enter(net->pods[i].ns);
			pause();
		}
}

#endif
