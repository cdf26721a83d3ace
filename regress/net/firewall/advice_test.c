/*
 * Each command that the status or a guide prints for a firewall changes only
 * what its sentence says. The tests try the same TCP connections before and
 * after they run the command as printed.
 *
 *	  pod x   pod y     container
 *	    |       |           |
 *	+---weave---+---br-5a1c0e77b2d4---+
 *	|              host               +--- outside
 *	+---------------------------------+
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <poll.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/net/firewall/firewall_fixture.h"

#define HOST "10.77.0.1"
#define OUTSIDE "10.77.0.2"
#define POD_Y "10.32.0.2"
#define DOCKER "172.19.0.1"
#define CONNECT_MS 900 /* shorter than the pause before a second SYN */

#define PUBLISH                                                                  \
	"sed -n '/^## Publish a port/,$s/^    \\(nft .*\\)/\\1/p' "              \
	"$WEAVED_SRCDIR/docs/guides/containers.md | sed 's/10[0-9.]*:80$/" POD_Y \
	":80/' | sh -e"
#define CHAIN(hook, rules)                                        \
	"nft 'table inet wall { chain c { type filter hook " hook \
	" priority 0; " rules "; }; }'"
#define INPUT_DROPS    \
	CHAIN("input", \
	    "policy drop; iif lo accept; ct state established accept")
/* What passes a host that filters only forwarded packets. */
#define TO_HOST "x>host outside>host"

static struct net *net;
static struct host *host;
static bool is_gateway;
static int x, outside, container = -1;

static const struct {
	const char *name;
	const int *from;
	const char *address;
	uint16_t port;
} connections[] = {
    {"x>y", &x, POD_Y, 80},
    {"x>outside", &x, OUTSIDE, 80},
    {"x>banned", &x, OUTSIDE, 81},
    {"x>hijacked", &x, OUTSIDE, 8081}, /* nothing listens there */
    {"outside>y", &outside, POD_Y, 80},
    {"outside>published", &outside, HOST, 8081},
    {"x>host", &x, GATEWAY, 80},
    {"outside>host", &outside, HOST, 80},
    {"x>dns", &x, HOST, 53},
    {"outside>dns", &outside, HOST, 53},
    {"x>other-dns", &x, GATEWAY, 53},
    {"container>host", &container, DOCKER, 80},
    {"container>dns", &container, DOCKER, 53},
};

#define CONNECTIONS (sizeof(connections) / sizeof(connections[0]))

/* Calls bind() or connect() for a new socket in the namespace. */
static int
open_socket(int ns, bool listens, const char *address, uint16_t port)
{
	const struct sockaddr_in at = {
	    AF_INET, htons(port), {inet_addr(address)}};
	const struct sockaddr *sa = (const void *)&at;
	int fd;

	net_enter(ns);
	fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	net_leave(net);
	if (listens)
		ATF_REQUIRE(
		    bind(fd, sa, sizeof(at)) == 0 && listen(fd, 1000) == 0);
	else
		(void)connect(fd, sa, sizeof(at));
	return fd;
}

/* Connects in parallel. Returns true if only the expected attempts succeed. */
static bool
only_these_connect(const char *expected)
{
	const uint64_t end = net_now() + CONNECT_MS;
	char names[512] = "";
	int fds[CONNECTIONS];

	for (size_t i = 0; i < CONNECTIONS; i++)
		fds[i] = *connections[i].from == -1
		    ? -1
		    : open_socket(*connections[i].from, false,
			  connections[i].address, connections[i].port);
	for (size_t i = 0; i < CONNECTIONS; i++) {
		struct pollfd pfd = {fds[i], POLLOUT};
		const uint64_t now = net_now();

		if (fds[i] == -1)
			continue;
		poll(&pfd, 1, now < end ? (int)(end - now) : 0);
		if (pfd.revents == POLLOUT)
			strlcat(names,
			    DETAIL("%s%s", names[0] == '\0' ? "" : " ",
				connections[i].name),
			    sizeof(names));
		close(fds[i]);
	}
	printf("connected: %s\n", names);
	return strcmp(names, expected) == 0;
}

