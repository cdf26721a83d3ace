/* What the learner sends to processes that are busy or absent. */
#include <sys/socket.h>

#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_log.h>
#include <linux/netlink.h>
#include <setjmp.h>
#include <unistd.h>

#include "regress/unit/clock_fixture.h"
#include "weaved/learner/replies.h"

#define KUBE_PENDING_MAX 256
#define NETCFG_PENDING_MAX 16

static struct peer {
	const struct dispatch_entry *table;
	size_t entries, pending, received;
} parent, netcfg, kube;
static jmp_buf started;
static int kernel[2];
static size_t reports = 1; /* from each answer */
static bool over_budget;

FAKE(void, child_init, enum proc_id proc, const struct dispatch_entry *table,
    size_t entries, void *unused)
{
	parent = (struct peer){table, entries};
	longjmp(started, 1);
}

FAKE(struct pipe *, pipe_new, struct event_base *base, int fd,
    const struct dispatch_entry *table, size_t entries,
    void (*ended)(void *, enum pipe_end), void *arg)
{
	struct peer *peer = table->type == IMSG_LEARN_ALIASES ? &kube : &netcfg;

	*peer = (struct peer){table, entries};
	return (struct pipe *)peer;
}

FAKE(void, pipe_on_drain, struct pipe *pipe, void (*drained)(void *))
{
}

FAKE(size_t, pipe_pending, const struct peer *peer)
{
	return peer->pending;
}

FAKE(void, pipe_send, struct peer *peer, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len)
{
	peer->pending++;
	peer->received++;
}

FAKE(void, replies_read, const uint8_t *packet, size_t len,
    const struct reader *reader)
{
	for (size_t i = 0; i < reports; i++)
		if (over_budget)
			reader->over_budget(reader->client);
		else
			reader->take(&(struct learned){.nids = 1});
}

static void
send_as(const struct peer *peer, uint32_t type, void *data, size_t len, int fd)
{
	struct imsg imsg = {{.type = type}, data, len, fd};
	const struct dispatch_entry *entry =
	    dispatch_check(peer->table, peer->entries, &imsg);

	ATF_REQUIRE(entry != NULL);
	entry->handler(NULL, &imsg);
}

/* The fake pipe does not use its descriptor. */
static void
connect_to(enum proc_id proc)
{
	struct imsg_pipe message = {.proc = proc};

	send_as(&parent, IMSG_PIPE, &message, sizeof(message), kernel[1]);
}

static void
start(void)
{
	struct domain_list patterns = {1, 1};

	if (setjmp(started) == 0)
		learner_main();
	ATF_REQUIRE(socketpair(AF_UNIX, SOCK_DGRAM, 0, kernel) == 0);
	send_as(&parent, IMSG_LEARN_SOCKET, NULL, 0, kernel[0]);
	connect_to(PROC_NETCFG);
	send_as(&netcfg, IMSG_LEARN_PATTERNS, &patterns, sizeof(patterns), -1);
}

static void
copy_answer(void)
{
	const struct {
		struct nlmsghdr hdr;
		struct nfgenmsg family;
		struct nlattr payload;
	} message = {
	    {sizeof(message), NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_PACKET},
	    .payload = {sizeof(struct nlattr), NFULA_PAYLOAD}};

	ATF_REQUIRE(write(kernel[1], &message, sizeof(message)) > 0);
	event_base_loop(child_base(), EVLOOP_ONCE | EVLOOP_NONBLOCK);
}

TEST(netcfg_learns_while_kube_is_absent)
{
	start();
	over_budget = true;
	copy_answer();
	over_budget = false;
	copy_answer();
	ATF_CHECK_EQ(1, netcfg.received);
}

TEST(queues_of_learned_addresses_are_bounded)
{
	start();
	connect_to(PROC_KUBE);
	reports = IMSG_QUEUE_MAX;
	copy_answer();
	ATF_CHECK_EQ(KUBE_PENDING_MAX, kube.received);
	ATF_CHECK_EQ(IMSG_QUEUE_MAX / 2, netcfg.received);
}

TEST(queue_of_clients_over_budget_is_bounded)
{
	start();
	connect_to(PROC_KUBE);
	over_budget = true;
	reports = KUBE_PENDING_MAX + 1;
	copy_answer();
	ATF_CHECK_EQ(KUBE_PENDING_MAX, kube.received);
}

TEST(reading_pauses_while_netcfg_is_busy)
{
	start();
	netcfg.pending = NETCFG_PENDING_MAX;
	copy_answer();
	copy_answer();
	ATF_CHECK_EQ(1, netcfg.received);
}
