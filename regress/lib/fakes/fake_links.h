/*
 * The links and addresses of a host and of one pod, behind the functions of
 * common/net/netlink.h. Changes go into the record of call_log.h.
 */
#ifndef LIB_FAKES_FAKE_LINKS_H
#define LIB_FAKES_FAKE_LINKS_H

#include "common/net/netlink.h"
#include "regress/lib/fakes/call_log.h"

#define LINKS_MAX 32
#define ADDRESSES_MAX 80

struct fake_namespace {
	struct netlink_link links[LINKS_MAX]; /* by index; 0 is unused */
	struct fake_address {
		int index; /* 0 if unused */
		struct ipnet net;
	} addresses[ADDRESSES_MAX];
};

static struct fake_namespace host_ns, pod_ns;
static int last_index, open_sockets;

static inline struct fake_namespace *
namespace_of(struct netlink *netlink)
{
	return (void *)netlink == &pod_ns ? &pod_ns : &host_ns;
}

static inline void
clear_namespaces(void)
{
	memset(&host_ns, 0, sizeof(host_ns));
	memset(&pod_ns, 0, sizeof(pod_ns));
	last_index = 0;
	fail_calls(NULL, 0);
	forget_calls();
}

/* The new link is down. */
static inline struct netlink_link *
add_link(struct fake_namespace *ns, const char *name, const char *kind)
{
	struct netlink_link *link;

	ATF_REQUIRE(++last_index < LINKS_MAX);
	link = &ns->links[last_index];
	*link = (struct netlink_link){
	    last_index, .nsid = NETLINK_NSID_NONE, .mtu = 1500};
	strlcpy(link->name, name, sizeof(link->name));
	strlcpy(link->kind, kind, sizeof(link->kind));
	return link;
}

static inline struct netlink_link *
link_named(struct fake_namespace *ns, const char *name)
{
	for (int i = 1; i < LINKS_MAX; i++)
		if (ns->links[i].index != 0 &&
		    strcmp(ns->links[i].name, name) == 0)
			return &ns->links[i];
	return NULL;
}

/* Like the kernel, also deletes the addresses and a veth's other end. */
static inline void
delete_link(int index)
{
	pod_ns.links[host_ns.links[index].peer].index = 0;
	host_ns.links[index].index = 0;
	for (int i = 1; i < LINKS_MAX; i++)
		if (host_ns.links[i].master == index)
			host_ns.links[i].master = 0;
	for (int i = 0; i < ADDRESSES_MAX; i++)
		if (host_ns.addresses[i].index == index)
			host_ns.addresses[i].index = 0;
}

static inline struct fake_address *
find_address(struct fake_namespace *ns, int index, const struct ipnet *net)
{
	for (int i = 0; i < ADDRESSES_MAX; i++)
		if (ns->addresses[i].index == index &&
		    memcmp(&ns->addresses[i].net, net, sizeof(*net)) == 0)
			return &ns->addresses[i];
	return NULL;
}

static inline void
add_address(struct fake_namespace *ns, int index, struct ipnet net)
{
	struct fake_address *address = ns->addresses;

	if (find_address(ns, index, &net) != NULL)
		return;
	while (address->index != 0)
		ATF_REQUIRE(++address < ns->addresses + ADDRESSES_MAX);
	*address = (struct fake_address){index, net};
}

/* Records "VERB NAME". Returns the link, or NULL if the call fails. */
static inline struct netlink_link *
change_link(struct netlink *netlink, int index, const char *verb)
{
	struct netlink_link *link = &namespace_of(netlink)->links[index];

	if (call("%s %s", verb, link->name) == -1)
		return NULL;
	errno = ENODEV;
	return link->index == 0 ? NULL : link;
}

FAKE(struct netlink *, netlink_open, int ns)
{
	if (query(ns == -1 ? "open host" : "open pod") == -1)
		return NULL;
	open_sockets++;
	return (struct netlink *)(ns == -1 ? &host_ns : &pod_ns);
}

FAKE(void, netlink_close, struct netlink *netlink)
{
	open_sockets -= netlink != NULL;
}

