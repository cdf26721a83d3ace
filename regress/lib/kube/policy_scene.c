#include <sys/socket.h>

#include <netinet/in.h>

#include "regress/lib/kube/policy_scene.h"
#include "regress/lib/traffic/traffic.h"

struct scene
scene_make(bool guarded)
{
	struct scene it = {.net = net_new(NET_PLAIN)};
	const struct station *all[5];

	it.one = node_new(it.net);
	it.two = node_new(it.net);
	it.a = node_pod(it.one);
	it.b = node_pod(it.one);
	it.c = node_pod(it.two);
	all[0] = it.a;
	all[1] = it.b;
	all[2] = it.c;
	all[3] = &it.one->self;
	all[4] = &it.two->self;
	for (size_t i = 0; i < 5; i++) {
		station_listen(it.net, all[i], PORT);
		station_listen(it.net, all[i], OTHER_PORT);
	}
	if (guarded)
		nodes_guard();
	stations_await(it.net, PORT);
	return it;
}

struct scene
scene_new(void)
{
	return scene_make(true);
}

void
scene_start(struct scene *it)
{
	struct node *nodes[] = {it->one, it->two};

	for (int i = 0; i < 2; i++) {
		node_enforce(nodes[i]);
		node_begin(nodes[i], true);
		ATF_REQUIRE_EQ(0, node_commit(nodes[i]));
	}
}

void
scene_isolate(struct scene *it)
{
	node_begin(it->one, false);
	node_chain(it->one, 1, false, NULL, 0);
	node_isolate(it->one, it->a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it->one));
}

void
scene_require(const struct scene *it, const struct station *from,
    const struct station *to, uint16_t port, bool allowed)
{
	struct attempt attempts[2];

	for (int i = 0; i < 2; i++)
		attempts[i] = (struct attempt){.from = from,
		    .addr = to->addr,
		    .port = port,
		    .udp = i == 1,
		    .allowed = allowed};
	ATF_CHECK_EQ_MSG(0, attempts_run(it->net, attempts, 2),
	    "%08x to %08x port %u should be %s; TCP %d, UDP %d", from->addr,
	    to->addr, port, allowed ? "allowed" : "refused", attempts[0].done,
	    attempts[1].done);
}

struct flow
flow_open(const struct scene *it, const struct station *from,
    const struct station *to, int type)
{
	static uint16_t port = 20000;
	const struct sockaddr_in sin = {.sin_family = AF_INET,
	    .sin_port = htons(++port),
	    .sin_addr.s_addr = htonl(to->addr)};
	struct flow flow;
	int s = traffic_socket(it->net, to->ns, AF_INET, type, 0);

	flow.client = traffic_socket(it->net, from->ns, AF_INET, type, 0);
	ATF_REQUIRE(bind(s, (const struct sockaddr *)&sin, sizeof(sin)) == 0);
	ATF_REQUIRE(type == SOCK_DGRAM || listen(s, 1) == 0);
	ATF_REQUIRE(connect(flow.client, (const struct sockaddr *)&sin,
			sizeof(sin)) == 0);
	flow.server = type == SOCK_DGRAM ? s : accept(s, NULL, NULL);
	ATF_REQUIRE(flow.server != -1);
	return flow;
}
