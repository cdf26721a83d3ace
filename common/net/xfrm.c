#include <sys/socket.h>

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netlink.h>
#include <linux/xfrm.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

#include "common/net/xfrm.h"

/* Definitions that older C library headers lack. */
#ifndef SOL_NETLINK
#define SOL_NETLINK 270
#endif

/*
 * Priorities of our IPsec policies. If several policies match a packet, the
 * kernel applies the one with the lowest number. Other programs use other
 * numbers, so the priority also shows whether a policy is ours.
 */
#define PRIORITY_PEER 0x7765
#define PRIORITY_GUARD 0x7766

#define REPLAY_WINDOW 256 /* packets */
#define TEST_SPI 0x7765
#define REMOVALS_MAX 64 /* policies or keys that are removed at a time */

static struct {
	int fd;
	uint32_t seq; /* number of the last request */
	uint16_t port; /* the VXLAN port */
} xfrm = {.fd = -1};

struct request {
	struct nlmsghdr hdr;
	uint8_t bytes[1024]; /* a structure of the kernel, then attributes */
};

static const struct xfrm_lifetime_cfg unlimited = {
    .soft_byte_limit = XFRM_INF,
    .hard_byte_limit = XFRM_INF,
    .soft_packet_limit = XFRM_INF,
    .hard_packet_limit = XFRM_INF,
};

static void start_request(struct request *, uint16_t, const void *, size_t);
static void put(struct request *, uint16_t, const void *, size_t);
static ssize_t receive(void *, size_t);
static int ask(struct request *);
static uint32_t reqid_of(const struct xfrm_peer *);
static void set_ends(
    const struct xfrm_peer *, xfrm_address_t *, xfrm_address_t *);
static struct xfrm_selector all_packets(void);
static struct xfrm_selector packets_of(const struct xfrm_peer *);
static int install_policy(
    struct xfrm_userpolicy_info *, struct xfrm_user_tmpl *);
static int remove_policy(const struct xfrm_selector *, uint8_t);
static int install_guard(uint8_t);
static int install_key(const struct xfrm_sa *);
static bool start_removal(struct nlmsghdr *, struct request *);
static int find_ours(uint16_t, struct request[REMOVALS_MAX]);
static void remove_ours(uint16_t);

bool
xfrm_open(void)
{
	const int on = 1;

	xfrm.fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_XFRM);
	if (xfrm.fd == -1)
		return false;
	/*
	 * If the kernel refuses a request, it must not send the request back to
	 * us, because the request contains keys.
	 */
	setsockopt(xfrm.fd, SOL_NETLINK, NETLINK_CAP_ACK, &on, sizeof(on));
	return true;
}

int
xfrm_watch(void)
{
	const struct sockaddr_nl policies = {
	    .nl_family = AF_NETLINK, .nl_groups = 1u << (XFRMNLGRP_POLICY - 1)};
	int fd = socket(
	    AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_XFRM);

	if (fd != -1 &&
	    bind(fd, (const struct sockaddr *)&policies, sizeof(policies)) ==
		-1) {
		close(fd);
		return -1;
	}
	return fd;
}

/*
 * Returns true if the kernel says that all policies were removed. Also returns
 * true if the kernel has dropped messages, because one of them may have said
 * that.
 */
bool
xfrm_flushed(int fd)
{
	struct {
		struct nlmsghdr hdr;
		uint8_t rest[64];
	} message;
	bool flushed = false;
	ssize_t n;

	while ((n = recv(fd, &message, sizeof(message), 0)) > 0 ||
	    errno == ENOBUFS)
		flushed |=
		    n == -1 || message.hdr.nlmsg_type == XFRM_MSG_FLUSHPOLICY;
	return flushed;
}

static void
start_request(
    struct request *request, uint16_t type, const void *head, size_t len)
{
	memset(request, 0, sizeof(*request));
	request->hdr.nlmsg_type = type;
	request->hdr.nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK;
	request->hdr.nlmsg_len = (uint32_t)NLMSG_LENGTH(len);
	if (len != 0)
		memcpy(request->bytes, head, len);
}

