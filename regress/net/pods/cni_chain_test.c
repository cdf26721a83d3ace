/*
 * The CNI plugin beside other plugins, which give addresses or come before it.
 */
#include "regress/lib/test.h"
#include "regress/net/pods/cni_fixture.h"

/*
 * Debian's plugin "bridge" can use weave-ipam, and weave-net can use
 * host-local.
 */
TEST(plugins_work_with_bridge_and_host_local)
{
	struct host *host = one_host();
	int ns = net_namespace(host->net);
	struct cni_call call = call_of(host, "ADD", ns);
	const struct cni_answer *got;
	char conf[512];

	if (access(CNI_OTHERS "/bridge", X_OK) == -1)
		atf_tc_skip("no plugins of others in " CNI_OTHERS);
	call.program = "bridge";
	call.conf = conf_of("1.0.0",
	    "\"bridge\": \"weave\", \"ipam\": {\"type\": \"weave-ipam\"}");
	got = cni_run(&call);
	ATF_REQUIRE_MSG(got->status == 0, "%s", got->msg);
	ATF_CHECK_STREQ("10.32.0.1/24", cni_text(got->root, "ips.0.address"));
	ATF_CHECK_EQ(1, addresses(host));
	call.command = "DEL";
	require_ok(&call);
	ATF_CHECK_EQ(0, addresses(host));
	snprintf(conf, sizeof(conf),
	    "\"ipam\": {\"type\": \"host-local\", \"dataDir\": \"%s\", "
	    "\"ranges\": [[{\"subnet\": \"10.40.0.0/16\"}]], "
	    "\"routes\": [{\"dst\": \"0.0.0.0/0\"}]}",
	    host->directory);
	call = call_of(host, "ADD", ns);
	call.conf = conf_of("0.3.1", conf);
	got = cni_run(&call);
	ATF_REQUIRE_MSG(got->status == 0, "%s", got->msg);
	ATF_CHECK_STREQ("10.40.0.2/16", cni_text(got->root, "ips.0.address"));
	net_run(ns, "ip route | grep -q '^default via 10.40.0.1'");
	call.command = "DEL";
	require_ok(&call);
	ATF_CHECK(!link_in(ns, "eth0"));
	net_run(host->ns, "! ls %s/weave | grep -q '^10.40'", host->directory);
	call.command = "ADD";
	call.conf = conf_of("1.0.0", "\"ipam\": {\"type\": \"no-such\"}");
	refused(&call, 7, "failed to find IPAM plugin \"no-such\"");
	call.conf = conf_of(
	    "1.0.0", "\"ipam\": {\"type\": \"host-local\", \"subnet\": \"x\"}");
	refused(&call, 999, "invalid CIDR");
}

/*
 * A pod can have IPv4 and IPv6 addresses, each with a gateway, even if the
 * container runtime, such as Docker, has disabled IPv6 in the pod's namespace.
 */
TEST(pod_gets_both_families)
{
	struct host *host = one_host();
	int ns = net_namespace(host->net);
	struct cni_call call = call_of(host, "ADD", ns);
	char conf[512];

	if (access(CNI_OTHERS "/host-local", X_OK) == -1)
		atf_tc_skip("no plugins of others in " CNI_OTHERS);
	net_run(ns, "echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6");
	snprintf(conf, sizeof(conf),
	    "\"ipam\": {\"type\": \"host-local\", \"dataDir\": \"%s\", "
	    "\"ranges\": [[{\"subnet\": \"10.40.0.0/16\"}], "
	    "[{\"subnet\": \"fd00:40::/64\"}]], "
	    "\"routes\": [{\"dst\": \"0.0.0.0/0\"}, {\"dst\": \"::/0\"}]}",
	    host->directory);
	call.conf = conf_of("1.0.0", conf);
	require_ok(&call);
	net_run(ns,
	    "ip route | grep -q '^default via 10.40.0.1' && "
	    "ip -6 route | grep -q '^default via fd00:40::1'");
}

/*
 * If another IPAM plugin returns a result that weave-net cannot use, weave-net
 * calls DEL of that plugin.
 */
