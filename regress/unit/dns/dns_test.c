/*
 * Whom the dns process serves, and whether it looks a name up or relays it. Its
 * sockets, the other processes and the upstream servers are fakes.
 */
#include <sys/socket.h>

#include <fcntl.h>
#include <net/if.h>
#include <setjmp.h>

#include "regress/lib/fakes/call_log.h"
#include "weaved/dns/addr_filter.h"
#include "weaved/dns/upstream.h"
#include "weaved/privsep/ctlpipe.h"

#define LOOPBACK 0x7f000001
#define TYPE_A 1
#define TYPE_SOA 6
#define TYPE_PTR 12
#define TYPE_TXT 16
#define TYPE_AAAA 28
#define TYPE_ANY 255
#define PER_ADDRESS 64
#define ALL_SENDERS 480

static jmp_buf started;
static const struct dispatch_entry *table;
static size_t entries;
static const struct ctlpipe_ops *control;
static bool control_busy;
static event_callback_fn ready, udp_ready, tcp_ready;
static struct event_base *base;
static uint64_t now;
/* the timer that was set last */
static struct event *timer;
static uint64_t timer_ms;
/* the last relayed query */
static upstream_done *relay_done;
static void *relayed;
/* the last request to netcfg */
static addr_filter_done *filter_done;
static void *filtered;
/* the next query or connection */
static struct {
	uint32_t addr;
	const char *link;
	uint16_t id;
	uint8_t query[300];
	size_t len;
	int fd;
} sender = {POD(7), "docker0"};

FAKE(void, child_init, enum proc_id proc, const struct dispatch_entry *list,
    size_t n, void *arg)
{
	table = list;
	entries = n;
}

FAKE(void, ctlpipe_init, const struct ctlpipe_ops *ops)
{
	control = ops;
	longjmp(started, 1);
}

FAKE(struct event_base *, child_base, void)
{
	return base;
}

FAKE(uint64_t, proc_now, void)
{
	return now;
}

FAKE(int, event_after, struct event *event, uint64_t ms)
{
	timer = event;
	timer_ms = ms;
	return 0;
}

FAKE(struct event *, watch_new, struct event_base *unused, int fd, short what,
    event_callback_fn callback, void *arg)
{
	ready = callback;
	return NULL;
}

static size_t
describe_sender(struct sockaddr_in *from, struct cmsghdr *cmsg)
{
	*from = (struct sockaddr_in){AF_INET, .sin_addr = {htonl(sender.addr)}};
	*cmsg = (struct cmsghdr){.cmsg_type = IP_PKTINFO};
	memset(CMSG_DATA(cmsg), 0, sizeof(struct in_pktinfo));
	return sender.len;
}

FAKE(ssize_t, recvmsg, int fd, struct msghdr *msg, int flags)
{
	const size_t len = describe_sender(msg->msg_name, msg->msg_control);

	memcpy(msg->msg_iov->iov_base, sender.query, len);
	sender.len = 0;
	return len == 0 ? -1 : (ssize_t)len;
}

FAKE(int, accept4, int fd, struct sockaddr_in *from, socklen_t *len, int flags)
{
	from->sin_addr.s_addr = htonl(sender.addr);
	return sender.fd;
}

FAKE(int, getsockopt, int fd, int level, int name, void *data, socklen_t *len)
{
	describe_sender(&(struct sockaddr_in){0}, data);
	return query("getsockopt");
}

FAKE(int, ioctl, int fd, unsigned long request, struct ifreq *link)
{
	strlcpy(link->ifr_name, sender.link, sizeof(link->ifr_name));
	return 0;
}

/* Records the query's id, the code, and the number of records. */
FAKE(ssize_t, sendto, int fd, const uint8_t *answer, size_t len, int flags,
    const void *to, socklen_t to_len)
{
	static const char *const codes[16] = {
	    "ok", "formerr", "servfail", "nxdomain", "notimp", "refused"};

	call("%s %d with %d", codes[answer[3] & 15], answer[0] << 8 | answer[1],
	    answer[7]);
	return (ssize_t)len;
}

FAKE(bool, ctlpipe_idle, void)
{
	return !control_busy;
}

FAKE(void, ctlpipe_query, uint32_t type, const void *data, size_t len)
{
	call("lookup");
}

FAKE(struct upstream *, upstream_query, const uint8_t *message, size_t len,
    bool tcp, upstream_done *done, void *arg)
{
	relay_done = done;
	relayed = arg;
	return call("relay") == -1 ? NULL : arg;
}

