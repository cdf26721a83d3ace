/*
 * Tells the engine which addresses are in use behind the bridge, so that IPAM
 * does not allocate them again. Our saved state may lack them if pods were
 * started under Weave Net, or if the state is lost or old.
 *
 * In a "scan", we send netcfg IMSG_NETCFG_SCAN. netcfg answers with the
 * list IMSG_IN_USE, and then with IMSG_NETCFG_SCANNED. A scan has one of two
 * causes:
 *
 *  1. A new engine waits to be activated. The scan is sent immediately, even if
 *     others are unanswered, and is repeated if netcfg exits. The answer
 *     activates the engine.
 *  2. The running engine requests a scan. IPAM's requests have an id, which
 *     IMSG_IN_USE_END repeats; such a request is queued while netcfg is busy.
 *     A request with the id 0 is never queued. If netcfg exits during the
 *     scan, the engine asks again.
 *
 * If several scans are unanswered, only the last answer is used.
 */
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/log.h"
#include "weaved/parent/parent_internal.h"

static struct {
	/* set for a new engine, and cleared when an answer activates it */
	bool new_engine_waits;
	/* set by the first answer, so that netcfg logs problems only once */
	bool quiet;
	unsigned unanswered; /* scans that the current netcfg has to answer */
	uint32_t sent_id; /* the engine's id for the last scan sent, or 0 */
	uint32_t queued_id; /* the same for a scan not sent yet; 0 for none */
	/* the addresses of the answer that is arriving */
	struct imsg_in_use *list;
	size_t n;
} scans;

static void
free_list(void)
{
	free(scans.list);
	scans.list = NULL;
	scans.n = 0;
}

/*
 * Sends a scan, which takes over the queued id. Does nothing if netcfg is not
 * ready; in_use_netcfg_ready() then sends the scan.
 */
static void
send_scan(void)
{
	struct spawn *netcfg = parent.procs[PROC_NETCFG];
	const struct imsg_scan scan = {parent.conf->set.ipalloc_range.addr,
	    parent.conf->set.ipalloc_range.len, scans.quiet};

	if (spawn_pipe(netcfg) == NULL)
		return;
	scans.unanswered++;
	scans.sent_id = scans.queued_id;
	scans.queued_id = 0;
	spawn_send(netcfg, IMSG_NETCFG_SCAN, 0, -1, &scan, sizeof(scan));
}

void
in_use_scan_for_new_engine(void)
{
	scans.new_engine_waits = true;
	scans.queued_id = 0;
	send_scan();
}

/* Handles the running engine's request for a scan. */
void
parent_handle_ipam_scan(void *arg, struct imsg *imsg)
{
	if (imsg->hdr.id != 0)
		scans.queued_id = imsg->hdr.id;
	if (scans.unanswered == 0)
		send_scan();
}

void
in_use_netcfg_gone(void)
{
	scans.unanswered = 0;
	free_list();
}

/* Sends the scan that had to wait for netcfg, if there is one. */
void
in_use_netcfg_ready(void)
{
	if (scans.unanswered > 0)
		return;
	if (scans.new_engine_waits)
		in_use_scan_for_new_engine();
	else if (scans.queued_id != 0)
		send_scan();
}

/* Stores one address of netcfg's answer. */
void
parent_handle_in_use(void *arg, struct imsg *imsg)
{
	const struct imsg_in_use *address = imsg->data;
	struct imsg_in_use *kept;

	if (scans.unanswered == 0 || scans.n == IN_USE_MAX ||
	    address->len > 32 ||
	    memchr(address->id, '\0', sizeof(address->id)) == NULL) {
		spawn_protocol_error(arg);
		return;
	}
	if ((kept = ARRAY_APPEND(scans.list, scans.n, IN_USE_MAX)) == NULL)
		fatalx("no memory for addresses in use");
	*kept = *address;
}

/*
 * Handles the end of netcfg's answer. Passes the addresses to the engine, and
 * then sends the queued scan, if there is one.
 */
void
parent_handle_netcfg_scanned(void *arg, struct imsg *imsg)
{
	struct spawn *engine = parent.procs[PROC_ENGINE];
	const struct imsg_scanned *message = imsg->data;

	if (scans.unanswered == 0) {
		spawn_protocol_error(arg);
		return;
	}
	scans.quiet = true;
	scans.unanswered--;
	if (scans.unanswered > 0) {
		free_list(); /* A later answer will replace this one. */
		return;
	}
	if (scans.new_engine_waits) {
		scans.new_engine_waits = false;
		/*
		 * This calls in_use_send() by way of files_setup_engine(),
		 * between the engine's configuration and IPAM's saved state.
		 */
		parent_activate_engine();
	} else if (message->complete && parent.engine_started) {
		in_use_send(engine);
		spawn_send(engine, IMSG_IN_USE_END, scans.sent_id, -1, NULL, 0);
	}
	free_list();
	if (scans.unanswered == 0 && scans.queued_id != 0)
		send_scan();
}

void
in_use_send(struct spawn *engine)
{
	for (size_t i = 0; i < scans.n; i++)
		spawn_send_item(
		    engine, IMSG_IN_USE, &scans.list[i], sizeof(scans.list[i]));
}
