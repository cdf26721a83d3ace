/* The names of Docker's containers. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/dig.h"
#include "regress/lib/clients/docker.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/test.h"

#define ALL "10.32.0.0/24"

/* Docker runs on this host, but weaved does not yet. */
static struct host *
unstarted_host(void)
{
	struct host *host = docker_host(net_new(NET_PLAIN), 1);

	host_option(host, "dns", "10.77.0.1:53");
	host_option(host, "dns-upstream", "127.0.0.3:53");
	docker_start(host);
	return host;
}

static struct host *
named_host(void)
{
	struct host *host = unstarted_host();

	host_start(host);
	return host;
}

static void
start(struct container *container, struct host *host, const char *name,
    const char *subnet, const char *address)
{
	container_init(container, host, name, subnet);
	strlcpy(
	    container->in[0].wanted, address, sizeof(container->in[0].wanted));
	ATF_REQUIRE_MSG(container_start(container), "%s", docker_answer);
}

/* Makes Docker describe a container that it does not run, and say so. */
static void
pretend(struct host *host, int number, const char *json)
{
	char event[256];

	docker_describe(host, number, json);
	snprintf(event, sizeof(event),
	    "{\"Type\":\"container\",\"Actor\":{\"ID\":\"" DOCKER_ID "\"}}",
	    number, 0);
	docker_send_event(host, event);
}

TEST(container_name_and_hostname_are_registered)
{
	struct host *host = named_host();
	struct container db;

	docker_send_event(host, "nonsense");
	start(&db, host, "first", ALL, "10.32.0.1");
	NET_WAIT(exits_saying(host, "dns-lookup first", 0, "10.32.0.1"));
	ATF_REQUIRE(exits_saying(host, "expose 10.32.0.200/24", 0, ""));
	pretend(host, DOCKER_LOCKED, "{}");
	pretend(host, db.number,
	    "{\"Name\":\"/re.named\",\"Config\":{\"Env\":[\"\\u0000\"],\"Hostname\":"
	    "\"node\",\"Domainname\":\"shop.weave.local\"},\"NetworkSettings\":{"
	    "\"Networks\":{\"bridge\":{\"IPAddress\":\"172.17.0.2\",\"Aliases\":"
	    "[\"foreign\"]},\"other\":{\"IPAddress\":\"10.32.0.200\",\"Aliases\":"
	    "[\"foreign\"]},\"weave\":{\"IPAddress\":\"10.32.0.1\",\"Aliases\":"
	    "[7,\"no good\",\"service\"]}}}}");
	NET_WAIT(exits_saying(host, "dns-lookup service", 0, "10.32.0.1"));
	ATF_CHECK(exits_saying(
	    host, "dns-lookup re.named.weave.local", 0, "10.32.0.1"));
	ATF_CHECK(exits_saying(host, "dns-lookup node", 0, "10.32.0.1"));
	ATF_CHECK(exits_saying(
	    host, "dns-lookup node.shop.weave.local", 0, "10.32.0.1"));
	ATF_CHECK(!exits_saying(host, "status dns", 0, "first"));
	ATF_CHECK(!exits_saying(host, "status dns", 0, "foreign"));
}

