/* The name server and Docker's driver, with full tables. */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "regress/lib/clients/dig.h"
#include "regress/lib/clients/docker.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/net/sizes/sizes_fixture.h"

#define OWN_NAMES 16384

static struct host *
add_host(struct net *net, int names)
{
	struct host *host = net_host(net);
	char line[160];

	host_option(host, "dns", "127.0.0.1:53");
	host_option(host, "dns-upstream", "127.0.0.3:53");
	snprintf(line, sizeof(line),
	    "\"10.%d.%%d.%%d kept n%%d.h%d.weave.local. weave:extern\\n\", i / 256, i %% 256, i",
	    32 + host->number, host->number);
	write_lines(host, "state/dns-names", names, line);
	if (host->number > 1)
		host_peer(host, net->hosts[0].address);
	return host;
}

static void
check_names(struct host *host)
{
	/* The peers' names may keep the engine from answering in time. */
	NET_WAIT(
	    exits_saying(host, "dns add more 10.32.0.2", 1, "too many names"));
	NET_WAIT(dig_finds(host, "last.weave.local", "10.32.0.1\n"));
	for (int peer = 2; peer <= 5; peer++) {
		char name[32], address[32];

		snprintf(name, sizeof(name), "n16383.h%d.weave.local", peer);
		snprintf(address, sizeof(address), "10.%d.63.255\n", 32 + peer);
		NET_WAIT(dig_finds(host, name, address));
	}
	NET_WAIT(WARNS(host, NAMES_DROPPED)); /* all 65,536 have come */
}

TEST(host_keeps_16384_own_names_and_65536_of_others)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = add_host(net, OWN_NAMES - 1);

	host_start(host);
	weavectl_require(host, "dns add last 10.32.0.1");
	for (int i = 0; i < 4; i++)
		host_start(add_host(net, OWN_NAMES));
	check_twice(host, check_names);
	host_start(add_host(net, 1));
	NET_WAIT(
	    dig_finds(&net->hosts[5], "n0.h6.weave.local", "10.38.0.0\n") &&
	    host_connected(host, &net->hosts[5]));
	check_names(host);
	for (size_t i = 0; i < net->nhosts; i++)
		require_intact(&net->hosts[i]);
}

TEST(answer_has_1024_addresses)
{
	struct host *host = add_host(net_new(NET_PLAIN), 0);

	write_lines(host, "state/dns-names", 1100,
	    "\"10.32.%d.%d kept all.weave.local. weave:extern\\n\", i / 256, i % 256");
	host_start(host);
	NET_WAIT(
	    net_try(host->ns,
		"test $(dig @127.0.0.1 +tcp +short all.weave.local | grep -c ^10.32) = 1024") ==
	    0);
	require_intact(host);
}

static void
check_aliases(struct host *host)
{
	NET_WAIT(host_log_has(host, "only its first 256 names"));
	NET_WAIT(count_printed(host, "dns list", "10\\.32\\.0\\.1\\b") == 256);
}

TEST(container_has_256_names)
{
	struct host *host = docker_host(net_new(NET_PLAIN), 1);
	json_t *aliases = json_array();
	struct container container;
	char event[256];

	host_option(host, "dns", "10.77.0.1:53");
	host_option(host, "dns-upstream", "127.0.0.3:53");
	docker_start(host);
	host_start(host);
	container_init(&container, host, "many", "10.32.0.0/24");
	strlcpy(container.in[0].wanted, "10.32.0.1",
	    sizeof(container.in[0].wanted));
	ATF_REQUIRE_MSG(container_start(&container), "%s", docker_answer);
	for (int i = 0; i < 300; i++)
		json_array_append_new(aliases, json_sprintf("alias%d", i));
	docker_describe(host, container.number,
	    json_dumps(json_pack("{s:s, s:{s:{s:{s:s, s:o}}}}", "Name", "/many",
			   "NetworkSettings", "Networks", "weave", "IPAddress",
			   "10.32.0.1", "Aliases", aliases),
		0));
	snprintf(event, sizeof(event),
	    "{\"Type\":\"container\",\"Actor\":{\"ID\":\"" DOCKER_ID "\"}}",
	    container.number, 0);
	docker_send_event(host, event);
	check_twice(host, check_aliases);
}

/* The queries wait for the stopped engine. Returns how many get an answer. */
static size_t
ask_at_once(struct host *host, uint32_t senders, int each)
{
	static const char query[] =
	    "id\1\0\0\1\0\0\0\0\0\0\2n0\2h1\5weave\5local\0\0\1\0\1";
	const struct sockaddr_in to = {
	    AF_INET, htons(53), {htonl(INADDR_LOOPBACK)}};
	const pid_t engine = host_process(host, "engine");
	size_t answers = 0;
	int sockets[10];

	ATF_REQUIRE(kill(engine, SIGSTOP) == 0);
	for (uint32_t i = 0; i < senders; i++) {
		const struct sockaddr_in from = {
		    AF_INET, 0, {htonl(INADDR_LOOPBACK + 10 + i)}};

		sockets[i] =
		    traffic_socket(host->net, host->ns, AF_INET, SOCK_DGRAM, 0);
		ATF_REQUIRE(bind(sockets[i], (const struct sockaddr *)&from,
				sizeof(from)) == 0);
		for (int j = 0; j < each; j++)
			sendto(sockets[i], query, sizeof(query) - 1, 0,
			    (const struct sockaddr *)&to, sizeof(to));
		NET_WAIT(
		    net_try(host->ns,
			"grep -q ':0035 .* 00000000:00000000 ' /proc/net/udp") ==
		    0);
	}
	ATF_REQUIRE(kill(engine, SIGCONT) == 0);
	/* The server answers in order. */
	NET_WAIT(dig_finds(host, "n0.h1.weave.local", "10.33.0.0\n"));
	for (uint32_t i = 0; i < senders; i++)
		answers += traffic_drain(sockets[i]);
	return answers;
}

TEST(up_to_480_queries_about_containers_wait)
{
	struct host *host = add_host(net_new(NET_PLAIN), 1);

	host_start(host);
	NET_WAIT(dig_finds(host, "n0.h1.weave.local", "10.33.0.0\n"));
	ATF_CHECK_EQ(64, ask_at_once(host, 1, 70));
	ATF_CHECK_EQ(480, ask_at_once(host, 10, 60));
	require_intact(host);
}
