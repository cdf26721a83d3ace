/*
 * What a client makes of the daemon's answer. Each step is a message: its kind
 * is the type, and its data the structure. The client must pass on only valid
 * rows of the size that it knows, however long the daemon's rows are.
 */
#include <sys/socket.h>

#include <unistd.h>

#include "common/client/ctlclient.h"
#include "common/ctl.h"
#include "common/imsg.h"
#include "common/output/report.h"
#include "regress/fuzz/steps.h"

#define HELLO_ID 1
#define REQUEST_ID 2

static int ends[2]; /* of the socket: the client's, then the daemon's */

int
__wrap_connect(int fd, const struct sockaddr *address, socklen_t len)
{
	return dup2(ends[0], fd) == -1 ? -1 : 0;
}

/* What does not fit into the socket is lost. */
static void
put(uint32_t type, uint32_t id, const void *data, size_t len)
{
	const struct imsg_hdr hdr = {
	    type, (uint32_t)(sizeof(hdr) + len), id, 0};

	send(ends[1], &hdr, sizeof(hdr), MSG_DONTWAIT);
	send(ends[1], data, len, MSG_DONTWAIT);
}

static void
put_step(const struct step *step)
{
	put(step->kind, REQUEST_ID, step->data, step->len);
}

static const char *
take_row(void *report, uint32_t type, const void *row, size_t len)
{
	require(ctl_valid(type, row, len));
	return report_add(report, type, row, len);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct ctl_hello hello = {.version = CTL_VERSION};
	const struct ctl_show show = {CTL_SHOW_REPORT};
	char error[CTLCLIENT_ERROR_MAX];
	struct report report = {0};
	struct ctlclient *client;

	require(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
	put(CTL_HELLO, HELLO_ID, &hello, sizeof(hello));
	steps_run(data, size, UINT8_MAX + 1, put_step);
	shutdown(ends[1], SHUT_WR);

	client = ctlclient_open("", "fuzzer", CTLCLIENT_TIMEOUT_MS, error);
	require(client != NULL);
	ctlclient_query(
	    client, CTL_SHOW, &show, sizeof(show), take_row, &report, error);
	ctlclient_close(client);
	report_free(&report);
	close(ends[0]);
	close(ends[1]);
	return 0;
}