FAKE(void, upstream_free, struct upstream *upstream)
{
}

FAKE(struct addr_filter *, addr_filter_query, uint32_t asker, bool strict,
    const struct dns_found *found, addr_filter_done *done, void *arg)
{
	filter_done = done;
	filtered = arg;
	return call("filter") == -1 ? NULL : arg;
}

FAKE(void, addr_filter_free, struct addr_filter *filter)
{
}

FAKE(void, outage_suspect, void)
{
}

static event_callback_fn
give_socket(uint32_t type)
{
	for (size_t i = 0; i < entries; i++)
		if (table[i].type == type)
			table[i].handler(
			    NULL, &(struct imsg){{.type = type}, .fd = -1});
	return ready;
}

static void
begin(void)
{
	base = event_base_new();
	strlcpy(settings.bridge, "weave", sizeof(settings.bridge));
	if (setjmp(started) == 0)
		dns_main();
	udp_ready = give_socket(IMSG_DNS_UDP);
	tcp_ready = give_socket(IMSG_DNS_TCP);
}

/* Sends a query by UDP. Each label of the name follows its length. */
static void
ask(const char *name, uint8_t type)
{
	const uint8_t header[DNS_HEADER_LEN] = {
	    (uint8_t)(sender.id >> 8), (uint8_t)sender.id, 1, [5] = 1};
	const size_t len = strlen(name) + 1;

	memcpy(sender.query, header, sizeof(header));
	memcpy(sender.query + sizeof(header), name, len);
	memcpy(
	    sender.query + sizeof(header) + len, (uint8_t[]){0, type, 0, 1}, 4);
	sender.len = sizeof(header) + len + 4;
	udp_ready(-1, EV_READ, NULL);
}

static void
ask_outside(void)
{
	ask("\1a\3org", TYPE_TXT);
}

static void
give_row(const char *name)
{
	struct ctl_name row = {.addr = POD(9)};

	strlcpy(row.name, name, sizeof(row.name));
	control->row(CTL_NAME, &row, sizeof(row));
}

static void
expire(void)
{
	event_get_callback(timer)(
	    -1, EV_TIMEOUT, event_get_callback_arg(timer));
}

TEST(only_this_host_and_its_containers_are_served)
{
	static const char *const cases[][2] = {{"eth0", ""}, {"lo", "relay"},
	    {"docker0", "relay"}, {"podman1", "relay"}, {"weave", "lookup"}};

	begin();
	for (size_t i = 0; i < LENGTH(cases); i++) {
		sender.link = cases[i][0];
		ask_outside();
		CHECK_CALLS(cases[i][1]);
	}
	sender.link = "eth0";
	sender.addr = LOOPBACK;
	ask_outside();
	CHECK_CALLS("relay");
	relay_done(relayed, sender.query, DNS_HEADER_LEN);
	CHECK_CALLS("ok 0 with 0");
	ask_outside();
	relay_done(relayed, NULL, 0);
	CHECK_CALLS("relay; servfail 0 with 0");
}

/* Returns true if the process has kept the connection. */
static bool
connects(void)
{
	int pair[2];

	ATF_REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
	sender.fd = pair[0];
	tcp_ready(-1, EV_READ, NULL);
	return fcntl(pair[0], F_GETFD) != -1;
}

TEST(connection_from_an_unknown_or_outer_interface_is_closed)
{
	begin();
	fail_one_call("getsockopt", ENOBUFS, 0);
	ATF_CHECK(!connects());
	sender.link = "eth0";
	ATF_CHECK(!connects());
	sender.link = "weave";
	for (int i = 0; i < PER_ADDRESS; i++)
		ATF_CHECK(connects());
	ATF_CHECK(!connects());
	/* Connections do not count against datagrams. */
	ask_outside();
	CHECK_CALLS("lookup");
}

