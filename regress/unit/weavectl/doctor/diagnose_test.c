/* What doctor concludes from its witnesses and from the routes. */
#include <netinet/ip_icmp.h>

#include <fcntl.h>
#include <unistd.h>

#include "common/net/route_lookup.h"
#include "common/sockaddr.h"
#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/doctor/doctor.h"
#include "weavectl/doctor/witness.h"

#define CLIENT "10.32.0.1"
#define SERVER "10.32.0.2"
#define OUTSIDE "192.0.2.1"

/* The numbers are also the descriptors of the namespaces. */
enum place {
	IN_CLIENT,
	ON_HOST,
	IN_SERVER,
	PLACES
};

enum link {
	BRIDGE = 1,
	UPLINK,
	TAP
};

static const char *const places[] = {"client", "host", "server"};
static const char *const links[] = {"", "weave", "eth0", "tap0"};
static const struct ctl_status status = {.bridge = "weave", .tap = "tap0"};
static struct doctor_failure failure;
static struct doctor_check check;
static struct {
	struct witness_result results[PLACES];
	bool ended; /* the witnesses */
	bool local; /* the target is an address of the host */
	int wrong_link; /* result of the route lookup that fails */
	const char *wrong_route;
	const char *kinds[64]; /* of each open socket */
} net;

static struct ipaddr
address(const char *text)
{
	struct ipaddr addr;

	ATF_REQUIRE(ipaddr_parse(text, &addr));
	return addr;
}

static enum place
place_of(int ns)
{
	if (ns != -1)
		return ns;
	return failure.host_ns == -1 ? ON_HOST : IN_CLIENT;
}

FAKE(struct netlink *, netlink_open, int ns)
{
	return step_fails("netlink")
	    ? NULL
	    : (struct netlink *)(uintptr_t)&places[place_of(ns)];
}

FAKE(void, netlink_close, struct netlink *netlink)
{
}

FAKE(int, netlink_get_link, struct netlink *netlink, const char *name,
    struct netlink_link *link)
{
	link->index = BRIDGE;
	return step_fails("bridge") ? -1 : 0;
}

FAKE(int, netlink_get_link_by_index, struct netlink *netlink, int nsid,
    int index, struct netlink_link *link)
{
	strlcpy(link->name, links[index], sizeof(link->name));
	return 0;
}

FAKE(int, route_lookup, struct netlink *netlink, struct ipaddr from,
    struct ipaddr to, int in, char *text)
{
	const bool is_target = ipaddr_equal(to, failure.to.addr);
	char name[IPADDR_STRLEN];
	const bool wrong = step_fails("%s to %s%s%s;", *(const char **)netlink,
	    ipaddr_format(to, name), in == 0 ? "" : " from ", links[in]);

	if (text != NULL)
		strlcpy(text, wrong ? net.wrong_route : "the usual route",
		    ROUTE_TEXT_MAX);
	if (wrong)
		return net.wrong_link;
	if (is_target && net.local &&
	    *(const char **)netlink == places[ON_HOST])
		return ROUTE_LOCAL;
	return is_target && !failure.inside ? UPLINK : BRIDGE;
}

FAKE(void, witness_start, struct witness *witness, int ns,
    const struct nftrace *probe)
{
	char text[IPADDR_STRLEN];

	witness->fd = (int)place_of(ns);
	step_fails("watch %s for %s", places[witness->fd],
	    ipaddr_format(probe->from, text));
	ATF_CHECK_EQ(witness->fd == ON_HOST ? BRIDGE : 0, probe->bridge);
}

FAKE(bool, witness_has_ended, const struct witness *witness)
{
	return net.ended;
}

FAKE(void, witness_finish, struct witness *witness,
    struct witness_result *result)
{
	*result = net.results[witness->fd];
}

FAKE(uint32_t, doctor_path_mtu, struct endpoint at)
{
	return 1400;
}

FAKE(int, doctor_socket, struct ipaddr from, struct ipaddr to, int type,
    int protocol)
{
	const int fd = open(".", O_RDONLY);

	ATF_REQUIRE(fd != -1 && fd < (int)NROWS(net.kinds));
	if (type == SOCK_RAW)
		net.kinds[fd] = protocol == IPPROTO_ICMP ? "ping" : "ping6";
	else
		net.kinds[fd] = type == SOCK_STREAM ? "tcp" : "udp";
	return fd;
}

