/* Which requests "weavectl dns add" and "dns remove" make of their words. */
#include "common/names.h"
#include "regress/unit/weavectl/daemon_fixture.h"

#define DB "db." NAMES_DOMAIN
#define CONTAINER \
	"0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static struct ctl_name held; /* the daemon's only name, unless it is empty */

FAKE(void, pods_resolve, char *id)
{
}

FAKE(bool, pod_attached, const char *id, int ns, const char *ifname)
{
	return false;
}

static bool
serve_names(uint32_t type, const void *data, ctlclient_row row, void *arg)
{
	const struct ctl_name *name = data;

	if (type == CTL_SHOW)
		return !step_fails("addresses");
	if (type == CTL_NAME_LIST || type == CTL_NAME_LOOKUP) {
		if (row != NULL && held.name[0] != '\0')
			row(arg, CTL_NAME, &held, sizeof(held));
		return !step_fails(type == CTL_NAME_LIST ? "names" : "lookup");
	}
	if (step_fails("%s %s %.6s %u", type == CTL_NAME_ADD ? "add" : "remove",
		name->name, name->id, name->addr & 0xff))
		return false;
	if (type == CTL_NAME_ADD)
		held = *name;
	else if (strcmp(name->name, held.name) == 0 ||
	    strcmp(name->id, held.id) == 0)
		held.name[0] = '\0';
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
	CHECK_HAS(steps.list, "add " DB " 012345 7;");
	CHECK_TEXT("", played.err);
	steps_begin(NULL, 0);
	ATF_CHECK_EQ(
	    EXIT_DONE, RUN("dns", "add", "0123", "10.32.0.8", "--name", "db"));
	CHECK_HAS(steps.list, "addresses;add " DB " 012345 8;names;");
	CHECK_HAS(played.err, "nothing changed");
	steps_begin(NULL, 0);
	ATF_CHECK_EQ(EXIT_DONE, RUN("dns", "add", "db", "10.32.0.9"));
	CHECK_LACKS(steps.list, "addresses");
	ATF_CHECK_EQ(EXIT_DONE, RUN("dns", "lookup", "db"));
	CHECK_TEXT("10.32.0.9\n", played.out);
}

TEST(failed_request_adds_no_name)
{
	static const struct {
		const char *step;
		unsigned nth;
	} rows[] = {{"lookup", 1}, {"names", 2}, {"addresses", 1},
	    {"addresses", 2}, {"add ", 1}};

	begin_names();
	for (size_t i = 0; i < NROWS(rows); i++) {
		steps_begin(rows[i].step, rows[i].nth);
		ATF_CHECK_EQ(EXIT_FAILED, RUN("dns", "add", "db", "0123"));
		CHECK_TEXT("weavectl: refused\n", played.err);
		CHECK_TEXT("", steps.later);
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
		steps_begin(NULL, 0);
		ATF_CHECK_EQ_MSG(rows[i].status,
		    RUN("dns", "remove", rows[i].words[0], rows[i].words[1]),
		    "%s", steps.list);
		CHECK_HAS(steps.list, rows[i].last);
		ATF_CHECK_EQ(
		    rows[i].requests, played.requests[CTL_NAME_REMOVE]);
	}
}

TEST(command_of_the_old_syntax_succeeds_without_a_match)
{
	begin_names();
	for (int i = 0; i < 4; i++) {
		played.json = i & 1;
		ATF_CHECK_EQ(i < 2 ? EXIT_FAILED : EXIT_DONE,
		    i < 2 ? RUN("dns", "lookup", "db")
			  : RUN("dns-lookup", "db"));
		CHECK_HAS_IF(i < 3, played.err, "is not in the DNS");
	}
}
