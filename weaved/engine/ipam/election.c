/* Elects the first ring by Paxos, and divides the range among the peers. */
#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/engine/ipam/allocator_internal.h"

void
ipam_ring_changed(struct ipam *ipam, uint64_t now)
{
	/*
	 * If other hosts took part in the election, this is the first ring,
	 * because the votes are freed below. Tick immediately to claim what we
	 * use, and give the peers time to do the same.
	 */
	if (ipam->paxos.known.n > 1 && ipam->conf.hold_time > 0) {
		ipam->next_tick = now;
		ipam->hold_until = now + ipam->conf.hold_time;
	}
	ipam->establishing = ipam->lost = false;
	ipam->changed_at = now;
	paxos_free(&ipam->paxos);
	paxos_init(&ipam->paxos, ipam->conf.peer_id, ipam->paxos.self.uid);
	if (!ipam_sync_space(ipam))
		log_error("IPAM: no memory for the addresses of this host");
	nicknames_prune(ipam);
	ipam_changed(ipam);
	conflict_reclaim_new(ipam, now);
	requests_try(ipam, now);
}

void
election_create_ring(
    struct ipam *ipam, const uint64_t *peers, size_t n, uint64_t now)
{
	const char *error = ring_divide(&ipam->ring, peers, n);

	if (error != NULL) {
		log_error("IPAM: cannot divide the addresses among the peers: "
			  "%s",
		    error);
		return;
	}
	log_info("IPAM: divided the addresses among %zu peers", n);
	ipam_ring_changed(ipam, now);
	ipam_announce(ipam, ipam->conf.peer_id, true);
}

/* Creates the first ring if the election has reached consensus. */
static void
create_agreed_ring(struct ipam *ipam, uint64_t now)
{
	const struct paxos_claims *claims = paxos_consensus(&ipam->paxos);
	uint64_t *peers;

	if (claims == NULL || claims->nvalue == 0)
		return;
	if ((peers = calloc(claims->nvalue, sizeof(*peers))) == NULL)
		return;
	memcpy(peers, claims->value, claims->nvalue * sizeof(*peers));
	election_create_ring(ipam, peers, claims->nvalue, now);
	free(peers);
}

void
election_propose(struct ipam *ipam, uint64_t now)
{
	if (ipam->conf.init != IPAM_INIT_OBSERVER) {
		if (paxos_propose(&ipam->paxos) == -1) {
			log_rarely(LOGLEVEL_ERROR,
			    "IPAM: cannot divide the addresses: too many peers "
			    "take part");
			return;
		}
		ipam_changed(ipam);
		create_agreed_ring(ipam, now);
	}
	ipam_announce(ipam, ipam->conf.peer_id, true);
}

/*
 * Starts the election of the first ring, because a client or a peer needs a
 * ring (protocol-weave.md 10.4).
 */
void
ipam_establish(struct ipam *ipam, uint64_t now)
{
	uint32_t members = ipam->conf.count;

	if (ipam_has_ring(ipam) || ipam->establishing || ipam->left ||
	    ipam_awaits_ring(ipam, now))
		return;
	ipam->establishing = true;
	if (members == 0)
		members = ipam->conf.nodes;
	if (members == 0)
		members = ipam->ops->targets(ipam->arg) + 1;
	/* The mesh of a host that has lost its state has a ring already. */
	if (ipam->conf.lost && ipam->conf.count == 0)
		members = MAX(members, 2);
	ipam->paxos.quorum = paxos_quorum(members);
	if (ipam->conf.init == IPAM_INIT_CONSENSUS)
		log_info("IPAM: dividing the addresses among the peers; %zu "
			 "peers must agree",
		    ipam->paxos.quorum);
	election_propose(ipam, now);
}

void
ipam_bad_message(
    struct ipam *ipam, uint64_t source, const char *why, uint64_t now)
{
	char name[PEER_ID_STRLEN];
	uint32_t suppressed;

	ipam->counters.bad_messages++;
	if (log_limit_pass(&ipam->log_bad, now, &suppressed))
		log_warn("IPAM: ignored an invalid message from %s: %s (%u "
			 "similar lines left out)",
		    source == PEER_ID_UNKNOWN ? "a connected peer"
					      : peer_id_format(source, name),
		    why, suppressed);
}

void
election_receive(
    struct ipam *ipam, const struct paxos_table *theirs, uint64_t now)
{
	int learnt;

	if (ipam->conf.init != IPAM_INIT_CONSENSUS)
		return;
	if ((learnt = paxos_update(&ipam->paxos, theirs)) == -1) {
		ipam_bad_message(ipam, PEER_ID_UNKNOWN,
		    "too many peers want to share the addresses", now);
		return;
	}
	if (learnt == 0)
		return;
	ipam_changed(ipam);
	if (paxos_think(&ipam->paxos) == 1)
		ipam_announce(ipam, ipam->conf.peer_id, true);
	create_agreed_ring(ipam, now);
}
