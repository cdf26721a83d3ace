/* The file has the lines "mtu NUMBER" and "route SUBNET". */
#include <sys/socket.h>

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/parent/state/file_list.h"
#include "weaved/parent/state/keep.h"
#include "weaved/parent/state/next_boot.h"

#define LINE_SIZE (sizeof("route \n") + IPNET_STRLEN)

static struct {
	const struct state *state;
	struct imsg_next_boot latest;
} file;

static void
parse_line(char *line, struct imsg_next_boot *saved)
{
	const char *key = strsep(&line, " "), *value = strsep(&line, "\n");

	if (value == NULL)
		return;
	if (strcmp(key, "mtu") == 0)
		saved->guest_mtu =
		    (uint32_t)strtonum(value, MTU_MIN, MTU_DEFAULT, NULL);
	else if (strcmp(key, "route") == 0 &&
	    saved->nroutes < NEXT_BOOT_ROUTES_MAX &&
	    ipnet_parse(value, &saved->routes[saved->nroutes]))
		ipnet_clear_host_bits(&saved->routes[saved->nroutes++]);
}

void
next_boot_read(const char *directory, struct imsg_next_boot *saved)
{
	char path[PATH_MAX], line[LINE_SIZE];
	FILE *stream;

	memset(saved, 0, sizeof(*saved));
	snprintf(path, sizeof(path), "%s/%s", directory,
	    file_list[STATE_FILE_NEXT_BOOT].name);
	if ((stream = fopen(path, "re")) == NULL)
		return;
	while (fgets(line, sizeof(line), stream) != NULL)
		parse_line(line, saved);
	fclose(stream);
}

void
next_boot_open(const struct state *state, const char *directory)
{
	file.state = state;
	next_boot_read(directory, &file.latest);
}

uint32_t
next_boot_guest_mtu(void)
{
	return file.latest.guest_mtu;
}

static void
keep_latest(void)
{
	char text[(1 + NEXT_BOOT_ROUTES_MAX) * LINE_SIZE];
	char line[LINE_SIZE], subnet[IPNET_STRLEN];

	snprintf(text, sizeof(text), "mtu %u\n", file.latest.guest_mtu);
	for (size_t i = 0; i < file.latest.nroutes; i++) {
		snprintf(line, sizeof(line), "route %s\n",
		    ipnet_format(&file.latest.routes[i], subnet));
		strlcat(text, line, sizeof(text));
	}
	state_keep(file.state, STATE_FILE_NEXT_BOOT, text, strlen(text));
}

static bool
is_valid(const struct imsg_next_boot *report)
{
	if (report->guest_mtu > MTU_DEFAULT ||
	    report->nroutes > NEXT_BOOT_ROUTES_MAX)
		return false;
	for (size_t i = 0; i < report->nroutes; i++)
		if (report->routes[i].family != AF_INET &&
		    report->routes[i].family != AF_INET6)
			return false;
	return true;
}

bool
next_boot_update(const struct imsg_next_boot *report)
{
	if (!is_valid(report))
		return false;
	if (memcmp(report, &file.latest, sizeof(*report)) != 0) {
		file.latest = *report;
		keep_latest();
	}
	return true;
}
