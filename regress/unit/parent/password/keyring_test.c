/* The steps of a password rotation, with a crash at every file operation. */
#include "regress/lib/test.h"
#include "regress/unit/parent/password/keyring_fixture.h"

static void set_read_only(const char *, bool);
static void mount_read_only(const char *);

TEST(each_step_survives_restart)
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
TEST(trailing_newline_is_kept)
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

TEST(steps_in_wrong_order_are_refused)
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

TEST(crash_at_any_point_loses_no_password)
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
TEST(torn_write_is_harmless)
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
TEST(inconsistent_files_are_ignored)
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
TEST(two_daemons_share_a_file)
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
TEST(only_file_lock_counts)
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
TEST(daemons_use_files_in_turn)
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

TEST(symlinked_file_rotates_in_memory)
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
TEST(old_password_can_be_taken_back)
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

TEST_WITH(read_only_directory_delays_finish, "require.user", "root")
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
TEST_WITH(rotation_survives_read_only_periods, "require.user", "root")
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

TEST_WITH(read_only_file_rotates_in_memory, "require.user", "root")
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
TEST_WITH(immutable_file_rotates_in_memory, "require.user", "root")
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

TEST(rotation_of_credential_cannot_be_finished)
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

TEST(environment_password_cannot_rotate)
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

/*
 * If another program has already created the temporary file, the password is
 * not written to that file, because the other program may have it open and
 * could read the password.
 */
TEST(foreign_temporary_file_gets_no_password)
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

TEST(description_follows_steps)
{
	struct ctl_rotation row;
	struct keyring *keyring;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	keyring_describe(keyring, 0, &row);
	ATF_CHECK_EQ(CTL_ROTATION_BEFORE, row.step);
	ATF_CHECK_STREQ(keyring_source(keyring)->path, row.source);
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

/* Before each step, somebody writes a third password to the file. */
TEST(no_step_overwrites_a_foreign_password)
{
	struct keyring *keyring;
	struct reason why;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	write_file("password", THIRD);
	ATF_CHECK(!stage(keyring, NEW, &why));
	ATF_CHECK_EQ(CAUSE_PASSWORD_NOT_USED, why.cause);
	check_files(THIRD, NULL, NULL);

	write_file("password", OLD);
	require_stage(keyring, NEW);
	write_file("password", THIRD);
	ATF_CHECK(!keyring_commit(keyring, &why));
	ATF_CHECK_EQ(CAUSE_PASSWORD_NEITHER, why.cause);
	check_files(THIRD, NEW, NULL);

	write_file("password", OLD);
	require_commit(keyring);
	write_file("password", THIRD);
	ATF_CHECK(!keyring_abort(keyring, 0, &why));
	ATF_CHECK_EQ(CAUSE_PASSWORD_NEITHER, why.cause);
	ATF_CHECK(!keyring_finish(keyring, 0, &why));
	ATF_CHECK_EQ(CAUSE_PASSWORD_NOT_NEW, why.cause);
	check_files(THIRD, NULL, OLD);
	check_state(keyring, CTL_ROTATION_COMMITTED, NEW, OLD);
	keyring_free(keyring);
}

TEST(rotation_is_not_resumed_if_the_file_changed_at_the_start)
{
	const struct password_source from = {
	    .origin = PASSWORD_FILE, .path = "./password"};
	struct keyring *keyring;

	write_file("password", THIRD);
	write_file("password.next", NEW);
	ATF_REQUIRE((keyring = keyring_new(&from, password_from(OLD))) != NULL);
	check_state(keyring, CTL_ROTATION_BEFORE, OLD, NULL);
	keyring_free(keyring);
}

TEST(copy_has_both_passwords_of_its_own)
{
	struct keyring *keyring, *copy;
	struct reason why;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	require_stage(keyring, NEW);
	ATF_REQUIRE((copy = keyring_copy(keyring, &why)) != NULL);
	keyring_free(keyring);
	check_state(copy, CTL_ROTATION_STAGED, OLD, NEW);
	keyring_free(copy);
}
