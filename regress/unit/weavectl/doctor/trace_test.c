/* Which probes doctor sends from a client, and what it makes of the answers. */
#include <fcntl.h>
#include <unistd.h>

#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/doctor/selftest.h"
#include "weavectl/doctor/trace_internal.h"

#define CLIENT "10.32.0.1"
#define SERVER "10.32.0.2"
#define OUTSIDE "192.0.2.1"
#define GROUP "239.1.1.1"
#define POD_LINK 2

static const struct ctl_ipam_peer here = {SAMPLE_NAME(1), .self = 1},
				  there = {SAMPLE_NAME(2)};
static struct report report;
static struct trace client, server;
static struct doctor_checks checks;
static struct doctor_failure failure; /* the last one that was diagnosed */
static char elsewhere[DOCTOR_TEXT_MAX];
static struct {
	struct doctor_pings pings;
	int tcp_error, udp_error;
	bool certain; /* the result of a diagnosis */
	const char *advice; /* that of a diagnosis */
	int link; /* by which the client sends */
	uint64_t cached_mac, real_mac;
	bool client_has_problem;
} net;

static const char *
text_of(struct ipaddr addr)
{
	static char text[IPADDR_STRLEN];

	return ipaddr_is_set(addr) ? ipaddr_format(addr, text) : "any";
}

FAKE(struct netlink *, netlink_open, int ns)
{
	return ns != -1 && step_fails("netlink") ? NULL
						 : (struct netlink *)&net;
}

FAKE(void, netlink_close, struct netlink *netlink)
{
}

FAKE(int, netlink_enter, int ns)
{
	return step_fails("enter") ? -1 : 100;
}

FAKE(void, netlink_leave, int ns)
{
}

FAKE(int, netlink_lookup, struct netlink *netlink, struct ipaddr to,
    struct netlink_route *route)
{
	route->index = net.link;
	return step_fails("route") ? -1 : 0;
}

FAKE(int, netlink_list_neighbours, struct netlink *netlink, int index,
    void (*found)(void *, uint32_t, const uint8_t *), void *arg)
{
	uint8_t mac[PEERNAME_LEN];

	peername_put(net.cached_mac, mac);
	found(arg, ipnet_ipv4(&server.net), mac);
	found(arg, ipnet_ipv4(&server.net) + 1, (const uint8_t *)"others");
	return 0;
}

FAKE(int, acd_probe, const struct ctl_status *status, uint32_t addr, int probes,
    uint8_t *mac)
{
	peername_put(net.real_mac, mac);
	return net.real_mac != 0;
}

FAKE(int, doctor_open_ns, struct netlink *netlink, int nsid, const char *hint)
{
	return step_fails("ns %s", hint) ? -1 : open(".", O_RDONLY);
}

FAKE(bool, trace_resolve, struct trace *trace, const char *text, bool no_peers)
{
	struct trace end = strcmp(text, "client") == 0 ? client : server;

	if (step_fails("resolve %s", text))
		return false;
	end.client_netlink = trace->client_netlink;
	*trace = end;
	return true;
}

FAKE(void, trace_walk, struct trace *trace, const struct doctor_check *result,
    struct doctor_checks *list)
{
	const bool is_client = strcmp(trace->address, client.address) == 0;

	step_fails("walk %s%s", trace->address, result != NULL ? " told" : "");
	doctor_add(list, "step")->verdict =
	    is_client && net.client_has_problem ? DOCTOR_PROBLEM : DOCTOR_OK;
}

FAKE(void, doctor_ping, struct doctor_pings *pings)
{
	step_fails("ping %s", pings->few ? "few" : "many");
	pings->answered = net.pings.answered;
	pings->only_small = net.pings.only_small;
	pings->error = net.pings.error;
}

FAKE(void, doctor_probe, struct endpoint at, bool ports,
    struct doctor_probe *probe)
{
	step_fails("probe %u from %s", at.port, text_of(probe->from));
	probe->tried_ports = true;
	probe->has_echo = net.pings.answered;
	probe->tcp_error = net.tcp_error;
}

