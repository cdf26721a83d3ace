/*
 * A compromised kube process sends netcfg any messages; a step's kind (steps.h)
 * is the type. The kernel accepts or refuses each transaction, and has nothing
 * to list. Afterwards a new kube process must get its policies in force.
 */
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter/nfnetlink.h>

#include "common/net/netlink.h"
#include "regress/fuzz/child.h"
#include "weaved/netcfg/nft/tables.h"
#include "weaved/netcfg/policy/requests.h"
#include "weaved/netcfg/policy/ruleset_sync.h"
#include "weaved/netcfg/scope/scope.h"

/* A kind that is no type: time passes, and with data the kernel refuses. */
#define WAIT 0

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

/* These messages are padded with zeros, so that their inputs are short. */
static const size_t sizes[POLICY_TYPE_MAX] = {
    [POLICY_SET] = sizeof(struct policy_set),
    [POLICY_ANSWER] = sizeof(struct policy_answer),
    [POLICY_EXEMPT] = sizeof(struct policy_exempt),
};

static struct played kube;
static bool blamed;
static struct {
	bool refuses;
	bool answers; /* "error" has not been read yet */
	int error;
} kernel;

int
__wrap_mnl_socket_bind(struct mnl_socket *socket, unsigned groups, pid_t pid)
{
	return 0;
}

ssize_t
__wrap_mnl_socket_sendto(
    const struct mnl_socket *socket, const struct nlmsghdr *hdr, size_t len)
{
	/* NFNL_MSG_BATCH_BEGIN has the same number as NFT_MSG_GETGEN. */
	const bool known = NFNL_MSG_TYPE(hdr->nlmsg_type) == NFT_MSG_GETGEN;

	kernel.answers = true;
	kernel.error = known && !kernel.refuses ? 0 : ENOENT;
	return (ssize_t)len;
}

ssize_t
__wrap_mnl_socket_recvfrom(
    const struct mnl_socket *socket, void *buf, size_t size)
{
	struct nlmsghdr *hdr = mnl_nlmsg_put_header(buf);
	struct nlmsgerr *ack = mnl_nlmsg_put_extra_header(hdr, sizeof(*ack));

	errno = EAGAIN;
	if (!kernel.answers)
		return -1;
	kernel.answers = false;
	hdr->nlmsg_type = NLMSG_ERROR;
	ack->error = -kernel.error;
	return hdr->nlmsg_len;
}

int
__wrap_netlink_get_link(
    struct netlink *netlink, const char *name, struct netlink_link *link)
{
	errno = ENODEV;
	return -1;
}

void
__wrap_child_protocol_error(enum proc_id proc)
{
	require(proc == PROC_KUBE);
	blamed = true;
}

static void
ignore_change(void)
{
}

static void
restart_kube(void)
{
	requests_connect(played_open(&kube));
	blamed = false;
}

static void
take(const struct step *step)
{
	static uint8_t message[IMSG_DATA_MAX];
	size_t len = sizes[step->kind];

	if (step->kind == WAIT) {
		kernel.refuses = step->len > 0;
		pass_time();
		return;
	}
	if (len == 0)
		len = MIN(step->len, sizeof(message));
	step_fill(step, message, len);
	play(&kube, step->kind, message, len);
	if (blamed)
		restart_kube();
}

static void
require_recovery(void)
{
	const struct policy_begin begin = {.serial = 1, .whole = true};
	struct policy_state state = {0};

	kernel.refuses = false;
	restart_kube();
	play(&kube, POLICY_BEGIN, &begin, sizeof(begin));
	play(&kube, POLICY_COMMIT, &begin.serial, sizeof(begin.serial));
	pass_time();
	ruleset_sync_state(&state);
	require(!blamed && state.enforced && !state.closed);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct ruleset_conf conf = {.bridge = "weave"};

	if (child.base == NULL) {
		child_init(PROC_NETCFG, NULL, 0, NULL);
		scope_init(ignore_change, requests_report_nodes);
		require(nft_open());
		requests_init(child.base);
		tables_name(conf.bridge);
		tables_watch(child.base, ignore_change);
	}
	ruleset_sync_start(&conf, NULL);
	restart_kube();
	steps_run(data, size, POLICY_TYPE_MAX, take);
	require_recovery();
	requests_stop();
	ruleset_sync_stop();
	return 0;
}
