/*
 * The steps of a password rotation, with a crash at every file operation. The
 * test replaces fsync(2), renameat(2) and unlinkat(2) by functions that can end
 * the process before or after the real call.
 */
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
static void set_read_only(const char *, bool);
static void mount_read_only(const char *);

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
	struct password_place place = {.origin = origin};
	char error[CONF_ERROR_MAX];
	struct password *password;
	struct keyring *keyring;

	ATF_REQUIRE(sodium_init() >= 0);
	ATF_REQUIRE(realpath(".", place.path) != NULL);
	strlcat(place.path, "/password", sizeof(place.path));
	password = password_read(place.path, error);
	ATF_REQUIRE_MSG(password != NULL, "%s", error);
	ATF_REQUIRE((keyring = keyring_new(&place, password)) != NULL);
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
	    password_read(keyring_place(keyring)->path, why->detail);
	struct password_place place = *keyring_place(keyring);
	bool done;

	ATF_REQUIRE_MSG(password != NULL, "%s", why->detail);
	done = keyring_reload(keyring, &place, password, automatic, 0, why);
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

ATF_TC_WITHOUT_HEAD(steps);
ATF_TC_BODY(steps, tc)
{
	struct keyring *keyring;

	write_file("password", OLD "\n");
	keyring = start(PASSWORD_FILE);
	check_state(keyring, CTL_ROTATION_BEFORE, OLD, NULL);
	require_stage(keyring, NEW);
	check_state(keyring, CTL_ROTATION_STAGED, OLD, NEW);
	check_files(OLD, NEW, NULL);
	require_stage(keyring, NEW);
	keyring = restart(keyring);
	check_state(keyring, CTL_ROTATION_STAGED, OLD, NEW);
	require_commit(keyring);
	require_commit(keyring);
	check_state(keyring, CTL_ROTATION_COMMITTED, NEW, OLD);
	check_files(NEW, NULL, OLD);
	keyring = restart(keyring);
	check_state(keyring, CTL_ROTATION_COMMITTED, NEW, OLD);
	require_abort(keyring);
	check_state(keyring, CTL_ROTATION_STAGED, OLD, NEW);
	check_files(OLD, NEW, NULL);
	require_commit(keyring);
	require_finish(keyring);
	check_state(keyring, CTL_ROTATION_BEFORE, NEW, NULL);
	check_files(NEW, NULL, NULL);
	require_stage(keyring, OLD);
	require_abort(keyring);
	check_state(keyring, CTL_ROTATION_BEFORE, NEW, NULL);
	check_files(NEW, NULL, NULL);
	keyring_free(keyring);
}

/* A newline at the end of a password is not lost. */
ATF_TC_WITHOUT_HEAD(newline);
ATF_TC_BODY(newline, tc)
{
	struct keyring *keyring;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	require_stage(keyring, "ends in a line\n");
	require_commit(keyring);
	keyring = restart(keyring);
	check_state(keyring, CTL_ROTATION_COMMITTED, "ends in a line\n", OLD);
	keyring_free(keyring);
}

ATF_TC_WITHOUT_HEAD(wrong_order);
ATF_TC_BODY(wrong_order, tc)
{
	struct reason why;
	struct keyring *keyring;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	ATF_CHECK(!keyring_commit(keyring, &why));
	ATF_CHECK_EQ(CAUSE_ROTATION_NOT_STAGED, why.cause);
	ATF_CHECK(!keyring_finish(keyring, 0, &why));
	ATF_CHECK_EQ(CAUSE_ROTATION_NO_FINISH, why.cause);
	ATF_CHECK(!keyring_abort(keyring, 0, &why));
	ATF_CHECK_EQ(CAUSE_ROTATION_NO_ABORT, why.cause);
	ATF_CHECK(!stage(keyring, OLD, &why));
	ATF_CHECK_EQ(CAUSE_PASSWORD_SAME, why.cause);
	check_files(OLD, NULL, NULL);
	require_stage(keyring, NEW);
	ATF_CHECK(!keyring_finish(keyring, 0, &why));
	ATF_CHECK_EQ(CAUSE_ROTATION_NOT_COMMITTED, why.cause);
	ATF_CHECK(!stage(keyring, THIRD, &why));
	ATF_CHECK_EQ(CAUSE_ROTATION_STAGED, why.cause);
	require_commit(keyring);
	ATF_CHECK(!stage(keyring, THIRD, &why));
	ATF_CHECK_EQ(CAUSE_ROTATION_UNFINISHED, why.cause);
	check_state(keyring, CTL_ROTATION_COMMITTED, NEW, OLD);
	check_files(NEW, NULL, OLD);
	keyring_free(keyring);
}

/*
 * Steps that the crash tests interrupt at every possible moment. Each time, the
 * step runs in a new process, which exits right before or after one of the
 * step's file operations.
 */
enum crash_step {
	CRASH_STAGE,
	CRASH_COMMIT,
	CRASH_UNDO,
	CRASH_UNSTAGE,
	CRASH_FINISH,
	CRASH_RELOAD,
	CRASH_STEPS
};

