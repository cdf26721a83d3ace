/*
 * Plays Docker: makes its calls to the driver, moves the interface as it does,
 * and answers the watcher from files.
 */
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/guarded.h"
#include "regress/lib/traffic.h"

#define POOL "weave-10.32.0.0/24-10.32.0.0/24"
#define ID "%09d%055d" /* of an endpoint or container: its number, and 0 */

static char answer[8192];

static struct sockaddr_un
socket_of(const struct host *host, const char *name)
{
	struct sockaddr_un sun = {.sun_family = AF_UNIX};

	snprintf(
	    sun.sun_path, sizeof(sun.sun_path), "%s/%s", host->directory, name);
	return sun;
}

static const char *call(struct host *, const char *, const char *, ...)
    __attribute__((format(printf, 3, 4)));

static void
send_text(int fd, const char *text)
{
	if (send(fd, text, strlen(text), MSG_NOSIGNAL) == -1)
		perror("send");
}

/* Returns the answer. Host 2 is asked by the name of Weave Net's driver. */
static const char *
call(struct host *host, const char *method, const char *fmt, ...)
{
	struct sockaddr_un sun = socket_of(host,
	    host->number == 2 ? "docker/plugins/weavemesh.sock"
			      : "docker/plugins/weave.sock");
	int fd = socket(AF_UNIX, SOCK_STREAM, 0);
	char body[1024];
	size_t len = 0;
	va_list ap;
	ssize_t n;

	va_start(ap, fmt);
	vsnprintf(body, sizeof(body), fmt, ap);
	va_end(ap);
	for (char *c = body; (c = strchr(c, '\'')) != NULL;)
		*c = '"';
	ATF_REQUIRE(connect(fd, (struct sockaddr *)&sun, sizeof(sun)) == 0);
	dprintf(fd,
	    "POST /%s HTTP/1.1\r\nHost: \r\nContent-Length: %zu\r\n\r\n%s",
	    method, strlen(body), body);
	while ((n = read(fd, answer + len, sizeof(answer) - 1 - len)) > 0)
		len += (size_t)n;
	answer[len] = '\0';
	close(fd);
	ATF_REQUIRE_MSG(len > 0, "no answer to %s", method);
	return answer;
}

#define HAS(text, part) \
	ATF_REQUIRE_MSG(strstr(text, part) != NULL, "%s", answer)

static void
copy_member(const char *key, char *to, size_t size)
{
	const char *value = strstr(answer, key);

	ATF_REQUIRE_MSG(value != NULL, "%s", answer);
	value += strlen(key) + strlen("\":\"");
	snprintf(to, size, "%.*s", (int)strcspn(value, "\"/"), value);
}

static struct host *
docker_host(struct net *net, int hosts)
{
	struct host *host = guarded_host(net, hosts);

	host_option(host, "docker", "yes");
	host_option(host, "docker-directory", "%s", host->directory);
	return host;
}

static struct pod *
run(struct host *host, int number, const char *wanted)
{
	struct pod *pod = &host->net->pods[host->net->npods++];
	char link[16];

	*pod = (struct pod){
	    host->net, host, net_namespace(host->net), number, .mtu = 1376};
	call(host, "IpamDriver.RequestAddress",
	    "{'PoolID':'" POOL "','Address':'%s','Options':null}", wanted);
	copy_member("Address", pod->address, sizeof(pod->address));
	HAS(call(host, "NetworkDriver.CreateEndpoint",
		"{'EndpointID':'" ID "','Interface':{'Address':'%s/24'}}",
		number, 0, pod->address),
	    "\"02:77:0a:20:00:");
	HAS(call(host, "NetworkDriver.Join", "{'EndpointID':'" ID "'}", number,
		0),
	    "224.0.0.0/4");
	copy_member("SrcName", link, sizeof(link));
	net_run(host->ns, "ip link set %s netns %s", link, net_path(pod->ns));
	net_run(pod->ns,
	    "ip link set %s name eth0 up && ip address add %s/24 dev eth0",
	    link, pod->address);
	return pod;
}

