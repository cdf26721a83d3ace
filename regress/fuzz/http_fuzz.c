/*
 * The http process gets clients' bytes and the rows of the status, in any order
 * (steps.h). Afterwards it must still serve a page.
 */
#include <sys/un.h>

#include "regress/fuzz/child.h"

#define CROWD 40 /* more than an endpoint serves at a time */

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

enum kind {
	CONNECT,
	REQUEST,
	HANG_UP,
	ROW,
	END,
	WAIT,
	KINDS
};

static struct {
	struct sockaddr_un address;
	socklen_t len;
} endpoints[HTTP_ENDPOINTS];
static struct played control;
static int clients[CROWD]; /* steps concern the last one */
static size_t nclients;
static size_t row_sizes[CTL_TYPE_MAX];
static uint64_t row[IMSG_DATA_MAX / sizeof(uint64_t)];

/* The kernel chooses an abstract address for the socket. */
static void
open_endpoint(uint32_t number)
{
	struct sockaddr *address = (void *)&endpoints[number].address;
	const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);

	address->sa_family = AF_UNIX;
	endpoints[number].len = sizeof(struct sockaddr_un);
	require(bind(fd, address, sizeof(sa_family_t)) == 0 &&
	    listen(fd, STEPS_MAX) == 0 &&
	    getsockname(fd, address, &endpoints[number].len) == 0);
	give(IMSG_HTTP_LISTEN, &(struct imsg_http){number}, fd);
}

static int
connect_to(size_t number)
{
	const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);

	require(connect(fd, (void *)&endpoints[number].address,
		    endpoints[number].len) == 0);
	return fd;
}

/* The step's first byte chooses the type, and the others begin the row. */
static void
send_row(const struct step *step)
{
	uint8_t *bytes = step->data;
	const uint32_t type =
	    CTL_END + 1 + bytes[0] % (CTL_TYPE_MAX - CTL_END - 1);
	const struct step rest = {ROW, bytes + 1, step->len - 1};

	step_fill(&rest, row, row_sizes[type]);
	control_row(&control, type, row, row_sizes[type]);
}

static void
take(const struct step *step)
{
	if (step->kind == CONNECT && nclients < CROWD)
		clients[nclients++] = connect_to(step->len % HTTP_ENDPOINTS);
	else if (step->kind == REQUEST && nclients > 0)
		send(clients[nclients - 1], step->data, step->len, 0);
	else if (step->kind == HANG_UP && nclients > 0)
		close(clients[--nclients]);
	else if (step->kind == ROW && step->len > 0)
		send_row(step);
	else if (step->kind == END)
		control_end(&control, step->len > 0);
	else if (step->kind == WAIT)
		pass_time();
	settle();
}

static void
start(void)
{
	start_child(http_main);
	for (uint32_t i = 0; i < HTTP_ENDPOINTS; i++)
		open_endpoint(i);
	for (uint32_t type = CTL_END + 1; type < CTL_TYPE_MAX; type++)
		while (row_sizes[type] < sizeof(row) &&
		    !ctl_valid(type, row, row_sizes[type]))
			row_sizes[type]++;
}

static void
require_service(void)
{
	static const char request[] = "GET / HTTP/1.0\r\n\r\n";
	const int fd = connect_to(HTTP_METRICS);
	char reply[sizeof("HTTP/1.0 200")] = "";

	send(fd, request, sizeof(request) - 1, 0);
	settle();
	/* Clients that have gone may still wait to be accepted. */
	for (int i = 0; recv(fd, reply, sizeof(reply) - 1, 0) == -1; i++) {
		require(i < CROWD);
		pass_time();
	}
	require(strcmp(reply, "HTTP/1.0 200") == 0);
	close(fd);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (child.base == NULL)
		start();
	control_connect(&control);
	pass_time();
	steps_run(data, size, KINDS, take);
	while (nclients > 0)
		close(clients[--nclients]);
	require_service();
	return 0;
}
