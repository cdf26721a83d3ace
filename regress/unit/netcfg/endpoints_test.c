/* Which veth pairs of Docker's containers netcfg removes or lists. */
#include "common/ctl_policy.h"
#include "common/net/pod.h"
#include "regress/lib/fakes/fake_links.h"
#include "weaved/netcfg/endpoints.h"

#define OWNER DOCKER_OWNER_PREFIX "1"
#define TAG "012345678"
#define PORT DOCKER_PORT_PREFIX TAG

FAKE(int, link_cache_list, void (*found)(void *, const struct netlink_link *),
    void *arg)
{
	return netlink_list_links(NULL, found, arg);
}

FAKE(void, pipe_row, struct pipe *pipe, uint32_t id, uint32_t type,
    const struct ctl_port *row, size_t len)
{
	call("ended %s", row->id);
}

static uint32_t
handle(struct ctl_endpoint endpoint)
{
	struct reason why;

	endpoints_handle(
	    NULL, &(struct imsg){.data = &endpoint}, "weave", &why);
	return why.cause;
}

static struct netlink_link *
add_pair(void)
{
	struct netlink_link *port = add_link(&host_ns, PORT, "veth");

	strlcpy(port->alias, POD_ALIAS_PREFIX OWNER, sizeof(port->alias));
	return port;
}

TEST(removal_by_tag_spares_other_devices_and_reports_failures)
{
	const struct ctl_endpoint tagged = {.tag = TAG};
	struct netlink_link *port;

	ATF_CHECK_EQ(CAUSE_NONE, handle(tagged));
	port = add_link(&host_ns, PORT, "dummy");
	ATF_CHECK_EQ(CAUSE_NONE, handle(tagged));
	CHECK_CALLS("");
	strlcpy(port->kind, "veth", sizeof(port->kind));
	fail_calls("get", EIO);
	ATF_CHECK_EQ(CAUSE_ENDPOINT_FAILED, handle(tagged));
	fail_calls("delete", EPERM);
	ATF_CHECK_EQ(CAUSE_ENDPOINT_FAILED, handle(tagged));
	fail_calls(NULL, 0);
	ATF_CHECK(handle(tagged) == CAUSE_NONE && port->index == 0);
}

TEST(owner_is_released_only_if_its_container_has_surely_ended)
{
	static const char *const steps[] = {"list links", "by index", "delete"};
	const struct ctl_endpoint owned = {OWNER};
	struct netlink_link *port;

	ATF_CHECK_EQ(CAUSE_NONE, handle(owned));
	port = add_pair();
	port->nsid = 3;
	ATF_CHECK_EQ(CAUSE_ADDRESS_OWNED, handle(owned));
	port->nsid = NETLINK_NSID_NONE;
	for (size_t i = 0; i < LENGTH(steps); i++) {
		fail_calls(steps[i], EIO);
		ATF_CHECK_EQ(CAUSE_ADDRESS_OWNED, handle(owned));
	}
	fail_calls("by index", ENODEV);
	ATF_CHECK(handle(owned) == CAUSE_NONE && port->index == 0);
}

TEST(starting_container_is_not_listed_as_ended)
{
	const struct ctl_endpoint nothing = {""};
	struct netlink_link *port = add_pair();

	ATF_CHECK_EQ(CAUSE_NONE, handle(nothing));
	CHECK_CALLS("");
	port->carrier_ups = 1;
	ATF_CHECK_EQ(CAUSE_NONE, handle(nothing));
	CHECK_CALLS("ended " OWNER);
	fail_calls("list links", EIO);
	ATF_CHECK_EQ(CAUSE_NO_LINKS, handle(nothing));
}
