/*
 * Whom the dns process serves, and whether it looks a name up or relays it. The
 * test plays its sockets, the other processes and the upstream server.
 */
#include <sys/socket.h>

#include <fcntl.h>
#include <errno.h>
#include <net/if.h>

#include "regress/unit/played_fixture.h"
#include "weaved/dns/message.h"

#define LOOPBACK 0x7f000001
#define TYPE_A 1
#define TYPE_SOA 6
#define TYPE_PTR 12
#define TYPE_TXT 16
#define TYPE_AAAA 28
#define TYPE_ANY 255
#define PER_ADDRESS 64
#define ALL_SENDERS 480

static struct played control, netcfg;
/* A byte to these sockets makes the process fetch what "sender" describes. */
static int udp, tcp;
/* the last query to the upstream server, and the server's end of its socket */
static struct {
	uint8_t query[300];
	size_t len;
	int fd;
} relayed;

REAL(recvmsg);
/* the next query or connection */
static struct {
	uint32_t addr;
	const char *link;
	uint16_t id;
	uint8_t query[300];
	size_t len;
	int fd;
} sender = {POD(7), "docker0"};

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
	char byte;

	if (msg->msg_name == NULL)
		return __real_recvmsg(fd, msg, flags);
	if (read(fd, &byte, 1) != 1)
		return -1;
	memcpy(msg->msg_iov->iov_base, sender.query, sender.len);
	return (ssize_t)describe_sender(msg->msg_name, msg->msg_control);
}

FAKE(int, accept4, int fd, struct sockaddr_in *from, socklen_t *len, int flags)
{
	char byte;

	from->sin_addr.s_addr = htonl(sender.addr);
	return read(fd, &byte, 1) == 1 ? sender.fd : -1;
}

FAKE(int, getsockopt, int fd, int level, int name, void *data, socklen_t *len)
{
	describe_sender(&(struct sockaddr_in){0}, data);
	return refuses("getsockopt") ? -1 : 0;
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

	note("%s %d with %d", codes[answer[3] & 15], answer[0] << 8 | answer[1],
	    answer[7]);
	return (ssize_t)len;
}

FAKE(int, socket, int family, int type, int protocol)
{
	if (relayed.fd != 0)
		close(relayed.fd);
	return socket_for_child(SOCK_DGRAM, &relayed.fd);
}

FAKE(int, connect, int fd, const struct sockaddr *name, socklen_t len)
{
	errno = ENETUNREACH;
	return refuses("connect") ? -1 : 0;
}

/* A query for the root zone probes the server. */
FAKE(ssize_t, send, int fd, const uint8_t *query, size_t len, int flags)
{
	note("%s", query[DNS_HEADER_LEN] == 0 ? "probe" : "relay");
	memcpy(relayed.query, query, len);
	relayed.len = len;
	return (ssize_t)len;
}

static void
upstream_answers(void)
{
	relayed.query[2] |= 0x80;
	ATF_REQUIRE(write(relayed.fd, relayed.query, relayed.len) > 0);
	advance(0);
}

static void
on_control(const struct imsg *imsg)
{
	if (imsg->hdr.type == CTL_NAME_LOOKUP)
		note("lookup");
}

static void
end_lookup(const char *error)
{
	reply_end(&control, control.got[CTL_NAME_LOOKUP].id, error);
	take(&control.got[CTL_NAME_LOOKUP]);
	advance(0);
}

static void
wake(int fd)
{
	ATF_REQUIRE_EQ(1, write(fd, "", 1));
	advance(0);
}

