/* The state directory while the disk fails, and files of older releases. */

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "regress/unit/child_fixture.h"
#include "weaved/parent/state/state.h"

static struct state *state;
static unsigned sync_countdown; /* the fsync(2) that brings it to 0 fails */

FAKE(int, fsync, int fd)
{
	errno = EIO;
	return sync_countdown > 0 && --sync_countdown == 0 ? -1 : 0;
}

static void
setup(void)
{
	char error[CONF_ERROR_MAX];

	ATF_REQUIRE((state = state_open("state", error)) != NULL);
}

static int
save(const char *text)
{
	return state_save_file(
	    state, STATE_FILE_FLOWS, (const uint8_t *)text, strlen(text));
}

TEST(appended_data_counts_only_when_it_is_on_disk)
{
	setup();
	ATF_REQUIRE_EQ(0, save("a"));
	sync_countdown = 1;
	ATF_CHECK_ERRNO(EIO,
	    state_append_file(
		state, STATE_FILE_FLOWS, (const uint8_t *)"b", 1) == -1);
}

/* A save syncs the new file, and after the rename its directory. */
TEST(failed_save_leaves_the_old_file_or_none)
{
	setup();
	for (unsigned nth = 1; nth <= 2; nth++) {
		sync_countdown = nth;
		ATF_CHECK_ERRNO(EIO, save("new") == -1);
		ATF_CHECK(!atf_utils_file_exists("state/flows"));
	}
	ATF_REQUIRE_EQ(0, save("old"));
	for (unsigned nth = 1; nth <= 2; nth++) {
		sync_countdown = nth;
		ATF_CHECK_ERRNO(EIO, save("new") == -1);
		ATF_CHECK(atf_utils_compare_file("state/flows", "old"));
	}
	ATF_REQUIRE_EQ(0, save("new"));
	ATF_CHECK(atf_utils_compare_file("state/flows", "new"));
	ATF_CHECK(!atf_utils_file_exists("state/flows.new"));
}

TEST(erasure_counts_only_when_it_is_on_disk)
{
	char uid[KUBE_LIST_UID_MAX] = "x";

	setup();
	state_keep_list_uid(state, "abc");
	sync_countdown = 1;
	ATF_CHECK_ERRNO(EIO, state_erase(state, "state") == -1);
	state_load_list_uid(state, uid, sizeof(uid));
	ATF_CHECK_STREQ("", uid);
}

TEST(host_key_of_an_older_release_is_kept)
{
	uint8_t first[KX3_KEY_LEN], second[KX3_KEY_LEN];
	bool lost;

	setup();
	ATF_REQUIRE_EQ(0, state_host_seed(state, 2, first, &lost));
	/* That file ends before the checksum. */
	ATF_REQUIRE_EQ(
	    0, truncate("state/host-key", PEER_ID_LEN + KX3_KEY_LEN));
	ATF_REQUIRE_EQ(0, state_host_seed(state, 2, second, &lost));
	ATF_CHECK(!lost && memcmp(first, second, sizeof(first)) == 0);
}

TEST(exposed_addresses_keep_their_flags)
{
	const struct ctl_expose list[] = {{POD(1), 12},
	    {POD(2), 12, .mode = CTL_EXPOSE_ROUTED},
	    {POD(3), 12, .origin = CTL_ORIGIN_IPAM}};
	struct ctl_expose loaded[CTL_EXPOSE_MAX];
	size_t n;

	setup();
	ATF_REQUIRE_EQ(0, state_save_exposed(state, list, 3));
	ATF_REQUIRE_EQ(0, state_load_exposed(state, loaded, &n));
	ATF_CHECK(n == 3 && memcmp(list, loaded, sizeof(list)) == 0);
}
