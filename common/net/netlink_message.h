/* Helpers for the files that build their own netlink messages. */
#ifndef COMMON_NET_NETLINK_MESSAGE_H
#define COMMON_NET_NETLINK_MESSAGE_H

#include <netlink/attr.h>
#include <netlink/msg.h>

#include "common/net/netlink.h"

/* message type that marks a request to which an attribute could not be added */
#define NETLINK_INCOMPLETE NLMSG_OVERRUN

typedef void (*netlink_parse)(struct nlmsghdr *answer, void *arg);

/* These begin a message. They return NULL if there is no memory. */
struct nl_msg *netlink_message(
    int type, int flags, const void *head, size_t len);
#define NETLINK_MESSAGE(type, flags, head) \
	netlink_message((type), (flags), &(head), sizeof(head))
struct nl_msg *netlink_link_message(int type, uint8_t family, int index);
struct nl_msg *netlink_new_link_message(const char *name, unsigned flags);

/*
 * These add attributes to a message, which may be NULL. If one of them fails,
 * the message remembers the failure, and netlink_query() refuses to send it.
 */
void netlink_put(struct nl_msg *msg, int type, const void *data, size_t len);
void netlink_put_string(struct nl_msg *msg, int type, const char *text);
#define NETLINK_PUT(msg, type, ctype, value) \
	netlink_put((msg), (type), &(ctype){(ctype)(value)}, sizeof(ctype))
/* Begins an attribute that contains all others up to netlink_end(). */
struct nlattr *netlink_nest(struct nl_msg *msg, int type);
void netlink_end(struct nl_msg *msg, struct nlattr *nest);

/*
 * Sends a request and waits until the kernel has answered it. Asks the kernel
 * to acknowledge each request, so that there always is an answer. Frees msg.
 * Fails with ENOMEM if msg is NULL or an attribute is missing from it.
 */
int netlink_query(struct netlink *netlink, struct nl_msg *msg,
    netlink_parse parse, void *arg);
/* Like netlink_query(), but calls parse() only for a consistent list. */
int netlink_dump(struct netlink *netlink, struct nl_msg *msg,
    netlink_parse parse, void *arg);
/*
 * Like netlink_dump(), for a list that is too long to buffer. If the list
 * changes during the dump, parse() gets the entries a second time.
 */
int netlink_dump_unbuffered(struct netlink *netlink, struct nl_msg *msg,
    netlink_parse parse, void *arg);

#endif
