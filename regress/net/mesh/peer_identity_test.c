/*
 * Hosts with the same name, a host that dials itself, and peers given by host
 * name.
 */
#include <netdb.h>

#include <string.h>

#include "common/addr.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

static uint64_t start_on(struct host *, const char *, size_t *);

TEST(duplicate_peer_id_is_refused_by_both)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_option(pair.b, "name", "%s", pair.a->name);
	host_start(pair.a);
	host_start(pair.b);
	NET_WAIT(host_has_cause(pair.b, CAUSE_NAME));
	NET_WAIT(host_has_cause(pair.a, CAUSE_NAME));
	ATF_CHECK_EQ(0, host_connections(pair.a, "established", NULL));
	ATF_CHECK_EQ(0, host_connections(pair.b, "established", NULL));
}

/*
 * If two hosts have the same name, the one that connected first stays
 * connected, and all hosts say what is wrong.
 */
TEST(first_holder_of_peer_id_stays_connected)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct host *copy = net_host(pair.net);
	char both[64];

	pair_start(&pair, PAIR_MTU);
	host_option(copy, "name", "%s", pair.b->name);
	host_peer(copy, pair.a->address);
	host_start(copy);
	snprintf(
	    both, sizeof(both), "%s and %s", pair.b->address, copy->address);
	NET_WAIT(host_doctor_says(copy, both));
	NET_WAIT(host_doctor_says(pair.a, both));
	NET_WAIT(host_doctor_says(pair.b, both));
	pair_require(&pair);
	ATF_CHECK_EQ(0, host_connections(copy, "established", NULL));
	net_check(pair.net);
}

#define MACHINE1 "4c4c4544-0043-3010-8052-b4c04f564231"
#define MACHINE1_CAPITALS "4C4C4544-0043-3010-8052-B4C04F564231"
#define MACHINE2 "4c4c4544-0043-3010-8052-b4c04f564232"

/*
 * Starts the daemon on a host with the given machine UUID. Returns the node's
 * name and, in *addresses, how many addresses it has assigned.
 */
static uint64_t
start_on(struct host *host, const char *machine, size_t *addresses)
{
	uint64_t peer_id = PEER_ID_UNKNOWN;
	json_t *status, *list;

	host->machine = machine;
	host_start(host);
	status = host_show(host, "status");
	peer_id_parse(json_string_value(json_object_get(
			  json_object_get(status, "Router"), "Name")),
	    &peer_id);
	json_decref(status);
	list = host_show(host, "ip list");
	*addresses = json_array_size(list);
	json_decref(list);
	ATF_REQUIRE(peer_id != PEER_ID_UNKNOWN);
	return peer_id;
}

/*
 * If the state directory was copied from a machine with another UUID, the
 * daemon does not use the name and the addresses in it. If this machine has no
 * UUID, or if no UUID was saved in the directory, the daemon cannot recognize a
 * copy, so it uses the saved name and addresses.
 */
TEST(state_of_other_machine_is_not_used)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = net_host(net);
	char buf[256];
	uint64_t peer_id, copy;
	size_t n;

	host_option(host, "name", "%s", "");
	host_option(host, "ipalloc-range", "10.32.0.0/12");
	host_option(host, "ipalloc-init", "consensus=1");
	peer_id = start_on(host, "", &n);
	ATF_REQUIRE_EQ(0, host_ctl(host, buf, sizeof(buf), "ip allocate x"));
	ATF_REQUIRE_EQ(0, host_ctl(host, buf, sizeof(buf), "expose"));
	host_stop(host);

	ATF_CHECK_EQ(peer_id, start_on(host, MACHINE1, &n));
	host_stop(host);
	ATF_CHECK_EQ(peer_id, start_on(host, "", &n));
	host_stop(host);
	ATF_CHECK_EQ(peer_id, start_on(host, MACHINE1_CAPITALS, &n));
	ATF_CHECK_EQ(2, n);
	host_stop(host);

	/* The copy of the machine has just booted, so it has no bridge yet. */
	net_run(host->ns, "ip link delete weave");
	copy = start_on(host, MACHINE2, &n);
	ATF_CHECK(copy != peer_id);
	ATF_CHECK_EQ(0, n);
	ATF_CHECK(host_log_has(host, "this machine is a copy of"));
	ATF_CHECK(net_try(host->ns,
		      "ip -4 -o address show weave | grep -q inet") != 0);
	host_stop(host);
	ATF_CHECK_EQ(copy, start_on(host, MACHINE2, &n));
}

TEST(own_address_as_peer_is_harmless)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_peer(pair.a, pair.a->address);
	pair_start(&pair, PAIR_MTU);
	NET_WAIT(host_has_cause(pair.a, CAUSE_OURSELF));
	ATF_CHECK_EQ(1, host_connections(pair.a, "established", NULL));
	net_check(pair.net);
}

/*
 * The status shows why two configured names give no connection: one resolves to
 * the host itself, the other does not exist.
 */
TEST(status_explains_useless_names)
{
	struct addrinfo *list;
	struct pair pair;

	if (getaddrinfo("localhost", NULL, NULL, &list) != 0)
		atf_tc_skip("this machine does not know localhost");
	freeaddrinfo(list);
	pair = pair_new(NET_ENCRYPTED);
	host_peer(pair.a, "localhost");
	host_peer(pair.a, "nobody.invalid");
	pair_start(&pair, PAIR_MTU);
	NET_WAIT(host_has_cause(pair.a, CAUSE_OURSELF));
	NET_WAIT(host_has_cause(pair.a, CAUSE_LOOKUP));
	ATF_CHECK_EQ(1, host_connections(pair.a, "established", NULL));
	net_check(pair.net);
}
