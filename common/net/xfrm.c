/* Installs and removes IPsec policies and keys by XFRM netlink; see xfrm.h. */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netlink.h>
#include <linux/xfrm.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

#include "common/net/netlink_message.h"
#include "common/net/xfrm.h"

/*
 * Priorities of our IPsec policies. If several policies match a packet, the
 * kernel applies the one with the lowest number. Other programs use other
 * numbers, so the priority also shows whether a policy is ours.
 */
#define PRIORITY_PEER 0x7765
#define PRIORITY_GUARD 0x7766

#define REPLAY_WINDOW 256 /* packets */
#define ICV_BITS 128 /* length of AES-GCM's authentication tag */
#define TEST_SPI 0x7765

static struct {
	struct netlink *requests;
	/*
	 * Lists are read from this socket without libnl, because they contain
	 * keys, and libnl does not wipe its buffers.
	 */
	int dump_fd;
	uint16_t port; /* the VXLAN port */
} xfrm = {.dump_fd = -1};

static const struct xfrm_lifetime_cfg unlimited = {
    .soft_byte_limit = XFRM_INF,
    .hard_byte_limit = XFRM_INF,
    .soft_packet_limit = XFRM_INF,
    .hard_packet_limit = XFRM_INF,
};

static void remove_ours(uint16_t);

void
xfrm_close(void)
{
	netlink_close(xfrm.requests);
	if (xfrm.dump_fd != -1)
		close(xfrm.dump_fd);
	xfrm.requests = NULL;
	xfrm.dump_fd = -1;
}

