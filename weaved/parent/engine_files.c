/* Gives a new engine its saved files, and keeps the marks of IPAM's state. */
#include <string.h>

#include "common/log.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/resources/files.h"
#include "weaved/parent/resources/host_ranges.h"

static bool ipam_damage_reported; /* by the current engine */

static int
quarantine_ipam(struct disk_job *job)
{
	return state_quarantine_ipam(parent.state);
}

static void
quarantine_done(struct disk_job *job, int error)
{
	const char *directory = parent.conf->state_directory;

	if (error != 0)
		log_warn("IPAM: cannot rename the damaged file %s/ipam: %s",
		    directory, strerror(error));
	else
		log_error("IPAM: %s/ipam is damaged and was renamed to "
			  "ipam.damaged; if you had reserved addresses with "
			  "weavectl ip, claim them again",
		    directory);
}

void
files_setup_engine(struct spawn *engine)
{
	const struct settings *set = &parent.conf->set;

	ipam_damage_reported = false;
	if (set->ipalloc_range.len != 0) {
		in_use_send(engine);
		if (!settings_have_ranges(set))
			state_keep_restored(parent.state);
	}
	files_load_all(engine, PROC_ENGINE);
	if (settings_have_ranges(set))
		host_ranges_send_again();
}

void
files_handle_had_peers(void *engine, struct imsg *imsg)
{
	state_keep_had_peers(parent.state);
}

void
files_handle_damaged(void *engine, struct imsg *imsg)
{
	static struct disk_job job = {
	    DISK_IPAM, .write = quarantine_ipam, .done = quarantine_done};

	if (ipam_damage_reported) {
		spawn_protocol_error(engine);
		return;
	}
	ipam_damage_reported = true;
	disk_add(&job);
}