/* Makes the hosts. The test then loads a firewall, and calls start(). */
static void
begin(void)
{
	net = net_new(NET_PLAIN);
	host = net_host(net);
	outside = net_host(net)->ns;
	net_run(host->ns,
	    "sysctl -qw net.bridge.bridge-nf-call-iptables=1 net.ipv4.ip_forward=1");
	net_run(outside, "ip route add default via " HOST);
	open_socket(host->ns, true, "0.0.0.0", 80);
	open_socket(outside, true, "0.0.0.0", 80);
	open_socket(outside, true, "0.0.0.0", 81);
}

static void
begin_gateway(void)
{
	begin();
	host_option(host, "expose", GATEWAY "/16");
	is_gateway = true;
}

static void
begin_node(void)
{
	struct kubeapi *api;

	begin_gateway();
	api = kubeapi_new(&net->hosts[1]);
	kubeapi_option(api, host);
	kubeapi_node(api, "host1", host->address);
}

static void
start(void)
{
	int y;

	host_start(host);
	if (is_gateway)
		ATF_REQUIRE(exits_saying(
		    host, "ip expose --gateway " GATEWAY "/16", 0, ""));
	x = net_pod(host, PAIR_MTU)->ns;
	y = net_pod(host, PAIR_MTU)->ns;
	net_run(x, "ip route add default via " GATEWAY);
	net_run(y, "ip route add default via " GATEWAY);
	open_socket(y, true, POD_Y, 80);
}

/* The status advises a command that begins with "program". */
static void
check_advice(const char *program, const char *before, const char *after)
{
	char command[CAUSE_TEXT_MAX];

	NET_WAIT(find_cure(host, command));
	ATF_CHECK_MSG(
	    strncmp(command, program, strlen(program)) == 0, "%s", command);
	NET_WAIT(only_these_connect(before));
	ATF_CHECK(cure(host) > 0);
	NET_WAIT(only_these_connect(after));
}

TEST(published_port_redirects_only_connections_to_the_host)
{
	begin_gateway();
	start();
	NET_WAIT(
	    only_these_connect("x>y x>outside x>banned outside>y " TO_HOST));
	net_run(host->ns, "%s", PUBLISH);
	NET_WAIT(only_these_connect(
	    "x>y x>outside x>banned outside>y outside>published " TO_HOST));
}

TEST(guide_opens_docker_firewall_only_towards_pods)
{
	begin_gateway();
	load(host, "docker");
	net_run(host->ns, "iptables -I DOCKER-USER -p tcp --dport 81 -j DROP");
	start();
	NET_WAIT(only_these_connect("x>y x>outside " TO_HOST));
	net_run(host->ns,
	    "grep -o 'iptables -A FORWARD[^`]*' $WEAVED_SRCDIR/docs/reference/install.md | sh -e");
	NET_WAIT(only_these_connect("x>y x>outside outside>y " TO_HOST));
}

TEST(nft_advice_keeps_what_the_chain_drops_on_purpose)
{
	begin_gateway();
	net_run(host->ns, "%s; %s", PUBLISH,
	    CHAIN("forward", "policy drop; tcp dport 81 drop"));
	start();
	check_advice(
	    "nft", TO_HOST, "x>y x>outside outside>published " TO_HOST);
}

TEST(gateway_without_pods_or_bridge_netfilter_gets_advice)
{
	begin_gateway();
	net_run(host->ns, "sysctl -qw net.bridge.bridge-nf-call-iptables=0");
	net_run(host->ns, CHAIN("forward", "policy drop;"));
	host_start(host);
	NET_WAIT(host_has_cause(host, CAUSE_CHAIN_DROPS));
	net_run(host->ns, "sysctl -qw net.ipv4.ip_forward=0");
	NET_WAIT(!host_doctor_says(host, "drops forwarded"));
}