TEST(bad_ipam_result_is_deleted)
{
	static const char *const results[] = {
	    "{}", "{\"ips\": [{\"address\": \"10.40.0.1\"}]}"};
	struct host *host = one_host();
	int ns = net_namespace(host->net);
	struct cni_call call = call_of(host, "ADD", ns);
	char path[256], text[512];

	call.conf = conf_of("1.0.0", "\"ipam\": {\"type\": \"nonsense\"}");
	cni_run(&call); /* makes the plugin's directory */
	snprintf(path, sizeof(path), "%s/bin/nonsense", host->directory);
	for (size_t i = 0; i < 2; i++) {
		snprintf(text, sizeof(text),
		    "#!/bin/sh\necho $CNI_COMMAND >>%s/said\ncat >/dev/null\n"
		    "[ $CNI_COMMAND = DEL ] || echo '%s'\n",
		    host->directory, results[i]);
		net_write_file(path, text);
		net_run(host->ns, "chmod 755 %s; : >%s/said", path,
		    host->directory);
		refused(&call, i == 0 ? 101 : 7,
		    i == 0 ? "failed to allocate" : "with an invalid address");
		net_run(host->ns, "test \"$(tr '\\n' , <%s/said)\" = ADD,DEL,",
		    host->directory);
	}
	ATF_CHECK(!link_in(ns, "eth0"));
}

/*
 * If another IPAM plugin assigns the addresses, the pod's interface exists
 * whenever that plugin runs, because the "dhcp" plugin needs it. If ADD fails,
 * the IPAM plugin is also called with DEL.
 */
TEST(other_ipam_plugin_finds_interface_up)
{
	static const char *const answers[] = {
	    "echo \"{\\\"ips\\\": [{\\\"address\\\": \\\"10.32.0.99/24\\\"}]}\"",
	    "echo \"{\\\"code\\\": 150, \\\"msg\\\": \\\"no lease\\\"}\"; exit 1"};
	struct host *host = one_host();
	int ns = net_namespace(host->net);
	struct cni_call call = call_of(host, "ADD", ns);
	char path[256], text[1024];

	call.conf = conf_of("1.0.0", "\"ipam\": {\"type\": \"lease\"}");
	cni_run(&call); /* makes the plugin's directory */
	snprintf(path, sizeof(path), "%s/bin/lease", host->directory);
	for (size_t i = 0; i < 2; i++) {
		snprintf(text, sizeof(text),
		    "#!/bin/sh\ncat >/dev/null\n"
		    "nsenter --net=$CNI_NETNS ip link show dev $CNI_IFNAME up |"
		    " grep -q UP && echo $CNI_COMMAND >>%s/said\n"
		    "[ $CNI_COMMAND = DEL ] && exit\n%s\n",
		    host->directory, answers[i]);
		net_write_file(path, text);
		net_run(host->ns, "chmod 755 %s; : >%s/said", path,
		    host->directory);
		call.command = "ADD";
		if (i == 0) {
			require_ok(&call);
			net_run(ns,
			    "ip address show dev eth0 | grep -q 10.32.0.99/24 "
			    "&& ip route | grep -q ^default");
			call.command = "DEL";
			require_ok(&call);
		} else
			refused(&call, 150, "no lease");
		net_run(host->ns, "test \"$(tr '\\n' , <%s/said)\" = ADD,DEL,",
		    host->directory);
		ATF_CHECK(!link_in(ns, "eth0"));
	}
}

/* Runs a command in this directory until the test ends. */
static void
background(int ns, const char *directory, const char *command)
{
	if (net_fork() != 0)
		return;
	net_enter(ns);
	if (chdir(directory) == 0)
		execl("/bin/sh", "sh", "-c", command, NULL);
	_exit(127);
}

/* The plugin "dhcp" gets a lease from a server in another pod. */
TEST(dhcp_plugin_gets_lease_from_pod)
{
	struct host *host = one_host();
	int ns = net_namespace(host->net);
	struct cni_call call = call_of(host, "ADD", ns);
	const char *directory = host->directory;
	struct pod *server;
	char conf[512], path[256];

	if (access(CNI_OTHERS "/dhcp", X_OK) == -1 ||
	    net_try(host->ns, "busybox udhcpd --help 2>/dev/null") == 127)
		atf_tc_skip("no " CNI_OTHERS "/dhcp or busybox with udhcpd");
	server = cni_pod(host, "server");
	snprintf(conf, sizeof(conf),
	    "start 10.32.0.200\nend 10.32.0.200\ninterface eth0\n"
	    "lease_file %s/leases\npidfile %s/udhcpd.pid\n"
	    "option subnet 255.255.255.0\noption router 10.32.0.254\n",
	    directory, directory);
	snprintf(path, sizeof(path), "%s/udhcpd.conf", directory);
	net_write_file(path, conf);
	background(server->ns, directory,
	    ": >leases; exec busybox udhcpd -f udhcpd.conf >udhcpd.log 2>&1");
	background(host->ns, directory,
	    "exec " CNI_OTHERS "/dhcp daemon -socketpath dhcp.sock "
	    ">dhcp.log 2>&1");
	NET_WAIT(net_try(host->ns, "test -S %s/dhcp.sock", directory) == 0);
	snprintf(conf, sizeof(conf),
	    "\"ipam\": {\"type\": \"dhcp\", "
	    "\"daemonSocketPath\": \"%s/dhcp.sock\"}",
	    directory);
	call.conf = conf_of("1.0.0", conf);
	require_ok(&call);
	net_run(ns,
	    "ip address show dev eth0 | grep -q 10.32.0.200/24 && "
	    "ip route | grep -q '^default via 10.32.0.254'");
	call.command = "DEL";
	require_ok(&call);
	ATF_CHECK(!link_in(ns, "eth0"));
}

