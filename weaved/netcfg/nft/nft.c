/*
 * The netlink sockets to the kernel's nftables: sends transactions, reads
 * lists, and reads the reports of changes.
 */
#include <sys/socket.h>

#include <errno.h>
#include <libmnl/libmnl.h>
#include <libnftnl/common.h>
#include <libnftnl/expr.h>
#include <libnftnl/set.h>
#include <stdio.h>
#include <string.h>

#include "common/net/netlink.h"
#include "weaved/netcfg/nft/nft_internal.h"

#include <linux/filter.h>
#include <linux/netfilter/nfnetlink.h>

/*
 * Size of the buffer in which the kernel's reports of changes wait until we
 * read them, bytes. It is large, because kube-proxy changes much at once.
 */
#define MONITOR_SIZE (8 << 20)
#define BATCH_MAX (64 << 20) /* maximum size of a transaction, bytes */
#define FEATURES_TEXT_SIZE 128 /* size of the list of missing features, bytes */
#define REQUEST_MAX 1024 /* size of a request with two names, bytes */

typedef void visitor(const struct nlmsghdr *, void *);

/* The kernel's answers to one request or transaction. */
struct answer {
	visitor *found; /* gets each message with data, or NULL */
	void *arg;
	bool succeeded; /* the request is confirmed, or the list has ended */
	bool interrupted; /* the rules changed while the kernel listed them */
	int error; /* the first errno */
	/* sequence number, and so offset, of the message with that error */
	uint32_t refused_at;
};

/* A search for changes that other programs have made to our tables. */
struct watch {
	const char *const *tables;
	size_t n;
	unsigned changed_tables; /* a bit for each of "tables" */
};

struct element_visitor {
	void (*found)(const struct nft_element *, void *);
	void *arg;
};

/* Words in our rules that need an optional feature, and its kernel option. */
static const struct {
	const char *words, *option;
} features[NFT_FEATURES] = {
    {"inet table", "NF_TABLES_INET"},
    {"bridge table", "NF_TABLES_BRIDGE"},
    {"device hook", "NETFILTER_EGRESS"},
    {"nat hook", "NFT_NAT"},
    {"ct ", "NFT_CT"},
    {" notrack", "NFT_CT"},
    {"limit rate ", "NFT_LIMIT"},
    {"masquerade ", "NFT_MASQ"},
    {"xt ct ", "NFT_COMPAT"},
    {"log group ", "NFT_LOG"},
    {"ct label ", "NF_CONNTRACK_LABELS"},
    {"queue num ", "NFT_QUEUE"},
    {"reject ", "NFT_REJECT_INET"},
    {"ipsec ", "NFT_XFRM"},
};

static struct {
	struct mnl_socket *socket, *monitor;
	bool usable;
	bool same_hooks; /* see nft_hooks_unchanged() */
} nft;

static struct answer query(uint16_t, uint16_t, uint8_t, const char *, uint16_t,
    const char *, visitor *, void *);

/*
 * In a user namespace the FORCE option fails, so fall back to the one that the
 * host's limit applies to.
 */
static void
set_buffer(struct mnl_socket *socket, int forced, int limited, int size)
{
	int fd = mnl_socket_get_fd(socket);

	if (setsockopt(fd, SOL_SOCKET, forced, &size, sizeof(size)) == -1)
		setsockopt(fd, SOL_SOCKET, limited, &size, sizeof(size));
}

/*
 * Makes the kernel drop the reports of our own changes. Removing a large table
 * would overflow any buffer, and we would mistake that for an external change.
 * All reports in one datagram come from the same transaction.
 */
static void
ignore_own_changes(void)
{
	struct sock_filter code[] = {
	    BPF_STMT(
		BPF_LD | BPF_W | BPF_ABS, offsetof(struct nlmsghdr, nlmsg_pid)),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K,
		ntohl(mnl_socket_get_portid(nft.socket)), 0, 1),
	    BPF_STMT(BPF_RET | BPF_K, 0),
	    BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
	};
	const struct sock_fprog program = {
	    sizeof(code) / sizeof(code[0]), code};

	setsockopt(mnl_socket_get_fd(nft.monitor), SOL_SOCKET, SO_ATTACH_FILTER,
	    &program, sizeof(program));
}

