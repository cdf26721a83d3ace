#include <sys/resource.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "weaved/parent/rotation/rotation.h"
#include "weaved/parent/state/keep.h"

static struct state *opened; /* stays open until the process ends */

static struct state *
open_state(void)
{
	char error[CONF_ERROR_MAX];

	opened = state_open("a/b", error);
	ATF_REQUIRE_MSG(opened != NULL, "%s", error);
	return opened;
}

static void
write_file(const char *path, const char *text)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600);

	ATF_REQUIRE(fd != -1);
	ATF_REQUIRE(write(fd, text, strlen(text)) == (ssize_t)strlen(text));
	close(fd);
}

TEST(peer_name_is_saved_privately)
{
	struct state *state = open_state();
	struct stat st;

	ATF_CHECK_EQ(state_load_peer_id(state), PEER_ID_UNKNOWN);
	state_keep_peer_id(state, 0x020304050607);
	ATF_CHECK_EQ(state_load_peer_id(state), 0x020304050607);
	state_keep_peer_id(state, 0x020304050608);
	ATF_CHECK_EQ(state_load_peer_id(state), 0x020304050608);
	ATF_REQUIRE(stat("a/b", &st) == 0);
	ATF_CHECK_EQ(st.st_mode & 07777, 0700);
	ATF_REQUIRE(stat("a/b/name", &st) == 0);
	ATF_CHECK_EQ(st.st_mode & 07777, 0600);
}

TEST(damaged_peer_name_is_ignored)
{
	struct state *state = open_state();

	write_file("a/b/name", "not a name\n");
	ATF_CHECK_EQ(state_load_peer_id(state), PEER_ID_UNKNOWN);
	write_file("a/b/name", "");
	ATF_CHECK_EQ(state_load_peer_id(state), PEER_ID_UNKNOWN);
	write_file("a/b/name", "01:02:03:04:05:06\n");
	ATF_CHECK_EQ(state_load_peer_id(state), PEER_ID_UNKNOWN);
}

TEST(targets_are_kept)
{
	static const char *const texts[] = {"10.0.0.1", "host:7000"};
	struct state *state = open_state();
	char **targets;

	ATF_CHECK_EQ(state_load_targets(state, &targets), 0);
	ATF_REQUIRE(state_save_targets(state, texts, 2) == 0);
	ATF_REQUIRE_EQ(state_load_targets(state, &targets), 2);
	ATF_CHECK_STREQ(targets[0], texts[0]);
	ATF_CHECK_STREQ(targets[1], texts[1]);
	free(targets[0]);
	free(targets[1]);
	free(targets);
	ATF_REQUIRE(state_save_targets(state, NULL, 0) == 0);
	ATF_CHECK_EQ(state_load_targets(state, &targets), 0);
	free(targets);
}

/*
 * The saved neighbours can be read only once, because they are for the next
 * start only.
 */
TEST(saved_neighbours_are_read_until_removed_or_old)
{
	const struct timespec old[2] = {{time(NULL) - 700}, {time(NULL) - 700}};
	struct endpoint list[3] = {
	    {IPADDR4(0x0a000001), 6783}, {IPADDR4(0xffffffff), 65535}};
	struct state *state = open_state();

	ATF_CHECK_EQ(0, state_load_neighbours(state, "key", list, 3));
	state_keep_neighbours(state, "key", list, 2);
	memset(list, 0, sizeof(list));
	ATF_REQUIRE_EQ(2, state_load_neighbours(state, "key", list, 3));
	ATF_CHECK(endpoint_equal(
	    list[0], (struct endpoint){IPADDR4(0x0a000001), 6783}));
	ATF_CHECK(endpoint_equal(
	    list[1], (struct endpoint){IPADDR4(0xffffffff), 65535}));
	state_keep_absent(state, STATE_FILE_NEIGHBOURS);
	ATF_CHECK_EQ(0, state_load_neighbours(state, "key", list, 3));
	state_keep_neighbours(state, "other", list, 2);
	ATF_CHECK_EQ(0, state_load_neighbours(state, "key", list, 3));
	state_keep_neighbours(state, "key", list, 2);
	ATF_REQUIRE(utimensat(AT_FDCWD, "a/b/neighbours", old, 0) == 0);
	ATF_CHECK_EQ(0, state_load_neighbours(state, "key", list, 3));
	write_file(
	    "a/b/neighbours", "key\n10.0.0.1:1\n10.0.0.2\n?\n10.0.0.3:3\n");
	ATF_REQUIRE_EQ(2, state_load_neighbours(state, "key", list, 3));
	ATF_CHECK_EQ(0x0a000003, ipaddr_ipv4(list[1].addr));
	write_file("a/b/neighbours", "key\n10.0.0.1:1\n10.0.0.2:2\n");
	ATF_CHECK_EQ(1, state_load_neighbours(state, "key", list, 1));
}

