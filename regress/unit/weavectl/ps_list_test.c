/* How "weavectl pod list" merges the bridge's ports, IPAM and the names. */
#include <sys/stat.h>

#include <unistd.h>

#include "common/client/ctlip.h"
#include "common/podid.h"
#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/names.h"
#include "weavectl/pods.h"

#define POD(n) (0x0a200000u + (n))
#define BLUE PODID_NETNS "77@boot"

static bool terminal, json, out_of_memory;
static int bridge_addresses = 1;
static ino_t blue_inode = 77;
static char error[CTLCLIENT_ERROR_MAX];

int __real_stat(const char *, struct stat *);

void *__real_array_append(void *, size_t *, size_t, size_t);

FAKE(void *, array_append, void *items, size_t *n, size_t elem, size_t max)
{
	return out_of_memory ? NULL : __real_array_append(items, n, elem, max);
}

FAKE(uid_t, geteuid, void)
{
	return 0;
}

FAKE(int, isatty, int fd)
{
	return terminal;
}

FAKE(int, stat, const char *path, struct stat *st)
{
	if (strcmp(path, PODS_NETNS_DIR "blue") != 0)
		return __real_stat(path, st);
	st->st_ino = blue_inode;
	return step_fails("name file") ? -1 : 0;
}

FAKE(struct netlink *, netlink_open, int ns)
{
	return step_fails("netlink") ? NULL : (struct netlink *)&json;
}

FAKE(void, netlink_close, struct netlink *netlink)
{
}

FAKE(int, netlink_get_link, struct netlink *netlink, const char *name,
    struct netlink_link *link)
{
	peername_put(0xb0, link->mac);
	return step_fails("link") ? -1 : 0;
}

FAKE(int, port_read, struct netlink *netlink, int index,
    struct port_label *label)
{
	*label = (struct port_label){.name = "blue"};
	return step_fails("label") ? -1 : 0;
}

FAKE(int, pod_bridge_addresses, const char *bridge, struct ipnet *addresses,
    char *why)
{
	addresses[0] = ipnet_from_ipv4(POD(1), 12);
	return step_fails("bridge") ? step_result(true, why) : bridge_addresses;
}

FAKE(int, pod_list, const char *bridge,
    void (*found)(void *, const struct pod_row *), void *arg, char *why)
{
	struct pod_row pod = {BLUE, .inside = {2, .mac = {[5] = 2}},
	    {ipnet_from_ipv4(POD(2), 12)}, 1};

	found(arg, &pod);
	/* Its id has the same number at the same place, but it is no netns. */
	pod = (struct pod_row){"other:77", .inside = {2, .mac = {[5] = 3}},
	    {ipnet_from_ipv4(POD(3), 12)}, 1};
	found(arg, &pod);
	found(arg, &(struct pod_row){"unseen"});
	return step_result(step_fails("pods"), why);
}

FAKE(int, ctlip_status, struct ctlclient *client, struct ctlip_status *status,
    char *why)
{
	*status = (struct ctlip_status){{.bridge = "weave"}};
	return step_result(step_fails("status"), why);
}

FAKE(int, ctlip_list, struct ctlclient *client,
    void (*found)(void *, const struct ctl_address *), void *arg, char *why)
{
	static const struct ctl_address rows[] = {{BLUE, POD(2), 12},
	    {"alias", POD(3), 12}, {"unseen", POD(4), 12},
	    {"unseen", POD(5), 12}};

	for (size_t i = 0; i < NROWS(rows); i++)
		found(arg, &rows[i]);
	return step_result(step_fails("list"), why);
}

FAKE(int, names_query, struct ctlclient *client, uint32_t type,
    const struct ctl_name *request, struct report *report, char *why)
{
	static const struct ctl_name names[] = {{"x", "db.", .addr = POD(2)},
	    {"unseen", "web.", .addr = POD(4)},
	    {"unseen", "web.", .addr = POD(5)},
	    {"unseen", "www.", .addr = POD(9)}};

	for (size_t i = 0; i < NROWS(names); i++)
		report_add(report, CTL_NAME, &names[i], sizeof(*names));
	return 0;
}

FAKE(void, call_name_pods, struct call *call, struct report *report)
{
}

static int
list(const char *first, const char *second)
{
	const char *ids[] = {first, second, NULL};

	capture_begin();
	return capture_end(
	    pods_list(NULL, (char **)(uintptr_t)ids, json, stdout, error));
}

TEST(each_pod_has_one_line_with_its_addresses_and_names)
{
	ATF_CHECK_EQ(0, list(NULL, NULL));
	CHECK_TEXT(CTL_EXPOSE_ID " 00:00:00:00:00:b0 10.32.0.1/12\n"
				 "alias - 10.32.0.3/12\n"
				 "blue 00:00:00:00:00:02 10.32.0.2/12 db\n"
				 "other:77 00:00:00:00:00:03 10.32.0.3/12\n"
				 "unseen - 10.32.0.4/12 10.32.0.5/12 web www\n",
	    printed.out);
	ATF_CHECK_EQ(0, list("blue", "uns"));
	ATF_CHECK_EQ(2, occurrences(printed.out, "\n"));
	ATF_CHECK_EQ(1, list("blu", NULL));
	CHECK_TEXT("this host has no pod blu", error);

	/* The table omits IPAM's row for an address that a link has. */
	terminal = true;
	bridge_addresses = 0;
	ATF_CHECK_EQ(0, list(NULL, NULL));
	ATF_CHECK_EQ(1, occurrences(printed.out, "10.32.0.3/12"));
	CHECK_HAS(printed.out, "10.32.0.4/12 10.32.0.5/12  web www\n");
	CHECK_HAS(printed.out, "00:00:00:00:00:02");
	CHECK_HAS(printed.out, "  -\n");
	ATF_CHECK_EQ(4, occurrences(printed.out, "\n"));
	json = true;
	ATF_CHECK_EQ(0, list(NULL, NULL));
	ATF_CHECK_EQ('[', printed.out[0]);
}

TEST(incomplete_list_is_an_error_but_details_may_be_missing)
{
	static const char *const needed[] = {
	    "status", "bridge", "pods", "list"};
	static const char *const naming[] = {"netlink", "label", "name file"};
	char id[CTL_IP_ID_MAX] = "blue";

	for (size_t i = 0; i < NROWS(needed); i++) {
		steps_begin(needed[i], 0);
		ATF_CHECK_EQ(-1, list(NULL, NULL));
		CHECK_TEXT(needed[i], error);
		CHECK_TEXT("", printed.out);
	}
	for (size_t i = 0; i < NROWS(naming); i++) {
		steps_begin(naming[i], 0);
		ATF_CHECK_EQ(0, list(NULL, NULL));
		CHECK_HAS(printed.out, BLUE " ");
		CHECK_HAS_IF(i == 0, printed.out, CTL_EXPOSE_ID " - ");
	}
	steps_begin("link", 0);
	ATF_CHECK_EQ(0, list(NULL, NULL));
	CHECK_HAS(printed.out, CTL_EXPOSE_ID " - ");

	out_of_memory = true;
	ATF_CHECK_EQ(-1, list(NULL, NULL));
	CHECK_TEXT("no memory", error);

	/* ip(8) has given the name to another namespace. */
	blue_inode++;
	pods_resolve(id);
	CHECK_TEXT("blue", id);
	blue_inode--;
	pods_resolve(id);
	CHECK_TEXT(BLUE, id);
	strlcpy(id, "red", sizeof(id));
	pods_resolve(id);
	CHECK_TEXT("red", id);
}
