/*
 * The parent process. It holds the passwords, opens all sockets and devices,
 * and starts and supervises the children. From data that a peer or client
 * wrote, it reads only fixed-size fields.
 */
#ifndef PARENT_PARENT_H
#define PARENT_PARENT_H

#include <stdbool.h>

#include "weaved/parent/conf/conf.h"

struct parent_options {
	struct conf_source source;
	bool foreground; /* -d */
};

/* Runs the daemon. Returns its exit status. */
int parent_main(const struct parent_options *options);
/*
 * For option -n: checks the configuration and the passwords, or, if print is
 * set, prints the configuration in its canonical form. Returns the exit status.
 */
int parent_check_or_print(const struct parent_options *options, bool print);

#endif
