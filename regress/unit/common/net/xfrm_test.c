/* What xfrm.c asks of a fake kernel, and how it takes that kernel's answers. */
#include <sys/socket.h>

#include <fcntl.h>
#include <linux/xfrm.h>
#include <netinet/in.h>

#include "common/net/netlink_message.h"
#include "common/net/xfrm.h"
#include "regress/lib/fakes/call_log.h"

#define PORT 6784
#define SEVERAL 8

/* What recv() returns, in order. After the last one it fails with EAGAIN. */
static struct answer {
	int error;
	struct nlmsghdr hdr;
	struct xfrm_usersa_info sa;
} answers[SEVERAL];
static size_t nanswers, nread;
static int dump_fd;

FAKE(struct netlink *, netlink_open_protocol, int ns, int protocol)
{
	return query("open requests") == -1 ? NULL : (struct netlink *)answers;
}

FAKE(void, netlink_close, struct netlink *netlink)
{
}

FAKE(int, netlink_netns_socket, int ns, int domain, int type, int protocol)
{
	return dump_fd = query("open dumps") == -1 ? -1 : open(".", O_RDONLY);
}

struct nl_msg *__real_netlink_message(int, int, const void *, size_t);

FAKE(struct nl_msg *, netlink_message, int type, int flags, const void *head,
    size_t len)
{
	return query("allocate") == -1
	    ? NULL
	    : __real_netlink_message(type, flags, head, len);
}

FAKE(int, netlink_request, struct netlink *netlink, struct nl_msg *msg)
{
	const uint16_t type = nlmsg_hdr(msg)->nlmsg_type;

	nlmsg_free(msg);
	return call("%s %s",
	    type == XFRM_MSG_DELSA || type == XFRM_MSG_DELPOLICY ? "delete"
								 : "add",
	    type == XFRM_MSG_DELSA || type == XFRM_MSG_NEWSA ? "key"
							     : "policy");
}

FAKE(ssize_t, send, int fd, const void *buf, size_t len, int flags)
{
	call("dump");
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

TEST(open_needs_both_sockets_and_close_frees_them)
{
	fail_calls("open requests", EPERM);
	ATF_CHECK(!xfrm_open());
	ATF_CHECK_ERRNO(EBADF, xfrm_start(PORT) == -1);
	fail_calls("open dumps", EPERM);
	ATF_CHECK(!xfrm_open());
	fail_calls(NULL, 0);
	ATF_CHECK(xfrm_open());
	xfrm_close();
	ATF_CHECK_ERRNO(EBADF, fcntl(dump_fd, F_GETFD) == -1);
}

TEST(start_fails_unless_both_directions_are_blocked)
{
	ATF_REQUIRE(xfrm_open());
	for (unsigned n = 0; n < 2; n++) {
		fail_one_call("add policy", EPERM, n);
		ATF_CHECK_ERRNO(EPERM, xfrm_start(PORT) == -1);
	}
	fail_one_call("allocate", 0, 0);
	ATF_CHECK_ERRNO(ENOMEM, xfrm_start(PORT) == -1);
	forget_calls();
	ATF_CHECK_EQ(0, xfrm_start(PORT));
	CHECK_CALLS("add policy; add policy");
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
	xfrm_stop(PORT);
	CHECK_CALLS(
	    "dump; dump; delete key; delete key; delete policy; delete policy");
}
