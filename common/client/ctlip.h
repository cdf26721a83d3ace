/*
 * Requests to this host's IPAM, for programs that attach pods. Each function
 * sends one or two requests. On failure, it returns -1 with the reason in
 * "error".
 */
#ifndef COMMON_CLIENT_CTLIP_H
#define COMMON_CLIENT_CTLIP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/addr.h"
#include "common/ctl.h"
#include "common/client/ctlclient.h"
#include "common/ipnet.h"
#include "common/ip6map.h"

#define CTLIP_WAIT_MS 30000 /* longest wait for an address */

struct ctlip_status {
	struct ctl_status status; /* "bridge" and "tap" are never empty */
	bool has_ipam;
	struct ctl_ipam ipam;
	struct ip6map ip6map;
	bool has_policies; /* weaved enforces network policies */
	bool guard; /* the setting "guard" is on */
	bool has_ranges; /* the setting "host-ranges" is on */
	bool attach_failed; /* the daemon warns that an attachment has failed */
};

/*
 * Sends a request that is answered by one row. Sends the parameter "id" in
 * place of ip.id. ip.wait is the longest time to wait, ms; 0 stands for
 * CTLIP_WAIT_MS.
 */
int ctlip_query(struct ctlclient *client, uint32_t type, struct ctl_ip ip,
    const char *id, struct ctl_ip_answer *answer,
    char error[CTLCLIENT_ERROR_MAX]);
int ctlip_status(struct ctlclient *client, struct ctlip_status *status,
    char error[CTLCLIENT_ERROR_MAX]);
/*
 * Allocates an address in the given subnet, or in the default subnet if
 * subnet.len is 0. The same id gets the same address again.
 */
int ctlip_allocate(struct ctlclient *client, const char *id,
    enum ctl_ip_port port, struct subnet subnet, struct ipnet *address,
    char error[CTLCLIENT_ERROR_MAX]);
/*
 * Claims the address for the id. "running" is true if the id belongs to a
 * running pod that already has the address. The claim then succeeds even if
 * IPAM has recorded the pod's port on the bridge as the owner (CTL_PORT_ID).
 */
int ctlip_claim(struct ctlclient *client, const char *id, enum ctl_ip_port port,
    const struct ipnet *address, bool running, char error[CTLCLIENT_ERROR_MAX]);
/*
 * Blocks the address of a new pod until it is known which network policies
 * select the pod. If "open" is true, unblocks the address instead, because it
 * now belongs to a container outside Kubernetes.
 */
int ctlip_set_open(struct ctlclient *client, uint32_t addr, bool open,
    char error[CTLCLIENT_ERROR_MAX]);
/* Reports why a pod could not be attached, or a success if "why" is NULL. */
void ctlip_report_attach(struct ctlclient *client,
    const struct ctlip_status *status, const char *why);
/*
 * Asks the guard to enforce the label (port_label.h) of the bridge port with
 * this index. "client" is a struct ctlclient. Returns 1 if the port is guarded,
 * 0 if it is exempt.
 */
int ctlip_guard(void *client, int port, char *error, size_t size);
/*
 * Releases the address "addr" if "id" has it. If "addr" is 0, releases all
 * addresses that "id" has. Succeeds also if there is nothing to release.
 */
int ctlip_release(struct ctlclient *client, const char *id, uint32_t addr,
    char error[CTLCLIENT_ERROR_MAX]);
/*
 * Releases the addresses of each id that consists of CTL_PORT_ID and the name
 * of a bridge port, if that port no longer exists.
 */
int ctlip_release_gone(
    struct ctlclient *client, char error[CTLCLIENT_ERROR_MAX]);
int ctlip_list(struct ctlclient *client,
    void (*found)(void *arg, const struct ctl_address *row), void *arg,
    char error[CTLCLIENT_ERROR_MAX]);

#endif
