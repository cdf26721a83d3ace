/* The kernel's answer to a netlink dump, as the test has written it. */
#ifndef LIB_FAKES_FAKE_DUMP_H
#define LIB_FAKES_FAKE_DUMP_H

#include "common/net/netlink_message.h"
#include "regress/lib/fakes/call_log.h"

#define DUMPED_MAX 16

static struct nl_msg *dumped[DUMPED_MAX];
static size_t ndumped;

/* Appends a message to the next dump, and returns it for its attributes. */
static inline struct nl_msg *
add_dumped(int type, const void *head, size_t len)
{
	ATF_REQUIRE(ndumped < DUMPED_MAX);
	return dumped[ndumped++] = netlink_message(type, 0, head, len);
}

FAKE(int, netlink_dump, struct netlink *netlink, struct nl_msg *request,
    netlink_parse parse, void *arg)
{
	for (size_t i = 0; i < ndumped; i++) {
		parse(nlmsg_hdr(dumped[i]), arg);
		nlmsg_free(dumped[i]);
	}
	ndumped = 0;
	nlmsg_free(request);
	return 0;
}

#endif
