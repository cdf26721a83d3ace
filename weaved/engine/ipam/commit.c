/*
 * Saves IPAM's state, and sends peers only what is on disk.
 *
 * Every change calls ipam_changed(), which increments ipam->generation.
 * ipam_commit() then starts a save. Announcements and answers carry the
 * generation that they depend on, and are sent once that is on disk.
 *
 * One save runs at a time. ipam->saving is its generation, or 0 if none runs,
 * and ipam->saved is the generation on disk. save() also encodes the state for
 * gossip, as ipam->unpublished. When ipam_saved() gets a success, that becomes
 * ipam->published, which is all that peers see. A failed save is repeated after
 * SAVE_RETRY_MS.
 */
#include <stdlib.h>
#include <string.h>

#include "weaved/engine/ipam/allocator_internal.h"
#include "weaved/engine/ipam/store.h"

#define SAVE_RETRY_MS 5000 /* pause after a failed save */

static void publish(struct ipam *);
static void send_announcements(struct ipam *);

/*
 * Returns our current state. Its tables belong to ipam, so the caller must not
 * free them.
 */
static struct ipam_state
state_of(const struct ipam *ipam)
{
	struct ipam_state state = {0};

	state.now = ipam->ops->wall(ipam->arg);
	state.nicknames = ipam->nicknames;
	state.nnicknames = ipam->nnicknames;
	/*
	 * Do not save a ring made from host-ranges; it would later contradict a
	 * shared ring.
	 */
	state.has_ring = ipam_has_ring(ipam) && !ipam->conf.host_ranges;
	state.has_paxos =
	    !state.has_ring && ipam->conf.init != IPAM_INIT_OBSERVER;
	if (state.has_ring)
		state.ring = ipam->ring;
	if (state.has_paxos)
		state.paxos = ipam->paxos.known;
	return state;
}

static bool
encode_state(const struct ipam_state *state, struct gob_encoder *enc)
{
	gob_encode_free(enc);
	gob_encode_init(enc, MESSAGE_MAX);
	ipam_state_encode(enc, state);
	return !enc->failed;
}

bool
ipam_publish_first(struct ipam *ipam)
{
	const struct ipam_state state = state_of(ipam);

	return encode_state(&state, &ipam->published);
}

const uint8_t *
ipam_gossip(const struct ipam *ipam, size_t *len)
{
	*len = ipam->published.len;
	return ipam->published.data;
}

/*
 * Starts to write the state to disk; ipam_saved() gets the result. Without
 * memory it does nothing, and the next ipam_commit() tries again.
 */
static void
save(struct ipam *ipam)
{
	struct store store = {.peer_id = ipam->conf.peer_id,
	    .uid = ipam->paxos.self.uid,
	    .range = ipam->universe,
	    .state = state_of(ipam),
	    .owners = ipam->owners,
	    .space.fixed = ipam->space.fixed,
	    .space.released = ipam->space.released};
	struct transfer *transfer = &ipam->transfer;
	const bool transferring = transfer->step == TRANSFER_SAVING;
	uint8_t *data = NULL;
	size_t len;

	/* Save the ring as it will be after the transfer; see transfer.c. */
	if (transferring) {
		if (!ring_copy(&store.state.ring, &ipam->ring))
			return;
		ring_transfer(&store.state.ring, transfer->from, transfer->to);
		if (transfer->from == ipam->conf.peer_id)
			owners_init(&store.owners);
	}
	if (encode_state(&store.state, &ipam->unpublished))
		data = store_encode(&store, &len);
	if (transferring)
		ring_free(&store.state.ring);
	if (data == NULL)
		return;
	if (transferring)
		transfer->step = TRANSFER_WRITING;
	ipam->saving = ipam->generation;
	ipam->counters.saves++;
	ipam->ops->save(ipam->arg, data, len);
	free(data);
}

void
ipam_saved(struct ipam *ipam, const char *error, uint64_t now)
{
	if (ipam->saving == 0)
		return;
	if (error == NULL) {
		ipam->save_error[0] = '\0';
		log_solved(&ipam->log_save);
	} else {
		log_problem(&ipam->log_save,
		    "IPAM: cannot save the state, so pods get no addresses: %s",
		    error);
		strlcpy(ipam->save_error, error, sizeof(ipam->save_error));
		ipam->save_next = now + SAVE_RETRY_MS;
		ipam->counters.save_failures++;
		requests_unsaved(ipam);
		donor_unsaved(ipam);
	}
	if (transfer_saved(ipam, error == NULL) && error == NULL) {
		ipam->saved = ipam->saving;
		publish(ipam);
		transfer_commit(ipam, now);
		ipam_report_removed(ipam);
	}
	ipam->saving = 0;
	ipam_commit(ipam, now);
}

/* Makes the state that has just been saved the one that we gossip. */
static void
publish(struct ipam *ipam)
{
	struct gob_encoder old = ipam->published;

	ipam->published = ipam->unpublished;
	ipam->unpublished = old;
}

/* Returns how many entries have no free address. */
static size_t
count_full(const struct ring *ring)
{
	size_t full = 0;

	for (size_t i = 0; i < ring->nentries; i++)
		full += ring->entries[i].free == 0;
	return full;
}

void
ipam_commit(struct ipam *ipam, uint64_t now)
{
	size_t full = count_full(&ipam->ring);

	transfer_advance(ipam, now);
	/*
	 * Counting the free addresses raises the versions of our entries. An
	 * old copy of the ring could then override the entries of peers to
	 * which we have given addresses since.
	 */
	if (ipam_has_ring(ipam) && !ipam_awaits_ring(ipam, now) &&
	    ring_update_free(&ipam->ring, &ipam->space))
		ipam_changed(ipam);
	/*
	 * Announce that a full entry has free addresses again; peers would not
	 * ask for them otherwise.
	 */
	if (count_full(&ipam->ring) < full)
		ipam_announce(ipam, ipam->conf.peer_id, true);
	if (ipam->saving == 0 && ipam->saved != ipam->generation &&
	    now >= ipam->save_next)
		save(ipam);
	send_announcements(ipam);
	requests_saved(ipam);
}

/* Sends the announcements whose state is on disk. */
static void
send_announcements(struct ipam *ipam)
{
	size_t kept = 0, n = ipam->nannouncements;

	for (size_t i = 0; i < n; i++) {
		struct announcement announcement = ipam->announcements[i];

		if (announcement.generation > ipam->saved)
			ipam->announcements[kept++] = announcement;
		else if (announcement.broadcast)
			ipam->ops->broadcast(ipam->arg, announcement.peer);
		else
			ipam_send_state(ipam, announcement.peer);
	}
	ipam->nannouncements = kept;
}

void
ipam_send_state(struct ipam *ipam, uint64_t peer)
{
	static const uint8_t kind = IPAM_RING_UPDATE;
	struct gob_encoder enc;

	gob_encode_init(&enc, MESSAGE_MAX);
	gob_encode_raw(&enc, &kind, sizeof(kind));
	gob_encode_raw(&enc, ipam->published.data, ipam->published.len);
	if (!enc.failed)
		ipam->ops->unicast(ipam->arg, peer, enc.data, enc.len);
	gob_encode_free(&enc);
}
