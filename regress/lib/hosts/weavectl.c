#include <atf-c.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/weavectl.h"

char printed[];
int weavectl_status;

static void run_formatted(struct host *, const char *, va_list)
    __attribute__((format(printf, 2, 0)));

int
weavectl(struct host *host, const char *command)
{
	const int back = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);

	ATF_REQUIRE(back != -1);
	net_enter(host->ns);
	weavectl_status = host_ctl(host, printed, sizeof(printed), command);
	net_enter(back);
	close(back);
	return weavectl_status;
}

static void
run_formatted(struct host *host, const char *fmt, va_list ap)
{
	char command[512];

	ATF_REQUIRE(vsnprintf(command, sizeof(command), fmt, ap) <
	    (int)sizeof(command));
	weavectl(host, command);
}

int
weavectl_format(struct host *host, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	run_formatted(host, fmt, ap);
	va_end(ap);
	return weavectl_status;
}

const char *
weavectl_line(struct host *host, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	run_formatted(host, fmt, ap);
	va_end(ap);
	printed[strcspn(printed, "\n")] = '\0';
	return printed;
}

void
weavectl_await(struct host *host, const char *command)
{
	NET_WAIT(weavectl(host, command) == 0);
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
