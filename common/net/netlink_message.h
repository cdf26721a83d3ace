/* Requests to the kernel, for the files that make their own messages. */
#ifndef COMMON_NET_NETLINK_MESSAGE_H
#define COMMON_NET_NETLINK_MESSAGE_H

#include <netlink/attr.h>
#include <netlink/msg.h>

#include "common/net/netlink.h"

typedef void (*netlink_parse)(struct nlmsghdr *answer, void *arg);

/* These begin a message. They return NULL if there is no memory. */
struct nl_msg *netlink_message(
    int type, int flags, const void *head, size_t len);
#define NETLINK_MESSAGE(type, flags, head) \
	netlink_message((type), (flags), &(head), sizeof(head))
struct nl_msg *netlink_link_message(int type, uint8_t family, int index);

/*
 * Sends a request and waits until the kernel has answered it. Asks the kernel
 * to acknowledge each request, so that there always is an answer. Frees msg. If
 * msg is NULL, because there was no memory for it, fails with ENOMEM.
 */
int netlink_ask(struct netlink *netlink, struct nl_msg *msg,
    netlink_parse parse, void *arg);
/* Like netlink_ask(), but calls parse() only for a consistent list. */
int netlink_dump(struct netlink *netlink, struct nl_msg *msg,
    netlink_parse parse, void *arg);

#endif
