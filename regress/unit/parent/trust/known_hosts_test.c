/* Which keys a host pins and admits, and since when it knows them. */
#include <sys/stat.h>

#include <stdlib.h>
#include <time.h>

#include "regress/lib/fakes/played_peers.h"
#include "regress/lib/test.h"
#include "regress/unit/parent/keys/results_fixture.h"
#include "weaved/parent/keys/revocation.h"
#include "weaved/parent/trust/admission.h"
#include "weaved/parent/trust/hosts_save.h"
#include "weaved/parent/trust/hosts_table.h"
#include "weaved/parent/trust/stolen.h"

static time_t clock_error; /* seconds by which this host's clock is wrong */

/* Replaces the C library's function. */
time_t
time(time_t *out)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	return now.tv_sec + clock_error;
}

TEST(first_key_is_pinned)
{
	const struct session_body leave = {.kind = ROTATE_MESH_LEAVE};
	struct session *other;

	setup();
	ATF_CHECK(admits(2, 2) && admits(3, NO_KEY));
	ATF_CHECK(admits(2, 9) && admits(2, NO_KEY));
	ATF_CHECK(pinned(2) && !pinned(9));
	other = join(2, 9);
	say(other, leave);
	ATF_CHECK(pinned(2));
	conf.set.strict_keys = true;
	revocation_sweep();
	ATF_CHECK_EQ(0, other->id);
	ATF_CHECK(!admits(2, 9) && !admits(2, NO_KEY) && admits(2, 2));
	ATF_CHECK(admits(3, 3) && admits(4, NO_KEY) && !admits(3, NO_KEY));
	hosts_save();
	known_hosts_start();
	ATF_CHECK(!admits(2, 9) && admits(2, 2));
	ATF_CHECK_STREQ("nick?name", hosts_table_at(0)->nickname);
	say(join(2, 2), leave);
	ATF_CHECK(admits(2, 9));
}

/* The key lasts, but a copy of the machine, with its new name, has another. */
TEST(own_key_lasts_but_not_in_copy)
{
	uint8_t key[KX3_KEY_LEN];

	setup();
	memcpy(key, kx3_host_key(parent.kx3), sizeof(key));
	known_hosts_start();
	ATF_CHECK(memcmp(key, kx3_host_key(parent.kx3), sizeof(key)) == 0);
	parent.peer_id++;
	known_hosts_start();
	ATF_CHECK(memcmp(key, kx3_host_key(parent.kx3), sizeof(key)) != 0);
}

TEST(bad_lines_are_skipped)
{
	char text[1024], hex[2 * KX3_KEY_LEN + 1];
	uint8_t key[KX3_KEY_LEN];

	setup();
	make_key(2, key);
	sodium_bin2hex(hex, sizeof(hex), key, sizeof(key));
	snprintf(text, sizeof(text),
	    "\nstolen 12\n0a:00:00:00:00:03 %.62s 1 cut\nnobody %s 1 x\n"
	    "0a:00:00:00:00:02 %s 5 good\n0a:00:00:00:00:02 none 6 twice\n0a:00",
	    hex, hex, hex);
	write_file("state/hosts", text);
	known_hosts_start();
	ATF_CHECK(pinned(2) && !stolen_in_force());
	ATF_CHECK_STREQ("good", hosts_table_at(0)->nickname);
	ATF_CHECK_EQ(0, hosts_table_at(1)->peer_id);
}

/* Many new names push out no member, and with strict-keys no pin at all. */
TEST(new_names_evict_no_member)
{
	setup();
	join(2, 2);
	ATF_REQUIRE(admits(3, 3));
	for (uint64_t i = 2; i < CTL_HOSTS_MAX; i++)
		ATF_REQUIRE(admits(100 + i, 9));
	conf.set.strict_keys = true;
	ATF_CHECK(!admits(4, 4) && pinned(3));
	conf.set.strict_keys = false;
	ATF_CHECK(admits(4, 4) && pinned(4) && pinned(2) && !pinned(3));
}

static void
ask_hosts(uint64_t forget)
{
	struct ctl_hosts request = {forget};

	parent_handle_hosts(
	    parent.procs[PROC_CONTROL], &(struct imsg){.data = &request});
}

static time_t
age(size_t slot)
{
	ask_hosts(0);
	return time(NULL) - hosts_table_at(slot)->since;
}

