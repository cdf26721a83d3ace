/* The TAP devices, while a fake kernel refuses them or they are deleted. */
#include <sys/eventfd.h>
#include <sys/ioctl.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>

#include "regress/unit/parent/parent_fixture.h"

static int device; /* the last descriptor that was opened */

REAL(open);

SPY_AS(int, socket, eventfd(0, 0), -1, int family, int type, int protocol);

FAKE(int, open, const char *path, int flags, ...)
{
	if (strcmp(path, "/dev/net/tun") != 0)
		return __real_open(path, flags);
	errno = ENOENT;
	return spy_record("open") ? (device = eventfd(0, 0)) : -1;
}

FAKE(int, ioctl, int fd, unsigned long request, ...)
{
	errno = fd == -1 ? EBADF : EPERM;
	return fd != -1 && spy_record(request == TUNSETIFF ? "attach" : "ioctl")
	    ? 0
	    : -1;
}

TEST(tap_that_cannot_be_made_is_an_error)
{
	struct descriptors fds = {.nlanes = 1};
	char error[CONF_ERROR_MAX];

	ATF_CHECK_EQ(0, descriptors_open_tap(&fds, &conf, error));
	failing = "attach";
	ATF_CHECK_EQ(-1, descriptors_open_tap(&fds, &conf, error));
	ATF_CHECK_MATCH("^TAP weave-tap", error);
}

TEST(device_of_the_health_check_is_made_once_or_reported)
{
	failing = "open";
	ATF_CHECK(descriptors_open_health("weave") == -1 && errno == ENOENT);
	failing = "attach";
	ATF_CHECK(descriptors_open_health("weave") == -1 && errno == EPERM);
	ATF_CHECK_EQ(-1, fcntl(device, F_GETFD));
	failing = "";
	calls("open");
	ATF_CHECK(descriptors_open_health("weave") != -1);
	ATF_CHECK(descriptors_open_health("weave") != -1);
	ATF_CHECK_EQ(1, calls("open"));
	/* Somebody has deleted it. */
	failing = "ioctl";
	ATF_CHECK(descriptors_open_health("weave") != -1);
	ATF_CHECK_EQ(1, calls("open"));
}
