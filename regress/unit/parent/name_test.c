/* How the parent chooses and saves the peer ID, also on a copied machine. */
#include <errno.h>
#include <fcntl.h>

#include "regress/unit/parent/state/gate_fixture.h"
#include "weaved/parent/state/keep.h"

#define SAVED 0x020000000001
#define BRIDGE 0x020000000002
#define GIVEN 0x020000000003

static uint64_t bridge;

REAL(open);

FAKE(uint64_t, descriptors_bridge_mac, const char *name)
{
	return bridge;
}

/* The file "uuid" stands for the kernel's. */
FAKE(int, open, const char *path, int flags, ...)
{
	return __real_open(
	    strncmp(path, "/sys/", 5) == 0 ? "uuid" : path, flags);
}

static void
give_uuid(char last)
{
	atf_utils_create_file(
	    "uuid", "12345678-1234-1234-1234-123456789ab%c\n", last);
}

static uint64_t
choose(uint64_t of_bridge)
{
	char error[CONF_ERROR_MAX];

	bridge = of_bridge;
	ATF_REQUIRE_MSG(parent_choose_peer_id(error), "%s", error);
	ATF_CHECK(parent.peer_id != PEER_ID_UNKNOWN &&
	    peer_id_is_unicast(parent.peer_id));
	return parent.peer_id;
}

TEST(setting_comes_before_saved_id_and_bridge)
{
	open_state();
	ATF_CHECK_EQ(SAVED, choose(SAVED));
	ATF_CHECK_EQ(SAVED, choose(BRIDGE));
	conf.set.peer_id = GIVEN;
	ATF_CHECK_EQ(GIVEN, choose(BRIDGE));
	ATF_CHECK(!found(CAUSE_STATE_QUARANTINED));
}

TEST(copied_machine_never_uses_the_saved_id)
{
	open_state();
	give_uuid('a');
	choose(SAVED);
	/* Older kernels print the same UUID in upper case. */
	give_uuid('A');
	ATF_CHECK_EQ(SAVED, choose(BRIDGE));
	give_uuid('b');
	ATF_CHECK(choose(SAVED) != SAVED);
	ATF_CHECK(found(CAUSE_STATE_QUARANTINED));
}

TEST(failed_save_is_a_finding_and_is_repeated)
{
	open_state();
	sync_error = EIO;
	choose(BRIDGE);
	ATF_CHECK(found(CAUSE_STATE_UNSAVED));
	sync_error = 0;
	keep_retry();
	ATF_CHECK_EQ(BRIDGE, state_load_peer_id(parent.state));
	ATF_CHECK(!found(CAUSE_STATE_UNSAVED));
}

TEST(copied_machine_does_not_start_beside_the_files_of_the_original)
{
	char error[CONF_ERROR_MAX];

	open_state();
	give_uuid('a');
	choose(SAVED);
	give_uuid('b');
	sync_error = EIO;
	ATF_CHECK(!parent_choose_peer_id(error));
}
