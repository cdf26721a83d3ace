#include <atf-c.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/weavectl.h"

char printed[];

int
weavectl(struct host *host, const char *command)
{
	const int back = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
	int status;

	ATF_REQUIRE(back != -1);
	net_enter(host->ns);
	status = host_ctl(host, printed, sizeof(printed), command);
	net_enter(back);
	close(back);
	return status;
}

void
weavectl_require(struct host *host, const char *command)
{
	ATF_REQUIRE_MSG(weavectl(host, command) == 0, "host%d: %s: %s",
	    host->number, command, printed);
}

bool
says(struct host *host, const char *command, const char *text)
{
	weavectl(host, command);
	return strstr(printed, text) != NULL;
}

bool
exits_saying(
    struct host *host, const char *command, int status, const char *text)
{
	return weavectl(host, command) == status &&
	    strstr(printed, text) != NULL;
}
