/*
 * A child cannot write to the disk, so the parent keeps its files, those of
 * parent/state/file_list.h. The child only says how a file is read and printed,
 * and when its contents have changed:
 *
 *	static const struct file_format format = {parse, print, 1000};
 *
 *	child_keep_file(STATE_FILE_EXAMPLE, &format);
 *	child_file_changed(STATE_FILE_EXAMPLE);
 *
 * One save runs at a time, and none before the file is loaded. A failed save is
 * repeated until it succeeds, and the parent has a finding meanwhile.
 */
#ifndef PRIVSEP_CHILD_FILES_H
#define PRIVSEP_CHILD_FILES_H

#include <event2/buffer.h>

#include <stdio.h>

#include "weaved/privsep/child.h"

/* The entries of a child for which the parent keeps files. */
#define CHILD_FILES_DISPATCH                                          \
	{IMSG_FILE_PART, 1, IMSG_DATA_MAX, false, child_handle_file}, \
	    DISPATCH_EMPTY(IMSG_FILE_END, child_handle_file),         \
	    DISPATCH(                                                 \
		IMSG_FILE_SAVED, struct imsg_file_saved, child_handle_file)

struct file_format {
	/* Is called once, with an empty buffer if there is no file. */
	void (*parse)(struct evbuffer *file);
	/*
	 * Prints the whole file, and returns true. Unless "since" is 0, it may
	 * instead print what has changed at that time of proc_now() or later,
	 * and return false; that is then appended.
	 */
	bool (*print)(FILE *out, uint64_t since);
	uint64_t interval; /* shortest time between two saves, ms */
	unsigned burst; /* how many further saves need not wait for that */
	/* The file is replaced after so many bytes were appended. */
	size_t appended_max;
};

void child_keep_file(enum state_file which, const struct file_format *format);
/* Schedules a save. */
void child_file_changed(enum state_file which);
/* The same, but the save replaces the file, and ignores the interval. */
void child_file_replace(enum state_file which);

/*
 * For a file whose saves a client waits for, in place of child_keep_file().
 * loaded() is called like parse(). saved() gets NULL, or the reason why
 * child_save() has failed; the caller then repeats the save.
 */
void child_on_file(enum state_file which, void (*loaded)(struct evbuffer *file),
    void (*saved)(const char *error));
/* Asks the parent to save a file. Wait for saved() before you save it again. */
void child_save(enum state_file which, const uint8_t *data, size_t len);

dispatch_handler child_handle_file;

#endif
