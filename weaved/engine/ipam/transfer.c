/*
 * "rmpeer" and "reset": all ranges of one peer go to another
 * (protocol-weave.md 10.7). The new versions override whatever other peers
 * know about these ranges, so a transfer takes three steps:
 *
 *   asking      get the rings of reachable peers, because ours may be old
 *   saving      write the new ring to disk; ipam->ring changes only
 *               afterwards, so a transfer that fails has changed nothing
 *   confirming  send the new ring to these peers, and wait for theirs. After
 *               "reset" that shows that the successor has the addresses.
 *               After "rmpeer" it shows whether another peer took them, too.
 *
 * During the last two steps this host neither assigns nor donates addresses.
 *
 * transfer->step changes as follows, and is TRANSFER_IDLE before and after:
 *
 *   TRANSFER_ASKING      begin_asking() has taken a waiting request
 *   TRANSFER_SAVING      end_asking(): the wait for the rings is over
 *   TRANSFER_WRITING     save() in commit.c has started the write
 *   TRANSFER_WRITTEN     transfer_saved(): the write has succeeded
 *   TRANSFER_CONFIRMING  transfer_commit() has changed ipam->ring;
 *                        end_confirming() answers the client
 *
 * The transfer is a "reset" if transfer->from is this host. transfer->request
 * becomes NULL when the request is freed; before TRANSFER_WRITTEN, that cancels
 * the transfer.
 */
#include <sys/param.h>

#include <string.h>

#include "weaved/engine/ipam/allocator_internal.h"

/* Longest wait for all peers' rings, and for the first of them, ms. */
#define WAIT_ALL_MS 2000
#define WAIT_ONE_MS 5000
#define TRANSFER_WAIT_MS 60000 /* deadline of a request for a transfer */
#define REPEATS_MAX 3 /* how often a peer is asked again for its ring */

static enum cause check_removal(const struct ipam *, uint64_t);

/*
 * Finds a peer by peer ID or nickname. A reinstalled host often has its old
 * nickname, so if several peers have the nickname, takes the one that is gone.
 * Returns CAUSE_NONE, or why no peer was found.
 */
static enum cause
find_peer(const struct ipam *ipam, const char *text, uint64_t *peer)
{
	size_t found = 0, gone = 0;

	if (peer_id_parse(text, peer))
		return CAUSE_NONE;
	for (size_t i = 0; i < ipam->nnicknames; i++) {
		const struct ipam_nickname *nickname = &ipam->nicknames[i];

		if (strcmp(nickname->text, text) != 0)
			continue;
		if (found++ == 0)
			*peer = nickname->peer;
		if (check_removal(ipam, nickname->peer) == CAUSE_NONE &&
		    gone++ == 0)
			*peer = nickname->peer;
	}
	if (found == 0)
		return CAUSE_IPAM_NO_PEER;
	return found == 1 || gone == 1 ? CAUSE_NONE : CAUSE_IPAM_NICKNAME;
}

/* Returns why rmpeer must not remove this peer, or CAUSE_NONE. */
static enum cause
check_removal(const struct ipam *ipam, uint64_t peer)
{
	if (peer == ipam->conf.peer_id)
		return CAUSE_IPAM_SELF;
	if (ipam->ops->runs(ipam->arg, peer))
		return CAUSE_IPAM_ALIVE;
	return ring_count_owned(&ipam->ring, peer) == 0 ? CAUSE_IPAM_NOTHING
							: CAUSE_NONE;
}

void
ipam_rmpeer(struct ipam *ipam, uint32_t id, const char *text, uint64_t now)
{
	struct request *request;
	struct reason why;
	uint64_t peer = PEER_ID_UNKNOWN;

	reason_set_cause(&why,
	    ipam->conf.host_ranges ? CAUSE_IPAM_ASSIGNED
				   : find_peer(ipam, text, &peer));
	if (why.cause == CAUSE_NONE)
		why.cause = check_removal(ipam, peer);
	if (why.cause != CAUSE_NONE) {
		request_refuse(ipam, id, &why);
		return;
	}
	request = request_new(
	    ipam, REQUEST_TRANSFER, id, "-", now + TRANSFER_WAIT_MS);
	if (request != NULL)
		request->peer = peer;
	ipam_commit(ipam, now);
}

void
ipam_reset(struct ipam *ipam, uint32_t id, uint64_t now)
{
	struct request *request = request_new(
	    ipam, REQUEST_TRANSFER, id, "-", now + TRANSFER_WAIT_MS);

	if (request != NULL)
		request->peer = ipam->conf.peer_id;
	ipam_commit(ipam, now);
}

/*
 * Asks for the peer's ring, by requesting the address after the end of the
 * range. Nobody has that address, but a peer answers every request with its
 * ring.
 */