FAKE(int, doctor_probe_udp, struct ipaddr from, struct endpoint to)
{
	return net.udp_error;
}

FAKE(bool, doctor_diagnose, const struct doctor_failure *asked,
    struct doctor_check *check)
{
	step_fails("diagnose");
	failure = *asked;
	strlcpy(elsewhere, asked->elsewhere != NULL ? asked->elsewhere : "",
	    sizeof(elsewhere));
	doctor_advise(check, "%s", net.advice);
	return net.certain;
}

FAKE(const struct doctor_checks *, selftest_for_doctor, struct call *call,
    const struct report *status, selftest_visitor *visitor, void *arg)
{
	static struct doctor_checks tried;

	if (step_fails("new pod"))
		return NULL;
	visitor(arg, 100, doctor_add(&tried, "pod"));
	return &tried;
}

/* Addresses in 10/8 and fd00::/8 are those of pods of this host. */
static void
make_end(struct trace *end, const char *address, uint16_t port)
{
	*end = (struct trace){&report, .sender = "", .at.port = port};
	ATF_REQUIRE(ipnet_parse_address(address, &end->net));
	end->at.addr = ipnet_address(&end->net);
	strlcpy(end->name, address, sizeof(end->name));
	strlcpy(end->address, address, sizeof(end->address));
	strlcpy(end->port_label.name, address, sizeof(end->port_label.name));
	end->inside =
	    strncmp(address, "10.", 3) == 0 || strncmp(address, "fd", 2) == 0;
	if (end->inside) {
		end->owner = &here;
		end->pod.port =
		    (struct netlink_link){.index = 7, .peer = POD_LINK};
	}
}

static void
move_to_other_host(struct trace *end)
{
	end->owner = &there;
	end->pod.port.index = 0;
}

/* A pod of this host is the client, and everything works. */
static void
begin(const char *target, uint16_t port)
{
	static const struct ctl_ipam ipam = {
	    .subnet_addr = 0x0a200000, .subnet_len = 12};
	static const struct ctl_peer peer = {SAMPLE_NAME(2), "host2"};

	if (report.status.port == 0) {
		report.status.port = 6783;
		sample_add(&report, CTL_IPAM, &ipam, sizeof(ipam));
		sample_add(&report, CTL_PEER, &peer, sizeof(peer));
	}
	make_end(&client, CLIENT, 0);
	make_end(&server, target, port);
	memset(&net, 0, sizeof(net));
	net.pings.answered = true;
	net.link = POD_LINK;
	net.advice = "";
	steps_begin(NULL, 0);
}

/* Traces from the client to the server, and returns the last line. */
static const struct doctor_check *
trace(void)
{
	static char first[] = "client", second[] = "server";
	const int free_fd = open(".", O_RDONLY);
	struct endpoint at;

	close(free_fd);
	checks.count = 0;
	failure = (struct doctor_failure){0};
	doctor_trace_from(
	    NULL, &report, (char *[]){first, second}, &checks, &at);
	ATF_CHECK(fcntl(free_fd, F_GETFD) == -1);
	ATF_CHECK(fcntl(free_fd + 1, F_GETFD) == -1);
	return &checks.list[checks.count - 1];
}

TEST(unknown_end_is_named)
{
	for (unsigned n = 1; n <= 2; n++) {
		begin(SERVER, 0);
		steps_begin("resolve", n);
		CHECK_HAS(trace()->text,
		    n == 1 ? "client is neither" : "server is neither");
		ATF_CHECK_EQ(1, checks.count);
	}
	steps_begin("resolve", 0);
	ATF_CHECK(!doctor_trace(
	    NULL, &report, "server", &checks, &(struct endpoint){0}));
	CHECK_TEXT("", steps.later);
}

