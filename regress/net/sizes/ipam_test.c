/* Full tables of addresses, and a full queue of commands for the disk. */
#include "common/client/ctlclient.h"
#include "common/docker.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/stalls.h"
#include "regress/net/sizes/sizes_fixture.h"

#define FIRST 0x0a200001 /* 10.32.0.1 */

static struct host *host;
static struct ctlclient *client;
static char error[CTLCLIENT_ERROR_MAX];

static void
connect_client(void)
{
	char path[160];

	ctlclient_close(client);
	snprintf(path, sizeof(path), "%s/ctl", host->directory);
	client = ctlclient_open(path, "test", 60000, error);
	ATF_REQUIRE_MSG(client != NULL, "%s", error);
}

static void
prepare(void)
{
	host = net_host(net_new(NET_PLAIN));
	host_option(host, "ipalloc-range", "10.32.0.0/16");
	host_option(host, "ipalloc-default-subnet", "10.32.0.0/16");
	host_option(host, "ipalloc-init", "consensus=1");
}

static void
restart(void)
{
	if (host->pid != 0)
		host_stop(host);
	host_start(host);
	connect_client();
}

static const char *
take_address(void *addr, uint32_t type, const void *row, size_t len)
{
	if (type == CTL_IP_ANSWER)
		*(uint32_t *)addr = ((const struct ctl_ip_answer *)row)->addr;
	return NULL;
}

/* Asks for the Docker container with this number. Returns the address. */
static uint32_t
ask(uint32_t type, unsigned container, uint32_t addr)
{
	struct ctl_ip request = {.addr = addr,
	    .len = addr == 0 ? 0 : 16,
	    .port =
		type == CTL_IP_RELEASE ? CTL_IP_PORT_UNKNOWN : CTL_IP_PORT_NO,
	    .wait = 60000};

	snprintf(request.id, sizeof(request.id),
	    DOCKER_OWNER_PREFIX "%u" DOCKER_NAME_FORMAT, container, container);
	ATF_REQUIRE_MSG(ctlclient_query(client, type, &request, sizeof(request),
			    take_address, &addr, error) == 0,
	    "%s", error);
	return addr;
}

/* The last 1,024 addresses stay reserved in any case, so claim as many more. */
TEST(host_keeps_4096_fixed_addresses)
{
	prepare();
	restart();
	for (unsigned i = 0; i < 4096 + 2 + 1024; i++) {
		ask(CTL_IP_CLAIM, i, FIRST + i);
		ask(CTL_IP_RELEASE, i, 0);
	}
	ATF_CHECK_EQ(FIRST + 4096, ask(CTL_IP_ALLOCATE, 10000, 0));
	restart();
	ATF_CHECK_EQ(FIRST + 4097, ask(CTL_IP_ALLOCATE, 10001, 0));
	require_intact(host);
}

TEST(host_reserves_1024_addresses_for_their_containers)
{
	prepare();
	restart();
	for (unsigned i = 0; i <= 1024; i++) {
		ATF_REQUIRE_EQ(FIRST + i, ask(CTL_IP_ALLOCATE, i, 0));
		ask(CTL_IP_RELEASE, i, 0);
	}
	ATF_CHECK_EQ(FIRST + 1, ask(CTL_IP_ALLOCATE, 1, 0));
	restart();
	for (unsigned i = 1024; i > 1; i--)
		ATF_REQUIRE_EQ(FIRST + i, ask(CTL_IP_ALLOCATE, i, 0));
	ATF_CHECK_EQ(FIRST, ask(CTL_IP_ALLOCATE, 10000, 0));
	require_intact(host);
}

/* Of the host's 300 ranges, those from this one on have a pod. */
#define FIRST_USED 44
#define RANGE_STEP 128 /* each range has the first half of so many addresses */

static void
check_local_ranges(struct host *owner)
{
	NET_WAIT(
	    net_try(owner->ns,
		"nft list sets | sed -n '/set local {/,/}/p' | grep -o '10\\.32\\.[0-9./]*' | cmp -s - %s/used",
		owner->directory) == 0);
}

static void
check_excess_range(struct host *owner)
{
	NET_WAIT(host_log_has(owner, "uses 257 separate ranges"));
	check_local_ranges(owner);
}

static void
expect_local_ranges(int first)
{
	char line[128];

	net_run(host->ns, "rm -f %s/used", host->directory);
	snprintf(line, sizeof(line),
	    "\"10.32.%%d.%%d/26\\n\", (i + %d) / 2, (i + %d) %% 2 * %d", first,
	    first, RANGE_STEP);
	write_lines(host, "used", 256, line);
}

