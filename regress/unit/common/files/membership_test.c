/* The mark that a host has left its mesh. */
#include <sys/stat.h>

#include <fcntl.h>

#include "common/files/membership.h"
#include "regress/lib/test.h"

static void
set_time(const char *path, time_t when)
{
	const struct timespec times[2] = {{when}, {when}};

	ATF_REQUIRE_EQ(0, utimensat(AT_FDCWD, path, times, 0));
}

TEST(lost_state_counts_as_leaving_but_not_the_reverse)
{
	ATF_CHECK(!membership_is_lost("."));
	ATF_REQUIRE_EQ(0, membership_mark_lost("."));
	ATF_CHECK(membership_is_lost(".") && membership_has_left(".", NULL));
	ATF_REQUIRE_EQ(0, membership_mark_left("."));
	ATF_CHECK(!membership_is_lost("."));
}

TEST(only_an_older_file_is_from_before_the_departure)
{
	ATF_CHECK(!membership_has_left(".", NULL));
	ATF_REQUIRE_EQ(0, membership_mark_left("."));
	set_time("left", 2000);
	ATF_CHECK(membership_has_left(".", NULL));
	ATF_CHECK(!membership_has_left(".", "password"));
	atf_utils_create_file("password", "secret");
	set_time("password", 1999);
	ATF_CHECK(membership_has_left(".", "password"));
	set_time("password", 2001);
	ATF_CHECK(!membership_has_left(".", "password"));
}
