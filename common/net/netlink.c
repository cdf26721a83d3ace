/*
 * Netlink sockets, their requests and answers.
 *
 * netlink_query() sends one request, and lets libnl call the handle_*()
 * functions until the answer is complete. They pass each message to the
 * caller's "parse", and record the result in struct netlink.
 *
 * A dump is a query that is repeated if the entries changed meanwhile.
 * netlink_dump() buffers the messages, so that "parse" sees only the last
 * attempt. With netlink_dump_unbuffered(), it sees all attempts.
 *
 * The functions that build a message return no errors. They accept NULL, and
 * mark a message that lacks a part as NETLINK_INCOMPLETE. netlink_query() fails
 * with ENOMEM for both.
 */
#include <sys/socket.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/rtnetlink.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <netlink/netlink.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/array.h"
#include "common/net/netlink_message.h"

/* Definitions that older C library headers lack. */
#ifndef NETLINK_GET_STRICT_CHK
#define NETLINK_GET_STRICT_CHK 12 /* since Linux 4.20 */
#endif
#ifndef SOL_NETLINK
#define SOL_NETLINK 270
#endif

#define DUMP_TRIES 64 /* attempts to dump a list that keeps changing */
#define DUMP_MAX ((size_t)64 << 20) /* maximum length of a dump, bytes */

struct netlink {
	struct nl_sock *sock;
	struct nl_cb *cb;
	/* netlink_query() resets the fields below for each request. */
	bool answered; /* the answer to the current request is complete */
	int error; /* errno from that answer, or 0 */
	uint32_t seq; /* sequence number of the current request */
	bool interrupted; /* entries changed during the dump */
	netlink_parse parse;
	void *arg;
};

/* Buffers a dump until it is known to be consistent. */
struct dump_buffer {
	uint8_t *bytes; /* netlink messages, one after the other */
	size_t len, capacity;
	bool full; /* a message did not fit, so the dump fails */
};

static int check_sender_and_seq(struct nl_msg *, void *);
static int handle_interrupted(struct nl_msg *, void *);
static int handle_valid(struct nl_msg *, void *);
static int handle_done(struct nl_msg *, void *);
static int handle_error(struct sockaddr_nl *, struct nlmsgerr *, void *);

int
netlink_enter(int ns)
{
	int host_ns;

	host_ns = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
	if (host_ns == -1)
		return -1;
	if (setns(ns, CLONE_NEWNET) == -1) {
		int error = errno;

		close(host_ns);
		errno = error;
		return -1;
	}
	return host_ns;
}

void
netlink_leave(int host_ns)
{
	int error = errno;

	/*
	 * End the process if this thread cannot return to its own network
	 * namespace. Otherwise it would change links in the wrong one.
	 */
	if (setns(host_ns, CLONE_NEWNET) == -1)
		abort();
	close(host_ns);
	errno = error;
}

/*
 * Enters the namespace to make the socket, because the kernel binds each socket
 * to the namespace in which it was made.
 */
int
netlink_netns_socket(int ns, int domain, int type, int protocol)
{
	int host_ns, fd;

	if (ns == -1)
		return socket(domain, type | SOCK_CLOEXEC, protocol);
	if ((host_ns = netlink_enter(ns)) == -1)
		return -1;
	fd = socket(domain, type | SOCK_CLOEXEC, protocol);
	netlink_leave(host_ns);
	return fd;
}

/* Returns 0 or an errno. */
static int
connect_in(struct netlink *netlink, int ns, int protocol)
{
	const struct sockaddr_nl any = {.nl_family = AF_NETLINK};
	int fd;

	if ((fd = netlink_netns_socket(ns, AF_NETLINK, SOCK_RAW, protocol)) ==
	    -1)
		return errno;
	if (bind(fd, (const struct sockaddr *)&any, sizeof(any)) == -1) {
		int error = errno;

		close(fd);
		return error;
	}
	/* nl_socket_set_fd() takes over the descriptor only on success. */
	if ((netlink->sock = nl_socket_alloc()) == NULL ||
	    nl_socket_set_fd(netlink->sock, protocol, fd) != 0) {
		close(fd);
		return ENOMEM;
	}
	netlink->cb = nl_cb_alloc(NL_CB_DEFAULT);
	return netlink->cb == NULL ? ENOMEM : 0;
}

struct netlink *
netlink_open(int ns)
{
	return netlink_open_protocol(ns, NETLINK_ROUTE);
}

