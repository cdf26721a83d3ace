/*
 * The parent process. It holds the passwords, opens all sockets and devices,
 * and starts and supervises the children. From data that a peer or client
 * wrote, it reads only fixed-size fields.
 */
#ifndef PARENT_PARENT_H
#define PARENT_PARENT_H

#include <stdbool.h>

#include "weaved/parent/conf/conf.h"
#include "weaved/weaved.h"

struct parent_options {
	struct conf_source source;
	bool foreground; /* -d */
	/* for -n: what a child would find at its start */
	bool (*check_host)(
	    const struct settings *set, char *error, size_t size);
};

/* Runs the daemon. Returns its exit status. */
int parent_main(const struct parent_options *options);
/*
 * For option -n: checks the configuration and the passwords, or, if print is
 * set, prints the configuration in its canonical form. Returns the exit status.
 */
int parent_check_or_print(const struct parent_options *options, bool print);
/*
 * Gets the settings, with the range with which a daemon has last run, and what
 * that daemon has seen. If the configuration is wrong, the other settings are
 * the defaults. Returns false if no daemon has saved a range.
 */
bool parent_last_settings(const struct parent_options *options,
    struct settings *set, struct imsg_next_boot *seen);

#endif