FAKE(int, setsockopt, int fd, int level, int name, const void *value,
    socklen_t len)
{
	if (level == IPPROTO_IP && name == IP_TRANSPARENT)
		step_fails("transparent4");
	if (level == IPPROTO_IPV6 && name == IPV6_TRANSPARENT)
		step_fails("transparent6");
	return 0;
}

FAKE(int, bind, int fd, const struct sockaddr *at, socklen_t len)
{
	return step_fails("bind") ? -1 : 0;
}

FAKE(int, connect, int fd, const struct sockaddr *at, socklen_t len)
{
	return step_fails("connect %s", net.kinds[fd]) ? -1 : 0;
}

FAKE(int, getsockname, int fd, union sockaddr_ip *own, socklen_t *len)
{
	if (step_fails("source"))
		return -1;
	sockaddr_put((struct endpoint){address(CLIENT)}, own);
	return 0;
}

FAKE(ssize_t, send, int fd, const uint8_t *data, size_t len, int flags)
{
	if (fd != -1)
		step_fails("%s %zu type %u", net.kinds[fd], len, data[0]);
	return 0;
}

FAKE(int, usleep, useconds_t us)
{
	return 0;
}

/* A TCP connection from this host or a pod fails; no witness has seen it. */
static void
begin(bool from_pod, const char *target)
{
	failure = (struct doctor_failure){&status, from_pod ? ON_HOST : -1, -1,
	    {address(target), 80}, DOCTOR_TCP, strcmp(target, SERVER) == 0};
	memset(&net, 0, sizeof(net));
	net.results[ON_HOST].traced = 1;
	net.wrong_route = "";
	check = (struct doctor_check){"answer"};
	steps_begin(NULL, 0);
}

static void
expect(bool certain, const char *advice)
{
	ATF_CHECK_EQ_MSG(
	    certain, doctor_diagnose(&failure, &check), "%s", check.advice);
	ATF_CHECK_EQ(certain, check.has_cause);
	CHECK_HAS(check.advice, advice);
}

TEST(probes_are_of_the_kinds_that_have_failed)
{
	static const struct {
		const char *target;
		unsigned kinds;
		const char *step;
		bool repeated;
	} rows[] = {{OUTSIDE, DOCTOR_TCP, "connect tcp;"},
	    {OUTSIDE, DOCTOR_UDP, "udp 0 "},
	    {OUTSIDE, DOCTOR_UDP | DOCTOR_FULL, "udp 1372 ", true},
	    {OUTSIDE, DOCTOR_PING, "ping 8 type 8;", true},
	    {"2001:db8::1", DOCTOR_PING | DOCTOR_FULL, "ping6 1360 type 128;",
		true}};

	for (size_t i = 0; i < 2 * NROWS(rows); i++) {
		const int free_fd = open(".", O_RDONLY);

		close(free_fd);
		begin(false, rows[i / 2].target);
		failure.kinds = rows[i / 2].kinds;
		net.ended = i % 2;
		doctor_diagnose(&failure, &check);
		CHECK_HAS(steps.list, rows[i / 2].step);
		ATF_CHECK_EQ_MSG(rows[i / 2].repeated && !net.ended,
		    occurrences(steps.list, rows[i / 2].step) > 1, "%zu", i);
		/* One more socket only finds the source address. */
		ATF_CHECK_EQ(2, occurrences(steps.list, "connect"));
		CHECK_LACKS(steps.list, "transparent");
		ATF_CHECK(fcntl(free_fd, F_GETFD) == -1);
	}
}