/*
 * If weave-net is not the first plugin in the list, its result also lists the
 * interfaces and addresses of the plugins before it.
 */
TEST(result_keeps_earlier_plugins)
{
	struct host *host = one_host();
	int ns = net_namespace(host->net);
	struct cni_call call = call_of(host, "ADD", ns);
	const struct cni_answer *got;

	call.conf = conf_of("1.0.0",
	    "\"prevResult\": {\"cniVersion\": \"1.0.0\", "
	    "\"interfaces\": [{\"name\": \"lo\", \"sandbox\": \"/x\"}], "
	    "\"ips\": [{\"address\": \"127.0.0.1/8\", \"interface\": 0}], "
	    "\"dns\": {\"domain\": \"example\"}, \"more\": \"kept\"}");
	got = cni_run(&call);
	ATF_REQUIRE_MSG(got->status == 0, "%s", got->msg);
	ATF_CHECK_STREQ("lo", cni_text(got->root, "interfaces.0.name"));
	ATF_CHECK_STREQ("eth0", cni_text(got->root, "interfaces.3.name"));
	ATF_CHECK_STREQ("127.0.0.1/8", cni_text(got->root, "ips.0.address"));
	ATF_CHECK_STREQ("10.32.0.1/24", cni_text(got->root, "ips.1.address"));
	ATF_CHECK_EQ(
	    3, json_integer_value(cni_get(got->root, "ips.1.interface")));
	ATF_CHECK_STREQ("example", cni_text(got->root, "dns.domain"));
	ATF_CHECK_STREQ("kept", cni_text(got->root, "more"));
	call.conf = conf_of("1.0.0", "\"prevResult\": {\"ips\": 7}");
	call.command = "DEL";
	require_ok(&call);
	call.command = "ADD";
	refused(&call, 7, "ips");
}

/*
 * The installed network configuration lists two plugins. It works if a runtime
 * calls one after the other.
 */
TEST(installed_conflist_works)
{
	struct host *host = one_host();
	int ns = net_namespace(host->net);
	struct cni_call call = call_of(host, "ADD", ns);
	const char *source = getenv("WEAVED_SRCDIR");
	json_t *list, *net, *map, *ports_wanted;
	const struct cni_answer *got;
	char path[512], *first, *second;

	if (access(CNI_OTHERS "/portmap", X_OK) == -1)
		atf_tc_skip("no plugins of others in " CNI_OTHERS);
	snprintf(path, sizeof(path), "%s/etc/cni/10-weave.conflist",
	    source == NULL ? "." : source);
	ATF_REQUIRE((list = json_load_file(path, 0, NULL)) != NULL);
	net = json_array_get(json_object_get(list, "plugins"), 0);
	map = json_array_get(json_object_get(list, "plugins"), 1);
	ports_wanted = json_pack("{s:[{s:i, s:i, s:s}]}", "portMappings",
	    "hostPort", 8080, "containerPort", 80, "protocol", "tcp");
	for (size_t i = 0; i < 2; i++) {
		json_t *plugin = i == 0 ? net : map;

		json_object_set(plugin, "name", json_object_get(list, "name"));
		json_object_set(
		    plugin, "cniVersion", json_object_get(list, "cniVersion"));
	}
	first = json_dumps(net, 0);
	call.conf = first;
	got = cni_run(&call);
	ATF_REQUIRE_MSG(got->status == 0, "%s", got->msg);
	json_object_set(map, "prevResult", got->root);
	json_object_set(map, "runtimeConfig", ports_wanted);
	second = json_dumps(map, 0);
	call.program = "portmap";
	call.conf = second;
	got = cni_run(&call);
	ATF_REQUIRE_MSG(got->status == 0, "%s", got->msg);
	ATF_CHECK_STREQ("10.32.0.1/24", cni_text(got->root, "ips.0.address"));
	net_run(host->ns,
	    "nft list ruleset | grep -q 'to:\\?10.32.0.1:80\\|"
	    "10.32.0.1:80' || iptables-save | grep -q "
	    "'10.32.0.1:80'");
	call.command = "DEL";
	require_ok(&call);
	call.program = "weave-net";
	call.conf = first;
	require_ok(&call);
	ATF_CHECK_EQ(0, ports(host));
	ATF_CHECK_EQ(0, addresses(host));
	free(first);
	free(second);
	json_decref(ports_wanted);
	json_decref(list);
}