bool
nft_open(void)
{
	const int flags = SOCK_CLOEXEC | SOCK_NONBLOCK;
	int on = 1;

	if ((nft.socket = mnl_socket_open2(NETLINK_NETFILTER, flags)) == NULL ||
	    (nft.monitor = mnl_socket_open2(NETLINK_NETFILTER, flags)) ==
		NULL ||
	    mnl_socket_bind(nft.socket, 0, MNL_SOCKET_AUTOPID) == -1 ||
	    mnl_socket_bind(nft.monitor, 1U << (NFNLGRP_NFTABLES - 1),
		MNL_SOCKET_AUTOPID) == -1)
		return false;
	ignore_own_changes();
	/* An error need not repeat the whole message that caused it. */
	mnl_socket_setsockopt(nft.socket, NETLINK_CAP_ACK, &on, sizeof(on));
	set_buffer(nft.socket, SO_SNDBUFFORCE, SO_SNDBUF, BATCH_MAX);
	set_buffer(nft.monitor, SO_RCVBUFFORCE, SO_RCVBUF, MONITOR_SIZE);
	/*
	 * The sockets also exist in a kernel that has only iptables-legacy, so
	 * test with a request. query() sends only while "usable" is set.
	 */
	nft.usable = true;
	nft.usable = query(NFT_MSG_GETGEN, NLM_F_ACK, NFPROTO_UNSPEC, NULL, 0,
	    NULL, NULL, NULL)
			 .succeeded;
	return nft.usable;
}

int
nft_fd(void)
{
	return nft.usable ? mnl_socket_get_fd(nft.monitor) : -1;
}

/*
 * Calls "found" for each message that waits at the socket. Returns false if the
 * kernel has dropped messages.
 */
static bool
receive(struct mnl_socket *socket, visitor *found, void *arg)
{
	static char buf[65536] __attribute__((aligned(8)));
	bool complete = true;

	for (;;) {
		const struct nlmsghdr *hdr = (void *)buf;
		int left = (int)mnl_socket_recvfrom(socket, buf, sizeof(buf));

		if (left == -1 && errno != ENOBUFS && errno != ENOSPC)
			return complete;
		if (left == -1)
			complete = false;
		for (; mnl_nlmsg_ok(hdr, left);
		    hdr = mnl_nlmsg_next(hdr, &left))
			found(hdr, arg);
	}
}

static void
answer_cb(const struct nlmsghdr *hdr, void *arg)
{
	struct answer *answer = arg;
	const int *error = mnl_nlmsg_get_payload(hdr);

	if (hdr->nlmsg_flags & NLM_F_DUMP_INTR)
		answer->interrupted = true;
	if (hdr->nlmsg_type != NLMSG_ERROR && hdr->nlmsg_type != NLMSG_DONE) {
		if (answer->found != NULL)
			answer->found(hdr, answer->arg);
	} else if (*error == 0)
		answer->succeeded = true;
	else if (answer->error == 0) {
		answer->error = -*error;
		answer->refused_at = hdr->nlmsg_seq;
	}
}

/*
 * This never waits: the kernel handles a request during the call that sends it,
 * and writes the next part of a list during each call that receives a part.
 */
static void
transact(const void *request, size_t len, struct answer *answer)
{
	if (mnl_socket_sendto(nft.socket, request, len) == -1)
		answer->error = errno;
	if (!receive(nft.socket, answer_cb, answer) && answer->error == 0)
		answer->error = ENOBUFS;
	if (answer->error != 0)
		answer->succeeded = false;
}

/*
 * Returns the name of the table that a message is about, or "". All messages
 * about tables and their contents have it in the same attribute.
 */
static const char *
table_of(const struct nlmsghdr *hdr)
{
	const struct nlattr *attr;

	if (NFNL_SUBSYS_ID(hdr->nlmsg_type) != NFNL_SUBSYS_NFTABLES ||
	    NFNL_MSG_TYPE(hdr->nlmsg_type) == NFT_MSG_NEWGEN)
		return "";
	attr = netlink_attribute(hdr, sizeof(struct nfgenmsg), NFTA_TABLE_NAME);
	if (attr == NULL || mnl_attr_validate(attr, MNL_TYPE_NUL_STRING) != 0)
		return "";
	return mnl_attr_get_str(attr);
}

void
nft_record_features(struct nft_batch *batch, const char *text)
{
	for (size_t i = 0; i < NFT_FEATURES; i++)
		if (batch->first_use[i] == 0 &&
		    strstr(text, features[i].words) != NULL)
			batch->first_use[i] = batch->last;
}

/*
 * Names the kernel options that may be missing. The kernel answers only ENOENT
 * or EOPNOTSUPP, so list the features that the refused message was the first to
 * use.
 */
