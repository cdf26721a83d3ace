/*
 * A healthy server can time out on one broken domain. So a client's failed
 * query only triggers a probe for the root zone, which every server has cached
 * or refuses immediately. netcfg raises the warning, and ends it by a timer.
 *
 * An outage is a series of failed probes. It ends when a probe is answered, or
 * when none has failed for DNS_SILENT_MS. If an outage is older than
 * LASTING_MS, each failed probe is reported to netcfg.
 */
#include "weaved/privsep/child.h"
#include "weaved/dns/addr_filter.h"
#include "weaved/dns/outage.h"
#include "weaved/dns/upstream.h"

#define PAUSE_MS 1000 /* between two probes */
#define LASTING_MS 10000 /* probes must fail this long */

static struct {
	struct upstream *probe; /* NULL unless one is under way */
	uint64_t began_at; /* when the present outage began, ms */
	uint64_t failed_at; /* last failed probe, ms; 0 after an answer */
} outage;

static void
probe_done(void *arg, const uint8_t *answer, size_t len)
{
	const uint64_t now = proc_now();

	upstream_free(outage.probe);
	outage.probe = NULL;
	if (answer != NULL || now > outage.failed_at + DNS_SILENT_MS)
		outage.began_at = now;
	outage.failed_at = answer != NULL ? 0 : now;
	if (now >= outage.began_at + LASTING_MS && addr_filter_pipe() != NULL)
		pipe_send(addr_filter_pipe(), IMSG_DNS_SILENT, 0, -1, NULL, 0);
}

void
outage_suspect(void)
{
	/* "recursion desired", and one question: the root's NS records */
	static const uint8_t query[17] = {[2] = 1, [5] = 1, [14] = 2, [16] = 1};

	/* A host in an air gap has no server by design. */
	if (!upstream_exists() || outage.probe != NULL ||
	    proc_now() < outage.failed_at + PAUSE_MS)
		return;
	outage.probe =
	    upstream_query(query, sizeof(query), false, probe_done, NULL);
	if (outage.probe == NULL)
		probe_done(NULL, NULL, 0);
}