/* A name lives as long as its container has the address. */
TEST(name_ends_with_its_address)
{
	static const char gone[] =
	    "{\"Name\":\"/gone\",\"State\":{\"Running\":%s},\"NetworkSettings\":"
	    "{\"Networks\":{\"weave\":{\"IPAddress\":\"10.32.0.7\"}}}}";
	struct host *host = named_host();
	struct container db, shop, last;
	char text[256];

	start(&db, host, "db", ALL, "10.32.0.7");
	NET_WAIT(exits_saying(host, "dns-lookup db", 0, "10.32.0.7"));
	ATF_REQUIRE(exits_saying(host, "dns-add 10.32.0.7 -h manual", 0, ""));
	container_stop(&db);
	ATF_CHECK(!exits_saying(host, "dns-lookup db", 0, "10.32.0.7"));
	start(&shop, host, "shop", ALL, "10.32.0.7");
	NET_WAIT(exits_saying(host, "dns-lookup shop", 0, "10.32.0.7"));

	/* A stopped container's description still has the address. */
	snprintf(text, sizeof(text), gone, "false");
	pretend(host, 500, text);
	start(&last, host, "last", ALL, "");
	NET_WAIT(exits_saying(host, "dns-lookup last", 0, "10.32.0."));
	ATF_CHECK(!exits_saying(host, "status dns", 0, "gone"));

	/* An outdated description is read just before a container starts. */
	snprintf(text, sizeof(text), gone, "true");
	pretend(host, 500, text);
	NET_WAIT(exits_saying(host, "dns-lookup gone", 0, "10.32.0.7"));
	docker_describe(host, 500, NULL);
	container_rename(&shop, "shop");
	NET_WAIT(exits_saying(host, "dns-lookup shop", 0, "10.32.0.7"));
	ATF_CHECK(!exits_saying(host, "status dns", 0, "gone"));
	ATF_CHECK(exits_saying(host, "dns-lookup manual", 0, "10.32.0.7"));
}

TEST(renames_during_restart_are_noticed)
{
	struct host *host = named_host();
	struct container web;

	start(&web, host, "blue", ALL, "10.32.0.7");
	NET_WAIT(exits_saying(host, "dns-lookup blue", 0, "10.32.0.7"));
	docker_start(host);
	container_rename(&web, "green");
	NET_WAIT(exits_saying(host, "dns-lookup green", 0, "10.32.0.7"));
	ATF_CHECK(!exits_saying(host, "status dns", 0, "blue"));
	host_stop(host);
	container_rename(&web, "red");
	host_start(host);
	NET_WAIT(exits_saying(host, "dns-lookup red", 0, "10.32.0.7"));
	ATF_CHECK(!exits_saying(host, "status dns", 0, "green"));
}

/* Gives the container Docker's second interface, as port N of its bridge. */
static void
add_gateway(const struct container *container, int n)
{
	net_run(container->host->ns,
	    "ip link add gw%d up master docker_gwbridge type veth peer name eth1 netns %s",
	    n, net_path(container->ns));
	net_run(container->ns,
	    "ip link set eth1 up && ip address add 172.18.0.2/16 dev eth1 && ip route add default via 172.18.0.1");
}

static bool
is_sent(
    const struct container *container, const char *options, const char *answer)
{
	return net_try(container->ns,
		   "dig -r +tries=1 +time=20 @10.77.0.1 +short %s api | sort | xargs | grep -x '%s'",
		   options, answer) == 0;
}

/* A container gets no address of a network that it is not in. */
TEST(container_gets_addresses_in_own_networks)
{
	struct host *host = named_host();
	struct container front, back, proxy, db;
	pid_t netcfg;

	net_run(host->ns,
	    "ip link add docker_gwbridge up type bridge && ip address add 172.18.0.1/16 dev docker_gwbridge");
	start(&front, host, "api", "10.32.0.16/28", "10.32.0.17");
	start(&back, host, "api", "10.32.0.32/28", "10.32.0.33");
	start(&proxy, host, "proxy", "10.32.0.16/28", "");
	start(&db, host, "db", "10.32.0.32/28", "");
	NET_WAIT(exits_saying(host, "dns-lookup db", 0, "10.32.0."));
	add_gateway(&proxy, 1);
	NET_WAIT(is_sent(&proxy, "", "10.32.0.17"));
	NET_WAIT(is_sent(&proxy, "+tcp", "10.32.0.17"));

	/* A name with dots hides the outside one only in its own network. */
	ATF_REQUIRE(exits_saying(
	    host, "dns-add 10.32.0.18 -h in.test.weave.local", 0, ""));
	ATF_REQUIRE(exits_saying(
	    host, "dns-add 10.32.0.34 -h out.test.weave.local", 0, ""));
	NET_WAIT(is_sent(&proxy, "out.test in.test", "10.32.0.17 10.32.0.18"));

	/* Another container gets the same address on Docker's bridge. */
	net_run(host->ns,
	    "ip link delete gw1 && ip neighbour flush dev docker_gwbridge");
	add_gateway(&db, 2);
	NET_WAIT(is_sent(&db, "", "10.32.0.33"));
	ATF_REQUIRE((netcfg = host_process(host, "netcfg")) > 0);
	kill(netcfg, SIGSTOP);
	ATF_CHECK(is_sent(&db, "", ""));
	kill(netcfg, SIGCONT);

	container_disconnect(&db, 0);
	strlcpy(db.in[0].subnet, "10.32.0.48/28", sizeof(db.in[0].subnet));
	ATF_REQUIRE(container_connect(&db, 0));
	ATF_CHECK(is_sent(&db, "", ""));

	/* An address outside the range is in none of the networks. */
	ATF_REQUIRE(exits_saying(host, "dns add api 192.0.2.7", 0, ""));
	NET_WAIT(is_sent(&db, "", "192.0.2.7"));
}

