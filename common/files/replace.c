#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <unistd.h>

#include "common/files/replace.h"

#define TEMPORARY ".new"

/*
 * Writes all bytes to disk. If only a part of them fits, write(2) succeeds for
 * that part, and reports the error when it is called for the remainder.
 */
static int
write_and_sync(int fd, const char *bytes, size_t len)
{
	ssize_t n;

	for (; len > 0; bytes += n, len -= (size_t)n)
		if ((n = write(fd, bytes, len)) <= 0)
			return -1;
	return fsync(fd);
}

/*
 * Gives the new file its name, and writes the directory to disk. The old file
 * keeps the temporary name meanwhile, if the file system can exchange names, so
 * that a failure leaves the old contents.
 */
static int
rename_and_sync(int directory, const char *temporary, const char *name)
{
	struct stat old;
	const bool exists =
	    fstatat(directory, name, &old, AT_SYMLINK_NOFOLLOW) == 0;
	const bool exchanged = exists && S_ISREG(old.st_mode) &&
	    renameat2(directory, temporary, directory, name, RENAME_EXCHANGE) ==
		0;
	int error;

	if (!exchanged && renameat(directory, temporary, directory, name) == -1)
		return -1;
	if (fsync(directory) == 0)
		return 0;
	error = errno;
	if (exchanged)
		renameat(directory, temporary, directory, name);
	else if (!exists)
		unlinkat(directory, name, 0);
	errno = error;
	return -1;
}

/*
 * Leaves nothing under the temporary name, where it could fill the disk. Does
 * not write to an existing file, which may belong to another user.
 */
int
replace_file(int directory, const char *name, const void *bytes, size_t len)
{
	char temporary[NAME_MAX + sizeof(TEMPORARY)];
	int fd, result, error;

	snprintf(temporary, sizeof(temporary), "%s" TEMPORARY, name);
	if (unlinkat(directory, temporary, 0) == -1 && errno != ENOENT)
		return -1;
	fd = openat(directory, temporary,
	    O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd == -1)
		return -1;
	result = write_and_sync(fd, bytes, len);
	if (result == 0)
		result = rename_and_sync(directory, temporary, name);
	error = errno;
	close(fd);
	unlinkat(directory, temporary, 0);
	errno = error;
	return result;
}

int
replace_path(const char *path, const void *bytes, size_t len)
{
	char parent[PATH_MAX], name[PATH_MAX];
	int directory, result, error;

	snprintf(parent, sizeof(parent), "%s", path);
	snprintf(name, sizeof(name), "%s", path);
	directory = open(dirname(parent), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (directory == -1)
		return -1;
	result = replace_file(directory, basename(name), bytes, len);
	error = errno;
	close(directory);
	errno = error;
	return result;
}
