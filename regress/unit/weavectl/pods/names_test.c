/* Which requests "weavectl dns add" and "dns remove" make of their words. */
#include <limits.h>

#include "common/names.h"
#include "regress/unit/weavectl/daemon_fixture.h"

#define DB "db." NAMES_DOMAIN
#define CONTAINER \
	"0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static struct ctl_name held; /* the daemon's only name, unless it is empty */
static bool disk_is_full; /* a request that would remove that name fails */
static unsigned answers = UINT_MAX; /* how many more the daemon lives to give */
static int others; /* how many names other containers have */
static int churn; /* how many they gain whenever weavectl asks for a change */

static bool
serve_names(uint32_t type, const void *data, ctlclient_row row, void *arg)
{
	const struct ctl_name other = {"job", "job." NAMES_DOMAIN};
	const struct ctl_name *name = data;
	char words[512];

	if (answers == 0)
		return false;
	answers--;
	if (type == CTL_SHOW)
		return true;
	if (type == CTL_NAME_LIST || type == CTL_NAME_LOOKUP) {
		if (held.name[0] != '\0' &&
		    (type == CTL_NAME_LIST || name->name[0] != '\0'))
			row(arg, CTL_NAME, &held, sizeof(held));
		for (int i = 0; type == CTL_NAME_LIST && i < others; i++)
			row(arg, CTL_NAME, &other, sizeof(other));
		return true;
	}
	others += churn;
	snprintf(words, sizeof(words), "%s %.6s %u", name->name, name->id,
	    name->addr & 0xff);
	record(type == CTL_NAME_ADD ? "add" : "remove", words);
	if (type == CTL_NAME_ADD)
		held = *name;
	else if (strcmp(name->name, held.name) == 0 ||
	    strcmp(name->id, held.id) == 0) {
		if (disk_is_full)
			return false;
		held.name[0] = '\0';
	}
	return true;
}

static void
begin_names(void)
{
	played.on_request = serve_names;
	ADD(CTL_ADDRESS, ctl_address, CONTAINER, 0x0a200007, 12);
}

TEST(name_gets_the_given_address_or_those_of_the_pod)
{
	begin_names();
	ATF_CHECK_EQ(EXIT_DONE, RUN("dns", "add", "db", "0123"));
	CHECK_HAS(played.changes, "add " DB " 012345 7;");
	CHECK_TEXT("", played.err);
	ATF_CHECK_EQ(
	    EXIT_DONE, RUN("dns", "add", "0123", "10.32.0.8", "--name", "db"));
	CHECK_HAS(played.changes, "add " DB " 012345 8;");
	CHECK_TEXT("", played.err);
	ATF_CHECK_EQ(EXIT_DONE, RUN("dns", "add", "db", "10.32.0.8", "0123"));
	CHECK_HAS(played.err, "nothing changed");
	ATF_CHECK_EQ(EXIT_DONE, RUN("dns", "add", "db", "10.32.0.9"));
	ATF_CHECK_EQ(EXIT_DONE, RUN("dns", "lookup", "db"));
	CHECK_TEXT("10.32.0.9\n", played.out);
}

TEST(failed_request_adds_no_name)
{
	static const uint32_t rows[] = {
	    CTL_NAME_LOOKUP, CTL_NAME_LIST, CTL_SHOW, CTL_NAME_ADD};

	begin_names();
	for (size_t i = 0; i < NROWS(rows); i++) {
		played.refuses = rows[i];
		ATF_CHECK_EQ(EXIT_FAILED, RUN("dns", "add", "db", "0123"));
		CHECK_TEXT("weavectl: refused\n", played.err);
		CHECK_TEXT("", played.changes);
	}
}

TEST(single_word_removes_a_name_or_else_the_names_of_a_pod)
{
	static const struct {
		const char *words[2], *last;
		unsigned requests;
		int status;
	} rows[] = {{{"db"}, "remove " DB "  0;", 1, EXIT_DONE},
	    {{"0123"}, "remove  012345 0;", 2, EXIT_DONE},
	    {{CONTAINER}, "remove  012345 0;", 1, EXIT_DONE},
	    {{"web"}, "remove  web 0;", 2, EXIT_FAILED},
	    {{"web", "pod"}, " pod 0;", 1, EXIT_FAILED},
	    {{"10.32.0.9"}, "remove   9;", 1, EXIT_FAILED}};

	begin_names();
	for (size_t i = 0; i < NROWS(rows); i++) {
		held = (struct ctl_name){CONTAINER, DB};
		ATF_CHECK_EQ_MSG(rows[i].status,
		    RUN("dns", "remove", rows[i].words[0], rows[i].words[1]),
		    "%s", played.changes);
		CHECK_HAS(played.changes, rows[i].last);
		ATF_CHECK_EQ(
		    rows[i].requests, played.requests[CTL_NAME_REMOVE]);
	}
}