TEST(damaged_targets_are_skipped)
{
	struct state *state = open_state();
	char **targets;

	write_file("a/b/targets", "10.0.0.1\n:::1\n\nno spaces\n10.0.0.2\n");
	ATF_REQUIRE_EQ(state_load_targets(state, &targets), 2);
	ATF_CHECK_STREQ(targets[0], "10.0.0.1");
	ATF_CHECK_STREQ(targets[1], "10.0.0.2");
	free(targets[0]);
	free(targets[1]);
	free(targets);
}

TEST(members_are_kept)
{
	static struct state_member members[ROTATION_PEERS_MAX];
	static struct state_member got[ROTATION_PEERS_MAX];
	struct state *state = open_state();

	ATF_CHECK_EQ(0, state_load_members(state, got));
	for (size_t i = 0; i < ROTATION_PEERS_MAX; i++)
		members[i] = (struct state_member){
		    UINT64_C(0xfffffffff000) + i, 4000000000 + (time_t)i};
	state_keep_members(state, members, ROTATION_PEERS_MAX);
	ATF_CHECK_EQ(ROTATION_PEERS_MAX, state_load_members(state, got));
	ATF_CHECK(memcmp(members, got, sizeof(got)) == 0);
	write_file("a/b/members",
	    "00:00:00:00:00:02 7\nnonsense 8\n00:00:00:00:00:03 9\n"
	    "00:00:00:00:00:04:05 6\n");
	ATF_CHECK_EQ(2, state_load_members(state, got));
	ATF_CHECK_EQ(3, got[1].peer_id);
	ATF_CHECK_EQ(9, got[1].last_peer_time);
}

TEST(second_daemon_is_refused)
{
	char error[CONF_ERROR_MAX];

	open_state();
	ATF_CHECK(state_open("a/b", error) == NULL);
	ATF_CHECK_STREQ(error,
	    "state-directory a/b: in use by another weaved; set "
	    "another directory for this one");
	write_file("file", "");
	ATF_CHECK(state_open("file", error) == NULL);
	ATF_CHECK_STREQ(error, "state-directory file: Not a directory");
}

TEST(directory_writable_by_others_is_refused)
{
	char error[CONF_ERROR_MAX];

	ATF_REQUIRE(mkdir("open", 0700) == 0 && chmod("open", 0770) == 0);
	ATF_CHECK(state_open("open", error) == NULL);
	ATF_CHECK_STREQ(error,
	    "state-directory open: must belong to root and be writable by "
	    "nobody else");
	ATF_REQUIRE(chmod("open", 0755) == 0);
	ATF_CHECK((opened = state_open("open", error)) != NULL);
}

/*
 * state_erase() deletes every file that can be in the directory, and the
 * directory itself.
 */
TEST(erase_removes_every_file)
{
	struct state *state = open_state();
	struct stat st;

	for (enum state_file i = 0; i < STATE_FILES; i++)
		if (i != STATE_FILE_LEFT)
			ATF_REQUIRE_EQ(0, state_save_file(state, i, "x", 1));
	ATF_REQUIRE_EQ(0, state_quarantine(state, 1));
	state_erase(state, "a/b");
	ATF_CHECK(stat("a/b", &st) == -1);
}

