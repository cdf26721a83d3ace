/* When a host is marked as one that has left its mesh, and when no longer. */
#include "common/files/history.h"
#include "common/files/membership.h"
#include "regress/unit/parent/parent_fixture.h"
#include "weaved/parent/keys/passwords.h"

static bool marked, has_id, has_hosts, in_history = true;
static struct password password = {1, "a"};
static struct passwords_read loaded = {{&password}, {{PASSWORD_FILE}}};

SPY_AS(bool, membership_has_id, has_id, false, const char *directory);
SPY_AS(
    bool, membership_has_saved_hosts, has_hosts, false, const char *directory);
SPY_AS(
    int, membership_mark_lost, (marked = true, 0), -1, const char *directory);

FAKE(bool, membership_has_left, const char *directory, const char *file)
{
	return marked;
}

FAKE(bool, history_has, const char *path, const void *bytes, size_t len)
{
	return in_history;
}

FAKE(void, membership_unmark_left, const char *directory)
{
	marked = false;
}

static bool
start_marks(void)
{
	left_start(&loaded);
	ATF_CHECK_EQ(marked, found(CAUSE_LEFT_MESH));
	return marked;
}

TEST(host_that_has_joined_and_lost_its_state_warns_until_it_has_a_neighbour)
{
	ATF_CHECK(start_marks());
	ATF_CHECK(!logged("cannot record"));
	left_clear_mark();
	ATF_CHECK(!marked && !found(CAUSE_LEFT_MESH));
	failing = "membership_mark_lost";
	start_marks();
	ATF_CHECK(logged("cannot record"));
}

TEST(other_hosts_start_without_a_mark)
{
	has_id = true;
	ATF_CHECK(!start_marks());
	has_id = false;
	conf.npeers = 1;
	ATF_CHECK(!start_marks());
	conf.npeers = 0;
	in_history = false;
	ATF_CHECK(!start_marks());
	in_history = true;
	loaded.source[PASSWORD_COMMON].origin = PASSWORD_ENVIRONMENT;
	ATF_CHECK(!start_marks());
	loaded.source[PASSWORD_COMMON].origin = PASSWORD_FILE;
	loaded.password[PASSWORD_COMMON] = NULL;
	ATF_CHECK(!start_marks());
}

TEST(leaving_marks_a_host_that_had_peers_unless_it_is_a_node)
{
	for (int i = 0; i < 8; i++) {
		parent.nneighbours = i & 1;
		has_hosts = i & 2;
		conf.set.kubernetes = i & 4;
		ATF_CHECK_EQ_MSG(
		    i >= 1 && i <= 3, left_needs_mark(), "case %d", i);
	}
}