struct netlink *
netlink_open_protocol(int ns, int protocol)
{
	struct netlink *netlink = calloc(1, sizeof(*netlink));
	int error, on = 1;

	if (netlink == NULL)
		return NULL;
	if ((error = connect_in(netlink, ns, protocol)) != 0) {
		netlink_close(netlink);
		errno = error;
		return NULL;
	}
	/*
	 * Without this option, the kernel ignores which namespace a dump
	 * request names, and silently lists what is in the socket's own
	 * namespace.
	 */
	setsockopt(nl_socket_get_fd(netlink->sock), SOL_NETLINK,
	    NETLINK_GET_STRICT_CHK, &on, sizeof(on));
	/*
	 * Keep the kernel from echoing a failed request, which may contain
	 * keys.
	 */
	setsockopt(nl_socket_get_fd(netlink->sock), SOL_NETLINK,
	    NETLINK_CAP_ACK, &on, sizeof(on));
	nl_cb_set(netlink->cb, NL_CB_SEQ_CHECK, NL_CB_CUSTOM,
	    check_sender_and_seq, netlink);
	nl_cb_set(netlink->cb, NL_CB_DUMP_INTR, NL_CB_CUSTOM,
	    handle_interrupted, netlink);
	nl_cb_set(
	    netlink->cb, NL_CB_VALID, NL_CB_CUSTOM, handle_valid, netlink);
	nl_cb_set(
	    netlink->cb, NL_CB_FINISH, NL_CB_CUSTOM, handle_done, netlink);
	nl_cb_set(netlink->cb, NL_CB_ACK, NL_CB_CUSTOM, handle_done, netlink);
	nl_cb_err(netlink->cb, NL_CB_CUSTOM, handle_error, netlink);
	return netlink;
}

void
netlink_close(struct netlink *netlink)
{
	if (netlink == NULL)
		return;
	if (netlink->cb != NULL)
		nl_cb_put(netlink->cb);
	nl_socket_free(netlink->sock);
	free(netlink);
}

/*
 * Accepts only the kernel's answers to the last request. If our socket is in a
 * pod's network namespace, and the pod may administer that namespace, the pod
 * can send messages to the socket, too.
 */
static int
check_sender_and_seq(struct nl_msg *msg, void *arg)
{
	const struct netlink *netlink = arg;
	const struct sockaddr_nl *from = nlmsg_get_src(msg);

	return from->nl_pid == 0 && nlmsg_hdr(msg)->nlmsg_seq == netlink->seq
	    ? NL_OK
	    : NL_SKIP;
}

static int
handle_interrupted(struct nl_msg *msg, void *arg)
{
	struct netlink *netlink = arg;

	netlink->interrupted = true;
	return NL_OK;
}

static int
handle_valid(struct nl_msg *msg, void *arg)
{
	struct netlink *netlink = arg;

	if (netlink->parse != NULL)
		netlink->parse(nlmsg_hdr(msg), netlink->arg);
	return NL_OK;
}

/*
 * Handles an acknowledgement, or NLMSG_DONE, the end of a dump. If the dump
 * failed, NLMSG_DONE has a negative errno.
 */
static int
handle_done(struct nl_msg *msg, void *arg)
{
	const struct nlmsghdr *hdr = nlmsg_hdr(msg);
	struct netlink *netlink = arg;
	int32_t error = 0;

	if (hdr->nlmsg_type == NLMSG_DONE &&
	    nlmsg_datalen(hdr) >= (int)sizeof(error))
		memcpy(&error, nlmsg_data(hdr), sizeof(error));
	netlink->error = error < 0 ? -error : 0;
	netlink->answered = true;
	return NL_STOP;
}

static int
handle_error(struct sockaddr_nl *from, struct nlmsgerr *error, void *arg)
{
	struct netlink *netlink = arg;

	netlink->error = error->error == 0 ? EIO : -error->error;
	netlink->answered = true;
	return NL_STOP;
}

struct nl_msg *
netlink_message(int type, int flags, const void *head, size_t len)
{
	struct nl_msg *msg = nlmsg_alloc_simple(type, NLM_F_REQUEST | flags);

	if (msg != NULL &&
	    nlmsg_append(msg, (void *)(uintptr_t)head, len, NLMSG_ALIGNTO) !=
		0) {
		nlmsg_free(msg);
		return NULL;
	}
	return msg;
}

void
netlink_put(struct nl_msg *msg, int type, const void *data, size_t len)
{
	if (msg != NULL && nla_put(msg, type, (int)len, data) != 0)
		nlmsg_hdr(msg)->nlmsg_type = NETLINK_INCOMPLETE;
}

