/*
 * This file has two jobs.
 *
 * It keeps files for the children, which cannot write to the disk. files_load()
 * sends a file and makes the child its owner. Each save then takes these steps,
 * and the owner must wait for the last before it begins another:
 *
 *    files_handle()   collects the parts; IMSG_FILE_END sets "complete"
 *    start_saves()    after the rate limit's delay, passes the data to the
 *                     writer thread, and sets "saving"
 *    finish_save()    sends the owner IMSG_FILE_SAVED
 *
 * It also holds the list of host ranges, as text, and sends it to the engine
 * (set_ranges()). That text comes from the file that host-ranges names, which
 * is read at the start and at each reload, or from kube, which saves it as
 * STATE_FILE_RANGES.
 */
#include <sys/param.h>

#include <errno.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/log.h"
#include "common/ratelimit.h"
#include "weaved/privsep/child.h"
#include "weaved/parent/state/files.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/shared/ranges.h"

/*
 * Saves may follow each other without a pause until they have taken this many
 * milliseconds together. Then the next save is delayed.
 */
#define SAVE_BURST_MS 10000
#define RANGES_FILE_MAX (2u << 20) /* bytes */

/* A write, which can outlive the file's owner. */
struct saving {
	enum state_file which;
	uint64_t started; /* ms */
};

static struct file {
	struct spawn *owner;
	uint8_t *data; /* what the owner has sent so far */
	size_t len;
	size_t capacity;
	bool append; /* the data extends the file */
	/* all data has come, and the owner waits until we have saved it */
	bool complete;
	struct saving *saving; /* the write that has begun, or NULL */
	bool discard; /* see files_discard() */
} files[STATE_FILES];

/*
 * Saves are spaced to keep the disk busy for at most half of the time on
 * average. Until a save has ended, the child does not request another one. The
 * next file then has all changes that the child has made in the meantime.
 */
static struct {
	struct event *timer;
	/* rate limit (ratelimit.h): a save costs twice its time */
	uint64_t ratelimit;
} save_limit;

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

static void send_parts(
    struct spawn *, enum state_file, const uint8_t *, size_t);
static void set_ranges(uint8_t *, size_t);
static void quarantine_ipam(void);
static void finish_save(enum state_file, int);
static void charge_save(uint64_t);
static state_written write_done;
static void save_ranges(struct file *);
static void begin_saving(enum state_file);
static void start_saves(evutil_socket_t, short, void *);
static void reap_writes(evutil_socket_t, short, void *);
static struct file *file_of_message(const struct spawn *, const struct imsg *);
static void add_part(struct file *, const struct imsg *);
static void schedule_save(struct file *);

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

static void
quarantine_ipam(void)
{
	const char *directory = parent.conf->state_directory;

	ipam_damage_reported = true;
	if (state_quarantine_ipam(parent.state) == -1)
		log_warn_errno(
		    "IPAM: cannot rename the damaged file %s/ipam", directory);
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
		if (!settings_have_ranges(set) &&
		    state_mark_restored(parent.state) == -1)
			log_warn_errno(
			    "cannot note that this host is restored");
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
	static struct log_problem problem;

	if (state_save_had_peers(parent.state) == -1)
		log_problem(&problem,
		    "cannot note that this host has peers: %s",
		    strerror(errno));
}

void
files_handle_damaged(void *engine, struct imsg *imsg)
{
	if (ipam_damage_reported)
		spawn_protocol_error(engine);
	else
		quarantine_ipam();
}

void
files_child_gone(const struct spawn *child)
{
	for (struct file *file = files; file < files + STATE_FILES; file++)
		if (file->owner == child) {
			free(file->data);
			*file = (struct file){0};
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
	    which != STATE_FILE_ANSWERS)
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

static void
schedule_save(struct file *file)
{
	file->complete = true;
	if (save_limit.timer == NULL)
		save_limit.timer = timer_new(parent.base, start_saves, NULL);
	event_after(save_limit.timer,
	    ratelimit_wait(save_limit.ratelimit, SAVE_BURST_MS, proc_now()));
}

/*
 * Collects a file: IMSG_FILE_PART adds data, IMSG_FILE_APPEND selects
 * appending, and IMSG_FILE_END schedules the save.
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
		schedule_save(file);
}

/* Tells the owner the result, and resets the file for its next save. */
static void
finish_save(enum state_file which, int error)
{
	const struct imsg_file_saved message = {(uint32_t)error};
	struct file *file = &files[which];

	*file = (struct file){file->owner, .discard = file->discard};
	spawn_send(
	    file->owner, IMSG_FILE_SAVED, which, -1, &message, sizeof(message));
}

/*
 * Charges a save to the rate limit. The cost is capped, so that a stalled disk
 * does not delay later saves for as long again.
 */
static void
charge_save(uint64_t started)
{
	ratelimit_spend(&save_limit.ratelimit,
	    2 * MIN(proc_now() - started + 1, STATE_WAIT_MS), started);
}

static void
write_done(void *arg, int error)
{
	struct saving *saving = arg;

	charge_save(saving->started);
	/* No answer is due if the owner has gone meanwhile. */
	if (files[saving->which].saving == saving)
		finish_save(saving->which, error);
	free(saving);
}

/*
 * Passes the ranges to the engine, and saves them with a short wait. Traffic
 * depends on the ranges, so kube must be able to send the next ones while the
 * disk stalls. It gets an error then.
 */
static void
save_ranges(struct file *file)
{
	const uint64_t started = proc_now();
	int error = 0;

	set_ranges(file->data, file->len);
	if (state_save_file(
		parent.state, STATE_FILE_RANGES, file->data, file->len) == -1)
		error = errno;
	charge_save(started);
	finish_save(STATE_FILE_RANGES, error);
}

/*
 * Hands the collected data to the writer thread; write_done() gets the result.
 * Answers immediately if the file is discarded or there is no memory.
 */
static void
begin_saving(enum state_file which)
{
	struct file *file = &files[which];
	uint8_t *data = file->data;

	file->data = NULL;
	if (file->discard)
		finish_save(which, 0);
	else if ((file->saving = malloc(sizeof(*file->saving))) == NULL)
		finish_save(which, ENOMEM);
	else {
		*file->saving = (struct saving){which, proc_now()};
		state_save_file_later(parent.state, which, file->append, data,
		    file->len, write_done, file->saving);
	}
	free(data);
}

static void
start_saves(evutil_socket_t fd, short what, void *arg)
{
	for (enum state_file i = 0; i < STATE_FILES; i++) {
		if (!files[i].complete || files[i].saving != NULL)
			continue;
		if (i == STATE_FILE_RANGES)
			save_ranges(&files[i]);
		else
			begin_saving(i);
	}
}

/* A file can have megabytes, which free() alone would leave in the heap. */
static void
reap_writes(evutil_socket_t fd, short what, void *writer)
{
	writer_reap(writer);
	malloc_trim(0);
}

bool
files_start(void)
{
	struct writer *writer = state_start(parent.state);

	if (writer != NULL)
		watch_new(parent.base, writer_fd(writer), EV_READ, reap_writes,
		    writer);
	return writer != NULL;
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