/* Stops a process of the daemon, and sends it this signal 1.5 s later. */
static void
stall(struct host *host, const char *process, const char *signal)
{
	const pid_t pid = host_process(host, process);

	ATF_REQUIRE(pid > 0 && kill(pid, SIGSTOP) == 0);
	net_run(host->ns, "{ sleep 1.5 && kill -%s %d; } &", signal, (int)pid);
}

/* The answer is late, but it has only the address in the client's network. */
TEST(query_waits_while_netcfg_stalls_or_restarts)
{
	struct host *host = named_host();
	struct container front, back, db;
	pid_t netcfg;

	net_run(host->ns,
	    "ip link add docker_gwbridge up type bridge && ip address add 172.18.0.1/16 dev docker_gwbridge");
	start(&front, host, "api", "10.32.0.16/28", "10.32.0.17");
	start(&back, host, "api", "10.32.0.32/28", "10.32.0.33");
	start(&db, host, "db", "10.32.0.32/28", "");
	add_gateway(&db, 1);
	NET_WAIT(exits_saying(host, "dns-lookup api", 0, "10.32.0.17") &&
	    is_sent(&db, "", "10.32.0.33"));
	stall(host, "netcfg", "CONT");
	ATF_CHECK(is_sent(&db, "", "10.32.0.33"));
	stall(host, "netcfg", "KILL");
	ATF_CHECK(is_sent(&db, "", "10.32.0.33"));
	/* This query comes while there is no netcfg. */
	stall(host, "parent", "CONT");
	ATF_REQUIRE((netcfg = host_process(host, "netcfg")) > 0);
	kill(netcfg, SIGKILL);
	ATF_CHECK(is_sent(&db, "", "10.32.0.33"));
}

TEST(long_answer_of_docker_is_survived)
{
	struct host *host = unstarted_host();
	struct container web;

	docker_babble(host);
	host_start(host);
	start(&web, host, "web", ALL, "");
	NET_WAIT(host_log_has(host, "Docker's answer is too long"));
	container_rename(&web, "shop");
	NET_WAIT(exits_saying(host, "dns-lookup shop", 0, "10.32.0."));
}

TEST(container_has_its_name_although_that_cannot_be_saved)
{
	struct host *host = named_host();
	struct container db;

	net_run(host->ns, "mkdir %s/state/dns-names.new", host->directory);
	start(&db, host, "db", ALL, "10.32.0.7");
	NET_WAIT(exits_saying(host, "dns lookup db", 0, "10.32.0.7"));
	NET_WAIT(exits_saying(host, "status", 0, "cannot save the DNS names"));

	/* An operator's name is refused, and takes no other one with it. */
	ATF_CHECK(
	    exits_saying(host, "dns add manual 10.32.0.9", 1, "unchanged"));
	ATF_CHECK(!exits_saying(host, "dns list", 0, "manual"));
	ATF_CHECK(exits_saying(host, "dns lookup db", 0, "10.32.0.7"));

	net_run(host->ns, "rmdir %s/state/dns-names.new", host->directory);
	NET_WAIT(!exits_saying(host, "status", 0, "cannot save the DNS names"));
	net_run(
	    host->ns, "grep -q db.weave %s/state/dns-names", host->directory);
}

