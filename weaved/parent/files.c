/*
 * This file has two jobs.
 *
 * It keeps files for the children, which cannot write to the disk. files_load()
 * sends a file and makes the child its owner. Each save then takes these steps,
 * and the owner must wait for the last before it begins another:
 *
 *    files_handle()   collects the parts; IMSG_FILE_END sets "complete"
 *    begin_save()     when the file's turn has come (disk.h), takes the data
 *    save_done()      sends the owner IMSG_FILE_SAVED
 *
 * It also holds the list of host ranges, as text, and sends it to the engine
 * (set_ranges()). That text comes from the file that host-ranges names, which
 * is read at the start and at each reload, or from kube, which saves it as
 * STATE_FILE_RANGES. Traffic depends on that text, so it takes effect before it
 * is saved, and kube may send the next one at any time. One answer can then
 * stand for several texts.
 */
#include <sys/param.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/log.h"
#include "weaved/parent/files.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/shared/ranges.h"

#define RANGES_FILE_MAX (2u << 20) /* bytes */

static struct file {
	struct spawn *owner;
	uint8_t *data; /* what the owner has sent so far */
	size_t len;
	size_t capacity;
	bool append; /* the data extends the file */
	/* all data has come, and the owner waits until we have saved it */
	bool complete;
	bool discard; /* see files_discard() */
} files[STATE_FILES];

/* The write of a file, which can outlive the file's owner. */
struct save {
	struct disk_job job;
	enum state_file which;
	struct spawn *owner; /* gets the answer; NULL if it has gone */
	uint8_t *data;
	size_t len;
	bool append;
};

static bool begin_save(struct disk_job *);
static bool begin_ranges(struct disk_job *);
static int write_save(struct disk_job *);
static void save_done(struct disk_job *, int);

#define SAVE(which, queue, begin) \
	[which] = {{queue, begin, write_save, save_done}, which}
static struct save saves[STATE_FILES] = {
    SAVE(STATE_FILE_IPAM, DISK_IPAM, begin_save),
    SAVE(STATE_FILE_NAMES, DISK_CHANGES, begin_save),
    SAVE(STATE_FILE_FLOWS, DISK_RECORDS, begin_save),
    SAVE(STATE_FILE_RANGES, DISK_CHANGES, begin_ranges),
    SAVE(STATE_FILE_ADDRBOOK, DISK_RECORDS, begin_save),
    SAVE(STATE_FILE_ANSWERS, DISK_RECORDS, begin_save),
    SAVE(STATE_FILE_REFUSALS, DISK_RECORDS, begin_save),
};

static bool ipam_damage_reported; /* by the current engine */

/* The text of host-ranges that is in force, for each new engine. */
static struct {
	uint8_t *data;
	size_t len;
	char *next; /* checked, and waits for files_commit_ranges(); or NULL */
	size_t next_len;
	unsigned malformed; /* first bad line in the last check, or 0 */
	struct finding_slot unusable;
} ranges;

static void
send_parts(
    struct spawn *child, enum state_file which, const uint8_t *data, size_t len)
{
	for (size_t at = 0; data != NULL && at < len; at += IMSG_DATA_MAX)
		spawn_send(child, IMSG_FILE_PART, which, -1, data + at,
		    MIN(len - at, IMSG_DATA_MAX));
}

/*
 * Takes over the data, and sends it to the engine. A call with ranges.data
 * itself only sends it again.
 */
static void
set_ranges(uint8_t *data, size_t len)
{
	struct spawn *engine = parent.procs[PROC_ENGINE];

	if (data != ranges.data)
		free(ranges.data);
	ranges.data = data;
	ranges.len = len;
	if (!parent.engine_started)
		return;
	send_parts(engine, STATE_FILE_RANGES, data, len);
	spawn_send(engine, IMSG_FILE_END, STATE_FILE_RANGES, -1, NULL, 0);
}

void
files_read_ranges(void)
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
		set_ranges((uint8_t *)data, len);
	finding_set(&ranges.unusable, &why);
}

bool
files_check_ranges(const struct conf *conf, char error[CONF_ERROR_MAX])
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
files_prepare_ranges(const struct conf *conf, char error[CONF_ERROR_MAX])
{
	struct reason why;

	if (files_check_ranges(conf, error))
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
files_commit_ranges(void)
{
	if (ranges.next != NULL)
		set_ranges((uint8_t *)ranges.next, ranges.next_len);
	ranges.next = NULL;
	finding_set(&ranges.unusable, REASON(NONE));
}

bool
files_load(struct spawn *child, enum state_file which)
{
	size_t len = 0;
	uint8_t *data =
	    state_load_file(parent.state, which, STATE_FILE_MAX, &len);
	int error = data == NULL ? errno : 0;

	free(files[which].data);
	files[which] = (struct file){.owner = child};
	send_parts(child, which, data, len);
	/*
	 * Send one invalid byte, so that IPAM does not mistake an empty or
	 * unreadable file for a missing one.
	 */
	if (which == STATE_FILE_IPAM && error != ENOENT &&
	    (data == NULL || len == 0))
		spawn_send(child, IMSG_FILE_PART, which, -1, "", 1);
	spawn_send(child, IMSG_FILE_END, which, -1, NULL, 0);
	free(data);
	errno = error;
	return error == 0 || error == ENOENT;
}

static int
mark_restored(struct disk_job *job)
{
	return state_mark_restored(parent.state);
}

static int
mark_had_peers(struct disk_job *job)
{
	return state_save_had_peers(parent.state);
}

static void
mark_done(struct disk_job *job, int error)
{
	static struct log_problem problem;

	if (error != 0)
		log_problem(&problem, "cannot note that this host %s: %s",
		    job->write == mark_restored ? "is restored" : "has peers",
		    strerror(error));
}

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
	static struct disk_job restored = {
	    DISK_IPAM, .write = mark_restored, .done = mark_done};
	const struct settings *set = &parent.conf->set;

	ipam_damage_reported = false;
	if (set->ipalloc_range.len != 0) {
		in_use_send(engine);
		if (!settings_have_ranges(set))
			disk_add(&restored);
		if (!files_load(engine, STATE_FILE_IPAM))
			log_error("IPAM: cannot read the saved state: %s",
			    strerror(errno));
	}
	if (set->dns.port != 0 && !files_load(engine, STATE_FILE_NAMES))
		log_warn_errno("cannot read the saved names");
	if (!set->kubernetes && !files_load(engine, STATE_FILE_ADDRBOOK))
		log_warn_errno("cannot read the addresses of the other hosts");
	if (settings_have_ranges(set))
		set_ranges(ranges.data, ranges.len);
}

