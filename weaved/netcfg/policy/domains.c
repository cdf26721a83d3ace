#include <sys/param.h>
#include <sys/socket.h>

#include <errno.h>
#include <libmnl/libmnl.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/netcfg/policy/denied.h"
#include "weaved/netcfg/policy/domain_rules.h"
#include "weaved/netcfg/policy/domains.h"
#include "weaved/netcfg/policy/ruleset_sync.h"
#include "weaved/privsep/child.h"

#include <linux/netfilter/nfnetlink_queue.h>

#define TTL_MAX 86400 /* s */
#define HELD_MAX 8192 /* packets; more than the burst of one pod */
#define WARN_MS 60000 /* how long a loss is reported */
#define TIMEOUT_MS 5000 /* timeout for the parent's socket, ms */
#define REQUEST_SIZE 128

static struct {
	int socket; /* only the learner reads from it */
	struct pipe *pipe;
	bool requested, wanted, bound;
	uint32_t error; /* errno of binding the queue */
	uint64_t asked_at, full_until, lost_until; /* ms */
} learner = {-1};

static void set_socket(int);
static void notify_parent(void);
static struct nlmsghdr *begin_request(uint16_t);
static void bind_queue(void);
static void learner_ended(void *, enum pipe_end);
static void handle_learned(void *, struct imsg *);
static void handle_held(void *, struct imsg *);
static void handle_bound(void *, struct imsg *);
static void handle_lost(void *, struct imsg *);
static void check(struct finding_slot *, const char *);

static const struct dispatch_entry table[] = {
    DISPATCH(IMSG_LEARNED, struct learned, handle_learned),
    DISPATCH(IMSG_LEARN_HELD, uint32_t, handle_held),
    DISPATCH(IMSG_LEARN_BOUND, uint32_t, handle_bound),
    DISPATCH_EMPTY(IMSG_LEARN_LOST, handle_lost),
};

static void
set_socket(int fd)
{
	if (learner.socket != -1)
		close(learner.socket);
	learner.socket = fd;
	learner.bound = false;
	learner.error = 0;
}

static void
notify_parent(void)
{
	learner.requested = true;
	child_send(
	    IMSG_LEARN, 0, &(uint32_t){learner.wanted}, sizeof(uint32_t));
}

void
domains_want(bool wanted)
{
	if (learner.wanted == wanted)
		return;
	learner.wanted = wanted;
	learner.asked_at = proc_now();
	set_socket(-1);
	notify_parent();
}

static struct nlmsghdr *
begin_request(uint16_t type)
{
	static char buf[REQUEST_SIZE] __attribute__((aligned(8)));
	struct nlmsghdr *hdr = mnl_nlmsg_put_header(buf);
	struct nfgenmsg *head = mnl_nlmsg_put_extra_header(hdr, sizeof(*head));

	hdr->nlmsg_type = NFNL_SUBSYS_QUEUE << 8 | type;
	hdr->nlmsg_flags = NLM_F_REQUEST;
	head->res_id = htons(DOMAIN_GROUP);
	return hdr;
}

static void
bind_queue(void)
{
	const struct nfqnl_msg_config_cmd command = {NFQNL_CFG_CMD_BIND};
	const struct nfqnl_msg_config_params params = {0, NFQNL_COPY_META};
	struct nlmsghdr *hdr = begin_request(NFQNL_MSG_CONFIG);

	hdr->nlmsg_flags |= NLM_F_ACK;
	hdr->nlmsg_seq = DOMAIN_BIND_SEQ;
	mnl_attr_put(hdr, NFQA_CFG_CMD, sizeof(command), &command);
	mnl_attr_put(hdr, NFQA_CFG_PARAMS, sizeof(params), &params);
	mnl_attr_put_u32(hdr, NFQA_CFG_QUEUE_MAXLEN, htonl(HELD_MAX));
	mnl_attr_put_u32(hdr, NFQA_CFG_FLAGS, htonl(NFQA_CFG_F_GSO));
	mnl_attr_put_u32(hdr, NFQA_CFG_MASK, htonl(NFQA_CFG_F_GSO));
	send(learner.socket, hdr, hdr->nlmsg_len, 0);
}

void
domains_handle_socket(void *arg, struct imsg *imsg)
{
	set_socket(imsg_take_fd(imsg));
	if (learner.wanted)
		bind_queue();
	else
		set_socket(-1);
}

