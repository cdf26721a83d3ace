/* The engine's TAP device and its queues, and that of the health check. */
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/ipc/health.h"
#include "weaved/ipc/offload.h"
#include "weaved/parent/resources/descriptors_internal.h"

/* The headers of the C library may be too old for these. */
#ifndef TUN_F_USO4
#define TUN_F_USO4 0x20 /* Linux 6.2; USO4 and USO6 work only together */
#define TUN_F_USO6 0x40
#endif

/* maximum number of frames that wait in the TAP device for the engine */
#define TAP_QUEUE 1000

static int health_tap = -1;

uint64_t
descriptors_bridge_mac(const char *bridge)
{
	struct ifreq ifr = {0};
	uint64_t peer_id = PEER_ID_UNKNOWN;
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (fd == -1)
		return peer_id;
	strlcpy(ifr.ifr_name, bridge, sizeof(ifr.ifr_name));
	if (ioctl(fd, SIOCGIFHWADDR, &ifr) == 0 &&
	    ifr.ifr_hwaddr.sa_family == ARPHRD_ETHER)
		peer_id = peer_id_get((const uint8_t *)ifr.ifr_hwaddr.sa_data);
	close(fd);
	return peer_id;
}

static void
descriptors_offload_tap(struct descriptors *fds, const struct conf *conf)
{
	const unsigned tcp =
	    TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO6 | TUN_F_TSO_ECN;
	int tap = fds->lanes[0][LANE_TAP];

	if (!conf->set.offload_tap)
		return;
	fds->offloads |= OFFLOAD_TAP;
	if (ioctl(tap, TUNSETOFFLOAD, tcp | TUN_F_USO4 | TUN_F_USO6) == 0)
		fds->offloads |= OFFLOAD_TAP_UDP;
	else if (ioctl(tap, TUNSETOFFLOAD, tcp) == 0)
		log_info("this kernel supports offload-tap only for TCP");
	else
		log_info("this kernel supports offload-tap only for checksums");
	if (conf->set.coalesce)
		fds->offloads |= OFFLOAD_COALESCE;
}

/*
 * Raises the device's txqueuelen. Small packets fill the kernel's default of
 * 500 frames while the engine waits a few milliseconds for a CPU.
 */
static void
descriptors_set_txqlen(const char *name)
{
	struct ifreq ifr = {.ifr_qlen = TAP_QUEUE};
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	strlcpy(ifr.ifr_name, name, sizeof(ifr.ifr_name));
	if (fd == -1 || ioctl(fd, SIOCSIFTXQLEN, &ifr) == -1)
		log_warn("cannot enlarge the queue of %s: %s", name,
		    strerror(errno));
	if (fd != -1)
		close(fd);
}

/*
 * Retries while an exiting daemon still holds the device. TUNSETIFF then fails
 * with EBUSY, or with EINVAL if the number of queues differs.
 */
static int
descriptors_open_queue(const char *name, int flags, char *error)
{
	struct ifreq ifr = {.ifr_flags = (short)flags};
	int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
	int tries = 0;

	if (fd == -1) {
		/* A control group gives EPERM; a file's mode gives EACCES. */
		const bool withheld = errno == EPERM;

		descriptors_fail(error, "TAP", "/dev/net/tun");
		if (withheld)
			strlcat(error,
			    "; the container runtime withholds this device, as "
			    "crun 1.5 to 1.19 does; use another runtime, or "
			    "set privileged=true in the chart",
			    CONF_ERROR_MAX);
		return -1;
	}
	strlcpy(ifr.ifr_name, name, sizeof(ifr.ifr_name));
	while (ioctl(fd, TUNSETIFF, &ifr) == -1)
		if ((errno != EBUSY && errno != EINVAL) ||
		    !descriptors_wait_retry(&tries, BUSY_TRIES)) {
			descriptors_fail(error, "TAP", name);
			close(fd);
			return -1;
		}
	return fd;
}

/*
 * A multiqueue TAP steers each flow to the queue on which its last reply was
 * written, which would reorder the flow. So all lanes write to an extra,
 * detached queue. IFF_TUN_EXCL keeps the first queue from joining the device of
 * an exiting daemon.
 */
int
descriptors_open_tap(struct descriptors *fds, const struct conf *conf,
    char error[CONF_ERROR_MAX])
{
	struct ifreq detach = {.ifr_flags = IFF_DETACH_QUEUE};
	bool several = fds->nlanes > 1;
	int flags = IFF_TAP | IFF_NO_PI | (several ? IFF_MULTI_QUEUE : 0) |
	    (conf->set.offload_tap ? IFF_VNET_HDR : 0);
	int out;

	snprintf(fds->tap_name, sizeof(fds->tap_name), "%.11s-tap",
	    conf->set.bridge);
	for (uint32_t i = 0; i < fds->nlanes; i++) {
		int exclusive = several && i == 0 ? IFF_TUN_EXCL : 0;

		fds->lanes[i][LANE_TAP] = descriptors_open_queue(
		    fds->tap_name, flags | exclusive, error);
		if (fds->lanes[i][LANE_TAP] == -1)
			return -1;
	}
	descriptors_offload_tap(fds, conf);
	descriptors_set_txqlen(fds->tap_name);
	if (!several)
		return 0;
	if ((out = descriptors_open_queue(fds->tap_name, flags, error)) == -1)
		return -1;
	for (uint32_t i = 0; i < fds->nlanes; i++)
		fds->lanes[i][LANE_TAP_OUT] = out;
	if (ioctl(out, TUNSETQUEUE, &detach) == -1)
		return descriptors_fail(error, "TAP", fds->tap_name);
	return 0;
}

int
descriptors_renew_tap(struct descriptors *fds, const struct conf *conf,
    char error[CONF_ERROR_MAX])
{
	struct ifreq ifr = {0};

	if (ioctl(fds->lanes[0][LANE_TAP], TUNGETIFF, &ifr) == 0)
		return 0;
	log_warn("%s was removed; creating it again", fds->tap_name);
	close(fds->lanes[0][LANE_TAP_OUT]);
	for (uint32_t i = 0; i < fds->nlanes; i++) {
		close(fds->lanes[i][LANE_TAP]);
		fds->lanes[i][LANE_TAP] = fds->lanes[i][LANE_TAP_OUT] = -1;
	}
	return descriptors_open_tap(fds, conf, error);
}

void
descriptors_close_health(void)
{
	const int error = errno;

	if (health_tap != -1)
		close(health_tap);
	health_tap = -1;
	errno = error;
}

int
descriptors_open_health(const char *bridge)
{
	struct ifreq ifr = {.ifr_flags = IFF_TAP | IFF_NO_PI};

	if (health_tap != -1 &&
	    ioctl(health_tap, TUNGETIFF, &(struct ifreq){0}) == 0)
		return dup(health_tap);
	descriptors_close_health();
	snprintf(ifr.ifr_name, sizeof(ifr.ifr_name), HEALTH_PORT_NAME, bridge);
	health_tap = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
	if (health_tap != -1 && ioctl(health_tap, TUNSETIFF, &ifr) == 0)
		return dup(health_tap);
	descriptors_close_health();
	return -1;
}
