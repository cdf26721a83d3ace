/*
 * Joins two network namespaces by a slow link, whose devices are named "under".
 *
 *   wire NAMESPACE NAMESPACE DELAY LOSS RATE QUEUE
 *
 * struct wire_shape has the units.
 */
#include <err.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "regress/lib/traffic/wire.h"

int
main(int argc, char **argv)
{
	char path[PATH_MAX];
	unsigned numbers[4];
	const char *error;
	int taps[2], ns;

	if (argc != 7)
		errx(
		    2, "usage: wire NAMESPACE NAMESPACE DELAY LOSS RATE QUEUE");
	for (int i = 0; i < 4; i++) {
		numbers[i] =
		    (unsigned)strtonum(argv[3 + i], 0, INT_MAX, &error);
		if (error != NULL)
			errx(2, "%s is %s", argv[3 + i], error);
	}
	for (int i = 0; i < 2; i++) {
		snprintf(path, sizeof(path), "/run/netns/%s", argv[1 + i]);
		if ((ns = open(path, O_RDONLY | O_CLOEXEC)) == -1 ||
		    setns(ns, CLONE_NEWNET) == -1 ||
		    (taps[i] = wire_tap("under")) == -1)
			err(1, "%s", path);
		close(ns);
	}
	srand48(getpid());
	wire_run(taps,
	    &(struct wire_shape){
		numbers[0], numbers[1], numbers[2], numbers[3]});
}
