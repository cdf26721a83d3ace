/*
 * Tests the file with the passwords that this host has used. After a start, the
 * daemon chooses one of these old passwords, and accepts it in addition to the
 * configured one.
 */
#include <sys/mount.h>
#include <sys/stat.h>

#include <fcntl.h>
#include <sched.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "weaved/parent/password/previous.h"

#define SOCKET "run/weaved.sock"
#define FILE_PATH "run/weaved.sock.password"
#define HOUR UINT64_C(3600000)
#define NOW (100 * HOUR)

static struct password *password_from(const char *);
static struct prev_password_file *setup(void);
static void save(struct prev_password_file *);
static bool finds(struct prev_password_file *);
static const char *choose(
    const char *, uint64_t, const char *, uint64_t, const char *);

/* the secrets of two state directories */
static const uint8_t secret[MEMFILE_SECRET_LEN] = "ours",
		     another[MEMFILE_SECRET_LEN] = "theirs";

static struct password *
password_from(const char *text)
{
	struct password *password = password_new();

	ATF_REQUIRE(password != NULL);
	password->len = strlen(text);
	memcpy(password->bytes, text, password->len);
	return password;
}

/* Mounts a file system in memory, which disappears when this process ends. */
static struct prev_password_file *
setup(void)
{
	struct prev_password_file *previous;

	ATF_REQUIRE(sodium_init() != -1);
	ATF_REQUIRE(mkdir("run", 0755) == 0);
	ATF_REQUIRE(unshare(CLONE_NEWNS) == 0);
	ATF_REQUIRE(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	ATF_REQUIRE(mount("tmpfs", "run", "tmpfs", 0, NULL) == 0);
	previous = prev_password_new(SOCKET, secret, false);
	ATF_REQUIRE(previous != NULL);
	return previous;
}

static void
save(struct prev_password_file *previous)
{
	const struct prev_password_entry entries[PREV_PASSWORDS_MAX] = {
	    {password_from("the present one"), 0},
	    {password_from("the old one"), 7}};

	prev_password_save(previous, entries);
}

static bool
finds(struct prev_password_file *previous)
{
	struct prev_password_entry entries[PREV_PASSWORDS_MAX];

	prev_password_load(previous, entries);
	if (entries[0].password == NULL)
		return false;
	ATF_CHECK(password_equal(
	    entries[0].password, password_from("the present one")));
	ATF_CHECK(
	    password_equal(entries[1].password, password_from("the old one")));
	ATF_CHECK_EQ(0, entries[0].ends);
	ATF_CHECK_EQ(7, entries[1].ends);
	return true;
}

TEST_WITH(saved_password_is_encrypted_and_private, "require.user", "root")
{
	const struct prev_password_entry none[PREV_PASSWORDS_MAX] = {{NULL, 0}};
	struct prev_password_file *previous = setup(), *other;
	char bytes[8192];
	struct stat st;
	ssize_t len;
	int fd;

	ATF_CHECK(!finds(previous));
	save(previous);
	ATF_CHECK(finds(previous));
	ATF_REQUIRE(stat(FILE_PATH, &st) == 0);
	ATF_CHECK_EQ(0600, st.st_mode & 07777);
	fd = open(FILE_PATH, O_RDWR);
	len = read(fd, bytes, sizeof(bytes));
	ATF_REQUIRE(len > 0);
	ATF_CHECK(memmem(bytes, (size_t)len, "the old one", 11) == NULL);
	/*
	 * The key that encrypts the file comes from the state directory. So a
	 * daemon with another state directory cannot decrypt the file, not even
	 * if somebody renames the file to the name that is used for the
	 * passwords of the option password-hardened.
	 */
	ATF_CHECK(!finds(other = prev_password_new(SOCKET, another, false)));
	prev_password_free(other);
	ATF_REQUIRE(rename(FILE_PATH, "run/weaved.sock.hardened") == 0);
	ATF_CHECK(!finds(other = prev_password_new(SOCKET, another, true)));
	prev_password_free(other);
	save(previous);
	/* A file that others can read, or a damaged one, is not used. */
	ATF_REQUIRE(chmod(FILE_PATH, 0644) == 0);
	ATF_CHECK(!finds(previous));
	ATF_REQUIRE(chmod(FILE_PATH, 0600) == 0);
	ATF_CHECK(finds(previous));
	ATF_REQUIRE(truncate(FILE_PATH, len - 1) == 0);
	ATF_CHECK(!finds(previous));
	save(previous);
	close(fd);
	fd = open(FILE_PATH, O_RDWR);
	ATF_REQUIRE(pwrite(fd, "damaged", 7, len / 2) == 7);
	ATF_CHECK(!finds(previous));
	prev_password_save(previous, none);
	ATF_CHECK(stat(FILE_PATH, &st) == -1);
	prev_password_free(previous);
}

/*
 * Returns which old password a daemon also accepts if it is started with the
 * password "first": "a 5" means the password "a" for 5 more hours, "none" means
 * no old password. The text ends with "known" if peers have accepted the
 * password "first" before this start.
 */
static const char *
choose(const char *present, uint64_t ends, const char *old, uint64_t old_ends,
    const char *first)
{
	const struct prev_password_entry entries[PREV_PASSWORDS_MAX] = {
	    {present == NULL ? NULL : password_from(present), ends},
	    {old == NULL ? NULL : password_from(old), old_ends}};
	static char text[64];
	const struct password *chosen;
	bool known;

	chosen = prev_password_choose(
	    entries, password_from(first), NOW, &ends, &known);
	if (chosen == NULL)
		snprintf(text, sizeof(text), "none%s", known ? " known" : "");
	else
		snprintf(text, sizeof(text), "%s %d%s", chosen->bytes,
		    (int)((ends - NOW) / HOUR), known ? " known" : "");
	return text;
}

TEST(previous_password_expires)
{
	ATF_REQUIRE(sodium_init() != -1);
	/*
	 * The host starts for the first time with the password "a", then
	 * restarts with the same password, then with "b".
	 */
	ATF_CHECK_STREQ("none", choose(NULL, 0, NULL, 0, "a"));
	ATF_CHECK_STREQ("none known", choose("a", 0, NULL, 0, "a"));
	ATF_CHECK_STREQ("a 23", choose("a", 0, NULL, 0, "b"));
	/*
	 * Further restarts do not prolong the time for which the old password
	 * "a" is accepted.
	 */
	ATF_CHECK_STREQ("a 5", choose(NULL, 0, "a", NOW + 5 * HOUR, "b"));
	ATF_CHECK_STREQ("a 5 known", choose("b", 0, "a", NOW + 5 * HOUR, "b"));
	ATF_CHECK_STREQ("none known", choose("b", 0, "a", NOW, "b"));
	ATF_CHECK_STREQ("none", choose(NULL, 0, "a", NOW - 1, "b"));
	/*
	 * The password was changed from "a" to "b", and then back to "a". In
	 * the first of the next two checks, no peer has ever accepted "b", so
	 * the daemon accepts only "a". In the second, peers have accepted "b",
	 * so the daemon accepts "b" as well.
	 */
	ATF_CHECK_STREQ("none known", choose(NULL, 0, "a", NOW + 1, "a"));
	ATF_CHECK_STREQ("b 23 known", choose("b", 0, "a", NOW + 1, "a"));
	/*
	 * The password was changed from "a" to "b", and then to "c". Besides
	 * "c", the daemon accepts the oldest one, "a". But if the time for
	 * which "a" is accepted ends within an hour, the daemon accepts "b"
	 * instead of "a".
	 */
	ATF_CHECK_STREQ("a 5", choose("b", 0, "a", NOW + 5 * HOUR, "c"));
	ATF_CHECK_STREQ("b 23", choose("b", 0, "a", NOW + HOUR / 2, "c"));
	ATF_CHECK_STREQ("b 23", choose("b", 0, "a", NOW, "c"));
}