static void
put(struct request *request, uint16_t type, const void *data, size_t len)
{
	const struct nlattr attr = {(uint16_t)(NLA_HDRLEN + len), type};
	uint8_t *to = (uint8_t *)request + NLMSG_ALIGN(request->hdr.nlmsg_len);

	memcpy(to, &attr, sizeof(attr));
	memcpy(to + NLA_HDRLEN, data, len);
	request->hdr.nlmsg_len =
	    NLMSG_ALIGN(request->hdr.nlmsg_len) + attr.nla_len;
}

/* Returns the length of the next message from the kernel, or -1. */
static ssize_t
receive(void *buf, size_t size)
{
	struct sockaddr_nl from = {0};
	socklen_t len;
	ssize_t n;

	do {
		len = sizeof(from);
		n = recvfrom(
		    xfrm.fd, buf, size, 0, (struct sockaddr *)&from, &len);
	} while (n == -1 ? errno == EINTR : from.nl_pid != 0);
	return n;
}

/* Sends a request, wipes it, and waits for the kernel's answer. */
static int
ask(struct request *request)
{
	struct {
		struct nlmsghdr hdr;
		struct nlmsgerr error;
	} answer = {0};
	ssize_t n;

	request->hdr.nlmsg_seq = ++xfrm.seq;
	n = send(xfrm.fd, request, request->hdr.nlmsg_len, 0);
	explicit_bzero(request, sizeof(*request));
	while (n != -1 && answer.hdr.nlmsg_seq != xfrm.seq)
		n = receive(&answer, sizeof(answer));
	if (n == -1)
		return -1;
	errno = -answer.error.error;
	return errno == 0 ? 0 : -1;
}

/*
 * Returns the number that binds a policy to keys. The number contains the VXLAN
 * port. By this port, a daemon that starts after a crash recognizes the keys
 * that the crashed daemon installed.
 */
static uint32_t
reqid_of(const struct xfrm_peer *peer)
{
	return (uint32_t)xfrm.port << 16 | peer->number;
}

static void
set_ends(const struct xfrm_peer *peer, xfrm_address_t *from, xfrm_address_t *to)
{
	from->a4 = htonl(peer->inbound ? peer->remote : peer->local);
	to->a4 = htonl(peer->inbound ? peer->local : peer->remote);
}

static struct xfrm_selector
all_packets(void)
{
	return (struct xfrm_selector){.family = AF_INET,
	    .proto = IPPROTO_UDP,
	    .dport = htons(xfrm.port),
	    .dport_mask = 0xffff};
}

static struct xfrm_selector
packets_of(const struct xfrm_peer *peer)
{
	struct xfrm_selector packets = all_packets();

	set_ends(peer, &packets.saddr, &packets.daddr);
	packets.prefixlen_s = packets.prefixlen_d = 32;
	return packets;
}

/*
 * Installs the policy, which replaces any other that has the same selector. If
 * esp is NULL, the policy does not demand ESP. It then blocks the packets or
 * lets them pass in clear, as policy->action says.
 */
static int
install_policy(struct xfrm_userpolicy_info *policy, struct xfrm_user_tmpl *esp)
{
	struct request request;

	policy->lft = unlimited;
	start_request(&request, XFRM_MSG_UPDPOLICY, policy, sizeof(*policy));
	if (esp != NULL)
		put(&request, XFRMA_TMPL, esp, sizeof(*esp));
	return ask(&request);
}

static int
remove_policy(const struct xfrm_selector *packets, uint8_t direction)
{
	const struct xfrm_userpolicy_id id = {
	    .sel = *packets, .dir = direction};
	struct request request;

	start_request(&request, XFRM_MSG_DELPOLICY, &id, sizeof(id));
	return ask(&request);
}

static int
install_guard(uint8_t direction)
{
	struct xfrm_userpolicy_info policy = {.sel = all_packets(),
	    .priority = PRIORITY_GUARD,
	    .dir = direction,
	    .action = XFRM_POLICY_BLOCK};

	return install_policy(&policy, NULL);
}

