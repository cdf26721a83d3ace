/*
 * The CNI plugins with running daemons: every command in every CNI version,
 * what pods get, what is refused and with which code, and what is left behind.
 */
#include "regress/lib/test.h"
#include "regress/net/pods/cni_fixture.h"

#define CROWD 40 /* pods started at once, as after a reboot */
#define ID64 "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static const char *const versions[] = {
    "0.3.0", "0.3.1", "0.4.0", "1.0.0", "1.1.0"};

/*
 * In each CNI version, ADD returns a result in that version's format, and the
 * pod is as the result says.
 */
TEST(result_has_format_of_each_version)
{
	struct host *host = one_host();
	int ns = net_namespace(host->net);
	struct cni_call call = call_of(host, "ADD", ns);
	const struct cni_answer *got;
	char conf[16384], *prev;

	for (size_t i = 0; i < sizeof(versions) / sizeof(versions[0]); i++) {
		const char *version = versions[i];

		call.command = "ADD";
		call.conf = conf_of(version, "\"dns\": {\"domain\": \"a.b\"}");
		got = cni_run(&call);
		ATF_REQUIRE_MSG(got->status == 0, "%s: %s", version, got->msg);
		ATF_CHECK_STREQ(version, cni_text(got->root, "cniVersion"));
		ATF_CHECK_STREQ(
		    "10.32.0.1/24", cni_text(got->root, "ips.0.address"));
		ATF_CHECK_EQ(strcmp(version, "1.0.0") < 0,
		    cni_text(got->root, "ips.0.version") != NULL);
		ATF_CHECK_EQ(2,
		    json_integer_value(cni_get(got->root, "ips.0.interface")));
		ATF_CHECK_STREQ(
		    "weave", cni_text(got->root, "interfaces.0.name"));
		ATF_CHECK_STREQ(
		    "eth0", cni_text(got->root, "interfaces.2.name"));
		ATF_CHECK_STREQ(
		    cni_netns(ns), cni_text(got->root, "interfaces.2.sandbox"));
		ATF_CHECK(cni_get(got->root, "interfaces.1.sandbox") == NULL);
		ATF_CHECK_EQ(strcmp(version, "1.1.0") == 0,
		    cni_get(got->root, "interfaces.2.mtu") != NULL);
		ATF_CHECK_STREQ("a.b", cni_text(got->root, "dns.domain"));
		net_run(ns,
		    "ip -o link show eth0 | grep -q 'mtu 1376 .*UP.* %s' && "
		    "ip -o addr show eth0 | grep -q 'inet 10.32.0.1/24 brd "
		    "10.32.0.255'",
		    cni_text(got->root, "interfaces.2.mac"));
		net_run(host->ns,
		    "ip -d -o link show %s | grep 'master weave .*%s' | "
		    "grep -q 'hairpin on'",
		    cni_text(got->root, "interfaces.1.name"),
		    cni_text(got->root, "interfaces.1.mac"));
		prev = json_dumps(got->root, 0);
		snprintf(conf, sizeof(conf), "\"prevResult\": %s", prev);
		free(prev);
		call.command = "CHECK";
		call.conf = conf_of(version, conf);
		if (strcmp(version, "0.4.0") < 0)
			refused(
			    &call, 1, "config version does not allow CHECK");
		else
			require_ok(&call);
		call.command = "DEL";
		require_ok(&call);
		ATF_CHECK(!link_in(ns, "eth0"));
		ATF_CHECK_EQ(0, ports(host));
		ATF_CHECK_EQ(0, addresses(host));
		require_ok(&call);
	}
}

/* Pods that the plugin made on three hosts reach each other. */
TEST(pods_on_three_hosts_reach_each_other)
{
	struct net *net = net_new(NET_ENCRYPTED);
	char container[16];

	for (size_t i = 0; i < 3; i++) {
		struct host *host = net_host(net);

		host_option(host, "ipalloc-range", RANGE);
		host_option(host, "ipalloc-init", "consensus=3");
		if (i > 0)
			host_peer(host, net->hosts[0].address);
		host_start(host);
	}
	NET_WAIT(net_full_mesh(net));
	for (size_t i = 0; i < 6; i++) {
		snprintf(container, sizeof(container), "c%zu", i);
		cni_pod(&net->hosts[i % 3], container);
	}
	NET_WAIT(net_pings_all(net));
	net_check(net);
}

