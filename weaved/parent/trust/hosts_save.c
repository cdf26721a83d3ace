/* Writes the table of known hosts to the disk. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/parent/state/keep.h"
#include "weaved/parent/trust/hosts_file.h"
#include "weaved/parent/trust/hosts_save.h"
#include "weaved/parent/trust/hosts_table.h"
#include "weaved/privsep/child.h"

#define SAVE_MS 1000 /* delay that batches saves of new pins, ms */
#define CLOCK_MS 10000 /* time between two checks of the clock, ms */

static struct {
	struct event *save, *clock;
} timers;

/* What the running job writes to the file; "text" is NULL without memory. */
static struct {
	char *text;
	size_t len;
} saving;

static bool begin_save(struct disk_job *);

/* A job of its own, because a snapshot could bring back a forgotten key. */
static struct disk_job save_job = {
    DISK_KEYS, begin_save, hosts_save_write, hosts_save_done};

void
hosts_save_prepare(const struct ctl_host *leaving)
{
	FILE *out = open_memstream(&saving.text, &saving.len);

	known_hosts.changed = false;
	if (out == NULL)
		return;
	hosts_file_print(out, leaving);
	if (fclose(out) == EOF) {
		free(saving.text);
		saving.text = NULL;
	}
}

static bool
begin_save(struct disk_job *job)
{
	if (!known_hosts.changed)
		return false;
	hosts_save_prepare(NULL);
	return true;
}

int
hosts_save_write(struct disk_job *job)
{
	errno = ENOMEM;
	return saving.text == NULL
	    ? -1
	    : state_save_file(
		  parent.state, STATE_FILE_HOSTS, saving.text, saving.len);
}

void
hosts_save_done(struct disk_job *job, int error)
{
	if (error != 0)
		known_hosts.changed = true;
	if (error != 0 || saving.text != NULL)
		keep_report(STATE_FILE_HOSTS, error, &save_job);
	free(saving.text);
	saving.text = NULL;
}

void
hosts_save(void)
{
	hosts_table_follow_clock();
	disk_add(&save_job);
}

static void
on_save(evutil_socket_t fd, short what, void *arg)
{
	hosts_save();
}

/* hosts_save() also follows the clock. */
static void
on_clock(evutil_socket_t fd, short what, void *arg)
{
	hosts_save();
	event_after(timers.clock, CLOCK_MS);
}

void
hosts_save_soon(void)
{
	known_hosts.changed = true;
	if (timers.save == NULL) {
		timers.save = timer_new(parent.base, on_save, NULL);
		timers.clock = timer_new(parent.base, on_clock, NULL);
		event_after(timers.clock, CLOCK_MS);
	}
	if (!evtimer_pending(timers.save, NULL))
		event_after(timers.save, SAVE_MS);
}
