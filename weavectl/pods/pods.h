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

/*
 * Fails unless the caller is root, because the kernel does not tell other users
 * which pods are attached to the bridge.
 */
int pods_check_root(char error[CTLCLIENT_ERROR_MAX]);
/*
 * "arguments" is [ADDRESS...] NETNS, followed by NULL. Addresses have the form
 * "10.32.0.1/12", "ip:...", "net:10.32.0.0/12" or "net:default". Prints the
 * addresses that were added or removed. On failure, returns -1 and writes the
 * reason to "error".
 */
int pods_attach(struct ctlclient *client, char *const *arguments, bool json,
    FILE *out, char error[CTLCLIENT_ERROR_MAX]);
int pods_detach(struct ctlclient *client, char *const *arguments, bool json,
    FILE *out, char error[CTLCLIENT_ERROR_MAX]);
/*
 * Lists the pods whose id begins with one of the strings in "ids", or whose
 * namespace has such a name. Lists all pods if "ids" is empty.
 */
int pods_list(struct ctlclient *client, char *const *ids, bool json, FILE *out,
    char error[CTLCLIENT_ERROR_MAX]);
/* If "id" is the name of an attached namespace, replaces it by its id. */
void pods_resolve(char id[CTL_IP_ID_MAX]);
/* Sorts the rows, with exposed addresses first, and prints them. */
void pods_print(struct pods_row *rows, size_t n, bool json, FILE *out);

#endif
