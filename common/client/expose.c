/* Adds and removes this host's own overlay address; see expose.h. */
#include <string.h>

#include "common/client/expose.h"

#define STILL_RESERVED                                                             \
	"is off the bridge, but reserved until weavectl ip release " CTL_EXPOSE_ID \
	" ADDRESS"

/* What IPAM knows about an address; query_ipam() fills it in. */
struct known {
	bool ipam; /* IPAM is on */
	uint32_t addr; /* address to look for, or 0 for any */
	bool ours; /* IPAM has assigned addr to this host */
};

static const char *
row_cb(void *arg, uint32_t type, const void *row, size_t len)
{
	const struct ctl_address *address = row;
	struct known *known = arg;

	if (type == CTL_IPAM)
		known->ipam = true;
	else if (type == CTL_ADDRESS &&
	    strcmp(address->id, CTL_EXPOSE_ID) == 0 &&
	    (known->addr == 0 || known->addr == address->addr))
		known->ours = true;
	return NULL;
}

static int
query_ipam(
    struct ctlclient *client, uint32_t addr, struct known *known, char *error)
{
	const struct ctl_show show = {CTL_SHOW_IPAM | CTL_SHOW_ADDRESSES};

	memset(known, 0, sizeof(*known));
	known->addr = addr;
	return ctlclient_query(
	    client, CTL_SHOW, &show, sizeof(show), row_cb, known, error);
}

/*
 * Returns true if CTL_EXPOSE failed in a way that guarantees that the address
 * was not added to the bridge.
 */
static bool
is_surely_unexposed(const struct ctlclient *client)
{
	enum cause cause = ctlclient_refusal(client);

	return cause != CAUSE_NONE && cause != CAUSE_NOT_SAVED &&
	    cause != CAUSE_NETCFG_ENDED;
}

/* Says that a command has failed after one of its steps. Returns -1. */
static int
fail_partly(char error[CTLCLIENT_ERROR_MAX], const char *state)
{
	char cause[CTLCLIENT_ERROR_MAX];

	strlcpy(cause, error, sizeof(cause));
	return ctlclient_fail(error,
	    "the change is partly made: the address %s: %s", state, cause);
}

/*
 * Takes three steps, of which a host without IPAM needs only the second:
 *
 *   1. get the address from IPAM
 *   2. have the daemon put it on the bridge
 *   3. claim it again, because expose_hide() may have released it in another
 *      program meanwhile; if that fails, undo step 2
 */
int
expose_host(struct ctlclient *client, const struct ctl_expose *wanted,
    uint32_t wait, struct ctl_expose *got, char error[CTLCLIENT_ERROR_MAX])
{
	const bool any_address = wanted->addr == 0;
	struct ctl_ip ip = {
	    .addr = wanted->addr, .len = wanted->len, .wait = wait};
	char ignored[CTLCLIENT_ERROR_MAX];
	struct ctl_ip_answer answer = {
	    .addr = wanted->addr, .len = wanted->len};
	struct known known = {0};
	bool uses_ipam, newly_claimed;

	if (!any_address &&
	    query_ipam(client, wanted->addr, &known, error) == -1)
		return -1;
	uses_ipam = any_address || known.ipam;
	newly_claimed = !any_address && known.ipam && !known.ours;
	if (uses_ipam &&
	    ctlip_query(client, any_address ? CTL_IP_ALLOCATE : CTL_IP_CLAIM,
		ip, CTL_EXPOSE_ID, &answer, error) == -1)
		return -1;

	*got = *wanted;
	got->addr = answer.addr;
	got->len = answer.len;
	ip.addr = got->addr;
	ip.len = got->len;
	if (ctlclient_query(client, CTL_EXPOSE, got, sizeof(*got), NULL, NULL,
		error) == -1) {
		/* An allocated address is kept: the next call gets it again. */
		if (newly_claimed && is_surely_unexposed(client))
			ctlip_query(client, CTL_IP_RELEASE, ip, CTL_EXPOSE_ID,
			    &answer, ignored);
		return -1;
	}

	if (!uses_ipam)
		return 0;
	if (ctlip_query(
		client, CTL_IP_CLAIM, ip, CTL_EXPOSE_ID, &answer, error) == 0)
		return 0;
	if (ctlclient_query(
		client, CTL_HIDE, got, sizeof(*got), NULL, NULL, ignored) == -1)
		return fail_partly(error, "may be on the bridge");
	return -1;
}

/*
 * Releases the address only after this host has removed it, so that nobody else
 * gets it too early. Then removes the address a second time, because
 * expose_host() may have added it again in another program before the release.
 */
int
expose_hide(
    struct ctlclient *client, uint32_t addr, char error[CTLCLIENT_ERROR_MAX])
{
	const struct ctl_expose hide = {
	    .addr = addr, .len = addr != 0 ? 32 : 0};
	struct known known;

	if (ctlclient_query(
		client, CTL_HIDE, &hide, sizeof(hide), NULL, NULL, error) == -1)
		return -1;
	if (query_ipam(client, addr, &known, error) == -1)
		return fail_partly(error, STILL_RESERVED);
	if (!known.ours)
		return 0;
	if (ctlip_release(client, CTL_EXPOSE_ID, addr, error) == -1)
		return fail_partly(error, STILL_RESERVED);
	if (ctlclient_query(
		client, CTL_HIDE, &hide, sizeof(hide), NULL, NULL, error) == 0)
		return 0;
	if (ctlclient_refusal(client) == CAUSE_NOT_EXPOSED)
		return 0;
	/* Its text, "nothing was changed", is true only of the last step. */
	if (ctlclient_refusal(client) == CAUSE_UNCHANGED)
		ctlclient_fail(error,
		    "weaved cannot write to its state-directory; see its log");
	return fail_partly(error, "is released, but may be back on the bridge");
}
