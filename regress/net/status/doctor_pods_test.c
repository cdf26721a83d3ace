/*
 * "weavectl doctor" follows the way to a pod or to an outside address, and its
 * last line names the step that is broken.
 */
#include <sys/socket.h>

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/guarded.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/test.h"

#define DROP(hook, rule)                                                    \
	"nft 'table inet t { chain c { type filter hook " hook " priority " \
	"0; " rule "; }; }'"

static struct pair it;

/* Returns true if the last line begins with "step", and has these words. */
static bool
ends(struct host *host, const char *target, const char *step, const char *words)
{
	char command[128], *last;
	int status;

	snprintf(command, sizeof(command), "doctor %s", target);
	status = host_ctl(host, printed, sizeof(printed), command);
	fprintf(
	    stderr, "host%d# weavectl %s\n%s", host->number, command, printed);
	last = memrchr(printed, '\n', strlen(printed) - 1);
	last = last == NULL ? printed : last + 1;
	return status == (step[0] == 'p') &&
	    strncmp(last, step, strlen(step)) == 0 &&
	    strstr(last, words) != NULL;
}

#define WELL(host, target) NET_WAIT(ends(host, target, "ok       answer", ""))
#define BROKEN(host, target, step, words) \
	NET_WAIT(ends(host, target, "problem  " step, words))

/* Pod "web" is on host a, and pod "db" on host b. Both hosts are exposed. */
static void
begin(const char *range)
{
	char command[64];

	it.net = net_new(NET_ENCRYPTED);
	it.a = guarded_host(it.net, 2);
	it.b = guarded_host(it.net, 2);
	host_peer(it.b, it.a->address);
	for (struct host *host = it.a; host <= it.b; host++) {
		if (range != NULL) {
			net_run(host->ns,
			    "sysctl -qw net.ipv6.conf.default.disable_ipv6=0");
			host_option(host, "ipalloc-range", "%s", range);
		}
		host_option(host, "dns", "127.0.0.1:53");
		host_option(host, "dns-upstream", "127.0.0.3:53");
		host_start(host);
	}
	it.x = guarded_pod(it.a, "shop", "web", "");
	it.y = guarded_pod(it.b, "shop", "db", "");
	snprintf(command, sizeof(command), "dns-add %s -h db", it.y->address);
	weavectl_require(it.b, command);
	WELL(it.a, "db");
}

static void
listen_in(int ns, uint16_t port)
{
	struct sockaddr_in any = {AF_INET, htons(port)};
	int fd;

	net_enter(ns);
	fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	net_leave(it.net);
	ATF_REQUIRE(bind(fd, (struct sockaddr *)&any, sizeof(any)) == 0 &&
	    listen(fd, 64) == 0);
}

TEST(healthy_pod_passes_all_checks)
{
	json_t *root;

	begin(NULL);
	ATF_CHECK(ends(it.a, it.y->address, "ok       answer", "ping"));
	ATF_CHECK(strstr(printed, "belongs to host2\n") != NULL);
	ATF_CHECK(
	    strstr(printed, "ok       path       to host2: direct") != NULL);
	ATF_CHECK(
	    ends(it.a, "DB.weave.local", "ok       answer", it.y->address));
	ATF_CHECK(ends(it.b, "shop/db", "ok       answer", it.y->address));
	ATF_CHECK(strstr(printed, "is the pod db on this host") != NULL);
	ATF_CHECK(ends(it.a, "web db", "ok       answer", it.y->address));
	ATF_CHECK(strstr(printed, "the pod uses its own addresses") != NULL);
	ATF_CHECK(ends(it.a, "web nobody", "problem  address", "neither"));
	root = host_show(it.a, "doctor db");
	ATF_CHECK_STREQ("ok", cni_text(root, "Result"));
	ATF_CHECK_STREQ("path", cni_text(root, "Checks.1.Check"));
	json_decref(root);
	cni_pod(it.a, "0123456789abcdef");
	ATF_CHECK(ends(it.a, "01234567", "ok       answer", ""));
	/* A peer stays a peer. */
	host_ctl(it.a, printed, sizeof(printed), "doctor 10.77.0.2");
	ATF_CHECK(strstr(printed, "ok       peer ") == printed);
	/* In the DaemonSet's container, root may send neither pings nor ARP. */
	net_run(it.a->ns,
	    "setpriv --bounding-set=-net_raw,-sys_admin %s -s %s/ctl doctor web db | "
	    "grep -c 'answers TCP' | grep -qx 2",
	    net_program("weavectl"), it.a->directory);
	weavectl_require(it.a, "hide");
	ATF_CHECK(ends(it.a, "db", "unknown  answer", "answers ARP"));
}

TEST(ipv6_address_finds_its_host)
{
	char addr6[64];
	unsigned b[4];

	begin("10.32.0.0/16,fd00:32::/64");
	sscanf(it.y->address, "%u.%u.%u.%u", &b[0], &b[1], &b[2], &b[3]);
	snprintf(addr6, sizeof(addr6), "fd00:32::%x:%x", b[0] << 8 | b[1],
	    b[2] << 8 | b[3]);
	WELL(it.a, addr6);
	ATF_CHECK(strstr(printed, "belongs to host2\n") != NULL);
}

