/* The whole control process. The test plays the others, and a client. */
#include <errno.h>

#include "common/ctl_hosts.h"
#include "regress/unit/played_fixture.h"
#include "weaved/ipc/pod_address.h"

static struct played engine, kube, client;
static int accept_error;

/* Each byte on the listening socket stands for a client. */
FAKE(int, accept4, int fd, struct sockaddr *name, socklen_t *len, int flags)
{
	char byte;

	errno = accept_error;
	return errno == 0 && read(fd, &byte, 1) == 1 ? played_open(&client)
						     : -1;
}

FAKE(int, getsockopt, int fd, int level, int name, void *value, socklen_t *len)
{
	*(struct ucred *)value = (struct ucred){.uid = 0};
	return 0;
}

static void
start(void)
{
	int listener;

	start_child(control_main);
	connect_as(&engine, IMSG_PIPE, PROC_ENGINE);
	connect_as(&kube, IMSG_SERVICE, PROC_KUBE);
	play(&parent, IMSG_SOCKETS_CONTROL, 0,
	    socket_for_child(SOCK_STREAM, &listener), NULL, 0);
	ATF_REQUIRE_EQ(1, write(listener, "", 1));
	advance(0);
}

TEST(removal_goes_to_engine_and_parent_unless_the_engine_is_busy)
{
	const struct ctl_removal removal = {2, 7};

	start();
	PLAY(&client, CTL_HELLO, 0, (struct ctl_hello){.version = CTL_VERSION});
	backlog = IMSG_QUEUE_MAX / 2;
	PLAY(&client, CTL_REMOVAL, 1, removal);
	ATF_CHECK(LAST_GOT(client, CTL_END, ctl_end)->status != 0);
	backlog = 0;
	PLAY(&client, CTL_REMOVAL, 2, removal);
	ATF_CHECK_EQ(1, engine.got[IMSG_REMOVAL].count);
	ATF_CHECK_EQ(1, parent.got[IMSG_REMOVAL].count);
}

TEST(invalid_address_of_a_pod_ends_the_pipe_of_its_sender)
{
	start();
	PLAY(&engine, IMSG_POD_ADDRESS, 0, (struct pod_address){POD(1)});
	PLAY(&engine, IMSG_POD_ADDRESS, 0, (struct pod_address){0});
	ATF_CHECK_EQ(1, kube.got[IMSG_POD_ADDRESS].count);
	ATF_CHECK(engine.closed);
	ATF_CHECK_EQ(PROC_ENGINE,
	    LAST_GOT(parent, IMSG_PROTOCOL_ERROR, imsg_pipe)->proc);
}

TEST(accepting_pauses_for_a_second_without_a_free_descriptor)
{
	accept_error = EMFILE;
	start();
	ATF_CHECK(logged("cannot accept clients"));
	accept_error = 0;
	advance(999);
	ATF_CHECK(client.buf == NULL);
	advance(1);
	ATF_CHECK(client.buf != NULL);
}
