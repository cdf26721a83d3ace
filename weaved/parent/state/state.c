#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/addr.h"
#include "common/ctl.h"
#include "common/ipnet.h"
#include "weaved/parent/rotation/rotation.h"
#include "weaved/parent/state/state.h"

#define STATE_NAME "name"
#define STATE_MACHINE "machine"
#define STATE_LIST "kubernetes-list"
#define STATE_TARGETS "targets"
#define STATE_NEIGHBOURS "neighbours"
#define STATE_EXPOSED "exposed"
#define STATE_LOCK "lock"
#define STATE_ROTATION "rotation"
#define STATE_ROTATION_HARDENED "rotation-hardened"
#define STATE_MEMBERS "members"
#define STATE_IPAM "ipam"
#define STATE_IPAM_DAMAGED "ipam.damaged"
#define STATE_HAD_PEERS "had-peers"
#define STATE_NAMES "dns-names"
#define STATE_FLOWS "flows"
#define STATE_RANGES "ranges"
#define STATE_ADDRBOOK "address-book"
#define STATE_RESTORED "restored"
#define STATE_SECRET "secret"
#define STATE_HOST_KEY "host-key"
#define STATE_HOSTS "hosts"
#define STATE_EVICTIONS "evictions"
#define STATE_ORIGINAL "original" /* directory; see state_quarantine() */

/* not files, but words in the file STATE_EXPOSED */
#define WORD_NO_MASQUERADE "no-masquerade"
#define WORD_FROM_IPAM "ipam"

/* a line of STATE_MEMBERS: peer ID, blank, 64-bit time and newline, bytes */
#define MEMBER_LINE_MAX 40

struct state {
	int dir; /* descriptor of the directory, or -1 after state_erase() */
	int lock; /* lock file, which stays locked while the process lives */
	struct writer *writer; /* NULL until state_start() */
};

/* The file STATE_HOST_KEY. Version 0.3.0 neither writes nor reads "check". */
struct host_key_file {
	uint8_t name[PEERNAME_LEN];
	uint8_t seed[KX3_KEY_LEN];
	uint8_t check[crypto_generichash_BYTES_MIN]; /* hash of the above */
};
#define HOST_KEY_CHECKED_LEN offsetof(struct host_key_file, check)

static const char *const child_files[STATE_FILES] = {
    STATE_IPAM, STATE_NAMES, STATE_FLOWS, STATE_RANGES, STATE_ADDRBOOK};

static int state_make_directory(const char *);
static bool state_is_private(int);
static int state_open_lock(int);
static int state_replace(
    const struct state *, const char *, const void *, size_t);
static uint8_t *state_read_whole(
    const struct state *, const char *, size_t, size_t *);
static FILE *state_fopen(const struct state *, const char *);
static bool state_has(const struct state *, const char *);
static const char *state_rotation_file(bool);
static bool state_parse_exposed(char *, struct ctl_expose *);
static bool host_key_is_intact(const struct host_key_file *, ssize_t);
static int host_key_create(
    const struct state *, uint64_t, struct host_key_file *);
