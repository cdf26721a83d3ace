/* Which keys and IPsec policies a fake kernel keeps when a connection ends. */
#include "common/net/xfrm.h"
#include "regress/lib/test.h"
#include "weaved/netcfg/esp.h"
#include "weaved/weaved.h"

/* Outbound and inbound. */
static bool has_policy[2] = {true, true};
static uint32_t keys[2] = {3, 1};

FAKE(int, xfrm_block, const struct xfrm_peer *peer)
{
	has_policy[peer->inbound] = false;
	return 0;
}

FAKE(int, xfrm_delete, const struct xfrm_peer *peer, uint32_t spi)
{
	if (keys[peer->inbound] == spi)
		keys[peer->inbound] = 0;
	return 0;
}

TEST(policies_stay_while_another_connection_shares_them)
{
	struct imsg_esp_remove remove = {
	    .in = {1, 0}, .out = 3, .shared = true};

	esp_handle_remove(NULL, &(struct imsg){.data = &remove});
	ATF_CHECK(keys[0] == 0 && keys[1] == 0);
	ATF_CHECK(has_policy[0] && has_policy[1]);
	remove.shared = false;
	esp_handle_remove(NULL, &(struct imsg){.data = &remove});
	ATF_CHECK(!has_policy[0] && !has_policy[1]);
}
