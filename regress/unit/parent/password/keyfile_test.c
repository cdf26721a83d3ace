/*
 * The key file holds keys that were derived from passwords. A key can be read
 * back only with its password, and only if nobody has changed the file.
 */
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "weaved/parent/password/keyfile.h"

#define SOCKET "run/weaved.sock"
#define FILE_PATH "run/weaved.sock.key"
#define PASSWORD "the password of this mesh"
#define KEY_LEN 32
#define ROUNDS 3 /* rounds of PBKDF2; these tests work with any number */

static const uint8_t key[KEY_LEN] = "the key stretched from it, here";

/* the secrets of two state directories */
static const uint8_t secret[MEMFILE_SECRET_LEN] = "ours",
		     another[MEMFILE_SECRET_LEN] = "theirs";

static struct keyfile *setup(void);
static struct kdf_input input_of(const char *, const char *);
static struct keyfile_entry lookup(
    struct keyfile *, const char *, const char *);
static bool finds(struct keyfile *, const char *, const char *);
static void save(struct keyfile *, const char *, const char *);
static size_t read_file(uint8_t *, size_t);
static void write_file(const uint8_t *, size_t);

/* Mounts a file system in memory, which disappears when this process ends. */
static struct keyfile *
setup(void)
{
	static struct keyfile *file;

	ATF_REQUIRE(sodium_init() != -1);
	ATF_REQUIRE(mkdir("run", 0755) == 0);
	ATF_REQUIRE(unshare(CLONE_NEWNS) == 0);
	ATF_REQUIRE(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	ATF_REQUIRE(mount("tmpfs", "run", "tmpfs", 0, NULL) == 0);
	file = keyfile_new(SOCKET, secret);
	ATF_REQUIRE(file != NULL);
	return file;
}

static struct kdf_input
input_of(const char *password, const char *salt)
{
	const struct kdf_input input = {(const uint8_t *)password,
	    strlen(password), (const uint8_t *)salt, strlen(salt), ROUNDS,
	    KEY_LEN};

	return input;
}

static struct keyfile_entry
lookup(struct keyfile *file, const char *password, const char *salt)
{
	const struct kdf_input input = input_of(password, salt);
	struct keyfile_entry entry = {.kdf = kdf_new(&input)};

	ATF_REQUIRE(entry.kdf != NULL);
	ATF_REQUIRE(keyfile_load(file, &input, &entry));
	return entry;
}

static bool
finds(struct keyfile *file, const char *password, const char *salt)
{
	struct keyfile_entry entry = lookup(file, password, salt);
	const uint8_t *result = kdf_result(entry.kdf);

	ATF_CHECK(result == NULL || memcmp(result, key, KEY_LEN) == 0);
	kdf_free(entry.kdf);
	kdf_free(entry.box);
	return result != NULL;
}

/*
 * Saves the constant "key" for both passwords, as if each of them had been
 * stretched to this key. "second" may be NULL.
 */
static void
save(struct keyfile *file, const char *first, const char *second)
{
	struct keyfile_entry entries[KEYFILE_BOXES] = {{NULL, NULL}};

	entries[0] = lookup(file, first, "mesh");
	kdf_set_result(entries[0].kdf, key);
	if (second != NULL) {
		entries[1] = lookup(file, second, "mesh");
		kdf_set_result(entries[1].kdf, key);
	}
	keyfile_save(file, entries);
}

static size_t
read_file(uint8_t *bytes, size_t size)
{
	int fd = open(FILE_PATH, O_RDONLY);
	ssize_t len = read(fd, bytes, size);

	ATF_REQUIRE(len > 0);
	close(fd);
	return (size_t)len;
}

static void
write_file(const uint8_t *bytes, size_t len)
{
	int fd = open(FILE_PATH, O_WRONLY | O_TRUNC);

	ATF_REQUIRE(write(fd, bytes, len) == (ssize_t)len);
	close(fd);
}

TEST_WITH(saved_key_is_found_but_not_readable, "require.user", "root")
{
	struct keyfile *file = setup();
	uint8_t bytes[512];
	struct stat st;
	size_t len;

	ATF_CHECK(!finds(file, PASSWORD, "mesh"));
	save(file, PASSWORD, NULL);
	ATF_CHECK(finds(file, PASSWORD, "mesh"));
	ATF_REQUIRE(stat(FILE_PATH, &st) == 0);
	ATF_CHECK_EQ(0600, st.st_mode & 07777);
	len = read_file(bytes, sizeof(bytes));
	ATF_CHECK(memmem(bytes, len, key, 16) == NULL);
	ATF_CHECK(memmem(bytes, len, PASSWORD, 16) == NULL);
}

/*
 * A stored key is found only with the same password, mesh name, number of
 * rounds and state directory.
 */
TEST_WITH(key_needs_same_parameters, "require.user", "root")
{
	struct keyfile *file = setup(), *other;
	struct kdf_input input = input_of(PASSWORD, "mesh");
	struct keyfile_entry entry;

	save(file, PASSWORD, NULL);
	ATF_CHECK(!finds(file, "another password", "mesh"));
	ATF_CHECK(!finds(file, PASSWORD, "another mesh"));
	input.rounds++;
	ATF_REQUIRE((entry.kdf = kdf_new(&input)) != NULL);
	ATF_REQUIRE(keyfile_load(file, &input, &entry));
	ATF_CHECK(kdf_result(entry.kdf) == NULL);
	other = keyfile_new(SOCKET, another);
	ATF_CHECK(!finds(other, PASSWORD, "mesh"));
	ATF_CHECK(finds(file, PASSWORD, "mesh"));
	keyfile_free(other);
}

/* While the password is rotated, the file holds the keys of both passwords. */
TEST_WITH(file_holds_both_keys_in_rotation, "require.user", "root")
{
	const struct keyfile_entry none[KEYFILE_BOXES] = {{NULL, NULL}};
	struct keyfile *file = setup();

	save(file, "old", "new");
	ATF_CHECK(finds(file, "old", "mesh"));
	ATF_CHECK(finds(file, "new", "mesh"));
	save(file, "new", NULL);
	ATF_CHECK(!finds(file, "old", "mesh"));
	ATF_CHECK(finds(file, "new", "mesh"));
	keyfile_save(file, none);
	ATF_CHECK(access(FILE_PATH, F_OK) == -1);
}

TEST_WITH(damaged_file_is_ignored, "require.user", "root")
{
	struct keyfile *file = setup();
	uint8_t bytes[512];
	size_t len;

	save(file, PASSWORD, NULL);
	len = read_file(bytes, sizeof(bytes));
	for (size_t i = 0; i < len; i += 7) {
		bytes[i] ^= 1;
		write_file(bytes, len);
		ATF_CHECK_MSG(!finds(file, PASSWORD, "mesh"), "byte %zu", i);
		bytes[i] ^= 1;
	}
	write_file(bytes, len - 1);
	ATF_CHECK(!finds(file, PASSWORD, "mesh"));
	write_file(bytes, len);
	ATF_CHECK(finds(file, PASSWORD, "mesh"));
}

/*
 * The key file is ignored if another user owns it or can read it, or if it is a
 * link.
 */
TEST_WITH(unsafe_file_is_ignored, "require.user", "root")
{
	struct keyfile *file = setup();

	save(file, PASSWORD, NULL);
	ATF_REQUIRE(chmod(FILE_PATH, 0640) == 0);
	ATF_CHECK(!finds(file, PASSWORD, "mesh"));
	ATF_REQUIRE(chmod(FILE_PATH, 0600) == 0);
	ATF_REQUIRE(chown(FILE_PATH, 1, 0) == 0);
	ATF_CHECK(!finds(file, PASSWORD, "mesh"));
	ATF_REQUIRE(chown(FILE_PATH, 0, 0) == 0);
	ATF_CHECK(finds(file, PASSWORD, "mesh"));
	ATF_REQUIRE(rename(FILE_PATH, "run/moved") == 0);
	ATF_REQUIRE(symlink("moved", FILE_PATH) == 0);
	ATF_CHECK(!finds(file, PASSWORD, "mesh"));
	/* The symbolic link is replaced, not followed. */
	save(file, "another password", NULL);
	ATF_CHECK(finds(file, "another password", "mesh"));
	ATF_REQUIRE(rename("run/moved", FILE_PATH) == 0);
	ATF_CHECK(finds(file, PASSWORD, "mesh"));
}

/*
 * The key file must be on a file system in memory. If its directory is on a
 * disk, no key is stored.
 */
TEST_WITH(no_key_is_stored_on_disk, "require.user", "root")
{
	struct keyfile *file = setup();
	struct keyfile_entry entry;

	keyfile_free(file);
	ATF_REQUIRE(umount("run") == 0);
	file = keyfile_new(SOCKET, another);
	if (file != NULL)
		atf_tc_skip("this test runs on a file system in memory");
	entry = lookup(file, PASSWORD, "mesh");
	ATF_CHECK(entry.box == NULL && kdf_result(entry.kdf) == NULL);
	keyfile_remove(file);
}

/* If the keys have no room, no part of them stays behind. */
TEST_WITH(full_disk_leaves_no_part_of_key, "require.user", "root")
{
	const struct rlimit small = {10, RLIM_INFINITY};
	struct keyfile *file = setup();

	save(file, PASSWORD, NULL);
	signal(SIGXFSZ, SIG_IGN);
	ATF_REQUIRE(setrlimit(RLIMIT_FSIZE, &small) == 0);
	save(file, "another password", NULL);
	ATF_CHECK_EQ(-1, access(FILE_PATH ".new", F_OK));
	ATF_CHECK_EQ(-1, access(FILE_PATH, F_OK));
}
