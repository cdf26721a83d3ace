/*
 * The TAP device of the health check (netcfg/health/health.c). The parent keeps
 * it open, so that it outlives netcfg and the health process, but never reads.
 */
#include <sys/ioctl.h>

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <stdio.h>
#include <unistd.h>

#include "weaved/parent/parent_internal.h"
#include "weaved/shared/health.h"

#include <linux/if_tun.h>

static int tap = -1;

static void close_tap(void);
static int open_tap(void);

static void
close_tap(void)
{
	if (tap != -1)
		close(tap);
	tap = -1;
}

/* Makes the device unless it exists. Returns 0 or an errno. */
static int
open_tap(void)
{
	struct ifreq ifr = {.ifr_flags = IFF_TAP | IFF_NO_PI};
	int error;

	if (tap != -1 && ioctl(tap, TUNGETIFF, &(struct ifreq){0}) == 0)
		return 0;
	close_tap();
	snprintf(ifr.ifr_name, sizeof(ifr.ifr_name), HEALTH_PORT_NAME,
	    parent.conf->set.bridge);
	tap = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
	if (tap != -1 && ioctl(tap, TUNSETIFF, &ifr) == 0)
		return 0;
	error = errno;
	close_tap();
	return error;
}

void
parent_handle_health_open(void *netcfg, struct imsg *imsg)
{
	uint32_t error;

	if (!parent_wants(PROC_HEALTH))
		return;
	if ((error = (uint32_t)open_tap()) == 0)
		spawn_send(parent.procs[PROC_HEALTH], IMSG_HEALTH_TAP, 0,
		    dup(tap), NULL, 0);
	spawn_send(netcfg, IMSG_HEALTH_PORT, 0, -1, &error, sizeof(error));
}

void
parent_apply_health(void)
{
	struct spawn *health = parent.procs[PROC_HEALTH];

	if (parent_wants(PROC_HEALTH)) {
		spawn_start_or_retry(health);
		return;
	}
	spawn_stop(health);
	spawn_kill(health);
	close_tap();
}
