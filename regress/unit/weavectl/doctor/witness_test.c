/* What doctor takes from a witness, which the test plays. */
#include <sys/socket.h>

#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "weavectl/doctor/witness.h"

#define CHILD 4242

static pid_t child = CHILD, killed;

FAKE(pid_t, fork, void)
{
	return child;
}

/* The witness sends texts without an end. */
FAKE(ssize_t, recv, int fd, void *data, size_t len, int flags)
{
	memset(data, 'x', len);
	return child == -1 ? 0 : (ssize_t)len;
}

FAKE(int, kill, pid_t pid, int signo)
{
	killed = pid;
	return 0;
}

static struct witness_result
ask(void)
{
	struct witness_result result;
	struct witness witness;

	witness_start(&witness, -1, &(struct nftrace){0});
	witness_finish(&witness, &result);
	return result;
}

TEST(texts_of_a_witness_are_ended_and_its_group_is_killed)
{
	const struct witness_result result = ask();

	ATF_CHECK_EQ(sizeof(result.dropped) - 1, strlen(result.dropped));
	ATF_CHECK_EQ(-CHILD, killed);
}

TEST(failed_fork_gives_no_result_and_kills_nobody)
{
	child = -1;
	ATF_CHECK(!ask().traced && killed == 0);
}
