/*
 * Pods that started before the daemon keep their addresses, even if Weave Net
 * started them or the IPAM state is lost. No other pod is given such an
 * address.
 */
#include <sys/wait.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/test.h"

#define RANGE "10.32.0.0/24"
#define OLD "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define MACHINE "02:00:00:00:00:99"

static struct host *new_host(void);
static int weave_pod(struct host *, const char *, const char *);
static void virtual_machine(struct host *, const char *);
static struct cni_call call_of(struct host *, const char *, const char *, int);
static unsigned address_of(const struct cni_answer *);
static unsigned add(struct host *, const char *);
static pid_t asker(struct host *, unsigned);
static bool damage(struct host *);
static bool has_row(struct host *, const char *, const char *);
static char *read_state(struct host *);

/*
 * Returns a host whose bridge is as Weave Net leaves it: it exists and has an
 * address.
 */
static struct host *
new_host(void)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);

	host_option(host, "ipalloc-range", RANGE);
	host_option(host, "ipalloc-init", "consensus=1");
	net_run(host->ns,
	    "ip link add weave address %s type bridge && "
	    "ip link set weave up && ip address add 10.32.0.1/24 dev weave",
	    host->name);
	return host;
}

/*
 * Makes a pod as Weave Net does: the veth has the name that its plugin chooses,
 * and no alias.
 */
static int
weave_pod(struct host *host, const char *port, const char *address)
{
	int ns = net_namespace(host->net);

	net_run(host->ns,
	    "ip link add %s type veth peer name eth0 netns %s && "
	    "ip link set %s master weave up",
	    port, net_path(ns), port);
	net_run(ns,
	    "ip address add %s/24 dev eth0 && "
	    "ip link set eth0 up",
	    address);
	return ns;
}

/*
 * Adds a virtual machine. The daemon cannot look into it, and sees only its
 * bridge port and its entry in the host's ARP table.
 */
static void
virtual_machine(struct host *host, const char *address)
{
	net_run(host->ns,
	    "ip tuntap add vm0 mode tap && "
	    "ip link set vm0 master weave up && "
	    "bridge fdb add " MACHINE " dev vm0 master static");
	net_run(host->ns,
	    "ip neigh replace %s lladdr " MACHINE " dev weave nud stale",
	    address);
}

static struct cni_call
call_of(struct host *host, const char *command, const char *container, int ns)
{
	return (struct cni_call){.host = host,
	    .command = command,
	    .container = container,
	    .ifname = "eth0",
	    .netns = ns == -1 ? NULL : cni_netns(ns),
	    .conf = CNI_CONF};
}

/* Returns N of the address 10.32.0.N, or 0 if the answer has no address. */
static unsigned
address_of(const struct cni_answer *answer)
{
	const char *text = cni_text(answer->root, "ips.0.address");
	unsigned last = 0;

	if (answer->status == 0 && text != NULL)
		ATF_REQUIRE(sscanf(text, "10.32.0.%u/24", &last) == 1);
	return last;
}

static unsigned
add(struct host *host, const char *container)
{
	struct cni_call call =
	    call_of(host, "ADD", container, net_namespace(host->net));
	const struct cni_answer *answer = cni_run(&call);

	ATF_REQUIRE_MSG(answer->status == 0, "%s", answer->msg);
	return address_of(answer);
}

static bool
has_row(struct host *host, const char *id, const char *address)
{
	json_t *rows = host_show(host, "ip list"), *row;
	bool found = false;
	size_t i;

	json_array_foreach(rows, i, row)
		found |= strcmp(cni_text(row, "ID"), id) == 0 &&
		    strcmp(cni_text(row, "Address"), address) == 0;
	json_decref(rows);
	return found;
}

static char *
read_state(struct host *host)
{
	static char path[192];

	snprintf(path, sizeof(path), "%s/state/ipam", host->directory);
	return path;
}

/*
 * Starts a process that repeats ADD until it gets an address. Its exit status
 * is the last byte of that address.
 */
