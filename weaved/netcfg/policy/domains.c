/*
 * netcfg's side of the learner. One netlink socket carries both the copies of
 * DNS answers (nflog) and the held packets (nfqueue), so the learner sees them
 * in the kernel's order. netcfg shares that socket, but only writes to it.
 *
 *   to the parent     IMSG_LEARN           start or stop the learner
 *   from the parent   IMSG_LEARN_SOCKET    the socket; bind it to the queue
 *   to the learner    IMSG_LEARN_PATTERNS  the patterns of the table in force
 *   from the learner  IMSG_LEARN_BOUND     the kernel's answer to the binding
 *                     IMSG_LEARNED         admit these addresses
 *                     IMSG_LEARN_HELD      release the packets up to this one
 *                     IMSG_LEARN_LOST      the socket has overflowed
 */
#include <sys/param.h>
#include <sys/socket.h>

#include <errno.h>
#include <libmnl/libmnl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/array.h"
#include "common/log.h"
#include "weaved/netcfg/policy/denied.h"
#include "weaved/netcfg/policy/domain_rules.h"
#include "weaved/netcfg/policy/domains.h"
#include "weaved/netcfg/policy/ruleset_sync.h"
#include "weaved/privsep/child.h"

#include <linux/netfilter/nfnetlink_queue.h>

/* length of the kernel's queue; more than the burst of one pod */
#define HELD_MAX 8192
#define WARN_MS 50000 /* how long a loss is reported */
#define TIMEOUT_MS 5000 /* timeout for the parent's socket, ms */
#define REQUEST_SIZE 128

static struct {
	int socket; /* only the learner reads from it */
	struct pipe *pipe;
	bool wanted; /* the table in force needs the learner */
	/* the parent has been sent IMSG_LEARN at least once */
	bool parent_notified;
	/*
	 * set by the kernel's answer to bind_queue(); cleared for a new socket
	 */
	bool bound;
	uint32_t bind_error; /* errno in that answer, or 0 */
	uint64_t asked_at; /* when "wanted" last changed, ms */
	uint64_t full_until; /* end of the warning about a full set, ms */
	uint64_t lost_until; /* end of the warning about lost answers, ms */
	struct ipaddr other_server; /* see domain_other_server() */
} learner = {-1};

/* The patterns of the table in force. */
static struct domain_pattern *patterns;
static size_t npatterns;

static void handle_learned(void *, struct imsg *);
static void handle_held(void *, struct imsg *);
static void handle_bind_result(void *, struct imsg *);
static void handle_lost(void *, struct imsg *);

static const struct dispatch_entry table[] = {
    DISPATCH(IMSG_LEARNED, struct learned, handle_learned),
    DISPATCH(IMSG_LEARN_HELD, uint32_t, handle_held),
    DISPATCH(IMSG_LEARN_BOUND, uint32_t, handle_bind_result),
    DISPATCH_EMPTY(IMSG_LEARN_LOST, handle_lost),
};

static void
set_socket(int fd)
{
	if (learner.socket != -1)
		close(learner.socket);
	learner.socket = fd;
	learner.bound = false;
	learner.bind_error = 0;
}

static void
notify_parent(void)
{
	learner.parent_notified = true;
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

/* Appends a pattern of which only the hash is known. */
static void
add_pattern(const struct domain_id *id)
{
	struct domain_pattern *pattern =
	    ARRAY_APPEND(patterns, npatterns, SIZE_MAX);

	if (pattern == NULL)
		fatal("no memory for domainNames");
	*pattern = (struct domain_pattern){*id};
}

static void
copy_patterns(const struct mirror *mirror)
{
	for (size_t i = 0; npatterns < mirror->ndomains; i++)
		if (mirror->sets[i].kind == POLICY_DOMAIN) {
			add_pattern(&mirror->sets[i].domain.id);
			patterns[npatterns - 1] = mirror->sets[i].domain;
		}
}

/* Sends the whole list in parts; an empty list is one empty part. */
static void
send_patterns(void)
{
	struct domain_list part = {.first = 1};
	size_t i = 0;

	while (learner.pipe != NULL && !part.last) {
		for (part.n = 0; part.n < DOMAIN_LIST_MAX && i < npatterns; i++)
			part.ids[part.n++] = patterns[i].id;
		part.last = i == npatterns;
		pipe_send(learner.pipe, IMSG_LEARN_PATTERNS, 0, -1, &part,
		    sizeof(part));
		pipe_flush(learner.pipe);
		part.first = 0;
	}
}

/*
 * Rebuilds "patterns", and sends them if they differ. A table shows only the
 * patterns' hashes, so without a mirror their field "wider" stays zero.
 */
void
domains_changed(const struct mirror *mirror)
{
	struct domain_pattern *before = patterns;
	const size_t nbefore = npatterns;

	patterns = NULL;
	npatterns = 0;
	if (mirror == NULL && ruleset_sync_table() != NULL)
		domain_each(ruleset_sync_table(), add_pattern);
	if (mirror != NULL)
		copy_patterns(mirror);
	if (nbefore != npatterns ||
	    (nbefore > 0 &&
		memcmp(before, patterns, nbefore * sizeof(*before)) != 0))
		send_patterns();
	free(before);
}

/* During a change, "patterns" is still the old list. */
static bool
is_in_force(const struct domain_id *id)
{
	for (size_t i = 0; i < npatterns; i++)
		if (memcmp(&patterns[i].id, id, sizeof(*id)) == 0)
			return true;
	return false;
}

void
domains_replay(struct nft_batch *batch, const struct policy_answer *answer)
{
	size_t counts[DOMAIN_SETS] = {0};

	domain_replay(batch, ruleset_sync_table(), answer, counts);
}

void
domains_inherit(struct nft_batch *batch, const struct mirror *mirror,
    const struct domain_id *id)
{
	const char *live = ruleset_sync_table();
	const bool in_force = is_in_force(id);
	size_t counts[DOMAIN_SETS] = {0};

	domain_inherit(batch, live, id, id, counts);
	/*
	 * Only a new pattern also inherits from those that it covers, as
	 * "*.a.org" covers "b.a.org".
	 */
	for (size_t i = 0; i < npatterns && !in_force; i++)
		if (domain_is_listed(id, patterns[i].wider, DOMAIN_WIDER_MAX))
			domain_inherit(
			    batch, live, &patterns[i].id, id, counts);
	for (size_t i = 0; i < mirror->nanswers; i++)
		if (memcmp(&mirror->answers[i].pattern, id, sizeof(*id)) == 0)
			domain_replay(batch, live, &mirror->answers[i], counts);
}

void
domains_state(struct policy_state *state)
{
	state->other_server = learner.other_server;
	state->no_names = learner.bind_error != 0 ||
	    (npatterns > 0 && ruleset_sync_conf()->queue == NULL &&
		ruleset_sync_mirror() != NULL);
}

/* Begins a request about our nfqueue, in a static buffer. */
static struct nlmsghdr *
begin_request(uint16_t type)
{
	static char buf[REQUEST_SIZE] __attribute__((aligned(8)));
	struct nlmsghdr *hdr = mnl_nlmsg_put_header(buf);
	struct nfgenmsg *head = mnl_nlmsg_put_extra_header(hdr, sizeof(*head));

	hdr->nlmsg_type = NFNL_SUBSYS_QUEUE << 8 | type;
	hdr->nlmsg_flags = NLM_F_REQUEST;
	head->res_id = htons(DOMAIN_NETFILTER_ID);
	return hdr;
}

/* Binds the socket to the queue. The answer comes to handle_bind_result(). */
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
	send_patterns();
}