static void
name_features(const struct nft_batch *batch, const struct answer *answer,
    char text[FEATURES_TEXT_SIZE])
{
	text[0] = '\0';
	if (answer->error != ENOENT && answer->error != EOPNOTSUPP)
		return;
	for (size_t i = 0; i < NFT_FEATURES; i++) {
		if (batch->first_use[i] != answer->refused_at)
			continue;
		strlcat(text,
		    text[0] == '\0' ? " (that needs CONFIG_" : " and CONFIG_",
		    FEATURES_TEXT_SIZE);
		strlcat(text, features[i].option, FEATURES_TEXT_SIZE);
	}
	if (text[0] != '\0')
		strlcat(text, " in the kernel)", FEATURES_TEXT_SIZE);
}

bool
nft_send(const struct nft_batch *batch, size_t len, struct reason *why)
{
	static const char *const changes[] = {
	    [NFT_MSG_NEWTABLE] = "making",
	    [NFT_MSG_DELTABLE] = "deleting",
	    [NFT_MSG_NEWCHAIN] = "adding a chain to",
	    [NFT_MSG_DELCHAIN] = "deleting a chain of",
	    [NFT_MSG_NEWRULE] = "adding a rule to",
	    [NFT_MSG_DELRULE] = "deleting a rule of",
	    [NFT_MSG_NEWSET] = "adding a set to",
	    [NFT_MSG_DELSET] = "deleting a set of",
	    [NFT_MSG_NEWSETELEM] = "adding an element to a set of",
	    [NFT_MSG_DELSETELEM] = "deleting an element from a set of",
	};
	struct answer answer = {0};
	const struct nlmsghdr *hdr;
	char needs[FEATURES_TEXT_SIZE];

	if (!nft.usable) {
		reason_set(why, CAUSE_NO_NFTABLES);
		return false;
	}
	transact(batch->messages, len, &answer);
	if (answer.succeeded)
		return true;
	hdr = (const void *)(batch->messages + answer.refused_at);
	name_features(batch, &answer, needs);
	if (answer.refused_at < len && table_of(hdr)[0] != '\0')
		reason_set(why, CAUSE_NFTABLES,
		    DETAIL("%s table %s: %s%s",
			changes[NFNL_MSG_TYPE(hdr->nlmsg_type)], table_of(hdr),
			strerror(answer.error), needs));
	else
		reason_set(why, CAUSE_NFTABLES,
		    answer.error == 0 ? "no answer" : strerror(answer.error));
	return false;
}

static void
change_cb(const struct nlmsghdr *hdr, void *arg)
{
	struct watch *watch = arg;
	const char *table;

	if (hdr->nlmsg_pid == mnl_socket_get_portid(nft.socket) ||
	    (table = table_of(hdr))[0] == '\0')
		return;
	if (NFNL_MSG_TYPE(hdr->nlmsg_type) == NFT_MSG_NEWCHAIN &&
	    netlink_attribute(hdr, sizeof(struct nfgenmsg), NFTA_CHAIN_HOOK) !=
		NULL)
		nft.same_hooks = false;
	for (size_t i = 0; i < watch->n; i++)
		if (strcmp(table, watch->tables[i]) == 0)
			watch->changed_tables |= 1U << i;
}

unsigned
nft_external_changes(const char *const *tables, size_t n, bool *lost)
{
	struct watch watch = {tables, n};

	if (!receive(nft.monitor, change_cb, &watch)) {
		*lost = true;
		nft.same_hooks = false;
	}
	return watch.changed_tables;
}

bool
nft_hooks_unchanged(void)
{
	char unread;
	bool same = nft.same_hooks &&
	    recv(nft_fd(), &unread, 1, MSG_PEEK) == -1 && errno == EAGAIN;

	nft.same_hooks = nft.usable;
	return same;
}

/* Queries a table, or the object in it that has this name. */
static struct answer
query(uint16_t type, uint16_t flags, uint8_t family, const char *table,
    uint16_t attribute, const char *name, visitor *found, void *arg)
{
	char buf[REQUEST_MAX] __attribute__((aligned(8))) = {0};
	struct nlmsghdr *hdr =
	    nftnl_nlmsg_build_hdr(buf, type, family, flags, 0);
	struct answer answer = {found, arg};

	if (!nft.usable)
		return answer;
	if (table != NULL &&
	    !mnl_attr_put_strz_check(hdr, sizeof(buf), NFTA_TABLE_NAME, table))
		return answer;
	if (name != NULL &&
	    !mnl_attr_put_strz_check(hdr, sizeof(buf), attribute, name))
		return answer;
	transact(hdr, hdr->nlmsg_len, &answer);
	return answer;
}

