/*
 * Holds the list of host ranges, as text, and sends it to the engine
 * (host_ranges_set()). That text comes from the file that host-ranges names,
 * which is read at the start and at each reload, or from kube, which saves it
 * as STATE_FILE_RANGES. Traffic depends on that text, so it takes effect before
 * it is saved, and kube may send the next one at any time.
 */
#include <stdlib.h>
#include <string.h>

#include "weaved/ipc/ranges.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/resources/host_ranges.h"

#define RANGES_FILE_MAX (2u << 20) /* bytes */

/* The text of host-ranges that is in force, for each new engine. */
static struct {
	uint8_t *data;
	size_t len;
	char *next; /* checked, and waits for host_ranges_commit(); or NULL */
	size_t next_len;
	unsigned malformed; /* first bad line in the last check, or 0 */
	struct finding_slot unusable;
} ranges;

void
host_ranges_set(uint8_t *data, size_t len)
{
	struct spawn *engine = parent.procs[PROC_ENGINE];

	if (data != ranges.data)
		free(ranges.data);
	ranges.data = data;
	ranges.len = len;
	if (!parent.engine_started)
		return;
	spawn_send_parts(engine, STATE_FILE_RANGES, data, len);
	spawn_send(engine, IMSG_FILE_END, STATE_FILE_RANGES, -1, NULL, 0);
}

void
host_ranges_read(void)
{
	const struct settings *set = &parent.conf->set;
	struct reason why = {0};
	char *data = NULL;
	size_t len = 0;

	if (settings_have_pod_cidrs(set))
		data = (char *)state_load_file(
		    parent.state, STATE_FILE_RANGES, STATE_FILE_MAX, &len);
	else if (set->host_ranges[0] == '/' &&
	    conf_file_read(set->host_ranges, RANGES_FILE_MAX, &data, &len,
		why.detail) != 0)
		why.cause = CAUSE_RANGES_UNREAD;
	if (why.cause == CAUSE_NONE && data != NULL)
		host_ranges_set((uint8_t *)data, len);
	finding_set(&ranges.unusable, &why);
}

bool
host_ranges_check(const struct conf *conf, char error[CONF_ERROR_MAX])
{
	const char *file = conf->set.host_ranges;
	struct ranges table, old;
	char *text;

	free(ranges.next);
	ranges.next = NULL;
	ranges.malformed = 0;
	/* The values "no" and "kubernetes" name no file. */
	if (file[0] != '/')
		return true;
	if (conf_file_read(
		file, RANGES_FILE_MAX, &text, &ranges.next_len, error) != 0)
		return false;
	ranges_parse(&old, (const char *)ranges.data, ranges.len);
	if (!ranges_parse(&table, text, ranges.next_len))
		snprintf(error, CONF_ERROR_MAX, "%s: more than %d ranges", file,
		    RANGES_MAX);
	else if ((ranges.malformed = table.malformed) != 0)
		snprintf(error, CONF_ERROR_MAX,
		    "%s: line %u is not \"SUBNET PEER-ID HOST-KEY\" in plain "
		    "text, as weavectl ip range prints it",
		    file, table.malformed);
	else if (table.overlapping != 0)
		snprintf(error, CONF_ERROR_MAX,
		    "%s: the subnet in line %u overlaps that of another line",
		    file, table.overlapping);
	else if (table.n == 0 && old.n > 0)
		snprintf(error, CONF_ERROR_MAX,
		    "%s: has no ranges, which would cut all pods off", file);
	else
		ranges.next = text;
	if (ranges.next == NULL)
		free(text);
	free(old.list);
	free(table.list);
	return ranges.next != NULL;
}

bool
host_ranges_prepare(const struct conf *conf, char error[CONF_ERROR_MAX])
{
	struct reason why;

	if (host_ranges_check(conf, error))
		return true;
	if (ranges.malformed != 0) {
		reason_set(&why, CAUSE_RANGES_MALFORMED,
		    DETAIL("%u", ranges.malformed), conf->set.host_ranges);
		finding_add(&ranges.unusable, &why);
	}
	reason_set(&why, CAUSE_RANGES_UNREAD, error);
	finding_set(&ranges.unusable, &why);
	return false;
}

void
host_ranges_commit(void)
{
	if (ranges.next != NULL)
		host_ranges_set((uint8_t *)ranges.next, ranges.next_len);
	ranges.next = NULL;
	finding_set(&ranges.unusable, REASON(NONE));
}

bool
host_ranges_differ(void)
{
	char error[CONF_ERROR_MAX], *text;
	bool differs;
	size_t len;

	if (conf_file_read(parent.conf->set.host_ranges, RANGES_FILE_MAX, &text,
		&len, error) != 0)
		return ranges.len > 0;
	differs = len != ranges.len ||
	    (len > 0 && memcmp(text, ranges.data, len) != 0);
	free(text);
	return differs;
}

void
host_ranges_send_again(void)
{
	host_ranges_set(ranges.data, ranges.len);
}
