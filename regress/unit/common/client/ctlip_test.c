/* Requests to IPAM, and this host's own address, with a played daemon. */
#include <net/if.h>

#include "common/client/expose.h"
#include "regress/lib/fakes/faked_steps.h"

#define POD(n) (0x0a200000u + (n))

static struct {
	struct ctl_address rows[4]; /* a free row has no id */
	bool has_ipam, silent;
	uint32_t version;
	enum cause warning;
	enum cause refusal;
} played = {.has_ipam = true, .version = CTL_VERSION};
static char error[CTLCLIENT_ERROR_MAX];

FAKE(void, ctlclient_set_timeout, struct ctlclient *client, int timeout_ms)
{
}

FAKE(uint32_t, ctlclient_version, const struct ctlclient *client)
{
	return played.version;
}

FAKE(enum cause, ctlclient_refusal, const struct ctlclient *client)
{
	return played.refusal;
}

FAKE(unsigned, if_nametoindex, const char *name)
{
	errno = strcmp(name, "gone") == 0 ? ENODEV : EMFILE;
	return strcmp(name, "there") == 0;
}

static void
show(uint32_t parts, ctlclient_row row, void *arg)
{
	static const struct ctl_ipam ipam;
	static const struct ctl_status status = {
	    .mtu = 1400, .bridge = "weave"};
	const struct ctl_cause warning = {played.warning, CTL_WARNING};

	if (parts & CTL_SHOW_STATUS) {
		row(arg, CTL_STATUS, &status, sizeof(status));
		row(arg, CTL_CAUSE, &warning, sizeof(warning));
	}

	if (played.has_ipam && (parts & CTL_SHOW_IPAM))
		row(arg, CTL_IPAM, &ipam, sizeof(ipam));
	for (size_t i = 0; i < NROWS(played.rows); i++)
		if (played.rows[i].id[0] != '\0')
			row(arg, CTL_ADDRESS, &played.rows[i],
			    sizeof(*played.rows));
}

FAKE(int, ctlclient_query, struct ctlclient *client, uint32_t type,
    const void *data, size_t len, ctlclient_row row, void *arg, char *why)
{
	static const char *const names[] = {[CTL_SHOW] = "show",
	    [CTL_IP_ALLOCATE] = "allocate",
	    [CTL_IP_CLAIM] = "claim",
	    [CTL_IP_RELEASE] = "release",
	    [CTL_EXPOSE] = "expose",
	    [CTL_HIDE] = "hide",
	    [CTL_ATTACHED] = "report"};
	const struct ctl_ip_answer answer = {POD(1), 12};

	if (step_fails("%s", names[type]))
		return step_result(true, why);
	if (type == CTL_SHOW)
		show(((const struct ctl_show *)data)->parts, row, arg);
	else if (row != NULL && !played.silent)
		row(arg, CTL_IP_ANSWER, &answer, sizeof(answer));
	for (size_t i = 0; type == CTL_IP_RELEASE && i < NROWS(played.rows);
	    i++)
		if (strcmp(played.rows[i].id, data) == 0)
			played.rows[i].id[0] = '\0';
	return 0;
}

TEST(failed_release_counts_unless_the_address_is_surely_gone)
{
	played.rows[0] = (struct ctl_address){"web", POD(1), 12};
	steps_begin("release", 0);
	ATF_CHECK_EQ(-1, ctlip_release(NULL, "web", 0, error));
	ATF_CHECK_EQ(-1, ctlip_release(NULL, "web", POD(1), error));
	ATF_CHECK_EQ(0, ctlip_release(NULL, "web", POD(2), error));
	ATF_CHECK_EQ(0, ctlip_release(NULL, "db", 0, error));
	steps_begin("", 0);
	ATF_CHECK_EQ(-1, ctlip_release(NULL, "db", 0, error));
	CHECK_TEXT("release", error);

	steps_begin(NULL, 0);
	played.silent = true;
	ATF_CHECK_EQ(-1,
	    ctlip_claim(
		NULL, "web", CTL_IP_PORT_NO, &(struct ipnet){0}, false, error));
	CHECK_HAS(error, "no answer");
}