/*
 * If somebody deletes the bridge while the daemon is down, the daemon makes it
 * again and reattaches the pods.
 */
TEST(deleted_bridge_is_made_again)
{
	struct host *host = one_host();
	struct pod *x = cni_pod(host, "c1"), *y = cni_pod(host, "c2");

	NET_WAIT(pod_pings(x, y, 56));
	host_stop(host);
	net_run(host->ns, "ip link del weave");
	host_start(host);
	NET_WAIT(pod_pings(x, y, 56));
	net_run(host->ns,
	    "test $(ip -d -o link | grep vethwepl | grep -c 'hairpin on') = 2");
}

/*
 * A repeated ADD gives the pod neither a second link nor another address. A
 * failed ADD removes the pod's link and its address.
 */
TEST(repeated_add_is_idempotent)
{
	struct host *host = one_host();
	int ns = net_namespace(host->net), other = net_namespace(host->net);
	struct cni_call add = call_of(host, "ADD", ns);
	struct cni_call del = call_of(host, "DEL", ns);
	const struct cni_answer *got;

	for (int i = 0; i < 3; i++) {
		got = cni_run(&add);
		ATF_REQUIRE_MSG(got->status == 0, "%s", got->msg);
		ATF_CHECK_STREQ(
		    "10.32.0.1/24", cni_text(got->root, "ips.0.address"));
		ATF_CHECK_EQ(1, ports(host));
	}
	/*
	 * An attachment with another interface name, or to another network,
	 * gets its own address.
	 */
	add.ifname = "eth1";
	got = cni_run(&add);
	ATF_CHECK_STREQ("10.32.0.3/24", cni_text(got->root, "ips.0.address"));
	add.ifname = "eth0";
	add.netns = cni_netns(other);
	add.conf = "{\"cniVersion\": \"1.0.0\", \"name\": \"n2\"}";
	got = cni_run(&add);
	ATF_CHECK_STREQ("10.32.0.4/24", cni_text(got->root, "ips.0.address"));
	require_ok(&del);
	ATF_CHECK(!link_in(ns, "eth0"));
	ATF_CHECK(link_in(ns, "eth1"));
	ATF_CHECK_EQ(2, addresses(host));
	/*
	 * A failed ADD releases the pod's address, so it must also remove the
	 * link.
	 */
	add = call_of(host, "ADD", ns);
	require_ok(&add);
	add.conf = conf_of(
	    "1.0.0", "\"runtimeConfig\": {\"ips\": [\"10.32.0.3/24\"]}");
	refused(&add, 101, cause_words(CAUSE_ADDRESS_OWNED));
	ATF_CHECK(!link_in(ns, "eth0"));
	ATF_CHECK_EQ(2, addresses(host));
	/*
	 * If the pod already has a link eth0 that the plugin did not make, ADD
	 * fails without allocating an address and leaves the link alone.
	 */
	net_run(ns, "ip link add eth0 type bridge");
	add = call_of(host, "ADD", ns);
	refused(&add, 103, "the pod already has an interface eth0");
	ATF_CHECK_EQ(2, addresses(host));
	require_ok(&del);
	ATF_CHECK(link_in(ns, "eth0"));
}