TEST(nft_advice_says_if_it_precedes_the_chains_rules)
{
	begin_gateway();
	net_run(host->ns, CHAIN("forward", "tcp dport 81 drop; reject"));
	start();
	NET_WAIT(host_doctor_says(host, "ahead of all its rules"));
	check_advice("nft", TO_HOST, "x>y x>outside x>banned " TO_HOST);
}

TEST(nft_advice_precedes_the_rejection_of_a_whole_protocol)
{
	begin_gateway();
	net_run(
	    host->ns, CHAIN("forward", "policy drop; reject with tcp reset"));
	start();
	check_advice("nft", TO_HOST, "x>y x>outside x>banned " TO_HOST);
}

TEST(nft_advice_follows_the_rejection_of_a_port)
{
	begin_gateway();
	net_run(host->ns,
	    CHAIN("forward",
		"policy drop; ct state invalid drop; tcp dport 81 reject"));
	start();
	check_advice("nft", TO_HOST, "x>y x>outside " TO_HOST);
}

TEST(iptables_advice_keeps_what_the_chain_drops_on_purpose)
{
	begin_gateway();
	load(host, "docker_legacy");
	net_run(host->ns,
	    "%s; iptables-legacy -I DOCKER-USER -p tcp --dport 81 -j DROP",
	    PUBLISH);
	start();
	check_advice("iptables-legacy", TO_HOST,
	    "x>y x>outside outside>published " TO_HOST);
}

/*
 * The host has no address in the mesh, but forwards for a pod that sends to the
 * bridge's MAC address.
 */
static void
stays_no_gateway(const char *program, const char *firewall)
{
	begin();
	net_run(host->ns, "%s", firewall);
	start();
	net_run(host->ns,
	    "ip route add 10.32.0.0/16 dev weave && "
	    "sysctl -qw net.ipv4.conf.weave.proxy_arp=1 net.ipv4.neigh.weave.proxy_delay=0");
	net_run(x, "ip route replace default dev eth0");
	check_advice(program, "outside>host", "x>y outside>host");
}

TEST(nft_advice_makes_no_gateway)
{
	stays_no_gateway("nft",
	    CHAIN("forward", "policy drop; iifname u0 tcp sport 80 accept"));
}

TEST(iptables_advice_makes_no_gateway)
{
	stays_no_gateway("iptables-nft",
	    "iptables-nft -A FORWARD -i u0 -p tcp --sport 80 -j ACCEPT; iptables-nft -A FORWARD -j DROP");
}

TEST(removal_of_weave_net_rules_spares_those_of_the_operator)
{
	begin_gateway();
	start();
	net_run(host->ns,
	    "set -e; i=iptables; $i -N WEAVE-NPC; $i -t nat -N WEAVE; "
	    "$i -A FORWARD -i weave -p tcp --dport 81 -j DROP; "
	    "$i -t nat -A PREROUTING ! -i weave -p tcp --dport 8081 -j DNAT --to " POD_Y
	    ":80; "
	    "$i -A FORWARD -o weave -j WEAVE-NPC; "
	    "$i -A FORWARD -o weave -m state --state NEW -j NFLOG --nflog-group 86; "
	    "$i -A FORWARD -o weave -j DROP; $i -t nat -A POSTROUTING -j WEAVE");
	NET_WAIT(host_has_cause(host, CAUSE_WEAVE_NAT));
	check_advice("iptables", TO_HOST,
	    "x>y x>outside outside>y outside>published " TO_HOST);
	net_run(host->ns, "! iptables -S | grep NFLOG");
}

static void
load_real(const char *name)
{
	unpack(host);
	load(host, name);
}

