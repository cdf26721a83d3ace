/* One call of the plugin: its input, and its connection to the daemon. */
#ifndef WEAVE_NET_CALL_H
#define WEAVE_NET_CALL_H

#include "common/client/ctlip.h"
#include "common/podid.h"
#include "weave-net/env.h"
#include "weave-net/netconf.h"
#include "weave-net/result.h"

struct call {
	struct cni_env env;
	struct netconf conf;
	/* the id that IPAM uses for this request; empty for STATUS and GC */
	char id[CTL_IP_ID_MAX];
	enum ctl_ip_port port; /* weave-ipam alone creates no bridge port */
	struct ctlclient *daemon; /* connection to weaved; NULL if none yet */
	struct ctlip_status status; /* valid if "daemon" is not NULL */
};

/*
 * Connects to the daemon unless that has been done, and waits a limited time
 * for a daemon that is starting. On failure returns -1 and sets error; its code
 * is CNI_AGAIN if the daemon does not answer.
 */
int call_open(struct call *call, struct cni_error *error);
void call_close(struct call *call);

#endif