/* DEL removes whatever parts of an attachment are left. */
TEST(del_removes_partial_attachment)
{
	struct host *host = one_host();
	int ns = net_namespace(host->net);
	struct cni_call add = call_of(host, "ADD", ns);
	struct cni_call del = call_of(host, "DEL", ns);
	char name[16], out[256];
	int other;

	/* DEL works if the links are gone and only the address is left. */
	require_ok(&add);
	net_run(ns, "ip link del eth0");
	require_ok(&del);
	ATF_CHECK_EQ(0, addresses(host));
	/*
	 * DEL works if the address is released and only the veth pair is left,
	 * even if the pair's end on the host has no alias and is not attached
	 * to the bridge.
	 */
	snprintf(name, sizeof(name), "%s",
	    cni_text(cni_run(&add)->root, "interfaces.1.name"));
	net_run(ns, "ip -4 address flush eth0");
	ATF_CHECK_EQ(
	    0, host_ctl(host, out, sizeof(out), "ip release weave/eth0/c1"));
	net_run(host->ns, "ip link set %s nomaster alias ''", name);
	require_ok(&del);
	ATF_CHECK_EQ(0, ports(host));
	/*
	 * DEL works if the veth pair is gone and the namespace's path does not
	 * exist, as after the namespace has been removed. DEL also works
	 * without a path.
	 */
	require_ok(&add);
	net_run(ns, "ip link del eth0");
	del.netns = "/run/netns/there-is-no-such";
	require_ok(&del);
	require_ok(&add);
	del.netns = NULL;
	require_ok(&del);
	ATF_CHECK_EQ(0, ports(host));
	ATF_CHECK_EQ(0, addresses(host));
	/* DEL also removes a veth pair that Weave Net's plugin made. */
	net_run(host->ns,
	    "ip link add vethwepl1234567 type veth peer name eth0 netns %s && "
	    "ip link set vethwepl1234567 master weave up",
	    net_path(ns));
	del = call_of(host, "DEL", ns);
	require_ok(&del);
	ATF_CHECK_EQ(0, ports(host));
	/*
	 * Links in different namespaces can have the same interface index. DEL
	 * must not mistake another pod's veth pair for that of this pod.
	 */
	other = net_namespace(host->net);
	net_run(other,
	    "ip link add eth0 index 5000 type veth peer name x index 5001");
	net_run(host->ns,
	    "ip link add vethwepl1234567 index 5001 type veth "
	    "peer name eth0 index 5000 netns %s && "
	    "ip link set vethwepl1234567 master weave up",
	    net_path(ns));
	del = call_of(host, "DEL", other);
	require_ok(&del);
	ATF_CHECK_EQ(1, ports(host));
	del = call_of(host, "DEL", ns);
	require_ok(&del);
	ATF_CHECK_EQ(0, ports(host));
}

static void
check_options(struct cni_call call, int ns)
{
	const struct cni_answer *got;

	call.conf = conf_of("1.1.0",
	    "\"bridge\": \"weave\", \"mtu\": 1300, \"hairpinMode\": false, "
	    "\"isGateway\": false, \"ipMasq\": false, \"ipam\": {"
	    "\"subnet\": \"10.32.0.64/26\", \"gateway\": \"10.32.0.126\", "
	    "\"routes\": [{\"dst\": \"0.0.0.0/0\"}, "
	    "{\"dst\": \"192.168.9.0/24\", \"gw\": \"10.32.0.125\", "
	    "\"mtu\": 1200, \"priority\": 7}]}, "
	    "\"runtimeConfig\": {\"mac\": \"0a:58:00:00:00:99\"}");
	got = cni_run(&call);
	ATF_REQUIRE_MSG(got->status == 0, "%s", got->msg);
	ATF_CHECK_STREQ("10.32.0.65/26", cni_text(got->root, "ips.0.address"));
	ATF_CHECK_STREQ("10.32.0.126", cni_text(got->root, "ips.0.gateway"));
	ATF_CHECK_STREQ("10.32.0.126", cni_text(got->root, "routes.0.gw"));
	ATF_CHECK_EQ(
	    7, json_integer_value(cni_get(got->root, "routes.1.priority")));
	ATF_CHECK_STREQ(
	    "0a:58:00:00:00:99", cni_text(got->root, "interfaces.2.mac"));
	net_run(ns,
	    "ip -o link show eth0 | grep 'mtu 1300' | grep -q "
	    "0a:58:00:00:00:99 && "
	    "ip route | grep -q '^default via 10.32.0.126 dev eth0' && "
	    "ip route | grep -q '^192.168.9.0/24 via 10.32.0.125 dev eth0 "
	    "metric 7 mtu 1200'");
	net_run(call.host->ns,
	    "ip -d -o link | grep vethwepl | "
	    "grep -q 'hairpin off'");
}

