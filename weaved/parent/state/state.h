/*
 * The state directory. It has a lock and the files of file_list.h, which are
 * replaced atomically.
 *
 * The functions state_keep_*() return immediately (keep.h). The others that
 * write wait for the disk, so once the event loop runs, only a job (disk.h) may
 * call them.
 */
#ifndef PARENT_STATE_STATE_H
#define PARENT_STATE_STATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <time.h>

#include "common/addr.h"
#include "common/ctl.h"
#include "weaved/parent/conf/conf.h"
#include "weaved/weaved.h"

#define STATE_MACHINE_LEN 32
#define NEIGHBOURS_MAX 1024 /* remembered for the next engine or daemon */

struct state;
struct rotation_saved;

/*
 * Creates the directory (mode 0700) if it is missing, and locks it. On failure,
 * for example if another daemon has locked it, writes the reason to "error" as
 * one line and returns NULL.
 */
struct state *state_open(const char *directory, char error[CONF_ERROR_MAX]);
/*
 * Like state_open() in two steps, for the supervisor, whose parent processes
 * inherit the lock. state_lock() returns false if another daemon has the lock.
 */
struct state *state_open_unlocked(
    const char *directory, char error[CONF_ERROR_MAX]);
bool state_lock(const struct state *state);
void state_unlock(const struct state *state);
bool state_is_read_only(const struct state *state);
/* Returns PEER_ID_UNKNOWN if no name was saved. */
uint64_t state_load_peer_id(const struct state *state);
void state_keep_peer_id(const struct state *state, uint64_t peer_id);
/*
 * Loads a hash that identifies the machine to which the saved peer name
 * belongs. Returns false if there is no hash, as in format 1, or on a machine
 * without a UUID.
 */
bool state_load_machine(
    const struct state *state, uint8_t machine[STATE_MACHINE_LEN]);
/*
 * Quarantines the files with this host's identity and addresses: moves them
 * into the directory "original", after renaming an earlier such directory by
 * the saved peer ID. Returns 0, or -1 with errno.
 */
int state_quarantine(const struct state *state, uint64_t peer_id);
bool state_has_quarantine(const struct state *state);
/*
 * Gets random bytes that stay the same until the state is erased. Returns -1
 * with errno if they cannot be kept.
 */
int state_secret(const struct state *state, uint8_t *secret, size_t size);
/*
 * Gets the seed of this host's key. Makes a new seed if the file is missing, is
 * damaged, or was written under another peer ID, as on a copied machine. Sets
 * *lost if the file is damaged or has vanished. Returns -1 with errno if the
 * seed cannot be kept.
 */
int state_host_seed(const struct state *state, uint64_t peer_id,
    uint8_t seed[KX3_KEY_LEN], bool *lost);

/*
 * Loads the saved targets, one from each line, except for those that
 * conf_check_peer() refuses. The caller must free the strings and the array.
 * Returns their number, which is 0 if there is no file.
 */
size_t state_load_targets(const struct state *state, char ***targets);
/* Returns 0, or -1 with errno. */
int state_save_targets(
    const struct state *state, const char *const *targets, size_t n);

/*
 * Loads at most max of the neighbours that were saved when the daemon stopped.
 * Returns their number. The string "key" is a hash of the configured peers.
 * Returns 0 if the neighbours were saved with another key, or more than
 * STATE_NEIGHBOURS_S seconds ago, because the host may have been moved to
 * another mesh since.
 */
#define STATE_NEIGHBOURS_S 600
#define STATE_KEY_STRLEN 33 /* 32 letters or digits, and NUL */
size_t state_load_neighbours(const struct state *state, const char *key,
    struct endpoint *list, size_t max);
/* Takes at most NEIGHBOURS_MAX. */
void state_keep_neighbours(const struct state *state, const char *key,
    const struct endpoint *list, size_t n);

/*
 * Loads the exposed addresses of the host, at most CTL_EXPOSE_MAX, and sets *n
 * to their number. Returns -1 if there is no file, which means that none was
 * ever saved.
 */
