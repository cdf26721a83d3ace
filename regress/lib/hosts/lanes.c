#include <sys/personality.h>

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/lanes.h"

void
lanes_use_tsan(void)
{
	static char build[PATH_MAX];

#ifdef WEAVED_SANITIZE
	atf_tc_skip("ThreadSanitizer cannot be combined with other sanitizers");
#endif
	strlcpy(build, net_program("tsan"), sizeof(build));
	net_set_build(build);
	/*
	 * The runtime of GCC 12 needs certain addresses for itself, which a
	 * kernel with vm.mmap_rnd_bits above 28 often gives to libraries.
	 */
	ATF_REQUIRE(personality(ADDR_NO_RANDOMIZE) != -1);
}

void
lanes_option(struct host *host, int workers)
{
	host_option(host, "workers", "%d", workers);
	net_run(host->ns,
	    "nft 'table inet lanes { set ports { type inet_service; "
	    "flags dynamic; }; chain c { type filter hook postrouting "
	    "priority 0; " LANES_FRAMES " add @ports { udp sport }; }; }'");
}

struct pair
lanes_pair(enum net_cipher cipher)
{
	struct pair pair = pair_new(cipher);

	lanes_option(pair.a, 4);
	lanes_option(pair.b, 4);
	return pair;
}

bool
lanes_send_from(struct host *host, struct load *load, const char *ports)
{
	net_run(host->ns, "nft flush set inet lanes ports");
	return load_passes(load) &&
	    net_try(host->ns,
		"seen=$(nft list set inet lanes ports | "
		"grep -v size | grep -oE '[0-9]{4,5}\\b' | sort -n | xargs); "
		"[ \"$seen\" = '%s' ] || "
		"{ echo \"host%d sends from $seen\"; exit 1; }",
		ports, host->number) == 0;
}

void
lanes_require(struct host *host, struct load *load, const char *ports)
{
	NET_WAIT(lanes_send_from(host, load, ports));
	load_forgive(load);
	load_require_in_order(load);
}

void
lanes_require_pair(struct pair *pair, struct load *load)
{
	NET_WAIT(lanes_send_from(pair->a, load, LANES_FOUR));
	lanes_require(pair->b, load, LANES_FOUR);
}

struct load *
lanes_start(struct pair *pair)
{
	struct load *load;

	pair_start(pair, PAIR_MTU);
	load = load_start(pair->x, pair->y);
	lanes_require_pair(pair, load);
	return load;
}

void
lanes_finish(struct net *net, struct load *load)
{
	for (size_t i = 0; i < net->nhosts; i++)
		if (net->hosts[i].kind == HOST_WEAVED && net->hosts[i].pid != 0)
			host_stop(&net->hosts[i]);
	load_stop(load);
	net_check(net);
}