static void
learner_ended(void *arg, enum pipe_end end)
{
	if (end == PIPE_BROKEN)
		child_protocol_error(PROC_LEARNER);
	pipe_free(learner.pipe);
	learner.pipe = NULL;
}

void
domains_connect(int fd)
{
	pipe_free(learner.pipe);
	learner.pipe = pipe_new(child_base(), fd, table,
	    sizeof(table) / sizeof(table[0]), learner_ended, NULL);
	if (learner.pipe == NULL)
		fatal("cannot use the pipe to the learner process");
}

static void
handle_learned(void *arg, struct imsg *imsg)
{
	const struct learned *learned = imsg->data;
	const uint64_t seconds =
	    MIN(learned->ttl, TTL_MAX) + child_settings()->policy_dns_grace;

	if (learned->nids > LEARNED_MAX || learned->naddrs > LEARNED_MAX) {
		learner_ended(NULL, PIPE_BROKEN);
		return;
	}
	for (size_t i = 0; i < learned->nids && ruleset_sync_table() != NULL;
	    i++)
		if (!domain_admit(ruleset_sync_table(), &learned->ids[i],
			learned, 1000 * seconds))
			learner.full_until = proc_now() + WARN_MS;
}

/*
 * The batch verdict also covers earlier packets, which may be left from a
 * crash.
 */
static void
handle_held(void *arg, struct imsg *imsg)
{
	const uint32_t *id = imsg->data;
	const struct nfqnl_msg_verdict_hdr verdict = {
	    htonl(NF_REPEAT), htonl(*id)};
	struct nlmsghdr *hdr = begin_request(NFQNL_MSG_VERDICT_BATCH);

	mnl_attr_put(hdr, NFQA_VERDICT_HDR, sizeof(verdict), &verdict);
	send(learner.socket, hdr, hdr->nlmsg_len, 0);
}

/* EBUSY means that this socket is already bound to the queue. */
static void
handle_bound(void *arg, struct imsg *imsg)
{
	const uint32_t *error = imsg->data;

	learner.error = *error == EBUSY ? 0 : *error;
	learner.bound = learner.error == 0;
}

static void
handle_lost(void *arg, struct imsg *imsg)
{
	learner.lost_until = proc_now() + WARN_MS;
}

static void
check(struct finding_slot *slot, const char *live)
{
	const uint64_t now = proc_now(),
		       lost = denied_count(live, DOMAIN_FLOOD) +
	    (now < learner.lost_until);
	struct reason why = {0};

	if (learner.socket == -1 && now > learner.asked_at + TIMEOUT_MS) {
		reason_set_detail(&why, CAUSE_DOMAINS_KERNEL,
		    "the nflog groups %d and %d are taken, or CONFIG_NETFILTER_NETLINK_LOG is missing",
		    DOMAIN_GROUP, DOMAIN_GROUP + 1);
		notify_parent();
	} else if (learner.error != 0)
		reason_set_detail(&why, CAUSE_DOMAINS_KERNEL,
		    "nfqueue %d is taken, or CONFIG_NETFILTER_NETLINK_QUEUE is missing",
		    DOMAIN_GROUP);
	finding_add(slot, &why);
	if (learner.socket != -1 && !learner.bound)
		bind_queue();
	if (child_settings()->npolicy_dns == 0)
		finding_add(slot, REASON(DOMAINS_NO_SERVER));
	else if (!child_settings()->guard)
		finding_add(slot, REASON(DOMAINS_UNGUARDED));
	if (now < learner.full_until || denied_count(live, DOMAIN_FULL) > 0)
		finding_add(slot, REASON(DOMAINS_FULL));
	if (lost > 0) {
		reason_set_detail(
		    &why, CAUSE_DOMAINS_LOST, "%llu", (unsigned long long)lost);
		finding_add(slot, &why);
	}
}

void
domains_check(void)
{
	static struct finding_slot slot;

	/*
	 * Notify the parent once in any case: it may be collecting DNS answers
	 * that nobody needs.
	 */
	if (!learner.requested)
		notify_parent();
	if (learner.wanted && ruleset_sync_table() != NULL)
		check(&slot, ruleset_sync_table());
	finding_commit(&slot);
}
