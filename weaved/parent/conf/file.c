/* Reads a file of the configuration, if its kind and size are right. */
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "weaved/parent/conf/key.h"

static int file_check(int, const char *, char[CONF_ERROR_MAX]);
static int file_read_all(
    int, const char *, size_t, char *, size_t *, char[CONF_ERROR_MAX]);

int
conf_file_read(const char *file, size_t max, char **data, size_t *len,
    char error[CONF_ERROR_MAX])
{
	/* Opening a FIFO without a writer must not block. */
	int fd = open(file, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	int status;

	if (fd == -1) {
		int missing = errno == ENOENT;

		conf_error(error, "%s: %s", file, strerror(errno));
		return missing ? 1 : -1;
	}
	*data = NULL;
	if ((status = file_check(fd, file, error)) == 0) {
		if ((*data = malloc(max + 1)) == NULL) {
			conf_error(error, "%s: out of memory", file);
			status = -1;
		} else
			status =
			    file_read_all(fd, file, max, *data, len, error);
	}
	close(fd);
	if (status == -1)
		free(*data);
	return status;
}

static int
file_check(int fd, const char *file, char error[CONF_ERROR_MAX])
{
	struct stat st;

	if (fstat(fd, &st) == -1)
		return conf_error(error, "%s: %s", file, strerror(errno));
	if (S_ISREG(st.st_mode) || S_ISCHR(st.st_mode))
		return 0;
	return conf_error(error, "%s: %s", file,
	    S_ISDIR(st.st_mode) ? "is a directory" : "is not a regular file");
}

/*
 * Reads into "data", which must have max + 1 bytes: the extra byte reveals a
 * file that is too large. Returns 0 or -1.
 */
static int
file_read_all(int fd, const char *file, size_t max, char *data, size_t *len,
    char error[CONF_ERROR_MAX])
{
	ssize_t n;

	*len = 0;
	while (
	    *len <= max && (n = read(fd, data + *len, max + 1 - *len)) != 0) {
		if (n == -1 && errno == EINTR)
			continue;
		if (n == -1)
			return conf_error(
			    error, "%s: %s", file, strerror(errno));
		*len += (size_t)n;
	}
	if (*len <= max)
		return 0;
	return conf_error(error, "%s: larger than %zu bytes", file, max);
}