static bool
request_ring(struct ipam *ipam, uint64_t peer)
{
	const uint32_t end = ipam->universe.end;

	if (ipam->transfer.step == TRANSFER_CONFIRMING)
		ipam_send_state(ipam, peer);
	return ipam_request_space(ipam, peer, (struct ip_range){end, end + 1});
}

/*
 * Asks a running peer for its ring, at most once, and waits for it from now on.
 */
static void
ask(struct ipam *ipam, uint64_t peer)
{
	struct transfer *transfer = &ipam->transfer;

	for (size_t i = 0; i < transfer->npeers; i++)
		if (transfer->peers[i].peer_id == peer)
			return;
	if (transfer->npeers == TRANSFER_PEERS_MAX ||
	    peer == ipam->conf.peer_id || !ipam->ops->runs(ipam->arg, peer))
		return;
	if (request_ring(ipam, peer))
		transfer->peers[transfer->npeers++] =
		    (struct transfer_peer){peer};
}

/*
 * Asks the peers for their rings, owners of addresses first, because our
 * successor should be an owner.
 */
static void
ask_all(struct ipam *ipam, uint64_t now)
{
	ipam->transfer.npeers = 0;
	ipam->transfer.asked = now;
	for (size_t i = 0; i < ipam->ring.nentries; i++)
		ask(ipam, ipam->ring.entries[i].peer);
	for (size_t i = 0; ipam_has_ring(ipam) && i < ipam->nnicknames; i++)
		ask(ipam, ipam->nicknames[i].peer);
}

/*
 * Notes that a peer has sent its ring. While we confirm, a ring that lacks our
 * transfer is no answer: the peer sent it before our updated ring arrived
 * there, so we request it again.
 */
void
transfer_received(struct ipam *ipam, uint64_t peer, const struct ring *theirs)
{
	struct transfer *transfer = &ipam->transfer;

	for (size_t i = 0; i < transfer->npeers; i++) {
		struct transfer_peer *asked = &transfer->peers[i];

		if (asked->peer_id != peer || asked->answered)
			continue;
		asked->answered = transfer->step != TRANSFER_CONFIRMING ||
		    ring_count_owned(theirs, transfer->from) == 0;
		if (!asked->answered && asked->repeats < REPEATS_MAX) {
			asked->repeats++;
			request_ring(ipam, peer);
		}
	}
}

/* Returns the first listed peer that has answered, or PEER_ID_UNKNOWN. */
static uint64_t
choose_successor(const struct ipam *ipam)
{
	for (size_t i = 0; i < ipam->transfer.npeers; i++)
		if (ipam->transfer.peers[i].answered)
			return ipam->transfer.peers[i].peer_id;
	return PEER_ID_UNKNOWN;
}

/* Returns until when we wait for the peers' rings; 0 if all have answered. */
static uint64_t
waits_until(const struct transfer *transfer)
{
	size_t answered = 0;

	for (size_t i = 0; i < transfer->npeers; i++)
		if (transfer->peers[i].answered)
			answered++;
	if (answered == transfer->npeers)
		return 0;
	return transfer->asked + (answered > 0 ? WAIT_ALL_MS : WAIT_ONE_MS);
}

/* Answers the client, if it still waits, and ends the transfer. */
static void
finish(struct ipam *ipam, uint64_t peer, uint32_t count)
{
	const struct ipam_answer answer = {.peer = peer, .count = count};

	if (ipam->transfer.request != NULL)
		request_answer(ipam, ipam->transfer.request, &answer);
	memset(&ipam->transfer, 0, sizeof(ipam->transfer));
}

/* After "reset": forgets our addresses, and refuses all other requests. */
static void
leave(struct ipam *ipam)
{
	requests_fail_others(ipam, REASON(ADDRESS_RESET));
	owners_free(&ipam->owners);
	ipam->left = true;
}

/* Ends the step "asking". Finishes at once if there is nothing to transfer. */
static void
end_asking(struct ipam *ipam)
{
	struct transfer *transfer = &ipam->transfer;
	const bool leaves = transfer->from == ipam->conf.peer_id;

	transfer->to = leaves ? choose_successor(ipam) : ipam->conf.peer_id;
	transfer->count = ring_count_owned(&ipam->ring, transfer->from);
	if (leaves &&
	    (transfer->to == PEER_ID_UNKNOWN || transfer->count == 0)) {
		bool shared;

		leave(ipam);
		shared = ipam_knows_of_peers(ipam) && !ipam->conf.host_ranges;
		finish(ipam, PEER_ID_UNKNOWN, shared ? transfer->count : 0);
	} else if (transfer->count == 0)
		finish(ipam, transfer->from, 0);
	else if (!leaves && ipam->ops->runs(ipam->arg, transfer->from))
		request_fail(ipam, transfer->request, REASON(IPAM_ALIVE));
	else {
		transfer->step = TRANSFER_SAVING;
		transfer->before = ring_count_owned(&ipam->ring, transfer->to);
		ipam_changed(ipam);
	}
}