/* The runtime may request addresses, inside the range or outside. */
static void
check_requested_addresses(struct cni_call call)
{
	const struct cni_answer *got;

	call.conf = conf_of("1.0.0",
	    "\"runtimeConfig\": {\"ips\": [\"10.32.0.9\", "
	    "\"192.168.1.5/24\"]}");
	got = cni_run(&call);
	ATF_REQUIRE_MSG(got->status == 0, "%s", got->msg);
	ATF_CHECK_STREQ("10.32.0.9/24", cni_text(got->root, "ips.0.address"));
	ATF_CHECK_STREQ("192.168.1.5/24", cni_text(got->root, "ips.1.address"));
	call.container = "c2";
	refused(&call, 101, cause_words(CAUSE_ADDRESS_OWNED));
}

/*
 * A /31 subnet is too small for pods. Trying again would not help, so the error
 * is not "try again later".
 */
static void
check_tiny_subnet(struct cni_call call)
{
	call.container = "c2";
	call.conf =
	    conf_of("1.0.0", "\"ipam\": {\"subnet\": \"10.32.0.64/31\"}");
	refused(&call, 101, cause_words(CAUSE_IPAM_SUBNET));
}

/* By default the address of the bridge is the gateway. */
static void
check_default_gateway(struct cni_call call, int ns)
{
	const struct cni_answer *got;

	call.conf = CNI_CONF;
	got = cni_run(&call);
	ATF_CHECK_STREQ("10.32.0.254", cni_text(got->root, "routes.0.gw"));
	ATF_CHECK_STREQ("0.0.0.0/0", cni_text(got->root, "routes.0.dst"));
	net_run(ns, "ip route | grep -q '^default via 10.32.0.254'");
	/*
	 * The bridge's address is the gateway even if it is outside the pod's
	 * subnet.
	 */
	call.conf =
	    conf_of("1.0.0", "\"ipam\": {\"subnet\": \"10.32.0.64/26\"}");
	require_ok(&call);
	net_run(ns, "ip route | grep -q '^default via 10.32.0.254'");
	call.conf = conf_of(
	    "1.0.0", "\"runtimeConfig\": {\"ips\": [\"192.168.1.5/24\"]}");
	require_ok(&call);
	net_run(ns, "ip route | grep -q '^default via 10.32.0.254'");
	net_run(call.host->ns,
	    "test $(ip -o -4 address show dev weave | wc -l) = 1");
}

/*
 * The configuration can name the control socket; the environment variable
 * takes precedence.
 */
static void
check_control_socket(struct cni_call call)
{
	char conf[512];

	snprintf(conf, sizeof(conf), "\"controlSocket\": \"%s/ctl\"",
	    call.host->directory);
	call.conf = conf_of("1.0.0", conf);
	call.bare = true;
	require_ok(&call);
	call.more[0] = "WEAVED_CONTROL=/run/nobody";
	call.program = "weave-ipam";
	call.command = "DEL";
	refused(&call, 11, "weaved is not running (no socket /run/nobody)");
}

TEST(add_applies_netconf_options)
{
	struct host *host = one_host();
	int ns = net_namespace(host->net);
	struct cni_call call = call_of(host, "ADD", ns);

	net_run(host->ns, "ip address add 10.32.0.254/24 dev weave");
	check_options(call, ns);
	check_requested_addresses(call);
	check_tiny_subnet(call);
	check_default_gateway(call, ns);
	check_control_socket(call);
}

