/*
 * Files that keep secrets for the next start of the daemon. They are in the
 * directory of the control socket, and are written only if that directory is in
 * memory, so that the secrets never reach a disk.
 */
#ifndef PARENT_PASSWORD_MEMFILE_H
#define PARENT_PASSWORD_MEMFILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* length of the state directory's secret, which encrypts these files, bytes */
#define MEMFILE_SECRET_LEN 32

struct memfile;

/*
 * The file's path is control_socket followed by suffix. Returns NULL on
 * failure, or if the file would be on a disk. memfile_free() accepts NULL.
 */
struct memfile *memfile_new(const char *control_socket, const char *suffix);
void memfile_free(struct memfile *file);
const char *memfile_path(const struct memfile *file);
/*
 * Reads at most size bytes. Returns their number, which is 0 if there is no
 * file, or if it is not a regular file that is owned by root and closed to all
 * other users.
 */
size_t memfile_read(const struct memfile *file, void *bytes, size_t size);
/* Replaces the file atomically. Returns false if that failed. */
bool memfile_write(const struct memfile *file, const void *bytes, size_t len);
void memfile_remove(const struct memfile *file);

#endif
