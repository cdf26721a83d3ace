/* What the learner sends to processes that are busy or absent. */
#include <libmnl/libmnl.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_log.h>
#include <netinet/in.h>

#include "regress/lib/traffic/dns_answer.h"
#include "regress/unit/played_fixture.h"
#include "weaved/ipc/domain.h"

#define HEADERS 28 /* of IPv4 and UDP */
#define ANSWERS_MAX 1000

static struct played netcfg, kube;
static int kernel;

static void
start(void)
{
	struct domain_list patterns = {1, 1, 1};

	start_child(learner_main);
	play(&parent, IMSG_LEARN_SOCKET, 0,
	    socket_for_child(SOCK_DGRAM, &kernel), NULL, 0);
	connect_as(&netcfg, IMSG_PIPE, PROC_NETCFG);
	ATF_REQUIRE(domain_parse("a.org", patterns.ids));
	PLAY(&netcfg, IMSG_LEARN_PATTERNS, 0, patterns);
}

/* The kernel copies a packet with this many coalesced answers. */
static void
copy_answers(size_t n)
{
	static uint8_t packet[60000] = {0x45, [9] = IPPROTO_UDP};
	static uint64_t buf[8192];
	static struct dns_message answer;
	struct nlmsghdr *hdr = mnl_nlmsg_put_header(buf);

	message_begin(&answer, "a.org");
	message_add(&answer, "a.org", 5, "192.0.2.1");
	for (size_t i = 0; i < n; i++)
		memcpy(
		    packet + HEADERS + i * answer.len, answer.data, answer.len);
	hdr->nlmsg_type = NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_PACKET;
	mnl_nlmsg_put_extra_header(hdr, sizeof(struct nfgenmsg));
	mnl_attr_put(hdr, NFULA_PAYLOAD, HEADERS + n * answer.len, packet);
	ATF_REQUIRE(write(kernel, hdr, hdr->nlmsg_len) > 0);
	advance(0);
}

TEST(netcfg_learns_while_kube_is_absent)
{
	start();
	copy_answers(1);
	ATF_CHECK_EQ(1, netcfg.got[IMSG_LEARNED].count);
}

TEST(flood_of_answers_overflows_no_pipe_and_names_its_client)
{
	start();
	connect_as(&kube, IMSG_PIPE, PROC_KUBE);
	kube.stalls = true;
	for (int i = 0; i < 6; i++)
		copy_answers(ANSWERS_MAX);
	kube.stalls = false;
	advance(0);
	ATF_CHECK(!kube.closed && kube.got[IMSG_LEARNED].count < ANSWERS_MAX);
	copy_answers(1);
	ATF_CHECK_EQ(1, kube.got[IMSG_LEARN_OVER_BUDGET].count);
}

TEST(answers_wait_in_the_socket_while_netcfg_is_busy)
{
	start();
	connect_as(&kube, IMSG_PIPE, PROC_KUBE);
	netcfg.stalls = true;
	copy_answers(ANSWERS_MAX);
	take(&kube.got[IMSG_LEARNED]);
	copy_answers(1);
	ATF_CHECK_EQ(0, kube.got[IMSG_LEARNED].count);
	netcfg.stalls = false;
	advance(0);
	ATF_CHECK_EQ(ANSWERS_MAX + 1, netcfg.got[IMSG_LEARNED].count);
}
