/*
 * A compromised child sends each message that the receiver's dispatch table
 * allows, with the right length but all bits set. Such a message has strings
 * without an end, and counts and indexes beyond any limit. The receiver must
 * survive, and have the sender restarted.
 *
 * Processes, pipes and messages come from the running daemon (tables.c). So a
 * new message fails here until its handler checks it, or "tolerated" has it.
 */
#include <sys/stat.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/hosts/takeover.h"
#include "regress/lib/test.h"
#include "weaved/parent/spawn.h"
#include "weaved/privsep/child.h"
#include "weaved/shared/domain.h"
#include "weaved/shared/policy.h"

#define NO_TYPE 65000 /* no dispatch table has this type */

/*
 * Messages that need not end in a restart, by receiver. Either any value is
 * valid, or the handler ends the strings, ignores the message or answers with
 * an error.
 */
static const uint32_t tolerated[PROC_MAX][48] = {
    [PROC_PARENT] = {IMSG_LOG, IMSG_CONNECT, IMSG_FORGET, IMSG_HIDE,
	IMSG_SET_LOG_LEVEL, IMSG_NODE_ADD, IMSG_NODE_REMOVE, IMSG_ROTATE,
	IMSG_HOSTS, IMSG_EVICT, IMSG_DIAL, IMSG_RESOLVE, IMSG_NEIGHBOUR,
	IMSG_KX2_START, IMSG_KX2_CANCEL, IMSG_IPAM_REMOVED, IMSG_PEER_REMOVED,
	IMSG_IPAM_HIDE, IMSG_KX3_START, IMSG_KX3_CANCEL, IMSG_SESSION_UP,
	IMSG_SESSION_END, IMSG_REAUTH_START, IMSG_REAUTH_VERDICT,
	IMSG_ESP_START, IMSG_ESP_MESSAGE, IMSG_ESP_END, IMSG_KUBE_MEMBER,
	IMSG_NETCFG_DONE, IMSG_LEARN, IMSG_GUARD_STATE, IMSG_NETCFG_NO_RA,
	IMSG_HOST_ADDRESS, IMSG_UPLINKS, IMSG_ESP_INSTALLED},
    [PROC_NETCFG] = {IMSG_POD_CLOSE, IMSG_ATTACHED, IMSG_ENDPOINT, IMSG_GUARD,
	IMSG_DNS_CLIENT, IMSG_LEARN_HELD, IMSG_LEARN_BOUND},
    [PROC_ENGINE] = {IMSG_SHOW, IMSG_IP_ALLOCATE, IMSG_IP_CLAIM,
	IMSG_IP_RELEASE, IMSG_RMPEER, IMSG_REMOVAL, IMSG_REMOVAL_DONE,
	IMSG_NAME_ADD, IMSG_NAME_REMOVE, IMSG_NAME_LOOKUP, IMSG_NAME_LIST,
	IMSG_BENCH, IMSG_FLOWS_COPY},
    [PROC_KUBE] = {IMSG_FLOWS, IMSG_FLOWS_COPY, POLICY_RESULT, POLICY_STATE,
	POLICY_DENIED, POLICY_FLOW_LOG_END, IMSG_LEARN_OVER},
    [PROC_CONTROL] = {IMSG_FLOWS_COPY, IMSG_POD_ADDRESS},
    [PROC_DNS] = {IMSG_DNS_NETWORKS},
};

/* One direction of a pipe. */
struct direction {
	enum proc_id receiver;
	struct imsgbuf *pipe; /* the sender's end */
	char table[LOG_LINE_MAX]; /* " TYPE:LENGTH" for each message */
};

static struct host *host;
static char *log_text;

/* Returns the log of the daemon's current run. */
static const char *
read_log(void)
{
	FILE *file = fopen(host->log, "r");
	size_t size = 0;

	ATF_REQUIRE(file != NULL);
	fseek(file, host->log_start, SEEK_SET);
	free(log_text);
	log_text = NULL;
	ATF_REQUIRE(getdelim(&log_text, &size, '\0', file) > 0);
	fclose(file);
	return log_text;
}