static const struct {
	enum ctl_rotation_step from, to;
	/* first and second password: [0] before the step, [1] after it */
	const char *first[2], *second[2];
} crash_steps[CRASH_STEPS] = {
    [CRASH_STAGE] = {CTL_ROTATION_BEFORE, CTL_ROTATION_STAGED, {OLD, OLD},
	{NULL, NEW}},
    [CRASH_COMMIT] = {CTL_ROTATION_STAGED, CTL_ROTATION_COMMITTED, {OLD, NEW},
	{NEW, OLD}},
    [CRASH_UNDO] = {CTL_ROTATION_COMMITTED, CTL_ROTATION_STAGED, {NEW, OLD},
	{OLD, NEW}},
    [CRASH_UNSTAGE] = {CTL_ROTATION_STAGED, CTL_ROTATION_BEFORE, {OLD, OLD},
	{NEW, NULL}},
    [CRASH_FINISH] = {CTL_ROTATION_COMMITTED, CTL_ROTATION_BEFORE, {NEW, NEW},
	{OLD, NULL}},
    [CRASH_RELOAD] = {CTL_ROTATION_BEFORE, CTL_ROTATION_COMMITTED, {NEW, NEW},
	{NULL, OLD}},
};

static void
crash_prepare(enum crash_step step)
{
	struct keyring *keyring;

	unlink("password.next");
	unlink("password.prev");
	write_file("password", OLD "\n");
	keyring = start(PASSWORD_FILE);
	if (crash_steps[step].from >= CTL_ROTATION_STAGED)
		require_stage(keyring, NEW);
	if (crash_steps[step].from == CTL_ROTATION_COMMITTED)
		require_commit(keyring);
	keyring_free(keyring);
}

static bool
crash_do(struct keyring *keyring, enum crash_step step, struct reason *why)
{
	switch (step) {
	case CRASH_STAGE:
		return stage(keyring, NEW, why);
	case CRASH_COMMIT:
		return keyring_commit(keyring, why);
	case CRASH_FINISH:
		return keyring_finish(keyring, 0, why);
	case CRASH_RELOAD:
		return reload(keyring, true, why);
	default:
		return keyring_abort(keyring, 0, why);
	}
}

/*
 * Runs the step in a child process, which crashes at the operation with the
 * number "at". Returns false if the step ended before that operation.
 */
static bool
crash_run(enum crash_step step, unsigned at)
{
	struct reason why;
	struct keyring *keyring = start(PASSWORD_FILE);
	int status;
	pid_t pid;

	if (step == CRASH_RELOAD)
		write_file("password", NEW "\n");
	ATF_REQUIRE((pid = fork()) != -1);
	if (pid == 0) {
		crash_at = at;
		_exit(crash_do(keyring, step, &why) ? 0 : 1);
	}
	ATF_REQUIRE(waitpid(pid, &status, 0) == pid && WIFEXITED(status));
	ATF_REQUIRE(WEXITSTATUS(status) == 0 || WEXITSTATUS(status) == CRASHED);
	keyring_free(keyring);
	return WEXITSTATUS(status) == CRASHED;
}

/*
 * After a crash, the files must be as before the step or as after it, and the
 * rotation can then be completed or undone.
 */
static void
crash_check(enum crash_step step, bool forward)
{
	struct keyring *keyring = start(PASSWORD_FILE);
	bool after = keyring_step(keyring) == crash_steps[step].to;

	check_state(keyring,
	    after ? crash_steps[step].to : crash_steps[step].from,
	    crash_steps[step].first[after], crash_steps[step].second[after]);
	ATF_CHECK(!exists("password.tmp"));
	ATF_CHECK(!exists("password.next") || !exists("password.prev"));
	if (forward && keyring_step(keyring) == CTL_ROTATION_BEFORE &&
	    has(keyring, 0, OLD))
		require_stage(keyring, NEW);
	if (forward && keyring_step(keyring) != CTL_ROTATION_BEFORE) {
		require_commit(keyring);
		require_finish(keyring);
	}
	while (!forward && keyring_step(keyring) != CTL_ROTATION_BEFORE)
		require_abort(keyring);
	check_files(forward || (step == CRASH_FINISH && after) ||
		    (step == CRASH_RELOAD && !after)
		? NEW
		: OLD,
	    NULL, NULL);
	keyring_free(keyring);
}

ATF_TC_WITHOUT_HEAD(crashes);
ATF_TC_BODY(crashes, tc)
{
	unsigned at, total = 0;

	for (enum crash_step step = 0; step < CRASH_STEPS; step++) {
		for (int forward = 0; forward < 2; forward++) {
			for (at = 1;; at++) {
				crash_prepare(step);
				if (!crash_run(step, at))
					break;
				crash_check(step, forward);
			}
			/*
			 * There must have been at least two crashes: one before
			 * an operation and one after it.
			 */
			ATF_CHECK(at > 2);
			crash_check(step, forward);
			total += at - 1;
		}
	}
	printf("%u crashes\n", total);
}

/* An incomplete write affects only the temporary file, which nobody reads. */
ATF_TC_WITHOUT_HEAD(torn);
ATF_TC_BODY(torn, tc)
{
	struct keyring *keyring;

	write_file("password", OLD);
	write_file("password.tmp", "the n");
	keyring = start(PASSWORD_FILE);
	check_state(keyring, CTL_ROTATION_BEFORE, OLD, NULL);
	check_files(OLD, NULL, NULL);
	keyring_free(keyring);
}