FAKE(int, netlink_get_link, struct netlink *netlink, const char *name,
    struct netlink_link *link)
{
	const struct netlink_link *found =
	    link_named(namespace_of(netlink), name);
	char words[32];

	snprintf(words, sizeof(words), "get %s", name);
	if (query(words) == -1)
		return -1;
	errno = ENODEV;
	if (found == NULL)
		return -1;
	*link = *found;
	return 0;
}

/* A failure fills in *link too, so that ignoring the failure has an effect. */
FAKE(int, netlink_get_link_by_index, struct netlink *netlink, int nsid,
    int index, struct netlink_link *link)
{
	*link = (nsid == NETLINK_NSID_NONE ? &host_ns : &pod_ns)->links[index];
	errno = ENODEV;
	return link->index == 0 ? -1 : query("by index");
}

FAKE(int, netlink_list_links, struct netlink *netlink,
    void (*found)(void *, const struct netlink_link *), void *arg)
{
	if (query("list links") == -1)
		return -1;
	for (int i = 1; i < LINKS_MAX; i++)
		if (host_ns.links[i].index != 0)
			found(arg, &host_ns.links[i]);
	return 0;
}

FAKE(int, netlink_set_port, struct netlink *netlink, int index, int master,
    const char *alias)
{
	struct netlink_link *link = change_link(netlink, index, "attach");

	if (link == NULL)
		return -1;
	link->master = master;
	link->hairpin = false;
	if (alias != NULL)
		strlcpy(link->alias, alias, sizeof(link->alias));
	return 0;
}

FAKE(int, netlink_set_hairpin, struct netlink *netlink, int index, bool on)
{
	struct netlink_link *link = change_link(netlink, index, "hairpin");

	if (link == NULL)
		return -1;
	link->hairpin = on;
	return 0;
}

FAKE(int, netlink_set_up, struct netlink *netlink, int index)
{
	struct netlink_link *link = change_link(netlink, index, "up");

	if (link == NULL)
		return -1;
	link->flags |= IFF_UP;
	link->forwards = link->master != 0;
	return 0;
}

FAKE(int, netlink_set_mtu, struct netlink *netlink, int index, uint32_t mtu)
{
	struct netlink_link *link = &namespace_of(netlink)->links[index];

	if (call("mtu %s %u", link->name, mtu) == -1)
		return -1;
	link->mtu = mtu;
	return 0;
}

FAKE(int, netlink_set_mac, struct netlink *netlink, int index,
    const uint8_t mac[6])
{
	struct netlink_link *link = change_link(netlink, index, "mac");

	if (link == NULL)
		return -1;
	memcpy(link->mac, mac, 6);
	return 0;
}

FAKE(int, netlink_delete_link, struct netlink *netlink, int index)
{
	if (change_link(netlink, index, "delete") == NULL)
		return -1;
	delete_link(index);
	return 0;
}

FAKE(int, netlink_add_address, struct netlink *netlink, int index,
    const struct ipnet *net)
{
	if (call("add %s", text_of(net)) == -1)
		return -1;
	add_address(namespace_of(netlink), index, *net);
	return 0;
}

FAKE(int, netlink_delete_address, struct netlink *netlink, int index,
    const struct ipnet *net)
{
	struct fake_address *address =
	    find_address(namespace_of(netlink), index, net);

	if (call("remove %s", text_of(net)) == -1)
		return -1;
	errno = EADDRNOTAVAIL;
	if (address == NULL)
		return -1;
	address->index = 0;
	return 0;
}

FAKE(int, netlink_list_addresses, struct netlink *netlink, int nsid, int index,
    void (*found)(void *, const struct ipnet *), void *arg)
{
	const struct fake_namespace *ns =
	    nsid == NETLINK_NSID_NONE ? namespace_of(netlink) : &pod_ns;

	if (query("list addresses") == -1)
		return -1;
	for (int i = 0; i < ADDRESSES_MAX; i++)
		if (ns->addresses[i].index != 0 &&
		    (index == 0 || ns->addresses[i].index == index))
			found(arg, &ns->addresses[i].net);
	return 0;
}

#endif
