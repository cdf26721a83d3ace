/* A password of fewer than 8 characters serves only beside Weave Net. */
#include <string.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

#define SEVEN "kV3x9Qz"
#define EIGHT SEVEN "7"

static bool
passes_check(struct host *host, const char *password, const char *protocol)
{
	return net_try(host->ns,
		   "WEAVE_PASSWORD=%s %s -n -f /dev/null -o protocol=%s",
		   password, net_program("weaved"), protocol) == 0;
}

TEST(short_password_passes_only_with_the_protocol_of_weave_net)
{
	struct host *host = net_host(net_new(NET_ENCRYPTED));

	ATF_CHECK(!passes_check(host, SEVEN, "hardened"));
	ATF_CHECK(passes_check(host, EIGHT, "hardened"));
	ATF_CHECK(passes_check(host, SEVEN, "mixed"));
	ATF_CHECK(passes_check(host, SEVEN, "weave"));
}

static void
check_refused(struct host *host, const char *command)
{
	net_run(host->ns, "cd %s && %s -s ctl %s 2>&1 | grep -qF '%s'",
	    host->directory, net_program("weavectl"), command,
	    cause_words(CAUSE_ROTATION_PUBLIC));
}

TEST(no_command_changes_to_a_short_password)
{
	struct host *host = net_host(net_new(NET_ENCRYPTED));
	char out[8192];

	host_start(host);
	net_run(host->ns,
	    "cd %s && umask 077 && echo " SEVEN " >short && cp password good",
	    host->directory);
	check_refused(host, "password stage --file short");
	check_refused(host, "password rotate --file short");
	net_run(host->ns, "cd %s && cmp password good && cp short password",
	    host->directory);
	ATF_CHECK_EQ(0, host_ctl(host, out, sizeof(out), "config reload"));
	host_ctl(host, out, sizeof(out), "status");
	ATF_CHECK(strstr(out, cause_words(CAUSE_PASSWORD_KEPT)) != NULL);
}

TEST(short_next_password_is_not_committed)
{
	struct host *host = net_host(net_new(NET_ENCRYPTED));

	net_run(host->ns, "cd %s && umask 077 && echo " SEVEN " >password.next",
	    host->directory);
	host_start(host);
	check_refused(host, "password commit");
}
