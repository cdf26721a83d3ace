/*
 * Keeps files for the children, which cannot write to the disk. files_load()
 * sends a file and makes the child its owner. Each save then takes these steps,
 * and the owner must wait for the last before it begins another:
 *
 *    files_handle()   collects the parts; IMSG_FILE_END sets "complete"
 *    begin_save()     when the file's turn has come (disk.h), takes the data
 *    save_done()      sends the owner IMSG_FILE_SAVED
 *
 * After a failure the owner repeats the save. The host ranges get no answer,
 * because they stay with the parent; see host_ranges.c.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/log.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/resources/files.h"
#include "weaved/parent/resources/host_ranges.h"
#include "weaved/parent/state/file_list.h"
#include "weaved/parent/state/keep.h"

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

static struct save saves[STATE_FILES];

void
files_load(struct spawn *child, enum state_file which)
{
	size_t len = 0;
	uint8_t *data =
	    state_load_file(parent.state, which, STATE_FILE_MAX, &len);
	int error = data == NULL ? errno : 0;

	free(files[which].data);
	files[which] = (struct file){.owner = child};
	spawn_send_parts(child, which, data, len);
	/*
	 * Send one invalid byte, so that IPAM does not mistake an empty or
	 * unreadable file for a missing one.
	 */
	if (which == STATE_FILE_IPAM && error != ENOENT &&
	    (data == NULL || len == 0))
		spawn_send(child, IMSG_FILE_PART, which, -1, "", 1);
	spawn_send(child, IMSG_FILE_END, which, -1, NULL, 0);
	free(data);
	if (error != 0 && error != ENOENT)
		log_warn("cannot read the file %s of the state-directory: %s",
		    file_list[which].name, strerror(error));
}

void
files_load_all(struct spawn *child, enum proc_id proc)
{
	for (enum state_file i = 0; i < STATE_FILES; i++)
		if (file_list[i].owner == proc &&
		    (file_list[i].wanted == NULL ||
			file_list[i].wanted(&parent.conf->set)))
			files_load(child, i);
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
		if (i != STATE_FILE_RANGES)
			keep_report(i, 0, NULL);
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
	if (imsg->hdr.type == IMSG_FILE_APPEND &&
	    !(file_list[which].flags & FILE_APPENDS))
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

static int
write_save(struct disk_job *job)
{
	const struct save *save = (struct save *)job;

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
	keep_report(save->which, error, NULL);
	files[save->which].complete = false;
	spawn_send(save->owner, IMSG_FILE_SAVED, save->which, -1, &message,
	    sizeof(message));
}

static void
queue_save(enum state_file which)
{
	struct disk_job *job = &saves[which].job;

	saves[which].which = which;
	job->queue = file_list[which].queue;
	job->begin = begin_save;
	job->write = write_save;
	job->done = save_done;
	files[which].complete = true;
	disk_add(job);
}

static void
take_ranges(struct file *file)
{
	size_t len;
	uint8_t *data = take_data(file, &len);

	host_ranges_set(data, len);
	state_keep(parent.state, STATE_FILE_RANGES, data, len);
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
	else if (imsg->hdr.id == STATE_FILE_RANGES)
		take_ranges(file);
	else
		queue_save(imsg->hdr.id);
}
