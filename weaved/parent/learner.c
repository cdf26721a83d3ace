/*
 * Runs the learner while netcfg needs it. The parent holds the nflog socket
 * that receives copies of DNS answers, so that none are lost when a child
 * restarts, but never reads from it.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <libmnl/libmnl.h>
#include <unistd.h>

#include "weaved/ipc/domain.h"
#include "weaved/parent/parent_internal.h"

#include <linux/netfilter/nfnetlink_log.h>

static int answers_fd = -1;

/* Binds the socket to an nflog group. Returns false if the kernel refuses. */
static bool
bind_group(uint16_t group)
{
	char buf[128] __attribute__((aligned(8))) = {0};
	struct nlmsghdr *hdr = mnl_nlmsg_put_header(buf);
	struct nfgenmsg *head = mnl_nlmsg_put_extra_header(hdr, sizeof(*head));
	const struct nfulnl_msg_config_mode mode = {
	    htonl(UINT16_MAX), NFULNL_COPY_PACKET};

	hdr->nlmsg_type = NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_CONFIG;
	hdr->nlmsg_flags = NLM_F_REQUEST;
	head->res_id = htons(group);
	mnl_attr_put_u8(hdr, NFULA_CFG_CMD, NFULNL_CFG_CMD_BIND);
	mnl_attr_put(hdr, NFULA_CFG_MODE, sizeof(mode), &mode);
	mnl_attr_put_u32(hdr, NFULA_CFG_QTHRESH, htonl(1));
	/* The kernel answers only a failure, and before send(2) returns. */
	return send(answers_fd, hdr, hdr->nlmsg_len, 0) != -1 &&
	    (recv(answers_fd, hdr, sizeof(*hdr), MSG_PEEK) == -1 ||
		hdr->nlmsg_type != NLMSG_ERROR);
}

static void
close_answers(void)
{
	if (answers_fd != -1)
		close(answers_fd);
	answers_fd = -1;
}

/*
 * Binds whichever of the two nflog groups is free, because in a hand-over the
 * old daemon still holds the other one.
 */
void
learner_open(void)
{
	const int capacity = 8 << 20;

	for (uint16_t i = 0; i < 2 && answers_fd == -1; i++) {
		answers_fd = socket(AF_NETLINK,
		    SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER);
		if (answers_fd == -1)
			return;
		if (setsockopt(answers_fd, SOL_SOCKET, SO_RCVBUFFORCE,
			&capacity, sizeof(capacity)) == -1)
			setsockopt(answers_fd, SOL_SOCKET, SO_RCVBUF, &capacity,
			    sizeof(capacity));
		if (!bind_group(DOMAIN_NETFILTER_ID + i))
			close_answers();
	}
}

void
learner_send_socket(struct spawn *child)
{
	spawn_send(child, IMSG_LEARN_SOCKET, 0, dup(answers_fd), NULL, 0);
}

/*
 * Handles netcfg's message that says whether the learner is needed. While it
 * is, both netcfg and the learner get the socket.
 */
void
learner_handle(void *arg, struct imsg *imsg)
{
	struct spawn *learner = parent.procs[PROC_LEARNER];
	const uint32_t *wanted = imsg->data;

	if (*wanted)
		learner_open();
	else
		close_answers();
	parent.learner = answers_fd != -1;
	if (parent.learner) {
		learner_send_socket(arg);
		spawn_start_or_retry(learner);
	} else {
		spawn_stop(learner);
		spawn_kill(learner);
	}
}
