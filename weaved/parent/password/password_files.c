#include <sys/file.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/parent/password/password_files.h"
#include "weaved/parent/password/placeholder.h"

#define TEMPORARY ".tmp"
#define DIGEST_LEN 8 /* hexadecimal digits for each password in FILE.pair */
/*
 * How often we try to lock the password file. If several daemons start or
 * reload at the same time, each of them holds the lock for a moment, and the
 * others must try again.
 */
#define LOCK_TRIES 50
#define LOCK_PAUSE 10000000 /* ns */

static const char *const suffixes[PASSWORD_FILES] = {
    "", ".next", ".prev", ".pair"};

static void files_name(
    const struct password_files *, const char *, char[NAME_MAX + 1]);

/* Sets *why from errno and the name of the file. Always returns false. */
static bool
files_fail(
    const struct password_files *files, const char *suffix, struct reason *why)
{
	reason_set(why, CAUSE_ROTATION,
	    DETAIL("%.300s/%.100s%s: %s", files->directory, files->base, suffix,
		strerror(errno)));
	return false;
}

/* Splits the path into directory and base name. Returns false if too long. */
static bool
files_split(struct password_files *files, const char *path)
{
	char copy[PATH_MAX];

	if (strlcpy(copy, path, sizeof(copy)) >= sizeof(copy))
		return false;
	strlcpy(files->directory, dirname(copy), sizeof(files->directory));
	strlcpy(copy, path, sizeof(copy));
	return strlcpy(files->base, basename(copy), sizeof(files->base)) +
	    PASSWORD_FILES_SUFFIX_MAX <=
	    sizeof(files->base);
}

/*
 * Returns true if the locked file is still the password file. Another daemon
 * may just have replaced it.
 */
static bool
files_lock_is_current(const struct password_files *files)
{
	struct stat locked, now;

	return fstat(files->lock, &locked) == 0 &&
	    fstatat(files->fd, files->base, &now, 0) == 0 &&
	    locked.st_dev == now.st_dev && locked.st_ino == now.st_ino;
}

/*
 * Opens the password file in order to lock it. A lock over NFS needs write
 * access. If that is denied, opens the file only for reading.
 */
static int
files_open_password(const struct password_files *files)
{
	const int flags = O_CLOEXEC | O_NONBLOCK;
	int fd = openat(files->fd, files->base, O_RDWR | flags);

	return fd == -1 ? openat(files->fd, files->base, O_RDONLY | flags) : fd;
}

/*
 * Returns true if we have got the lock. Otherwise returns false and sets errno,
 * which is EWOULDBLOCK if another daemon holds the lock.
 */
static bool
files_try_lock(struct password_files *files)
{
	files->lock = files_open_password(files);
	if (files->lock == -1)
		return false;
	if (flock(files->lock, LOCK_EX | LOCK_NB) == 0) {
		if (files_lock_is_current(files))
			return true;
		errno = EWOULDBLOCK;
	}
	return false;
}

/*
 * Locks the password file. We do not lock the directory instead, because then
 * any user who can read the directory could lock it and block us.
 */
