/*
 * Limits on a pod's bandwidth, as runtimes pass on Kubernetes' annotations. A
 * busy machine can only make a transfer slower, so only its least time counts.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/guarded.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define BYTES 400000
/* BYTES at 8 Mbit/s, less the burst of 100 ms */
#define LEAST_MS 290
#define LIMITS(text) ", \"runtimeConfig\": {\"bandwidth\": {" text "}}"

/* Sends BYTES by TCP, and returns how long that took, ms. */
static uint64_t
transfer(struct pod *from, struct pod *to)
{
	static char data[BYTES];
	int out = traffic_socket(from->net, from->ns, AF_INET, SOCK_STREAM, 0);
	int listener = traffic_socket(to->net, to->ns, AF_INET, SOCK_STREAM, 0);
	struct sockaddr_in address = {AF_INET, 0, {inet_addr(to->address)}};
	struct pollfd in = {.events = POLLIN};
	socklen_t len = sizeof(address);
	size_t sent = 0, got = 0;
	uint64_t begun;
	ssize_t n;

	NET_WAIT(pod_pings(from, to, 56));
	ATF_REQUIRE(bind(listener, (void *)&address, len) == 0 &&
	    listen(listener, 1) == 0 &&
	    getsockname(listener, (void *)&address, &len) == 0 &&
	    connect(out, (void *)&address, len) == 0 &&
	    (in.fd = accept(listener, NULL, NULL)) != -1);
	for (begun = net_now(); got < BYTES; got += (size_t)n) {
		if ((n = send(out, data, BYTES - sent, MSG_DONTWAIT)) > 0)
			sent += (size_t)n;
		ATF_REQUIRE(poll(&in, 1, 60000) == 1);
		ATF_REQUIRE((n = recv(in.fd, data, BYTES, 0)) > 0);
	}
	close(out);
	close(in.fd);
	close(listener);
	return net_now() - begun;
}

/* Towards a pod of the same host and of another, with the guard on. */
TEST(limit_holds_locally_and_across_hosts)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a = guarded_host(net, 2), *b = guarded_host(net, 2);
	struct pod *reader, *writer, *others[2];

	host_start(a);
	host_start(b);
	NET_WAIT(net_full_mesh(net));
	/* as containerd writes it, and as the kubelet did for Docker */
	reader = guarded_pod(a, "shop", "reader",
	    LIMITS("\"IngressRate\": 8000000, \"IngressBurst\": 4294967295, "
		   "\"EgressRate\": 0, \"EgressBurst\": 0"));
	writer = guarded_pod(a, "shop", "writer",
	    LIMITS("\"egressRate\": 8000000, \"egressBurst\": 2147483647"));
	others[0] = guarded_pod(a, "shop", "near", "");
	others[1] = guarded_pod(b, "shop", "far", "");
	for (size_t i = 0; i < 2; i++) {
		ATF_CHECK(transfer(others[i], reader) >= LEAST_MS);
		ATF_CHECK(transfer(writer, others[i]) >= LEAST_MS);
	}
	NET_WAIT(transfer(reader, others[0]) < LEAST_MS);
	NET_WAIT(transfer(others[0], writer) < LEAST_MS);
	net_run(a->ns, "test $(tc qdisc | grep -c 'tbf.* rate 8Mbit') = 2");
	ATF_CHECK(!guarded_poses(writer, "10.32.0.99", others[0]));
}

TEST(del_and_reset_remove_ifb_device)
{
	static const char fast[] = LIMITS("\"egressRate\": 1000000000000000");
	struct host *host = guarded_host(net_new(NET_ENCRYPTED), 1);
	const struct cni_call del = {.host = host,
	    .command = "DEL",
	    .container = "one",
	    .ifname = "eth0",
	    .conf = CNI_CONF};
	struct pod *one, *two;
	char output[256];

	host_start(host);
	one = guarded_pod(host, "shop", "one", fast);
	two = guarded_pod(host, "shop", "two", LIMITS("\"egressRate\": 1000"));
	NET_WAIT(pod_pings(one, two, 1300));
	ATF_REQUIRE_EQ(0, cni_run(&del)->status);
	net_run(host->ns, "test $(ip -o link | grep -c ifbwe) = 1");
	net_enter(host->ns);
	ATF_REQUIRE_EQ(0, host_ctl(host, output, sizeof(output), "reset"));
	net_leave(host->net);
	net_run(host->ns, "! ip link | grep ifbwe");
}

TEST(invalid_rate_is_refused)
{
	struct host *host = net_host(net_new(NET_ENCRYPTED));
	const struct cni_call add = {.host = host,
	    .command = "ADD",
	    .container = "one",
	    .ifname = "eth0",
	    .netns = cni_netns(net_namespace(host->net)),
	    .conf = "{\"cniVersion\": \"1.0.0\", \"name\": \"weave\"" LIMITS(
		"\"egressRate\": \"1M\"") "}"};

	ATF_CHECK(strstr(cni_run(&add)->msg, "\"egressRate\" must be") != NULL);
}