static void
handle_learned(void *arg, struct imsg *imsg)
{
	const struct learned *learned = imsg->data;
	const uint64_t seconds = MIN(learned->ttl, DOMAIN_TTL_MAX) +
	    child_settings()->policy_dns_grace;

	if (!domain_learned_valid(learned)) {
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
 * The learner has read all answers before this packet, so let the rules
 * evaluate it again. The batch verdict also covers earlier packets, which may
 * be left from a crash.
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
handle_bind_result(void *arg, struct imsg *imsg)
{
	const uint32_t *error = imsg->data;

	learner.bind_error = *error == EBUSY ? 0 : *error;
	learner.bound = learner.bind_error == 0;
}

static void
handle_lost(void *arg, struct imsg *imsg)
{
	learner.lost_until = proc_now() + WARN_MS;
}

/* Adds a finding if the socket or the queue is missing, and asks again. */
static void
report_and_retry_socket(struct finding_slot *slot, uint64_t now)
{
	struct reason why = {0};

	if (learner.socket == -1 && now > learner.asked_at + TIMEOUT_MS) {
		reason_set(&why, CAUSE_DOMAINS_KERNEL,
		    DETAIL(
			"the nflog groups %d and %d are taken, or CONFIG_NETFILTER_NETLINK_LOG is missing",
			DOMAIN_NETFILTER_ID, DOMAIN_NETFILTER_ID + 1));
		notify_parent();
	} else if (learner.bind_error != 0)
		reason_set(&why, CAUSE_DOMAINS_KERNEL,
		    DETAIL(
			"nfqueue %d is taken, or CONFIG_NETFILTER_NETLINK_QUEUE is missing",
			DOMAIN_NETFILTER_ID));
	finding_add(slot, &why);
	if (learner.socket != -1 && !learner.bound)
		bind_queue();
}

/* Adds the findings about the table "live", and retries what has failed. */
static void
check_learner(struct finding_slot *slot, const char *live)
{
	const uint64_t now = proc_now();
	uint64_t lost = denied_sum_counters(NFPROTO_INET, live, DOMAIN_FLOOD);
	struct reason why = {0};
	char server[IPADDR_STRLEN];

	/* The size of a socket overflow is unknown, so count one answer. */
	if (now < learner.lost_until)
		lost++;
	report_and_retry_socket(slot, now);
	if (domain_count_servers() == 0)
		finding_add(slot, REASON(DOMAINS_NO_SERVER));
	else if (!child_settings()->guard)
		finding_add(slot, REASON(DOMAINS_UNGUARDED));
	learner.other_server = domain_other_server(live);
	if (ipaddr_is_set(learner.other_server)) {
		reason_set(&why, CAUSE_DOMAINS_OTHER_SERVER,
		    ipaddr_format(learner.other_server, server));
		finding_add(slot, &why);
	}
	if (now < learner.full_until ||
	    denied_sum_counters(NFPROTO_INET, live, DOMAIN_FULL) > 0)
		finding_add(slot, REASON(DOMAINS_FULL));
	if (lost > 0) {
		reason_set(&why, CAUSE_DOMAINS_LOST,
		    DETAIL("%llu", (unsigned long long)lost));
		finding_add(slot, &why);
	}
}

void
domains_poll(void)
{
	static struct finding_slot slot;

	/*
	 * Notify the parent once in any case: it may be collecting DNS answers
	 * that nobody needs.
	 */
	if (!learner.parent_notified)
		notify_parent();
	learner.other_server = (struct ipaddr){0};
	if (learner.wanted && ruleset_sync_table() != NULL)
		check_learner(&slot, ruleset_sync_table());
	finding_commit(&slot);
}
