/*
 * The learner process parses the DNS answers that the kernel copies to it, for
 * policies with domainNames. The same socket reports the packets that the
 * kernel has queued, so netcfg learns of a queued packet only after all earlier
 * answers. netcfg gets only the answers that match a pattern. The kube process
 * gets all, to name the servers of refused connections and for later patterns.
 * It also keeps the CNAMEs that a later learner needs.
 */
#include <sys/endian.h>

#include <errno.h>
#include <libmnl/libmnl.h>
#include <unistd.h>

#include "common/log.h"
#include "common/net/netlink.h"
#include "weaved/learner/patterns.h"
#include "weaved/learner/replies.h"
#include "weaved/privsep/child.h"

#include <linux/netfilter/nfnetlink_log.h>
#include <linux/netfilter/nfnetlink_queue.h>

#define KUBE_PENDING_MAX 256 /* messages; kube does not get further ones */
#define NETCFG_PENDING_MAX 16 /* messages; with more, reading pauses */

static struct pipe *netcfg, *kube;
static bool has_patterns; /* netcfg has sent a whole list */
static struct event *readable;

static void handle_patterns(void *, struct imsg *);
static void handle_aliases(void *, struct imsg *);
static void handle_socket(void *, struct imsg *);
static void handle_pipe(void *, struct imsg *);

static const struct dispatch_entry table[] = {
    CHILD_DISPATCH,
    DISPATCH_FD(IMSG_LEARN_SOCKET, handle_socket),
    DISPATCH_WITH_FD(IMSG_PIPE, struct imsg_pipe, handle_pipe),
};

static const struct dispatch_entry netcfg_table[] = {
    DISPATCH(IMSG_LEARN_PATTERNS, struct domain_list, handle_patterns),
};

static const struct dispatch_entry kube_table[] = {
    DISPATCH(IMSG_LEARN_ALIASES, struct domain_alias_list, handle_aliases),
};

static void
send_to_kube(uint32_t type, const void *data, size_t len)
{
	if (kube != NULL && pipe_pending(kube) < KUBE_PENDING_MAX)
		pipe_send(kube, type, 0, -1, data, len);
}

static void
send_learned(const struct learned *learned)
{
	send_to_kube(IMSG_LEARNED, learned, sizeof(*learned));
	if (learned->nids > 0 && pipe_pending(netcfg) < IMSG_QUEUE_MAX / 2)
		pipe_send(
		    netcfg, IMSG_LEARNED, 0, -1, learned, sizeof(*learned));
}

static void
send_alias(const struct domain_alias *alias)
{
	send_to_kube(IMSG_LEARN_ALIAS, alias, sizeof(*alias));
}

static void
send_over_budget(struct ipaddr client)
{
	send_to_kube(IMSG_LEARN_OVER_BUDGET, &client, sizeof(client));
}

static void
send_number(uint32_t type, uint32_t number)
{
	pipe_send(netcfg, type, 0, -1, &number, sizeof(number));
}

static void
read_message(const struct nlmsghdr *hdr)
{
	const struct nlmsgerr *error = mnl_nlmsg_get_payload(hdr);
	struct reader reader = {send_learned, send_alias, send_over_budget,
	    proc_now(), child_settings()->policy_dns_grace};
	const struct nlattr *attr;

	switch (hdr->nlmsg_type) {
	case NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_PACKET:
		attr = netlink_attribute(
		    hdr, sizeof(struct nfgenmsg), NFULA_PAYLOAD);
		if (attr != NULL)
			replies_read(mnl_attr_get_payload(attr),
			    mnl_attr_get_payload_len(attr), &reader);
		break;
	case NFNL_SUBSYS_QUEUE << 8 | NFQNL_MSG_PACKET:
		attr = netlink_attribute(
		    hdr, sizeof(struct nfgenmsg), NFQA_PACKET_HDR);
		if (attr != NULL)
			send_number(IMSG_LEARN_HELD,
			    be32dec(mnl_attr_get_payload(attr)));
		break;
	case NLMSG_ERROR:
		if (hdr->nlmsg_seq == DOMAIN_BIND_SEQ)
			send_number(IMSG_LEARN_BOUND, (uint32_t)-error->error);
		break;
	default:
		break;
	}
}

/*
 * Stops reading while netcfg is busy or absent; the answers then wait in the
 * socket.
 */
static void
receive(evutil_socket_t fd, short what, void *arg)
{
	static char buf[1 << 17] __attribute__((aligned(8)));
	const struct nlmsghdr *hdr = (void *)buf;
	int left;

	if (!has_patterns || pipe_pending(netcfg) > NETCFG_PENDING_MAX) {
		event_del(readable);
		return;
	}
	left = (int)read(fd, buf, sizeof(buf));
	if (left == -1 && errno == ENOBUFS)
		pipe_send(netcfg, IMSG_LEARN_LOST, 0, -1, NULL, 0);
	for (; mnl_nlmsg_ok(hdr, left); hdr = mnl_nlmsg_next(hdr, &left))
		read_message(hdr);
}

static void
resume(void *arg)
{
	if (readable != NULL)
		event_add(readable, NULL);
}

static void
netcfg_ended(void *arg, enum pipe_end end)
{
	if (end == PIPE_BROKEN)
		log_error("the netcfg process %s", pipe_fault());
	pipe_free(netcfg);
	netcfg = NULL;
	has_patterns = false;
}

static void
kube_ended(void *arg, enum pipe_end end)
{
	if (end == PIPE_BROKEN)
		log_error("the kube process %s", pipe_fault());
	pipe_free(kube);
	kube = NULL;
}

static void
handle_patterns(void *arg, struct imsg *imsg)
{
	const struct domain_list *part = imsg->data;

	has_patterns = part->last;
	if (!patterns_take(part))
		fatalx("the netcfg process %s", pipe_fault());
	resume(NULL);
}

static void
handle_aliases(void *arg, struct imsg *imsg)
{
	if (!patterns_restore(imsg->data, proc_now()))
		fatalx("the kube process %s", pipe_fault());
}

static void
handle_socket(void *arg, struct imsg *imsg)
{
	readable =
	    watch_new(child_base(), imsg_take_fd(imsg), EV_READ, receive, NULL);
}

static void
handle_pipe(void *arg, struct imsg *imsg)
{
	const struct imsg_pipe *message = imsg->data;

	if (message->proc == PROC_KUBE) {
		pipe_free(kube);
		kube = pipe_new(child_base(), imsg_take_fd(imsg), kube_table, 1,
		    kube_ended, NULL);
		if (kube == NULL)
			fatal("cannot use the pipe to the kube process");
		return;
	}
	netcfg_ended(NULL, PIPE_EOF);
	netcfg = pipe_new(child_base(), imsg_take_fd(imsg), netcfg_table, 1,
	    netcfg_ended, NULL);
	if (netcfg == NULL)
		fatal("cannot use the pipe to the netcfg process");
	pipe_on_drain(netcfg, resume);
}

void
learner_main(void)
{
	child_init(PROC_LEARNER, table, sizeof(table) / sizeof(table[0]), NULL);
	child_run();
}