bool
transfer_saved(struct ipam *ipam, bool saved)
{
	struct transfer *transfer = &ipam->transfer;
	struct reason why;

	if (transfer->step != TRANSFER_WRITING)
		return true;
	if (saved && transfer->request != NULL) {
		transfer->step = TRANSFER_WRITTEN;
		return true;
	}
	reason_set(&why, CAUSE_IPAM_DISK, ipam->save_error);
	if (transfer->request != NULL)
		request_fail(ipam, transfer->request, &why);
	memset(transfer, 0, sizeof(*transfer));
	ipam_changed(ipam);
	return false;
}

void
transfer_commit(struct ipam *ipam, uint64_t now)
{
	struct transfer *transfer = &ipam->transfer;
	char name[IPAM_PEER_TEXT];

	if (transfer->step != TRANSFER_WRITTEN)
		return;
	transfer->step = TRANSFER_CONFIRMING;
	ipam->ops->broadcast(ipam->arg, ipam->conf.peer_id);
	if (transfer->from == ipam->conf.peer_id) {
		leave(ipam);
		transfer->npeers = 0;
		transfer->asked = now;
		ask(ipam, transfer->to);
	} else {
		log_info("IPAM: taking over %u addresses of %s",
		    transfer->count,
		    ipam_peer_text(ipam, transfer->from, name, sizeof(name)));
		ask_all(ipam, now);
	}
	ring_transfer(&ipam->ring, transfer->from, transfer->to);
	ipam_ring_changed(ipam, now);
}

/* Ends the step "confirming", and answers the client. */
static void
end_confirming(struct ipam *ipam)
{
	const struct transfer *transfer = &ipam->transfer;
	const uint32_t owned =
	    ring_count_owned(&ipam->ring, ipam->conf.peer_id);
	uint64_t successor = PEER_ID_UNKNOWN;
	uint32_t gained = 0;

	if (transfer->from == ipam->conf.peer_id) {
		if (owned == 0)
			successor = choose_successor(ipam);
		finish(ipam, successor, transfer->count);
		return;
	}
	if (owned > transfer->before)
		gained = MIN(owned - transfer->before, transfer->count);
	finish(ipam, transfer->from, gained);
}

/* Returns true if the write of the new ring has not begun yet. */
static bool
is_before_write(const struct transfer *transfer)
{
	return transfer->step == TRANSFER_IDLE ||
	    transfer->step == TRANSFER_ASKING ||
	    transfer->step == TRANSFER_SAVING;
}

/*
 * Unless a transfer is running, starts the first one that need not wait.
 * "wait" is the result of ipam_wait_cause().
 */
static void
begin_asking(struct ipam *ipam, enum cause wait, uint64_t now)
{
	struct transfer *transfer = &ipam->transfer;
	struct request *request;

	TAILQ_FOREACH(request, &ipam->waiting, entry) {
		if (transfer->step != TRANSFER_IDLE)
			break;
		if (request->kind != REQUEST_TRANSFER)
			continue;
		/*
		 * Wait for a peer's ring, because a host that has just started
		 * cannot tell which peer is gone. A host restored from a backup
		 * is exempt: if its peers are all gone, rmpeer is the way to
		 * end its wait.
		 */
		if (request->peer != ipam->conf.peer_id && wait != CAUSE_NONE &&
		    wait != CAUSE_IPAM_RESTORED) {
			reason_set_cause(&request->reason, wait);
			continue;
		}
		transfer->request = request;
		transfer->from = request->peer;
		transfer->step = TRANSFER_ASKING;
		ask_all(ipam, now);
	}
}

void
transfer_advance(struct ipam *ipam, uint64_t now)
{
	struct transfer *transfer = &ipam->transfer;
	const bool was_committing = transfer_is_committing(ipam);
	const enum cause wait = ipam_wait_cause(ipam, now);

	if (transfer->step == TRANSFER_CONFIRMING &&
	    now >= waits_until(transfer))
		end_confirming(ipam);
	/* Drop a transfer whose request has ended before the write. */
	if (transfer->request == NULL && is_before_write(transfer))
		memset(transfer, 0, sizeof(*transfer));
	if (was_committing && transfer->step == TRANSFER_IDLE)
		requests_try(ipam, now);
	begin_asking(ipam, wait, now);
	if (transfer->step != TRANSFER_ASKING || now < waits_until(transfer))
		return;
	end_asking(ipam);
	/* If end_asking() has ended the request, begin the next transfer. */
	if (transfer->request == NULL)
		transfer_advance(ipam, now);
}

uint64_t
transfer_due(const struct ipam *ipam)
{
	return ipam->transfer.step == TRANSFER_ASKING ||
		ipam->transfer.step == TRANSFER_CONFIRMING
	    ? waits_until(&ipam->transfer)
	    : UINT64_MAX;
}
