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

int __wrap_doctor_socket(struct ipaddr, struct ipaddr, int, int);
uint32_t __wrap_doctor_path_mtu(struct endpoint);
int __wrap_connect(int, const struct sockaddr *, socklen_t);
ssize_t __wrap_send(int, const void *, size_t, int);
ssize_t __wrap_recv(int, void *, size_t, int);
int __wrap_poll(struct pollfd *, nfds_t, int);

int
__wrap_doctor_socket(
    struct ipaddr from, struct ipaddr to, int type, int protocol)
{
	return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

uint32_t
__wrap_doctor_path_mtu(struct endpoint at)
{
	return 1376;
}

int
__wrap_connect(int fd, const struct sockaddr *to, socklen_t len)
{
	return 0;
}

ssize_t
__wrap_send(int fd, const void *data, size_t len, int flags)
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

ssize_t
__wrap_recv(int fd, void *data, size_t len, int flags)
{
	memcpy(data, &reply, sizeof(reply));
	pending = false;
	return (ssize_t)sizeof(reply.ip) + ICMP_MINLEN - (fault == TRUNCATED);
}

int
__wrap_poll(struct pollfd *fds, nfds_t n, int timeout_ms)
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
