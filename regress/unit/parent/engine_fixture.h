/* Lets the parent put the engine of children_fixture.h to work. */
#ifndef UNIT_PARENT_ENGINE_FIXTURE_H
#define UNIT_PARENT_ENGINE_FIXTURE_H

#include "regress/unit/parent/children_fixture.h"

/* The TAP device exists, so the parent makes none. */
FAKE(int, ioctl, int fd, unsigned long request, ...)
{
	return 0;
}

/* Does what follows on netcfg's first answers, and forgets the messages. */
static void
activate_engine(void)
{
	static const struct parent_options options = {
	    {"conf"}, .foreground = true};

	parent.options = &options;
	parent_host_ready();
	if (take(&sent[IMSG_NETCFG_SCAN]) > 0)
		DELIVER(parent_handle_netcfg_scanned, 0, 0,
		    &(struct imsg_scanned){true});
	ATF_REQUIRE_EQ(1, sent[IMSG_SOCKETS_TCP].count);
	memset(sent, 0, sizeof(sent));
}

#endif
