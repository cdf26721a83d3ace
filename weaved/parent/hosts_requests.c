/* Answers the requests of "weavectl peer keys" and "peer trust". */
#include <string.h>

#include "weaved/parent/keys/hosts_forget.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/trust/hosts_table.h"

static void
list_own_host(struct pipe *pipe, uint32_t id)
{
	struct ctl_host row = {
	    .peer_id = parent.peer_id, .serial = known_hosts.serial};

	memcpy(row.key, kx3_host_key(parent.kx3), KX3_KEY_LEN);
	strlcpy(row.nickname, parent.conf->set.nickname, sizeof(row.nickname));
	pipe_row(pipe, id, CTL_HOST, &row, sizeof(row));
}

static void
list_page(struct pipe *pipe, uint32_t id, uint64_t from)
{
	if (from == 0)
		list_own_host(pipe, id);
	for (uint64_t i = from; i < CTL_HOSTS_MAX && i < from + CTL_HOSTS_PAGE;
	    i++) {
		struct ctl_host row = known_hosts.all[i];

		row.slot = (uint32_t)i;
		if (row.peer_id != 0)
			pipe_row(pipe, id, CTL_HOST, &row, sizeof(row));
	}
}

/*
 * Forgets a key, or lists one page of hosts. The first page begins with this
 * host, and the page at CTL_HOSTS_MAX has the hosts that have gone.
 */
void
parent_handle_hosts(void *control, struct imsg *imsg)
{
	const struct ctl_hosts *request = imsg->data;
	struct pipe *pipe = spawn_pipe(control);

	hosts_table_follow_clock();
	if (request->forget != 0) {
		/* A configuration ends the backoff of refused dials. */
		hosts_forget(
		    imsg->hdr.id, request->forget, parent_configure_engine);
		return;
	}
	list_page(pipe, imsg->hdr.id, request->from);
	if (request->from == CTL_HOSTS_MAX)
		for (size_t i = 0; i < known_hosts.ngone; i++)
			pipe_row(pipe, imsg->hdr.id, CTL_HOST,
			    &known_hosts.gone[i], sizeof(known_hosts.gone[i]));
	parent_answer_id(imsg->hdr.id, REASON(NONE));
}
