/*
 * Meshes of two original Weave routers and one weaved. Each pair connects,
 * whichever end dials.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/traffic/cleartext.h"
#include "regress/lib/hosts/weaver.h"

#define PAIRS 3
#define LOG_MAX (1 << 20)

static struct net *mesh_new(enum net_cipher, bool);
static void mesh_start(struct net *, unsigned);
static void mesh_stop(struct net *);
static void mesh_restarts(struct net *);
static char *mesh_complaints(struct host *);
static void mesh_compare(struct net *, struct host *);
static void mesh_directions(enum net_cipher);
static void mesh_discovers(size_t);
static void mesh_same_complaints(enum net_cipher);

/*
 * Hosts 1 and 2 run the original router, host 3 runs weaved. If "control" is
 * true, there are also hosts 4 to 6, which all run the original router, for
 * comparison.
 */
static struct net *
mesh_new(enum net_cipher cipher, bool control)
{
	struct net *net;
	size_t i;

	weaver_required();
	net = net_new(cipher);
	weaver_host(net);
	weaver_host(net);
	host_option(net_host(net), "protocol", "weave");
	for (i = 3; control && i < 6; i++)
		weaver_host(net);
	return net;
}

/*
 * Bit n of "directions" chooses which host of pair n dials. Discovery is off,
 * so no other host dials.
 */
static void
mesh_start(struct net *net, unsigned directions)
{
	static const int pairs[PAIRS][2] = {{0, 1}, {0, 2}, {1, 2}};
	size_t i, base;

	for (i = 0; i < net->nhosts; i++) {
		net->hosts[i].npeers = 0;
		if (net->hosts[i].kind == HOST_WEAVER)
			host_option(&net->hosts[i], "no-discovery", "true");
		else
			host_option(&net->hosts[i], "discovery", "no");
	}
	for (base = 0; base < net->nhosts; base += 3)
		for (i = 0; i < PAIRS; i++) {
			bool second = (directions >> i & 1) != 0;
			struct host *a, *b;

			a = &net->hosts[base + (size_t)pairs[i][second]];
			b = &net->hosts[base + (size_t)pairs[i][!second]];
			host_peer(a, b->address);
		}
	for (i = 0; i < net->nhosts; i++)
		host_start(&net->hosts[i]);
}

static void
mesh_stop(struct net *net)
{
	size_t i;

	for (i = 0; i < net->nhosts; i++)
		host_stop(&net->hosts[i]);
}

static void
mesh_directions(enum net_cipher cipher)
{
	struct net *net = mesh_new(cipher, false);
	unsigned directions;
	size_t i;

	for (directions = 0; directions < 1u << PAIRS; directions++) {
		printf("directions %u\n", directions);
		mesh_start(net, directions);
		for (i = net->npods; i < 3; i++)
			net_pod(&net->hosts[i], 1376);
		NET_WAIT(net_full_mesh(net));
		NET_WAIT(net_pings_all(net));
		mesh_stop(net);
	}
	net_check(net);
}

/*
 * Tests discovery. At first, the hosts know only the address of host number
 * "last_sent", which runs Weave Net in one test and weaved in the other.
 */
static void
mesh_discovers(size_t last_sent)
{
	struct net *net = mesh_new(NET_ENCRYPTED, false);
	size_t i;

	for (i = 0; i < 3; i++)
		if (i != last_sent)
			host_peer(
			    &net->hosts[i], net->hosts[last_sent].address);
	for (i = 0; i < 3; i++)
		host_start(&net->hosts[i]);
	for (i = 0; i < 3; i++)
		net_pod(&net->hosts[i], 1376);
	NET_WAIT(net_full_mesh(net));
	NET_WAIT(net_pings_all(net));
	net_check(net);
}

TEST(router_learns_of_router)
{
	mesh_discovers(0);
}

TEST(router_learns_of_weaved)
{
	mesh_discovers(2);
}

TEST(router_connects_both_ways_encrypted)
{
	mesh_directions(NET_ENCRYPTED);
}

TEST(router_connects_both_ways_unencrypted)
{
	mesh_directions(NET_PLAIN);
}

/* Restarts every host. Then all connections must come back. */
static void
mesh_restarts(struct net *net)
{
	size_t i;

	for (i = 0; i < net->nhosts; i++) {
		host_stop(&net->hosts[i]);
		host_start(&net->hosts[i]);
	}
	for (i = 0; i < net->nhosts; i++)
		NET_WAIT_LONG(90,
		    host_connections(&net->hosts[i], "established", NULL) == 2);
}

/*
 * Returns the messages of level warning or above that an original Weave router
 * has logged, each only once. Times, names and addresses are cut out, because
 * they differ between runs.
 */
static char *
mesh_complaints(struct host *host)
{
	char line[1024], *all, *p, *q;
	size_t used = 0;
	FILE *f;

	ATF_REQUIRE((all = calloc(1, LOG_MAX)) != NULL);
	ATF_REQUIRE((f = fopen(host->log, "re")) != NULL);
	while (fgets(line, sizeof(line), f) != NULL) {
		if (strncmp(line, "INFO", 4) == 0 ||
		    strncmp(line, "DEBU", 4) == 0 || strlen(line) < 34)
			continue;
		for (p = q = line + (line[4] == ':' ? 33 : 0); *p != '\0'; p++)
			if (strchr("0123456789abcdef:.", *p) == NULL)
				*q++ = *p;
		*q = '\0';
		if (strstr(all, line + (line[4] == ':' ? 33 : 0)) == NULL)
			used += (size_t)snprintf(all + used, LOG_MAX - used,
			    "%s", line + (line[4] == ':' ? 33 : 0));
	}
	fclose(f);
	return all;
}

static void
mesh_compare(struct net *net, struct host *host)
{
	char *line, *mixed, *next, *real[3];

	for (size_t i = 0; i < 3; i++)
		real[i] = mesh_complaints(&net->hosts[3 + i]);
	next = mixed = mesh_complaints(host);
	while ((line = strsep(&next, "\n")) != NULL)
		ATF_CHECK_MSG(strstr(real[0], line) != NULL ||
			strstr(real[1], line) != NULL ||
			strstr(real[2], line) != NULL,
		    "only towards weaved: %s", line);
	free(mixed);
	for (size_t i = 0; i < 3; i++)
		free(real[i]);
}

/*
 * The original routers must not log any complaint about weaved that they do not
 * also log about each other.
 */
static void
mesh_same_complaints(enum net_cipher cipher)
{
	struct net *net = mesh_new(cipher, true);
	size_t i;

	mesh_start(net, 0);
	for (i = 0; i < net->nhosts; i++)
		net_pod(&net->hosts[i], 1376);
	for (i = 0; i < net->nhosts; i++)
		NET_WAIT(
		    host_connections(&net->hosts[i], "established", NULL) == 2);
	mesh_restarts(net);
	for (i = 0; i < 3; i++) {
		NET_WAIT(
		    pod_pings(&net->pods[i], &net->pods[(i + 1) % 3], 1000));
		NET_WAIT(pod_exchanges_tcp(
		    &net->pods[i], &net->pods[(i + 1) % 3], 200000));
	}
	for (i = 0; i < 2; i++)
		mesh_compare(net, &net->hosts[i]);
	net_check(net);
}

TEST(encrypted_restarts_cause_no_new_complaint)
{
	mesh_same_complaints(NET_ENCRYPTED);
}

TEST(plain_restarts_cause_no_new_complaint)
{
	mesh_same_complaints(NET_PLAIN);
}
