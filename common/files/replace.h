/* Replaces files atomically, by writing a new file and renaming it. */
#ifndef COMMON_FILES_REPLACE_H
#define COMMON_FILES_REPLACE_H

#include <stddef.h>

/*
 * Gives the file "name" in this directory new contents, and makes it if there
 * is none. Only the user of this process can read the new file. Returns 0 when
 * it is on disk. Otherwise returns -1 with errno, and leaves the old contents.
 */
int replace_file(
    int directory, const char *name, const void *bytes, size_t len);
/* The same for a file that is given by its path. */
int replace_path(const char *path, const void *bytes, size_t len);

#endif
