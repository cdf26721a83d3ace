/*
 * The client is in one of four states:
 *
 *     disconnected   "pipe" is NULL, until ctlpipe_connect()
 *     greeting       our CTL_HELLO is sent, but not answered
 *     idle           "greeted" is set, and "awaited_id" is 0
 *     waiting        from ctlpipe_query() until the CTL_END with "awaited_id"
 *
 * An asynchronous request leaves the client idle, and ops->async() gets its
 * answer. Any invalid message disconnects the client.
 */
#include <string.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/privsep/ctlpipe.h"

static struct {
	const struct ctlpipe_ops *ops;
	struct dispatch_entry table[CTL_TYPE_MAX];
	size_t entries;
	struct pipe *pipe; /* pipe to the control process, or NULL */
	bool greeted; /* the control process has answered our CTL_HELLO */
	/*
	 * id of the request whose answer is not complete, or 0 if there is none
	 */
	uint32_t awaited_id;
	uint32_t last_id; /* id of the latest request of either kind */
} client;

static void ctlpipe_ended(void *, enum pipe_end);
static dispatch_handler ctlpipe_handle;

/*
 * Makes the dispatch table accept answers of every type and size; ctl_valid()
 * then checks each answer.
 */
void
ctlpipe_init(const struct ctlpipe_ops *ops)
{
	client.ops = ops;
	client.table[client.entries++] = (struct dispatch_entry)DISPATCH(
	    CTL_HELLO, struct ctl_hello, ctlpipe_handle);
	for (uint32_t type = CTL_END; type < CTL_TYPE_MAX; type++)
		client.table[client.entries++] = (struct dispatch_entry){
		    type, 0, IMSG_DATA_MAX, false, ctlpipe_handle};
}

void
ctlpipe_connect(int fd)
{
	struct ctl_hello hello = {.version = CTL_VERSION};

	if (client.pipe != NULL)
		ctlpipe_ended(NULL, PIPE_EOF);
	client.pipe = pipe_new(child_base(), fd, client.table, client.entries,
	    ctlpipe_ended, NULL);
	if (client.pipe == NULL)
		fatal("cannot use the pipe to the control process");
	strlcpy(hello.software, client.ops->software, sizeof(hello.software));
	pipe_send(client.pipe, CTL_HELLO, 0, -1, &hello, sizeof(hello));
}

static void
ctlpipe_ended(void *arg, enum pipe_end end)
{
	pipe_free(client.pipe);
	client.pipe = NULL;
	client.greeted = false;
	client.awaited_id = 0;
	client.ops->gone(end);
}

static void
ctlpipe_handle(void *arg, struct imsg *imsg)
{
	bool hello = imsg->hdr.type == CTL_HELLO;

	/* Treat a second hello, or an answer without request, as malformed. */
	if ((hello && client.greeted) ||
	    !ctl_valid(imsg->hdr.type, imsg->data, imsg->len))
		ctlpipe_ended(NULL, PIPE_BROKEN);
	else if (hello) {
		client.greeted = true;
		client.ops->ready();
	} else if (client.awaited_id == 0 ||
	    imsg->hdr.id != client.awaited_id) {
		if (client.ops->async == NULL ||
		    !client.ops->async(
			imsg->hdr.id, imsg->hdr.type, imsg->data))
			ctlpipe_ended(NULL, PIPE_BROKEN);
	} else if (imsg->hdr.type == CTL_END) {
		const struct ctl_end *end = imsg->data;

		client.awaited_id = 0;
		client.ops->done(end->status == 0 ? NULL : end->text);
	} else
		client.ops->row(imsg->hdr.type, imsg->data, imsg->len);
}

bool
ctlpipe_idle(void)
{
	return client.greeted && client.awaited_id == 0;
}

void
ctlpipe_query(uint32_t type, const void *data, size_t len)
{
	if (++client.last_id == 0)
		client.last_id = 1;
	client.awaited_id = client.last_id;
	pipe_send(client.pipe, type, client.awaited_id, -1, data, len);
}

uint32_t
ctlpipe_query_async(uint32_t type, const void *data, size_t len)
{
	ctlpipe_query(type, data, len);
	client.awaited_id = 0;
	return client.last_id;
}
