/* What a reload makes of a password file that has changed. */
#include "regress/lib/test.h"
#include "regress/unit/parent/password/keyring_fixture.h"

TEST(reload_follows_rotation_of_shared_file)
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
	ATF_CHECK(keyring_next_expiry(b) == KEYRING_GRACE);
	keyring_free(a);
	keyring_free(b);
}

TEST(reload_switches_password_immediately)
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
	ATF_CHECK_EQ(KEYRING_GRACE, keyring_next_expiry(keyring));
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
TEST(reload_commits_staged_password_in_file)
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
TEST(overwritten_file_fails_reload_with_advice)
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

TEST(changed_file_rotates_by_itself)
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
	ATF_CHECK(keyring_next_expiry(keyring) == KEYRING_NEVER);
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

TEST(revoked_password_expires_after_grace)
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
	ATF_CHECK(keyring_next_expiry(keyring) == KEYRING_NEVER);
	ATF_CHECK(keyring_finish(keyring, 5000, &why));
	ATF_CHECK_EQ(5000 + KEYRING_GRACE, keyring_next_expiry(keyring));
	keyring_describe(keyring, 5000, &row);
	ATF_CHECK_EQ(600, row.expires);
	ATF_CHECK_EQ(0, keyring_expire(keyring, 4999 + KEYRING_GRACE));
	ATF_CHECK_EQ(old, keyring_expire(keyring, 5000 + KEYRING_GRACE));
	ATF_CHECK_EQ(0, keyring_expire(keyring, 5000 + KEYRING_GRACE));
	ATF_CHECK(keyring_next_expiry(keyring) == KEYRING_NEVER);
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
TEST(restored_password_keeps_its_serial)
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
	ATF_CHECK(keyring_next_expiry(keyring) == KEYRING_NEVER);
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
TEST(each_revoked_password_expires_once)
{
	char text[16];
	uint32_t serial, given_up = 0, rx_count[32] = {0};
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
			rx_count[n++] = serial;
	}
	ATF_CHECK(n > 0 && n < 20);
	while ((serial = keyring_expire(keyring, KEYRING_GRACE)) != 0)
		rx_count[n++] = serial;
	ATF_CHECK_EQ(20, n);
	for (size_t i = 0; i < n; i++)
		given_up -= rx_count[i];
	ATF_CHECK_EQ(0, given_up);
	keyring_free(keyring);
}

/*
 * A failed reload changes neither the password nor the place from which it is
 * read.
 */
TEST(failed_reload_keeps_password_and_source)
{
	struct password_source from = {
	    .origin = PASSWORD_FILE, .path = "elsewhere"};
	struct password *password = password_from(NEW);
	struct reason why;
	struct keyring *keyring;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	write_file("elsewhere", NEW);
	write_file("elsewhere.next", "");
	ATF_CHECK(!keyring_reload(keyring, &from, password, false, 0, &why));
	ATF_CHECK(strstr(keyring_source(keyring)->path, "elsewhere") == NULL);
	check_state(keyring, CTL_ROTATION_BEFORE, OLD, NULL);
	require_stage(keyring, THIRD);
	check_files(OLD, THIRD, NULL);
	password_free(password);
	keyring_free(keyring);
}

/*
 * The daemon stops during a rotation, and the operator copies a third password
 * over the file. An evicted host may know both passwords of that rotation.
 */
TEST(third_password_ends_rotation)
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

/* Returns true if the files show that another daemon has finished. */
static bool
finds_finished(struct keyring *keyring)
{
	struct reason why;
	struct keyring *next = keyring_copy(keyring, &why);
	bool finished;

	ATF_REQUIRE(next != NULL && reload(next, false, &why));
	ATF_CHECK_EQ(CTL_ROTATION_BEFORE, keyring_step(next));
	finished = keyring_found_finished(keyring, next);
	keyring_free(next);
	return finished;
}

TEST(finish_by_another_daemon_differs_from_its_abort)
{
	struct keyring *keyring;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	require_stage(keyring, NEW);
	ATF_REQUIRE_EQ(0, unlink("password.next"));
	ATF_CHECK(!finds_finished(keyring));
	write_file("password", NEW);
	ATF_CHECK(finds_finished(keyring));
	keyring_free(keyring);
}

TEST(rotation_of_other_passwords_is_not_adopted_during_ours)
{
	struct reason why;
	struct keyring *keyring, *other;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	require_stage(keyring, NEW);
	write_file("password", THIRD);
	ATF_REQUIRE_EQ(0, unlink("password.next"));
	other = start(PASSWORD_FILE);
	require_stage(other, "a fourth one");
	keyring_free(other);
	ATF_CHECK(!reload(keyring, false, &why));
	check_state(keyring, CTL_ROTATION_STAGED, OLD, NEW);
	keyring_free(keyring);
}

TEST(rotation_in_memory_may_finish_once_the_source_has_the_password)
{
	struct keyring *keyring;

	write_file("target", OLD);
	ATF_REQUIRE_EQ(0, symlink("target", "password"));
	keyring = start(PASSWORD_FILE);
	require_stage(keyring, NEW);
	require_commit(keyring);
	ATF_CHECK(!keyring_may_finish(keyring));
	write_file("target", NEW);
	ATF_CHECK(keyring_may_finish(keyring));
	keyring_free(keyring);
}

TEST(fifth_revocation_ends_the_sessions_of_the_first)
{
	static const char *const texts[] = {"b", "c", "d", "e", "f"};
	struct keyring *keyring;
	struct reason why;
	uint32_t first;

	write_file("password", OLD);
	keyring = start(PASSWORD_FILE);
	first = keyring_slot(keyring, 0).serial;
	for (uint64_t i = 0; i < 5; i++) {
		struct password *password = password_from(texts[i]);
		const struct password_source from = *keyring_source(keyring);

		ATF_CHECK_EQ(0, keyring_expire(keyring, i));
		write_file("password", texts[i]);
		ATF_CHECK(
		    keyring_reload(keyring, &from, password, false, i, &why));
		password_free(password);
	}
	ATF_CHECK_EQ(first, keyring_expire(keyring, 5));
	ATF_CHECK_EQ(0, keyring_expire(keyring, 5));
	keyring_free(keyring);
}
