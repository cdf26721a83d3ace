/*
 * Two hosts do not connect if their passwords differ, or if only one host has a
 * password. Both report why.
 */
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

static void password_start(struct pair *);
static void password_apart(struct pair *);

static void
password_start(struct pair *pair)
{
	host_start(pair->a);
	host_start(pair->b);
	pair->x = net_pod(pair->a, PAIR_MTU);
	pair->y = net_pod(pair->b, PAIR_MTU);
}

static void
password_apart(struct pair *pair)
{
	ATF_CHECK_EQ(0, host_connections(pair->a, "established", NULL));
	ATF_CHECK_EQ(0, host_connections(pair->b, "established", NULL));
	ATF_CHECK(!pod_pings(pair->x, pair->y, 56));
	ATF_CHECK(!pod_pings(pair->y, pair->x, 56));
	net_check(pair->net);
}

TEST(wrong_password_is_named_on_both_hosts)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	snprintf(pair.b->password, sizeof(pair.b->password), "another one");
	password_start(&pair);
	NET_WAIT(host_has_cause(pair.a, CAUSE_PASSWORD));
	NET_WAIT(host_has_cause(pair.b, CAUSE_PASSWORD));
	password_apart(&pair);
}

/*
 * An editor left a carriage return after the password of one host. That host
 * must report the carriage return, because nobody sees it when comparing the
 * passwords.
 */
TEST(carriage_return_is_reported)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	char output[4096];

	snprintf(pair.b->password, sizeof(pair.b->password), "%s\r",
	    pair.a->password);
	password_start(&pair);
	NET_WAIT(host_has_cause(pair.b, CAUSE_PASSWORD));
	ATF_CHECK_EQ(1, host_ctl(pair.b, output, sizeof(output), "doctor"));
	ATF_CHECK_MSG(strstr(output, "such as a carriage return") != NULL &&
		strstr(output, "sed -i") != NULL,
	    "%s", output);
	password_apart(&pair);
}

TEST(missing_password_of_dialler_is_named)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair.b->password[0] = '\0';
	host_option(pair.a, "protocol", "mixed");
	password_start(&pair);
	NET_WAIT(host_has_cause(pair.a, CAUSE_PASSWORD_HERE));
	NET_WAIT(host_has_cause(pair.b, CAUSE_PASSWORD_THERE));
	password_apart(&pair);
}

TEST(missing_password_of_listener_is_named)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair.a->password[0] = '\0';
	host_option(pair.b, "protocol", "mixed");
	password_start(&pair);
	NET_WAIT(host_has_cause(pair.a, CAUSE_PASSWORD_THERE));
	NET_WAIT(host_has_cause(pair.b, CAUSE_PASSWORD_HERE));
	password_apart(&pair);
}