static pid_t
asker(struct host *host, unsigned number)
{
	const struct cni_answer *answer;
	struct cni_call call;
	char name[8];
	int ns = net_namespace(host->net);
	unsigned last;
	pid_t pid;

	fflush(NULL);
	if ((pid = fork()) != 0)
		return pid;
	snprintf(name, sizeof(name), "c%u", number);
	call = call_of(host, "ADD", name, ns);
	do
		answer = cni_run(&call);
	while ((last = address_of(answer)) == 0 && answer->code == 11);
	_exit(last != 0 ? (int)last : 255);
}

/*
 * Pods that request addresses while the daemon starts must not get addresses
 * that are in use.
 */
TEST(starting_daemon_gives_no_used_address)
{
	struct host *host = new_host();
	pid_t pids[4];
	int status;

	weave_pod(host, "vethwepl0123456", "10.32.0.2");
	weave_pod(host, "vethwepl1234567", "10.32.0.4");
	virtual_machine(host, "10.32.0.3");
	host_launch(host);
	for (unsigned i = 0; i < 4; i++)
		pids[i] = asker(host, i);
	for (unsigned i = 0; i < 4; i++) {
		ATF_REQUIRE(waitpid(pids[i], &status, 0) == pids[i]);
		ATF_REQUIRE(WIFEXITED(status));
		ATF_CHECK_MSG(
		    WEXITSTATUS(status) >= 5 && WEXITSTATUS(status) <= 8, "%d",
		    WEXITSTATUS(status));
	}
	ATF_CHECK(has_row(host, "weave:expose", "10.32.0.1/24"));
	ATF_CHECK(has_row(host, "port:vethwepl0123456", "10.32.0.2/24"));
	ATF_CHECK(has_row(host, "port:vethwepl1234567", "10.32.0.4/24"));
	ATF_CHECK(has_row(host, "port:vm0", "10.32.0.3/24"));
}

/*
 * A request for an address in use is refused. The address becomes free when its
 * pod ends.
 */
TEST(used_address_is_refused_until_its_pod_ends)
{
	struct host *host = new_host();
	const struct cni_answer *answer;
	struct cni_call call;
	int old;

	old = weave_pod(host, "vethwepl0123456", "10.32.0.2");
	host_start(host);
	call = call_of(host, "ADD", "thief", net_namespace(host->net));
	call.conf = "{\"cniVersion\": \"1.0.0\", \"name\": \"weave\", "
		    "\"type\": \"weave-net\", \"runtimeConfig\": "
		    "{\"ips\": [\"10.32.0.2/24\"]}}";
	answer = cni_run(&call);
	ATF_CHECK_EQ(1, answer->status);
	ATF_CHECK_MSG(strstr(answer->msg, "port:vethwepl0123456") != NULL, "%s",
	    answer->msg);
	ATF_CHECK_EQ(3, add(host, "c1"));
	/*
	 * The daemon has recorded the address under the name of the pod's port
	 * on the bridge, not under this container id. DEL removes the port, and
	 * must then release the address that was recorded under its name.
	 */
	call = call_of(host, "DEL", OLD, old);
	answer = cni_run(&call);
	ATF_REQUIRE_MSG(answer->status == 0, "%s", answer->msg);
	ATF_CHECK(!has_row(host, "port:vethwepl0123456", "10.32.0.2/24"));
}

/*
 * "weavectl migrate claim" reads the runtime's cached results and learns which
 * container has which address.
 */