static const struct answer {
	const char *target;
	uint16_t port;
	struct doctor_pings pings;
	int tcp_error;
	enum doctor_verdict verdict;
	const char *text;
	unsigned diagnosed; /* kinds of probes */
} answers[] = {
    {SERVER, 0, {.answered = true}, 0, DOCTOR_OK, "answers a ping, also"},
    {SERVER, 0, {.answered = true}, ECONNREFUSED, DOCTOR_OK, "a ping, also"},
    {SERVER, 0, {.answered = true}, ETIMEDOUT, DOCTOR_UNKNOWN,
	"a ping, but not TCP", DOCTOR_TCP},
    {SERVER, 0, {.answered = false}, ECONNREFUSED, DOCTOR_UNKNOWN,
	"TCP, but no ping", DOCTOR_PING},
    {SERVER, 0, {.error = ECONNREFUSED}, ECONNREFUSED, DOCTOR_PROBLEM,
	"does not answer", DOCTOR_TCP | DOCTOR_PING},
    {SERVER, 80, {.answered = false}, ETIMEDOUT, DOCTOR_PROBLEM,
	"does not answer", DOCTOR_TCP},
    {SERVER, 80, {.answered = true, .only_small = true}, 0, DOCTOR_PROBLEM,
	"small packets", DOCTOR_PING | DOCTOR_FULL},
    {SERVER, 80, {.answered = true}, 0, DOCTOR_OK, "accepts the connection"},
    {SERVER, 80, {.answered = true}, ECONNREFUSED, DOCTOR_PROBLEM,
	"refuses TCP port 80", DOCTOR_TCP | DOCTOR_REFUSED},
    {SERVER, 80, {.answered = true}, ETIMEDOUT, DOCTOR_PROBLEM,
	"not at TCP port 80", DOCTOR_TCP},
    {OUTSIDE, 0, {.answered = true}, ETIMEDOUT, DOCTOR_OK, "answers a ping"},
    {OUTSIDE, 0, {.only_small = true}, 0, DOCTOR_OK, "answers TCP"},
    {OUTSIDE, 80, {.answered = true, .only_small = true}, 0, DOCTOR_UNKNOWN,
	"small packets", DOCTOR_PING | DOCTOR_FULL},
    {OUTSIDE, 80, {.answered = true, .only_small = true}, ECONNREFUSED,
	DOCTOR_PROBLEM, "refuses", DOCTOR_TCP | DOCTOR_REFUSED},
};

TEST(answers_decide_the_verdict_and_what_is_diagnosed)
{
	for (size_t i = 0; i < NROWS(answers); i++) {
		const struct answer *row = &answers[i];
		const struct doctor_check *line;

		begin(row->target, row->port);
		net.pings = row->pings;
		net.tcp_error = row->tcp_error;
		line = trace();
		CHECK_HAS(line->text, row->text);
		CHECK_TEXT("answer", line->name);
		ATF_CHECK_EQ_MSG(row->verdict, line->verdict, "%zu", i);
		ATF_CHECK_EQ_MSG(row->diagnosed, failure.kinds, "%zu", i);
		ATF_CHECK(failure.kinds == 0 ||
		    failure.to.port ==
			(row->port != 0 ? row->port : DOCTOR_DISCARD));
		CHECK_HAS_IF(server.inside, steps.list, "ping many");
		ATF_CHECK(occurrences(steps.list, "ping ") <= 1);
		ATF_REQUIRE_EQ(3, checks.count);
		ATF_CHECK_STREQ("server:", checks.list[1].heading);
	}

	/* Lost large packets are a problem if this host drops them. */
	begin(OUTSIDE, 80);
	net.pings.only_small = net.certain = true;
	ATF_CHECK_EQ(DOCTOR_PROBLEM, trace()->verdict);
}

TEST(silence_at_a_udp_port_proves_nothing)
{
	static const struct {
		int error;
		bool certain;
		enum doctor_verdict verdict;
		const char *text;
	} rows[] = {{0, false, DOCTOR_OK, "answers at UDP port 53"},
	    {ETIMEDOUT, false, DOCTOR_UNKNOWN, "does not answer at UDP"},
	    {ETIMEDOUT, true, DOCTOR_PROBLEM, "does not answer at UDP"},
	    {ECONNREFUSED, false, DOCTOR_PROBLEM, "refuses UDP"}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		begin(SERVER, 53);
		server.udp = true;
		net.pings.answered = false;
		net.tcp_error = ETIMEDOUT;
		net.udp_error = rows[i].error;
		net.certain = rows[i].certain;
		ATF_CHECK_EQ(rows[i].verdict, trace()->verdict);
		CHECK_HAS(checks.list[2].text, rows[i].text);
	}
}

