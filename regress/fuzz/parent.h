/* Sets up as much of the parent as a fuzzer of peers' messages needs. */
#ifndef REGRESS_FUZZ_PARENT_H
#define REGRESS_FUZZ_PARENT_H

#include <sodium.h>
#include <stdlib.h>

#include "common/log.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/parent_internal.h"

static char directory[] = "/dev/shm/weaved_fuzz.XXXXXX"; /* saves are fast */

static void
quiet(void *arg, enum log_level level, const char *line)
{
}

static void
clean(void)
{
	state_erase(parent.state, directory);
}

static void
start_parent(void)
{
	static struct conf conf = {
	    .set.mesh = "weave", .set.mesh_rotation = true};
	static const uint8_t prs[KX3_PRS_LEN] = {1};
	static const struct spawn_conf account;
	static const struct spawn_ops ops;
	char error[CONF_ERROR_MAX];

	log_init(quiet, NULL);
	parent.conf = &conf;
	if (sodium_init() == -1 || mkdtemp(directory) == NULL ||
	    (parent.state = state_open(directory, error)) == NULL ||
	    (parent.base = event_base_new()) == NULL ||
	    !parent_start_exchanges())
		abort();
	atexit(clean);
	parent.procs[PROC_ENGINE] =
	    spawn_new(parent.base, PROC_ENGINE, &account, &ops);
	kx3_set_slots(parent.kx3, prs, NULL);
	rotation_driver_start();
}

#endif