static void
stop(struct pod *pod)
{
	HAS(call(pod->host, "NetworkDriver.DeleteEndpoint",
		"{'EndpointID':'" ID "'}", pod->number, 0),
	    "\n{}");
	HAS(call(pod->host, "IpamDriver.ReleaseAddress",
		"{'PoolID':'" POOL "','Address':'%s'}", pod->address),
	    "\n{}");
}

static bool
tells(struct host *host, const char *command, const char *text)
{
	static char output[65536];

	return host_ctl(host, output, sizeof(output), command) == 0 &&
	    strstr(output, text) != NULL;
}

ATF_TC_WITHOUT_HEAD(containers);
ATF_TC_BODY(containers, tc)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *a = docker_host(net, 2), *b = docker_host(net, 2);
	struct pod *x, *y;

	host_start(a);
	host_start(b);
	HAS(call(a, "Plugin.Activate", "%s", ""), "IpamDriver");
	HAS(call(a, "IpamDriver.RequestPool", "{'Pool':'10.32.0.0/24'}"), POOL);
	HAS(call(a, "IpamDriver.RequestPool", "{'Pool':''}"), POOL);
	HAS(answer, "\"Pool\":\"0.0.0.0/0\"");
	HAS(call(a, "NetworkDriver.CreateNetwork",
		"{'IPv4Data':[{'AddressSpace':'weavelocal'}]}"),
	    "\n{}");
	x = run(a, 1, "");
	y = run(b, 2, "10.32.0.77");
	NET_WAIT(30, pod_pings(x, y, 1300));
	ATF_CHECK(!guarded_poses(x, "10.32.0.99", y));
	HAS(call(a, "IpamDriver.RequestAddress",
		"{'PoolID':'" POOL "','Address':'10.32.0.77'}"),
	    "\"Error\"");

	/* The driver has nothing to remember. */
	host_stop(b);
	host_start(b);
	stop(y);
	ATF_CHECK(net_try(b->ns, "ip link | grep -q vethwl") != 0);
	y = run(a, 3, "10.32.0.77");

	/* A container ends while weaved is stopped. */
	host_stop(a);
	net_run(y->ns, "ip link set eth0 netns %s", net_path(a->ns));
	host_start(a);
	y = run(a, 4, "10.32.0.77");
	ATF_CHECK(net_try(a->ns, "ip link show vethwl000000003") != 0);
	for (int i = 0; i < 2; i++)
		HAS(call(a, "IpamDriver.RequestAddress",
			"{'PoolID':'" POOL "','Address':'%s'}",
			(i == 0 ? x : y)->address),
		    "\"Error\"");
	NET_WAIT(30, pod_pings(x, y, 1300));
}

/* A container does not inherit the connections of its address. */
ATF_TC_WITHOUT_HEAD(connections);
ATF_TC_BODY(connections, tc)
{
	static const char tracked[] =
	    "grep -q 'src=%s .* dport=7777 ' /proc/net/nf_conntrack";
	struct net *net = net_new(NET_PLAIN);
	struct host *host = docker_host(net, 1);
	struct pod *x, *y;

	host_start(host);
	ATF_REQUIRE(tells(host, "expose 10.32.0.200/24", ""));
	x = run(host, 1, "10.32.0.1");
	y = run(host, 2, "10.32.0.2");
	for (int i = 0; i < 2; i++) {
		const struct pod *pod = i == 0 ? x : y;

		net_run(pod->ns, "bash -c 'echo >/dev/udp/10.32.0.200/7777'");
		NET_WAIT(30, net_try(host->ns, tracked, pod->address) == 0);
	}
	stop(x);
	run(host, 3, x->address);
	ATF_CHECK(net_try(host->ns, tracked, x->address) != 0);
	ATF_CHECK(net_try(host->ns, tracked, y->address) == 0);
}

