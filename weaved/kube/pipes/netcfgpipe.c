#include "common/log.h"
#include "weaved/kube/pipes/netcfgpipe.h"
#include "weaved/privsep/child.h"
#include "weaved/privsep/values.h"

static struct {
	const struct netcfgpipe_ops *ops;
	struct pipe *pipe; /* pipe to netcfg, or NULL if not connected */
	struct values values;
} netcfg;

static void netcfgpipe_ended(void *, enum pipe_end);
static void netcfgpipe_drained(void *);
static dispatch_handler netcfgpipe_handle;

static const struct dispatch_entry table[] = {
    DISPATCH(POLICY_RESULT, struct policy_result, netcfgpipe_handle),
    DISPATCH_LIST(POLICY_PORT, struct policy_port, netcfgpipe_handle),
    DISPATCH(POLICY_STATE, struct policy_state, netcfgpipe_handle),
    DISPATCH_LIST(POLICY_DENIED, struct policy_denied, netcfgpipe_handle),
    DISPATCH_EMPTY(POLICY_DENIED_END, netcfgpipe_handle),
    DISPATCH_EMPTY(POLICY_NODES_READY, netcfgpipe_handle),
    DISPATCH_EMPTY(POLICY_NODES_FAILED, netcfgpipe_handle),
    DISPATCH(POLICY_FLOW_LOG, struct policy_flow_log, netcfgpipe_handle),
    DISPATCH(
	POLICY_FLOW_LOG_END, struct policy_flow_log_end, netcfgpipe_handle),
};

void
netcfgpipe_init(const struct netcfgpipe_ops *ops)
{
	netcfg.ops = ops;
}

void
netcfgpipe_connect(int fd)
{
	if (netcfg.pipe != NULL)
		netcfgpipe_ended(NULL, PIPE_EOF);
	netcfg.pipe = pipe_new(child_base(), fd, table,
	    sizeof(table) / sizeof(table[0]), netcfgpipe_ended, NULL);
	if (netcfg.pipe == NULL)
		fatal("cannot use the pipe to the netcfg process");
	pipe_on_drain(netcfg.pipe, netcfgpipe_drained);
	values_connect(&netcfg.values, netcfg.pipe);
}

static void
netcfgpipe_ended(void *arg, enum pipe_end end)
{
	values_connect(&netcfg.values, NULL);
	pipe_free(netcfg.pipe);
	netcfg.pipe = NULL;
	netcfg.ops->gone(end);
}

static void
netcfgpipe_drained(void *arg)
{
	netcfg.ops->drained();
}

static void
netcfgpipe_handle(void *arg, struct imsg *imsg)
{
	if (policy_valid(imsg->hdr.type, imsg->data, imsg->len))
		netcfg.ops->recv(imsg->hdr.type, imsg->data);
	else
		netcfgpipe_ended(NULL, PIPE_BROKEN);
}

void
netcfgpipe_send(uint32_t type, const void *data, size_t len)
{
	if (netcfg.pipe != NULL)
		pipe_send(netcfg.pipe, type, 0, -1, data, len);
}

bool
netcfgpipe_publish(uint32_t type, const void *data, size_t len)
{
	return values_publish(&netcfg.values, type, data, len);
}

size_t
netcfgpipe_pending(void)
{
	return netcfg.pipe == NULL ? 0 : pipe_pending(netcfg.pipe);
}
