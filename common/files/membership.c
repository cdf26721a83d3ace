#include "common/files/membership.h"

#include <sys/stat.h>
#include <sys/time.h>

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/files/replace.h"

#define LEFT "left"
#define LOST "lost its state\n" /* the text in that file, if it is not empty */

static const char *path_of(const char *, const char *, char[PATH_MAX]);

static const char *
path_of(const char *directory, const char *name, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/%s", directory, name);
	return path;
}

bool
membership_has_id(const char *directory)
{
	char path[PATH_MAX];

	return access(path_of(directory, "name", path), F_OK) == 0;
}

/* The address book has a header line, and then one line for each host. */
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
membership_has_left(const char *directory, const char *file)
{
	struct stat mark, other;
	char path[PATH_MAX];

	return stat(path_of(directory, LEFT, path), &mark) == 0 &&
	    (file == NULL ||
		(stat(file, &other) == 0 &&
		    timespeccmp(&other.st_mtim, &mark.st_mtim, <=)));
}

int
membership_mark_left(const char *directory)
{
	char path[PATH_MAX];

	return replace_path(path_of(directory, LEFT, path), "", 0);
}

bool
membership_is_lost(const char *directory)
{
	char path[PATH_MAX];
	struct stat mark;

	return stat(path_of(directory, LEFT, path), &mark) == 0 &&
	    mark.st_size > 0;
}

int
membership_mark_lost(const char *directory)
{
	char path[PATH_MAX];

	return replace_path(path_of(directory, LEFT, path), LOST, strlen(LOST));
}

void
membership_unmark_left(const char *directory)
{
	char path[PATH_MAX];

	unlink(path_of(directory, LEFT, path));
}