static void
begin(void)
{
	strlcpy(settings.bridge, "weave", sizeof(settings.bridge));
	settings.dns_upstream = (struct endpoint){IPADDR4(0xc0000235), 53};
	start_child(dns_main);
	control.on_message = on_control;
	connect_as_control(&control);
	connect_as(&netcfg, IMSG_PIPE, PROC_NETCFG);
	play(&parent, IMSG_DNS_UDP, 0, socket_for_child(SOCK_STREAM, &udp),
	    NULL, 0);
	play(&parent, IMSG_DNS_TCP, 0, socket_for_child(SOCK_STREAM, &tcp),
	    NULL, 0);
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
	wake(udp);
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
	PLAY(&control, CTL_NAME, control.got[CTL_NAME_LOOKUP].id, row);
}

TEST(only_this_host_and_its_containers_are_served)
{
	static const char *const cases[][2] = {{"eth0", ""}, {"lo", "relay"},
	    {"docker0", "relay"}, {"podman1", "relay"}, {"weave", "lookup"}};

	begin();
	for (size_t i = 0; i < NROWS(cases); i++) {
		sender.link = cases[i][0];
		ask_outside();
		CHECK_TEXT(cases[i][1], transcript());
	}
	sender.link = "eth0";
	sender.addr = LOOPBACK;
	ask_outside();
	CHECK_TEXT("relay", transcript());
	upstream_answers();
	CHECK_TEXT("ok 0 with 0", transcript());
}

/* Returns true if the process has kept the connection. */
static bool
connects(void)
{
	int pair[2];

	ATF_REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
	sender.fd = pair[0];
	wake(tcp);
	return fcntl(pair[0], F_GETFD) != -1;
}

TEST(connection_from_an_unknown_or_outer_interface_is_closed)
{
	begin();
	refused_call = "getsockopt";
	ATF_CHECK(!connects());
	refused_call = "";
	sender.link = "eth0";
	ATF_CHECK(!connects());
	sender.link = "weave";
	for (int i = 0; i < PER_ADDRESS; i++)
		ATF_CHECK(connects());
	ATF_CHECK(!connects());
	/* Connections do not count against datagrams. */
	ask_outside();
	CHECK_TEXT("lookup", transcript());
}

TEST(tasks_of_a_name_are_that_name_unless_a_container_has_it)
{
	begin();
	sender.addr = LOOPBACK;
	ask("\5TASKS\3web", TYPE_A);
	end_lookup(NULL);
	CHECK_TEXT("web.weave.local.",
	    LAST_GOT(control, CTL_NAME_LOOKUP, ctl_name)->name);
	give_row("web.weave.local.");
	end_lookup(NULL);
	CHECK_TEXT("lookup; lookup; ok 0 with 1", transcript());
	ask("\5tasks\3web", TYPE_A);
	give_row("tasks.web.weave.local.");
	end_lookup(NULL);
	CHECK_TEXT("lookup; ok 0 with 1", transcript());

	ask("\5tasks\1a\3org", TYPE_A);
	end_lookup(NULL);
	end_lookup(NULL);
	CHECK_TEXT("lookup; lookup; relay", transcript());
	ask("\5tasks", TYPE_A);
	end_lookup(NULL);
	CHECK_TEXT("lookup; nxdomain 0 with 0", transcript());
}

TEST(names_of_podman_are_left_to_the_next_server)
{
	begin();
	ask("\2db\3dns\6podman", TYPE_A);
	ask("\2db\3dns\6podman", TYPE_AAAA);
	CHECK_TEXT("refused 0 with 0; refused 0 with 0", transcript());
}

