/* A UNIX socket that clients could not use is an error. */
#include <sys/socket.h>
#include <sys/stat.h>

#include "regress/unit/process_fixture.h"
#include "weaved/parent/resources/descriptors.h"

FAKE(int, chmod, const char *path, mode_t mode)
{
	if (refuses("chmod"))
		return -1;
	return 0;
}

FAKE(int, listen, int fd, int backlog)
{
	if (refuses("listen"))
		return -1;
	return 0;
}

TEST(socket_needs_its_mode_and_its_backlog)
{
	static const char *const steps[] = {"chmod", "listen", ""};
	char error[CONF_ERROR_MAX];

	for (size_t i = 0; i < 3; i++) {
		refused_call = steps[i];
		ATF_CHECK_EQ(i < 2,
		    descriptors_open_unix("socket", getgid(), "key", error) ==
			-1);
		ATF_REQUIRE_EQ(0, unlink("socket"));
	}
}