TEST(erase_leaves_the_mark_of_departure)
{
	struct state *state = open_state();

	write_file("a/b/left", "");
	ATF_CHECK_EQ(0, state_erase(state, "a/b"));
	ATF_CHECK_EQ(0, access("a/b/left", F_OK));
}

/*
 * If somebody else has a file in the state directory, or it is a mount point,
 * the directory stays.
 */
TEST(erase_leaves_the_files_of_others)
{
	struct state *state = open_state();

	write_file("a/b/other", "");
	state_keep_peer_id(state, 1);
	ATF_CHECK_EQ(0, state_erase(state, "a/b"));
	ATF_CHECK_EQ(PEER_ID_UNKNOWN, state_load_peer_id(state));
	ATF_REQUIRE(unlink("a/b/other") == 0);
	ATF_CHECK_EQ(0, rmdir("a/b"));
}

/*
 * A file that has no room leaves the old one in place and nothing else behind.
 * The limit of the file's size has the same effect as a full disk: the kernel
 * first writes what fits, and reports the error only for the rest.
 */
TEST(full_disk_keeps_old_file)
{
	const struct rlimit small = {5000, RLIM_INFINITY};
	static const uint8_t large[16384];
	struct state *state = open_state();
	uint8_t *data;
	size_t len;

	ATF_REQUIRE(state_save_file(state, STATE_FILE_IPAM,
			(const uint8_t *)"old", 3) == 0);
	signal(SIGXFSZ, SIG_IGN);
	ATF_REQUIRE(setrlimit(RLIMIT_FSIZE, &small) == 0);
	errno = 0;
	ATF_CHECK_EQ(
	    -1, state_save_file(state, STATE_FILE_IPAM, large, sizeof(large)));
	ATF_CHECK_EQ(EFBIG, errno);
	ATF_CHECK_EQ(-1, access("a/b/ipam.new", F_OK));
	data = state_load_file(state, STATE_FILE_IPAM, 100, &len);
	ATF_REQUIRE(data != NULL);
	ATF_CHECK(len == 3 && memcmp(data, "old", 3) == 0);
	free(data);
}

TEST(only_an_older_mtime_shows_a_restore)
{
	char error[CONF_ERROR_MAX];
	struct state *state = opened = state_open("s", error);
	struct imsg_conf conf;
	struct statx st;

	ATF_REQUIRE(state != NULL);
	state_keep_had_peers(state);
	write_file("s/ipam", "ring");
	ATF_REQUIRE(statx(AT_FDCWD, "s/ipam", 0, STATX_BTIME, &st) == 0);
	while (
	    (st.stx_mask & STATX_BTIME) && time(NULL) < st.stx_btime.tv_sec + 4)
		usleep(100000);
	ATF_REQUIRE(chmod("s/ipam", 0400) == 0);
	state_describe_ipam(state, &conf);
	ATF_CHECK(!conf.copied);

	/* The mark outlives a save, until a peer has answered. */
	ATF_REQUIRE(system("touch -d '-1 hour' s/ipam") == 0);
	state_keep_restored(state);
	ATF_REQUIRE(state_save_file(
			state, STATE_FILE_IPAM, (const uint8_t *)"x", 1) == 0);
	state_describe_ipam(state, &conf);
	ATF_CHECK(conf.copied);
	state_keep_had_peers(state);
	state_describe_ipam(state, &conf);
	ATF_CHECK(!conf.copied);
}

TEST(damaged_exposed_addresses_are_skipped)
{
	struct ctl_expose list[CTL_EXPOSE_MAX];
	struct state *state = open_state();
	size_t n;

	write_file("a/b/exposed",
	    "10.32.0.1/12 ipam\n10.32.0.9/33\na20:9::/12\n"
	    "10.32.0.2/12 no-masquerade\n");
	ATF_REQUIRE_EQ(0, state_load_exposed(state, list, &n));
	ATF_REQUIRE_EQ(2, n);
	ATF_CHECK_EQ(CTL_ORIGIN_IPAM, list[0].origin);
	ATF_CHECK_EQ(CTL_ORIGIN_OPERATOR, list[1].origin);
}