ATF_TC_WITHOUT_HEAD(weave_net);
ATF_TC_BODY(weave_net, tc)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = docker_host(net, 1);
	struct pod old = {net, host, net_namespace(net), 7, "10.32.0.7"};

	net_run(host->ns,
	    "ip link add weave up type bridge && ip link add vethwl000000007 "
	    "up master weave type veth peer name eth0 netns %s",
	    net_path(old.ns));
	net_run(old.ns,
	    "ip link set eth0 up && ip address add 10.32.0.7/24 dev eth0");
	host_start(host);
	ATF_CHECK(
	    !guarded_poses(&old, "10.32.0.99", run(host, 1, "10.32.0.1")));
	HAS(call(host, "IpamDriver.RequestAddress",
		"{'PoolID':'" POOL "','Address':'10.32.0.7'}"),
	    "port:vethwl000000007");
	stop(&old);
	run(host, 8, "10.32.0.7");
}

ATF_TC_WITHOUT_HEAD(refusals);
ATF_TC_BODY(refusals, tc)
{
	static const char *const cases[][3] = {
	    {"IpamDriver.RequestPool", "{'Pool':'10.9.0.0/24'}", "within"},
	    {"IpamDriver.RequestPool", "{'Pool':'x'}", "within"},
	    {"IpamDriver.RequestPool", "{'V6':true}", "IPv6"},
	    {"IpamDriver.RequestPool", "[", "JSON"},
	    {"IpamDriver.RequestAddress", "{'PoolID':7}", "--ipam-driver"},
	    {"IpamDriver.RequestAddress",
		"{'PoolID':'" POOL "','Address':'10.9.0.1'}", "subnet"},
	    {"IpamDriver.ReleaseAddress", "{'Address':'10.32.0.200'}", "\n{}"},
	    {"NetworkDriver.CreateNetwork",
		"{'IPv4Data':[{'AddressSpace':'LocalDefault'}]}",
		"--ipam-driver"},
	    {"NetworkDriver.CreateEndpoint",
		"{'Interface':{'Address':'10.32.0.200/24'}}", "not assigned"},
	    {"NetworkDriver.DeleteEndpoint", "{'EndpointID':'../x'}",
		"invalid"},
	    {"NetworkDriver.Other", "{}", " 404 "},
	};
	struct net *net = net_new(NET_PLAIN);
	struct host *host = docker_host(net, 1), *without = net_host(net);
	struct stat st;

	host_start(host);
	ATF_REQUIRE(tells(host, "expose 10.32.0.200/24", ""));
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		HAS(call(host, cases[i][0], "%s", cases[i][1]), cases[i][2]);
	/* The host's own address is not Docker's to release. */
	HAS(call(host, "IpamDriver.RequestAddress",
		"{'PoolID':'" POOL "','Address':'10.32.0.200'}"),
	    "weave:expose");
	ATF_REQUIRE(stat(socket_of(host, "docker/plugins/weave.sock").sun_path,
			&st) == 0);
	ATF_CHECK(st.st_uid == 0 && st.st_gid == 0 && (st.st_mode & 07) == 0);
	host_start(without);
	ATF_CHECK_EQ(0, host_process(without, "docker"));
}

/*
 * Stands in for Docker's API. Container N is described by the file N of the
 * host's directory; container 9 is locked. Events come from the pipe.
 */
