#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "common/stdfd.h"

/*
 * Opens /dev/null in place of each closed stream: standard input for writing,
 * the others for reading, so that using such a stream is still an error.
 */
int
streams_open(void)
{
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		if (fcntl(fd, F_GETFD) == -1 &&
		    open("/dev/null",
			fd == STDIN_FILENO ? O_WRONLY : O_RDONLY) == -1)
			return -1;
	return 0;
}

bool
streams_flush(const char *program)
{
	if (fflush(stdout) == 0 && !ferror(stdout))
		return true;
	fprintf(stderr, "%s: cannot write the output\n", program);
	return false;
}
