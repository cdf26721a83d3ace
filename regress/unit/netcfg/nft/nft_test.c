/* Transactions and lists of nftables, with a fake netlink socket. */
#include <libmnl/libmnl.h>
#include <libnftnl/set.h>
#include <errno.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/netcfg/nft/nft.h"

#include <linux/netfilter/nfnetlink.h>

static struct {
	uint32_t answer[256];
	size_t len;
	int error; /* for the message of the type "refused" */
	uint16_t refused;
	uint16_t flags; /* of the answer */
} kernel;
static struct nft_batch batch;
static struct reason why;

FAKE(void *, mnl_socket_open2, int bus, int flags)
{
	return &kernel;
}

FAKE(int, mnl_socket_get_fd, void *socket)
{
	return -1;
}

FAKE(int, mnl_socket_bind, void *socket, unsigned groups, pid_t pid)
{
	return 0;
}

FAKE(unsigned, mnl_socket_get_portid, void *socket)
{
	return 0;
}

FAKE(int, mnl_socket_setsockopt, void *socket, int type, void *value,
    socklen_t len)
{
	return 0;
}

FAKE(ssize_t, mnl_socket_sendto, void *socket, const struct nlmsghdr *request,
    size_t len)
{
	struct nlmsghdr *hdr;
	int left = (int)len, error = 0;
	uint32_t seq = 0;

	memset(kernel.answer, 0, sizeof(kernel.answer));
	for (; mnl_nlmsg_ok(request, left);
	    request = mnl_nlmsg_next(request, &left)) {
		const uint16_t type = NFNL_MSG_TYPE(request->nlmsg_type);

		if (type == kernel.refused && error == 0) {
			error = -kernel.error;
			seq = request->nlmsg_seq;
		}
	}
	hdr = mnl_nlmsg_put_header((char *)kernel.answer + kernel.len);
	hdr->nlmsg_type = NLMSG_ERROR;
	hdr->nlmsg_flags = kernel.flags;
	hdr->nlmsg_seq = seq;
	memcpy(mnl_nlmsg_put_extra_header(hdr, sizeof(error)), &error,
	    sizeof(error));
	kernel.len += hdr->nlmsg_len;
	return (ssize_t)len;
}

FAKE(ssize_t, mnl_socket_recvfrom, void *socket, void *buf, size_t size)
{
	const size_t len = kernel.len;

	memcpy(buf, kernel.answer, len);
	kernel.len = 0;
	errno = EAGAIN;
	return len == 0 ? -1 : (ssize_t)len;
}

static void
begin(void)
{
	ATF_REQUIRE(nft_open());
}

static bool
commit_table(void)
{
	const struct nft_element element = {nft_ipv4(1)};

	nft_begin(&batch, NFPROTO_INET, "t");
	nft_add_chain(&batch, "c");
	nft_add_set(&batch, "s", "ipv4_addr", 0, 0);
	nft_add_element(&batch, "s", &element);
	nft_add_element(&batch, "s", &element);
	nft_delete_element(&batch, "s", &element.key);
	nft_add_rule(&batch, "c", "log group 1");
	nft_add_rule(&batch, "c", "queue num 1");
	return nft_commit(&batch, &why);
}

TEST(refusal_names_the_change_and_only_its_kernel_options)
{
	begin();
	kernel.error = ENOENT;
	kernel.refused = NFT_MSG_NEWRULE;
	ATF_CHECK(!commit_table());
	CHECK_HAS(why.detail, "adding a rule to table t");
	CHECK_HAS(why.detail, "(that needs CONFIG_NFT_LOG in the kernel)");
	kernel.error = EPERM;
	kernel.refused = NFNL_MSG_BATCH_BEGIN;
	ATF_CHECK(!commit_table());
	ATF_CHECK_STREQ(strerror(EPERM), why.detail);
}

static bool
dump(const char *table, const char *chain)
{
	return nft_dump(
	    NFT_MSG_GETRULE, NFPROTO_INET, table, chain, NULL, NULL);
}

TEST(interrupted_refused_or_unsent_list_is_incomplete)
{
	static char endless[2048];

	begin();
	memset(endless, 'x', sizeof(endless) - 1);
	ATF_CHECK(!dump(endless, NULL) && !dump(NULL, endless));
	ATF_CHECK(dump(NULL, NULL) && dump("t", "c"));
	kernel.flags = NLM_F_DUMP_INTR;
	ATF_CHECK(!dump("t", "c"));
	kernel.flags = 0;
	kernel.error = ENOENT;
	kernel.refused = NFT_MSG_GETRULE;
	ATF_CHECK(!dump("t", "c"));
}

static bool
takes_rule(const char *rule)
{
	nft_begin(&batch, NFPROTO_INET, "t");
	nft_add_rule(&batch, "c", "%s", rule);
	return nft_commit(&batch, &why);
}

TEST(rule_with_a_flaw_is_refused)
{
	/* Each row has a correct rule, and then flawed variants of it. */
	static const char *const rules[][7] = {
	    {"limit rate 1 bytes/second burst 2 bytes",
		"limit rate bytes/second burst 2 bytes",
		"limit rate 1 burst 2 bytes",
		"limit rate 1 bytes/second 2 bytes",
		"limit rate 1 bytes/second burst bytes",
		"limit rate 1 bytes/second burst 2"},
	    {"limit rate 1/second burst 2 packets",
		"limit rate burst 2 packets", "limit rate 1/second 2 packets",
		"limit rate 1/second burst packets",
		"limit rate 1/second burst 2"},
	    {"@nh,64,32 1", "@nh,64,33 1", "@nh,65,32 1", "@nh,64,32x 1",
		"@nh,64,0 0", "@nh,64,4096 1"},
	    {"th dport 1-2", "th dport x-2", "th dport 1-x", "th dport x",
		"th dport 1x", "th dport +1"},
	    {"ip saddr 10.0.0.0/8", "ip saddr 10.0.0.0/x", "ip saddr 10.0.0.x"},
	    {"iifname \"a\"", "iifname aa\"", "iifname \"aa", "iifname \"\"",
		"iifname \"0123456789abcdef\""},
	    {"meta mark set ip saddr map @m", "meta mark set ip saddr @m",
		"meta mark set ip saddr map", "meta mark set meta mark | x",
		"meta mark set meta mark & x"},
	    {"meta mark & 1 == 1", "meta mark & x == 1"},
	    {"update @s { ip saddr timeout 1ms }",
		"update @s { ip saddr timeout 1h }",
		"update @s { ip saddr timeout"},
	    {"snat ip to 10.0.0.1 : 1-2", "snat ip to x",
		"snat ip to 10.0.0.1 : x"},
	    {"snat ip6 to fd00::1", "snat ip6 to x"},
	    {"jump c", "jump"},
	};

	begin();
	for (size_t i = 0; i < NROWS(rules); i++)
		for (size_t j = 0; rules[i][j] != NULL; j++)
			ATF_CHECK_EQ_MSG(
			    j == 0, takes_rule(rules[i][j]), "%s", rules[i][j]);
}
