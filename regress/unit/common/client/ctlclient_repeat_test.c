/*
 * Unexpected answers, and requests that the client repeats. The answers wait in
 * a socket pair, and the clock is played.
 */
#include <sys/socket.h>

#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "common/client/ctlclient.h"
#include "common/clock.h"
#include "common/imsg.h"
#include "common/output/report.h"
#include "regress/lib/test.h"

static int daemon_end = -1;
static uint32_t greeting = CTL_HELLO; /* the type that answers the hello */
static uint64_t now;
static char error[CTLCLIENT_ERROR_MAX];

int __real_poll(struct pollfd *, nfds_t, int);

static void
put(uint32_t type, uint32_t id, const void *data, size_t len)
{
	const struct imsg_hdr hdr = {type, (uint32_t)(sizeof(hdr) + len), id};

	ATF_REQUIRE(write(daemon_end, &hdr, sizeof(hdr)) == sizeof(hdr));
	ATF_REQUIRE(write(daemon_end, data, len) == (ssize_t)len);
}

FAKE(int, connect, int fd, const struct sockaddr *to, socklen_t len)
{
	int pair[2];

	ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, SOCK_STREAM, 0, pair));
	ATF_REQUIRE(dup2(pair[0], fd) == fd && close(pair[0]) == 0);
	daemon_end = pair[1];
	if (greeting == CTL_HELLO)
		put(CTL_HELLO, 1, &(struct ctl_hello){CTL_VERSION},
		    sizeof(struct ctl_hello));
	else
		put(CTL_END, 1, &(struct ctl_end){0}, sizeof(struct ctl_end));
	return 0;
}

FAKE(uint64_t, clock_ms, clockid_t clock)
{
	return now;
}

/* A pause takes 600 ms, and a wait for nothing its whole time. */
FAKE(int, poll, struct pollfd *fds, nfds_t n, int ms)
{
	const int ready = __real_poll(fds, n, 0);

	if (ready == 0)
		now += n == 0 ? 600 : (uint64_t)ms;
	return ready;
}

static struct ctlclient *
open_client(void)
{
	return ctlclient_open("played", "test", 1000, error);
}

static void
put_refusal(uint32_t id, enum cause cause)
{
	put(CTL_CAUSE, id, &(struct ctl_cause){cause, CTL_END},
	    sizeof(struct ctl_cause));
	put(CTL_END, id, &(struct ctl_end){1, "later"}, sizeof(struct ctl_end));
}

static void
put_success(uint32_t id)
{
	put(CTL_END, id, &(struct ctl_end){0}, sizeof(struct ctl_end));
}

/* Sends a request, closes the connection, and returns the error or "". */
static const char *
ask(struct ctlclient *client, ctlclient_row row)
{
	struct report report = {0};
	const int result =
	    ctlclient_query(client, CTL_RELOAD, NULL, 0, row, &report, error);

	report_free(&report);
	ctlclient_close(client);
	return result == 0 ? "" : error;
}

TEST(request_is_repeated_for_a_while_unless_rows_have_come)
{
	for (uint32_t refusals = 1; refusals <= 3; refusals++) {
		struct ctlclient *client = open_client();

		for (uint32_t i = 0; i < refusals; i++)
			put_refusal(2 + i, CAUSE_STARTING);
		put_success(2 + refusals);
		ATF_CHECK_STREQ(refusals < 3 ? "" : "later", ask(client, NULL));

		client = open_client();
		put(CTL_TARGET, 2, &(struct ctl_target){""}, CTL_TEXT_MAX);
		put_refusal(2, CAUSE_STARTING);
		put_success(3);
		ATF_CHECK_STREQ("later", ask(client, report_add));
	}
}

TEST(unexpected_message_is_no_answer)
{
	struct ctlclient *client = open_client();

	put(CTL_TARGET, 2, &(struct ctl_target){""}, CTL_TEXT_MAX);
	put_success(2);
	ATF_CHECK(strstr(ask(client, NULL), "unexpected answer") != NULL);
	client = open_client();
	put(CTL_CONNECT, 2, &(struct ctl_target){""}, CTL_TEXT_MAX);
	put_success(2);
	ATF_CHECK(strstr(ask(client, report_add), "unexpected answer") != NULL);

	greeting = CTL_END;
	ATF_CHECK(open_client() == NULL);
	CHECK_HAS(error, "no greeting");
}
