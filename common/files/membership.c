#include "common/files/membership.h"

#include <sys/stat.h>
#include <sys/time.h>

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/ctl_hosts.h"
#include "common/files/replace.h"

#define LOST \
	"lost its state\n" /* the text in MEMBERSHIP_LEFT, if it is not empty */

static const char *
path_of(const char *directory, const char *name, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/%s", directory, name);
	return path;
}

bool
membership_load_range(const char *directory, struct membership_range *saved)
{
	char path[PATH_MAX], line[sizeof(*saved) + 1] = "", *subnet = line;
	FILE *file = fopen(path_of(directory, MEMBERSHIP_RANGE, path), "re");

	*saved = (struct membership_range){0};
	if (file == NULL)
		return false;
	if (fgets(line, sizeof(line), file) != NULL)
		strsep(&subnet, " ");
	fclose(file);
	if (line[0] == '\0' || subnet == NULL || strchr(subnet, '\n') == NULL)
		return false;
	strlcpy(saved->range, line, sizeof(saved->range));
	strlcpy(saved->subnet, strsep(&subnet, "\n"), sizeof(saved->subnet));
	return true;
}

bool
membership_has_ipam(const char *directory)
{
	char path[PATH_MAX];

	return access(path_of(directory, "ipam", path), F_OK) == 0;
}

bool
membership_has_id(const char *directory)
{
	char path[PATH_MAX];

	return access(path_of(directory, "name", path), F_OK) == 0;
}

/* An address book without a host has only its header line. */
bool
membership_has_saved_hosts(const char *directory)
{
	char path[PATH_MAX], line[128];
	FILE *file = fopen(path_of(directory, "address-book", path), "re");
	int lines = 0;

	if (file == NULL)
		return false;
	while (lines < 2 && fgets(line, sizeof(line), file) != NULL)
		lines++;
	fclose(file);
	return lines == 2;
}

bool
membership_has_joined(const char *directory, struct endpoint at)
{
	char path[PATH_MAX], line[128], wanted[ENDPOINT_STRLEN];
	FILE *file = fopen(path_of(directory, "address-book", path), "re");
	bool joined = false, found = false;

	if (file == NULL)
		return false;
	endpoint_format(at, wanted);
	while (!found && fgets(line, sizeof(line), file) != NULL) {
		const char *blank = strchr(line, ' ');

		line[strcspn(line, "\n")] = '\0';
		joined |= strcmp(line, CTL_JOINED_LINE) == 0;
		found =
		    joined && blank != NULL && strcmp(blank + 1, wanted) == 0;
	}
	fclose(file);
	return found;
}

bool
membership_has_left(const char *directory, const char *file)
{
	struct stat mark, other;
	char path[PATH_MAX];

	return stat(path_of(directory, MEMBERSHIP_LEFT, path), &mark) == 0 &&
	    (file == NULL ||
		(stat(file, &other) == 0 &&
		    timespeccmp(&other.st_mtim, &mark.st_mtim, <=)));
}

int
membership_mark_left(const char *directory)
{
	char path[PATH_MAX];

	return replace_path(path_of(directory, MEMBERSHIP_LEFT, path), "", 0);
}

bool
membership_is_lost(const char *directory)
{
	char path[PATH_MAX];
	struct stat mark;

	return stat(path_of(directory, MEMBERSHIP_LEFT, path), &mark) == 0 &&
	    mark.st_size > 0;
}

int
membership_mark_lost(const char *directory)
{
	char path[PATH_MAX];

	return replace_path(
	    path_of(directory, MEMBERSHIP_LEFT, path), LOST, strlen(LOST));
}

void
membership_unmark_left(const char *directory)
{
	char path[PATH_MAX];

	unlink(path_of(directory, MEMBERSHIP_LEFT, path));
}
