/*
 * The password of the mesh. It comes from the first of these sources that has
 * one: -o password-file, WEAVE_PASSWORD, $CREDENTIALS_DIRECTORY/password,
 * password-file of the configuration, /etc/weaved/password.
 */
#ifndef PARENT_PASSWORD_PASSWORD_H
#define PARENT_PASSWORD_PASSWORD_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/cause.h"
#include "weaved/parent/conf/conf.h"

#define PASSWORD_PATH "/etc/weaved/password"
#define PASSWORD_MAX 1024
/* fits two paths, because a warning names the file twice */

/* A password, in locked memory. */
struct password {
	size_t len; /* length of the password, bytes, 1 to PASSWORD_MAX */
	/* longer than PASSWORD_MAX, to notice a password that is too long */
	char bytes[PASSWORD_MAX + 2];
	/* Weave Net's routers use this password with a newline at its end */
	bool newline;
};

enum password_origin {
	PASSWORD_NONE,
	PASSWORD_FILE,
	/* systemd's copy of a password file, made when the service starts */
	PASSWORD_CREDENTIAL,
	PASSWORD_ENVIRONMENT
};

/* one password to dial with, and another one that is also accepted */
#define PASSWORD_SLOTS 2

/* A password that is accepted. Its serial identifies it within this process. */
struct password_slot {
	/* NULL if there is no password; the serial is then 0 */
	const struct password *password;
	uint32_t serial;
};

/* Where a password comes from. */
struct password_source {
	enum password_origin origin;
	/* path of the file, or name of the environment variable */
	char path[PATH_MAX];
};

/*
 * Copies WEAVE_PASSWORD for password_load(), then wipes it and removes it from
 * the environment. Must be called once, before anything else.
 */
void password_init(void);
/*
 * Reads the password, and writes to *source where it came from. If there is no
 * password, returns NULL with an empty error. If the password cannot be used,
 * returns NULL with the reason in error. password_free() wipes the password.
 */
struct password *password_load(const struct conf *conf,
    struct password_source *source, char error[CONF_ERROR_MAX]);
/*
 * Reads the password from a file. If the file has no usable password, returns
 * NULL with the reason in error.
 */
struct password *password_read(const char *path, char error[CONF_ERROR_MAX]);
/*
 * password_new() returns an empty password, the others a copy. All return NULL
 * if there is no memory. "len" must be at most PASSWORD_MAX.
 */
struct password *password_new(void);
struct password *password_copy(const struct password *password);
struct password *password_of(const void *bytes, size_t len);
/* Returns 256 random bits as 43 characters, or NULL if there is no memory. */
struct password *password_generate(void);
void password_free(struct password *password);
/*
 * Returns true if there is a password, even if it is not used because of
 * "encryption: none". Does not read the password.
 */
bool password_exists(const struct conf *conf);
bool password_equal(const struct password *a, const struct password *b);
/*
 * Returns true and sets *warning if the password has a byte that is not
 * printable ASCII, a blank at one end, or the name of the variable.
 */
bool password_warn_of_stray_text(const struct password *password,
    const struct password_source *source, struct reason *warning);
/* Returns a rough upper estimate of the password's strength, in bits. */
unsigned int password_bits(const struct password *password);

#endif
