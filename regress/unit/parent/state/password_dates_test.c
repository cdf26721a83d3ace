/* The dates of passwords, under a clock that is set late. */
#include <sys/wait.h>

#include <stddef.h>
#include <stdio.h>
#include <unistd.h>

#include "common/clock.h"
#include "regress/lib/test.h"
#include "weaved/parent/state/password_dates.h"

#define RIGHT 1800000000
#define WRONG (RIGHT - 400 * 86400)
#define FILE_NAME "state/password-dates"

static time_t wall;

FAKE(time_t, time, time_t *unused)
{
	return wall;
}

FAKE(uint64_t, clock_ms, clockid_t clock)
{
	return 50000;
}

/* Returns true if a daemon that runs at these two times has this date. */
static bool
daemon_dates(time_t start, time_t later, time_t date)
{
	char error[CONF_ERROR_MAX];
	struct state *state;
	int status;

	if (fork() == 0) {
		wall = start;
		state = state_open("state", error);
		password_dates_get(state, false, "secret", 6);
		wall = later;
		_exit(password_dates_get(state, false, "secret", 6).since !=
		    (uint64_t)date);
	}
	return wait(&status) != -1 && status == 0;
}

TEST(date_follows_a_step_of_the_clock)
{
	ATF_CHECK(daemon_dates(WRONG, RIGHT, RIGHT));
	ATF_CHECK(daemon_dates(RIGHT, RIGHT, RIGHT));
}

TEST(step_between_two_daemons_counts_too)
{
	ATF_CHECK(daemon_dates(WRONG, WRONG, WRONG));
	ATF_CHECK(daemon_dates(RIGHT, RIGHT, RIGHT));
}

TEST(date_of_an_earlier_boot_stays)
{
	const long id = offsetof(struct state_password_dates, boot_id);
	FILE *file;

	ATF_CHECK(daemon_dates(RIGHT, RIGHT, RIGHT));
	ATF_REQUIRE((file = fopen(FILE_NAME, "r+")) != NULL);
	ATF_REQUIRE(fseek(file, id, SEEK_SET) == 0);
	ATF_REQUIRE(fputc('x', file) != EOF && fclose(file) == 0);
	ATF_CHECK(daemon_dates(WRONG, RIGHT + 86400, RIGHT));
	/* The file of 0.11.0 names no boot. */
	ATF_REQUIRE(truncate(FILE_NAME, id) == 0);
	ATF_CHECK(daemon_dates(WRONG, RIGHT + 86400, RIGHT));
}