TEST(client_needs_a_route_and_a_group_gets_no_probes)
{
	begin(SERVER, 0);
	steps_begin("route", 0);
	steps.error = ENETUNREACH;
	CHECK_HAS(trace()->advice, "attach both to one subnet");
	CHECK_LACKS(steps.list, "probe");
	make_end(&server, OUTSIDE, 0);
	CHECK_HAS(trace()->advice, "give it a default route");
	steps.error = EACCES;
	net.advice = "a rule";
	CHECK_TEXT("a rule", trace()->advice);

	begin(GROUP, 5000);
	CHECK_HAS(trace()->text, "has a route to " GROUP);
	CHECK_TEXT("route", checks.list[2].name);
	CHECK_HAS(steps.list, "walk " CLIENT " told;walk " GROUP ";");
	CHECK_LACKS(steps.list, "probe");
	net.link++;
	CHECK_HAS(trace()->text, "outside the mesh");
}

TEST(probes_have_the_given_source_if_the_route_fits_it)
{
	begin(SERVER, 0);
	net.link++;
	trace();
	CHECK_HAS(steps.list, "probe 9 from " CLIENT);
	make_end(&server, OUTSIDE, 0);
	CHECK_LACKS(trace()->text, "outside the mesh");
	CHECK_HAS(steps.list, "probe 6783 from any");
	steps_begin("route", 1);
	trace();
	CHECK_HAS(steps.list, "probe 6783 from " CLIENT);

	begin("fd00::2", 80);
	trace();
	CHECK_HAS(steps.list, "probe 80 from any");

	/* Both ends have names. */
	begin(OUTSIDE, 80);
	strlcpy(client.name, "web", sizeof(client.name));
	strlcpy(server.name, "example.net", sizeof(server.name));
	trace();
	CHECK_HAS(steps.list, "probe 80 from any");
	CHECK_HAS(checks.list[2].advice, CLIENT " SERVER:53/udp");
	server.inside = true;
	trace();
	ATF_CHECK_EQ(3, checks.count);
}

TEST(wrong_neighbour_entry_is_blamed)
{
	static const struct {
		bool blamed;
		const char *target;
		uint64_t cached, real;
		int tcp_error;
	} rows[] = {{true, SERVER, 1, 2, ETIMEDOUT}, {false, SERVER, 1, 2, 0},
	    {false, SERVER, 2, 2, ETIMEDOUT}, {false, SERVER, 0, 2, ETIMEDOUT},
	    {false, SERVER, 1, 0, ETIMEDOUT}, {false, OUTSIDE, 1, 2, ETIMEDOUT},
	    {false, "fd00::2", 1, 2, ETIMEDOUT}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		begin(rows[i].target, 80);
		net.cached_mac = rows[i].cached;
		net.real_mac = rows[i].real;
		net.tcp_error = rows[i].tcp_error;
		CHECK_HAS_IF(rows[i].blamed, trace()->advice, "ip neigh has");
	}
	make_end(&server, SERVER, 80);
	steps_begin("route", 0);
	CHECK_LACKS(trace()->advice, "ip neigh has");
}

static const char *
advice_elsewhere(unsigned kinds)
{
	trace_diagnose(&server, -1, (struct ipaddr){0}, kinds,
	    &(struct doctor_check){"answer"});
	return elsewhere;
}

TEST(other_host_is_named_with_the_command_to_run_there)
{
	begin(SERVER, 53);
	server.owner = &there;
	CHECK_TEXT("", advice_elsewhere(DOCTOR_TCP));
	ATF_CHECK(failure.server_ns != -1);
	server.pod.port.index = 0;
	CHECK_HAS(
	    advice_elsewhere(DOCTOR_TCP), "doctor " SERVER ":53 on host2");
	ATF_CHECK_EQ(-1, failure.server_ns);
	server.udp = true;
	server.gateway = ipaddr_from_ipv4(0x0a200009);
	CHECK_HAS(advice_elsewhere(DOCTOR_UDP),
	    "doctor 10.32.0.9 " SERVER ":53/udp on");
	server.sender = CLIENT;
	CHECK_HAS(
	    advice_elsewhere(DOCTOR_PING), "doctor " CLIENT " " SERVER " on");
	server.at.port = 0;
	CHECK_HAS(advice_elsewhere(DOCTOR_TCP), " " SERVER " on");
	server.owner = &here;
	CHECK_TEXT("", advice_elsewhere(DOCTOR_TCP));
}

