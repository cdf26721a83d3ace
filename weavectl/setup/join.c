/*
 * "weavectl join" sets this host up from a token. It adds one member as a
 * target; the daemon finds the others, and keeps them in its address book.
 */
#include <sys/socket.h>

#include <errno.h>
#include <poll.h>
#include <readpassphrase.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/sockaddr.h"
#include "weavectl/command.h"
#include "weavectl/setup/service.h"

#define PROBE_MS 3000 /* for each address of the token */
#define POLL_US 200000

enum outcome {
	WAITING,
	CONNECTED,
	REFUSED,
	FAILED
};

static bool read_token(struct token *);
static bool answers(struct endpoint);
static bool choose_member(const struct token *, struct ctl_target *);
static bool check_password(const struct service *, const struct token *);
static bool configure(struct service *, const struct token *);
static enum outcome look(struct call *, char[CTL_CAUSE_MAX]);
static enum outcome await_mesh(struct call *, const char *);
static bool join(struct call *, struct service *, const struct token *);

/* Reads without stdio, whose buffer would keep the token. */
static bool
read_token(struct token *token)
{
	char text[TOKEN_MAX] = "";
	const char *error;
	size_t len = 0;

	if (isatty(STDIN_FILENO))
		readpassphrase("Token (not shown): ", text, sizeof(text), 0);
	else
		while (len < sizeof(text) - 1 &&
		    read(STDIN_FILENO, text + len, 1) == 1 && text[len] != '\n')
			len++;
	if ((error = token_parse(token, text)) != NULL)
		print_error("%s", error);
	sodium_memzero(text, sizeof(text));
	return error == NULL;
}

/* A daemon ignores a connection that is closed before its first byte. */
static bool
answers(struct endpoint at)
{
	union sockaddr_ip to;
	socklen_t len = sockaddr_put(at, &to);
	struct pollfd wait = {
	    socket(
		to.sa.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0),
	    POLLOUT};
	bool open;

	if (wait.fd == -1)
		return false;
	open = (connect(wait.fd, &to.sa, len) == 0 || errno == EINPROGRESS) &&
	    poll(&wait, 1, PROBE_MS) == 1 && wait.revents == POLLOUT;
	close(wait.fd);
	return open;
}

static bool
choose_member(const struct token *token, struct ctl_target *target)
{
	char tried[TOKEN_ADDRESSES * (ENDPOINT_STRLEN + 1)] = "";

	for (size_t i = 0; i < token->naddresses; i++) {
		const struct endpoint at = token->addresses[i];

		strlcat(tried, " ", sizeof(tried));
		strlcat(
		    tried, endpoint_format(at, target->address), sizeof(tried));
		if (!answers(at))
			continue;
		/* As operators write it, and so can name it later. */
		if (at.port == strtoul(token->values[TOKEN_PORT], NULL, 10))
			ipaddr_format(at.addr, target->address);
		return true;
	}
	print_error("no member answers at%s; open that port for TCP and UDP "
		    "or, behind NAT, run: weavectl join ADDRESS",
	    tried);
	return false;
}

static bool
check_password(const struct service *service, const struct token *token)
{
	char ours[sizeof(token->password)] = "";
	bool same;

	if (!service_has_password(service))
		return true;
	if (!service_read_password(service->password_file, ours))
		return false;
	same = sodium_memcmp(ours, token->password, sizeof(ours)) == 0;
	sodium_memzero(ours, sizeof(ours));
	if (!same)
		print_error("%s has another password. If the token is old, get "
			    "a new one. To move this host to another mesh, run "
			    "weavectl leave, and remove that file",
		    service->password_file);
	return same;
}

static bool
configure(struct service *service, const struct token *token)
{
	bool done = true;

	for (size_t i = 0; done && i < TOKEN_KEYS; i++)
		done = service_set(service, token_keys[i], token->values[i]);
	if (done &&
	    (service_has_password(service) ||
		service_write_password(service, token->password)))
		return true;
	service_undo(service, false);
	return false;
}

/* Writes to "why" what keeps a target from being connected, if known. */
static enum outcome
look(struct call *call, char why[CTL_CAUSE_MAX])
{
	const struct ctl_show show = {CTL_SHOW_STATUS | CTL_SHOW_CONNECTIONS};
	const struct ctl_connection *row;
	struct report report = {0};
	enum outcome outcome = WAITING;

	if (!call_query(call, CTL_SHOW, &show, sizeof(show), &report))
		outcome = FAILED;
	REPORT_FOREACH(row, &report, CTL_CONNECTION) {
		if (row->state == CTL_ESTABLISHED)
			outcome = CONNECTED;
		if (outcome != WAITING || !row->outbound || !row->direct ||
		    row->cause[0] == '\0')
			continue;
		strlcpy(why, row->cause, CTL_CAUSE_MAX);
		if (cause_kind(report_cause(&report, row)) == CAUSE_PASSWORD)
			outcome = REFUSED;
	}
	report_free(&report);
	return outcome;
}

static enum outcome
await_mesh(struct call *call, const char *target)
{
	const uint64_t end =
	    clock_us(CLOCK_MONOTONIC) + (uint64_t)call->seconds * 1000000;
	char why[CTL_CAUSE_MAX] = "no answer";
	enum outcome outcome;

	while ((outcome = look(call, why)) == WAITING &&
	    clock_us(CLOCK_MONOTONIC) < end)
		usleep(POLL_US);
	if (outcome == WAITING)
		print_error("not connected to %s: %s. weaved keeps trying; to "
			    "see why, run: weavectl doctor",
		    target, why);
	else if (outcome == REFUSED)
		print_error("%s refuses the token's password; to get the "
			    "current token, run there: weavectl peer token",
		    target);
	return outcome;
}

/*
 * If the mesh refuses the token's password, stops dialling and removes the new
 * password file. Otherwise the peer would rate-limit this host, and the file
 * would make a later join with the right token fail.
 */
static bool
join(struct call *call, struct service *service, const struct token *token)
{
	struct ctl_target target = {0};
	char ignored[CTL_CAUSE_MAX];
	enum outcome outcome;
	bool member;

	if (!check_password(service, token))
		return false;
	member = service->ran && look(call, ignored) == CONNECTED;
	if (!member &&
	    !(call->arguments[0] != NULL
		    ? call_copy_peer(call->arguments[0], target.address,
			  sizeof(target.address))
		    : choose_member(token, &target)))
		return false;
	ctlclient_close(call->link);
	call->link = NULL;
	if (!configure(service, token) || !service_start(service, call) ||
	    (!member &&
		!call_query(call, CTL_CONNECT, &target, sizeof(target), NULL)))
		return false;
	outcome = await_mesh(call, target.address);
	if (outcome == REFUSED && service->password_written) {
		call_query(call, CTL_FORGET, &target, sizeof(target), NULL);
		service_undo(service, true);
	}
	return outcome == CONNECTED;
}

int
setup_join(struct call *call)
{
	struct service service;
	struct token token;
	bool done;

	if (call->arguments[0] != NULL &&
	    strncmp(call->arguments[0], TOKEN_PREFIX, strlen(TOKEN_PREFIX)) ==
		0) {
		print_error("other users can see arguments; run weavectl join "
			    "without the token, and paste it at the prompt");
		return EXIT_USAGE;
	}
	done = service_open(&service, call) && read_token(&token) &&
	    join(call, &service, &token);
	sodium_memzero(&token, sizeof(token));
	service_close(&service);
	if (done && call->terminal)
		puts("This host has joined the mesh. Testing it:");
	return done && fflush(stdout) == 0 ? selftest_run(call) : EXIT_FAILED;
}
