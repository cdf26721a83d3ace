/*
 * The two sides of a witness, one at a time. No process is started, and all
 * system calls are fakes.
 */
#include <sys/socket.h>

#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <unistd.h>

#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/doctor/witness.h"

#define CHILD 4242
#define OURS 100 /* doctor's end of the socket pair */

static bool in_child;
static jmp_buf child_exit;
static struct nftrace seen; /* what the trace finds */
static struct witness_result sent;
static unsigned polls;

static int
result_of(const char *name)
{
	return step_fails("%s", name) ? -1 : 0;
}

FAKE(int, socketpair, int domain, int type, int protocol, int *pair)
{
	pair[0] = OURS;
	pair[1] = OURS + 1;
	return result_of("pair");
}

FAKE(pid_t, fork, void)
{
	if (in_child)
		return 0;
	return step_fails("fork") ? -1 : CHILD;
}

FAKE(void, _exit, int status)
{
	longjmp(child_exit, 1);
}

FAKE(int, setpgid, pid_t pid, pid_t group)
{
	return result_of("group");
}

FAKE(int, setns, int ns, int type)
{
	return result_of("enter");
}

FAKE(int, dup2, int from, int to)
{
	return result_of("dup");
}

FAKE(void, closefrom, int first)
{
}

FAKE(int, setsockopt, int fd, int level, int name, const void *value,
    socklen_t len)
{
	return result_of("deadline");
}

FAKE(ssize_t, recv, int fd, void *data, size_t len, int flags)
{
	memset(data, 'x', len);
	return step_fails("recv") || strstr(steps.failed, "fork") != NULL
	    ? 0
	    : (ssize_t)len;
}

FAKE(ssize_t, send, int fd, const void *data, size_t len, int flags)
{
	if (len == sizeof(sent))
		memcpy(&sent, data, len);
	strlcat(steps.list, len == 1 ? "ready;" : "result;", 1000);
	return (ssize_t)len;
}

FAKE(int, shutdown, int fd, int how)
{
	return fd == OURS ? result_of("shutdown") : -1;
}

/* Doctor sends its last probe before the third call. */
FAKE(int, poll, struct pollfd *wait, nfds_t n, int ms)
{
	wait[0].revents = ++polls >= 3 ? POLLIN : 0;
	return 1;
}

FAKE(int, kill, pid_t pid, int signo)
{
	return step_fails("kill %d", pid);
}

FAKE(pid_t, waitpid, pid_t pid, int *status, int options)
{
	return pid;
}

FAKE(void, drops_open, struct drops *drops)
{
}

FAKE(void, drops_sample, struct drops *drops, struct netlink *netlink)
{
}

FAKE(bool, confine_enter, bool legacy)
{
	return !step_fails("confine");
}

FAKE(struct netlink *, netlink_open, int ns)
{
	return step_fails("netlink") ? NULL : (struct netlink *)&seen;
}

FAKE(void, nftrace_begin, struct nftrace *trace, struct netlink *netlink)
{
	trace->fd = OURS + 2;
}

FAKE(void, nftrace_read, struct nftrace *trace)
{
	trace->dropped = seen.dropped;
	trace->translated = seen.translated;
}

FAKE(void, nftrace_describe, const struct nftrace_rule *rule, char *text)
{
	snprintf(text, NFTRACE_TEXT_MAX, "in %s", rule->chain);
}

static void
run_child(int ns)
{
	static struct witness witness;

	in_child = true;
	polls = 0;
	if (setjmp(child_exit) == 0) {
		witness_start(&witness, ns, &(struct nftrace){0});
		ATF_CHECK(failed_at("pair"));
	}
}

TEST(child_reads_nothing_unless_it_is_isolated_and_confined)
{
	for (unsigned n = 1; n == 1 || failed_at(""); n++) {
		steps_begin("", n);
		run_child(OURS + 3);
		CHECK_TEXT("", steps.later);
	}
	CHECK_TEXT("pair;group;enter;dup;dup;dup;dup;confine;netlink;ready;"
		   "result;",
	    steps.list);
	steps_begin(NULL, 0);
	run_child(-1);
	CHECK_LACKS(steps.list, "enter");
}

TEST(child_reports_a_drop_immediately_and_else_a_translation)
{
	run_child(-1);
	ATF_CHECK(sent.traced && sent.translated[0] == '\0');
	seen.translated = (struct nftrace_rule){1, .chain = "nat"};
	run_child(-1);
	ATF_CHECK_EQ(3, polls);
	CHECK_TEXT("in nat", sent.translated);
	CHECK_TEXT("", sent.dropped);
	seen.dropped = (struct nftrace_rule){1, .chain = "filter"};
	run_child(-1);
	ATF_CHECK_EQ(1, polls);
	CHECK_TEXT("in filter", sent.dropped);
}

TEST(failed_witness_has_no_result_and_only_its_group_is_killed)
{
	for (unsigned n = 1; n == 1 || failed_at(""); n++) {
		struct witness_result result;
		struct witness witness;

		steps_begin("", n);
		witness_start(&witness, -1, &(struct nftrace){0});
		witness_finish(&witness, &result);
		ATF_CHECK_EQ_MSG(!failed_at("") || failed_at("kill"),
		    result.traced != 0, "%s", steps.list);
		ATF_CHECK(strlen(result.dropped) < sizeof(result.dropped));
		if (failed_at("pair") || failed_at("fork"))
			CHECK_LACKS(steps.list, "kill");
		else
			CHECK_HAS(steps.list, "kill -4242;");
	}
}