static unsigned long
peer_inode(int fd)
{
	unsigned long inode = 0;
	struct stat st;
	char path[256];
	FILE *file;

	ATF_REQUIRE(fstat(fd, &st) == 0);
	snprintf(path, sizeof(path), "%s/peer", host->directory);
	net_run(host->ns, "ss -xH | awk '$(NF - 2) == %lu { print $NF }' >%s",
	    (unsigned long)st.st_ino, path);
	ATF_REQUIRE((file = fopen(path, "r")) != NULL);
	if (fgets(path, sizeof(path), file) != NULL)
		inode = strtoul(path, NULL, 10);
	fclose(file);
	return inode;
}

/* Finds the process that reads the pipe, and its table. */
static bool
find_receiver(struct direction *it)
{
	const unsigned long peer = peer_inode(imsgbuf_fd(it->pipe));
	char prefix[64], path[64], *end;
	struct stat st;
	bool found = false;

	read_log();
	for (it->receiver = 0; it->receiver < PROC_MAX; it->receiver++) {
		const char *name = proc_name(it->receiver);

		snprintf(prefix, sizeof(prefix), "%s: table ", name);
		for (const char *at = log_text;
		    (at = strstr(at, prefix)) != NULL; at = end) {
			long fd = strtol(at + strlen(prefix), &end, 10);

			snprintf(path, sizeof(path), "/proc/%d/fd/%ld",
			    host_process(host, name), fd);
			if (stat(path, &st) == -1 || st.st_ino != peer)
				continue;
			snprintf(it->table, sizeof(it->table), "%.*s",
			    (int)strcspn(end, "\n"), end);
			found = true;
		}
		if (found)
			return true;
	}
	return false;
}

/* Stops the sender. Returns false if it does not have all its pipes yet. */
static bool
take_over(enum proc_id sender, struct takeover *it)
{
	const pid_t pid = host_process(host, proc_name(sender));
	size_t links = 0;

	if (pid <= 0)
		return false;
	for (const struct link *link = parent_links; link->type != 0; link++)
		links += link->a == sender || link->b == sender;
	*it = takeover_begin(pid);
	if (it->nothers >= links)
		return true;
	takeover_end(it);
	kill(pid, SIGCONT);
	return false;
}

/* Returns true if the receiver has refused the message. */
static bool
is_refused(
    const struct direction *to, uint32_t type, const void *data, size_t len)
{
	const pid_t receiver = host_process(host, proc_name(to->receiver));
	const char *refused, *passed;
	char marker[32];

	snprintf(marker, sizeof(marker), "(type %d,", NO_TYPE);
	takeover_send(to->pipe, type, data, len);
	takeover_send(to->pipe, NO_TYPE, NULL, 0);
	/* The http process reports nothing, but exits. */
	NET_WAIT(strstr(read_log(), "sent an invalid message") != NULL ||
	    !process_alive(receiver));
	refused = strstr(read_log(), "sent an invalid message");
	passed = strstr(log_text, marker);
	return passed == NULL || (refused != NULL && refused < passed);
}

static bool
is_tolerated(enum proc_id sender, enum proc_id receiver, uint32_t type)
{
	/* The message's ID is 0, which names a file of the engine. */
	if (receiver == PROC_PARENT && type == IMSG_FILE_PART)
		return sender == PROC_ENGINE;
	for (const uint32_t *at = tolerated[receiver]; *at != 0; at++)
		if (*at == type)
			return true;
	return false;
}

