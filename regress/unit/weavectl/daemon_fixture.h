/*
 * Runs commands of weavectl against a played daemon, which answers with the
 * rows that the test has made up.
 */
#ifndef UNIT_WEAVECTL_DAEMON_FIXTURE_H
#define UNIT_WEAVECTL_DAEMON_FIXTURE_H

#include <atf-c.h>
#include <errno.h>
#include <jansson.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/addr.h"
#include "common/ctl_policy.h"
#include "regress/lib/fakes/played_control.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/printed.h"
#include "weavectl/hosts.h"
#include "regress/lib/typed.h"

#define NOT_RUNNING \
	"weavectl: weaved is not running (nobody listens on socket)\n"
#define ID(n) "8a:3e:00:00:00:0" #n /* SAMPLE_NAME(n) as text */
#define ADD(type, name, ...)                                          \
	sample_add(&played.rows, (type), &(struct name){__VA_ARGS__}, \
	    sizeof(struct name))
#define RUN(...) run((const char *[]){__VA_ARGS__, NULL})

static struct {
	struct report rows;
	bool down; /* connections fail */
	uint32_t refuses; /* a type of request, or 0 */
	enum cause refusal;
	void (*on_connect)(void); /* may be NULL */
	/* sees each request first; returns false to refuse it; may be NULL */
	bool (*on_request)(uint32_t, const void *, ctlclient_row, void *);
	bool terminal, json; /* how weavectl is run */
	const char *typed; /* standard input, or NULL if that is no terminal */
	int redirected; /* a descriptor that is no terminal even so, or -1 */

	/* The results of the last run(). */
	unsigned connects, requests[CTL_TYPE_MAX];
	char changes[1024]; /* the requests that change something, in words */
	struct ctl_removal removal;
	char *out, *err;
} played = {.redirected = -1};

static bool
daemon_accept(void)
{
	played.connects++;
	if (played.on_connect != NULL)
		played.on_connect();
	return !played.down;
}

static void
send_rows(uint32_t type, ctlclient_row row, void *arg)
{
	const struct rows *rows = &played.rows.rows[type];

	for (size_t i = 0; i < rows->count; i++)
		row(arg, type, (char *)rows->data + i * rows->size, rows->size);
}

static void
send_parts(uint32_t parts, ctlclient_row row, void *arg)
{
	static const uint32_t types[][2] = {{CTL_SHOW_STATUS, CTL_PEER},
	    {CTL_SHOW_CONNECTIONS, CTL_CONNECTION},
	    {CTL_SHOW_TARGETS, CTL_TARGET}, {CTL_SHOW_IPAM, CTL_IPAM},
	    {CTL_SHOW_RING, CTL_IPAM_PEER}, {CTL_SHOW_RING, CTL_ABSENCE},
	    {CTL_SHOW_RING, CTL_REMEMBERED}, {CTL_SHOW_RING, CTL_RANGES},
	    {CTL_SHOW_ADDRESSES, CTL_ADDRESS}};

	if (parts != CTL_SHOW_ADDRESSES)
		row(arg, CTL_STATUS, &played.rows.status,
		    sizeof(played.rows.status));
	for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++)
		if (parts & types[i][0])
			send_rows(types[i][1], row, arg);
}

static void
record(const char *verb, const char *object)
{
	const size_t len = strlen(played.changes);

	snprintf(played.changes + len, sizeof(played.changes) - len, "%s %s;",
	    verb, object);
}

static int
daemon_answer(uint32_t type, const void *data, size_t len, ctlclient_row row,
    void *arg, char *error)
{
	const struct ctl_hosts *hosts = data;
	char name[PEER_ID_STRLEN];

	played.requests[type]++;
	if (type == played.refuses ||
	    (played.on_request != NULL &&
		!played.on_request(type, data, row, arg)))
		return daemon_refuse(played.refusal, arg, error);
	if (type == CTL_SHOW)
		send_parts(((const struct ctl_show *)data)->parts, row, arg);
	else if (type == CTL_HOSTS && hosts->forget != 0)
		record("unpin", peer_id_format(hosts->forget, name));
	else if (type == CTL_HOSTS && hosts->from == 0)
		send_rows(CTL_HOST, row, arg);
	else if (type == CTL_RMPEER)
		record("reclaim", data);
	else if (type == CTL_CONNECT || type == CTL_FORGET)
		record(type == CTL_CONNECT ? "dial" : "forget", data);
	else if (type == CTL_REMOVAL) {
		memcpy(&played.removal, data, len);
		record("remove", peer_id_format(played.removal.peer, name));
	}
	return 0;
}

/* No weaved is installed, so "leave" finds no files or service to change. */
FAKE(int, execvp, const char *file, char *const *argv)
{
	errno = ENOENT;
	return -1;
}

/* The kernel shows no links, and no Docker answers. */
FAKE(struct netlink *, netlink_open, int ns)
{
	errno = EPERM;
	return NULL;
}

FAKE(char *, http_ask, const struct sockaddr *to, socklen_t to_len, int seconds,
    const char *request)
{
	return NULL;
}

FAKE(int, isatty, int fd)
{
	return played.typed != NULL && fd != played.redirected;
}

FAKE(int, usleep, useconds_t us)
{
	return 0;
}

FAKE(unsigned, sleep, unsigned seconds)
{
	return 0;
}

/* No name has an address. */
FAKE(int, getaddrinfo, const char *name, const char *service,
    const struct addrinfo *hints, struct addrinfo **found)
{
	return EAI_NONAME;
}

/* Runs a command as main() does, and returns its exit status. */
static int
run(const char **words)
{
	FILE *const in = stdin, *const out = stdout, *const err = stderr;
	struct call call = {.path = "socket", .seconds = 1};
	char typed[16];
	size_t out_len, err_len;
	int result;

	call.terminal = played.terminal;
	call.json = played.json;
	memset(played.requests, 0, sizeof(played.requests));
	played.connects = 0;
	played.changes[0] = '\0';
	free(played.out);
	free(played.err);
	snprintf(typed, sizeof(typed), "%s\n",
	    played.typed != NULL ? played.typed : "");
	stdin = fmemopen(typed, strlen(typed), "r");
	stdout = open_memstream(&played.out, &out_len);
	stderr = open_memstream(&played.err, &err_len);
	result = typed_run(words, &call);
	ctlclient_close(call.link);
	fclose(stdin);
	fclose(stdout);
	fclose(stderr);
	stdin = in;
	stdout = out;
	stderr = err;
	return result;
}

/* This host is host1, and host2 is in the mesh. host3 is dead, with a pin. */
static inline void
begin(void)
{
	ADD(CTL_STATUS, ctl_status, .peer_id = SAMPLE_NAME(1), .port = 6783,
	    .bridge = "no-such-bridge");
	ADD(CTL_HOST, ctl_host, SAMPLE_NAME(1), .state = CTL_HOST_OWN,
	    .nickname = "host1");
	ADD(CTL_HOST, ctl_host, SAMPLE_NAME(2), 1, .state = CTL_HOST_SAME,
	    .nickname = "host2");
	ADD(CTL_HOST, ctl_host, SAMPLE_NAME(3), 2, .state = CTL_HOST_SAME,
	    .nickname = "host3");
	ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(1), "host1", .self = 1);
	ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(2), "host2");
	ADD(CTL_ABSENCE, ctl_absence, 0, 3600);
}

/* Returns a word that is too long for any field of a request. */
static inline const char *
long_word(void)
{
	static char word[1000];

	return memset(word, 'a', sizeof(word) - 1);
}

#endif
