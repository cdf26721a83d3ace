/*
 * A host without a daemon, for layers that run in the test's own process. The
 * kernel is the real one, but the test can make it refuse netlink requests.
 * It cannot be used with net.h, whose struct pod is not that of the product.
 */
#ifndef LIB_HOSTS_OWN_HOST_H
#define LIB_HOSTS_OWN_HOST_H

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/net/netlink_message.h"
#include "regress/lib/hosts/netns.h"
#include "regress/lib/test.h"

/* Run a shell command on the host. SH() requires that it succeeds. */
#define SH(...) ATF_REQUIRE(succeeds_in(own.ns, __VA_ARGS__))
#define SUCCEEDS(...) succeeds_in(own.ns, __VA_ARGS__)

/* Polls until the condition holds. Fails the test after a minute. */
#define AWAIT(condition)                                                     \
	for (const uint64_t begun = clock_us(CLOCK_MONOTONIC); !(condition); \
	    usleep(10000))                                                   \
	ATF_REQUIRE_MSG(                                                     \
	    clock_us(CLOCK_MONOTONIC) - begun < 60000000, "%s", #condition)

static struct {
	int ns;
	uint16_t
	    refused; /* changes and dumps of this RTM_ type fail, unless 0 */
	unsigned spared; /* so many of them succeed first */
	int unreadable; /* index of a link whose queries fail, or 0 */
} own;

int __real_netlink_request(struct netlink *, struct nl_msg *);
int __real_netlink_query(
    struct netlink *, struct nl_msg *, netlink_parse, void *);
int __real_netlink_dump(
    struct netlink *, struct nl_msg *, netlink_parse, void *);

static bool
kernel_refuses(struct nl_msg *msg)
{
	if (nlmsg_hdr(msg)->nlmsg_type != own.refused)
		return false;
	if (own.spared > 0) {
		own.spared--;
		return false;
	}
	nlmsg_free(msg);
	errno = EPERM;
	return true;
}

FAKE(int, netlink_request, struct netlink *netlink, struct nl_msg *msg)
{
	return kernel_refuses(msg) ? -1 : __real_netlink_request(netlink, msg);
}

/* A query without a parser is a change. */
FAKE(int, netlink_query, struct netlink *netlink, struct nl_msg *msg,
    netlink_parse parse, void *arg)
{
	const struct nlmsghdr *hdr = nlmsg_hdr(msg);
	const struct ifinfomsg *link = nlmsg_data(hdr);

	if (own.unreadable != 0 && hdr->nlmsg_type == RTM_GETLINK &&
	    link->ifi_index == own.unreadable) {
		nlmsg_free(msg);
		errno = EIO;
		return -1;
	}
	return parse == NULL && kernel_refuses(msg)
	    ? -1
	    : __real_netlink_query(netlink, msg, parse, arg);
}

FAKE(int, netlink_dump, struct netlink *netlink, struct nl_msg *msg,
    netlink_parse parse, void *arg)
{
	return kernel_refuses(msg)
	    ? -1
	    : __real_netlink_dump(netlink, msg, parse, arg);
}

__attribute__((format(printf, 2, 3))) static inline bool
succeeds_in(int ns, const char *format, ...)
{
	char command[1024];
	va_list ap;
	int status;

	va_start(ap, format);
	vsnprintf(command, sizeof(command), format, ap);
	va_end(ap);
	ATF_REQUIRE_EQ(0, setns(ns, CLONE_NEWNET));
	status = system(command);
	ATF_REQUIRE_EQ(0, setns(own.ns, CLONE_NEWNET));
	return status == 0;
}

/* Returns the path of a namespace, which is valid until the next call. */
static inline const char *
path_of(int ns)
{
	static char path[48];

	snprintf(path, sizeof(path), "/proc/%d/fd/%d", getpid(), ns);
	return path;
}

/* Moves the test to a new host, which has only loopback. */
static inline void
own_host(void)
{
	own.ns = enter_new_namespace();
	own.spared = own.refused = 0;
	own.unreadable = 0;
	SH("ip link set lo up");
}

/* Returns a new namespace for a pod. The test stays on its host. */
static inline int
pod_namespace(void)
{
	const int ns = enter_new_namespace();

	ATF_REQUIRE_EQ(0, setns(own.ns, CLONE_NEWNET));
	return ns;
}

/* Returns what a command prints in a namespace, until the next call. */
static inline const char *
output_in(int ns, const char *command)
{
	static char text[1 << 16];
	FILE *file;

	ATF_REQUIRE(succeeds_in(ns, "(%s) >output", command));
	ATF_REQUIRE((file = fopen("output", "r")) != NULL);
	text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
	fclose(file);
	return text;
}

static inline const char *
output_of(const char *command)
{
	return output_in(own.ns, command);
}

#endif