TEST(status_warns_while_docker_cannot_be_asked_for_names)
{
	static const char warning[] = "lack their DNS names";
	struct host *host = unstarted_host();
	struct container db;

	ATF_REQUIRE(unlink(docker_socket(host, "docker.sock").sun_path) == 0);
	host_start(host);
	start(&db, host, "db", ALL, "10.32.0.7");
	NET_WAIT(exits_saying(host, "status", 0, warning));
	docker_start(host);
	NET_WAIT(exits_saying(host, "dns lookup db", 0, "10.32.0.7"));
	NET_WAIT(!exits_saying(host, "status", 0, warning));
}

/* All hosts give the container's own name, also after a restart of its host. */
TEST(reverse_lookup_gives_container_name)
{
	static const char format[] =
	    "{\"Name\":\"/%s\",\"Config\":{\"Hostname\":\"node\"},\"NetworkSettings\":{\"Networks\":{"
	    "\"weave\":{\"IPAddress\":\"10.32.0.1\",\"Aliases\":[\"api\",\"shop\",\"www\"]}}}}";
	struct host *host = named_host(), *other = net_host(host->net);
	struct container shop;
	char text[256];

	host_option(other, "dns", "127.0.0.1:53");
	host_peer(other, host->address);
	host_start(other);
	start(&shop, host, "shop", ALL, "10.32.0.1");
	snprintf(text, sizeof(text), format, "shop");
	pretend(host, shop.number, text);
	NET_WAIT(dig_finds(other, "www", "10.32.0.1\n"));
	ATF_CHECK(dig_finds(other, "-x 10.32.0.1", "shop.weave.local.\n"));
	snprintf(text, sizeof(text), format, "store");
	pretend(host, shop.number, text);
	NET_WAIT(dig_finds(
	    other, "-x 10.32.0.1 shop", "store.weave.local.\n10.32.0.1\n"));
	host_stop(host);
	NET_WAIT(dig_finds(other, "www", ""));
	host_option(host, "docker", "no");
	host_start(host);
	NET_WAIT(dig_finds(other, "-x 10.32.0.1", "store.weave.local.\n"));
}

static void
plug(struct host *host, int ns, const char *bridge, const char *address)
{
	net_run(host->ns,
	    "ip link add master %s up type veth peer name eth9 netns %s",
	    bridge, net_path(ns));
	net_run(ns,
	    "ip link set eth9 up && ip address add %s dev eth9 && ip route add default via 172.19.0.1",
	    address);
}

TEST(named_bridge_gets_answers_only_for_containers_of_the_mesh)
{
	struct host *host = named_host();
	struct container api, web,
	    machine = {host, .ns = net_namespace(host->net)};

	net_run(host->ns,
	    "ip link add br-shop up type bridge && ip address add 172.19.0.1/16 dev br-shop");
	start(&api, host, "api", "10.32.0.16/28", "10.32.0.17");
	start(&web, host, "web", "10.32.0.16/28", "");
	plug(host, web.ns, "br-shop", "172.19.0.2/16");
	plug(host, machine.ns, "br-shop", "172.19.0.3/16");
	NET_WAIT(is_sent(&web, "", "10.32.0.17"));
	NET_WAIT(is_sent(&web, "+tcp", "10.32.0.17"));
	NET_WAIT(net_try(machine.ns, "ping -qc1 -W1 %s", host->address) == 0);
	ATF_CHECK(!is_sent(&machine, "+time=2", "10.32.0.17"));
	ATF_CHECK(!is_sent(&machine, "+tcp", "10.32.0.17"));
}

TEST(status_names_a_container_whose_queries_cannot_arrive)
{
	static const char note[] = "container 10.32.0.17 is also in";
	struct host *host = named_host();
	struct container web;

	net_run(host->ns, "ip link add docker_gwbridge up type bridge");
	start(&web, host, "web", "10.32.0.16/28", "10.32.0.17");
	net_run(web.ns,
	    "sysctl -qw net.ipv6.conf.default.disable_ipv6=0 && ip link add six type veth && ip address add fd00::2/64 dev six");
	NET_WAIT(exits_saying(host, "status", 0, note));
	add_gateway(&web, 1);
	NET_WAIT(!exits_saying(host, "status", 0, note));
}