/* If the bridge has no address, ADD gives it one, which becomes the gateway. */
TEST(add_gives_bridge_a_gateway_address)
{
	struct host *host = one_host();
	int ns = net_namespace(host->net);
	struct cni_call call = call_of(host, "ADD", ns);
	const struct cni_answer *got;
	char out[1024];

	for (int i = 0; i < 2; i++) {
		got = cni_run(&call);
		ATF_REQUIRE_MSG(got->status == 0, "%s", got->msg);
		ATF_CHECK_STREQ(
		    "10.32.0.1/24", cni_text(got->root, "ips.0.address"));
		ATF_CHECK_STREQ(
		    "10.32.0.2", cni_text(got->root, "ips.0.gateway"));
	}
	net_run(
	    host->ns, "ip -o addr show weave | grep -q 'inet 10.32.0.2/24'");
	net_run(ns,
	    "ip route | grep -q '^default via 10.32.0.2' && "
	    "ping -q -c 1 -W 5 10.32.0.2 >/dev/null");
	host_ctl(host, out, sizeof(out), "ip list weave:expose");
	ATF_CHECK_MSG(strstr(out, "10.32.0.2/24") != NULL, "%s", out);
}

TEST(check_fails_if_the_network_is_lost)
{
	static const struct {
		bool host;
		const char *corrupt;
		const char *text;
	} cases[] = {
	    {false, "ip link del eth0",
		"the host's end of the veth is missing"},
	    {false, "ip link set eth0 down", "eth0 of the pod is down"},
	    {false, "ip addr del 10.32.0.1/24 dev eth0",
		"eth0 of the pod has no address 10.32.0.1/24"},
	    /* The daemon would take back a port that is in no bridge. */
	    {true,
		"ip link add other type bridge; "
		"ip link set $(ip -o link | sed -n "
		"'s/.*\\(vethwepl[a-z0-9]*\\).*/\\1/p') master other",
		"is not a port of weave"},
	};
	struct host *host = one_host();
	int ns = net_namespace(host->net);
	struct cni_call add = call_of(host, "ADD", ns);
	struct cni_call call = call_of(host, "CHECK", ns);
	char conf[8192], out[256], *prev;

	net_run(host->ns, "ip address add 10.32.0.254/24 dev weave");
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		prev = json_dumps(cni_run(&add)->root, 0);
		snprintf(conf, sizeof(conf), "\"prevResult\": %s", prev);
		free(prev);
		call.conf = conf_of("1.0.0", conf);
		/* A pod without this route is still on the network. */
		net_run(ns, "ip route del default");
		require_ok(&call);
		net_run(cases[i].host ? host->ns : ns, "%s", cases[i].corrupt);
		refused(&call, 102, cases[i].text);
	}
	prev = json_dumps(cni_run(&add)->root, 0);
	snprintf(conf, sizeof(conf), "\"prevResult\": %s", prev);
	free(prev);
	/* The daemon records the address again, unless another id has it. */
	add.program = "weave-ipam";
	add.command = "DEL";
	add.conf = CNI_CONF;
	NET_WAIT(cni_run(&add)->status == 0 &&
	    host_ctl(host, out, sizeof(out), "ip claim other 10.32.0.1/24") ==
		0);
	call.conf = conf_of("1.0.0", conf);
	refused(&call, 102,
	    "the address 10.32.0.1/24 is not allocated to this container");
	call.conf = conf_of("1.0.0", "");
	refused(&call, 7, "the container runtime sent no prevResult");
}

TEST(check_passes_while_the_pod_has_its_network)
{
	struct host *host = one_host();
	int ns = net_namespace(host->net);
	struct cni_call call = call_of(host, "ADD", ns);
	char conf[8192], *prev;

	call.conf = conf_of("1.0.0", "\"guard\": false");
	prev = json_dumps(cni_run(&call)->root, 0);
	snprintf(conf, sizeof(conf),
	    "\"hairpinMode\": false, \"mtu\": 1300, \"prevResult\": %s", prev);
	free(prev);
	call.command = "CHECK";
	call.conf = conf_of("1.0.0", conf);
	net_run(ns, "ip link set eth0 address 0a:00:00:00:00:01");
	require_ok(&call);
	host_stop(host);
	require_ok(&call);
	call.program = "weave-ipam";
	require_ok(&call);
	call.program = "weave-net";
	net_run(host->ns, "ip link del weave");
	refused(&call, 102, "is in no bridge");
}