TEST(only_ports_that_are_surely_gone_lose_their_addresses)
{
	played.rows[0] = (struct ctl_address){CTL_PORT_ID "gone", POD(1)};
	played.rows[1] = (struct ctl_address){CTL_PORT_ID "there", POD(2)};
	played.rows[2] = (struct ctl_address){CTL_PORT_ID "unknown", POD(3)};
	played.rows[3] = (struct ctl_address){"name:gone", POD(4)};
	for (int i = 0; i < 2; i++) {
		steps_begin(i == 0 ? "show" : "release", 1);
		ATF_CHECK_EQ(-1, ctlip_release_gone(NULL, error));
	}
	steps_begin(NULL, 0);
	ATF_CHECK_EQ(0, ctlip_release_gone(NULL, error));
	CHECK_TEXT("show;release;show;", steps.list);
	CHECK_TEXT("", played.rows[0].id);
}

static void
check_expose(uint32_t addr, const char *wanted)
{
	struct ctl_expose got;
	const int result = expose_host(
	    NULL, &(struct ctl_expose){addr, 12}, 1000, &got, error);

	ATF_CHECK_EQ(failed_at("") ? -1 : 0, result);
	CHECK_TEXT(wanted, steps.list);
	steps_begin(steps.failing, steps.nth);
}

TEST(address_is_released_only_if_it_is_new_and_surely_not_on_the_bridge)
{
	static const enum cause unsure[] = {
	    CAUSE_NONE, CAUSE_NOT_SAVED, CAUSE_NETCFG_ENDED};

	check_expose(POD(1), "show;claim;expose;claim;");
	steps_begin("show", 0);
	check_expose(POD(1), "show;");
	steps_begin("claim", 1);
	check_expose(POD(1), "show;claim;");
	steps_begin("claim", 2);
	check_expose(POD(1), "show;claim;expose;claim;hide;");

	steps_begin("expose", 0);
	for (size_t i = 0; i < NROWS(unsure); i++) {
		played.refusal = unsure[i];
		check_expose(POD(1), "show;claim;expose;");
	}
	played.refusal = CAUSE_DENIED;
	check_expose(0, "allocate;expose;");
	played.rows[0] = (struct ctl_address){CTL_EXPOSE_ID, POD(1), 12};
	check_expose(POD(1), "show;claim;expose;");
	check_expose(POD(2), "show;claim;expose;release;");
	played.has_ipam = false;
	steps_begin(NULL, 0);
	check_expose(POD(1), "show;expose;");
}

TEST(address_is_hidden_before_and_after_its_release)
{
	for (unsigned n = 1; n <= 5; n++) {
		played.rows[0] =
		    (struct ctl_address){CTL_EXPOSE_ID, POD(1), 12};
		steps_begin("", n);
		ATF_CHECK_EQ(n < 5 ? -1 : 0, expose_hide(NULL, 0, error));
	}
	CHECK_TEXT("hide;show;release;hide;", steps.list);
	played.rows[0] = (struct ctl_address){CTL_EXPOSE_ID, POD(1), 12};
	played.refusal = CAUSE_NOT_EXPOSED;
	steps_begin("hide", 2);
	ATF_CHECK_EQ(0, expose_hide(NULL, POD(2), error));
	CHECK_TEXT("hide;show;", steps.list);
	steps_begin("hide", 2);
	ATF_CHECK_EQ(0, expose_hide(NULL, POD(1), error));
}

TEST(success_is_reported_only_to_end_a_warning)
{
	for (unsigned i = 0; i < 4; i++) {
		struct ctlip_status status;

		played.warning = i == 1 ? CAUSE_NOT_ATTACHED : CAUSE_PATH_LOSES;
		played.version = CTL_VERSION_SETTINGS - (i == 3);
		steps_begin(NULL, 0);
		ATF_REQUIRE_EQ(0, ctlip_status(NULL, &status, error));
		ctlip_report_attach(NULL, &status, i < 2 ? NULL : "no room");
		CHECK_HAS_IF(i == 1 || i == 2, steps.list, "report");
	}
}