/* The health check, which needs a range, finds that its queries are lost. */
static void
start_with_dns(void)
{
	host_option(host, "ipalloc-range", "10.32.0.0/16");
	host_option(host, "dns", HOST ":53");
	host_option(host, "dns-upstream", "127.0.0.2:53");
	start();
	open_socket(host->ns, true, GATEWAY, 53);
	NET_WAIT(host_ctl(host, (char[256]){0}, 256,
		     "ip allocate x 10.32.8.0/24") == 0);
}

TEST(nft_advice_opens_only_the_name_server_to_pods)
{
	begin_gateway();
	net_run(host->ns, INPUT_DROPS);
	start_with_dns();
	check_advice("nft", "x>y x>outside x>banned outside>y",
	    "x>y x>outside x>banned outside>y x>dns");
}

TEST(ufw_advice_opens_only_the_name_server_to_pods)
{
	begin_gateway();
	load_real("ufw");
	start_with_dns();
	check_advice(
	    "ufw", "x>y x>outside x>banned", "x>y x>outside x>banned x>dns");
}

TEST(nft_advice_opens_a_node_only_to_pods)
{
	begin_node();
	net_run(host->ns, INPUT_DROPS);
	start();
	NET_WAIT(host_doctor_says(host, "all ports of this node"));
	check_advice("nft", "x>y x>outside x>banned outside>y",
	    "x>y x>outside x>banned outside>y x>host");
}

/* As after "ufw default reject routed". */
static void
load_rejecting_ufw(void)
{
	unpack(host);
	net_run(host->ns,
	    "sed -i '/^DEFAULT_FORWARD/s/DROP/REJECT/' %s/etc/default/ufw",
	    host->directory);
	load(host, "ufw");
}

TEST(ufw_advice_lets_pods_out_only)
{
	begin_gateway();
	load_rejecting_ufw();
	start();
	check_advice("ufw", "", "x>y x>outside x>banned");
}

TEST(ufw_advice_opens_a_node_only_for_pods)
{
	begin_node();
	load_rejecting_ufw();
	start();
	NET_WAIT(host_doctor_says(host, "from and to pods"));
	NET_WAIT(host_doctor_says(host, "all ports of this node"));
	check_advice("ufw", "", "x>y x>outside x>banned outside>y x>host");
}

TEST(firewalld_advice_says_that_it_opens_the_host_to_pods)
{
	begin_gateway();
	load_real("firewalld");
	start();
	NET_WAIT(host_doctor_says(host, "every port of this host"));
	check_advice("firewall-cmd", "", "x>y x>outside x>banned x>host");
}

/* A service of compose asks through the bridge of its project's network. */
static void
start_with_compose(void)
{
	container = net_namespace(net);
	net_run(host->ns,
	    "b=br-5a1c0e77b2d4; ip link add $b up type bridge && ip address add " DOCKER
	    "/16 dev $b && "
	    "ip link add c up master $b type veth peer name eth0 netns %s",
	    net_path(container));
	net_run(container,
	    "ip link set eth0 up && ip address add 172.19.0.2/16 dev eth0");
	host_option(host, "ipalloc-range", "10.32.0.0/16");
	host_option(host, "health-check", "no");
	host_option(host, "dns", DOCKER ":53");
	host_option(host, "dns-upstream", "127.0.0.2:53");
	host_option(host, "docker", "yes");
	host_option(host, "docker-directory", "%s", host->directory);
	start();
}

TEST(nft_advice_opens_the_name_server_to_all_networks_of_docker)
{
	begin();
	net_run(host->ns,
	    INPUT_DROPS
	    "; nft add rule inet wall c iifname docker_gwbridge udp dport 53 accept");
	start_with_compose();
	check_advice("nft", "x>y", "x>y container>dns");
}

TEST(ufw_advice_opens_the_name_server_to_all_networks_of_docker)
{
	begin();
	load_real("ufw");
	net_run(host->ns, "ufw allow in on docker_gwbridge to any port 53");
	start_with_compose();
	check_advice("ufw", "x>y", "x>y container>dns");
}