/*
 * CHECK ignores interfaces and addresses that other plugins in the list have
 * added.
 */
TEST(check_ignores_other_plugins)
{
	struct host *host = one_host();
	int ns = net_namespace(host->net);
	struct cni_call call = call_of(host, "ADD", ns);
	char conf[8192], *prev;
	json_t *root;

	root = json_incref(cni_run(&call)->root);
	json_array_append_new(json_object_get(root, "interfaces"),
	    json_pack("{s:s, s:s}", "name", "net1", "sandbox", call.netns));
	json_array_append_new(json_object_get(root, "ips"),
	    json_pack("{s:s, s:i}", "address", "10.9.0.1/24", "interface", 3));
	prev = json_dumps(root, 0);
	json_decref(root);
	snprintf(conf, sizeof(conf), "\"prevResult\": %s", prev);
	free(prev);
	call.command = "CHECK";
	call.conf = conf_of("1.0.0", conf);
	require_ok(&call);
}

/*
 * When a host joins a cluster, all its pods start at once, and each requests an
 * address. All must succeed, even if the netcfg process is slow, as it is on a
 * host with many firewall rules.
 */
TEST(concurrent_adds_all_succeed)
{
	struct host *host = one_host();
	pid_t netcfg = host_process(host, "netcfg");
	char containers[CROWD][8];
	size_t failed = 0;
	pid_t pids[CROWD];
	int status;

	ATF_REQUIRE(netcfg > 0 && kill(netcfg, SIGSTOP) == 0);
	for (size_t i = 0; i < CROWD; i++) {
		struct cni_call call =
		    call_of(host, "ADD", net_namespace(host->net));

		snprintf(containers[i], sizeof(containers[i]), "c%zu", i);
		call.container = containers[i];
		pids[i] = cni_start(&call);
	}
	NET_WAIT(addresses(host) == CROWD);
	ATF_REQUIRE(kill(netcfg, SIGCONT) == 0);
	for (size_t i = 0; i < CROWD; i++) {
		ATF_REQUIRE(waitpid(pids[i], &status, 0) == pids[i]);
		failed += status != 0;
	}
	ATF_CHECK_EQ(0, failed);
	ATF_CHECK_EQ(CROWD, ports(host));
	ATF_CHECK_EQ(CROWD, addresses(host));
}

/*
 * After a change of the range, the bridge's old address is not used as the
 * gateway of new pods.
 */
TEST(old_bridge_address_is_no_gateway)
{
	struct host *host = one_host();
	int ns = net_namespace(host->net);
	struct cni_call call = call_of(host, "ADD", ns);
	const struct cni_answer *got;

	require_ok(&call);
	call.command = "DEL";
	require_ok(&call);
	host_stop(host);
	host_option(host, "ipalloc-range", "10.48.0.0/24");
	host_start(host);
	call.command = "ADD";
	got = cni_run(&call);
	ATF_REQUIRE_MSG(got->status == 0, "%s", got->msg);
	ATF_CHECK_STREQ("10.48.0.1/24", cni_text(got->root, "ips.0.address"));
	ATF_CHECK_STREQ("10.48.0.2", cni_text(got->root, "ips.0.gateway"));
	net_run(ns, "ping -q -c 1 -W 5 10.48.0.2 >/dev/null");
	net_run(host->ns,
	    "nft list table inet weaved-weave | "
	    "grep -q 'ip saddr 10.48.0.0/24 .* masquerade'");
}

/*
 * GC removes only the attachments of this network that are not in the list of
 * valid attachments.
 */
