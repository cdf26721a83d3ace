#include <sys/stat.h>
#include <sys/vfs.h>

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/parent/password/memfile.h"
#include "common/files/replace.h"

struct memfile {
	int directory;
	char path[PATH_MAX]; /* path of the file, only for log and status */
	char name[NAME_MAX + 1];
};

/*
 * Returns -1 if the directory is on a disk, because secrets could be read there
 * after a reboot.
 */
static int
open_memory_directory(const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct statfs fs;

	if (fd == -1 ||
	    (fstatfs(fd, &fs) == 0 &&
		(fs.f_type == TMPFS_MAGIC || fs.f_type == RAMFS_MAGIC)))
		return fd;
	close(fd);
	return -1;
}

struct memfile *
memfile_new(const char *control_socket, const char *suffix)
{
	struct memfile *file = calloc(1, sizeof(*file));
	char path[PATH_MAX];

	if (file == NULL)
		return NULL;
	snprintf(
	    file->path, sizeof(file->path), "%s%s", control_socket, suffix);
	strlcpy(path, file->path, sizeof(path));
	strlcpy(file->name, basename(path), sizeof(file->name));
	file->directory = open_memory_directory(dirname(path));
	if (file->directory != -1)
		return file;
	free(file);
	return NULL;
}

void
memfile_free(struct memfile *file)
{
	if (file == NULL)
		return;
	close(file->directory);
	free(file);
}

const char *
memfile_path(const struct memfile *file)
{
	return file->path;
}

size_t
memfile_read(const struct memfile *file, void *bytes, size_t size)
{
	int fd = openat(file->directory, file->name,
	    O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	struct stat st;
	ssize_t len = 0;

	if (fd == -1)
		return 0;
	if (fstat(fd, &st) == -1 || !S_ISREG(st.st_mode) ||
	    st.st_uid != geteuid() || (st.st_mode & 077) != 0)
		log_warn("ignoring %s, because it is not a regular file that "
			 "is owned by root and closed to all other users",
		    file->path);
	else
		len = read(fd, bytes, size);
	close(fd);
	return len < 0 ? 0 : (size_t)len;
}

bool
memfile_write(const struct memfile *file, const void *bytes, size_t len)
{
	return replace_file(file->directory, file->name, bytes, len) == 0;
}

void
memfile_remove(const struct memfile *file)
{
	if (unlinkat(file->directory, file->name, 0) == -1 && errno != ENOENT)
		log_warn_errno("cannot remove %s", file->path);
}
