/* How netcfg removes the keys and IPsec policies of a connection. */
#include "common/net/xfrm.h"
#include "regress/lib/fakes/call_log.h"
#include "weaved/netcfg/esp.h"

FAKE(int, xfrm_block, const struct xfrm_peer *peer)
{
	errno = EIO;
	return call("block %s", peer->inbound ? "in" : "out");
}

FAKE(int, xfrm_delete, const struct xfrm_peer *peer, uint32_t spi)
{
	return call("delete %s %u", peer->inbound ? "in" : "out", spi);
}

static void
remove_connection(bool shared)
{
	struct imsg_esp_remove remove = {
	    .in = {1, 0}, .out = 3, .shared = shared};

	esp_handle_remove(NULL, &(struct imsg){.data = &remove});
}

TEST(policies_stay_while_another_connection_shares_them)
{
	remove_connection(true);
	CHECK_CALLS("delete in 1; delete out 3");
	remove_connection(false);
	CHECK_CALLS("block in; delete in 1; block out; delete out 3");
	CHECK_LOGGED("");
}

TEST(failure_is_logged_unless_the_object_is_gone)
{
	fail_calls("block", ENOENT);
	remove_connection(false);
	fail_calls("delete", ESRCH);
	remove_connection(false);
	CHECK_LOGGED("");
	fail_calls("block", EPERM);
	remove_connection(false);
	CHECK_LOGGED("cannot remove an IPsec policy");
	fail_calls("delete", EPERM);
	remove_connection(false);
	CHECK_LOGGED("cannot remove an ESP key");
}
