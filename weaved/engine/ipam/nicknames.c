/* The peers that IPAM knows of, with their nicknames. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/vis.h"
#include "weaved/engine/ipam/allocator_internal.h"
#include "common/array.h"

const char *
ipam_nickname(const struct ipam *ipam, uint64_t peer)
{
	size_t i =
	    ARRAY_LOWER_BOUND_BY(ipam->nicknames, ipam->nnicknames, peer, peer);

	return i < ipam->nnicknames && ipam->nicknames[i].peer == peer
	    ? ipam->nicknames[i].text
	    : "";
}

const char *
ipam_peer_text(const struct ipam *ipam, uint64_t peer, char *buf, size_t size)
{
	char name[PEER_ID_STRLEN], nickname[NICKNAME_MAX];

	encode_text(nickname, sizeof(nickname), ipam_nickname(ipam, peer),
	    VIS_CSTYLE | VIS_NL | VIS_TAB);
	snprintf(buf, size, "%s(%s)", peer_id_format(peer, name), nickname);
	return buf;
}

void
nicknames_set(struct ipam *ipam, uint64_t peer, const char *text)
{
	size_t i =
	    ARRAY_LOWER_BOUND_BY(ipam->nicknames, ipam->nnicknames, peer, peer);
	struct ipam_nickname *nicknames;

	if (i == ipam->nnicknames || ipam->nicknames[i].peer != peer) {
		if (!ARRAY_RESERVE(ipam->nicknames, ipam->nicknames_size,
			ipam->nnicknames + 1, MESH_PEERS_MAX))
			return;
		nicknames = ipam->nicknames;
		memmove(nicknames + i + 1, nicknames + i,
		    (ipam->nnicknames++ - i) * sizeof(*nicknames));
		memset(&nicknames[i], 0, sizeof(nicknames[i]));
		nicknames[i].peer = peer;
	}
	strlcpy(ipam->nicknames[i].text, text, sizeof(ipam->nicknames[i].text));
}

static int
name_compare(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

/* Returns true if the peer is among the n sorted names. */
static bool
is_listed(const uint64_t *peer_ids, size_t n, uint64_t peer)
{
	return bsearch(&peer, peer_ids, n, sizeof(peer), name_compare) != NULL;
}

bool
ipam_is_other_peer(const struct ipam *ipam, uint64_t peer)
{
	return peer != PEER_ID_UNKNOWN && peer != ipam->conf.peer_id;
}

void
nicknames_prune(struct ipam *ipam)
{
	size_t kept = 0, n;
	uint64_t *owning = ring_owners(&ipam->ring, &n);

	if (owning == NULL)
		return;
	for (size_t i = 0; i < ipam->nnicknames; i++) {
		uint64_t peer = ipam->nicknames[i].peer;

		if (peer == ipam->conf.peer_id ||
		    ipam->ops->known(ipam->arg, peer) ||
		    is_listed(owning, n, peer))
			ipam->nicknames[kept++] = ipam->nicknames[i];
	}
	ipam->nnicknames = kept;
	free(owning);
}

void
ipam_peer_gone(struct ipam *ipam, uint64_t peer)
{
	size_t i =
	    ARRAY_LOWER_BOUND_BY(ipam->nicknames, ipam->nnicknames, peer, peer);

	if (ring_count_owned(&ipam->ring, peer) > 0) {
		/*
		 * Reset the baseline, so that the peer's return ends the
		 * warning about a failed allocation (requests_would_fail()).
		 */
		ipam->failed.reachable = 0;
		return;
	}
	if (i == ipam->nnicknames || ipam->nicknames[i].peer != peer ||
	    peer == ipam->conf.peer_id)
		return;
	ipam->nnicknames--;
	memmove(ipam->nicknames + i, ipam->nicknames + i + 1,
	    (ipam->nnicknames - i) * sizeof(*ipam->nicknames));
}

/*
 * Calls ops->removed for absent peers that have lost all their ranges, which
 * only rmpeer and reset cause. Every host detects this from the ring, even one
 * that was offline at the time.
 */
void
ipam_report_removed(struct ipam *ipam)
{
	size_t n;
	uint64_t *owning = ring_owners(&ipam->ring, &n);

	if (owning == NULL)
		return;
	for (size_t i = 0; i < ipam->nowning; i++) {
		uint64_t peer = ipam->owning[i];

		if (ipam_is_other_peer(ipam, peer) &&
		    !is_listed(owning, n, peer) &&
		    !ipam->ops->known(ipam->arg, peer))
			ipam->ops->removed(ipam->arg, peer);
	}
	free(ipam->owning);
	ipam->owning = owning;
	ipam->nowning = n;
}
