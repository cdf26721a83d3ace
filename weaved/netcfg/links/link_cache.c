/*
 * link_cache_list() first reads the kernel's notifications, and then updates
 * the list in one of two ways:
 *
 *   complete      A notification has marked its link as stale, or has added a
 *                 stale entry for a new link. read_stale() reads only those.
 *   not complete  read_all() reads all links. This happens at the start, after
 *                 a lost notification or lack of memory, and on request.
 *
 * A label is read on first use, and forgotten when its link is read again.
 */
#include <sys/socket.h>

#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "weaved/netcfg/links/link_cache.h"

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

/* Returns the position that the link has, or would have, in the list. */
static size_t
position_of(int index)
{
	return ARRAY_LOWER_BOUND_BY(
	    cache.list, cache.n, link.index, (uint32_t)index);
}

static struct entry *
find(int index)
{
	const size_t at = position_of(index);

	if (at < cache.n && cache.list[at].link.index == index)
		return &cache.list[at];
	return NULL;
}

/* If memory is short, forgets the whole list and returns NULL. */
static struct entry *
find_or_add(int index)
{
	struct entry *entry = find(index);
	size_t at;

	if (entry != NULL)
		return entry;
	if (!ARRAY_RESERVE(cache.list, cache.capacity, cache.n + 1, SIZE_MAX)) {
		link_cache_forget();
		return NULL;
	}
	at = position_of(index);
	memmove(&cache.list[at + 1], &cache.list[at],
	    (cache.n - at) * sizeof(*cache.list));
	cache.n++;
	cache.list[at] = (struct entry){.link.index = index};
	return &cache.list[at];
}

static void
keep(void *arg, const struct netlink_link *link)
{
	struct entry *entry = find_or_add(link->index);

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

	for (;;) {
		const ssize_t len =
		    recv(cache.monitor, &report, sizeof(report), MSG_DONTWAIT);

		if (len == -1 && errno != ENOBUFS)
			return;
		if (len != (ssize_t)sizeof(report))
			link_cache_forget();
		else if (cache.complete) {
			struct entry *entry =
			    find_or_add(report.head.ifi_index);

			if (entry != NULL)
				entry->stale = true;
		}
	}
}

/*
 * The kernel does not report a new alias or port label of a link that is down,
 * and a pod's port is down while the plugin writes them. So such a port is
 * always read again.
 */
static bool
needs_reading(const struct entry *entry)
{
	return entry->stale ||
	    (entry->link.master != 0 && (entry->link.flags & IFF_UP) == 0);
}

/* Reads the outdated entries again, and drops the links that are gone. */
static int
read_stale(void)
{
	int error = 0;
	size_t n = 0;

	for (size_t i = 0; i < cache.n; i++) {
		struct entry *entry = &cache.list[i];
		struct netlink_link link;

		if (needs_reading(entry)) {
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

static int
read_all(void)
{
	cache.n = 0;
	cache.complete = true;
	if (netlink_list_links(cache.netlink, keep, NULL) == -1) {
		link_cache_forget();
		return -1;
	}
	/* keep() clears the flag if memory runs out. */
	if (!cache.complete) {
		errno = ENOMEM;
		return -1;
	}
	return 0;
}

int
link_cache_list(void (*found)(void *, const struct netlink_link *), void *arg)
{
	read_notifications();
	if ((cache.complete ? read_stale() : read_all()) == -1)
		return -1;
	for (size_t i = 0; i < cache.n; i++)
		found(arg, &cache.list[i].link);
	return 0;
}

int
link_cache_label(int index, struct port_label *label)
{
	struct entry *entry = find(index);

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