TEST(damaged_rotation_record_is_ignored)
{
	static const char *const damaged[] = {
	    "ab 7 cd 6\n", "abc 7 cd 6 1\n", "ab 7 cde 6 1\n"};
	struct state *state = open_state();
	struct rotation_saved record;

	write_file("a/b/rotation", "ab 7 cd 6 1\n");
	state_load_rotation(state, false, &record);
	ATF_REQUIRE_EQ(7, record.generation);
	for (size_t i = 0; i < sizeof(damaged) / sizeof(damaged[0]); i++) {
		write_file("a/b/rotation", damaged[i]);
		state_load_rotation(state, false, &record);
		ATF_CHECK_MSG(record.generation == 0 && record.id[0] == 0, "%s",
		    damaged[i]);
	}
}

/* The clock was set back, so the age of the file is unknown. */
TEST(neighbours_from_the_future_are_ignored)
{
	const struct timespec later[2] = {{time(NULL) + 60}, {time(NULL) + 60}};
	struct endpoint neighbour = {IPADDR4(0x0a000001), 6783};
	struct state *state = open_state();

	state_keep_neighbours(state, "key", &neighbour, 1);
	ATF_REQUIRE(utimensat(AT_FDCWD, "a/b/neighbours", later, 0) == 0);
	ATF_CHECK_EQ(0, state_load_neighbours(state, "key", &neighbour, 1));
}

TEST(host_key_in_quarantine_is_not_lost)
{
	struct state *state = open_state();
	uint8_t seed[KX3_KEY_LEN];
	bool lost;

	state_keep_peer_id(state, 2);
	ATF_REQUIRE_EQ(0, state_save_file(state, STATE_FILE_HOSTS, "\n", 1));
	ATF_REQUIRE_EQ(0, state_host_seed(state, 1, seed, &lost));
	ATF_CHECK(lost);
	ATF_REQUIRE_EQ(0, state_quarantine(state, 2));
	ATF_REQUIRE_EQ(0, state_save_file(state, STATE_FILE_HOSTS, "\n", 1));
	ATF_REQUIRE_EQ(0, state_host_seed(state, 2, seed, &lost));
	ATF_CHECK(!lost);
	/* A second quarantine keeps the first one under another name. */
	state_keep_peer_id(state, 4);
	ATF_CHECK_EQ(0, state_quarantine(state, 4));
	ATF_CHECK_EQ(0, access("a/b/original.000000000004/name", F_OK));
}

TEST(append_needs_a_file_with_room)
{
	const struct rlimit small = {5, RLIM_INFINITY};
	const uint8_t more[] = {'c', 'd'};
	struct state *state = open_state();
	int error;

	ATF_CHECK_ERRNO(
	    ENOENT, state_append_file(state, STATE_FILE_FLOWS, more, 2) == -1);
	write_file("a/b/flows", "ab");
	ATF_CHECK_EQ(0, state_append_file(state, STATE_FILE_FLOWS, more, 2));
	ATF_CHECK(atf_utils_compare_file("a/b/flows", "abcd"));
	ATF_REQUIRE_EQ(0, truncate("a/b/flows", STATE_FILE_MAX - 2));
	ATF_CHECK_EQ(0, state_append_file(state, STATE_FILE_FLOWS, more, 2));
	ATF_CHECK_ERRNO(
	    EFBIG, state_append_file(state, STATE_FILE_FLOWS, more, 2) == -1);
	/* Only one of the two bytes fits, as on a full disk. */
	write_file("a/b/flows", "abcd");
	signal(SIGXFSZ, SIG_IGN);
	ATF_REQUIRE(setrlimit(RLIMIT_FSIZE, &small) == 0);
	error = state_append_file(state, STATE_FILE_FLOWS, more, 2) == -1
	    ? errno
	    : 0;
	setrlimit(RLIMIT_FSIZE, &(struct rlimit){RLIM_INFINITY, RLIM_INFINITY});
	ATF_CHECK_EQ(ENOSPC, error);
}
