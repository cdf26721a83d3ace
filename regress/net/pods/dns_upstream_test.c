/* The name server towards upstream servers, under load, and without a port. */
#include <sys/mount.h>
#include <sys/stat.h>

#include <arpa/inet.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/sockaddr.h"
#include "regress/lib/clients/dig.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define UPSTREAM "127.0.0.3"
#define PER_ADDRESS 64
#define ALL_ADDRESSES 480
#define SERVFAIL 2
#define REFUSED 5
#define NOTAUTH 9 /* no answer of weaved has this code */

static struct host *host;

static void
prepare(const char *upstream)
{
	host = net_host(net_new(NET_PLAIN));
	host_option(host, "dns", "127.0.0.1:53");
	if (upstream != NULL)
		host_option(host, "dns-upstream", "%s:53", upstream);
}

static void
start(void)
{
	host_start(host);
	weavectl_require(host, "dns-add 10.32.0.7 -h db");
	NET_WAIT(dig_finds(host, "db", "10.32.0.7\n"));
}

static bool
dig_says(const char *question, const char *text)
{
	char arguments[256];

	snprintf(
	    arguments, sizeof(arguments), "@127.0.0.1 +time=20 %s", question);
	return strstr(dig(host->net, host->ns, arguments), text) != NULL;
}

