/* "weavectl claim": records the addresses of pods that run already. */
#include <sys/socket.h>

#include <jansson.h>

#include "common/addr.h"
#include "common/client/ctlip.h"
#include "common/output/output.h"
#include "common/podid.h"
#include "weavectl/command.h"
#include "weavectl/results.h"

struct claim {
	struct ctlclient *link;
	struct subnet range;
	FILE *out;
	json_t *list; /* array for JSON output, or NULL for text output */
	bool failed;
	char *error;
};

static void claim_address(void *, const struct results_address *);

static void
claim_address(void *arg, const struct results_address *row)
{
	char id[CTL_IP_ID_MAX], text[IPNET_STRLEN];
	const struct ipnet *address = &row->address;
	struct claim *claim = arg;

	if (address->family != AF_INET ||
	    !subnet_contains(claim->range, ipnet_ipv4(address)) ||
	    podid_make(row->network, row->ifname, row->container, id) == -1)
		return;
	if (ctlip_claim(claim->link, id, address, true, claim->error) == -1)
		claim->failed = true;
	else if (claim->list != NULL)
		json_array_append_new(claim->list,
		    json_pack("{s:s, s:s}", "ID", id, "Address",
			ipnet_format(address, text)));
	else
		fprintf(claim->out, "%s %s\n", id,
		    ipv4_format(ipnet_ipv4(address), text));
}

/*
 * Reads the pods' addresses from the results of network plugins (results.h),
 * claims those that are in IPAM's range, and prints them to "out". The optional
 * argument names the directory with the results. If several claims were
 * refused, the last reason is in "error".
 */
int
claim_running(struct ctlclient *link, char *const *arguments, bool json,
    FILE *out, char error[CTLCLIENT_ERROR_MAX])
{
	struct claim claim = {.link = link, .out = out, .error = error};
	struct ctlip_status status;
	int result;

	if (ctlip_status(link, &status, error) == -1)
		return -1;
	if (!status.has_ipam)
		return ctlclient_refuse(error, REASON(IPAM_OFF));
	claim.range.addr = status.ipam.range_addr;
	claim.range.len = status.ipam.range_len;
	claim.list = json ? json_array() : NULL;
	result = results_read(arguments[0], claim_address, &claim, error);
	if (json)
		output_json_print(claim.list, out);
	return result == -1 || claim.failed ? -1 : 0;
}
