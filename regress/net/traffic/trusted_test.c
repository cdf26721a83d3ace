/*
 * Two hosts send each other unencrypted frames only if each of them trusts the
 * subnet of the other.
 */
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

#define SUBNET "10.77.0.0/24"

static bool trusted_shown(struct host *, bool);

/*
 * Returns true if the status shows the host's only connection as trusted and
 * unencrypted. If "trusted" is false, the connection must be untrusted and
 * encrypted instead.
 */
static bool
trusted_shown(struct host *host, bool trusted)
{
	json_t *rows, *attributes;
	bool same;

	rows = host_show(host, "status connections");
	attributes = json_object_get(json_array_get(rows, 0), "Attrs");
	same = json_object_size(attributes) > 0 &&
	    json_is_true(json_object_get(attributes, "trusted")) == trusted &&
	    json_is_true(json_object_get(attributes, "encrypted")) != trusted;
	json_decref(rows);
	return same;
}

TEST(mutual_trust_disables_encryption)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_option(pair.a, "trusted-subnets", SUBNET);
	host_option(pair.b, "trusted-subnets", SUBNET);
	pair_start(&pair, PAIR_MTU);
	NET_WAIT(trusted_shown(pair.a, true));
	NET_WAIT(trusted_shown(pair.b, true));
	ATF_CHECK(watch_result(pair.net->watch).clear > 0);
	ATF_CHECK(host_log_has(pair.a, "frames are not encrypted"));
	ATF_CHECK(host_log_has(pair.b, "frames are not encrypted"));
}

TEST(one_sided_trust_keeps_encryption)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_option(pair.a, "trusted-subnets", SUBNET);
	pair_start(&pair, PAIR_MTU);
	NET_WAIT(trusted_shown(pair.a, false));
	NET_WAIT(trusted_shown(pair.b, false));
	net_check(pair.net);
}

TEST(other_subnet_keeps_encryption)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_option(pair.a, "trusted-subnets", "10.78.0.0/24");
	host_option(pair.b, "trusted-subnets", "10.78.0.0/24");
	pair_start(&pair, PAIR_MTU);
	NET_WAIT(trusted_shown(pair.a, false));
	net_check(pair.net);
}
