#include <sys/socket.h>

#include <arpa/inet.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/guarded.h"
#include "regress/lib/traffic/traffic.h"

static const json_t *member(struct host *, const char *, const char *);

struct host *
guarded_host(struct net *net, int hosts)
{
	struct host *host = net_host(net);

	host_option(host, "guard", "yes");
	host_option(host, "ipalloc-range", "10.32.0.0/24");
	host_option(host, "ipalloc-init", "consensus=%d", hosts);
	if (host->number > 1)
		host_peer(host, net->hosts[0].address);
	return host;
}

struct pod *
guarded_pod(struct host *host, const char *namespace, const char *name,
    const char *keys)
{
	char conf[1024];

	snprintf(conf, sizeof(conf),
	    "{\"cniVersion\": \"1.0.0\", \"name\": \"weave\", "
	    "\"type\": \"weave-net\"%s}",
	    keys);
	return cni_pod_with(host, name, namespace, name, conf);
}

/* The result is valid until the next call. */
static const json_t *
member(struct host *host, const char *name, const char *path)
{
	static json_t *root;
	const json_t *port;
	size_t i;

	json_decref(root);
	root = host_show(host, "pod guard");
	json_array_foreach(json_object_get(root, "Ports"), i, port)
		if (strcmp(cni_text(port, "Name"), name) == 0 ||
		    strcmp(cni_text(port, "Port"), name) == 0)
			return cni_get(port, path);
	return NULL;
}

const char *
guarded_text(struct host *host, const char *name, const char *path)
{
	const char *text = json_string_value(member(host, name, path));

	return text != NULL ? text : "";
}

long long
guarded_number(struct host *host, const char *name, const char *path)
{
	return json_integer_value(member(host, name, path));
}

/*
 * A datagram from the pod's own address follows the forged one. When it has
 * arrived, the forged one will not come any more.
 */
bool
guarded_poses(struct pod *from, const char *source, struct pod *to)
{
	int forged =
	    traffic_socket(from->net, from->ns, AF_INET, SOCK_DGRAM, 0);
	int honest = traffic_udp(from, 0), on = 1;
	struct pollfd in = {traffic_udp(to, TRAFFIC_PORT), POLLIN, 0};
	struct sockaddr_in address = {.sin_family = AF_INET};
	bool arrived = false;
	char got = 0;

	NET_WAIT(pod_pings(from, to, 56));
	address.sin_addr.s_addr = inet_addr(source);
	ATF_REQUIRE(setsockopt(forged, IPPROTO_IP, IP_TRANSPARENT, &on,
			sizeof(on)) == 0);
	ATF_REQUIRE(bind(forged, (void *)&address, sizeof(address)) == 0);
	address.sin_addr.s_addr = inet_addr(to->address);
	address.sin_port = htons(TRAFFIC_PORT);
	ATF_REQUIRE(
	    sendto(forged, "f", 1, 0, (void *)&address, sizeof(address)) == 1);
	ATF_REQUIRE(
	    sendto(honest, "h", 1, 0, (void *)&address, sizeof(address)) == 1);
	while (poll(&in, 1, got == 'h' ? 50 : 60000) == 1 &&
	    recv(in.fd, &got, 1, 0) == 1)
		arrived |= got == 'f';
	ATF_REQUIRE(got != 0);
	close(forged);
	close(honest);
	close(in.fd);
	return arrived;
}