TEST(no_masq_local_covers_256_ranges_with_pods)
{
	host = net_host(net_new(NET_ENCRYPTED));
	host_option(host, "ipalloc-range", "10.32.0.0/16");
	host_option(host, "no-masq-local", "yes");
	restart();
	net_run(host->ns,
	    "cd %s && %s -s ctl ip range 10.32.0.0/26 | awk '{ for (i = 0; i < 300; i++) "
	    "printf \"10.32.%%d.%%d/26 %%s %%s\\n\", i / 2, i %% 2 * %d, $2, $3 }' >ranges",
	    host->directory, net_program("weavectl"), RANGE_STEP);
	host_option(host, "host-ranges", "%s/ranges", host->directory);
	restart();
	weavectl_await(host, "ip expose 10.32.149.130/16");
	for (unsigned i = FIRST_USED; i < 300; i++)
		ask(CTL_IP_CLAIM, i, FIRST + i * RANGE_STEP);
	expect_local_ranges(FIRST_USED);
	check_local_ranges(host);
	ATF_CHECK(!host_log_has(host, "separate ranges"));

	ask(CTL_IP_CLAIM, 0, FIRST + (FIRST_USED - 1) * RANGE_STEP);
	expect_local_ranges(FIRST_USED - 1);
	check_excess_range(host);
	require_intact(host);
	host_stop(host);
	net_run(host->ns, "nft flush ruleset");
	host_start(host);
	check_excess_range(host);
	require_intact(host);
}

/* Returns true if the daemon refuses the command, and does not let it wait. */
static bool
refuses_target(unsigned i, int wait_ms)
{
	struct ctl_target target = {0};

	connect_client();
	ctlclient_set_timeout(client, wait_ms);
	snprintf(target.address, sizeof(target.address), "10.79.%u.%u", i / 250,
	    1 + i % 250);
	ATF_REQUIRE(ctlclient_query(client, CTL_CONNECT, &target,
			sizeof(target), NULL, NULL, error) == -1);
	return ctlclient_refusal(client) != CAUSE_NONE;
}

TEST(frozen_disk_lets_1024_commands_wait)
{
	prepare();
	stalls_give_disk(host);
	restart();
	stalls_disk(STALLS_FROZEN);
	for (unsigned i = 0; i < 1024; i++)
		ATF_REQUIRE_MSG(!refuses_target(i, 3), "%u: %s", i, error);
	NET_WAIT(refuses_target(1024, 1000));
	stalls_disk(STALLS_WELL);
	NET_WAIT_LONG(
	    300, count_printed(host, "peer targets", "10\\.79\\.") == 1024);
	require_intact(host);
}

static struct pod *other;

/* Setting a link's MAC address makes it announce all its addresses. */
static void
check_duplicates(struct host *owner)
{
	NET_WAIT(net_try(other->ns,
		     "ip link set eth0 address 02:00:00:00:00:01") == 0 &&
	    count_printed(owner, "status", "is in use twice") == 8);
}

/* A port may have 16 addresses, so 304 take 19 ports. */
TEST(status_names_8_of_304_duplicates)
{
	struct pair pair = pair_new(NET_PLAIN);

	host_option(pair.a, "ipalloc-range", "10.32.0.0/16");
	host_option(pair.a, "ipalloc-init", "consensus=1");
	pair_start(&pair, PAIR_MTU);
	weavectl_require(pair.a, "ip allocate first");
	for (int i = 0; i < 19; i++) {
		const int ns = net_namespace(pair.net);

		net_run(pair.a->ns,
		    "ip link add port%d up master weave type veth peer name eth0 netns %s",
		    i, net_path(ns));
		net_run(ns,
		    "ip link set eth0 up && seq 16 | sed 's|.*|address add 10.32.%d.&/16 dev eth0|' | ip -batch -",
		    100 + i);
	}
	host_stop(pair.a);
	host_start(pair.a);
	other = pair.y;
	net_run(other->ns,
	    "sysctl -qw net.ipv4.conf.eth0.arp_notify=1 && "
	    "for i in $(seq 100 118); do seq 16 | sed \"s|.*|address add 10.32.$i.&/16 dev eth0|\"; done | ip -batch -");
	check_twice(pair.a, check_duplicates);
}