bool
xfrm_open(void)
{
	xfrm_close();
	xfrm.requests = netlink_open_protocol(-1, NETLINK_XFRM);
	xfrm.dump_fd =
	    netlink_netns_socket(-1, AF_NETLINK, SOCK_RAW, NETLINK_XFRM);
	return xfrm.requests != NULL && xfrm.dump_fd != -1;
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
xfrm_read_flush(int fd)
{
	struct {
		struct nlmsghdr hdr;
		uint8_t rest[64];
	} message;
	bool flushed = false;

	for (;;) {
		ssize_t n = recv(fd, &message, sizeof(message), 0);

		if (n <= 0 && errno != ENOBUFS)
			return flushed;
		if (n == -1 || message.hdr.nlmsg_type == XFRM_MSG_FLUSHPOLICY)
			flushed = true;
	}
}

/* Sends msg, which may be NULL, and waits for the answer. Then wipes msg. */
static int
request_and_wipe(struct nl_msg *msg)
{
	int result = -1;

	if (msg == NULL) {
		errno = ENOMEM;
		return -1;
	}
	errno = EBADF; /* the error if the socket is closed */
	if (xfrm.requests != NULL) {
		/* Hold a reference, because netlink_request() frees msg. */
		nlmsg_get(msg);
		result = netlink_request(xfrm.requests, msg);
	}
	explicit_bzero(nlmsg_hdr(msg), nlmsg_hdr(msg)->nlmsg_len);
	nlmsg_free(msg);
	return result;
}

/*
 * Returns the number that binds a policy to keys. The number contains the VXLAN
 * port. By this port, a daemon that starts after a crash recognizes the keys
 * that the crashed daemon installed.
 */
static uint32_t
reqid_of(const struct xfrm_peer *peer)
{
	return XFRM_REQID(xfrm.port) | peer->number;
}

static void
set_ends(const struct xfrm_peer *peer, xfrm_address_t *from, xfrm_address_t *to)
{
	from->a4 = htonl(peer->inbound ? peer->remote : peer->local);
	to->a4 = htonl(peer->inbound ? peer->local : peer->remote);
}

/* Selects all packets to the VXLAN port. */
static struct xfrm_selector
vxlan_packets(void)
{
	return (struct xfrm_selector){.family = AF_INET,
	    .proto = IPPROTO_UDP,
	    .dport = htons(xfrm.port),
	    .dport_mask = 0xffff};
}

static struct xfrm_selector
packets_of(const struct xfrm_peer *peer)
{
	struct xfrm_selector packets = vxlan_packets();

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
	struct nl_msg *msg;

	policy->lft = unlimited;
	msg = netlink_message(XFRM_MSG_UPDPOLICY, 0, policy, sizeof(*policy));
	if (esp != NULL)
		netlink_put(msg, XFRMA_TMPL, esp, sizeof(*esp));
	return request_and_wipe(msg);
}

static int
remove_policy(const struct xfrm_selector *packets, uint8_t direction)
{
	const struct xfrm_userpolicy_id id = {
	    .sel = *packets, .dir = direction};

	return request_and_wipe(
	    netlink_message(XFRM_MSG_DELPOLICY, 0, &id, sizeof(id)));
}

/* Blocks all VXLAN packets for which no policy of a peer exists. */
static int
install_guard(uint8_t direction)
{
	struct xfrm_userpolicy_info policy = {.sel = vxlan_packets(),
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
	} aead = {.head = {"rfc4106(gcm(aes))", 8 * XFRM_KEY_LEN, ICV_BITS}};
	union {
		struct xfrm_replay_state_esn head;
		uint8_t bytes[sizeof(struct xfrm_replay_state_esn) +
		    REPLAY_WINDOW / 8];
	} replay;
	struct nl_msg *msg;

	set_ends(&sa->peer, &info.saddr, &info.id.daddr);
	info.lft.hard_add_expires_seconds = sa->life;
	memcpy(aead.bytes + sizeof(aead.head), sa->key, XFRM_KEY_LEN);
	memset(&replay, 0, sizeof(replay));
	replay.head.bmp_len = REPLAY_WINDOW / 32;
	replay.head.replay_window = REPLAY_WINDOW;
	msg = netlink_message(XFRM_MSG_NEWSA, 0, &info, sizeof(info));
	netlink_put(msg, XFRMA_REPLAY_ESN_VAL, &replay, sizeof(replay));
	netlink_put(msg, XFRMA_ALG_AEAD, &aead, sizeof(aead));
	explicit_bzero(&aead, sizeof(aead));
	return request_and_wipe(msg);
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

	set_ends(peer, &from, &id.daddr);
	return request_and_wipe(
	    netlink_message(XFRM_MSG_DELSA, 0, &id, sizeof(id)));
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
	if (install_guard(XFRM_POLICY_OUT) == -1)
		return -1;
	return install_guard(XFRM_POLICY_IN);
}

/* Ignores errors, because the policies to be removed may not exist. */
void
xfrm_stop(uint16_t port)
{
	struct xfrm_selector all;

	xfrm.port = port;
	all = vxlan_packets();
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

/* Netlink aligns messages to 4 bytes, but the structures of XFRM need 8. */
static bool
copy_head(const struct nlmsghdr *hdr, void *head, size_t size)
{
	if (!nlmsg_valid_hdr(hdr, (int)size))
		return false;
	memcpy(head, nlmsg_data(hdr), size);
	return true;
}

/* Removes a listed policy or key if this daemon installed it for a peer. */
static void
remove_if_ours(struct nlmsghdr *hdr)
{
	struct xfrm_userpolicy_info policy;
	struct xfrm_usersa_info sa;

	if (hdr->nlmsg_type == XFRM_MSG_NEWPOLICY &&
	    copy_head(hdr, &policy, sizeof(policy)) &&
	    policy.priority == PRIORITY_PEER &&
	    policy.sel.dport == htons(xfrm.port))
		remove_policy(&policy.sel, policy.dir);
	if (hdr->nlmsg_type == XFRM_MSG_NEWSA &&
	    copy_head(hdr, &sa, sizeof(sa)) && sa.id.proto == IPPROTO_ESP &&
	    (sa.reqid & XFRM_REQID(UINT16_MAX)) == XFRM_REQID(xfrm.port)) {
		const struct xfrm_usersa_id id = {.daddr = sa.id.daddr,
		    .spi = sa.id.spi,
		    .family = sa.family,
		    .proto = IPPROTO_ESP};

		request_and_wipe(
		    netlink_message(XFRM_MSG_DELSA, 0, &id, sizeof(id)));
	}
}

/*
 * Removes the policies (XFRM_MSG_GETPOLICY) or keys (XFRM_MSG_GETSA) that we
 * installed for peers. The kernel keeps its place in the list meanwhile.
 */
static void
remove_ours(uint16_t type)
{
	static uint8_t buf[32768] __attribute__((aligned(8)));
	const struct nlmsghdr request = {.nlmsg_len = sizeof(request),
	    .nlmsg_type = type,
	    .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP};
	bool done = send(xfrm.dump_fd, &request, sizeof(request), 0) == -1;

	while (!done) {
		int left = (int)recv(xfrm.dump_fd, buf, sizeof(buf), 0);

		if (left == -1 && errno != EINTR)
			break;
		for (struct nlmsghdr *hdr = (void *)buf; nlmsg_ok(hdr, left);
		    hdr = nlmsg_next(hdr, &left)) {
			if (hdr->nlmsg_type == NLMSG_DONE ||
			    hdr->nlmsg_type == NLMSG_ERROR)
				done = true;
			remove_if_ours(hdr);
		}
	}
	explicit_bzero(buf, sizeof(buf));
}