TEST(claim_reads_owners_from_cni_cache)
{
	static const char result[] =
	    "{\"kind\":\"cniCacheV1\",\"containerId\":\"" OLD "\","
	    "\"ifName\":\"eth0\",\"networkName\":\"weave\",\"result\":"
	    "{\"cniVersion\":\"0.3.0\",\"ips\":[{\"version\":\"4\","
	    "\"address\":\"10.32.0.2/24\"}]}}";
	struct host *host = new_host();
	struct cni_call call;
	char output[512], line[160], path[192];
	json_t *rows;
	int old;

	old = weave_pod(host, "vethwepl0123456", "10.32.0.2");
	host_start(host);
	snprintf(path, sizeof(path), "%s/weave-old-eth0", host->directory);
	net_write_file(path, result);
	snprintf(line, sizeof(line), "migrate claim %s", host->directory);
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(host, output, sizeof(output), line), "%s", output);
	ATF_CHECK_STREQ(OLD " 10.32.0.2\n", output);
	ATF_CHECK(has_row(host, OLD, "10.32.0.2/24"));
	ATF_CHECK(!has_row(host, "port:vethwepl0123456", "10.32.0.2/24"));
	ATF_REQUIRE((rows = host_show(host, line)) != NULL);
	ATF_CHECK_STREQ(OLD, cni_text(rows, "0.ID"));
	ATF_CHECK_STREQ("10.32.0.2/24", cni_text(rows, "0.Address"));
	json_decref(rows);
	host_ctl(host, output, sizeof(output), "migrate claim /nonexistent");
	ATF_CHECK_MSG(strstr(output, "no directory") != NULL, "%s", output);
	/*
	 * After a restart the container still owns the address, even though its
	 * port on the bridge has no alias with the container's id.
	 */
	host_kill(host, SIGKILL);
	host_start(host);
	ATF_CHECK(has_row(host, OLD, "10.32.0.2/24"));
	ATF_CHECK_EQ(3, add(host, "c1"));
	call = call_of(host, "DEL", OLD, old);
	ATF_CHECK_EQ(0, cni_run(&call)->status);
	ATF_CHECK(!has_row(host, OLD, "10.32.0.2/24"));
	/* An error names the directory that cannot be read. */
	snprintf(line, sizeof(line), "migrate claim %s", path);
	ATF_CHECK_EQ(1, host_ctl(host, output, sizeof(output), line));
	ATF_CHECK_MSG(strstr(output, path) != NULL, "%s", output);
}

TEST(claim_knows_a_pod_behind_multus)
{
	struct host *host = new_host();
	char path[192];

	host_start(host);
	ATF_REQUIRE_EQ(2, add(host, OLD));
	snprintf(path, sizeof(path), "%s/result", host->directory);
	net_write_file(path,
	    "{\"kind\":\"cniCacheV1\",\"containerId\":\"" OLD "\","
	    "\"ifName\":\"eth0\",\"networkName\":\"multus-cni-network\","
	    "\"result\":{\"ips\":[{\"address\":\"10.32.0.2/24\"}]}}");
	ATF_CHECK_EQ(
	    0, weavectl_format(host, "migrate claim %s", host->directory));
	ATF_CHECK_STREQ(OLD " 10.32.0.2\n", printed);
}

/*
 * Damages the saved IPAM state, kills the engine, and waits until the new
 * engine knows the address of the container "c3". Returns false if the new
 * engine found no damage, because the old one had saved its state again.
 */
static bool
damage(struct host *host)
{
	pid_t engine = host_process(host, "engine");

	if (engine <= 0)
		return false;
	kill(engine, SIGSTOP);
	net_write_file(read_state(host), "no state");
	kill(engine, SIGKILL);
	NET_WAIT(host_process(host, "engine") > 0 &&
	    host_process(host, "engine") != engine &&
	    has_row(host, "weave/eth0/c3", "10.32.0.5/24"));
	return host_log_has(host, "damaged");
}

/*
 * The daemon finds out which addresses pods have, even if another program
 * started them while the daemon was down, or if the IPAM state was lost. It
 * does not give these addresses to other pods.
 */