TEST(gc_removes_only_invalid_attachments)
{
	struct host *host = one_host();
	struct cni_call call = call_of(host, "ADD", -1);
	const char *containers[] = {"c1", "c2", ID64};
	char out[1024], conf[512];
	int ns[4];

	for (size_t i = 0; i < 4; i++)
		ns[i] = net_namespace(host->net);
	for (size_t i = 0; i < 3; i++) {
		call.container = containers[i];
		call.netns = cni_netns(ns[i]);
		require_ok(&call);
	}
	call.container = "c1";
	call.netns = cni_netns(ns[3]);
	call.conf = "{\"cniVersion\": \"1.0.0\", \"name\": \"weave2\"}";
	require_ok(&call);
	host_ctl(host, out, sizeof(out), "ip allocate operator");
	ATF_CHECK_EQ(5, addresses(host));
	call = call_of(host, "GC", -1);
	call.container = call.ifname = NULL;
	call.conf = conf_of("1.1.0", "");
	refused(&call, 7,
	    "the container runtime did not send the list of containers still "
	    "in use (cni.dev/valid-attachments)");
	call.conf = conf_of(
	    "1.1.0", "\"cni.dev/valid-attachments\": [{\"ifname\": \"x\"}]");
	refused(&call, 7, "item 0 is not an attachment");
	snprintf(conf, sizeof(conf),
	    "\"cni.dev/valid-attachments\": [{\"containerID\": \"c2\", "
	    "\"ifname\": \"eth0\"}, {\"containerID\": \"%s\", "
	    "\"ifname\": \"eth0\"}]",
	    ID64);
	call.conf = conf_of("1.0.0", conf);
	refused(&call, 1, "config version does not allow GC");
	call.conf = conf_of("1.1.0", conf);
	require_ok(&call);
	ATF_CHECK(!link_in(ns[0], "eth0"));
	ATF_CHECK_EQ(3, ports(host));
	ATF_CHECK_EQ(4, addresses(host));
	/* Runtimes written in Go send null for an empty list. */
	call.conf = conf_of("1.1.0", "\"cni.dev/valid-attachments\": null");
	host_ctl(host, out, sizeof(out), "ip list " ID64);
	ATF_CHECK_MSG(strstr(out, ID64) != NULL, "%s", out);
	require_ok(&call);
	host_ctl(host, out, sizeof(out), "ip list");
	ATF_CHECK_MSG(strstr(out, "operator") != NULL &&
		strstr(out, "weave2/eth0/c1") != NULL &&
		strstr(out, ID64) == NULL,
	    "%s", out);
	/*
	 * IPAM may still list the address of a pod whose interface is gone, for
	 * example after a reboot. GC must release this address, too.
	 */
	call = call_of(host, "ADD", ns[0]);
	require_ok(&call);
	net_run(ns[0], "ip link del eth0");
	ATF_CHECK_EQ(3, addresses(host));
	call = call_of(host, "GC", -1);
	call.program = "weave-ipam";
	call.conf = conf_of("1.1.0", "\"cni.dev/attachments\": []");
	require_ok(&call);
	ATF_CHECK_EQ(2, addresses(host));
	/* A reservation stays, even under an ID like a container's. */
	host_ctl(host, out, sizeof(out), "ip allocate " ID64);
	require_ok(&call);
	ATF_CHECK_EQ(3, addresses(host));
}

/* On a full node, the daemon's next pod waits until a pod has been deleted. */
TEST(del_works_without_daemon)
{
	struct host *host = one_host();
	struct cni_call call = call_of(host, "ADD", net_namespace(host->net));

	require_ok(&call);
	host_stop(host);
	call.command = "DEL";
	require_ok(&call);
	ATF_CHECK_EQ(0, ports(host));
}

TEST(add_waits_for_daemon)
{
	struct host *host = one_host();
	struct cni_call call = call_of(host, "ADD", net_namespace(host->net));
	pid_t early;

	host_stop(host);
	early = cni_start(&call);
	/* GC gives up sooner, so ADD has been waiting when it ends. */
	net_run(host->ns,
	    "! echo '%s' | CNI_COMMAND=GC CNI_PATH=/ WEAVED_CONTROL=%s/ctl %s",
	    conf_of("1.1.0", ", \"cni.dev/valid-attachments\": []"),
	    host->directory, net_program("weave-net"));
	host_start(host);
	ATF_CHECK_EQ(0, cni_wait(early)->status);
	ATF_CHECK_EQ(1, ports(host));
}