/* Each of these means the daemon's name, by its first or its second meaning. */
static const char *const removals[][3] = {{"dns", "remove", "db"},
    {"dns", "remove", "0123"}, {"dns", "remove", CONTAINER},
    {"dns-remove", "db"}, {"dns-remove", "0123"}, {"dns-remove", CONTAINER}};

static int
run_removal(size_t i)
{
	held = (struct ctl_name){CONTAINER, DB};
	return RUN(removals[i][0], removals[i][1], removals[i][2]);
}

TEST(removal_that_cannot_be_saved_fails_with_the_reason)
{
	begin_names();
	disk_is_full = true;
	for (size_t i = 0; i < NROWS(removals); i++) {
		ATF_CHECK_EQ_MSG(EXIT_FAILED, run_removal(i), "row %zu", i);
		CHECK_TEXT("weavectl: refused\n", played.err);
	}
}

TEST(removal_never_succeeds_while_a_dying_daemon_keeps_the_name)
{
	begin_names();
	for (size_t i = 0; i < NROWS(removals); i++) {
		unsigned lifetime = 0;

		do {
			ATF_REQUIRE(lifetime < 100);
			answers = lifetime++;
		} while (run_removal(i) != EXIT_DONE);
		CHECK_TEXT("", held.name);
	}
}

TEST(name_is_removed_although_several_ids_begin_with_it)
{
	begin_names();
	for (uint32_t i = 0; i < 2; i++) {
		struct ctl_address row = {.addr = 0x0a200008 + i};

		snprintf(row.id, sizeof(row.id), "db%062u", i);
		sample_add(&played.rows, CTL_ADDRESS, &row, sizeof(row));
	}
	held = (struct ctl_name){CONTAINER, DB};
	ATF_CHECK_EQ(EXIT_DONE, RUN("dns-remove", "db"));
	CHECK_TEXT("remove " DB "  0;", played.changes);
}

TEST(container_that_starts_meanwhile_does_not_turn_a_name_into_a_pod)
{
	begin_names();
	churn = 1;
	held = (struct ctl_name){CONTAINER, DB};
	ATF_CHECK_EQ(EXIT_DONE, RUN("dns", "remove", "db"));
	CHECK_TEXT("remove " DB "  0;", played.changes);
}

TEST(container_that_ends_meanwhile_does_not_change_the_answer)
{
	begin_names();
	others = 10;
	churn = -1;
	held = (struct ctl_name){CONTAINER, DB};
	ATF_CHECK_EQ(EXIT_FAILED, RUN("dns", "remove", "web"));
	CHECK_HAS(played.err, "no such name");
	ATF_CHECK_EQ(EXIT_DONE, RUN("dns", "remove", "0123"));
	CHECK_TEXT("", held.name);
	ATF_CHECK_EQ(EXIT_DONE, RUN("dns", "add", "db", "10.32.0.9"));
	CHECK_TEXT("", played.err);
	ATF_CHECK_EQ(EXIT_DONE, RUN("dns", "add", "DB", "10.32.0.9"));
	CHECK_HAS(played.err, "nothing changed");
}

TEST(empty_word_removes_nothing)
{
	begin_names();
	held = (struct ctl_name){CONTAINER, DB};
	ATF_CHECK_EQ(EXIT_FAILED, RUN("dns", "remove", ""));
	CHECK_TEXT("", played.changes);
}

TEST(command_of_the_old_syntax_succeeds_without_a_match)
{
	begin_names();
	ATF_CHECK_EQ(EXIT_DONE, RUN("dns-remove", CONTAINER));
	CHECK_HAS(played.err, "no such name");
	for (int i = 0; i < 4; i++) {
		played.json = i & 1;
		ATF_CHECK_EQ(i < 2 ? EXIT_FAILED : EXIT_DONE,
		    i < 2 ? RUN("dns", "lookup", "db")
			  : RUN("dns-lookup", "db"));
		CHECK_HAS_IF(i < 3, played.err, "is not in the DNS");
	}
}
