#include <errno.h>
#include <string.h>

#include "common/log.h"
#include "common/net/xfrm.h"
#include "weaved/privsep/child.h"
#include "weaved/netcfg/esp.h"
#include "weaved/netcfg/firewall/vxlan_filter.h"

static void remove_keys(const struct xfrm_peer *, const uint32_t *, size_t);

static struct xfrm_peer
xfrm_peer_of(const struct imsg_esp_peer *peer, bool inbound)
{
	return (struct xfrm_peer){.local = peer->local,
	    .remote = peer->remote,
	    .number = (uint16_t)peer->number,
	    .inbound = inbound};
}

/*
 * Adds the new key before it removes the previous one, so that no packet is
 * lost.
 */
void
esp_handle_key(void *arg, struct imsg *imsg)
{
	const struct imsg_esp_key *key = imsg->data;
	struct imsg_esp_installed answer = {.number = key->peer.number,
	    .inbound = key->inbound,
	    .spi = key->spi};
	struct xfrm_sa sa = {
	    .peer = xfrm_peer_of(&key->peer, key->inbound != 0),
	    .spi = key->spi,
	    .life = key->life};

	memcpy(sa.key, key->key, sizeof(sa.key));
	if (xfrm_add(&sa) == -1)
		answer.error = (uint32_t)errno;
	explicit_bzero(sa.key, sizeof(sa.key));
	remove_keys(&sa.peer, &key->old_spi, 1);
	child_send(IMSG_ESP_INSTALLED, 0, &answer, sizeof(answer));
}

/*
 * Removes the keys whose SPI is not 0. A missing key is no error, because the
 * kernel itself removes old keys.
 */
static void
remove_keys(const struct xfrm_peer *peer, const uint32_t *spis, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (spis[i] != 0 && xfrm_delete(peer, spis[i]) == -1 &&
		    errno != ESRCH)
			log_warn_errno("cannot remove an ESP key");
}

/* Blocks the packets of this peer and direction again. */
static void
remove_policy(const struct xfrm_peer *peer)
{
	if (xfrm_block(peer) == -1 && errno != ENOENT)
		log_warn_errno("cannot remove an IPsec policy");
}

/* Allows cleartext with this peer, in both directions. */
void
esp_handle_cleartext(void *arg, struct imsg *imsg)
{
	vxlan_filter_trust(imsg->data, true);
	for (int inbound = 0; inbound < 2; inbound++) {
		struct xfrm_peer peer = xfrm_peer_of(imsg->data, inbound != 0);

		if (xfrm_allow_clear(&peer) == -1)
			log_warn_errno("cannot set an IPsec policy");
	}
}

void
esp_handle_remove(void *arg, struct imsg *imsg)
{
	const struct imsg_esp_remove *remove = imsg->data;
	const struct xfrm_peer in = xfrm_peer_of(&remove->peer, true);
	const struct xfrm_peer out = xfrm_peer_of(&remove->peer, false);

	vxlan_filter_trust(&remove->peer, false);
	/* The policies stay if another connection has the same addresses. */
	if (!remove->shared)
		remove_policy(&in);
	remove_keys(&in, remove->in, 2);
	if (!remove->shared)
		remove_policy(&out);
	remove_keys(&out, &remove->out, 1);
}