TEST(underlay_is_diagnosed_if_a_lost_probe_has_entered_the_overlay)
{
	static const struct ctl_connection connection = {CTL_ESTABLISHED};

	/* Each round but the first lacks one condition. */
	for (unsigned i = 0; i < 5; i++) {
		begin(SERVER, 0);
		move_to_other_host(&server);
		server.host.connection = i == 1 ? NULL : &connection;
		if (i != 2)
			server.host.at.addr = ipaddr_from_ipv4(0xc0000202);
		net.advice = i == 3 ? "other" : DOCTOR_LEFT;
		net.pings.answered = i == 4;
		net.tcp_error = ETIMEDOUT;
		trace();
		ATF_CHECK_EQ_MSG(i == 0,
		    failure.kinds == (DOCTOR_UDP | DOCTOR_FULL), "%u", i);
	}
}

TEST(host_sends_if_it_cannot_enter_the_client)
{
	static const char *const failing[] = {"ns " CLIENT, "netlink", "enter"};

	for (size_t i = 0; i < NROWS(failing); i++) {
		begin(SERVER, 0);
		steps_begin(failing[i], 0);
		trace();
		CHECK_HAS(steps.later, "walk " CLIENT ";walk " SERVER ";");
		CHECK_HAS(checks.list[1].text, "namespace it cannot enter");
		CHECK_TEXT("", checks.list[1].advice);
	}
	net.client_has_problem = true;
	trace();
	ATF_CHECK_EQ(2, checks.count);
	net.client_has_problem = false;
	make_end(&server, GROUP, 0);
	trace();
	ATF_CHECK_EQ(2, checks.count);
}

TEST(new_pod_stands_in_for_a_client_of_another_host)
{
	begin(SERVER, 0);
	move_to_other_host(&client);
	trace();
	CHECK_HAS(
	    checks.list[1].text, "a new pod has sent in place of " CLIENT);
	ATF_CHECK(ipaddr_equal(client.at.addr, failure.spoofed));
	ATF_CHECK_EQ(DOCTOR_TCP | DOCTOR_PING | DOCTOR_FULL, failure.kinds);
	net.certain = server.udp = true;
	server.at.port = 53;
	trace();
	CHECK_HAS(checks.list[0].text, "do not get through");
	ATF_CHECK_EQ(DOCTOR_UDP, failure.kinds);

	steps_begin("new pod", 0);
	trace();
	CHECK_HAS(checks.list[1].text, "which is no pod of this host");
	CHECK_HAS(checks.list[1].advice, "doctor " SERVER " " CLIENT);

	/* Without a client, the new pod sends with its own address. */
	trace_try_from_new_pod(&server, 100, checks.list);
	CHECK_HAS(checks.list[0].text, "port 53, tried from a new pod");
}

TEST(stand_in_needs_a_local_server_in_the_default_subnet)
{
	static const struct {
		const char *client, *server;
		bool local, advised;
	} rows[] = {{CLIENT, SERVER, false, false},
	    {CLIENT, "10.200.0.2", true, true}, {"fd00::1", SERVER, true, true},
	    {"fd00::1", "fd00::2", true, true}, {OUTSIDE, SERVER, true, false}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		begin(rows[i].server, 0);
		make_end(&client, rows[i].client, 0);
		if (client.inside)
			move_to_other_host(&client);
		if (!rows[i].local)
			move_to_other_host(&server);
		trace();
		CHECK_LACKS(steps.list, "new pod");
		CHECK_HAS_IF(
		    rows[i].advised, checks.list[1].advice, "to find a rule");
	}
}