static void
serve(const struct host *host, int listener, int events)
{
	char request[1024], text[2048], path[256];
	const char *inspect = "GET /containers/0";
	ssize_t n;
	int fd, file;

	while ((fd = accept(listener, NULL, NULL)) != -1) {
		n = read(fd, request, sizeof(request) - 1);
		request[n < 0 ? 0 : n] = '\0';
		if (strstr(request, " HTTP/1.0\r\n") == NULL)
			_exit(1);
		if (strstr(request, "/000000009") != NULL)
			continue;
		send_text(fd, "HTTP/1.0 200 OK\r\nServer: test\r\n\r\n");
		if (strstr(request, "GET /events?") != NULL &&
		    net_fork() == 0) {
			while ((n = read(events, text, sizeof(text))) > 0)
				send(fd, text, (size_t)n, MSG_NOSIGNAL);
			_exit(0);
		}
		if (strstr(request, "GET /containers/json ") != NULL)
			dprintf(fd,
			    "[{\"Id\":\"../x\",\"Labels\":{\"\\u0000\":\"\"}},{\"Id\":\"" ID
			    "\"},{\"Id\":\"" ID "\"}]",
			    9, 0, 1, 0);
		snprintf(path, sizeof(path), "%s/%.1s", host->directory,
		    request + strlen(inspect) + 7);
		if (strstr(request, inspect) != NULL &&
		    (file = open(path, O_RDONLY)) != -1 &&
		    (n = read(file, text, sizeof(text))) > 0)
			send(fd, text, (size_t)n, MSG_NOSIGNAL);
		close(fd);
	}
	_exit(1);
}

static void
describe(const struct host *host, int number, const char *name)
{
	char path[256], text[1024];

	snprintf(path, sizeof(path), "%s/%d", host->directory, number);
	snprintf(text, sizeof(text),
	    "{\"Name\":\"/%s\",\"Config\":{\"Env\":[\"\\u0000\"],\"Hostname\":"
	    "\"host%d\",\"Domainname\":\"weave.local\"},\"NetworkSettings\":{"
	    "\"Networks\":{\"bridge\":{\"IPAddress\":\"172.17.0.2\",\"Aliases\":"
	    "[\"foreign\"]},\"weave\":{\"IPAddress\":\"10.32.0.%d\",\"Aliases\":"
	    "[7,\"no good\",\"service\"]}}}}",
	    name, number, number);
	net_write_file(path, text);
}

ATF_TC_WITHOUT_HEAD(names);
ATF_TC_BODY(names, tc)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = docker_host(net, 1);
	struct sockaddr_un sun = socket_of(host, "docker.sock");
	int listener = socket(AF_UNIX, SOCK_STREAM, 0), events[2];
	struct pod *second;

	ATF_REQUIRE(pipe(events) == 0 &&
	    bind(listener, (struct sockaddr *)&sun, sizeof(sun)) == 0 &&
	    listen(listener, 16) == 0);
	if (net_fork() == 0)
		serve(host, listener, events[0]);
	host_option(host, "dns", "127.0.0.1:53");
	host_start(host);
	describe(host, 1, "first");
	run(host, 1, "10.32.0.1");
	NET_WAIT(30, tells(host, "dns-lookup service", "10.32.0.1"));
	ATF_CHECK(tells(host, "dns-lookup first", "10.32.0.1"));
	ATF_CHECK(tells(host, "dns-lookup host1", "10.32.0.1"));

	second = run(host, 2, "10.32.0.2");
	describe(host, 2, "second");
	dprintf(events[1],
	    "nonsense\n{\"Type\":\"network\",\"Action\":\"connect\","
	    "\"Actor\":{\"ID\":\"n\",\"Attributes\":{\"container\":\"" ID
	    "\"}}}\n",
	    2, 0);
	NET_WAIT(30, tells(host, "dns-lookup service", "10.32.0.2"));
	ATF_CHECK(!tells(host, "status dns", "foreign"));

	describe(host, 1, "re.named");
	dprintf(events[1],
	    "{\"Type\":\"container\",\"Action\":\"rename\","
	    "\"Actor\":{\"ID\":\"" ID "\"}}\n",
	    1, 0);
	NET_WAIT(
	    30, tells(host, "dns-lookup re.named.weave.local", "10.32.0.1"));
	ATF_CHECK(!tells(host, "status dns", "first"));
	stop(second);
	NET_WAIT(30, !tells(host, "status dns", "second"));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, containers);
	ATF_TP_ADD_TC(tp, connections);
	ATF_TP_ADD_TC(tp, weave_net);
	ATF_TP_ADD_TC(tp, refusals);
	ATF_TP_ADD_TC(tp, names);
	return atf_no_error();
}