static void
use_resolv_conf(const char *text)
{
	net_write_file("resolv.conf", text);
	ATF_REQUIRE(chmod("resolv.conf", 0644) == 0);
	ATF_REQUIRE(unshare(CLONE_NEWNS) == 0);
	ATF_REQUIRE(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	if (mount("resolv.conf", "/etc/resolv.conf", NULL, MS_BIND, NULL) == -1)
		atf_tc_skip("this machine has no /etc/resolv.conf");
}

/* Returns a socket that is bound to port 53 of this address, or connected. */
static int
port_53(const char *address, int type, bool server)
{
	struct endpoint at = {.port = 53};
	union sockaddr_ip name;
	socklen_t len;
	int fd;

	ATF_REQUIRE(ipaddr_parse(address, &at.addr));
	len = sockaddr_put(at, &name);
	fd = traffic_socket(host->net, host->ns, name.sa.sa_family, type, 0);
	ATF_REQUIRE((server ? bind(fd, &name.sa, len)
			    : connect(fd, &name.sa, len)) == 0);
	ATF_REQUIRE(!server || type == SOCK_DGRAM || listen(fd, 8) == 0);
	return fd;
}

/*
 * Answers each query with this code. By UDP, an answer to another question
 * comes first.
 */
static void
serve(const char *address, int type, uint8_t code)
{
	int listener = port_53(address, type, true);
	uint8_t bytes[512] = {0},
		*message = bytes + (type == SOCK_STREAM ? 2 : 0);

	if (net_fork() != 0)
		return;
	for (;;) {
		int fd = type == SOCK_STREAM ? accept(listener, NULL, NULL)
					     : listener;
		union sockaddr_ip from;
		socklen_t size = sizeof(from);
		ssize_t len =
		    recvfrom(fd, bytes, sizeof(bytes), 0, &from.sa, &size);

		if (len <= 0)
			_exit(1);
		message[2] |= 0x80;
		if (type == SOCK_DGRAM) {
			message[13] ^= 1;
			sendto(fd, bytes, (size_t)len, 0, &from.sa, size);
			message[13] ^= 1;
		}
		message[3] = code;
		sendto(fd, bytes, (size_t)len, 0, &from.sa, size);
	}
}

TEST(failing_server_yields_to_next)
{
	prepare(NULL);
	use_resolv_conf(
	    "nameserver 127.0.0.2\nnameserver 127.0.0.3\nnameserver 127.0.0.4\n");
	for (int tcp = 0; tcp < 2; tcp++) {
		serve("127.0.0.2", tcp ? SOCK_STREAM : SOCK_DGRAM, REFUSED);
		serve("127.0.0.3", tcp ? SOCK_STREAM : SOCK_DGRAM, SERVFAIL);
	}
	start();
	ATF_CHECK(dig_says("example.test", "SERVFAIL"));
	serve("127.0.0.4", SOCK_DGRAM, NOTAUTH);
	serve("127.0.0.4", SOCK_STREAM, NOTAUTH);
	ATF_CHECK(dig_says("example.test", "NOTAUTH"));
	ATF_CHECK(dig_says("+tcp example.test", "NOTAUTH"));
}

/* The first server is silent, and the second has a link-local address. */
TEST(silent_server_yields_to_link_local_one)
{
	int silent;

	prepare(NULL);
	net_run(host->ns,
	    "sysctl -qw net.ipv6.conf.u0.disable_ipv6=0 net.ipv6.conf.lo.disable_ipv6=0 "
	    "net.ipv6.bindv6only=1 && ip address add fe80::53/64 dev u0 nodad");
	use_resolv_conf("nameserver 127.0.0.2\nnameserver fe80::53%u0\n");
	silent = port_53("127.0.0.2", SOCK_DGRAM, true);
	serve("::", SOCK_DGRAM, NOTAUTH);
	start();
	ATF_CHECK(dig_says("a.test b.test c.test", "NOTAUTH"));
	ATF_CHECK_EQ(1, traffic_drain(silent));
}

TEST(answers_follow_dns_standards)
{
	prepare(UPSTREAM);
	serve(UPSTREAM, SOCK_DGRAM, NOTAUTH);
	start();
	ATF_CHECK(dig_says("db MX", "NOERROR"));
	ATF_CHECK(dig_says("org MX", "NOTAUTH"));
	ATF_CHECK(dig_says("+edns=1 +noednsnegotiation db", "BADVERS"));
	ATF_CHECK(dig_says("+dnssec db", "flags: do;"));
	ATF_CHECK(!dig_says("db", "flags: do;"));
	ATF_CHECK(dig_says("+opcode=2 db", "OPT PSEUDOSECTION"));
	ATF_CHECK(dig_says("+header-only", "OPT PSEUDOSECTION"));

	weavectl_require(host, "dns-add 10.32.0.9 -h localhost");
	ATF_CHECK(dig_finds(
	    host, "localhost A a.LocalHost AAAA", "127.0.0.1\n::1\n"));
	ATF_CHECK(dig_says("localhost MX", "ANSWER: 0, AUTHORITY: 1,"));
	ATF_CHECK(dig_says("notlocalhost.test", "NOTAUTH"));

	ATF_CHECK(
	    dig_says("web.weave.local", "\nweave.local.\t\t1\tIN\tSOA\t"));
	ATF_CHECK(
	    dig_says("db.weave.local AAAA", "\nweave.local.\t\t1\tIN\tSOA\t"));
	ATF_CHECK(dig_says("db AAAA", "\ndb.\t\t\t1\tIN\tSOA\t"));
	ATF_CHECK(dig_says("web", "\n.\t\t\t1\tIN\tSOA\t"));
	ATF_CHECK(dig_says("weave.local SOA", "ANSWER: 1, AUTHORITY: 0,"));

	weavectl_require(host, "dns-add 10.32.0.8 -h a.db.shop.weave.local");
	ATF_CHECK(dig_says("SHOP.weave.local", "NOERROR"));
	ATF_CHECK(dig_finds(host, "db.shop.weave.local", ""));
	ATF_CHECK(dig_says("hop.weave.local", "NXDOMAIN"));
	ATF_CHECK(dig_says("shop MX", "NOTAUTH"));
	weavectl_require(host, "dns-remove 10.32.0.8");
	ATF_CHECK(dig_says("shop.weave.local", "NXDOMAIN"));
}

/* Only a container's addresses hide those of an outside name. */
TEST(only_containers_shadow_outside_names)
{
	pid_t control;

	prepare(UPSTREAM);
	serve(UPSTREAM, SOCK_DGRAM, NOTAUTH);
	serve(UPSTREAM, SOCK_STREAM, NOTAUTH);
	start();
	weavectl_require(
	    host, "dns-add 10.32.0.8 -h api.shop.test.weave.local");
	ATF_CHECK(dig_finds(host, "api.SHOP.test", "10.32.0.8\n"));
	ATF_CHECK(dig_says("api.shop.test AAAA", "ANSWER: 0, AUTHORITY: 1,"));
	ATF_CHECK(dig_says("api.shop.test MX", "NOTAUTH"));
	ATF_CHECK(dig_says("shop.test", "NOTAUTH"));

	/* Outside names are answered while nobody looks names up. */
	ATF_REQUIRE((control = host_process(host, "control")) > 0);
	kill(control, SIGSTOP);
	ATF_CHECK(dig_says("a.test", "NOTAUTH"));
	ATF_CHECK(dig_says("+tcp b.test", "NOTAUTH"));
	kill(control, SIGCONT);
}

static bool
readable(int fd, int ms)
{
	return poll(&(struct pollfd){fd, POLLIN, 0}, 1, ms) == 1;
}

/*
 * Queries that wait for a silent server are limited, and leave room for the
 * names of containers. After a while the oldest gives way to a new one.
 */
TEST(waiting_queries_do_not_starve_names)
{
	static const char query[] = "id\1\0\0\1\0\0\0\0\0\0\1a\4test\0\0\1\0\1";
	int silent, client;
	size_t relayed;

	prepare(UPSTREAM);
	silent = port_53(UPSTREAM, SOCK_DGRAM, true);
	start();
	client = port_53("127.0.0.1", SOCK_DGRAM, false);
	for (int i = 0; i < 2 * PER_ADDRESS; i++)
		send(client, query, sizeof(query) - 1, 0);
	ATF_CHECK(dig_says("db", "10.32.0.7"));
	relayed = traffic_drain(silent);
	ATF_CHECK(relayed >= PER_ADDRESS);
	ATF_CHECK(relayed <= PER_ADDRESS + traffic_drain(client));
	NET_WAIT(send(client, query, sizeof(query) - 1, 0) > 0 &&
	    readable(silent, 100));
	ATF_CHECK(traffic_drain(client) >= 1);
}

TEST(tcp_clients_are_limited)
{
	static const uint8_t large[2 + 1025] = {4, 1, [7] = 1};
	int fd;
	char c;

	prepare(UPSTREAM);
	start();
	fd = port_53("127.0.0.1", SOCK_STREAM, false);
	ATF_REQUIRE(send(fd, large, sizeof(large), 0) == sizeof(large));
	ATF_CHECK(recv(fd, &c, 1, 0) <= 0);
	for (int i = 0; i <= PER_ADDRESS; i++)
		fd = port_53("127.0.0.1", SOCK_STREAM, false);
	/* An accepted connection would stay for 10 s. */
	ATF_CHECK(readable(fd, 8000) && recv(fd, &c, 1, 0) == 0);
	ATF_CHECK(dig_says("db", "10.32.0.7"));
	ATF_CHECK(dig_says("-b 127.0.0.9 +tcp db", "10.32.0.7"));
	ATF_CHECK(!host_log_has(host, "restart"));
}

/* More connections would use up the descriptors of the process. */
TEST(connections_are_limited)
{
	struct sockaddr_in to = {AF_INET, htons(53), {htonl(INADDR_LOOPBACK)}};
	struct sockaddr_in from = {AF_INET};
	int fd = -1;
	char c;

	prepare(UPSTREAM);
	start();
	for (uint32_t i = 0; i <= ALL_ADDRESSES; i++) {
		fd = traffic_socket(
		    host->net, host->ns, AF_INET, SOCK_STREAM, 0);
		from.sin_addr.s_addr = htonl(INADDR_LOOPBACK + i);
		ATF_REQUIRE(
		    bind(fd, (struct sockaddr *)&from, sizeof(from)) == 0);
		ATF_REQUIRE(
		    connect(fd, (struct sockaddr *)&to, sizeof(to)) == 0);
	}
	ATF_CHECK(readable(fd, 8000) && recv(fd, &c, 1, 0) == 0);
	ATF_CHECK(dig_says("db", "10.32.0.7"));
}

/* A query must not circle if dns-upstream names the server itself. */
TEST(query_does_not_circle)
{
	prepare("127.0.0.1");
	start();
	net_run(host->ns,
	    "nft 'table ip q { chain c { type filter hook input priority 0; udp dport 53 counter; }; }'");
	ATF_CHECK(dig_says("example.test", "SERVFAIL"));
	net_run(host->ns, "nft list table ip q | grep -q 'packets 1 '");
}

TEST(absent_listen_address_is_reported)
{
	prepare(UPSTREAM);
	host_option(host, "dns", "172.17.0.1:53");
	host_start(host);
	ATF_CHECK(host_doctor_says(host, "lacks the address 172.17.0.1"));
	net_run(host->ns, "ip address add 172.17.0.1/16 dev u0");
	ATF_CHECK(!host_doctor_says(host, "172.17.0.1"));
}

/* The host still tells its names to the others. */
TEST(names_spread_although_port_is_taken)
{
	struct host *other;

	prepare(UPSTREAM);
	port_53("127.0.0.1", SOCK_STREAM, true);
	other = net_host(host->net);
	host_option(other, "dns", "127.0.0.1:53");
	host_peer(other, host->address);
	host_start(host);
	host_start(other);
	weavectl_require(host, "dns-add 10.32.0.7 -h db");
	NET_WAIT(dig_finds(other, "db", "10.32.0.7\n"));
	ATF_CHECK(host_doctor_says(host, "127.0.0.1:53"));
	ATF_CHECK_EQ(0, host_process(host, "dns"));
	port_53("127.0.0.1", SOCK_DGRAM, true);
}

/* Each waiting query has its own socket. */
TEST(queries_for_a_silent_server_are_limited)
{
	static const char query[] = "id\1\0\0\1\0\0\0\0\0\0\1a\4test\0\0\1\0\1";
	const struct sockaddr_in to = {
	    AF_INET, htons(53), {htonl(INADDR_LOOPBACK)}};
	int clients[10];
	size_t idle, waiting = 0;
	pid_t pid;

	prepare(UPSTREAM);
	port_53(UPSTREAM, SOCK_DGRAM, true);
	start();
	idle = process_descriptors(pid = host_process(host, "dns"), "socket:");
	for (uint32_t i = 0; i < 10; i++) {
		const struct sockaddr_in from = {
		    AF_INET, 0, {htonl(INADDR_LOOPBACK + 10 + i)}};

		clients[i] =
		    traffic_socket(host->net, host->ns, AF_INET, SOCK_DGRAM, 0);
		ATF_REQUIRE(bind(clients[i], (const struct sockaddr *)&from,
				sizeof(from)) == 0);
	}
	for (int full = 0, round = 0; full < 10; round++) {
		ATF_REQUIRE(round < 5000);
		for (int i = 0; i < 100; i++)
			sendto(clients[i % 10], query, sizeof(query) - 1, 0,
			    (const struct sockaddr *)&to, sizeof(to));
		net_pause();
		waiting = process_descriptors(pid, "socket:") - idle;
		ATF_REQUIRE(waiting <= ALL_ADDRESSES);
		full += waiting == ALL_ADDRESSES;
	}
	ATF_CHECK(dig_says("db", "10.32.0.7"));
	ATF_CHECK_EQ(pid, host_process(host, "dns"));
}