/* If the files match no step of a rotation, only the password file is used. */
ATF_TC_WITHOUT_HEAD(nonsense);
ATF_TC_BODY(nonsense, tc)
{
	struct reason why;
	struct keyring *keyring;

	write_file("password", OLD);
	write_file("password.next", NEW);
	write_file("password.prev", THIRD);
	keyring = start(PASSWORD_FILE);
	check_state(keyring, CTL_ROTATION_BEFORE, OLD, NULL);
	ATF_CHECK(!stage(keyring, NEW, &why));
	ATF_CHECK_EQ(CAUSE_PREV_LEFT, why.cause);
	unlink("password.prev");
	ATF_CHECK(!stage(keyring, THIRD, &why));
	ATF_CHECK_EQ(CAUSE_NEXT_OTHER, why.cause);
	require_stage(keyring, NEW);
	ATF_REQUIRE(chmod("password.next", 0644) == 0);
	ATF_CHECK(!keyring_commit(keyring, &why));
	ATF_CHECK_EQ(CAUSE_ROTATION, why.cause);
	check_state(keyring, CTL_ROTATION_STAGED, OLD, NEW);
	/* The daemon starts although the files fit no possible state. */
	keyring = restart(keyring);
	check_state(keyring, CTL_ROTATION_BEFORE, OLD, NULL);
	keyring_free(keyring);
}

/*
 * Two daemons share a password file. The operator does the same steps on both,
 * one after the other.
 */
ATF_TC_WITHOUT_HEAD(shared);
ATF_TC_BODY(shared, tc)
{
	struct reason why;
	struct keyring *a, *b;

	write_file("password", OLD);
	a = start(PASSWORD_FILE);
	b = start(PASSWORD_FILE);
	require_stage(a, NEW);
	ATF_CHECK(!stage(b, THIRD, &why));
	require_stage(b, NEW);
	require_commit(a);
	ATF_CHECK(!keyring_abort(b, 0, &why));
	ATF_CHECK_EQ(CAUSE_ROTATION_COMMITTED, why.cause);
	require_commit(b);
	check_files(NEW, NULL, OLD);
	require_abort(b);
	require_abort(a);
	check_files(OLD, NEW, NULL);
	require_commit(b);
	require_finish(b);
	require_commit(a);
	check_files(NEW, NULL, NULL);
	ATF_CHECK(!keyring_abort(a, 0, &why));
	ATF_CHECK_EQ(CAUSE_PREV_GONE, why.cause);
	require_finish(a);
	check_state(a, CTL_ROTATION_BEFORE, NEW, NULL);
	check_state(b, CTL_ROTATION_BEFORE, NEW, NULL);
	check_files(NEW, NULL, NULL);
	keyring_free(a);
	keyring_free(b);
}

/*
 * Other users can lock the directory but not the password file. So the daemon
 * respects only a lock on the file.
 */
ATF_TC_WITHOUT_HEAD(locked);
ATF_TC_BODY(locked, tc)
{
	struct reason why;
	struct keyring *keyring;
	int fd;

	write_file("password", OLD);
	ATF_REQUIRE((fd = open(".", O_RDONLY)) != -1);
	ATF_REQUIRE(flock(fd, LOCK_EX) == 0);
	keyring = start(PASSWORD_FILE);
	require_stage(keyring, NEW);
	keyring = restart(keyring);
	check_state(keyring, CTL_ROTATION_STAGED, OLD, NEW);
	close(fd);
	ATF_REQUIRE((fd = open("password", O_RDONLY)) != -1);
	ATF_REQUIRE(flock(fd, LOCK_EX) == 0);
	ATF_CHECK(!keyring_commit(keyring, &why));
	ATF_CHECK_EQ(CAUSE_PASSWORD_LOCKED, why.cause);
	close(fd);
	require_commit(keyring);
	keyring_free(keyring);
}

/*
 * Loads the rotation's state 300 times, each time as a daemon does when it
 * starts. Returns true if the state was right each time.
 */
static bool
start_often(void)
{
	bool same = true;

	for (int i = 0; i < 300; i++) {
		struct keyring *keyring = start(PASSWORD_FILE);

		same = same && keyring_step(keyring) == CTL_ROTATION_STAGED;
		keyring_free(keyring);
	}
	return same;
}

/*
 * Daemons that start or reload at the same time use the password files one
 * after the other.
 */
ATF_TC_WITHOUT_HEAD(at_once);
ATF_TC_BODY(at_once, tc)
{
	int status;
	pid_t pid;

	write_file("password", OLD);
	write_file("password.next", NEW);
	if ((pid = fork()) == 0)
		_exit(start_often() ? 0 : 1);
	ATF_CHECK(start_often());
	ATF_REQUIRE(waitpid(pid, &status, 0) == pid);
	ATF_CHECK_EQ(0, status);
}