void
files_handle_had_peers(void *engine, struct imsg *imsg)
{
	static struct disk_job job = {
	    DISK_IPAM, .write = mark_had_peers, .done = mark_done};

	disk_add(&job);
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

void
files_child_gone(const struct spawn *child)
{
	for (enum state_file i = 0; i < STATE_FILES; i++) {
		if (files[i].owner != child)
			continue;
		free(files[i].data);
		files[i] = (struct file){0};
		saves[i].owner = NULL;
		disk_cancel(&saves[i].job);
	}
}

void
files_discard(enum state_file which)
{
	files[which].discard = true;
}

/* Returns the file of this message, or NULL if the child may not send it. */
static struct file *
file_of_message(const struct spawn *child, const struct imsg *imsg)
{
	const uint32_t which = imsg->hdr.id;

	if (which >= STATE_FILES || files[which].owner != child ||
	    files[which].complete)
		return NULL;
	if (imsg->hdr.type == IMSG_FILE_APPEND && which != STATE_FILE_FLOWS &&
	    which != STATE_FILE_ANSWERS && which != STATE_FILE_REFUSALS)
		return NULL;
	return &files[which];
}

static void
add_part(struct file *file, const struct imsg *imsg)
{
	if (!ARRAY_RESERVE(file->data, file->capacity, file->len + imsg->len,
		STATE_FILE_MAX)) {
		log_error("the state is too large to be saved");
		spawn_protocol_error(file->owner);
		return;
	}
	memcpy(file->data + file->len, imsg->data, imsg->len);
	file->len += imsg->len;
}

/* Empties the file for its next save, and returns what it had. */
static uint8_t *
take_data(struct file *file, size_t *len)
{
	uint8_t *data = file->data;

	*len = file->len;
	file->data = NULL;
	file->len = file->capacity = 0;
	file->append = false;
	return data;
}

static bool
begin_save(struct disk_job *job)
{
	struct save *save = (struct save *)job;
	struct file *file = &files[save->which];

	save->owner = file->owner;
	save->append = file->append;
	save->data = take_data(file, &save->len);
	return !file->discard;
}

/* Saves a copy, because the next ranges may replace those in force. */
static bool
begin_ranges(struct disk_job *job)
{
	struct save *save = (struct save *)job;

	save->owner = files[STATE_FILE_RANGES].owner;
	save->len = ranges.len;
	if (ranges.len > 0 && (save->data = malloc(ranges.len)) != NULL)
		memcpy(save->data, ranges.data, ranges.len);
	return true;
}

static int
write_save(struct disk_job *job)
{
	const struct save *save = (struct save *)job;

	if (save->data == NULL && save->len > 0) {
		errno = ENOMEM;
		return -1;
	}
	if (save->append)
		return state_append_file(
		    parent.state, save->which, save->data, save->len);
	return state_save_file(
	    parent.state, save->which, save->data, save->len);
}

static void
save_done(struct disk_job *job, int error)
{
	const struct imsg_file_saved message = {(uint32_t)error};
	struct save *save = (struct save *)job;

	free(save->data);
	save->data = NULL;
	if (save->owner == NULL)
		return;
	files[save->which].complete = false;
	spawn_send(save->owner, IMSG_FILE_SAVED, save->which, -1, &message,
	    sizeof(message));
}

static void
queue_save(enum state_file which)
{
	uint8_t *data;
	size_t len;

	if (which == STATE_FILE_RANGES) {
		data = take_data(&files[which], &len);
		set_ranges(data, len);
	} else
		files[which].complete = true;
	disk_add(&saves[which].job);
}

/*
 * Collects a file: IMSG_FILE_PART adds data, IMSG_FILE_APPEND selects
 * appending, and IMSG_FILE_END queues the save.
 */
void
files_handle(void *child, struct imsg *imsg)
{
	struct file *file = file_of_message(child, imsg);

	if (file == NULL)
		spawn_protocol_error(child);
	else if (imsg->hdr.type == IMSG_FILE_APPEND)
		file->append = true;
	else if (imsg->hdr.type == IMSG_FILE_PART)
		add_part(file, imsg);
	else
		queue_save(imsg->hdr.id);
}

bool
files_ranges_differ(void)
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
