/*
 * Reads and writes the table that the kernel's fast path shares with the
 * engine; see fasttable.h.
 *
 * A MAC address is in one of FAST_WAYS slots, from fast_slot() on. The kernel
 * reads without a lock, so values that belong together share one 64-bit word:
 *
 *   fast_mac.entry  MAC address (48 bits), short id (16 bits); 0 if free
 *   fast_peer.hop   remote IPv4 address, local IPv4 address; 0 if unused
 *
 * fast_mac.used is a time in units of 2^FAST_TIME_SHIFT ns.
 */
#include "weaved/engine/overlay/fasttable.h"

#include <sys/mman.h>

#include <unistd.h>

#define MAC_SHIFT 16 /* position of the MAC address in fast_mac.entry */

struct fast *
fasttable_open(int fd)
{
	void *fast = mmap(NULL, sizeof(struct fast), PROT_READ | PROT_WRITE,
	    MAP_SHARED, fd, 0);

	close(fd);
	return fast == MAP_FAILED ? NULL : fast;
}

void
fasttable_close(struct fast *fast)
{
	if (fast != NULL)
		munmap(fast, sizeof(*fast));
}

static uint64_t
mac_number(const uint8_t *mac)
{
	uint64_t number = 0;

	for (int i = 0; i < 6; i++)
		number = number << 8 | mac[i];
	return number;
}

/*
 * Returns the slot of the MAC address or, if it has none, a free slot. Returns
 * NULL if no slot is free.
 */
static struct fast_mac *
slot_for_mac(struct fast *fast, uint64_t mac)
{
	struct fast_mac *free = NULL;
	uint32_t slot = fast_slot(mac);

	for (uint32_t i = 0; i < FAST_WAYS; i++) {
		struct fast_mac *m = &fast->macs[(slot + i) % FAST_SLOTS];
		uint64_t entry = __atomic_load_n(&m->entry, __ATOMIC_RELAXED);

		if (entry >> MAC_SHIFT == mac)
			return m;
		if (entry == 0 && free == NULL)
			free = m;
	}
	return free;
}

bool
fasttable_put(struct fast *fast, const uint8_t mac[6], uint32_t id)
{
	uint64_t number = mac_number(mac);
	struct fast_mac *m = slot_for_mac(fast, number);

	if (m == NULL || number == 0)
		return false;
	if (m->entry == 0)
		__atomic_store_n(&m->used, 0, __ATOMIC_RELAXED);
	__atomic_store_n(&m->entry, number << MAC_SHIFT | id, __ATOMIC_RELEASE);
	return true;
}

void
fasttable_remove(struct fast *fast, const uint8_t mac[6])
{
	struct fast_mac *m = slot_for_mac(fast, mac_number(mac));

	if (m != NULL)
		__atomic_store_n(&m->entry, 0, __ATOMIC_RELAXED);
}

uint64_t
fasttable_last_used(const struct fast *fast, const uint8_t mac[6])
{
	const struct fast_mac *m =
	    slot_for_mac((struct fast *)(uintptr_t)fast, mac_number(mac));

	if (m == NULL || m->entry == 0)
		return 0;
	return (__atomic_load_n(&m->used, __ATOMIC_RELAXED)
		   << FAST_TIME_SHIFT) /
	    1000000;
}

void
fasttable_set_hop(
    struct fast *fast, uint32_t id, uint32_t remote, uint32_t local)
{
	uint64_t hop = remote == 0 ? 0 : (uint64_t)remote << 32 | local;

	__atomic_store_n(&fast->peers[id].hop, hop, __ATOMIC_RELAXED);
}

static uint64_t
take(__u64 *counter)
{
	return __atomic_exchange_n(counter, 0, __ATOMIC_RELAXED);
}

void
fasttable_take_counts(
    struct fast *fast, uint32_t id, struct fasttable_counts *counts)
{
	struct fast_peer *peer = &fast->peers[id];

	counts->packets_sent += take(&peer->packets_out);
	counts->bytes_sent += take(&peer->bytes_out);
	counts->packets_received += take(&peer->packets_in);
	counts->bytes_received += take(&peer->bytes_in);
}
