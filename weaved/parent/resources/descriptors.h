/*
 * Opens and sets up the daemon's sockets and devices. The parent does this and
 * sends them to the children that use them, because the sandboxes of these
 * children forbid them to open paths and to set options of sockets or devices.
 */
#ifndef PARENT_RESOURCES_DESCRIPTORS_H
#define PARENT_RESOURCES_DESCRIPTORS_H

#include <stdint.h>

#include "common/ctl.h"
#include "weaved/ipc/lanes.h"
#include "weaved/parent/conf/conf.h"

struct descriptors {
	/* address of the mesh's sockets; :: means both families */
	struct ipaddr listen;
	int tcp; /* listening TCP socket */
	uint32_t nlanes; /* the caller sets this first */
	/*
	 * Unused entries are -1. All lanes have the same descriptor for
	 * LANE_NODF, and for LANE_TAP_OUT.
	 */
	int lanes[CTL_LANES_MAX][LANE_FDS];
	int dns_udp; /* these two are open only with the setting "dns" */
	int dns_tcp;
	int dns_error; /* errno if they could not be opened, or 0 */
	int control; /* listening UNIX socket */
	/* OFFLOAD_* flags that are configured and that this kernel supports */
	uint32_t offloads;
	char tap_name[16];
};

/*
 * The following functions return 0 on success. On failure, they write the
 * reason to "error", in one line, and return -1.
 */
int descriptors_open_sockets(struct descriptors *fds, const struct conf *conf,
    char error[CONF_ERROR_MAX]);
/*
 * Opens the DNS server's sockets. Their address need not exist yet. A failure
 * affects only DNS, so it is not fatal, but recorded in fds->dns_error.
 */
void descriptors_open_dns(struct descriptors *fds, struct endpoint at);
/*
 * Returns a UDP socket that is connected to the discard port of 127.0.0.1, and
 * so receives nothing from other machines, or -1.
 */
int descriptors_open_loopback(void);
/* Returns true if no interface of this host has the address. */
bool descriptors_address_is_missing(struct ipaddr addr);
/* Waits a few seconds for it. Returns false if it is still missing. */
bool descriptors_await_address(struct ipaddr addr);
/* Makes the TAP device. netcfg sets it up. */
int descriptors_open_tap(struct descriptors *fds, const struct conf *conf,
    char error[CONF_ERROR_MAX]);
/* Makes the TAP device again if somebody has deleted it. */
int descriptors_renew_tap(struct descriptors *fds, const struct conf *conf,
    char error[CONF_ERROR_MAX]);
/*
 * Returns a new descriptor of the health check's TAP device, or -1 with errno.
 * Makes the device if it is missing. It lasts until descriptors_close_health(),
 * so it outlives the children.
 */
int descriptors_open_health(const char *bridge);
void descriptors_close_health(void);
/*
 * Returns a listening UNIX socket, or -1 with an error that names "key". The
 * group "gid" may connect. Replaces an old socket on which no process listens.
 */
int descriptors_open_unix(const char *path, uint32_t gid, const char *key,
    char error[CONF_ERROR_MAX]);
/*
 * Returns a listening TCP socket for the http process. On failure, returns -1
 * and writes one line to error. This line names "key", the configuration's key
 * for the address. "shared" is the new socket's value of SO_REUSEPORT. It must
 * be 1 if another socket of ours still listens on this port.
 */
int descriptors_open_http(struct endpoint endpoint, int shared, bool freebind,
    const char *key, char error[CONF_ERROR_MAX]);
/* Makes the directory EMPTY_ROOT and the one above it. */
int descriptors_make_root(char error[CONF_ERROR_MAX]);

/*
 * Returns the MAC address of this bridge, or PEER_ID_UNKNOWN if it does not
 * exist.
 */
uint64_t descriptors_bridge_mac(const char *bridge);

/* Sets the options that the engine needs on a TCP socket. */
void descriptors_setup_stream(int fd);

#endif
