/*
 * The commands "pod attach", "pod detach" and "pod list". weavectl itself, as
 * root, connects network namespaces of this host to the bridge. The addresses
 * come from the daemon.
 */
#ifndef WEAVECTL_PODS_PODS_H
#define WEAVECTL_PODS_PODS_H

#include <stdbool.h>
#include <stdio.h>

#include "common/client/ctlclient.h"
#include "common/net/pod.h"
#include "weavectl/client/call.h"

#define PODS_IFNAME "ethwe" /* interface in the pod, as in Weave Net */
#define PODS_NETNS_DIR "/run/netns/" /* where ip(8) keeps named namespaces */

/* A line that "weavectl pod list" prints. */
struct pods_row {
	char id[CTL_IP_ID_MAX];
	/* name in ip(8) by which the namespace was attached, or empty */
	char netns[PORT_NAME_MAX];
	bool has_mac;
	uint8_t mac[6];
	char ifname[IF_NAMESIZE]; /* interface in the pod, or empty */
	/* port on the bridge, or empty if the pod is not attached */
	char port[IF_NAMESIZE];
	struct ipnet addresses[POD_ADDRESSES_MAX];
	size_t naddresses;
	char names[CTL_CAUSE_MAX]; /* DNS names, each preceded by a space */
};

/* The attachment or detachment of a namespace. */
struct pods_change {
	const char *name; /* to register in the DNS, or NULL */
	bool exempt; /* from the guard */
	/* the result: the pod's id, and the addresses added or removed */
	char id[CTL_IP_ID_MAX];
	struct ipnet addresses[2 * POD_ADDRESSES_MAX];
	size_t naddresses;
};

/*
 * Fails unless the caller is root, because the kernel does not tell other users
 * which pods are attached to the bridge.
 */
int pods_check_root(char error[CTLCLIENT_ERROR_MAX]);
/*
 * "arguments" is [ADDRESS...] NETNS, followed by NULL. Addresses have the form
 * "10.32.0.1/12", "ip:...", "net:10.32.0.0/12" or "net:default". The return
 * values are those of command_local.
 */
int pods_attach(struct ctlclient *client, char *const *arguments,
    struct pods_change *change, char error[CTLCLIENT_ERROR_MAX]);
int pods_detach(struct ctlclient *client, char *const *arguments,
    struct pods_change *change, char error[CTLCLIENT_ERROR_MAX]);
/* attach_run.c: the commands that call these two */
command_local pods_run_attach, pods_run_detach;
/*
 * Lists the pods whose id begins with one of the arguments, or whose namespace
 * has such a name. Without arguments, lists all pods.
 */
command_local pods_list;
/* If "id" is the name of an attached namespace, replaces it by its id. */
void pods_resolve(char id[CTL_IP_ID_MAX]);
/* Sorts the rows, with exposed addresses first, and prints them. */
void pods_print(struct pods_row *rows, size_t n, bool json, FILE *out);

#endif