static int
install_key(const struct xfrm_sa *sa)
{
	struct xfrm_usersa_info info = {.sel.family = AF_INET,
	    .id = {.spi = htonl(sa->spi), .proto = IPPROTO_ESP},
	    .lft = unlimited,
	    .reqid = reqid_of(&sa->peer),
	    .family = AF_INET,
	    .mode = XFRM_MODE_TRANSPORT,
	    .flags = XFRM_STATE_ESN};
	union {
		struct xfrm_algo_aead head;
		uint8_t bytes[sizeof(struct xfrm_algo_aead) + XFRM_KEY_LEN];
	} aead = {.head = {"rfc4106(gcm(aes))", 8 * XFRM_KEY_LEN, 128}};
	union {
		struct xfrm_replay_state_esn head;
		uint8_t bytes[sizeof(struct xfrm_replay_state_esn) +
		    REPLAY_WINDOW / 8];
	} replay;
	struct request request;

	set_ends(&sa->peer, &info.saddr, &info.id.daddr);
	info.lft.hard_add_expires_seconds = sa->life;
	memcpy(aead.bytes + sizeof(aead.head), sa->key, XFRM_KEY_LEN);
	memset(&replay, 0, sizeof(replay));
	replay.head.bmp_len = REPLAY_WINDOW / 32;
	replay.head.replay_window = REPLAY_WINDOW;
	start_request(&request, XFRM_MSG_NEWSA, &info, sizeof(info));
	put(&request, XFRMA_ALG_AEAD, &aead, sizeof(aead));
	put(&request, XFRMA_REPLAY_ESN_VAL, &replay, sizeof(replay));
	explicit_bzero(&aead, sizeof(aead));
	return ask(&request);
}

int
xfrm_add(const struct xfrm_sa *sa)
{
	struct xfrm_userpolicy_info policy = {.sel = packets_of(&sa->peer),
	    .priority = PRIORITY_PEER,
	    .dir = sa->peer.inbound ? XFRM_POLICY_IN : XFRM_POLICY_OUT};
	struct xfrm_user_tmpl esp = {.id.proto = IPPROTO_ESP,
	    .family = AF_INET,
	    .reqid = reqid_of(&sa->peer),
	    .mode = XFRM_MODE_TRANSPORT,
	    .aalgos = UINT32_MAX,
	    .ealgos = UINT32_MAX,
	    .calgos = UINT32_MAX};
	int error;

	if (install_key(sa) == -1)
		return -1;
	set_ends(&sa->peer, &esp.saddr, &esp.id.daddr);
	if (!sa->peer.inbound)
		esp.id.spi = htonl(sa->spi);
	if (install_policy(&policy, &esp) == 0)
		return 0;
	error = errno;
	xfrm_delete(&sa->peer, sa->spi);
	errno = error;
	return -1;
}

int
xfrm_delete(const struct xfrm_peer *peer, uint32_t spi)
{
	struct xfrm_usersa_id id = {
	    .spi = htonl(spi), .family = AF_INET, .proto = IPPROTO_ESP};
	xfrm_address_t from;
	struct request request;

	set_ends(peer, &from, &id.daddr);
	start_request(&request, XFRM_MSG_DELSA, &id, sizeof(id));
	return ask(&request);
}

int
xfrm_allow_clear(const struct xfrm_peer *peer)
{
	struct xfrm_userpolicy_info policy = {.sel = packets_of(peer),
	    .priority = PRIORITY_PEER,
	    .dir = peer->inbound ? XFRM_POLICY_IN : XFRM_POLICY_OUT};

	return install_policy(&policy, NULL);
}

int
xfrm_block(const struct xfrm_peer *peer)
{
	const struct xfrm_selector packets = packets_of(peer);

	return remove_policy(
	    &packets, peer->inbound ? XFRM_POLICY_IN : XFRM_POLICY_OUT);
}

int
xfrm_start(uint16_t port)
{
	xfrm.port = port;
	return install_guard(XFRM_POLICY_OUT) == 0 &&
		install_guard(XFRM_POLICY_IN) == 0
	    ? 0
	    : -1;
}

/* Ignores errors, because the policies to be removed may not exist. */
void
xfrm_stop(uint16_t port)
{
	struct xfrm_selector all;

	xfrm.port = port;
	all = all_packets();
	remove_ours(XFRM_MSG_GETPOLICY);
	remove_ours(XFRM_MSG_GETSA);
	remove_policy(&all, XFRM_POLICY_OUT);
	remove_policy(&all, XFRM_POLICY_IN);
}

/*
 * Installs a key and removes it again, because nothing else shows whether the
 * kernel can encrypt. This also makes the kernel load the modules that it needs
 * to encrypt.
 */
