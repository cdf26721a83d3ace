/*
 * A keyring with its files. fsync(2), renameat(2) and unlinkat(2) are replaced
 * by functions that can end the process before or after the real call.
 */
#ifndef UNIT_PARENT_PASSWORD_KEYRING_FIXTURE_H
#define UNIT_PARENT_PASSWORD_KEYRING_FIXTURE_H

#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <atf-c.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <sched.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "weaved/parent/password/password_files.h"
#include "weaved/parent/password/keyring.h"

#define CRASHED 42
#define OLD "the old one"
#define NEW "the new one"
#define THIRD "a third one"

/* number of operations until the crash, or 0 if there is no crash */
static unsigned crash_at;

static void crash_point(void);
static void write_file(const char *, const char *);
static bool file_has(const char *, const char *);
static bool exists(const char *);
static struct password *password_from(const char *);
static bool has(const struct keyring *, size_t, const char *);
static struct keyring *start(enum password_origin);
static struct keyring *restart(struct keyring *);
static bool stage(struct keyring *, const char *, struct reason *);
static void require_stage(struct keyring *, const char *);
static void require_commit(struct keyring *);
static void require_finish(struct keyring *);
static void require_abort(struct keyring *);
static void check_state(
    const struct keyring *, enum ctl_rotation_step, const char *, const char *);
static void check_files(const char *, const char *, const char *);
static bool reload(struct keyring *, bool, struct reason *);

static void
crash_point(void)
{
	if (crash_at > 0 && --crash_at == 0)
		_exit(CRASHED);
}

int
fsync(int fd)
{
	int result;

	crash_point();
	result = (int)syscall(SYS_fsync, fd);
	crash_point();
	return result;
}

int
renameat(int from, const char *old, int to, const char *new)
{
	int result;

	crash_point();
	result = (int)syscall(SYS_renameat2, from, old, to, new, 0);
	crash_point();
	return result;
}

int
unlinkat(int fd, const char *path, int flags)
{
	int result;

	crash_point();
	result = (int)syscall(SYS_unlinkat, fd, path, flags);
	crash_point();
	return result;
}

static void
write_file(const char *name, const char *text)
{
	int fd = open(name, O_WRONLY | O_CREAT | O_TRUNC, 0600);

	ATF_REQUIRE(fd != -1);
	ATF_REQUIRE(write(fd, text, strlen(text)) == (ssize_t)strlen(text));
	close(fd);
}

static bool
exists(const char *name)
{
	return access(name, F_OK) == 0;
}

/*
 * Returns true if the file has exactly this text and only its owner may read
 * it. If text is NULL, returns true if the file is missing.
 */
static bool
file_has(const char *name, const char *text)
{
	char error[CONF_ERROR_MAX];
	struct password *password, *want;
	struct stat st;
	bool same;

	if (text == NULL || !exists(name))
		return text == NULL && !exists(name);
	ATF_CHECK(stat(name, &st) == 0 && (st.st_mode & 0777) == 0600);
	password = password_read(name, error);
	want = password_from(text);
	same = password_equal(password, want);
	password_free(password);
	password_free(want);
	return same;
}

static struct password *
password_from(const char *text)
{
	struct password *password;

	ATF_REQUIRE(sodium_init() >= 0);
	ATF_REQUIRE((password = password_new()) != NULL);
	password->len = strlen(text);
	memcpy(password->bytes, text, password->len);
	return password;
}

static bool
has(const struct keyring *keyring, size_t index, const char *text)
{
	struct password_slot slot = keyring_slot(keyring, index);
	struct password *want;
	bool same;

	ATF_CHECK((slot.password == NULL) == (slot.serial == 0));
	if (text == NULL || slot.password == NULL)
		return text == NULL && slot.password == NULL;
	want = password_from(text);
	same = password_equal(slot.password, want);
	password_free(want);
	return same;
}

/*
 * Reads the password file and makes a struct keyring with that password, as
 * the daemon does when it starts.
 */
static struct keyring *
start(enum password_origin origin)
{
	struct password_source from = {.origin = origin};
	char error[CONF_ERROR_MAX];
	struct password *password;
	struct keyring *keyring;

	ATF_REQUIRE(sodium_init() >= 0);
	ATF_REQUIRE(realpath(".", from.path) != NULL);
	strlcat(from.path, "/password", sizeof(from.path));
	password = password_read(from.path, error);
	ATF_REQUIRE_MSG(password != NULL, "%s", error);
	ATF_REQUIRE((keyring = keyring_new(&from, password)) != NULL);
	return keyring;
}

static struct keyring *
restart(struct keyring *keyring)
{
	keyring_free(keyring);
	return start(PASSWORD_FILE);
}

static const char *
said(const struct reason *why)
{
	static char text[CAUSE_TEXT_MAX];

	return reason_text(why, text);
}

static bool
stage(struct keyring *keyring, const char *text, struct reason *why)
{
	struct password *password = password_from(text);
	bool done = keyring_stage(keyring, password, false, why);

	password_free(password);
	return done;
}

static void
require_stage(struct keyring *keyring, const char *text)
{
	struct reason why;

	ATF_REQUIRE_MSG(stage(keyring, text, &why), "%s", said(&why));
}

static void
require_commit(struct keyring *keyring)
{
	struct reason why;

	ATF_REQUIRE_MSG(keyring_commit(keyring, &why), "%s", said(&why));
}

static void
require_finish(struct keyring *keyring)
{
	struct reason why;

	ATF_REQUIRE_MSG(keyring_finish(keyring, 0, &why), "%s", said(&why));
}

static void
require_abort(struct keyring *keyring)
{
	struct reason why;

	ATF_REQUIRE_MSG(keyring_abort(keyring, 0, &why), "%s", said(&why));
}

static bool
reload(struct keyring *keyring, bool automatic, struct reason *why)
{
	struct password *password =
	    password_read(keyring_source(keyring)->path, why->detail);
	struct password_source from = *keyring_source(keyring);
	bool done;

	ATF_REQUIRE_MSG(password != NULL, "%s", why->detail);
	done = keyring_reload(keyring, &from, password, automatic, 0, why);
	password_free(password);
	return done;
}

static void
check_state(const struct keyring *keyring, enum ctl_rotation_step step,
    const char *first, const char *second)
{
	ATF_CHECK_EQ_MSG(step, keyring_step(keyring), "step %d in place of %d",
	    (int)keyring_step(keyring), (int)step);
	ATF_CHECK(has(keyring, 0, first));
	ATF_CHECK(has(keyring, 1, second));
}

static void
check_files(const char *now, const char *next, const char *prev)
{
	ATF_CHECK(file_has("password", now));
	ATF_CHECK(file_has("password.next", next));
	ATF_CHECK(file_has("password.prev", prev));
	ATF_CHECK(!exists("password.tmp"));
}

#endif