TEST(probes_have_the_source_that_the_witnesses_watch)
{
	begin(true, SERVER);
	failure.server_ns = IN_SERVER;
	doctor_diagnose(&failure, &check);
	CHECK_HAS(steps.list,
	    "watch client for " CLIENT ";watch host for " CLIENT
	    ";watch server for " CLIENT ";bind;connect tcp;");
	ATF_CHECK_EQ(1, occurrences(steps.list, "bind"));

	begin(true, SERVER);
	failure.from = address("10.32.0.5");
	steps_begin("source", 0);
	doctor_diagnose(&failure, &check);
	CHECK_HAS(steps.list, "watch host for 10.32.0.5;");
	steps_begin("bind", 0);
	doctor_diagnose(&failure, &check);
	CHECK_LACKS(steps.list, "connect");

	begin(true, SERVER);
	failure.spoofed = address("10.40.0.1");
	doctor_diagnose(&failure, &check);
	CHECK_HAS(steps.list, "for 10.40.0.1;transparent4;bind;");
	begin(true, "fd00::2");
	failure.spoofed = address("fd00::1");
	doctor_diagnose(&failure, &check);
	CHECK_HAS(steps.list, "for fd00::1;transparent6;bind;");
}

TEST(advice_stays_if_doctor_cannot_watch_or_may_not_guess)
{
	for (unsigned n = 1; n <= 5; n++) {
		begin(true, SERVER);
		failure.server_ns = IN_SERVER;
		failure.only_certain = n == 5;
		net.results[ON_HOST].counter[0] = 'x';
		doctor_advise(&check, "prior");
		steps_begin(n == 4 ? "bridge" : "netlink", n == 4 ? 1 : n);
		ATF_CHECK(!doctor_diagnose(&failure, &check));
		CHECK_TEXT("prior", check.advice);
		CHECK_HAS_IF(n == 5, steps.list, "watch");
	}
}

TEST(first_dropping_rule_is_the_cause)
{
	begin(true, SERVER);
	failure.server_ns = IN_SERVER;
	failure.only_certain = true;
	net.results[IN_SERVER] =
	    (struct witness_result){.dropped = "rule 2", .dropped_answer = 1};
	expect(true, "in the server, rule 2 drops the answer");
	net.results[IN_CLIENT] = (struct witness_result){.dropped = "rule 1"};
	expect(true, "");
	CHECK_TEXT("in the client, rule 1 drops the packet", check.advice);
}

TEST(each_route_that_the_packets_need_is_checked)
{
	static const struct {
		bool from_pod;
		const char *target, *lookup;
		const char *advice; /* NULL if that route is harmless */
		int link;
		const char *route;
	} rows[] = {
	    {false, OUTSIDE, "host to " OUTSIDE,
		"on this host, there is no route to " OUTSIDE},
	    {false, OUTSIDE, "host to " CLIENT},
	    {false, SERVER, "host to " SERVER,
		"take R, which does not lead to the bridge", UPLINK, "R"},
	    {true, SERVER, "client to " SERVER, "in the client, there is no"},
	    {true, SERVER, "client to " SERVER, NULL, UPLINK, "R"},
	    {true, SERVER, "server to " CLIENT, "in the server, there is no"},
	    {true, SERVER, "host to "},
	    {true, OUTSIDE, "host to " CLIENT ";", "take R, which", UPLINK,
		"R"},
	    {true, OUTSIDE, "host to " OUTSIDE ";", "no route to " OUTSIDE},
	    {true, OUTSIDE, "host to " OUTSIDE " from weave",
		"for " OUTSIDE " that arrive by weave"},
	    {true, OUTSIDE, "host to " CLIENT " from eth0",
		"for " CLIENT " that arrive by eth0"},
	};

	for (size_t i = 0; i < NROWS(rows); i++) {
		begin(rows[i].from_pod, rows[i].target);
		if (failure.inside)
			failure.server_ns = IN_SERVER;
		steps_begin(rows[i].lookup, 0);
		net.wrong_link = rows[i].link;
		net.wrong_route = rows[i].route != NULL ? rows[i].route : "";
		expect(rows[i].advice != NULL,
		    rows[i].advice != NULL ? rows[i].advice : "ARP");
	}

	/* An address of the host itself needs only the route back. */
	begin(false, SERVER);
	net.local = true;
	expect(false, "");
	begin(true, SERVER);
	net.local = true;
	expect(false, "");
	steps_begin("host to " CLIENT, 0);
	net.wrong_route = "a blackhole";
	expect(true, "");
	CHECK_TEXT("on this host, packets for " CLIENT " take a blackhole",
	    check.advice);
}