TEST(faults_inside_the_pod_are_named)
{
	begin(NULL);
	net_run(it.x->ns, "ip link set eth0 mtu 1300");
	BROKEN(it.a, "web db", "mtu", "the pod uses 1300");
	net_run(it.x->ns, "ip link set eth0 mtu 1376");
	net_run(it.x->ns, "ip address add 10.32.99.99/16 dev eth0");
	BROKEN(it.a, "10.32.99.99 db", "guard", "was not given 10.32.99.99");
	WELL(it.a, "web db");
	net_run(it.x->ns, "ip link set eth0 address 02:00:00:00:00:99");
	BROKEN(it.a, "web db", "guard", "MAC address");
	net_run(it.x->ns, "ip link set eth0 down");
	BROKEN(it.a, "web db", "link", "interface is down");
	net_run(it.a->ns, "ip link set %s down",
	    guarded_text(it.a, "shop/web", "Port"));
	BROKEN(it.a, "web db", "link", "has set down the port");
}

TEST(doctor_explains_silent_pod)
{
	begin(NULL);
	BROKEN(it.a, "db:80", "answer", "refuses TCP port 80");
	listen_in(it.y->ns, 80);
	WELL(it.a, "db:80");
	net_run(it.y->ns, DROP("input", "tcp dport 80 drop"));
	BROKEN(it.a, "db:80", "answer", "not at TCP port 80");
	net_run(it.y->ns, DROP("input", "drop"));
	BROKEN(it.a, "db", "answer", "answers ARP, but neither");
	net_run(it.y->ns, "ip link delete eth0");
	BROKEN(it.a, it.y->address, "answer", " on host2");
	BROKEN(it.b, it.y->address, "address", "no pod has it");
}

TEST(duplicate_address_is_named)
{
	begin(NULL);
	/* The guard would keep the second pod from using the address. */
	host_stop(it.b);
	host_option(it.b, "guard", "no");
	host_start(it.b);
	WELL(it.a, "db");
	net_run(net_pod(it.b, PAIR_MTU)->ns,
	    "ip address flush eth0 && ip address add %s/24 dev eth0",
	    it.x->address);
	BROKEN(it.a, "web", "address", "in use twice");
	WELL(it.a, "db");
}

TEST(forward_drop_is_named)
{
	begin(NULL);
	net_run(it.a->ns, "sysctl -qw net.bridge.bridge-nf-call-iptables=0");
	net_run(it.a->ns, DROP("forward", "policy drop"));
	NET_WAIT(host_doctor_says(it.a, "drops forwarded packets"));
	WELL(it.a, "db");
	net_run(it.a->ns, "sysctl -qw net.bridge.bridge-nf-call-iptables=1");
	BROKEN(it.a, "db", "firewall", "drops forwarded packets");
	net_run(it.a->ns,
	    "ip link set weave type bridge nf_call_iptables 1 nf_call_ip6tables 1 && "
	    "sysctl -qw net.bridge.bridge-nf-call-iptables=0");
	BROKEN(it.a, "db", "firewall", "drops forwarded packets");
}

TEST(doctor_names_fault_between_hosts)
{
	begin(NULL);
	net_set_mtu(it.net, 1280);
	NET_WAIT(pod_pings(it.x, it.y, 1300) &&
	    ends(it.a, "db", "problem  mtu", "allows only 1194"));
	host_stop(it.a);
	BROKEN(it.b, it.x->address, "path", "check that weaved runs there");
	strlcpy(it.a->password, "another one", sizeof(it.a->password));
	host_start(it.a);
	BROKEN(it.b, it.x->address, "path", "password");
	net_cut(it.a, it.b);
	BROKEN(it.b, it.x->address, "path", "check that the host is up");
}

/* The outside is a third machine on the underlay, without a route to pods. */
TEST(outside_target_is_traced)
{
	const char *far;

	begin(NULL);
	far = net_host(it.net)->address;
	net_run(it.a->ns, "sysctl -qw net.ipv4.ip_forward=0");
	BROKEN(it.a, far, "forwarding", "ip_forward");
	net_run(it.a->ns, "sysctl -qw net.ipv4.ip_forward=1");
	NET_WAIT(ends(it.a, far, "ok       masquerade", ""));
	BROKEN(it.a, "192.0.2.1", "route", "no route");
	BROKEN(it.a, "10.77.0.99", "answer", "does not even answer");
	host_ctl(it.a, printed, sizeof(printed), "doctor 10.77.0.3:6783");
	ATF_CHECK(strstr(printed, "weavectl peer add 10.77.0.3") != NULL);
	weavectl_require(it.a, "hide");
	BROKEN(it.a, far, "route", "weavectl ip expose");
	weavectl_require(it.a, "expose --without-masquerade");
	BROKEN(it.a, far, "masquerade", "let weaved masquerade");
}