bool
nft_get_chain(uint8_t family, const char *table, const char *chain,
    visitor *found, void *arg)
{
	return query(NFT_MSG_GETCHAIN, NLM_F_ACK, family, table,
	    NFTA_CHAIN_NAME, chain, found, arg)
	    .succeeded;
}

bool
nft_has_chain(uint8_t family, const char *table, const char *chain)
{
	return nft_get_chain(family, table, chain, NULL, NULL);
}

bool
nft_dump(uint16_t type, uint8_t family, const char *table, const char *chain,
    visitor *found, void *arg)
{
	struct answer answer = query(type, NLM_F_DUMP, family, table,
	    NFTA_RULE_CHAIN, chain, found, arg);

	return answer.succeeded && !answer.interrupted;
}

static int
report_element(struct nftnl_set_elem *elem, void *arg)
{
	const struct element_visitor *visit = arg;
	struct nft_element element = {0};
	const struct nftnl_expr *counter;
	const char *data;
	uint32_t len;

	data = nftnl_set_elem_get(elem, NFTNL_SET_ELEM_KEY, &len);
	if (data == NULL || len > sizeof(element.key.data))
		return 0;
	nft_key_add(&element.key, data, len);
	counter = nftnl_set_elem_get(elem, NFTNL_SET_ELEM_EXPR, &len);
	if (counter != NULL &&
	    strcmp(nftnl_expr_get_str(counter, NFTNL_EXPR_NAME), "counter") ==
		0)
		element.packets =
		    nftnl_expr_get_u64(counter, NFTNL_EXPR_CTR_PACKETS);
	if (nftnl_set_elem_is_set(elem, NFTNL_SET_ELEM_EXPIRATION))
		element.expires =
		    nftnl_set_elem_get_u64(elem, NFTNL_SET_ELEM_EXPIRATION);
	visit->found(&element, visit->arg);
	return 0;
}

static void
report_elements(const struct nlmsghdr *hdr, void *arg)
{
	struct nftnl_set *set = nftnl_set_alloc();

	if (set == NULL)
		return;
	if (nftnl_set_elems_nlmsg_parse(hdr, set) == 0)
		nftnl_set_elem_foreach(set, report_element, arg);
	nftnl_set_free(set);
}

bool
nft_each_element(uint8_t family, const char *table, const char *set,
    void (*found)(const struct nft_element *, void *), void *arg)
{
	struct element_visitor visit = {found, arg};

	return query(NFT_MSG_GETSETELEM, NLM_F_DUMP, family, table,
	    NFTA_SET_ELEM_LIST_SET, set, report_elements, &visit)
	    .succeeded;
}

bool
nft_has_table(uint8_t family, const char *table)
{
	return query(
	    NFT_MSG_GETTABLE, NLM_F_ACK, family, table, 0, NULL, NULL, NULL)
	    .succeeded;
}

bool
nft_has_set(uint8_t family, const char *table, const char *set)
{
	return query(NFT_MSG_GETSET, NLM_F_ACK, family, table, NFTA_SET_NAME,
	    set, NULL, NULL)
	    .succeeded;
}

/* Adds 1, because a result of 0 means that the element is missing. */
static void
time_cb(const struct nft_element *element, void *left)
{
	*(uint64_t *)left = element->expires + 1;
}

uint64_t
nft_time_left(uint8_t family, const char *table, const char *set,
    const struct nft_key *key)
{
	static const uint16_t path[] = {
	    NFTA_SET_ELEM_LIST_ELEMENTS, NFTA_LIST_ELEM, NFTA_SET_ELEM_KEY};
	char buf[REQUEST_MAX] __attribute__((aligned(8))) = {0};
	struct nlmsghdr *hdr =
	    nftnl_nlmsg_build_hdr(buf, NFT_MSG_GETSETELEM, family, 0, 0);
	uint64_t left = 0;
	struct element_visitor visit = {time_cb, &left};
	struct nlattr *nests[sizeof(path) / sizeof(path[0])];
	const size_t depth = sizeof(nests) / sizeof(nests[0]);

	mnl_attr_put_strz(hdr, NFTA_SET_ELEM_LIST_TABLE, table);
	mnl_attr_put_strz(hdr, NFTA_SET_ELEM_LIST_SET, set);
	for (size_t i = 0; i < depth; i++)
		nests[i] = mnl_attr_nest_start(hdr, path[i]);
	mnl_attr_put(hdr, NFTA_DATA_VALUE, key->len, key->data);
	for (size_t i = 0; i < depth; i++)
		mnl_attr_nest_end(hdr, nests[i]);
	transact(
	    hdr, hdr->nlmsg_len, &(struct answer){report_elements, &visit});
	return left;
}