void
netlink_put_string(struct nl_msg *msg, int type, const char *text)
{
	netlink_put(msg, type, text, strlen(text) + 1);
}

struct nlattr *
netlink_nest(struct nl_msg *msg, int type)
{
	struct nlattr *nest = NULL;

	if (msg != NULL && (nest = nla_nest_start(msg, type)) == NULL)
		nlmsg_hdr(msg)->nlmsg_type = NETLINK_INCOMPLETE;
	return nest;
}

void
netlink_end(struct nl_msg *msg, struct nlattr *nest)
{
	if (nest != NULL && nla_nest_end(msg, nest) != 0)
		nlmsg_hdr(msg)->nlmsg_type = NETLINK_INCOMPLETE;
}

int
netlink_query(
    struct netlink *netlink, struct nl_msg *msg, netlink_parse parse, void *arg)
{
	int error = 0;

	if (msg == NULL || nlmsg_hdr(msg)->nlmsg_type == NETLINK_INCOMPLETE) {
		nlmsg_free(msg);
		errno = ENOMEM;
		return -1;
	}
	netlink->parse = parse;
	netlink->arg = arg;
	netlink->answered = false;
	netlink->interrupted = false;
	nlmsg_hdr(msg)->nlmsg_flags |= NLM_F_ACK;
	if (nl_send_auto(netlink->sock, msg) < 0)
		error = EIO;
	netlink->seq = nlmsg_hdr(msg)->nlmsg_seq;
	nlmsg_free(msg);
	while (error == 0 && !netlink->answered)
		if (nl_recvmsgs(netlink->sock, netlink->cb) < 0 &&
		    !netlink->answered)
			error = EIO;
	if (error == 0)
		error = netlink->error;
	errno = error;
	return error == 0 ? 0 : -1;
}

int
netlink_request(struct netlink *netlink, struct nl_msg *msg)
{
	return netlink_query(netlink, msg, NULL, NULL);
}

/* Appends a message of a dump to the struct dump_buffer. */
static void
buffer_message(struct nlmsghdr *hdr, void *arg)
{
	size_t len = (size_t)NLMSG_ALIGN(hdr->nlmsg_len);
	struct dump_buffer *dump_buffer = arg;

	if (!ARRAY_RESERVE(dump_buffer->bytes, dump_buffer->capacity,
		dump_buffer->len + len, DUMP_MAX)) {
		dump_buffer->full = true;
		return;
	}
	memset(dump_buffer->bytes + dump_buffer->len, 0, len);
	memcpy(dump_buffer->bytes + dump_buffer->len, hdr, hdr->nlmsg_len);
	dump_buffer->len += len;
}

/*
 * Repeats a dump until nothing was added or removed while the kernel sent it,
 * because otherwise entries could be missing or doubled. The entries are
 * collected in "dump_buffer", which is emptied before each attempt. Frees msg.
 */
static int
dump_consistent(struct netlink *netlink, struct nl_msg *msg,
    netlink_parse parse, void *arg, struct dump_buffer *dump_buffer)
{
	int result = -1;

	for (int i = 0; i < DUMP_TRIES; i++) {
		if (dump_buffer != NULL)
			dump_buffer->len = 0;
		if (msg != NULL)
			nlmsg_get(msg);
		result = netlink_query(netlink, msg, parse, arg);
		if (result == -1 || !netlink->interrupted)
			break;
		errno = EAGAIN;
		result = -1;
	}
	nlmsg_free(msg);
	return result;
}

int
netlink_dump_unbuffered(
    struct netlink *netlink, struct nl_msg *msg, netlink_parse parse, void *arg)
{
	return dump_consistent(netlink, msg, parse, arg, NULL);
}

int
netlink_dump(
    struct netlink *netlink, struct nl_msg *msg, netlink_parse parse, void *arg)
{
	struct dump_buffer dump_buffer = {0};
	int result = dump_consistent(
	    netlink, msg, buffer_message, &dump_buffer, &dump_buffer);

	if (result == 0 && dump_buffer.full) {
		errno = ENOMEM;
		result = -1;
	}
	for (size_t at = 0; result == 0 && at < dump_buffer.len;) {
		struct nlmsghdr *hdr = (void *)(dump_buffer.bytes + at);

		parse(hdr, arg);
		at += (size_t)NLMSG_ALIGN(hdr->nlmsg_len);
	}
	free(dump_buffer.bytes);
	return result;
}

const struct nlattr *
netlink_attribute(const struct nlmsghdr *message, int header, int type)
{
	return nlmsg_find_attr(
	    (struct nlmsghdr *)(uintptr_t)message, header, type);
}