static bool
files_lock(struct password_files *files, struct reason *why)
{
	const struct timespec pause = {0, LOCK_PAUSE};

	files->lock = -1;
	files->fd = open(files->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (files->fd == -1)
		return files_fail(files, "", why);
	for (int i = 0; !files_try_lock(files); i++) {
		if (errno != EWOULDBLOCK)
			return files_fail(files, "", why);
		if (i == LOCK_TRIES) {
			reason_set(why, CAUSE_PASSWORD_LOCKED,
			    DETAIL("%.300s", files->directory));
			return false;
		}
		close(files->lock);
		nanosleep(&pause, NULL);
	}
	return true;
}

bool
password_files_open(
    struct password_files *files, const char *path, struct reason *why)
{
	char name[PATH_MAX + PASSWORD_FILES_SUFFIX_MAX];

	memset(files, 0, sizeof(*files));
	if (!files_split(files, path)) {
		errno = ENAMETOOLONG;
		return files_fail(files, "", why);
	}
	if (!files_lock(files, why)) {
		password_files_close(files);
		return false;
	}
	reason_set(why, CAUSE_ROTATION, "");
	for (enum password_file i = 0; i < PASSWORD_FILES; i++) {
		password_files_path(path, i, name, sizeof(name));
		if (i != PASSWORD_NOW && access(name, F_OK) == -1 &&
		    errno == ENOENT)
			continue;
		files->file[i] = password_read(name, why->detail);
		/* An unreadable FILE.pair counts as missing. */
		if (files->file[i] != NULL || i == PASSWORD_PAIR)
			continue;
		password_files_close(files);
		return false;
	}
	return true;
}

static void
digest(const struct password *password, char text[DIGEST_LEN + 1])
{
	uint8_t hash[crypto_generichash_BYTES_MIN];

	crypto_generichash(hash, sizeof(hash), (const uint8_t *)password->bytes,
	    password->len, NULL, 0);
	sodium_bin2hex(text, DIGEST_LEN + 1, hash, DIGEST_LEN / 2);
	sodium_memzero(hash, sizeof(hash));
}

/* Returns true if FILE.pair has the digest of that file's password. */
static bool
is_in_pair_file(const struct password_files *files, enum password_file which)
{
	const struct password *pair = files->file[PASSWORD_PAIR];
	char text[DIGEST_LEN + 1];

	digest(files->file[which], text);
	return pair != NULL &&
	    memmem(pair->bytes, pair->len, text, DIGEST_LEN) != NULL;
}

/*
 * A second file is obsolete if FILE.pair lists it but no longer lists FILE. One
 * that FILE.pair does not list is accepted, because the operator writes no
 * FILE.pair, and formats 1 to 4 have none.
 * A placeholder is never accepted as the next password.
 */
const struct password *
password_files_second(
    const struct password_files *files, enum password_file which)
{
	const struct password *second = files->file[which];
	bool obsolete;

	if (second == NULL || password_equal(second, files->file[PASSWORD_NOW]))
		return NULL;
	if (which == PASSWORD_NEXT &&
	    password_placeholder_advice(second) != NULL)
		return NULL;
	obsolete = is_in_pair_file(files, which) &&
	    !is_in_pair_file(files, PASSWORD_NOW);
	return obsolete ? NULL : second;
}

static bool
write_pair(struct password_files *files, const struct password *second,
    struct reason *why)
{
	char text[2 * DIGEST_LEN + 1];
	struct password *pair;
	bool done;

	digest(files->file[PASSWORD_NOW], text);
	digest(second, text + DIGEST_LEN);
	reason_set(why, CAUSE_ROTATION_MEMORY);
	pair = password_of((uint8_t *)text, sizeof(text) - 1);
	done = pair != NULL &&
	    password_files_write(files, PASSWORD_PAIR, pair, why);
	password_free(pair);
	return done;
}

/* Removes FILE.pair unless there is a second file. */
static void
tidy_pair(const struct password_files *files)
{
	char name[NAME_MAX + 1];
	struct stat st;

	for (enum password_file i = PASSWORD_NEXT; i <= PASSWORD_PREV; i++) {
		files_name(files, suffixes[i], name);
		if (fstatat(files->fd, name, &st, 0) == 0)
			return;
	}
	files_name(files, suffixes[PASSWORD_PAIR], name);
	unlinkat(files->fd, name, 0);
}

void
password_files_close(struct password_files *files)
{
	for (enum password_file i = 0; i < PASSWORD_FILES; i++)
		password_free(files->file[i]);
	if (files->lock != -1)
		close(files->lock);
	if (files->fd != -1)
		close(files->fd);
	memset(files, 0, sizeof(*files));
}

void
password_files_path(
    const char *path, enum password_file which, char *text, size_t size)
{
	snprintf(text, size, "%s%s", path, suffixes[which]);
}

void
password_files_stat_directory(const char *path, struct stat *st)
{
	struct password_files files;

	if (!files_split(&files, path) || stat(files.directory, st) == -1)
		*st = (struct stat){0};
}

bool
password_files_forbidden(const char *path, const struct stat *allowed)
{
	struct password_files files;
	struct stat st;
	int fd;

	if (!files_split(&files, path) || stat(files.directory, &st) == -1 ||
	    (st.st_dev == allowed->st_dev && st.st_ino == allowed->st_ino))
		return false;
	fd = open(files.directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
	if (fd == -1)
		return errno == EACCES;
	close(fd);
	return false;
}

bool
password_files_writable(const char *path)
{
	struct password_files files;
	struct statx st;

	if (!files_split(&files, path) ||
	    statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_TYPE, &st) != 0)
		return false;
	/*
	 * A rename would destroy a symbolic link, and cannot replace a mount
	 * point or an immutable file.
	 */
	if (S_ISLNK(st.stx_mode) ||
	    (st.stx_attributes &
		(STATX_ATTR_MOUNT_ROOT | STATX_ATTR_IMMUTABLE)) != 0)
		return false;
	return access(files.directory, W_OK) == 0;
}

static void
files_name(const struct password_files *files, const char *suffix,
    char name[NAME_MAX + 1])
{
	snprintf(name, NAME_MAX + 1, "%s%s", files->base, suffix);
}

/*
 * Writes the password and a newline, which is dropped when the file is read. So
 * a password that itself ends with a newline keeps it.
 */
static bool
files_write_bytes(int fd, const struct password *password)
{
	uint8_t bytes[PASSWORD_MAX + 1];
	ssize_t len = (ssize_t)password->len + 1;
	bool done;

	memcpy(bytes, password->bytes, password->len);
	bytes[password->len] = '\n';
	done = write(fd, bytes, (size_t)len) == len && fsync(fd) == 0;
	sodium_memzero(bytes, sizeof(bytes));
	return done;
}

bool
password_files_write(struct password_files *files, enum password_file which,
    const struct password *password, struct reason *why)
{
	char temporary[NAME_MAX + 1], name[NAME_MAX + 1];
	bool done;
	int fd;

	/* Before a second password is written, record it in FILE.pair. */
	if (which != PASSWORD_PAIR &&
	    !password_equal(password, files->file[PASSWORD_NOW]) &&
	    !write_pair(files, password, why))
		return false;
	files_name(files, TEMPORARY, temporary);
	files_name(files, suffixes[which], name);
	/*
	 * Do not write to an existing file: it may belong to another user, or
	 * another program may have it open and could read the password.
	 */
	if (unlinkat(files->fd, temporary, 0) == -1 && errno != ENOENT)
		return files_fail(files, TEMPORARY, why);
	fd = openat(files->fd, temporary,
	    O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd == -1)
		return files_fail(files, TEMPORARY, why);
	done = files_write_bytes(fd, password);
	if (!done)
		files_fail(files, TEMPORARY, why);
	close(fd);
	if (!done) {
		unlinkat(files->fd, temporary, 0);
		return false;
	}
	if (renameat(files->fd, temporary, files->fd, name) == -1 ||
	    fsync(files->fd) == -1)
		return files_fail(files, suffixes[which], why);
	return true;
}

bool
password_files_promote(
    struct password_files *files, enum password_file which, struct reason *why)
{
	char from[NAME_MAX + 1];

	files_name(files, suffixes[which], from);
	if (renameat(files->fd, from, files->fd, files->base) == -1 ||
	    fsync(files->fd) == -1)
		return files_fail(files, suffixes[which], why);
	return true;
}

bool
password_files_remove(
    struct password_files *files, enum password_file which, struct reason *why)
{
	char name[NAME_MAX + 1];

	files_name(files, suffixes[which], name);
	if ((unlinkat(files->fd, name, 0) == -1 && errno != ENOENT) ||
	    fsync(files->fd) == -1)
		return files_fail(files, suffixes[which], why);
	password_free(files->file[which]);
	files->file[which] = NULL;
	tidy_pair(files);
	return true;
}

bool
password_files_clean(struct password_files *files, struct reason *why)
{
	char temporary[NAME_MAX + 1];

	files_name(files, TEMPORARY, temporary);
	if (unlinkat(files->fd, temporary, 0) == -1 && errno != ENOENT)
		return files_fail(files, TEMPORARY, why);
	for (enum password_file i = PASSWORD_NEXT; i <= PASSWORD_PREV; i++) {
		if (files->file[i] == NULL ||
		    password_files_second(files, i) != NULL)
			continue;
		if (!password_equal(files->file[i], files->file[PASSWORD_NOW]))
			log_info(
			    "password rotation: removing %s%s, because the "
			    "password was replaced since",
			    files->base, suffixes[i]);
		if (!password_files_remove(files, i, why))
			return false;
	}
	tidy_pair(files);
	return true;
}