/* A key that was pinned a moment ago must never look old. */
TEST(new_pin_never_looks_old)
{
	const time_t day = 86400, right = 1900000000 - time(NULL);

	clock_error = right - 40 * day;
	setup();
	ATF_REQUIRE(admits(2, 2));
	hosts_save();
	/* Forty days later, the host boots with a clock that is behind. */
	clock_error = right - 30 * day;
	known_hosts_start();
	ATF_REQUIRE(admits(3, 3));
	clock_error = right;
	ATF_REQUIRE(admits(4, 4));
	ATF_CHECK(age(0) >= 40 * day && age(1) < 60 && labs(age(2)) < 60);
	clock_error = right + day;
	ATF_CHECK(age(1) < 60);
	clock_error = right + 2 * day;
	hosts_save();
	known_hosts_start();
	ATF_CHECK(age(1) < 60);
	/* It runs in 1970, and the clock is set only after it has stopped. */
	clock_error = right - 1900000000 + day;
	ATF_REQUIRE(admits(5, 5));
	hosts_save();
	clock_error = right;
	known_hosts_start();
	ATF_CHECK(age(0) >= 40 * day && age(3) < 60);
}

TEST(key_is_forgotten_only_once_saved)
{
	setup();
	leave(join(2, 2));
	ask_hosts(NAME(9));
	/* The file cannot be replaced. */
	ATF_REQUIRE(mkdir("state/hosts", 0700) == 0);
	ask_hosts(NAME(2));
	ATF_CHECK(pinned(2) && members_has(NAME(2)));
	ATF_REQUIRE(rmdir("state/hosts") == 0);
	ask_hosts(NAME(2));
	ATF_CHECK(!pinned(2) && !members_has(NAME(2)));
}

TEST(key_of_zeros_is_a_damaged_line)
{
	char text[256];

	setup();
	snprintf(text, sizeof(text),
	    "0a:00:00:00:00:03 %064d 1 zero\n0a:00:00:00:00:04 none 1 good\n",
	    0);
	write_file("state/hosts", text);
	known_hosts_start();
	ATF_CHECK_EQ(NAME(4), hosts_table_at(0)->peer_id);
}

/* Starts with a file of "n" hosts without a key. Later ones are older. */
static void
load_keyless(unsigned n)
{
	FILE *file = fopen("state/hosts", "w");

	ATF_REQUIRE(file != NULL);
	for (unsigned i = 0; i < n; i++)
		fprintf(file, "0a:00:00:01:%02x:%02x none %u\n", i >> 8,
		    i & 255, 1700000000 - i);
	ATF_REQUIRE_EQ(0, fclose(file));
	known_hosts_start();
}

TEST(full_table_replaces_the_oldest_keyless_host_even_with_strict_keys)
{
	setup();
	load_keyless(CTL_HOSTS_MAX + 1);
	ATF_CHECK_EQ(NAME(0x10000 + CTL_HOSTS_MAX - 1),
	    hosts_table_at(CTL_HOSTS_MAX - 1)->peer_id);
	conf.set.strict_keys = true;
	ATF_CHECK(admits(2, 2));
	ATF_CHECK_EQ(NAME(2), hosts_table_at(CTL_HOSTS_MAX - 1)->peer_id);
}

TEST(session_without_a_peer_id_gets_no_pin)
{
	struct session session = {.keys.serial = FIRST};

	setup();
	make_key(2, session.key);
	ATF_CHECK(admission_check(&session, NULL));
	ATF_CHECK(!pinned(2));
	conf.set.strict_keys = true;
	ATF_CHECK(!admission_check(&session, NULL));
	known_hosts_evict(0, true);
	ATF_CHECK(hosts_table_at(0)->state != CTL_HOST_EVICTED);
}

TEST(oldest_gone_host_is_dropped_from_a_full_list)
{
	FILE *file;

	setup();
	ATF_REQUIRE((file = fopen("state/hosts", "w")) != NULL);
	for (unsigned i = 0; i <= CTL_HOSTS_PAGE; i++)
		fprintf(file, "gone 0a:00:00:01:%02x:%02x old%u.\n", i >> 8,
		    i & 255, i);
	ATF_REQUIRE_EQ(0, fclose(file));
	known_hosts_start();
	ATF_REQUIRE(admits(2, 2));
	hosts_save();
	ATF_CHECK(!atf_utils_grep_file("old0\\.", "state/hosts"));
	ATF_CHECK(atf_utils_grep_file("old1\\.", "state/hosts"));
	ATF_CHECK(
	    atf_utils_grep_file("old%d\\.", "state/hosts", CTL_HOSTS_PAGE));
}

TEST(host_without_a_key_is_forgotten_when_it_leaves)
{
	struct session *old;

	setup();
	old = join(3, NO_KEY);
	ATF_REQUIRE_EQ(NAME(3), hosts_table_at(0)->peer_id);
	say(old, (struct session_body){.kind = ROTATE_MESH_LEAVE});
	ATF_CHECK_EQ(0, hosts_table_at(0)->peer_id);
	/* A free entry has the name 0, but is no host. */
	ATF_CHECK_EQ(0, left_by_removal(0, false));
}