ATF_TC_WITHOUT_HEAD(shared_reload);
ATF_TC_BODY(shared_reload, tc)
{
	struct reason why;
	uint32_t serial;
	struct keyring *a, *b;

	write_file("password", OLD);
	a = start(PASSWORD_FILE);
	b = start(PASSWORD_FILE);
	serial = keyring_slot(b, 0).serial;
	require_stage(a, NEW);
	ATF_CHECK(reload(b, false, &why));
	check_state(b, CTL_ROTATION_STAGED, OLD, NEW);
	ATF_CHECK_EQ(serial, keyring_slot(b, 0).serial);
	require_commit(a);
	ATF_CHECK(reload(b, true, &why));
	check_state(b, CTL_ROTATION_COMMITTED, NEW, OLD);
	ATF_CHECK_EQ(serial, keyring_slot(b, 1).serial);
	require_finish(a);
	ATF_CHECK(reload(b, true, &why));
	check_state(b, CTL_ROTATION_BEFORE, NEW, NULL);
	ATF_CHECK(keyring_next(b) == KEYRING_GRACE);
	keyring_free(a);
	keyring_free(b);
}

ATF_TC_WITHOUT_HEAD(held);
ATF_TC_BODY(held, tc)
{
	struct reason why;
	struct keyring *keyring;
	struct password *password;

	write_file("target", OLD);
	ATF_REQUIRE(symlink("target", "password") == 0);
	keyring = start(PASSWORD_FILE);
	password = password_from(NEW);
	ATF_CHECK(!keyring_stage(keyring, password, true, &why));
	ATF_CHECK_EQ(CAUSE_PASSWORD_GENERATED, why.cause);
	password_free(password);
	require_stage(keyring, NEW);
	require_commit(keyring);
	ATF_CHECK(!keyring_finish(keyring, 0, &why));
	ATF_CHECK_EQ(CAUSE_PASSWORD_OLD, why.cause);
	check_state(keyring, CTL_ROTATION_COMMITTED, NEW, OLD);
	check_files(OLD, NULL, NULL);
	/*
	 * A reload does not undo the commit, although the file still has the
	 * old password.
	 */
	ATF_CHECK(reload(keyring, true, &why));
	check_state(keyring, CTL_ROTATION_COMMITTED, NEW, OLD);
	write_file("target", NEW);
	require_finish(keyring);
	check_state(keyring, CTL_ROTATION_BEFORE, NEW, NULL);
	require_stage(keyring, THIRD);
	write_file("target", THIRD);
	ATF_CHECK(reload(keyring, false, &why));
	check_state(keyring, CTL_ROTATION_COMMITTED, THIRD, NEW);
	keyring_free(keyring);
}

/*
 * The daemon was started with a new password. Before all peers have it, the old
 * password is written back to the password file. After a reload, the daemon
 * dials with the old password again.
 */
ATF_TC_WITHOUT_HEAD(taken_back);
ATF_TC_BODY(taken_back, tc)
{
	struct password *old = password_from(OLD);
	struct reason why;

	for (int automatic = 0; automatic < 2; automatic++) {
		struct keyring *keyring;

		write_file("password", NEW);
		keyring = start(PASSWORD_FILE);
		ATF_REQUIRE(keyring_accept_old(keyring, old));
		ATF_CHECK(reload(keyring, automatic, &why));
		check_state(keyring, CTL_ROTATION_COMMITTED, NEW, OLD);
		write_file("password", OLD);
		ATF_CHECK(reload(keyring, automatic, &why));
		if (automatic)
			check_state(keyring, CTL_ROTATION_COMMITTED, OLD, NEW);
		else
			check_state(keyring, CTL_ROTATION_BEFORE, OLD, NULL);
		keyring_free(keyring);
	}
	password_free(old);
}

static void
set_read_only(const char *name, bool read_only)
{
	unsigned long flags = MS_BIND | MS_REMOUNT;
	char path[PATH_MAX];

	if (read_only)
		flags |= MS_RDONLY;
	ATF_REQUIRE(realpath(name, path) != NULL);
	ATF_REQUIRE(mount(NULL, path, NULL, flags, NULL) == 0);
}

/*
 * Makes the directory read-only by mounting it on itself. The tested code uses
 * absolute paths, which lead to this mount. The test's own relative paths still
 * lead to the writable directory below the mount.
 */
