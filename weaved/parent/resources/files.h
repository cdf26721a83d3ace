/*
 * Loads and saves files for children (enum state_file). The parent never parses
 * these files.
 */
#ifndef PARENT_RESOURCES_FILES_H
#define PARENT_RESOURCES_FILES_H

#include "weaved/parent/conf/conf.h"
#include "weaved/parent/resources/spawn.h"

/* The entries in the dispatch table of a child that saves files. */
#define FILES_DISPATCH                                           \
	{IMSG_FILE_PART, 1, IMSG_DATA_MAX, false, files_handle}, \
	    DISPATCH_EMPTY(IMSG_FILE_END, files_handle)

/*
 * Sends a file to a new child, which becomes the only one that may save it. If
 * the file exists but cannot be read, logs that and sends an empty file. For
 * IPAM it sends an invalid file instead, which is treated as damaged. A write
 * that the previous owner began is not awaited: as after a crash, nobody has
 * been told of its contents.
 */
void files_load(struct spawn *child, enum state_file which);
/* Does that with each file that file_list.h gives to this kind of process. */
void files_load_all(struct spawn *child, enum proc_id proc);
/*
 * Drops the child's waiting saves, so that its successor gets no answer, and
 * the findings about those that it can no longer repeat.
 */
void files_child_gone(const struct spawn *child);
/* Silently discards saves of this file until the next files_load(). */
void files_discard(enum state_file which);
dispatch_handler files_handle;

#endif
