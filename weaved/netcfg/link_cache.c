#include <sys/socket.h>

#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "weaved/netcfg/link_cache.h"

/*
 * socket buffer for the notifications of some hundred pods that start together,
 * bytes
 */
#define MONITOR_SIZE (4 << 20)

struct entry {
	bool stale; /* the link must be read again */
	bool has_label;
	struct netlink_link link;
	struct port_label label;
};

static struct {
	struct netlink *netlink;
	int monitor; /* netlink socket for the notifications about links */
	bool complete; /* no link is missing from the list */
	struct entry *list; /* by ascending index */
	size_t n, capacity;
} cache;

static struct entry *find(int, bool);
static void keep(void *, const struct netlink_link *);
static void read_notifications(void);
static int read_stale(void);

bool
link_cache_open(struct netlink *netlink)
{
	const struct sockaddr_nl links = {AF_NETLINK, .nl_groups = RTMGRP_LINK};
	const int size = MONITOR_SIZE;
	int fd = netlink_netns_socket(-1, AF_NETLINK, SOCK_RAW, NETLINK_ROUTE);

	cache.netlink = netlink;
	cache.monitor = fd;
	setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size));
	return bind(fd, (const struct sockaddr *)&links, sizeof(links)) == 0;
}

void
link_cache_forget(void)
{
	cache.complete = false;
}

/*
 * Finds the link's entry, or makes one if "add" is true. If memory is short,
 * forgets the whole list.
 */
static struct entry *
find(int index, bool add)
{
	size_t at = ARRAY_LOWER_BOUND_BY(
	    cache.list, cache.n, link.index, (uint32_t)index);

	if (at < cache.n && cache.list[at].link.index == index)
		return &cache.list[at];
	if (!add)
		return NULL;
	if (!ARRAY_RESERVE(cache.list, cache.capacity, cache.n + 1, SIZE_MAX)) {
		link_cache_forget();
		return NULL;
	}
	memmove(&cache.list[at + 1], &cache.list[at],
	    (cache.n++ - at) * sizeof(*cache.list));
	cache.list[at] = (struct entry){.link.index = index};
	return &cache.list[at];
}

static void
keep(void *arg, const struct netlink_link *link)
{
	struct entry *entry = find(link->index, true);

	if (entry != NULL)
		entry->link = *link;
}

/*
 * Uses a notification only to mark its link as stale, because those about
 * bridge ports omit most fields. The kernel drops notifications if the socket's
 * buffer is full.
 */
static void
read_notifications(void)
{
	struct {
		struct nlmsghdr hdr;
		struct ifinfomsg head;
	} report;
	struct entry *entry;
	ssize_t len;

	while ((len = recv(cache.monitor, &report, sizeof(report),
		    MSG_DONTWAIT)) != -1 ||
	    errno == ENOBUFS)
		if (len != (ssize_t)sizeof(report))
			link_cache_forget();
		else if (cache.complete &&
		    (entry = find(report.head.ifi_index, true)) != NULL)
			entry->stale = true;
}

/*
 * The kernel does not report a new alias or port label of a link that is down,
 * and a pod's port is down while the plugin writes them. So such a port is
 * always read again.
 */
static int
read_stale(void)
{
	int error = 0;
	size_t n = 0;

	for (size_t i = 0; i < cache.n; i++) {
		struct entry *entry = &cache.list[i];
		struct netlink_link link;

		if (entry->stale ||
		    ((entry->link.flags & IFF_UP) == 0 &&
			entry->link.master != 0)) {
			if (netlink_get_link_by_index(cache.netlink,
				NETLINK_NSID_NONE, entry->link.index,
				&link) == 0)
				*entry = (struct entry){.link = link};
			else if (errno == ENODEV)
				continue;
			else
				error = errno;
		}
		if (n != i)
			cache.list[n] = *entry;
		n++;
	}
	cache.n = n;
	errno = error;
	return error == 0 ? 0 : -1;
}

int
link_cache_list(void (*found)(void *, const struct netlink_link *), void *arg)
{
	read_notifications();
	if (!cache.complete) {
		cache.n = 0;
		cache.complete = true;
		if (netlink_list_links(cache.netlink, keep, NULL) == -1)
			link_cache_forget();
		else if (!cache.complete)
			errno = ENOMEM;
	} else if (read_stale() == -1)
		return -1;
	if (!cache.complete)
		return -1;
	for (size_t i = 0; i < cache.n; i++)
		found(arg, &cache.list[i].link);
	return 0;
}

int
link_cache_label(int index, struct port_label *label)
{
	struct entry *entry = find(index, false);

	if (entry != NULL && entry->has_label) {
		memcpy(label, &entry->label, sizeof(*label));
		return 0;
	}
	if (port_read(cache.netlink, index, label) == -1)
		return -1;
	if (entry != NULL) {
		memcpy(&entry->label, label, sizeof(*label));
		entry->has_label = true;
	}
	return 0;
}