TEST(progress_of_the_probe_is_reported)
{
	static const struct {
		struct witness_result result;
		const char *advice;
		bool guess, elsewhere;
	} rows[] = {{{0}, "needs root", false, true},
	    {{1, 1, .out = TAP}, DOCTOR_LEFT, false, true},
	    {{1, 1, .out = UPLINK}, "leaves by eth0"},
	    {{1, 1, 1, .out = TAP}, "answers reach this host", true},
	    {{1, 1}, "gets to no link", true},
	    {{1}, "takes the usual route, and does not enter", true, true}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		begin(true, SERVER);
		failure.elsewhere = "ask there";
		net.results[ON_HOST] = rows[i].result;
		expect(false, rows[i].advice);
		CHECK_HAS_IF(rows[i].elsewhere, check.advice, "; ask there");

		/* Evidence takes the place of guesses, and of prior advice. */
		failure.elsewhere = NULL;
		net.results[IN_CLIENT].counter[0] = 'x';
		expect(false, "in the client, the counter 'x' has risen");
		ATF_CHECK_EQ_MSG(!rows[i].guess, occurrences(check.advice, ";"),
		    "%s", check.advice);
	}
}

TEST(masquerading_is_advised_only_for_a_pod_that_kept_its_source)
{
	static const struct {
		bool advised, from_pod;
		const char *target;
		struct witness_result result;
	} rows[] = {{true, true, OUTSIDE, {1, 1, .out = UPLINK}},
	    {false, false, OUTSIDE, {1, 1, .out = UPLINK}},
	    {false, true, SERVER, {1, 1, .out = UPLINK}},
	    {false, true, OUTSIDE, {1, 1}},
	    {false, true, OUTSIDE, {1, 1, 1, .out = UPLINK}},
	    {false, true, OUTSIDE, {1, 1, .out = UPLINK, .counter = "x"}},
	    {false, true, OUTSIDE,
		{1, 1, .out = UPLINK, .source = IPADDR4(0xc0000205)}}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		begin(rows[i].from_pod, rows[i].target);
		net.results[ON_HOST] = rows[i].result;
		if (!ipaddr_is_set(rows[i].result.source))
			net.results[ON_HOST].source = address(CLIENT);
		expect(false, "");
		CHECK_HAS_IF(rows[i].advised, check.advice, DOCTOR_MASQUERADE);
	}
	begin(true, OUTSIDE);
	net.results[ON_HOST] =
	    (struct witness_result){1, 1, .out = TAP, address(CLIENT)};
	expect(false, "if the client's gateway is another host");
}

/* Diagnoses a check that has the advice "prior" already. */
static void
expect_prior(bool certain, bool kept, const char *advice)
{
	doctor_advise(&check, "prior");
	expect(certain, advice);
	CHECK_HAS_IF(kept, check.advice, "prior");
}

TEST(only_evidence_replaces_prior_advice)
{
	struct witness_result *result = &net.results[ON_HOST];

	begin(true, OUTSIDE);
	expect_prior(false, true, "");
	CHECK_TEXT("prior", check.advice);
	failure.elsewhere = "ask there";
	expect_prior(false, true, "prior; ask there");

	*result = (struct witness_result){
	    1, .counter = "tx_dropped", .counter_link = UPLINK};
	expect_prior(false, false, "'tx_dropped' at eth0 has risen");
	failure.kinds |= DOCTOR_REFUSED;
	expect_prior(false, true, "");
	*result = (struct witness_result){1, .counter = "-A X -j REJECT"};
	expect_prior(false, false, "REJECT' has risen");

	*result = (struct witness_result){
	    1, .source = address("192.0.2.5"), failure.to, .translated = "NAT"};
	expect_prior(false, true, "to 192.0.2.5 > " OUTSIDE ";");
	result->destination.port = 81;
	expect_prior(false, false, "> " OUTSIDE ":81;");
	result->destination.port = 80;
	failure.inside = true;
	expect_prior(true, false, "on this host, NAT translates");
}
