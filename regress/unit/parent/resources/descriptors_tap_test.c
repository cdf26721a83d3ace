/* The TAP devices, while a fake kernel refuses them or they are deleted. */
#include <sys/eventfd.h>
#include <sys/ioctl.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>

#include "regress/unit/parent/parent_fixture.h"

static unsigned ndevices; /* that the kernel has made */
static int device; /* the last descriptor that was opened */
static int open_error = ENOENT;

REAL(open);

FAKE(int, socket, int family, int type, int protocol)
{
	return eventfd(0, 0);
}

FAKE(int, open, const char *path, int flags, ...)
{
	if (strcmp(path, "/dev/net/tun") != 0)
		return __real_open(path, flags);
	errno = open_error;
	return refuses("open") ? -1 : (device = eventfd(0, 0));
}

FAKE(int, ioctl, int fd, unsigned long request, ...)
{
	errno = fd == -1 ? EBADF : EPERM;
	if (fd == -1 || refuses(request == TUNSETIFF ? "attach" : "ioctl"))
		return -1;
	ndevices += request == TUNSETIFF;
	return 0;
}

TEST(tap_that_cannot_be_made_is_an_error)
{
	struct descriptors fds = {.nlanes = 1};
	char error[CONF_ERROR_MAX];

	ATF_CHECK_EQ(0, descriptors_open_tap(&fds, &conf, error));
	refused_call = "attach";
	ATF_CHECK_EQ(-1, descriptors_open_tap(&fds, &conf, error));
	ATF_CHECK_MATCH("^TAP weave-tap", error);
}

TEST(runtime_is_blamed_only_for_a_withheld_device)
{
	struct descriptors fds = {.nlanes = 1};
	char error[CONF_ERROR_MAX];

	refused_call = "open";
	ATF_CHECK_EQ(-1, descriptors_open_tap(&fds, &conf, error));
	ATF_CHECK_MATCH("No such file or directory$", error);
	open_error = EPERM;
	ATF_CHECK_EQ(-1, descriptors_open_tap(&fds, &conf, error));
	ATF_CHECK_MATCH("not permitted; .*runtime.*privileged=true", error);
}

TEST(device_of_the_health_check_is_made_once_or_reported)
{

	refused_call = "open";
	ATF_CHECK(descriptors_open_health("weave") == -1 && errno == ENOENT);
	refused_call = "attach";
	ATF_CHECK(descriptors_open_health("weave") == -1 && errno == EPERM);
	ATF_CHECK_EQ(-1, fcntl(device, F_GETFD));
	refused_call = "";
	ATF_CHECK(descriptors_open_health("weave") != -1);
	ATF_CHECK(descriptors_open_health("weave") != -1);
	ATF_CHECK_EQ(1, ndevices);
	/* Somebody has deleted it. */
	refused_call = "ioctl";
	ATF_CHECK(descriptors_open_health("weave") != -1);
	ATF_CHECK_EQ(2, ndevices);
}
