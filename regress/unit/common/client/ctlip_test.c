/* Requests to IPAM, and this host's own address, with a played daemon. */
#include <net/if.h>
#include <errno.h>

#include "common/client/expose.h"
#include "regress/lib/fakes/played_ipam.h"

static char error[CTLCLIENT_ERROR_MAX];

FAKE(unsigned, if_nametoindex, const char *name)
{
	errno = strcmp(name, "gone") == 0 ? ENODEV : EMFILE;
	return strcmp(name, "there") == 0;
}

TEST_SETUP()
{
	new_ipam();
}

static int
refused_release(const char *id, uint32_t addr)
{
	refuse(CTL_IP_RELEASE, 0);
	return ctlip_release(daemon_client(), id, addr, error);
}

TEST(failed_release_counts_unless_the_address_is_surely_gone)
{
	assign("web", POD(1), 12);
	ATF_CHECK_EQ(-1, refused_release("web", 0));
	ATF_CHECK_EQ(-1, refused_release("web", POD(1)));
	ATF_CHECK_EQ(0, refused_release("web", POD(2)));
	ATF_CHECK_EQ(0, refused_release("db", 0));
	ipam.down = true;
	ATF_CHECK_EQ(-1, refused_release("db", 0));
	CHECK_TEXT("refused", error);
}

TEST(answer_without_an_address_is_an_error)
{
	struct ipnet address;

	ipam.silent = true;
	ATF_CHECK_EQ(-1,
	    ctlip_allocate(daemon_client(), "web", CTL_IP_PORT_NO,
		(struct subnet){0}, &address, error));
	CHECK_HAS(error, "no answer");
}

TEST(only_ports_that_are_surely_gone_lose_their_addresses)
{
	assign(CTL_PORT_ID "gone", POD(1), 12);
	assign(CTL_PORT_ID "there", POD(2), 12);
	assign(CTL_PORT_ID "unknown", POD(3), 12);
	assign("name:gone", POD(4), 12);
	for (int i = 0; i < 2; i++) {
		refuse(i == 0 ? CTL_SHOW : CTL_IP_RELEASE, 0);
		ATF_CHECK_EQ(-1, ctlip_release_gone(daemon_client(), error));
	}
	ATF_CHECK_EQ(0, ctlip_release_gone(daemon_client(), error));
	for (uint32_t i = 1; i <= 4; i++)
		ATF_CHECK_EQ(i > 1, is_assigned(POD(i)));
}

static int
expose(uint32_t addr)
{
	struct ctl_expose got;

	return expose_host(
	    daemon_client(), &(struct ctl_expose){addr, 12}, 1000, &got, error);
}

TEST(address_is_released_only_if_it_is_new_and_surely_not_on_the_bridge)
{
	static const enum cause causes[] = {
	    CAUSE_NOT_SAVED, CAUSE_NETCFG_ENDED, CAUSE_DENIED};

	for (uint32_t i = 0; i < NROWS(causes); i++) {
		ipam.refusal = causes[i];
		refuse(CTL_EXPOSE, 0);
		ATF_CHECK_EQ(-1, expose(POD(1 + i)));
		ATF_CHECK_EQ(
		    causes[i] != CAUSE_DENIED, is_assigned(POD(1 + i)));
	}
	refuse(CTL_EXPOSE, 0);
	ATF_CHECK(expose(POD(1)) == -1 && is_assigned(POD(1)));
}

TEST(address_is_kept_if_the_daemon_dies_while_exposing_it)
{
	ipam.hangs_up = true;
	refuse(CTL_EXPOSE, 0);
	ATF_CHECK(expose(POD(1)) == -1 && is_assigned(POD(1)));
	CHECK_HAS(error, "may still be made");
}

TEST(failed_expose_leaves_no_address_on_the_bridge)
{
	for (unsigned n = 0; ipam.refuses == 0; n++) {
		int result;

		refuse(ANY_REQUEST, n);
		result = expose(POD(1));
		ATF_CHECK_EQ(ipam.refuses == 0 ? -1 : 0, result);
		ATF_CHECK_EQ(result == 0 ? POD(1) : 0, ipam.exposed);
	}
}

TEST(address_is_released_only_after_it_is_hidden)
{
	for (unsigned n = 0; ipam.refuses == 0; n++) {
		int result;

		ATF_REQUIRE_EQ(0, expose(POD(1)));
		refuse(ANY_REQUEST, n);
		result = expose_hide(daemon_client(), 0, error);
		ATF_CHECK_EQ(ipam.refuses == 0 ? -1 : 0, result);
		ATF_CHECK(ipam.exposed == 0 || is_assigned(POD(1)));
	}
	ATF_CHECK(ipam.exposed == 0 && !is_assigned(POD(1)));
}

TEST(failed_hide_says_whether_it_has_changed_something)
{
	for (unsigned n = 0; ipam.refuses == 0; n++) {
		ATF_REQUIRE_EQ(0, expose(POD(1)));
		refuse(ANY_REQUEST, n);
		if (expose_hide(daemon_client(), POD(1), error) == -1)
			ATF_CHECK_EQ_MSG(ipam.exposed == 0,
			    strstr(error, "partly made") != NULL,
			    "request %u: %s", n, error);
	}
}

TEST(partly_made_hide_does_not_quote_that_nothing_was_changed)
{
	ATF_REQUIRE_EQ(0, expose(POD(1)));
	ipam.refusal = CAUSE_UNCHANGED;
	refuse(CTL_HIDE, 1);
	ATF_CHECK_EQ(-1, expose_hide(daemon_client(), POD(1), error));
	CHECK_HAS(error, "partly made");
	CHECK_HAS(error, "state-directory");
	/* This is the played daemon's text for every refusal. */
	ATF_CHECK_MSG(strstr(error, "refused") == NULL, "%s", error);
}

TEST(hide_leaves_the_address_of_another_owner)
{
	assign("web", POD(2), 12);
	ATF_CHECK_EQ(0, expose_hide(daemon_client(), POD(2), error));
	ATF_CHECK(is_assigned(POD(2)));
}
