/* All files of the state directory. keep.h keeps them up to date. */
#ifndef PARENT_STATE_FILE_LIST_H
#define PARENT_STATE_FILE_LIST_H

#include "common/cause.h"
#include "weaved/parent/state/disk.h"
#include "weaved/weaved.h"

#define FILE_IDENTITY 0x01 /* a copied machine sets the file aside */
#define FILE_APPENDS 0x02 /* its owner may append to it */
#define FILE_STAYS 0x04 /* "weavectl leave" does not erase it */

struct file_entry {
	const char *name;
	enum proc_id owner; /* the process that makes its contents */
	enum disk_queue queue;
	unsigned flags;
	/* Returns true if the child loads it. NULL stands for always. */
	bool (*wanted)(const struct settings *set);
	/* The finding while it is unsaved, if not CAUSE_STATE_UNSAVED. */
	enum cause unsaved;
};

extern const struct file_entry file_list[STATE_FILES];

#endif
