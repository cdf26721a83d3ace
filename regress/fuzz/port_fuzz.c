/*
 * Reads the notes at a pod's port, and writes them back. Each line of the input
 * is an alternative name of the port, which any program of root can set.
 */
#include <sys/socket.h>

#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>

#include "common/net/netlink_message.h"
#include "common/net/port_label.h"

#define INDEX 17

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static struct nl_msg *link_row;

int
__wrap_netlink_query(struct netlink *netlink, struct nl_msg *msg,
    void (*row)(struct nlmsghdr *, void *), void *arg)
{
	nlmsg_free(msg);
	row(nlmsg_hdr(link_row), arg);
	return 0;
}

int
__wrap_netlink_request(struct netlink *netlink, struct nl_msg *msg)
{
	nlmsg_free(msg);
	return 0;
}

/* Names are printed, and so must be whole strings of harmless characters. */
static void
check_name(const char *name, size_t size)
{
	if (strnlen(name, size) == size)
		abort();
	for (; *name != '\0'; name++)
		if (*name <= ' ' || *name > '~' || *name == '/')
			abort();
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct ifinfomsg head = {.ifi_index = INDEX};
	struct port_label record;
	struct nlattr *names;

	link_row = nlmsg_alloc_size(60000);
	nlmsg_append(link_row, &head, sizeof(head), NLMSG_ALIGNTO);
	names = nla_nest_start(link_row, IFLA_PROP_LIST);
	for (size_t at = 0, len; at < size; at += len + 1) {
		const uint8_t *end = memchr(data + at, '\n', size - at);

		len = end == NULL ? size - at : (size_t)(end - data) - at;
		nla_put(link_row, IFLA_ALT_IFNAME, (int)len, data + at);
	}
	nla_nest_end(link_row, names);
	if (port_read(NULL, INDEX, &record) == -1 ||
	    record.naddresses > PORT_LABEL_ADDRS_MAX)
		abort();
	check_name(record.namespace, sizeof(record.namespace));
	check_name(record.name, sizeof(record.name));
	port_write(NULL, INDEX, &record, ~0u);
	nlmsg_free(link_row);
	return 0;
}
