/* Which sockets of "metrics" and "status" a reload opens, keeps and closes. */
#include <sys/socket.h>

#include "regress/unit/parent/parent_fixture.h"
#include "weaved/parent/http_sockets.h"

#define FIRST_FD 1000 /* plus its port, the descriptor of a socket */

static unsigned open_ports; /* a bit for each */

REAL(close);

SPY_AS(int, setsockopt, 0, -1, int fd, int level, int name, const void *value,
    socklen_t len);
SPY_AS(bool, descriptors_address_is_missing, false, true, struct ipaddr addr);

FAKE(int, descriptors_open_http, struct endpoint at, int shared, bool freebind,
    const char *key, char *error)
{
	if (!spy_record(key))
		return -1;
	ATF_CHECK_EQ(0, open_ports & 1u << at.port);
	open_ports |= 1u << at.port;
	return FIRST_FD + at.port;
}

FAKE(int, close, int fd)
{
	if (fd > STDERR_FILENO && fd < FIRST_FD)
		return __real_close(fd);
	ATF_REQUIRE(fd >= FIRST_FD && (open_ports & 1u << (fd - FIRST_FD)));
	open_ports &= ~(1u << (fd - FIRST_FD));
	return 0;
}

static bool
prepare(uint16_t metrics, uint16_t status)
{
	char error[CONF_ERROR_MAX];

	conf.set.metrics.port = metrics;
	conf.set.status.port = status;
	return http_sockets_prepare(&conf, false, error);
}

TEST(reload_keeps_the_sockets_that_are_still_wanted)
{
	ATF_CHECK(prepare(1, 0) && http_sockets_commit());
	ATF_CHECK_EQ(1 << 1, open_ports);
	ATF_CHECK(prepare(1, 0) && !http_sockets_commit());
	ATF_CHECK(prepare(2, 1) && http_sockets_commit());
	ATF_CHECK_EQ(1 << 1 | 1 << 2, open_ports);
	ATF_CHECK(prepare(0, 2) && http_sockets_commit());
	ATF_CHECK_EQ(1 << 2, open_ports);
}

TEST(refused_reload_closes_only_the_new_sockets)
{
	ATF_CHECK(prepare(1, 0) && http_sockets_commit());
	ATF_CHECK(prepare(1, 2));
	http_sockets_abandon();
	ATF_CHECK_EQ(1 << 1, open_ports);
	failing = "status";
	ATF_CHECK(!prepare(1, 2));
	ATF_CHECK(!prepare(3, 2));
	ATF_CHECK_EQ(1 << 1, open_ports);
}

TEST(missing_address_of_a_socket_is_a_warning)
{
	ATF_CHECK(prepare(0, 1) && http_sockets_commit());
	http_sockets_warn();
	ATF_CHECK_EQ(0, findings());
	failing = "descriptors_address_is_missing";
	http_sockets_warn();
	ATF_CHECK_EQ(1, findings());
	ATF_CHECK_MATCH("^status", finding_detail(CAUSE_HTTP_ADDRESS));
}