TEST(status_says_why_add_would_fail)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *a = net_host(net), *b = net_host(net);
	struct cni_call call = call_of(a, "STATUS", -1);
	int ns = net_namespace(net);
	const uint64_t begun = net_now();
	char out[256];

	call.conf = conf_of("1.1.0", "");
	refused(&call, 51, "weaved is not running");
	/* No daemon has run since the boot, and the kubelet is waiting. */
	ATF_CHECK(net_now() - begun < 15000);
	host_start(b);
	call.host = b;
	refused(&call, 50, cause_words(CAUSE_IPAM_OFF));
	host_option(a, "ipalloc-range", RANGE);
	host_option(a, "ipalloc-init", "consensus=3");
	host_start(a);
	call.host = a;
	require_ok(&call);
	host_ctl(a, out, sizeof(out), "-w 1 ip allocate x");
	refused(&call, 50, "awaiting consensus (quorum: 2, known: 1)");
	/*
	 * Waiting cannot help here, so the error code is not "try again later".
	 */
	call.conf = conf_of("1.1.0", "\"bridge\": \"other\"");
	refused(&call, 7, "\"bridge\" is other, but weaved uses bridge weave");
	call.program = "weave-ipam";
	refused(&call, 7, "\"bridge\" is other, but weaved uses bridge weave");
	call.program = NULL;
	call.conf = conf_of("1.0.0", "");
	refused(&call, 1, "config version does not allow STATUS");
	/* Without IPAM, ADD fails with the reason and DEL succeeds. */
	call = call_of(b, "ADD", ns);
	refused(&call, 101, cause_words(CAUSE_IPAM_OFF));
	ATF_CHECK_EQ(0, ports(b));
	call.command = "DEL";
	require_ok(&call);
}

/*
 * A reboot ends all pods, and some runtimes never call DEL for them. When no
 * other address is free, ADD uses the addresses of such pods.
 */
TEST(addresses_from_before_reboot_are_reused)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	char id[8], output[4096];

	host_option(host, "ipalloc-range", "10.32.0.0/29");
	host_option(host, "ipalloc-init", "consensus=1");
	host_start(host);
	for (int i = 0; i < 5; i++) {
		snprintf(id, sizeof(id), "old%d", i);
		cni_pod(host, id);
	}
	host_stop(host);
	net_run(host->ns,
	    "for port in $(ip -o link | grep -o 'vethwepl[^@]*'); do "
	    "ip link del $port; done; touch -d @1 %s/state/ipam",
	    host->directory);
	host_start(host);
	for (int i = 0; i < 5; i++) {
		snprintf(id, sizeof(id), "new%d", i);
		cni_pod(host, id);
	}
	ATF_CHECK_EQ(5, addresses(host));
	ATF_CHECK_EQ(1, host_ctl(host, output, sizeof(output), "doctor"));
	ATF_CHECK_MSG(strstr(output, "all addresses of 10.32.0.0/29") != NULL,
	    "%s", output);
}

/* One failure would make the node NotReady. */
TEST(status_outlasts_only_a_short_restart)
{
	struct host *host = net_host(net_new(NET_PLAIN));
	struct cni_call call = call_of(host, "STATUS", -1);
	uint64_t begun;

	call.conf = conf_of("1.1.0", "");
	host_option(host, "ipalloc-range", RANGE);
	host_start(host);
	require_ok(&call);
	host_stop(host);
	host_launch(host);
	require_ok(&call);
	host_stop(host);
	net_run(host->ns, "touch -d '17 seconds ago' %s/ctl.status",
	    host->directory);
	begun = net_now();
	refused(&call, 51, "weaved is not running");
	ATF_CHECK(net_now() - begun >= 1000 && net_now() - begun < 15000);
}