TEST(addresses_in_use_are_found_at_start)
{
	struct host *host = new_host();

	host_start(host);
	ATF_CHECK_EQ(2, add(host, "c1"));
	host_stop(host);
	weave_pod(host, "vethwepl0123456", "10.32.0.3");
	host_start(host);
	ATF_CHECK_EQ(4, add(host, "c2"));
	/*
	 * If the IPAM state is lost, the daemon reads the ids of our plugin's
	 * pods from the aliases of their bridge ports.
	 */
	host_stop(host);
	ATF_REQUIRE(unlink(read_state(host)) == 0);
	host_start(host);
	ATF_CHECK(has_row(host, "weave/eth0/c1", "10.32.0.2/24"));
	ATF_CHECK(has_row(host, "port:vethwepl0123456", "10.32.0.3/24"));
	ATF_CHECK(has_row(host, "weave/eth0/c2", "10.32.0.4/24"));
	ATF_CHECK_EQ(5, add(host, "c3"));
	NET_WAIT(damage(host));
	ATF_CHECK_EQ(6, add(host, "c4"));
}

/*
 * While the host runs Weave Net again, a container ends, and a new one gets its
 * address. When weaved is back, the address belongs to the new container, even
 * after the runtime has called DEL for the old one.
 */
TEST(address_reassigned_by_weave_net_is_kept)
{
	struct host *host = new_host();
	struct cni_call call;
	int old, new;

	host_start(host);
	old = net_namespace(host->net);
	call = call_of(host, "ADD", OLD, old);
	ATF_CHECK_EQ(2, address_of(cni_run(&call)));
	host_stop(host);
	net_run(host->ns,
	    "ip -o link | sed -n 's/.* \\(vethwepl[^@]*\\).*/\\1/p' | "
	    "xargs -n1 ip link delete");
	new = weave_pod(host, "vethweplfedcba9", "10.32.0.2");
	host_start(host);
	ATF_CHECK(has_row(host, "port:vethweplfedcba9", "10.32.0.2/24"));
	call = call_of(host, "DEL", OLD, -1);
	ATF_CHECK_EQ(0, cni_run(&call)->status);
	ATF_CHECK_EQ(3, add(host, "c1"));
	close(new);
}

/*
 * If netcfg dies while the engine waits for netcfg's list of addresses, the
 * engine asks the next netcfg.
 */
TEST(next_netcfg_is_asked_for_addresses)
{
	struct host *host = new_host();
	pid_t engine, netcfg;

	host_start(host);
	ATF_CHECK_EQ(2, add(host, "c1"));
	ATF_REQUIRE((netcfg = host_process(host, "netcfg")) > 0);
	ATF_REQUIRE((engine = host_process(host, "engine")) > 0);
	ATF_REQUIRE(kill(netcfg, SIGSTOP) == 0);
	ATF_REQUIRE(unlink(read_state(host)) == 0);
	ATF_REQUIRE(kill(engine, SIGKILL) == 0);
	NET_WAIT(host_process(host, "engine") != engine &&
	    host_process(host, "engine") > 0);
	ATF_REQUIRE(kill(netcfg, SIGKILL) == 0);
	NET_WAIT(has_row(host, "weave/eth0/c1", "10.32.0.2/24"));
	ATF_CHECK_EQ(3, add(host, "c2"));
}

/*
 * A pod can add addresses to its own interface. The daemon reserves only 16 of
 * them, so that the pod cannot take the whole range.
 */
TEST(pod_reserves_at_most_16_addresses)
{
	struct host *host = new_host();
	int ns = weave_pod(host, "vethwepl0000001", "10.32.0.2");
	json_t *rows, *row;
	size_t i, n = 0;

	host_option(host, "ipalloc-range", "10.32.0.0/16");
	net_run(ns,
	    "seq 0 4999 | awk '{printf \"address add 10.32.%%d.%%d/16 dev "
	    "eth0\\n\", 1 + int($1 / 250), 1 + $1 %% 250}' | ip -batch -");
	host_start(host);
	ATF_CHECK(has_row(host, "port:vethwepl0000001", "10.32.0.2/24"));
	rows = host_show(host, "ip list");
	json_array_foreach(rows, i, row)
		n += strcmp(cni_text(row, "ID"), "port:vethwepl0000001") == 0;
	json_decref(rows);
	ATF_CHECK_EQ(16, n);
	ATF_CHECK(host_log_has(host,
	    "more than 16 addresses are in use behind interface "
	    "vethwepl0000001"));
}