static void
mount_read_only(const char *name)
{
	char path[PATH_MAX];

	ATF_REQUIRE(realpath(name, path) != NULL);
	ATF_REQUIRE(unshare(CLONE_NEWNS) == 0);
	ATF_REQUIRE(mount("", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	ATF_REQUIRE(mount(path, path, NULL, MS_BIND, NULL) == 0);
	set_read_only(name, true);
}

ATF_TC(read_only);
ATF_TC_HEAD(read_only, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(read_only, tc)
{
	struct reason why;
	struct keyring *keyring;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	mount_read_only(".");
	require_stage(keyring, NEW);
	require_commit(keyring);
	check_files(OLD, NULL, NULL);
	ATF_CHECK(!keyring_finish(keyring, 0, &why));
	/*
	 * The operator makes the directory writable and reloads the password.
	 * The password file still has the old password, but the daemon must
	 * keep the new one.
	 */
	set_read_only(".", false);
	ATF_CHECK_MSG(reload(keyring, false, &why), "%s", said(&why));
	check_state(keyring, CTL_ROTATION_COMMITTED, NEW, OLD);
	write_file("password", NEW);
	require_finish(keyring);
	keyring_free(keyring);
}

/* The state that the completed steps must have led to. */
struct expected {
	enum ctl_rotation_step step;
	const char *password[2];
};

static bool
do_step(struct keyring *keyring, unsigned which, const char *text,
    struct expected *after)
{
	const struct expected before = *after;
	struct reason why;

	switch (which) {
	case 0:
		*after = (struct expected){
		    CTL_ROTATION_STAGED, {before.password[0], text}};
		return stage(keyring, text, &why);
	case 1:
		*after = (struct expected){CTL_ROTATION_COMMITTED,
		    {before.password[before.step == CTL_ROTATION_STAGED],
			before.password[before.step != CTL_ROTATION_STAGED]}};
		return keyring_commit(keyring, &why);
	case 2:
		*after = (struct expected){
		    CTL_ROTATION_BEFORE, {before.password[0], NULL}};
		/*
		 * The operator writes the password file if the daemon cannot.
		 */
		if (before.step == CTL_ROTATION_COMMITTED)
			write_file("password", before.password[0]);
		return keyring_finish(keyring, 0, &why);
	default:
		*after = before.step == CTL_ROTATION_STAGED
		    ? (struct expected){CTL_ROTATION_BEFORE,
			  {before.password[0], NULL}}
		    : (struct expected){CTL_ROTATION_STAGED,
			  {before.password[1], before.password[0]}};
		return keyring_abort(keyring, 0, &why);
	}
}

/* Restarts the daemon. A state that was only in memory is lost. */
static struct keyring *
restart_at_times(struct keyring *keyring, struct expected *now)
{
	struct ctl_rotation row;

	keyring_describe(keyring, 0, &row);
	if (row.held)
		*now = (struct expected){CTL_ROTATION_BEFORE,
		    {now->password[now->step == CTL_ROTATION_COMMITTED], NULL}};
	return restart(keyring);
}

/*
 * The directory of the password file is read-only from time to time. No reload
 * undoes a step of a rotation. A restart undoes steps only if the new password
 * was held only in memory. Once the directory is writable again, the password
 * can be changed as usual.
 */
ATF_TC(read_only_at_times);
ATF_TC_HEAD(read_only_at_times, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(read_only_at_times, tc)
{
	static const char *const texts[] = {OLD, NEW, THIRD};
	struct expected now = {CTL_ROTATION_BEFORE, {OLD, NULL}}, after;
	struct reason why;
	struct keyring *keyring;
	bool read_only = true;

	write_file("password", OLD);
	mount_read_only(".");
	keyring = start(PASSWORD_FILE);
	srandom(1);
	for (int i = 0; i < 2000; i++) {
		unsigned which = (unsigned)random() % 7;

		after = now;
		if (which == 6)
			keyring = restart_at_times(keyring, &now);
		else if (which == 5)
			set_read_only(".", read_only = !read_only);
		else if (which == 4)
			ATF_CHECK_MSG(
			    reload(keyring, false, &why), "%s", said(&why));
		else if (do_step(keyring, which, texts[random() % 3], &after))
			now = after;
		check_state(
		    keyring, now.step, now.password[0], now.password[1]);
	}
	set_read_only(".", false);
	while (keyring_abort(keyring, 0, &why))
		;
	require_stage(keyring, "a last one");
	require_commit(keyring);
	write_file("password", "a last one");
	require_finish(keyring);
	keyring_free(keyring);
}

ATF_TC(mounted);
ATF_TC_HEAD(mounted, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(mounted, tc)
{
	struct reason why;
	struct keyring *keyring;

	write_file("password", OLD);
	mount_read_only("password");
	keyring = start(PASSWORD_FILE);
	ATF_CHECK_MSG(reload(keyring, false, &why), "%s", said(&why));
	require_stage(keyring, NEW);
	require_commit(keyring);
	check_files(OLD, NULL, NULL);
	keyring_free(keyring);
}

static void
set_immutable(const char *name, bool immutable)
{
	int flags, fd = open(name, O_RDONLY);

	ATF_REQUIRE(fd != -1);
	if (ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0) {
		flags = immutable ? flags | FS_IMMUTABLE_FL
				  : flags & ~FS_IMMUTABLE_FL;
		if (ioctl(fd, FS_IOC_SETFLAGS, &flags) == 0) {
			close(fd);
			return;
		}
	}
	atf_tc_skip("no immutable files here: %s", strerror(errno));
}

/*
 * The password file has the attribute immutable (chattr +i). A rotation still
 * works, and the new password is held only in memory.
 */
ATF_TC(immutable);
ATF_TC_HEAD(immutable, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(immutable, tc)
{
	struct reason why;
	struct keyring *keyring;
	bool reloaded, staged, committed;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	set_immutable("password", true);
	reloaded = reload(keyring, false, &why);
	staged = stage(keyring, NEW, &why);
	committed = staged && keyring_commit(keyring, &why);
	set_immutable("password", false);
	ATF_CHECK_MSG(reloaded && staged && committed, "%s", said(&why));
	check_files(OLD, NULL, NULL);
	keyring_free(keyring);
}

ATF_TC_WITHOUT_HEAD(credential);
ATF_TC_BODY(credential, tc)
{
	struct reason why;
	struct keyring *keyring;

	write_file("password", OLD);
	keyring = start(PASSWORD_CREDENTIAL);
	require_stage(keyring, NEW);
	require_commit(keyring);
	check_files(OLD, NULL, NULL);
	ATF_CHECK(!keyring_finish(keyring, 0, &why));
	ATF_CHECK_EQ(CAUSE_PASSWORD_CREDENTIAL, why.cause);
	keyring_free(keyring);
}

ATF_TC_WITHOUT_HEAD(environment);
ATF_TC_BODY(environment, tc)
{
	struct reason why;
	struct keyring *keyring;

	write_file("password", OLD);
	keyring = start(PASSWORD_ENVIRONMENT);
	ATF_CHECK(!stage(keyring, NEW, &why));
	ATF_CHECK_EQ(CAUSE_PASSWORD_ENVIRONMENT, why.cause);
	check_state(keyring, CTL_ROTATION_BEFORE, OLD, NULL);
	keyring_free(keyring);
}

ATF_TC_WITHOUT_HEAD(reload_at_once);
ATF_TC_BODY(reload_at_once, tc)
{
	struct reason why;
	struct keyring *keyring;
	uint32_t serial;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	serial = keyring_slot(keyring, 0).serial;
	write_file("password", NEW);
	ATF_CHECK_MSG(reload(keyring, false, &why), "%s", said(&why));
	check_state(keyring, CTL_ROTATION_BEFORE, NEW, NULL);
	/*
	 * Peers that have only the old password are disconnected KEYRING_GRACE
	 * ms after the reload.
	 */
	ATF_CHECK_EQ(KEYRING_GRACE, keyring_next(keyring));
	ATF_CHECK_EQ(serial, keyring_expire(keyring, KEYRING_GRACE));
	check_files(NEW, NULL, NULL);
	require_stage(keyring, OLD);
	write_file("password", THIRD);
	ATF_CHECK(!reload(keyring, false, &why));
	ATF_CHECK(!reload(keyring, true, &why));
	ATF_CHECK_EQ(CAUSE_PASSWORD_THIRD, why.cause);
	check_state(keyring, CTL_ROTATION_STAGED, NEW, OLD);
	keyring_free(keyring);
}

/*
 * If the operator writes the staged password to the file by hand, a reload
 * commits it. The old password is still accepted.
 */
ATF_TC_WITHOUT_HEAD(put_in_place);
ATF_TC_BODY(put_in_place, tc)
{
	struct reason why;
	struct keyring *keyring;

	for (int automatic = 0; automatic < 2; automatic++) {
		write_file("password", OLD);
		keyring = start(PASSWORD_FILE);
		require_stage(keyring, NEW);
		write_file("password", NEW);
		ATF_CHECK_MSG(
		    reload(keyring, automatic, &why), "%s", said(&why));
		check_state(keyring, CTL_ROTATION_COMMITTED, NEW, OLD);
		check_files(NEW, NULL, OLD);
		keyring = restart(keyring);
		check_state(keyring, CTL_ROTATION_COMMITTED, NEW, OLD);
		require_finish(keyring);
		keyring_free(keyring);
	}
}

/*
 * If the password file is overwritten during a rotation, a reload fails. The
 * advice in its error message works.
 */
ATF_TC_WITHOUT_HEAD(written_over);
ATF_TC_BODY(written_over, tc)
{
	struct reason why;
	struct keyring *keyring;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	require_stage(keyring, NEW);
	write_file("password", THIRD);
	ATF_CHECK(!reload(keyring, false, &why));
	ATF_CHECK_EQ(CAUSE_PASSWORD_THIRD, why.cause);
	require_abort(keyring);
	ATF_CHECK_MSG(reload(keyring, false, &why), "%s", said(&why));
	check_state(keyring, CTL_ROTATION_BEFORE, THIRD, NULL);
	require_stage(keyring, NEW);
	require_commit(keyring);
	write_file("password", OLD);
	ATF_CHECK(!reload(keyring, false, &why));
	ATF_CHECK_EQ(CAUSE_PASSWORD_THIRD_PREV, why.cause);
	ATF_REQUIRE(rename("password.prev", "password") == 0);
	ATF_CHECK_MSG(reload(keyring, false, &why), "%s", said(&why));
	check_state(keyring, CTL_ROTATION_BEFORE, THIRD, NULL);
	write_file("password", OLD);
	ATF_CHECK_MSG(reload(keyring, false, &why), "%s", said(&why));
	keyring_free(keyring);
}

ATF_TC_WITHOUT_HEAD(reload_automatic);
ATF_TC_BODY(reload_automatic, tc)
{
	struct reason why;
	struct keyring *keyring;
	uint32_t serial;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	serial = keyring_slot(keyring, 0).serial;
	write_file("password", NEW);
	ATF_CHECK_MSG(reload(keyring, true, &why), "%s", said(&why));
	check_state(keyring, CTL_ROTATION_COMMITTED, NEW, OLD);
	check_files(NEW, NULL, OLD);
	ATF_CHECK(keyring_next(keyring) == KEYRING_NEVER);
	keyring = restart(keyring);
	check_state(keyring, CTL_ROTATION_COMMITTED, NEW, OLD);
	serial = keyring_slot(keyring, 1).serial;
	/*
	 * The password file changes again before the first rotation is
	 * finished.
	 */
	write_file("password", THIRD);
	ATF_CHECK_MSG(reload(keyring, true, &why), "%s", said(&why));
	check_state(keyring, CTL_ROTATION_COMMITTED, THIRD, NEW);
	check_files(THIRD, NULL, NEW);
	ATF_CHECK_EQ(serial, keyring_expire(keyring, KEYRING_GRACE));
	keyring_free(keyring);
}

ATF_TC_WITHOUT_HEAD(grace);
ATF_TC_BODY(grace, tc)
{
	struct reason why;
	struct ctl_rotation row;
	struct keyring *keyring;
	uint32_t old, new;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	old = keyring_slot(keyring, 0).serial;
	require_stage(keyring, NEW);
	new = keyring_slot(keyring, 1).serial;
	ATF_CHECK(old != 0 && new != 0 && old != new);
	require_commit(keyring);
	ATF_CHECK_EQ(new, keyring_slot(keyring, 0).serial);
	ATF_CHECK_EQ(old, keyring_slot(keyring, 1).serial);
	ATF_CHECK(keyring_next(keyring) == KEYRING_NEVER);
	ATF_CHECK(keyring_finish(keyring, 5000, &why));
	ATF_CHECK_EQ(5000 + KEYRING_GRACE, keyring_next(keyring));
	keyring_describe(keyring, 5000, &row);
	ATF_CHECK_EQ(600, row.expires);
	ATF_CHECK_EQ(0, keyring_expire(keyring, 4999 + KEYRING_GRACE));
	ATF_CHECK_EQ(old, keyring_expire(keyring, 5000 + KEYRING_GRACE));
	ATF_CHECK_EQ(0, keyring_expire(keyring, 5000 + KEYRING_GRACE));
	ATF_CHECK(keyring_next(keyring) == KEYRING_NEVER);
	/*
	 * A password that was staged and then revoked also expires at the end
	 * of the grace period.
	 */
	require_stage(keyring, THIRD);
	new = keyring_slot(keyring, 1).serial;
	require_abort(keyring);
	ATF_CHECK_EQ(new, keyring_expire(keyring, KEYRING_GRACE));
	keyring_free(keyring);
}

/*
 * If a revoked password is set again within the grace period, for example to
 * correct a mistake, it keeps its serial. Sessions made with it continue.
 */
ATF_TC_WITHOUT_HEAD(comes_back);
ATF_TC_BODY(comes_back, tc)
{
	struct reason why;
	struct keyring *keyring;
	uint32_t old, new;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	old = keyring_slot(keyring, 0).serial;
	write_file("password", NEW);
	ATF_CHECK_MSG(reload(keyring, false, &why), "%s", said(&why));
	new = keyring_slot(keyring, 0).serial;
	write_file("password", OLD);
	ATF_CHECK_MSG(reload(keyring, false, &why), "%s", said(&why));
	ATF_CHECK_EQ(old, keyring_slot(keyring, 0).serial);
	require_stage(keyring, NEW);
	ATF_CHECK_EQ(new, keyring_slot(keyring, 1).serial);
	ATF_CHECK(keyring_next(keyring) == KEYRING_NEVER);
	require_abort(keyring);
	ATF_CHECK_EQ(new, keyring_expire(keyring, KEYRING_GRACE));
	require_stage(keyring, NEW);
	ATF_CHECK(new != keyring_slot(keyring, 1).serial);
	keyring_free(keyring);
}

/*
 * However many passwords are revoked within the grace period, each expires
 * exactly once.
 */
ATF_TC_WITHOUT_HEAD(many_drops);
ATF_TC_BODY(many_drops, tc)
{
	char text[16];
	uint32_t serial, given_up = 0, heard[32] = {0};
	struct keyring *keyring;
	size_t n = 0;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	for (size_t i = 1; i <= 20; i++) {
		snprintf(text, sizeof(text), "%zu", i);
		require_stage(keyring, text);
		require_commit(keyring);
		given_up += keyring_slot(keyring, 1).serial;
		require_finish(keyring);
		while ((serial = keyring_expire(keyring, 0)) != 0)
			heard[n++] = serial;
	}
	ATF_CHECK(n > 0 && n < 20);
	while ((serial = keyring_expire(keyring, KEYRING_GRACE)) != 0)
		heard[n++] = serial;
	ATF_CHECK_EQ(20, n);
	for (size_t i = 0; i < n; i++)
		given_up -= heard[i];
	ATF_CHECK_EQ(0, given_up);
	keyring_free(keyring);
}

/*
 * A failed reload changes neither the password nor the place from which it is
 * read.
 */
ATF_TC_WITHOUT_HEAD(moved_in_vain);
ATF_TC_BODY(moved_in_vain, tc)
{
	struct password_place place = {
	    .origin = PASSWORD_FILE, .path = "elsewhere"};
	struct password *password = password_from(NEW);
	struct reason why;
	struct keyring *keyring;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	write_file("elsewhere", NEW);
	write_file("elsewhere.next", "");
	ATF_CHECK(!keyring_reload(keyring, &place, password, false, 0, &why));
	ATF_CHECK(strstr(keyring_place(keyring)->path, "elsewhere") == NULL);
	check_state(keyring, CTL_ROTATION_BEFORE, OLD, NULL);
	require_stage(keyring, THIRD);
	check_files(OLD, THIRD, NULL);
	password_free(password);
	keyring_free(keyring);
}

/*
 * If another program has already created the temporary file, the password is
 * not written to that file, because the other program may have it open and
 * could read the password.
 */
ATF_TC_WITHOUT_HEAD(foreign_temporary);
ATF_TC_BODY(foreign_temporary, tc)
{
	struct keyring *keyring;
	char byte;
	int fd;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	require_stage(keyring, NEW);
	write_file("password.tmp", "");
	ATF_REQUIRE((fd = open("password.tmp", O_RDONLY)) != -1);
	require_commit(keyring);
	check_files(NEW, NULL, OLD);
	ATF_CHECK_EQ(0, read(fd, &byte, 1));
	close(fd);
	keyring_free(keyring);
}

ATF_TC_WITHOUT_HEAD(describe);
ATF_TC_BODY(describe, tc)
{
	struct ctl_rotation row;
	struct keyring *keyring;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	keyring_describe(keyring, 0, &row);
	ATF_CHECK_EQ(CTL_ROTATION_BEFORE, row.step);
	ATF_CHECK_STREQ(keyring_place(keyring)->path, row.source);
	ATF_CHECK_STREQ("", row.other);
	require_stage(keyring, NEW);
	keyring_describe(keyring, 0, &row);
	ATF_CHECK_EQ(CTL_ROTATION_STAGED, row.step);
	ATF_CHECK(strstr(row.other, "/password.next") != NULL);
	require_commit(keyring);
	keyring_describe(keyring, 0, &row);
	ATF_CHECK_EQ(CTL_ROTATION_COMMITTED, row.step);
	ATF_CHECK(strstr(row.other, "/password.prev") != NULL);
	keyring_free(keyring);
}

/*
 * The daemon stops during a rotation, and the operator copies a third password
 * over the file. An evicted host may know both passwords of that rotation.
 */
ATF_TC_WITHOUT_HEAD(replaced);
ATF_TC_BODY(replaced, tc)
{
	struct keyring *keyring;

	for (int committed = 0; committed < 2; committed++) {
		write_file("password", OLD);
		keyring = start(PASSWORD_FILE);
		require_stage(keyring, NEW);
		if (committed)
			require_commit(keyring);
		write_file("password", THIRD);
		keyring = restart(keyring);
		check_state(keyring, CTL_ROTATION_BEFORE, THIRD, NULL);
		check_files(THIRD, NULL, NULL);
		ATF_CHECK(!exists("password.pair"));
		keyring_free(keyring);
	}
	/* A damaged password.pair does not stop a rotation. */
	keyring = start(PASSWORD_FILE);
	require_stage(keyring, NEW);
	write_file("password.pair", "");
	keyring = restart(keyring);
	require_commit(keyring);
	require_finish(keyring);
	ATF_CHECK(!exists("password.pair"));
	keyring_free(keyring);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, steps);
	ATF_TP_ADD_TC(tp, newline);
	ATF_TP_ADD_TC(tp, wrong_order);
	ATF_TP_ADD_TC(tp, crashes);
	ATF_TP_ADD_TC(tp, torn);
	ATF_TP_ADD_TC(tp, nonsense);
	ATF_TP_ADD_TC(tp, shared);
	ATF_TP_ADD_TC(tp, locked);
	ATF_TP_ADD_TC(tp, at_once);
	ATF_TP_ADD_TC(tp, shared_reload);
	ATF_TP_ADD_TC(tp, held);
	ATF_TP_ADD_TC(tp, taken_back);
	ATF_TP_ADD_TC(tp, read_only);
	ATF_TP_ADD_TC(tp, read_only_at_times);
	ATF_TP_ADD_TC(tp, mounted);
	ATF_TP_ADD_TC(tp, immutable);
	ATF_TP_ADD_TC(tp, credential);
	ATF_TP_ADD_TC(tp, environment);
	ATF_TP_ADD_TC(tp, reload_at_once);
	ATF_TP_ADD_TC(tp, put_in_place);
	ATF_TP_ADD_TC(tp, written_over);
	ATF_TP_ADD_TC(tp, reload_automatic);
	ATF_TP_ADD_TC(tp, grace);
	ATF_TP_ADD_TC(tp, comes_back);
	ATF_TP_ADD_TC(tp, many_drops);
	ATF_TP_ADD_TC(tp, moved_in_vain);
	ATF_TP_ADD_TC(tp, foreign_temporary);
	ATF_TP_ADD_TC(tp, describe);
	ATF_TP_ADD_TC(tp, replaced);
	return atf_no_error();
}
