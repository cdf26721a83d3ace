/* What keyring.c and keyring_reload.c share. */
#ifndef PARENT_PASSWORD_KEYRING_INTERNAL_H
#define PARENT_PASSWORD_KEYRING_INTERNAL_H

#include <sodium.h>

#include "weaved/parent/password/keyring.h"
#include "weaved/parent/password/password_files.h"

/*
 * The sessions of a revoked password continue for a while. This is the maximum
 * number of revoked passwords that have such sessions.
 */
#define DROPS_WAITING 4
/*
 * size of the array "drops": DROPS_WAITING passwords whose sessions may
 * continue for a while, and as many whose sessions must end now
 */
#define DROPS_MAX (2 * DROPS_WAITING)

/*
 * A revoked password. The sessions that it authenticated end at a fixed time,
 * unless the password is accepted again before that.
 */
struct drop {
	uint32_t serial; /* serial of the password, or 0 if the entry is free */
	uint64_t at;
	uint8_t mark[crypto_shorthash_BYTES]; /* hash of the password */
};

/* Indexes of the arrays "password" and "serial". */
enum {
	PRIMARY,
	SECONDARY
};

struct keyring {
	struct password_source source;
	struct stat
	    first_directory; /* of the source, when the daemon started */
	/* the password's source is read-only, so rotate only in memory */
	bool in_memory;
	/* the rotation began when the daemon started with a new password */
	bool from_start;
	enum ctl_rotation_step step;
	/*
	 * the password to dial with, and a second one that peers may also use;
	 * each is NULL if there is none
	 */
	struct password *password[2];
	uint32_t serial[2];
	struct drop drops[DROPS_MAX];
};

/* What the password files show: the step of the rotation, and the passwords. */
struct found {
	enum ctl_rotation_step step;
	const struct password *first;
	const struct password *second; /* NULL if there is none */
};

uint32_t keyring_assign_serial(
    struct keyring *keyring, const struct password *password);
bool keyring_is_read_only(const struct keyring *keyring);
struct found keyring_files_state(const struct password_files *files);
void keyring_revoke(struct keyring *keyring, size_t index, uint64_t now);
void keyring_give_up_old(struct keyring *keyring, uint64_t now);
bool keyring_set_second(struct keyring *keyring,
    const struct password *password, struct reason *why);

static inline bool
fail(struct reason *why, enum cause cause, const char *path)
{
	reason_set_detail(why, cause, DETAIL("%.300s", path));
	return false;
}

static inline void
swap_slots(struct keyring *keyring)
{
	struct password *password = keyring->password[PRIMARY];
	uint32_t serial = keyring->serial[PRIMARY];

	keyring->password[PRIMARY] = keyring->password[SECONDARY];
	keyring->serial[PRIMARY] = keyring->serial[SECONDARY];
	keyring->password[SECONDARY] = password;
	keyring->serial[SECONDARY] = serial;
}

#endif