bool
xfrm_test(struct reason *why)
{
	const struct xfrm_sa test = {
	    .peer = {.local = INADDR_LOOPBACK, .remote = INADDR_LOOPBACK},
	    .spi = TEST_SPI};

	if (install_key(&test) == 0) {
		xfrm_delete(&test.peer, test.spi);
		return true;
	}
	if (errno == EPROTONOSUPPORT)
		reason_set(why, CAUSE_FAST_ESP);
	else if (errno == ENOSYS || errno == ENOENT)
		reason_set(why, CAUSE_FAST_AES_GCM);
	else
		reason_set(why, CAUSE_FAST_IPSEC);
	return false;
}

/*
 * "hdr" is a policy or key from the kernel's list. If this daemon installed it
 * for a peer, makes the request that removes it. Otherwise returns false.
 */
static bool
start_removal(struct nlmsghdr *hdr, struct request *request)
{
	const struct xfrm_userpolicy_info *policy = NLMSG_DATA(hdr);
	const struct xfrm_usersa_info *sa = NLMSG_DATA(hdr);

	if (hdr->nlmsg_type == XFRM_MSG_NEWPOLICY &&
	    hdr->nlmsg_len >= NLMSG_LENGTH(sizeof(*policy)) &&
	    policy->priority == PRIORITY_PEER &&
	    policy->sel.dport == htons(xfrm.port)) {
		const struct xfrm_userpolicy_id id = {
		    .sel = policy->sel, .dir = policy->dir};

		start_request(request, XFRM_MSG_DELPOLICY, &id, sizeof(id));
		return true;
	}
	if (hdr->nlmsg_type == XFRM_MSG_NEWSA &&
	    hdr->nlmsg_len >= NLMSG_LENGTH(sizeof(*sa)) &&
	    sa->id.proto == IPPROTO_ESP && sa->reqid >> 16 == xfrm.port) {
		const struct xfrm_usersa_id id = {.daddr = sa->id.daddr,
		    .spi = sa->id.spi,
		    .family = sa->family,
		    .proto = IPPROTO_ESP};

		start_request(request, XFRM_MSG_DELSA, &id, sizeof(id));
		return true;
	}
	return false;
}

/*
 * Lists all policies (XFRM_MSG_GETPOLICY) or keys (XFRM_MSG_GETSA). For each
 * one that we installed for a peer, writes the request that would remove it to
 * "removals". Returns the number of these requests, or -1.
 */
static int
find_ours(uint16_t type, struct request removals[REMOVALS_MAX])
{
	static uint8_t buf[32768] __attribute__((aligned(8)));
	struct request request;
	int found = 0;
	bool done = false;
	ssize_t n;

	start_request(&request, type, NULL, 0);
	request.hdr.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
	request.hdr.nlmsg_seq = ++xfrm.seq;
	n = send(xfrm.fd, &request, request.hdr.nlmsg_len, 0);
	while (n != -1 && !done) {
		struct nlmsghdr *hdr = (void *)buf;

		n = receive(buf, sizeof(buf));
		for (ssize_t left = n; !done && NLMSG_OK(hdr, left);
		     hdr = NLMSG_NEXT(hdr, left)) {
			done = hdr->nlmsg_type == NLMSG_DONE ||
			    hdr->nlmsg_type == NLMSG_ERROR;
			if (found < REMOVALS_MAX &&
			    start_removal(hdr, &removals[found]))
				found++;
		}
	}
	explicit_bzero(buf, sizeof(buf)); /* buf may contain secret keys */
	return n == -1 ? -1 : found;
}

/*
 * Removes the policies (XFRM_MSG_GETPOLICY) or keys (XFRM_MSG_GETSA) that we
 * installed for peers. Lists them again after each round of removals, and ends
 * after a round in which no removal succeeded. Does not wait until the list is
 * empty, because another program may have an entry that looks like ours, but
 * cannot be removed like ours.
 */
static void
remove_ours(uint16_t type)
{
	static struct request removals[REMOVALS_MAX];
	int n, removed;

	do {
		n = find_ours(type, removals);
		removed = 0;
		for (int i = 0; i < n; i++)
			if (ask(&removals[i]) == 0)
				removed++;
	} while (removed > 0);
}