int state_load_exposed(const struct state *state,
    struct ctl_expose exposed[CTL_EXPOSE_MAX], size_t *n);
int state_save_exposed(
    const struct state *state, const struct ctl_expose *exposed, size_t n);

/*
 * Loads the record of a password rotation over the mesh. Sets *record to zeros
 * if there is no valid file.
 */
void state_load_rotation(
    const struct state *state, bool hardened, struct rotation_saved *record);
void state_keep_rotation(const struct state *state, bool hardened,
    const struct rotation_saved *record);

/* When this host first used its last passwords (password_dates.c). */
#define STATE_PASSWORD_DATES_KEPT 4
struct state_password_dates {
	uint8_t salt[16];
	/* for the common and for the hardened password, the newest first */
	struct state_password_date {
		uint64_t since; /* seconds since 1970; 0 in an unused entry */
		uint32_t fingerprint;
		uint32_t first; /* 1 if no earlier password is known */
	} lists[2][STATE_PASSWORD_DATES_KEPT];
	/* The file of 0.11.0 ends here. The rest is about the latest boot. */
	char boot_id[40];
	int64_t booted; /* its time, by the clock that has made its dates */
	uint32_t dated[2]; /* how many entries of each list it has made */
};
/* Returns false, and zeros, if there is no complete file. */
bool state_load_password_dates(
    const struct state *state, struct state_password_dates *dates);
void state_keep_password_dates(
    const struct state *state, const struct state_password_dates *dates);

/*
 * A peer that was connected with protocol version 3, and the wall-clock time
 * when it was last connected.
 */
struct state_member {
	uint64_t peer_id;
	time_t last_peer_time;
};
/*
 * Loads at most ROTATION_PEERS_MAX peers. Returns their number, which
 * is 0 if there is no file.
 */
size_t state_load_members(
    const struct state *state, struct state_member *members);
void state_keep_members(
    const struct state *state, const struct state_member *members, size_t n);

/* Opens the file for reading. Returns NULL with errno. */
FILE *state_fopen(const struct state *state, enum state_file which);
/*
 * Loads the file that a child process has saved, unparsed. The caller must free
 * it. Returns NULL with errno, which is ENOENT if no state was saved and EFBIG
 * if the state has more than max bytes.
 */
uint8_t *state_load_file(
    const struct state *state, enum state_file which, size_t max, size_t *len);
bool state_has_ipam(const struct state *state);
/* Sets the fields rebooted, copied, damaged and had_peers. */
void state_describe_ipam(const struct state *state, struct imsg_conf *conf);
/*
 * If IPAM's file was restored from a backup, creates a marker file, because the
 * next save erases the evidence. state_keep_had_peers() removes the marker.
 */
void state_keep_restored(const struct state *state);
/* Records that this host has had peers. */
void state_keep_had_peers(const struct state *state);
/*
 * Returns 0 when the state is on disk, or -1 with errno; in that case, the old
 * file is still there.
 */
int state_save_file(const struct state *state, enum state_file which,
    const void *data, size_t len);
/* Succeeds also if there is no file. Returns 0, or -1 with errno. */
int state_remove_file(const struct state *state, enum state_file which);
/* Appends to an existing file. A failure may leave a part of the data in it. */
int state_append_file(const struct state *state, enum state_file which,
    const uint8_t *data, size_t len);
/*
 * Load and save the UID of the Kubernetes peer list in which this host was last
 * seen. The UID is empty if this host has never been in such a list.
 */
void state_load_list_uid(const struct state *state, char *uid, size_t size);
void state_keep_list_uid(const struct state *state, const char *uid);
/* Renames the file with IPAM's state to ipam.damaged. */
int state_quarantine_ipam(const struct state *state);

/*
 * Removes all files, and the directory too if nothing else is in it. Returns -1
 * with errno if a file remains.
 */
int state_erase(const struct state *state, const char *directory);

#endif
