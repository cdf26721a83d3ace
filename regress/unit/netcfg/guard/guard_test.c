/* Which pods the guard admits if the kernel fails, or MAC addresses collide. */
#include "regress/unit/netcfg/bridge_fixture.h"
#include "weaved/netcfg/guard/guard.h"
#include "weaved/netcfg/guard/table.h"

static struct port_label labels[PORTS_MAX];
static bool has_fdb_entry[PORTS_MAX];
static int unreadable, unpinnable; /* index of such a port */
static unsigned tables_made, tables_cleared;
static uint64_t multicast_refused;
static struct ctl_guard reported;
static struct reason why;

FAKE(void, child_send, uint32_t type, uint32_t id, const void *data, size_t len)
{
	if (type == IMSG_GUARD_STATE)
		reported = *(const struct ctl_guard *)data;
}

FAKE(int, netlink_get_link_by_index, struct netlink *netlink, int nsid,
    int index, struct netlink_link *link)
{
	*link = kernel.ports[index];
	return 0;
}

FAKE(int, link_cache_label, int index, struct port_label *label)
{
	*label = labels[index];
	return index == unreadable ? -1 : 0;
}

FAKE(int, port_pin, struct netlink *netlink, int index, bool on)
{
	return index == unpinnable ? -1 : 0;
}

FAKE(int, port_set_static_fdb, struct netlink *netlink, int index,
    const uint8_t mac[6], bool on)
{
	has_fdb_entry[index] = on;
	return 0;
}

FAKE(
    void, guard_table_make, struct nft_batch *batch, const struct settings *set)
{
	tables_made++;
}

FAKE(void, guard_table_clear, struct nft_batch *batch)
{
	tables_cleared++;
}

FAKE(bool, guard_table_read, const char *table,
    const struct guard_table_ops *ops)
{
	ops->refused(1, GUARD_REFUSED_MULTICAST, multicast_refused);
	return true;
}

static void
changed(void)
{
}

/* All MAC addresses end alike, so that the guard must compare them in full. */
static void
add_pod(int index, uint8_t mac)
{
	add_port(index);
	labels[index] = (struct port_label){
	    .has_mac = true, .mac = {2, mac, 0, 0, 0, 1}, .name = "web"};
}

static void
start(void)
{
	static const struct imsg_conf conf = {
	    .set = {.bridge = "weave", .guard = true}, .tap = "tap"};

	finding_mute();
	add_pod(1, 1);
	guard_init(changed);
	guard_configure(&conf);
	ATF_REQUIRE(guard_admit(1, &why));
	tables_made = 0;
}

TEST(only_equal_mac_of_older_pod_is_withheld)
{
	start();
	add_pod(2, 2);
	add_pod(3, 1);
	guard_update();
	ATF_CHECK(has_fdb_entry[1]);
	ATF_CHECK(has_fdb_entry[2]);
	ATF_CHECK(!has_fdb_entry[3]);
}

TEST(exempt_pod_does_not_reserve_its_mac)
{
	start();
	add_pod(2, 2);
	labels[2].exempt = true;
	add_pod(3, 2);
	guard_update();
	ATF_CHECK(has_fdb_entry[3]);
}

TEST(failed_listing_admits_no_pod)
{
	start();
	kernel.listing_fails = true;
	ATF_CHECK(!guard_admit(1, &why));
	ATF_CHECK_EQ(CAUSE_GUARD_FAILED, why.cause);
	ATF_CHECK_EQ(1, reported.guarded);
	ATF_CHECK(!reported.in_force);
}

TEST(unreadable_label_leaves_pod_in_table)
{
	start();
	unreadable = 1;
	kernel.commits = 0;
	ATF_CHECK(!guard_admit(1, &why));
	ATF_CHECK_EQ(0, kernel.commits);
	ATF_CHECK_EQ(1, reported.guarded);
}

TEST(failed_pin_spares_other_listed_pods)
{
	start();
	add_pod(2, 2);
	unpinnable = 2;
	ATF_CHECK(!guard_admit(2, &why));
	ATF_CHECK(guard_admit(1, &why));
	ATF_CHECK(!guard_admit(3, &why));
}

TEST(refused_change_refills_table_before_making_it_again)
{
	start();
	add_pod(2, 2);
	kernel.refusals = 1;
	ATF_CHECK(guard_admit(2, &why));
	ATF_CHECK_EQ(1, tables_cleared);
	ATF_CHECK_EQ(0, tables_made);
	add_pod(3, 3);
	kernel.refusals = 2;
	ATF_CHECK(guard_admit(3, &why));
	ATF_CHECK_EQ(1, tables_made);
}

TEST(refused_multicast_counts_as_broadcast_but_has_own_finding)
{
	start();
	multicast_refused = 7;
	advance(1000);
	ATF_CHECK_EQ(7, reported.refused[CTL_REFUSED_BROADCAST]);
	ATF_CHECK_STREQ("web", finding_detail(CAUSE_GUARD_MULTICAST));
	ATF_CHECK_STREQ("", finding_detail(CAUSE_GUARD_BROADCASTS));
}

static size_t backlog;
static unsigned rows;

FAKE(size_t, pipe_pending, const struct pipe *pipe)
{
	return backlog;
}

FAKE(void, pipe_row, struct pipe *pipe, uint32_t id, uint32_t type,
    const void *row, size_t len)
{
	rows++;
}

FAKE(void, pipe_send, struct pipe *pipe, uint32_t type, uint32_t id, int fd,
    const struct reason *end, size_t len)
{
	why = *end;
}

/* Returns the number of rows in the answer. The port 0 stands for all. */
static unsigned
ask(uint32_t port)
{
	rows = 0;
	guard_answer(NULL, 1, &(struct ctl_guard_ask){.port = port});
	return rows;
}

TEST(busy_pipe_refuses_only_the_list_of_all_ports)
{
	start();
	add_pod(2, 2);
	add_pod(3, 3);
	for (int i = 1; i <= 3; i++) {
		labels[i].naddresses = 1;
		labels[i].addresses[0] = ipnet_from_ipv4(POD((uint32_t)i), 32);
	}
	ATF_CHECK(ask(0) == 3 && ask(2) == 1);
	backlog = IMSG_QUEUE_MAX;
	ATF_CHECK(ask(0) == 0 && why.cause == CAUSE_NETCFG_BUSY);
	ATF_CHECK(ask(2) == 1 && why.cause == CAUSE_NONE);
}
