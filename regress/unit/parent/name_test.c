/* How the parent chooses and saves the peer ID, also on a copied machine. */
#include <errno.h>
#include <fcntl.h>

#include "regress/unit/parent/parent_fixture.h"

#define SAVED 0x020000000001
#define BRIDGE 0x020000000002
#define GIVEN 0x020000000003

static uint64_t saved, bridge;
static bool machine_is_saved; /* as zeros, which is the hash of no UUID */

REAL(open);

SPY_AS(uint64_t, state_load_name, saved, 0, const struct state *state);
SPY_AS(int, state_save_name, (saved = name, 0), (errno = EIO, -1),
    const struct state *state, uint64_t name);
SPY_AS(int, state_save_machine, 0, (errno = EIO, -1), const struct state *state,
    const uint8_t machine[STATE_MACHINE_LEN]);
SPY_AS(int, state_quarantine, 0, -1, const struct state *state);
SPY_AS(bool, state_has_quarantine, false, false, const struct state *state);
SPY_AS(uint64_t, descriptors_bridge_mac, bridge, 0, const char *name);

FAKE(bool, state_load_machine, const struct state *state, uint8_t *machine)
{
	memset(machine, 0, STATE_MACHINE_LEN);
	return machine_is_saved;
}

/* The file "uuid" stands for the kernel's. */
FAKE(int, open, const char *path, int flags, ...)
{
	return __real_open(
	    strncmp(path, "/sys/", 5) == 0 ? "uuid" : path, flags);
}

static void
give_uuid(void)
{
	atf_utils_create_file("uuid", "12345678-1234-1234-1234-123456789abc\n");
}

static uint64_t
choose(uint64_t on_disk, uint64_t of_bridge)
{
	char error[CONF_ERROR_MAX];

	saved = on_disk;
	bridge = of_bridge;
	ATF_REQUIRE(parent_choose_name(error));
	ATF_CHECK(parent.name != PEERNAME_UNKNOWN &&
	    peername_is_unicast(parent.name));
	return parent.name;
}

TEST(setting_comes_before_saved_id_bridge_and_chance)
{
	/* Without a UUID nothing shows a copy. */
	machine_is_saved = true;
	ATF_CHECK_EQ(SAVED, choose(SAVED, BRIDGE));
	ATF_CHECK_EQ(0, calls("state_save_name"));
	ATF_CHECK_EQ(0, calls("state_save_machine"));
	give_uuid();
	machine_is_saved = false;
	ATF_CHECK_EQ(SAVED, choose(SAVED, BRIDGE));
	ATF_CHECK_EQ(BRIDGE, choose(0, BRIDGE));
	ATF_CHECK(choose(0, 0) != choose(0, 0));
	conf.set.name = GIVEN;
	ATF_CHECK_EQ(GIVEN, choose(SAVED, BRIDGE));
	ATF_CHECK_EQ(0, calls("state_quarantine"));
}

TEST(copied_machine_never_uses_the_saved_id)
{
	char error[CONF_ERROR_MAX];

	give_uuid();
	machine_is_saved = true;
	failing = "state_save_machine";
	ATF_CHECK_EQ(BRIDGE, choose(SAVED, BRIDGE));
	ATF_CHECK(logged("cannot save a hash"));
	ATF_CHECK(choose(SAVED, SAVED) != SAVED);
	ATF_CHECK_EQ(2, calls("state_quarantine"));
	failing = "state_quarantine";
	ATF_CHECK(!parent_choose_name(error));
}

TEST(failed_save_is_logged_once_and_repeated)
{
	give_uuid();
	failing = "state_save_name";
	choose(0, BRIDGE);
	ATF_CHECK(logged("cannot save the peer name"));
	parent_save_name();
	failing = "";
	parent_save_name();
	ATF_CHECK_EQ(BRIDGE, saved);
	parent_save_name();
	ATF_CHECK_EQ(1, calls("state_save_machine"));
	ATF_CHECK(!logged("cannot save"));
}