TEST(result_of_the_lookup_decides_between_answer_and_relay)
{
	begin();
	ask("\3web", TYPE_A);
	end_lookup(NULL);
	CHECK_TEXT("lookup; nxdomain 0 with 0", transcript());
	ask("\3web\5weave\5local", TYPE_A);
	give_row("a.web.weave.local.");
	end_lookup(NULL);
	CHECK_TEXT("lookup; ok 0 with 0", transcript());
	ask("\1a\3org", TYPE_A);
	end_lookup(NULL);
	CHECK_TEXT("lookup; relay", transcript());

	ask("\3web", TYPE_A);
	give_row("web.weave.local.");
	end_lookup(NULL);
	/* netcfg does not say which networks the container has. */
	advance(4000);
	CHECK_TEXT("lookup; servfail 0 with 0", transcript());
	/* The host reaches all networks. */
	sender.addr = LOOPBACK;
	ask("\0017\0010\00232\00210\7in-addr\4arpa", TYPE_PTR);
	give_row("web.weave.local.");
	end_lookup(NULL);
	CHECK_TEXT("lookup; ok 0 with 1", transcript());

	sender.addr = POD(7);
	sender.link = "weave";
	ask("\3web", TYPE_A);
	PLAY(&control, CTL_CAUSE, control.got[CTL_NAME_LOOKUP].id,
	    (struct ctl_cause){CAUSE_NAME_ASKER, CTL_END});
	end_lookup("no");
	CHECK_TEXT("lookup; refused 0 with 0", transcript());
}

TEST(only_a_dotted_name_is_relayed_if_its_lookup_fails_or_takes_long)
{
	begin();
	ask("\1a\3org", TYPE_A);
	end_lookup("no");
	upstream_answers();
	CHECK_TEXT("lookup; relay; ok 0 with 0", transcript());
	ask("\3web", TYPE_A);
	end_lookup("no");
	CHECK_TEXT("lookup; servfail 0 with 0", transcript());

	ask("\1a\3org", TYPE_A);
	advance(1000);
	CHECK_TEXT("lookup; relay", transcript());
	upstream_answers();
	end_lookup(NULL);
	transcript();
	ask("\3web", TYPE_A);
	advance(10000);
	give_row("web.weave.local.");
	end_lookup(NULL);
	CHECK_TEXT("lookup", transcript());
}

/* Sends n queries, each with the next id, a millisecond apart. */
static void
relay_many(unsigned n, bool many_senders)
{
	for (unsigned i = 0; i < n; i++, now++) {
		sender.addr += many_senders;
		ask_outside();
		CHECK_TEXT("relay", transcript());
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
	CHECK_TEXT("", transcript());
	now += 1000;
	ask_outside();
	CHECK_TEXT("servfail 1 with 0; relay", transcript());

	relay_many(ALL_SENDERS - PER_ADDRESS - 1, true);
	ask_outside();
	CHECK_TEXT("servfail 0 with 0; relay", transcript());
}

TEST(sender_has_only_so_many_lookups_waiting)
{
	begin();
	control.stalls = true;
	for (int i = 0; i < PER_ADDRESS; i++)
		ask("\3web", TYPE_A);
	ask("\11localhost", TYPE_A);
	CHECK_TEXT("", transcript());
	sender.addr++;
	ask("\11localhost", TYPE_A);
	CHECK_TEXT("ok 0 with 1", transcript());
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
	for (size_t i = 0; i < NROWS(cases); i++) {
		ask(cases[i].name, cases[i].type);
		if (cases[i].row != NULL)
			give_row(cases[i].row);
		if (control.got[CTL_NAME_LOOKUP].count > 0)
			end_lookup(NULL);
		CHECK_HAS(transcript(), cases[i].answer);
	}
}

/* Returns true if netcfg learns of an outage after a query has failed. */
static bool
failure_is_reported_after(uint64_t ms)
{
	advance(ms);
	refused_call = "connect";
	ask_outside();
	refused_call = "";
	CHECK_HAS(transcript(), "servfail");
	return take(&netcfg.got[IMSG_DNS_SILENT]) > 0;
}

TEST(outage_is_reported_from_ten_seconds_on_until_a_probe_is_answered)
{
	begin();
	ATF_CHECK(!failure_is_reported_after(0));
	ATF_CHECK(failure_is_reported_after(10000));
	ask_outside();
	ask_outside();
	advance(5000);
	CHECK_TEXT("relay; relay; servfail 0 with 0; probe; servfail 0 with 0",
	    transcript());
	upstream_answers();
	ATF_CHECK(!failure_is_reported_after(1000));
}