TEST(result_of_the_lookup_decides_between_answer_and_relay)
{
	begin();
	ask("\3web", TYPE_A);
	control->done(NULL);
	CHECK_CALLS("lookup; nxdomain 0 with 0");
	ask("\3web\5weave\5local", TYPE_A);
	give_row("a.web.weave.local.");
	control->done(NULL);
	CHECK_CALLS("lookup; ok 0 with 0");
	ask("\1a\3org", TYPE_A);
	control->done(NULL);
	CHECK_CALLS("lookup; relay");

	ask("\3web", TYPE_A);
	give_row("web.weave.local.");
	control->done(NULL);
	filter_done(filtered, NULL);
	CHECK_CALLS("lookup; filter; servfail 0 with 0");
	ask("\3web", TYPE_A);
	give_row("web.weave.local.");
	fail_calls("filter", 0);
	control->done(NULL);
	CHECK_CALLS("lookup; filter; servfail 0 with 0");

	/* The host reaches all networks. */
	sender.addr = LOOPBACK;
	ask("\0017\0010\00232\00210\7in-addr\4arpa", TYPE_PTR);
	give_row("web.weave.local.");
	control->done(NULL);
	CHECK_CALLS("lookup; ok 0 with 1");

	sender.addr = POD(7);
	sender.link = "weave";
	ask("\3web", TYPE_A);
	control->row(CTL_CAUSE, &(struct ctl_cause){.cause = CAUSE_NAME_ASKER},
	    sizeof(struct ctl_cause));
	control->done("no");
	CHECK_CALLS("lookup; refused 0 with 0");
}

TEST(only_a_dotted_name_is_relayed_if_its_lookup_fails_or_takes_long)
{
	begin();
	ask("\1a\3org", TYPE_A);
	control->done("no");
	CHECK_CALLS("lookup; relay");
	ask("\3web", TYPE_A);
	control->done("no");
	CHECK_CALLS("lookup; servfail 0 with 0");

	ask("\1a\3org", TYPE_A);
	ATF_CHECK_EQ(1000, timer_ms);
	expire();
	CHECK_CALLS("lookup; relay");
	expire();
	ask("\3web", TYPE_A);
	ATF_CHECK_EQ(10000, timer_ms);
	expire();
	give_row("web.weave.local.");
	control->done(NULL);
	CHECK_CALLS("lookup");
}

/* Sends n queries, each with the next id, a millisecond apart. */
static void
relay_many(unsigned n, bool many_senders)
{
	for (unsigned i = 0; i < n; i++, now++) {
		sender.addr += many_senders;
		ask_outside();
		CHECK_CALLS("relay");
		sender.id++;
	}
}

TEST(full_relay_drops_the_new_query_unless_an_old_one_can_go)
{
	begin();
	relay_many(1, false);
	sender.addr++;
	relay_many(PER_ADDRESS, false);
	ask_outside();
	CHECK_CALLS("");
	now += 1000;
	ask_outside();
	CHECK_CALLS("servfail 1 with 0; relay");

	relay_many(ALL_SENDERS - PER_ADDRESS - 1, true);
	ask_outside();
	CHECK_CALLS("servfail 0 with 0; relay");
}

TEST(sender_has_only_so_many_lookups_waiting)
{
	begin();
	control_busy = true;
	for (int i = 0; i < PER_ADDRESS; i++)
		ask("\3web", TYPE_A);
	ask("\11localhost", TYPE_A);
	CHECK_CALLS("");
	sender.addr++;
	ask("\11localhost", TYPE_A);
	CHECK_CALLS("ok 0 with 1");
}

TEST(answer_has_only_records_of_the_queried_type)
{
	static const struct {
		const char *name;
		uint8_t type;
		const char *row, *answer;
	} cases[] = {
	    {"\11localhost", TYPE_ANY, NULL, "ok 0 with 1"},
	    {"\11localhost", TYPE_AAAA, NULL, "ok 0 with 1"},
	    {"\11localhost", TYPE_TXT, NULL, "ok 0 with 0"},
	    {"\5weave\5local", TYPE_SOA, NULL, "ok 0 with 1"},
	    {"\5weave\5local", TYPE_A, NULL, "ok 0 with 0"},
	    {"\1a\5weave\5local", TYPE_SOA, NULL, "nxdomain 0 with 0"},
	    {"\1a\5weave\5local", TYPE_A, "a.weave.local.", "ok 0 with 1"},
	    {"\1a\5weave\5local", TYPE_TXT, "a.weave.local.", "ok 0 with 0"},
	};

	begin();
	sender.addr = LOOPBACK;
	for (size_t i = 0; i < LENGTH(cases); i++) {
		ask(cases[i].name, cases[i].type);
		if (cases[i].row != NULL)
			give_row(cases[i].row);
		control->done(NULL);
		CHECK_CALLED(cases[i].answer);
	}
}