/* Tries the first message that has not been tried. Returns false if none is. */
static bool
try_next(enum proc_id sender, struct imsgbuf *pipe)
{
	static bool tried[PROC_MAX][1024];
	struct direction to = {.pipe = pipe};
	uint8_t ones[IMSG_DATA_MAX];
	char *at = to.table;

	memset(ones, 0xff, sizeof(ones));
	/* Clients of control have no table; ctl_fuzz covers their requests. */
	if (!find_receiver(&to))
		return false;
	while (*at == ' ') {
		const uint32_t type = (uint32_t)strtoul(at, &at, 10);
		const size_t len = strtoul(at + 1, &at, 10);
		const bool expected = !is_tolerated(sender, to.receiver, type);

		ATF_REQUIRE(type < sizeof(tried[0]));
		if (tried[to.receiver][type])
			continue;
		tried[to.receiver][type] = true;
		printf("type %u to %s\n", type, proc_name(to.receiver));
		ATF_CHECK_MSG(is_refused(&to, type, ones, len) == expected,
		    "%s %s type %u from %s", proc_name(to.receiver),
		    expected ? "accepts" : "now checks", type,
		    proc_name(sender));
		return true;
	}
	return false;
}

static void
prepare(void)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_option_all(&pair);
	host_option_containers(host = pair.a);
	net_set_build(strdup(net_program("tables")));
}

static void
stop(struct takeover *it)
{
	kill(it->pid, SIGKILL);
	takeover_end(it);
	ATF_REQUIRE_EQ(-1, host_ended(host));
	host_stop(host);
}

static void
all_messages(const atf_tc_t *tc)
{
	enum proc_id sender = PROC_ENGINE;
	bool more = true;
	size_t count = 0;

	while (strcmp(strrchr(atf_tc_get_ident(tc), '_') + 1,
		   proc_name(sender)) != 0)
		sender++;
	prepare();
	/* A new daemon each time avoids the backoff of restarts. */
	for (; more; count += more) {
		struct takeover it;

		host_start(host);
		NET_WAIT(take_over(sender, &it));
		more = try_next(sender, it.parent);
		for (size_t i = 0; i < it.nothers && !more; i++)
			more = try_next(sender, it.others[i]);
		stop(&it);
	}
	ATF_CHECK(count > 0);
}

TEST_SETUP()
{
	static char names[PROC_MAX][64];

	for (enum proc_id i = PROC_ENGINE; i < PROC_MAX; i++) {
		snprintf(names[i], sizeof(names[i]),
		    "bad_contents_are_refused_from_%s", proc_name(i));
		test_add(names[i], NULL, all_messages, NULL);
	}
}

/* Sends one message to the parent, or else to that sibling. */
static bool
refuses(enum proc_id receiver, enum proc_id sender, uint32_t type,
    const void *data, size_t len)
{
	struct direction to = {receiver};
	struct takeover it;
	bool refused;

	host_start(host);
	NET_WAIT(take_over(sender, &it));
	to.pipe = it.parent;
	for (size_t i = 0; receiver != PROC_PARENT; i++) {
		ATF_REQUIRE(i < it.nothers);
		to.pipe = it.others[i];
		NET_WAIT(find_receiver(&to));
		if (to.receiver == receiver)
			break;
	}
	refused = is_refused(&to, type, data, len);
	stop(&it);
	return refused;
}

TEST(each_count_of_the_learner_is_checked)
{
	prepare();
	for (int i = 0; i < 8; i++) {
		const struct learned learned = {
		    .nids = LEARNED_MAX + (i / 2 == 1),
		    .naddrs = LEARNED_MAX + (i / 2 == 2),
		    .name = {i / 2 == 3 ? '\n' : 'a'}};

		ATF_CHECK_EQ(i > 1,
		    refuses(i % 2 ? PROC_KUBE : PROC_NETCFG, PROC_LEARNER,
			IMSG_LEARNED, &learned, sizeof(learned)));
	}
}

TEST(finding_must_be_valid_and_the_senders_own)
{
	prepare();
	for (int i = 0; i < 3; i++) {
		struct reason finding = {
		    i == 1 ? CAUSE_PEERS_FULL : CAUSE_DOMAINS_FULL};

		if (i == 2)
			memset(finding.detail, 'x', sizeof(finding.detail));
		ATF_CHECK_EQ(i > 0,
		    refuses(PROC_PARENT, PROC_NETCFG, IMSG_FINDING, &finding,
			sizeof(finding)));
	}
}
