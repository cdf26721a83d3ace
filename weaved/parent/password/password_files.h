/*
 * A password file FILE and, during a rotation, a second file beside it
 * (protocol.md 7): either FILE.next, with the next password, or FILE.prev,
 * with the previous one. Each step ends with a rename, so that after a crash
 * the files are as before the step or as after it. A function that reports
 * success has written its change to disk. Several daemons may use the same
 * files.
 *
 * FILE.pair has short hashes of the two passwords of the rotation. It shows
 * when the operator has replaced FILE since, for example after an eviction. The
 * second file is then obsolete.
 */
#ifndef PARENT_PASSWORD_PASSWORD_FILES_H
#define PARENT_PASSWORD_PASSWORD_FILES_H

#include <sys/stat.h>

#include "common/cause.h"
#include "weaved/parent/password/password.h"

/*
 * size of the longest suffix that is appended to the path of the password file,
 * with its NUL, bytes
 */
#define PASSWORD_FILES_SUFFIX_MAX 6

enum password_file {
	PASSWORD_NOW,
	PASSWORD_NEXT,
	PASSWORD_PREV,
	PASSWORD_PAIR,
	PASSWORD_FILES
};

struct password_files {
	char directory[PATH_MAX];
	char base[NAME_MAX + 1];
	int fd; /* descriptor of the directory */
	int lock; /* descriptor of the locked password file */
	/* the password in each file, or NULL if that file does not exist */
	struct password *file[PASSWORD_FILES];
};

/*
 * Locks and reads the files. Returns false with the reason in "why" if another
 * daemon has locked them, or if one of them cannot be used. In that case,
 * password_files_close() must not be called.
 */
bool password_files_open(
    struct password_files *files, const char *path, struct reason *why);
/*
 * Returns the password of FILE.next or FILE.prev. Returns NULL if that file is
 * missing, has the same password as FILE, or belongs to an earlier FILE.
 */
const struct password *password_files_second(
    const struct password_files *files, enum password_file which);
/* Unlocks the files, and wipes the passwords from memory. */
void password_files_close(struct password_files *files);
/* Writes the path of one of the files to "text". */
void password_files_path(
    const char *path, enum password_file which, char *text, size_t size);

/*
 * Returns true if we may create files beside the password file and rename them
 * over it. Returns false if the directory is read-only or belongs to somebody
 * else, and also if the password file is immutable, a mount point, or a
 * symbolic link. The files of a mounted Kubernetes Secret are such links, and
 * only Kubernetes may change them.
 */
bool password_files_writable(const char *path);
/* Sets *st to zeros if the file's directory does not exist. */
void password_files_stat_directory(const char *path, struct stat *st);
/*
 * Returns true if the parent's confinement forbids writing beside this file,
 * because its directory is not the one of the start, "allowed". Only an attempt
 * to write shows that, so for another directory this waits for the disk.
 */
bool password_files_forbidden(const char *path, const struct stat *allowed);

/*
 * If one of the next three functions fails, it returns false with the reason in
 * "why". If it succeeds, the change is on disk.
 */
bool password_files_write(struct password_files *files,
    enum password_file which, const struct password *password,
    struct reason *why);
/* Renames the file that "which" names, so that it becomes the password file. */
bool password_files_promote(
    struct password_files *files, enum password_file which, struct reason *why);
bool password_files_remove(
    struct password_files *files, enum password_file which, struct reason *why);
/*
 * Tidies up after a crash, or after somebody has changed the files by hand:
 * removes a half-written file, and the second files that no rotation needs.
 */
bool password_files_clean(struct password_files *files, struct reason *why);

#endif
