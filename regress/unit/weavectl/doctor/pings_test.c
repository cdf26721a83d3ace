/* Which replies count as answers to doctor's pings. No packet is sent. */
#include <sys/socket.h>

#include <netinet/ip_icmp.h>

#include <fcntl.h>
#include <poll.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weavectl/doctor/doctor.h"

static enum fault {
	NONE,
	OTHER_ID,
	OTHER_NUMBER,
	TRUNCATED,
	FIRST_AGAIN /* each ping is answered with the number of the first */
} fault;
static struct {
	struct iphdr ip;
	struct icmp icmp; /* only its header is used */
} reply;
static bool pending; /* the reply has not been read */

FAKE(int, doctor_socket, struct ipaddr from, struct ipaddr to, int type,
    int protocol)
{
	return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

FAKE(uint32_t, doctor_path_mtu, struct endpoint at)
{
	return 1376;
}

FAKE(int, connect, int fd, const struct sockaddr *to, socklen_t len)
{
	return 0;
}

FAKE(ssize_t, send, int fd, const void *data, size_t len, int flags)
{
	reply.ip = (struct iphdr){.version = 4, .ihl = 5};
	memcpy(&reply.icmp, data, ICMP_MINLEN);
	reply.icmp.icmp_type = ICMP_ECHOREPLY;
	pending = true;
	if (fault == OTHER_ID)
		reply.icmp.icmp_id++;
	else if (fault == OTHER_NUMBER)
		reply.icmp.icmp_seq = htons(100);
	else if (fault == FIRST_AGAIN)
		reply.icmp.icmp_seq = 0;
	return (ssize_t)len;
}

FAKE(ssize_t, recv, int fd, void *data, size_t len, int flags)
{
	memcpy(data, &reply, sizeof(reply));
	pending = false;
	return (ssize_t)sizeof(reply.ip) + ICMP_MINLEN - (fault == TRUNCATED);
}

FAKE(int, poll, struct pollfd *fds, nfds_t n, int timeout_ms)
{
	return pending;
}

static struct doctor_pings
ping(enum fault with)
{
	struct doctor_pings pings = {ipaddr_from_ipv4(0x0a200007)};

	fault = with;
	doctor_ping(&pings);
	return pings;
}

TEST(foreign_or_truncated_reply_is_no_answer)
{
	ATF_CHECK(ping(NONE).answered);
	ATF_CHECK(!ping(OTHER_ID).answered);
	ATF_CHECK(!ping(OTHER_NUMBER).answered);
	ATF_CHECK(!ping(TRUNCATED).answered);
}

TEST(duplicate_replies_do_not_hide_loss)
{
	ATF_CHECK_EQ(0, ping(NONE).lost);
	ATF_CHECK_EQ(99, ping(FIRST_AGAIN).lost);
}
