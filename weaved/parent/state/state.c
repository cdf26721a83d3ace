/*
 * Opens, locks and erases the state directory, and keeps the children's files
 * without parsing them; see state.h. state_formats.c has the parent's own.
 */
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/files/replace.h"
#include "weaved/parent/state/state_internal.h"

#define NAME_OF(which) (file_list[which].name)
#define PATH_SIZE 64 /* below the state directory */

/*
 * Makes the directory and, like mkdir -p, all missing ones above it. Of the new
 * directories, only the last one is private to root. Returns its descriptor, or
 * -1 with errno.
 */
static int
state_make_directory(const char *directory)
{
	char path[4096];

	if (strlcpy(path, directory, sizeof(path)) >= sizeof(path)) {
		errno = ENAMETOOLONG;
		return -1;
	}
	for (char *slash = path + 1; (slash = strchr(slash, '/')) != NULL;
	    slash++) {
		*slash = '\0';
		if (mkdir(path, 0755) == -1 && errno != EEXIST)
			return -1;
		*slash = '/';
	}
	if (mkdir(path, 0700) == -1 && errno != EEXIST)
		return -1;
	return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/*
 * Returns false if other users can write to the directory, because they could
 * change our targets and our name.
 */
static bool
only_root_can_write(int dir)
{
	struct stat st;

	return fstat(dir, &st) == 0 &&
	    (st.st_uid == 0 || st.st_uid == geteuid()) &&
	    (st.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

/*
 * Opens the lock file. Running pods need the daemon even if the disk is
 * read-only or full, so fall back to opening the file read-only, and then to
 * locking the directory itself.
 */
static int
state_open_lock(int dir)
{
	const int flags = O_CLOEXEC | O_NOFOLLOW;
	int fd = openat(
	    dir, NAME_OF(STATE_FILE_LOCK), O_RDWR | O_CREAT | flags, 0600);

	if (fd != -1 || (errno != EROFS && errno != ENOSPC && errno != EDQUOT))
		return fd;
	fd = openat(dir, NAME_OF(STATE_FILE_LOCK), O_RDONLY | flags);
	return fd != -1 ? fd : openat(dir, ".", O_RDONLY | flags);
}

bool
state_is_read_only(const struct state *state)
{
	struct statvfs fs;

	return fstatvfs(state->dir, &fs) == 0 && (fs.f_flag & ST_RDONLY) != 0;
}

struct state *
state_open_unlocked(const char *directory, char error[CONF_ERROR_MAX])
{
	struct state *state = calloc(1, sizeof(*state));

	if (state == NULL ||
	    (state->dir = state_make_directory(directory)) == -1) {
		snprintf(error, CONF_ERROR_MAX, "state-directory %s: %s",
		    directory, strerror(errno));
		free(state);
		return NULL;
	}
	if (!only_root_can_write(state->dir)) {
		snprintf(error, CONF_ERROR_MAX,
		    "state-directory %s: must belong to root and be writable "
		    "by nobody else",
		    directory);
		close(state->dir);
		free(state);
		return NULL;
	}
	if ((state->lock = state_open_lock(state->dir)) == -1) {
		snprintf(error, CONF_ERROR_MAX, "state-directory %s: %s",
		    directory, strerror(errno));
		close(state->dir);
		free(state);
		return NULL;
	}
	return state;
}

bool
state_lock(const struct state *state)
{
	return flock(state->lock, LOCK_EX | LOCK_NB) == 0;
}

void
state_unlock(const struct state *state)
{
	flock(state->lock, LOCK_UN);
}

struct state *
state_open(const char *directory, char error[CONF_ERROR_MAX])
{
	struct state *state = state_open_unlocked(directory, error);

	if (state == NULL || state_lock(state))
		return state;
	snprintf(error, CONF_ERROR_MAX, "state-directory %s: %s", directory,
	    errno == EWOULDBLOCK
		? "in use by another weaved; set another directory for this one"
		: strerror(errno));
	close(state->dir);
	close(state->lock);
	free(state);
	return NULL;
}

FILE *
state_fopen(const struct state *state, enum state_file which)
{
	int fd = openat(
	    state->dir, NAME_OF(which), O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	FILE *file;

	if (fd == -1)
		return NULL;
	if ((file = fdopen(fd, "r")) == NULL)
		close(fd);
	return file;
}

static bool
exists(const struct state *state, const char *path)
{
	struct stat st;

	return fstatat(state->dir, path, &st, AT_SYMLINK_NOFOLLOW) == 0;
}

bool
state_has(const struct state *state, enum state_file which)
{
	return exists(state, NAME_OF(which));
}

static const char *
path_in_quarantine(enum state_file which, char path[PATH_SIZE])
{
	snprintf(path, PATH_SIZE, STATE_ORIGINAL "/%s", NAME_OF(which));
	return path;
}

bool
state_has_quarantine(const struct state *state)
{
	char path[PATH_SIZE];

	return exists(state, path_in_quarantine(STATE_FILE_NAME, path));
}

/*
 * The name file is moved last, so that the next start completes an interrupted
 * move.
 */
int
state_quarantine(const struct state *state, uint64_t peer_id)
{
	const int dir = state->dir;
	char path[PATH_SIZE];

	snprintf(path, sizeof(path), STATE_ORIGINAL ".%012llx",
	    (unsigned long long)peer_id);
	/* Move an earlier quarantine out of the way first. */
	if (state_has_quarantine(state) &&
	    renameat(dir, STATE_ORIGINAL, dir, path) == -1)
		return -1;
	if (mkdirat(dir, STATE_ORIGINAL, 0700) == -1 && errno != EEXIST)
		return -1;
	for (enum state_file i = STATE_FILES; i-- > 0;) {
		if (!(file_list[i].flags & FILE_IDENTITY))
			continue;
		path_in_quarantine(i, path);
		if (renameat(dir, NAME_OF(i), dir, path) == -1 &&
		    errno != ENOENT)
			return -1;
	}
	/* Without this file, the bridge's addresses would be adopted. */
	return state_save_file(state, STATE_FILE_EXPOSED, "", 0);
}

uint8_t *
state_load_file(
    const struct state *state, enum state_file which, size_t max, size_t *len)
{
	FILE *file = state_fopen(state, which);
	uint8_t *data = NULL;
	struct stat st;
	int error = 0;

	if (file == NULL)
		return NULL;
	if (fstat(fileno(file), &st) == -1)
		error = errno;
	else if (st.st_size < 0 || (uintmax_t)st.st_size > max)
		error = EFBIG;
	else if ((data = malloc((size_t)st.st_size + 1)) == NULL)
		error = ENOMEM;
	else {
		*len = fread(data, 1, (size_t)st.st_size, file);
		if (ferror(file))
			error = errno;
	}
	fclose(file);
	if (error == 0)
		return data;
	free(data);
	errno = error;
	return NULL;
}

bool
state_has_ipam(const struct state *state)
{
	return state_has(state, STATE_FILE_IPAM);
}

/*
 * Returns true if the file was created more than a second after it was last
 * modified. Programs that restore a backup set the file's mtime, but neither
 * its birth time nor its ctime. The ctime is the second choice, because
 * chmod(1) and a rename after a slow fsync(2) advance it, too.
 */
static bool
file_is_copy(const struct statx *st)
{
	const int64_t created = st->stx_mask & STATX_BTIME
	    ? st->stx_btime.tv_sec
	    : st->stx_ctime.tv_sec;

	return created > st->stx_mtime.tv_sec + 1;
}

static bool
file_predates_boot(const struct statx *st)
{
	struct timespec now, uptime;

	return clock_gettime(CLOCK_REALTIME, &now) == 0 &&
	    clock_gettime(CLOCK_BOOTTIME, &uptime) == 0 &&
	    st->stx_mtime.tv_sec < now.tv_sec - uptime.tv_sec;
}

/* A missing file of IPAM counts as copied if this host has had peers. */
void
state_describe_ipam(const struct state *state, struct imsg_conf *conf)
{
	struct statx st = {0};
	bool found =
	    statx(state->dir, NAME_OF(STATE_FILE_IPAM), AT_SYMLINK_NOFOLLOW,
		STATX_BASIC_STATS | STATX_BTIME, &st) == 0;

	conf->rebooted = found && file_predates_boot(&st);
	conf->had_peers = state_has(state, STATE_FILE_HAD_PEERS);
	if (found)
		conf->copied =
		    file_is_copy(&st) || state_has(state, STATE_FILE_RESTORED);
	else
		conf->copied = conf->had_peers;
	conf->damaged = state_has(state, STATE_FILE_IPAM_DAMAGED);
}

int
state_save_file(const struct state *state, enum state_file which,
    const void *data, size_t len)
{
	return replace_file(state->dir, NAME_OF(which), data, len);
}

int
state_remove_file(const struct state *state, enum state_file which)
{
	return state_has(state, which) ? unlinkat(state->dir, NAME_OF(which), 0)
				       : 0;
}

int
state_append_file(const struct state *state, enum state_file which,
    const uint8_t *data, size_t len)
{
	const int fd = openat(state->dir, NAME_OF(which),
	    O_WRONLY | O_APPEND | O_CLOEXEC | O_NOFOLLOW);
	struct stat st;
	int error = 0;

	if (fd == -1)
		return -1;
	errno = ENOSPC; /* a short write does not set errno */
	if (fstat(fd, &st) == 0 && (size_t)st.st_size + len > STATE_FILE_MAX)
		error = EFBIG;
	else if (write(fd, data, len) != (ssize_t)len || fsync(fd) == -1)
		error = errno;
	close(fd);
	errno = error;
	return error == 0 ? 0 : -1;
}

int
state_quarantine_ipam(const struct state *state)
{
	const int dir = state->dir;

	if (renameat(dir, NAME_OF(STATE_FILE_IPAM), dir,
		NAME_OF(STATE_FILE_IPAM_DAMAGED)) == -1)
		return -1;
	return fsync(dir);
}

int
state_erase(const struct state *state, const char *directory)
{
	char path[PATH_SIZE];
	int error = 0;

	for (enum state_file i = 0; i < STATE_FILES; i++) {
		snprintf(path, sizeof(path), "%s.new", NAME_OF(i));
		unlinkat(state->dir, path, 0);
		if (!(file_list[i].flags & FILE_STAYS) &&
		    state_remove_file(state, i) == -1)
			error = errno;
		unlinkat(state->dir, path_in_quarantine(i, path), 0);
	}
	unlinkat(state->dir, STATE_ORIGINAL, AT_REMOVEDIR);
	if (fsync(state->dir) == -1)
		error = errno;
	rmdir(directory);
	errno = error;
	return error == 0 ? 0 : -1;
}
