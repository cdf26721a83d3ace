/* Which dials the parent refuses. Fakes stand for the kernel's sockets. */
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <errno.h>

#include "regress/unit/parent/parent_fixture.h"

#define IPV4 "192.0.2.1"
#define IPV6 "2001:db8::1"

static int result;

FAKE(int, socket, int family, int type, int protocol)
{
	if (refuses("socket")) {
		errno = EMFILE;
		return -1;
	}
	return eventfd(0, 0);
}

FAKE(int, bind, int fd, const struct sockaddr *name, socklen_t len)
{
	return 0;
}

FAKE(int, connect, int fd, const struct sockaddr *name, socklen_t len)
{
	errno = EINPROGRESS;
	return -1;
}

static void
done(void *arg, uint32_t id, int fd, int error, struct endpoint local)
{
	result = error;
}

static void
start(const char *source)
{
	struct ipaddr addr;

	ATF_REQUIRE(ipaddr_parse(source, &addr));
	if (parent.base == NULL)
		parent.base = event_base_new();
	free(parent.connector);
	parent.connector = dial_connector_new(parent.base, addr, done, NULL);
}

/* Returns the error, or 0 if the attempt has begun. */
static int
dial(const char *to, uint64_t now)
{
	struct imsg_dial request = {.to.port = 6783};

	ATF_REQUIRE(ipaddr_parse(to, &request.to.addr));
	result = 0;
	dial_start(parent.connector, &request, true, now);
	dial_cancel_all(parent.connector);
	return result;
}

TEST(only_the_family_of_the_listening_address_is_dialled)
{
	start("::");
	ATF_CHECK_EQ(0, dial(IPV4, 0));
	ATF_CHECK_EQ(0, dial(IPV6, 0));
	start("0.0.0.0");
	ATF_CHECK_EQ(0, dial(IPV4, 0));
	ATF_CHECK_EQ(EAFNOSUPPORT, dial(IPV6, 0));
	start("2001:db8::2");
	ATF_CHECK_EQ(EAFNOSUPPORT, dial(IPV4, 0));
}

TEST(attempts_are_limited_in_each_second)
{
	start("::");
	for (int i = 0; i < DIAL_PER_S; i++)
		ATF_REQUIRE_EQ(0, dial(IPV4, 5000));
	ATF_CHECK_EQ(EAGAIN, dial(IPV4, 5999));
	ATF_CHECK_EQ(0, dial(IPV4, 6000));
}

TEST(attempt_without_a_socket_fails)
{
	start("::");
	refused_call = "socket";
	ATF_CHECK_EQ(EMFILE, dial(IPV4, 0));
}
