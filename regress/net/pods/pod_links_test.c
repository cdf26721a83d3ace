/* How a pod's links are made, checked and adopted, without a daemon. */
#include "common/net/pod.h"
#include "regress/lib/hosts/own_host.h"

static struct pod pod;
static struct pod_links links;
static char error[POD_ERROR_MAX];
static bool guard_refuses;

static int
guard(void *daemon, int port, char *text, size_t size)
{
	strlcpy(text, "the guard refuses", size);
	return guard_refuses ? -1 : 1;
}

static void
begin(void)
{
	own_host();
	SH("ip link add weave up type bridge");
	pod = (struct pod){"id", "weave", "eth0", pod_namespace(), 1376,
	    .naddresses = 1, .nroutes = 1, .guard = guard};
	ATF_REQUIRE(ipnet_parse("10.32.0.7/12", &pod.addresses[0]));
	ATF_REQUIRE(ipnet_parse("10.96.0.0/16", &pod.routes[0].dst));
}

static void
attach(void)
{
	ATF_REQUIRE_MSG(pod_attach(&pod, &links, error) == 0, "%s", error);
}

static void
check_failure(int result, const char *part)
{
	ATF_CHECK_MSG(result == -1, "no failure with \"%s\"", part);
	CHECK_HAS(error, part);
}

TEST(failed_attach_is_explained_and_leaves_nothing)
{
	static const struct {
		uint16_t refused;
		const char *message;
	} rows[] = {
	    {RTM_NEWLINK, "cannot make veth"},
	    {RTM_NEWLINKPROP, "cannot note the pod's addresses"},
	    {RTM_NEWADDR, "the address 10.32.0.7/12"},
	    {RTM_NEWROUTE, "cannot add the route"},
	    {0, "the guard refuses"},
	};

	begin();
	for (size_t i = 0; i < NROWS(rows); i++) {
		own.refused = rows[i].refused;
		guard_refuses = own.refused == 0;
		check_failure(pod_attach(&pod, &links, error), rows[i].message);
		CHECK_TEXT("", output_of("ip link show type veth"));
	}
}

TEST(configure_gives_addresses_only_after_the_guard_knows_them)
{
	begin();
	pod.naddresses = pod.nroutes = 0;
	attach();
	pod.naddresses = 1;
	guard_refuses = true;
	check_failure(pod_configure(&pod, &links, error), "guard refuses");
	CHECK_LACKS(output_in(pod.ns, "ip address"), "10.32.0.7");
	guard_refuses = false;
	ATF_CHECK_EQ(0, pod_configure(&pod, &links, error));
	CHECK_HAS(output_in(pod.ns, "ip address"), "10.32.0.7");
}

TEST(label_follows_changes_of_addresses)
{
	const struct ipnet net = ipnet_from_ipv4(0x0a200008, 12);

	begin();
	attach();
	guard_refuses = true;
	check_failure(pod_change_address(&pod, &net, true, error), "refuses");
	CHECK_LACKS(output_of("ip link"), "10.32.0.8");
	guard_refuses = false;
	for (int add = 1; add >= 0; add--) {
		ATF_CHECK_EQ(0, pod_change_address(&pod, &net, add, error));
		CHECK_HAS_IF(add, output_of("ip link"), "10.32.0.8");
	}
}

TEST(full_label_refuses_an_address_only_for_a_guarded_pod)
{
	const struct ipnet net = ipnet_from_ipv4(0x0a200008, 12);

	begin();
	for (uint32_t i = 1; i < POD_ADDRESSES_MAX; i++)
		pod.addresses[pod.naddresses++] =
		    ipnet_from_ipv4(0x0a200100 + i, 12);
	attach();
	check_failure(
	    pod_change_address(&pod, &net, true, error), "only 16 addresses");
	pod.guard = NULL;
	ATF_CHECK_EQ(0, pod_change_address(&pod, &net, true, error));
}

TEST(only_a_link_of_weave_net_is_adopted)
{
	begin();
	SH("ip link add cali1 type veth peer name eth0 netns %s",
	    path_of(pod.ns));
	ATF_CHECK_EQ(0, pod_adopt(&pod, error));
	SH("ip link set cali1 name vethwepl1 alias other");
	ATF_CHECK_EQ(0, pod_adopt(&pod, error));
	SH("ip link set vethwepl1 alias ''");
	ATF_CHECK_EQ(1, pod_adopt(&pod, error));
}

TEST(check_names_the_first_difference)
{
	begin();
	attach();
	ATF_CHECK_EQ(0, pod_check(&pod, &links, error));
	pod.addresses[0].len = 24;
	check_failure(
	    pod_check(&pod, &links, error), "no address 10.32.0.7/24");
	pod.ifname = "lo";
	check_failure(pod_check(&pod, &links, error), "not a veth to");
	pod.ifname = "eth1";
	check_failure(pod_check(&pod, &links, error), "has no interface eth1");
	SH("ip link del weave");
	check_failure(
	    pod_check(&pod, &links, error), "cannot find the bridge weave");
}
