/* What xfrm.c asks of a fake kernel, and how it takes that kernel's answers. */
#include <sys/socket.h>

#include <fcntl.h>
#include <linux/xfrm.h>
#include <netinet/in.h>
#include <errno.h>
#include <string.h>

#include "common/net/netlink_message.h"
#include "common/net/xfrm.h"
#include "regress/lib/test.h"

#define PORT 6784
#define SEVERAL 8

/* What recv() returns, in order. After the last one it fails with EAGAIN. */
static struct answer {
	int error;
	struct nlmsghdr hdr;
	struct xfrm_usersa_info sa;
} answers[SEVERAL];
static size_t nanswers, nread;
static unsigned policies, keys; /* how many the kernel has */
static unsigned room = 2; /* for policies */

FAKE(struct netlink *, netlink_open_protocol, int ns, int protocol)
{
	return (struct netlink *)answers;
}

FAKE(void, netlink_close, struct netlink *netlink)
{
}

FAKE(int, netlink_netns_socket, int ns, int domain, int type, int protocol)
{
	return open(".", O_RDONLY);
}

FAKE(int, netlink_request, struct netlink *netlink, struct nl_msg *msg)
{
	const uint16_t type = nlmsg_hdr(msg)->nlmsg_type;

	nlmsg_free(msg);
	errno = EPERM;
	if (type == XFRM_MSG_DELSA)
		keys--;
	else if (type == XFRM_MSG_DELPOLICY)
		policies--;
	else if (policies < room)
		policies++;
	else
		return -1;
	return 0;
}

FAKE(ssize_t, send, int fd, const void *buf, size_t len, int flags)
{
	return (ssize_t)len;
}

FAKE(ssize_t, recv, int fd, void *buf, size_t size, int flags)
{
	const struct answer *answer = &answers[nread];

	errno = nread == nanswers ? EAGAIN : answers[nread++].error;
	if (errno != 0)
		return -1;
	memcpy(buf, &answer->hdr, sizeof(answer->hdr));
	if (size < answer->hdr.nlmsg_len)
		return (ssize_t)size;
	memcpy(nlmsg_data(buf), &answer->sa, sizeof(answer->sa));
	return answer->hdr.nlmsg_len;
}

static void
add_answer(int error, uint16_t type, uint32_t port)
{
	answers[nanswers++] = (struct answer){error,
	    {NLMSG_LENGTH(sizeof(struct xfrm_usersa_info)), type},
	    {.id.proto = IPPROTO_ESP, .reqid = port << 16}};
}

TEST(start_fails_unless_both_directions_are_blocked)
{
	ATF_REQUIRE(xfrm_open());
	for (room = 0; room <= 2; room++) {
		policies = 0;
		ATF_CHECK_EQ(room < 2 ? -1 : 0, xfrm_start(PORT));
	}
}

TEST(flush_or_lost_message_counts_as_a_flush)
{
	add_answer(0, XFRM_MSG_NEWPOLICY, 0);
	ATF_CHECK(!xfrm_read_flush(-1));
	add_answer(0, XFRM_MSG_NEWPOLICY, 0);
	add_answer(0, XFRM_MSG_FLUSHPOLICY, 0);
	ATF_CHECK(xfrm_read_flush(-1));
	add_answer(0, XFRM_MSG_NEWPOLICY, 0);
	add_answer(ENOBUFS, 0, 0);
	ATF_CHECK(xfrm_read_flush(-1));
}

TEST(stop_reads_each_list_to_its_end_and_deletes_only_our_keys)
{
	ATF_REQUIRE(xfrm_open());
	add_answer(0, NLMSG_ERROR, 0);
	add_answer(EINTR, 0, 0);
	add_answer(0, XFRM_MSG_NEWSA, PORT + 1);
	add_answer(0, XFRM_MSG_NEWSA, PORT);
	add_answer(0, XFRM_MSG_NEWSA, PORT);
	add_answer(0, NLMSG_DONE, 0);
	add_answer(0, XFRM_MSG_NEWSA, PORT);
	keys = 4;
	policies = 2;
	xfrm_stop(PORT);
	ATF_CHECK(keys == 2 && policies == 0);
}
