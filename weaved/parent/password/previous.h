/*
 * A file with the passwords that this host has used. If the daemon is restarted
 * with a new password, it reads the old one from this file and still accepts it
 * for some time. Peers may need that, because the hosts of a Kubernetes cluster
 * restart one after the other. The file is beside the control socket
 * (memfile.h). It is encrypted, and the key is derived from the secret in the
 * state directory. Times are milliseconds of CLOCK_BOOTTIME.
 */
#ifndef PARENT_PASSWORD_PREVIOUS_H
#define PARENT_PASSWORD_PREVIOUS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/parent/password/memfile.h"
#include "weaved/parent/password/password.h"

/*
 * Longest time for which an old password is accepted after a restart, ms: 23
 * hours and 50 minutes. Its last sessions end ten minutes later
 * (KEYRING_GRACE), which is 24 hours after the restart.
 */
#define PREV_PASSWORD_TTL_MAX 85800000
/* maximum number of saved passwords: the one in use, and the one before it */
#define PREV_PASSWORDS_MAX 2

struct prev_password_file;

/* A saved password. A new one is saved only after a peer has accepted it. */
struct prev_password_entry {
	struct password *password; /* NULL if there is none */
	/*
	 * when this host stops accepting the password, or 0 for the password in
	 * use
	 */
	uint64_t ends;
};

/*
 * There is one file for the passwords of the option password-hardened, which is
 * used if "hardened" is true, and another one for all other passwords. Returns
 * NULL if the control socket's directory is not on a file system in memory,
 * such as tmpfs. All functions accept NULL.
 */
struct prev_password_file *prev_password_new(const char *control_socket,
    const uint8_t secret[MEMFILE_SECRET_LEN], bool hardened);
void prev_password_free(struct prev_password_file *previous);
/* The caller must free the passwords. */
void prev_password_load(const struct prev_password_file *previous,
    struct prev_password_entry entries[PREV_PASSWORDS_MAX]);
/* Replaces the file, or removes it if there is no password to save. */
void prev_password_save(const struct prev_password_file *previous,
    const struct prev_password_entry entries[PREV_PASSWORDS_MAX]);
void prev_password_remove(const struct prev_password_file *previous);
const char *prev_password_path(const struct prev_password_file *previous);

uint64_t prev_password_uptime(void);
/*
 * The daemon was started with the password "first". Returns the previous
 * password that the daemon accepts as well, and sets *ends to the time when the
 * daemon must stop accepting it. Returns NULL if there is no such password.
 * Sets *known to true if peers have accepted "first" before.
 */
const struct password *prev_password_choose(
    const struct prev_password_entry entries[PREV_PASSWORDS_MAX],
    const struct password *first, uint64_t now, uint64_t *ends, bool *known);

#endif
