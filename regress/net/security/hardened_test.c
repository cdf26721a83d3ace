/*
 * Tests which protocol version two hosts use, depending on the option
 * "protocol" of each, or which error both report if they cannot connect.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

static struct pair pair_of(const char *, const char *);
static void password_change(struct host *, const char *);
static void pair_meets(const char *, const char *, uint64_t);

static struct pair
pair_of(const char *a, const char *b)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_option(pair.a, "protocol", "%s", a);
	host_option(pair.b, "protocol", "%s", b);
	return pair;
}

static void
pair_meets(const char *a, const char *b, uint64_t version)
{
	struct pair pair = pair_of(a, b);
	char buf[4096];

	pair_start(&pair, PAIR_MTU);
	ATF_CHECK_EQ(version, host_sum(pair.a, "Version"));
	ATF_CHECK_EQ(version, host_sum(pair.b, "Version"));
	NET_WAIT(pod_exchanges_tcp(pair.x, pair.y, 4000000));
	NET_WAIT(pod_exchanges_tcp(pair.y, pair.x, 4000000));
	ATF_REQUIRE_EQ(0, host_ctl(pair.a, buf, sizeof(buf), "status"));
	ATF_CHECK_MSG(strstr(buf, a) != NULL, "%s", buf);
	net_check(pair.net);
}

TEST(hardened_hosts_use_version_3)
{
	pair_meets("hardened", "hardened", 3);
}

TEST(mixed_and_hardened_use_version_3)
{
	pair_meets("mixed", "hardened", 3);
}

TEST(mixed_and_weave_agree_on_version_2)
{
	pair_meets("mixed", "weave", 2);
}

TEST(hardened_and_weave_both_name_versions)
{
	struct pair pair = pair_of("hardened", "weave");

	host_start(pair.a);
	host_start(pair.b);
	NET_WAIT(host_has_cause(pair.a, CAUSE_VERSIONS));
	NET_WAIT(host_has_cause(pair.b, CAUSE_VERSIONS));
	ATF_CHECK_EQ(0, host_connections(pair.a, "established", NULL));
	ATF_CHECK_EQ(0, host_connections(pair.b, "established", NULL));
}

TEST(both_ends_report_wrong_password)
{
	struct pair pair = pair_of("hardened", "hardened");

	snprintf(pair.b->password, sizeof(pair.b->password), "another one");
	host_start(pair.a);
	host_start(pair.b);
	NET_WAIT(host_has_cause(pair.a, CAUSE_PASSWORD));
	NET_WAIT(host_has_cause(pair.b, CAUSE_PASSWORD));
	ATF_CHECK_EQ(0, host_connections(pair.a, "established", NULL));
	ATF_CHECK_EQ(0, host_connections(pair.b, "established", NULL));
}

/*
 * The mesh's name is part of the key exchange, so hosts with different names
 * cannot connect.
 */
TEST(different_mesh_names_do_not_connect)
{
	struct pair pair = pair_of("hardened", "hardened");

	host_option(pair.b, "mesh", "another");
	host_start(pair.a);
	host_start(pair.b);
	NET_WAIT(host_has_cause(pair.a, CAUSE_PASSWORD));
	NET_WAIT(host_has_cause(pair.b, CAUSE_PASSWORD));
}

static void
password_change(struct host *host, const char *password)
{
	char path[256], text[128], buf[1024];

	snprintf(path, sizeof(path), "%s/password", host->directory);
	snprintf(text, sizeof(text), "%s\n", password);
	net_write_file(path, text);
	ATF_REQUIRE_EQ(0, host_ctl(host, buf, sizeof(buf), "config reload"));
	NET_WAIT(host_log_has(host, "the key made from the password is ready"));
}

/*
 * A new password applies to new connections. The daemon derives the password's
 * key in the background, and existing connections stay up.
 */
TEST(new_password_keeps_open_connections)
{
	struct pair pair = pair_of("hardened", "hardened");

	pair_start(&pair, PAIR_MTU);
	password_change(pair.b, "another one");
	ATF_CHECK(pod_pings(pair.x, pair.y, 56));
	ATF_CHECK(host_connected(pair.a, pair.b));
	kill(host_process(pair.b, "engine"), SIGKILL);
	NET_WAIT(host_has_cause(pair.b, CAUSE_PASSWORD));
	password_change(pair.a, "another one");
	NET_WAIT_LONG(90, host_connected(pair.a, pair.b));
	NET_WAIT(pod_pings(pair.x, pair.y, 56));
	net_check(pair.net);
}
