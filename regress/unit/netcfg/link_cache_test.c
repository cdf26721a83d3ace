/* Which links and labels the cache reads again from a fake kernel. */
#include <sys/socket.h>

#include <linux/rtnetlink.h>

#include "regress/lib/fakes/fake_links.h"
#include "regress/lib/fakes/fake_memory.h"
#include "weaved/netcfg/link_cache.h"

#define LOST (-1)

static int notified; /* index of a link, LOST, or 0 */

FAKE(ssize_t, recv, int fd, void *buf, size_t size, int flags)
{
	const struct {
		struct nlmsghdr hdr;
		struct ifinfomsg head;
	} report = {.head.ifi_index = notified};

	memcpy(buf, &report, sizeof(report));
	errno = notified == LOST ? ENOBUFS : EAGAIN;
	notified = 0;
	return report.head.ifi_index > 0 ? (ssize_t)sizeof(report) : -1;
}

FAKE(int, port_read, struct netlink *netlink, int index,
    struct port_label *label)
{
	*label = (struct port_label){.naddresses = (size_t)index};
	return call("label %d", index);
}

static void
record_link(void *arg, const struct netlink_link *link)
{
	call("%s", link->name);
}

static void
check_list(const char *names)
{
	ATF_CHECK_EQ(0, link_cache_list(record_link, NULL));
	CHECK_CALLS(names);
}

/* Changes the names in the kernel to upper case, without a notification. */
static void
begin(void)
{
	static const char *const names[] = {"a", "b", "c", "d"};

	for (size_t i = 0; i < LENGTH(names); i++)
		add_link(&host_ns, names[i], "veth");
	host_ns.links[2].master = host_ns.links[3].master = 1;
	host_ns.links[2].flags = IFF_UP;
	check_list("a; b; c; d");
	for (size_t i = 1; i <= LENGTH(names); i++)
		host_ns.links[i].name[0] -= 'a' - 'A';
}

TEST(only_notified_links_and_ports_that_are_down_are_read_again)
{
	begin();
	check_list("a; b; C; d");
	notified = 1;
	check_list("A; b; C; d");
	delete_link(notified = 2);
	check_list("A; C; d");
	notified = add_link(&host_ns, "e", "")->index;
	check_list("A; C; d; e");
	host_ns.links[notified = 2].index = 2;
	check_list("A; B; C; d; e");
	notified = LOST;
	check_list("A; B; C; D; e");
}

TEST(failed_reading_is_reported_and_repeated)
{
	add_link(&host_ns, "a", "");
	fail_one_call("list links", EIO, 0);
	ATF_CHECK_ERRNO(EIO, link_cache_list(record_link, NULL) == -1);
	fail_one_call("allocate", ENOMEM, 0);
	ATF_CHECK_ERRNO(ENOMEM, link_cache_list(record_link, NULL) == -1);
	check_list("a");
	host_ns.links[notified = 1].name[0] = 'A';
	fail_one_call("by index", EIO, 0);
	ATF_CHECK_ERRNO(EIO, link_cache_list(record_link, NULL) == -1);
	check_list("A");
}

TEST(label_is_kept_until_its_link_is_read_again)
{
	struct port_label label;

	begin();
	fail_one_call("label", EIO, 0);
	ATF_CHECK_EQ(-1, link_cache_label(4, &label));
	for (int i = 0; i < 2; i++)
		ATF_CHECK(
		    link_cache_label(4, &label) == 0 && label.naddresses == 4);
	CHECK_CALLS("label 4; label 4");
	delete_link(notified = 4);
	check_list("a; b; C");
	ATF_CHECK_EQ(0, link_cache_label(4, &label));
	CHECK_CALLS("label 4");
}
