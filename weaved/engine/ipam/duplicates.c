/*
 * Detects that an address of this host is also in use elsewhere.
 *
 * An address becomes suspect if another host uses it in an ARP message, or if
 * the ring gives it to another peer. That alone proves nothing: a virtual
 * router or machine may have moved, or the address may just have been reused.
 * So at each tick we send an ARP probe (RFC 5227) for it to our bridge and to
 * the mesh, and warn only if both answer several times. The probe makes the
 * other host suspect the address, too.
 *
 * Each round of duplicates_tick() counts the answers to a suspect's last probe,
 * clears "here" and "there", and probes again. ipam_recv_arp() sets these two
 * flags. After HITS probes with both answers, the duplicate is proven. After
 * MISSES probes in a row without both, the suspect is dropped.
 *
 * Separately, duplicates_scanned() finds addresses that are on several ports of
 * this host.
 */
#include "common/podid.h"
#include "weaved/engine/ipam/allocator_internal.h"

#define HITS 3 /* probes with two answers that prove a duplicate */
/* probes in a row without two answers that end the suspicion */
#define MISSES 2

static struct suspect *
find(struct ipam *ipam, uint32_t addr)
{
	for (size_t i = 0; i < ipam->nsuspects; i++)
		if (ipam->suspects[i].addr == addr)
			return &ipam->suspects[i];
	return NULL;
}

static void
add_suspect(struct ipam *ipam, uint32_t addr)
{
	if (ipam->nsuspects < SUSPECTS_MAX && find(ipam, addr) == NULL)
		ipam->suspects[ipam->nsuspects++] = (struct suspect){addr};
}

void
duplicates_suspect_all(struct ipam *ipam)
{
	struct owner *owner;

	for (owner = owners_first(&ipam->owners, NULL); owner != NULL;
	    owner = owners_next(owner, NULL))
		add_suspect(ipam, owner->addr);
}

void
duplicates_scanned(struct ipam *ipam)
{
	struct owner *owner;

	for (owner = owners_first(&ipam->owners, NULL); owner != NULL;
	    owner = owners_next(owner, NULL)) {
		const bool has = ports_has(ipam, owner);

		if (has && conflict_contested(ipam, owner))
			add_suspect(ipam, owner->addr);
		/*
		 * Count consecutive scans, because an address that is moving
		 * may be on two ports during one scan.
		 */
		owner->duplicate_scans =
		    has && owner->holders > 1 ? owner->duplicate_scans + 1 : 0;
	}
}

/*
 * Handles an ARP message about one of our addresses. An answer to our probe is
 * noted in the suspect. Any other message makes the address suspect.
 */
void
ipam_recv_arp(
    struct ipam *ipam, uint32_t addr, uint64_t mac, uint64_t peer, bool answer)
{
	struct suspect *suspect;

	if (owners_find_addr(&ipam->owners, addr) == NULL)
		return;
	if (!answer)
		add_suspect(ipam, addr);
	else if ((suspect = find(ipam, addr)) == NULL)
		return;
	else if (peer == ipam->conf.peer_id)
		suspect->here = true;
	else {
		suspect->there = true;
		suspect->mac = mac;
		suspect->peer = peer;
	}
}

static void
describe(
    const struct ipam *ipam, const struct suspect *suspect, struct reason *why)
{
	const struct owner *owner =
	    owners_find_addr(&ipam->owners, suspect->addr);
	char addr[IPV4_STRLEN], mac[PEER_ID_STRLEN], peer[IPAM_PEER_TEXT];
	const char *id = owner != NULL ? owner->id : "a pod", *kind = "";

	/* Replace internal ids by words that an operator understands. */
	if (strncmp(id, PODID_NETNS, strlen(PODID_NETNS)) == 0)
		id = "a namespace";
	else if (strncmp(id, CTL_PORT_ID, strlen(CTL_PORT_ID)) == 0) {
		id += strlen(CTL_PORT_ID);
		kind = "the port ";
	}
	reason_set(why, CAUSE_ADDRESS_TWICE, ipv4_format(suspect->addr, addr),
	    DETAIL("%s%.96s", kind, id), peer_id_format(suspect->mac, mac),
	    DETAIL("%.96s",
		ipam_peer_text(ipam, suspect->peer, peer, sizeof(peer))));
}

/*
 * Counts the last probe as a hit or a miss. Returns false to drop the suspect.
 */
static bool
count_answers(struct ipam *ipam, struct suspect *suspect)
{
	if (!suspect->probed)
		return true;
	if (!suspect->here || !suspect->there)
		return ++suspect->misses < MISSES;
	suspect->misses = 0;
	if (suspect->hits < HITS && ++suspect->hits == HITS)
		ipam->counters.duplicates++;
	return true;
}

void
duplicates_tick(struct ipam *ipam, uint64_t now)
{
	size_t kept = 0;

	if (now < ipam->next_probe)
		return;
	ipam->next_probe = now + IPAM_TICK_MS / 2;
	for (size_t i = 0; i < ipam->nsuspects; i++)
		if (count_answers(ipam, &ipam->suspects[i]))
			ipam->suspects[kept++] = ipam->suspects[i];
	ipam->nsuspects = kept;
	for (size_t i = 0; i < kept; i++) {
		struct suspect *suspect = &ipam->suspects[i];

		suspect->here = suspect->there = false;
		suspect->probed = true;
		ipam->ops->probe(ipam->arg, suspect->addr);
	}
}

bool
duplicates_has(const struct ipam *ipam, uint32_t addr)
{
	for (size_t i = 0; i < ipam->nsuspects; i++)
		if (ipam->suspects[i].addr == addr)
			return ipam->suspects[i].hits == HITS;
	return false;
}

size_t
duplicates_list(const struct ipam *ipam, struct reason *list, size_t max)
{
	char addr[IPV4_STRLEN];
	struct owner *owner;
	size_t n = 0;

	for (size_t i = 0; i < ipam->nsuspects && n < max; i++)
		if (ipam->suspects[i].hits == HITS)
			describe(ipam, &ipam->suspects[i], &list[n++]);
	for (owner = owners_first(&ipam->owners, NULL);
	    owner != NULL && n < max; owner = owners_next(owner, NULL))
		if (owner->duplicate_scans > 1)
			reason_set(&list[n++], CAUSE_ADDRESS_TWICE_HERE,
			    ipv4_format(owner->addr, addr));
	return n;
}