static bool host_key_is_expected(const struct state *);
static bool neighbours_are_recent(FILE *);
static size_t neighbours_read(FILE *, const char *, struct endpoint *, size_t);
static bool rotation_id_parse(const char *, uint8_t[SESSION_ROTATION_LEN]);
static bool file_is_copy(const struct statx *);
static bool file_predates_boot(const struct statx *);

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
state_is_private(int dir)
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
	int fd = openat(dir, STATE_LOCK, O_RDWR | O_CREAT | flags, 0600);

	if (fd != -1 || (errno != EROFS && errno != ENOSPC && errno != EDQUOT))
		return fd;
	fd = openat(dir, STATE_LOCK, O_RDONLY | flags);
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
	if (!state_is_private(state->dir)) {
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

struct writer *
state_start(struct state *state)
{
	return state->writer = writer_start();
}

bool
state_is_stalled(const struct state *state)
{
	return writer_job_age(state->writer) >= STATE_WAIT_MS;
}

static int
state_replace(
    const struct state *state, const char *name, const void *data, size_t len)
{
	return state_write(state->writer,
	    &(struct state_write){STATE_REPLACE, state->dir, name, data, len});
}

static FILE *
state_fopen(const struct state *state, const char *name)
{
	int fd = openat(state->dir, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	FILE *file;

	if (fd == -1)
		return NULL;
	if ((file = fdopen(fd, "r")) == NULL)
		close(fd);
	return file;
}

uint64_t
state_load_name(const struct state *state)
{
	FILE *file = state_fopen(state, STATE_NAME);
	uint64_t name = PEERNAME_UNKNOWN;
	char line[64];

	if (file == NULL)
		return PEERNAME_UNKNOWN;
	if (fgets(line, sizeof(line), file) != NULL) {
		line[strcspn(line, "\n")] = '\0';
		if (!peername_parse(line, &name) || !peername_is_mac(name))
			name = PEERNAME_UNKNOWN;
	}
	fclose(file);
	return name;
}

int
state_save_name(const struct state *state, uint64_t name)
{
	char text[PEERNAME_STRLEN + 1];

	peername_format(name, text);
	strlcat(text, "\n", sizeof(text));
	return state_replace(state, STATE_NAME, text, strlen(text));
}

bool
state_load_machine(
    const struct state *state, uint8_t machine[STATE_MACHINE_LEN])
{
	FILE *file = state_fopen(state, STATE_MACHINE);
	size_t len;

	if (file == NULL)
		return false;
	len = fread(machine, 1, STATE_MACHINE_LEN, file);
	fclose(file);
	return len == STATE_MACHINE_LEN;
}

int
state_save_machine(
    const struct state *state, const uint8_t machine[STATE_MACHINE_LEN])
{
	uint8_t saved[STATE_MACHINE_LEN];

	if (state_load_machine(state, saved) &&
	    memcmp(saved, machine, sizeof(saved)) == 0)
		return 0;
	return state_replace(state, STATE_MACHINE, machine, STATE_MACHINE_LEN);
}

bool
state_has_quarantine(const struct state *state)
{
	return state_has(state, STATE_ORIGINAL "/" STATE_NAME);
}

/*
 * The name file is moved last, so that the next start completes an interrupted
 * move.
 */
int
state_quarantine(const struct state *state)
{
	static const char *const names[] = {STATE_IPAM, STATE_IPAM_DAMAGED,
	    STATE_LIST, STATE_NAMES, STATE_EXPOSED, STATE_HOST_KEY, STATE_NAME};
	const int dir = state->dir;
	char path[64];

	snprintf(path, sizeof(path), STATE_ORIGINAL ".%012llx",
	    (unsigned long long)state_load_name(state));
	/* Move an earlier quarantine out of the way first. */
	if (state_has_quarantine(state) &&
	    renameat(dir, STATE_ORIGINAL, dir, path) == -1)
		return -1;
	if (mkdirat(dir, STATE_ORIGINAL, 0700) == -1 && errno != EEXIST)
		return -1;
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		snprintf(path, sizeof(path), STATE_ORIGINAL "/%s", names[i]);
		if (renameat(dir, names[i], dir, path) == -1 && errno != ENOENT)
			return -1;
	}
	return state_save_exposed(state, NULL, 0);
}

int
state_secret(const struct state *state, uint8_t *secret, size_t size)
{
	FILE *file = state_fopen(state, STATE_SECRET);
	size_t len = 0;

	if (file != NULL) {
		len = fread(secret, 1, size, file);
		fclose(file);
	}
	if (len == size)
		return 0;
	randombytes_buf(secret, size);
	return state_replace(state, STATE_SECRET, secret, size);
}

/* Returns true if "file", of which "len" bytes were read, is undamaged. */
static bool
host_key_is_intact(const struct host_key_file *file, ssize_t len)
{
	uint8_t check[sizeof(file->check)];

	/* A file of version 0.3.0 ends before the checksum. */
	if (len == (ssize_t)HOST_KEY_CHECKED_LEN)
		return peername_get(file->name) != 0;
	crypto_generichash(check, sizeof(check), (const uint8_t *)file,
	    HOST_KEY_CHECKED_LEN, NULL, 0);
	return memcmp(check, file->check, sizeof(check)) == 0;
}

/* Fills in *file with a random seed, and saves it. */
static int
host_key_create(
    const struct state *state, uint64_t name, struct host_key_file *file)
{
	randombytes_buf(file, HOST_KEY_CHECKED_LEN);
	peername_put(name, file->name);
	crypto_generichash(file->check, sizeof(file->check),
	    (const uint8_t *)file, HOST_KEY_CHECKED_LEN, NULL, 0);
	return state_replace(state, STATE_HOST_KEY, file, sizeof(*file));
}

/*
 * A host that has saved its peers' keys has had a key of its own. That key must
 * still exist, unless state_quarantine() has moved it.
 */
static bool
host_key_is_expected(const struct state *state)
{
	return state_has(state, STATE_HOSTS) && !state_has_quarantine(state);
}

int
state_host_seed(const struct state *state, uint64_t name,
    uint8_t seed[KX3_KEY_LEN], bool *lost)
{
	struct host_key_file file = {0};
	const int fd = openat(
	    state->dir, STATE_HOST_KEY, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	const bool exists = fd != -1;
	const ssize_t len = exists ? read(fd, &file, sizeof(file)) : -1;
	const bool unreadable = len == -1 && errno != ENOENT;
	int result = 0;

	if (exists)
		close(fd);
	*lost = false;
	if (unreadable)
		result = -1;
	else if (!host_key_is_intact(&file, len)) {
		*lost = exists || host_key_is_expected(state);
		result = host_key_create(state, name, &file);
	} else if (peername_get(file.name) != name)
		result = host_key_create(state, name, &file);
	memcpy(seed, file.seed, KX3_KEY_LEN);
	sodium_memzero(&file, sizeof(file));
	return result;
}

FILE *
state_open_hosts(const struct state *state)
{
	return state_fopen(state, STATE_HOSTS);
}

int
state_save_hosts(const struct state *state, const char *text, size_t len)
{
	/* The peers' keys are saved at exit, which may follow state_erase(). */
	if (state->dir == -1)
		return 0;
	return state_replace(state, STATE_HOSTS, text, len);
}

FILE *
state_open_evictions(const struct state *state)
{
	return state_fopen(state, STATE_EVICTIONS);
}

int
state_save_evictions(const struct state *state, const void *data, size_t len)
{
	return state_replace(state, STATE_EVICTIONS, data, len);
}

size_t
state_load_targets(const struct state *state, char ***targets)
{
	FILE *file = state_fopen(state, STATE_TARGETS);
	char line[CTL_TEXT_MAX], error[CONF_ERROR_MAX];
	size_t n = 0;

	*targets = NULL;
	if (file == NULL)
		return 0;
	if ((*targets = calloc(CONF_PEERS_MAX, sizeof(char *))) == NULL) {
		fclose(file);
		return 0;
	}
	while (n < CONF_PEERS_MAX && fgets(line, sizeof(line), file) != NULL) {
		line[strcspn(line, "\n")] = '\0';
		if (conf_check_peer(line, error) &&
		    ((*targets)[n] = strdup(line)) != NULL)
			n++;
	}
	fclose(file);
	return n;
}

int
state_save_targets(
    const struct state *state, const char *const *targets, size_t n)
{
	char *bytes = NULL;
	size_t len = 0, old_len = 0;
	FILE *out = open_memstream(&bytes, &len);
	uint8_t *old;
	int result;

	if (out == NULL)
		return -1;
	for (size_t i = 0; i < n; i++)
		fprintf(out, "%s\n", targets[i]);
	if (fclose(out) == EOF)
		return -1;
	old = state_read_whole(state, STATE_TARGETS, STATE_FILE_MAX, &old_len);
	result = state_replace(state, STATE_TARGETS, bytes, len);
	/*
	 * After EBUSY the write stays queued, but the caller reports failure.
	 * So queue the old contents, which undo the change.
	 */
	if (result == -1 && errno == EBUSY)
		state_replace(state, STATE_TARGETS, old, old_len);
	free(old);
	free(bytes);
	return result;
}

static bool
neighbours_are_recent(FILE *file)
{
	const time_t now = time(NULL);
	struct stat st;

	return fstat(fileno(file), &st) == 0 && st.st_mtime <= now &&
	    now - st.st_mtime <= STATE_NEIGHBOURS_S;
}

/* Reads one endpoint from each line, if the first line begins with "key". */
static size_t
neighbours_read(FILE *file, const char *key, struct endpoint *list, size_t max)
{
	char line[64] = "";
	size_t n = 0;

	if (fgets(line, sizeof(line), file) == NULL ||
	    strncmp(line, key, strlen(key)) != 0)
		return 0;
	while (n < max && fgets(line, sizeof(line), file) != NULL) {
		line[strcspn(line, "\n")] = '\0';
		if (endpoint_parse(line, &list[n]) && list[n].port != 0)
			n++;
	}
	return n;
}

size_t
state_take_neighbours(const struct state *state, const char *key,
    struct endpoint *list, size_t max)
{
	FILE *file = state_fopen(state, STATE_NEIGHBOURS);
	size_t n = 0;

	if (file == NULL)
		return 0;
	if (neighbours_are_recent(file))
		n = neighbours_read(file, key, list, max);
	fclose(file);
	state_write(state->writer,
	    &(struct state_write){STATE_REMOVE, state->dir, STATE_NEIGHBOURS});
	return n;
}

int
state_save_neighbours(const struct state *state, const char *key,
    const struct endpoint *list, size_t n)
{
	size_t size = STATE_KEY_STRLEN + n * ENDPOINT_STRLEN + 1, len;
	char *text = malloc(size);
	int result;

	if (text == NULL)
		return -1;
	len = (size_t)snprintf(text, size, "%s\n", key);
	for (size_t i = 0; i < n; i++) {
		endpoint_format(list[i], text + len);
		len += strlen(text + len);
		text[len++] = '\n';
	}
	result = state_replace(state, STATE_NEIGHBOURS, text, len);
	free(text);
	return result;
}

/*
 * Parses a line such as "10.32.0.1/12", which may end in the word
 * "no-masquerade" or "ipam".
 */
static bool
state_parse_exposed(char *line, struct ctl_expose *exposed)
{
	struct ipnet net;
	char *word;

	memset(exposed, 0, sizeof(*exposed));
	line[strcspn(line, "\n")] = '\0';
	if ((word = strchr(line, ' ')) != NULL)
		*word++ = '\0';
	if (!ipnet_parse(line, &net) || net.family != AF_INET)
		return false;
	exposed->addr = ipnet_ipv4(&net);
	exposed->len = net.len;
	exposed->no_masquerade =
	    word != NULL && strcmp(word, WORD_NO_MASQUERADE) == 0;
	if (word != NULL && strcmp(word, WORD_FROM_IPAM) == 0)
		exposed->origin = CTL_ORIGIN_IPAM;
	return ctl_expose_ok(exposed);
}

int
state_load_exposed(const struct state *state,
    struct ctl_expose exposed[CTL_EXPOSE_MAX], size_t *n)
{
	FILE *file = state_fopen(state, STATE_EXPOSED);
	char line[CTL_TEXT_MAX];

	*n = 0;
	if (file == NULL)
		return -1;
	while (*n < CTL_EXPOSE_MAX && fgets(line, sizeof(line), file) != NULL)
		if (state_parse_exposed(line, &exposed[*n]))
			++*n;
	fclose(file);
	return 0;
}

int
state_save_exposed(
    const struct state *state, const struct ctl_expose *exposed, size_t n)
{
	char text[CTL_EXPOSE_MAX * CTL_TEXT_MAX] = "", net[IPNET_STRLEN];

	for (size_t i = 0; i < n; i++) {
		struct ipnet address =
		    ipnet_from_ipv4(exposed[i].addr, exposed[i].len);

		strlcat(text, ipnet_format(&address, net), sizeof(text));
		if (exposed[i].no_masquerade)
			strlcat(text, " " WORD_NO_MASQUERADE, sizeof(text));
		else if (exposed[i].origin != CTL_ORIGIN_OPERATOR)
			strlcat(text, " " WORD_FROM_IPAM, sizeof(text));
		strlcat(text, "\n", sizeof(text));
	}
	return state_replace(state, STATE_EXPOSED, text, strlen(text));
}

static const char *
state_rotation_file(bool hardened)
{
	return hardened ? STATE_ROTATION_HARDENED : STATE_ROTATION;
}

static bool
rotation_id_parse(const char *hex, uint8_t id[SESSION_ROTATION_LEN])
{
	return sodium_hex2bin(id, SESSION_ROTATION_LEN, hex, strlen(hex), NULL,
		   NULL, NULL) == 0;
}

/*
 * The file has one line: all fields of struct rotation_saved in their
 * order, the ids in hexadecimal.
 */
void
state_load_rotation(
    const struct state *state, bool hardened, struct rotation_saved *record)
{
	FILE *file = state_fopen(state, state_rotation_file(hardened));
	char id[2 * SESSION_ROTATION_LEN + 1];
	char finished[2 * SESSION_ROTATION_LEN + 1];
	unsigned long long generation, last;
	unsigned finishing;

	memset(record, 0, sizeof(*record));
	if (file == NULL)
		return;
	if (fscanf(file, "%32[0-9a-f] %llu %32[0-9a-f] %llu %u", id,
		&generation, finished, &last, &finishing) == 5 &&
	    rotation_id_parse(id, record->id) &&
	    rotation_id_parse(finished, record->finished)) {
		record->generation = generation;
		record->finished_generation = last;
		record->finishing = finishing != 0;
	} else
		memset(record, 0, sizeof(*record));
	fclose(file);
}

int
state_save_rotation(const struct state *state, bool hardened,
    const struct rotation_saved *record)
{
	char id[2 * SESSION_ROTATION_LEN + 1];
	char finished[2 * SESSION_ROTATION_LEN + 1], text[160];

	sodium_bin2hex(id, sizeof(id), record->id, sizeof(record->id));
	sodium_bin2hex(finished, sizeof(finished), record->finished,
	    sizeof(record->finished));
	snprintf(text, sizeof(text), "%s %llu %s %llu %d\n", id,
	    (unsigned long long)record->generation, finished,
	    (unsigned long long)record->finished_generation, record->finishing);
	return state_replace(
	    state, state_rotation_file(hardened), text, strlen(text));
}

size_t
state_load_members(const struct state *state, struct state_member *members)
{
	FILE *file = state_fopen(state, STATE_MEMBERS);
	char name[PEERNAME_STRLEN];
	long long last_peer_time;
	size_t n = 0;

	if (file == NULL)
		return 0;
	while (n < ROTATION_PEERS_MAX &&
	    fscanf(file, "%17s %lld", name, &last_peer_time) == 2)
		if (peername_parse(name, &members[n].name))
			members[n++].last_peer_time = (time_t)last_peer_time;
	fclose(file);
	return n;
}

int
state_save_members(
    const struct state *state, const struct state_member *members, size_t n)
{
	char text[ROTATION_PEERS_MAX * MEMBER_LINE_MAX], name[PEERNAME_STRLEN];
	size_t len = 0;

	for (size_t i = 0; i < n; i++)
		len += (size_t)snprintf(text + len, sizeof(text) - len,
		    "%s %lld\n", peername_format(members[i].name, name),
		    (long long)members[i].last_peer_time);
	return state_replace(state, STATE_MEMBERS, text, len);
}

static uint8_t *
state_read_whole(
    const struct state *state, const char *name, size_t max, size_t *len)
{
	FILE *file = state_fopen(state, name);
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

/*
 * Waits for pending writes first, because the child's previous instance may
 * have started a save.
 */
uint8_t *
state_load_file(
    const struct state *state, enum state_file which, size_t max, size_t *len)
{
	if (state->writer != NULL)
		writer_wait(state->writer, STATE_WAIT_MS);
	return state_read_whole(state, child_files[which], max, len);
}

static bool
state_has(const struct state *state, const char *name)
{
	struct stat st;

	return fstatat(state->dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0;
}

bool
state_has_ipam(const struct state *state)
{
	return state_has(state, STATE_IPAM);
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
	bool exists = statx(state->dir, STATE_IPAM, AT_SYMLINK_NOFOLLOW,
			  STATX_BASIC_STATS | STATX_BTIME, &st) == 0;

	conf->rebooted = exists && file_predates_boot(&st);
	conf->had_peers = state_has(state, STATE_HAD_PEERS);
	if (exists)
		conf->copied =
		    file_is_copy(&st) || state_has(state, STATE_RESTORED);
	else
		conf->copied = conf->had_peers;
	conf->damaged = state_has(state, STATE_IPAM_DAMAGED);
}

int
state_mark_restored(const struct state *state)
{
	struct imsg_conf conf;

	state_describe_ipam(state, &conf);
	return conf.copied && conf.had_peers && state_has_ipam(state)
	    ? state_replace(state, STATE_RESTORED, "", 0)
	    : 0;
}

int
state_save_had_peers(const struct state *state)
{
	if (state_has(state, STATE_RESTORED))
		state_write(state->writer,
		    &(struct state_write){
			STATE_REMOVE, state->dir, STATE_RESTORED});
	return state_has(state, STATE_HAD_PEERS)
	    ? 0
	    : state_replace(state, STATE_HAD_PEERS, "", 0);
}

int
state_save_file(const struct state *state, enum state_file which,
    const uint8_t *data, size_t len)
{
	return state_replace(state, child_files[which], data, len);
}

void
state_save_file_later(const struct state *state, enum state_file which,
    bool append, const uint8_t *data, size_t len, state_written *written,
    void *arg)
{
	state_write_later(state->writer,
	    &(struct state_write){append ? STATE_APPEND : STATE_REPLACE,
		state->dir, child_files[which], data, len},
	    written, arg);
}

void
state_load_list_uid(const struct state *state, char *uid, size_t size)
{
	FILE *file = state_fopen(state, STATE_LIST);

	uid[0] = '\0';
	if (file == NULL)
		return;
	if (fgets(uid, (int)size, file) == NULL)
		uid[0] = '\0';
	uid[strcspn(uid, "\n")] = '\0';
	fclose(file);
}

int
state_save_list_uid(const struct state *state, const char *uid)
{
	char text[CTL_TEXT_MAX];

	snprintf(text, sizeof(text), "%s\n", uid);
	return state_replace(state, STATE_LIST, text, strlen(text));
}

int
state_quarantine_ipam(const struct state *state)
{
	return state_write(state->writer,
	    &(struct state_write){STATE_RENAME, state->dir, STATE_IPAM_DAMAGED,
		.from = STATE_IPAM});
}

void
state_erase(struct state *state, const char *directory)
{
	static const char *const names[] = {STATE_NAME, STATE_MACHINE,
	    STATE_TARGETS, STATE_NEIGHBOURS, STATE_EXPOSED, STATE_ROTATION,
	    STATE_ROTATION_HARDENED, STATE_MEMBERS, STATE_HOST_KEY, STATE_HOSTS,
	    STATE_IPAM, STATE_IPAM_DAMAGED, STATE_HAD_PEERS, STATE_LIST,
	    STATE_NAMES, STATE_FLOWS, STATE_RANGES, STATE_EVICTIONS,
	    STATE_ADDRBOOK, STATE_RESTORED, STATE_SECRET, STATE_LOCK};
	char temporary[64];

	/* Wait without a timeout, or a late write would recreate a file. */
	if (state->writer != NULL)
		writer_wait(state->writer, UINT32_MAX);
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		snprintf(temporary, sizeof(temporary), "%s.new", names[i]);
		unlinkat(state->dir, temporary, 0);
		unlinkat(state->dir, names[i], 0);
		snprintf(temporary, sizeof(temporary), STATE_ORIGINAL "/%s",
		    names[i]);
		unlinkat(state->dir, temporary, 0);
	}
	unlinkat(state->dir, STATE_ORIGINAL, AT_REMOVEDIR);
	rmdir(directory);
	close(state->dir);
	state->dir = -1;
}
