/* A UNIX socket that clients could not use is an error. */
#include <sys/socket.h>
#include <sys/stat.h>

#include "regress/unit/spy_fixture.h"
#include "weaved/parent/descriptors.h"

SPY_AS(int, chmod, 0, -1, const char *path, mode_t mode);
SPY_AS(int, listen, 0, -1, int fd, int backlog);

TEST(socket_needs_its_mode_and_its_backlog)
{
	static const char *const steps[] = {"chmod", "listen", ""};
	char error[CONF_ERROR_MAX];

	for (size_t i = 0; i < 3; i++) {
		failing = steps[i];
		ATF_CHECK_EQ(i < 2,
		    descriptors_open_unix("socket", getgid(), "key", error) ==
			-1);
		ATF_REQUIRE_EQ(0, unlink("socket"));
	}
}
