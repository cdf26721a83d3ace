/*
 * The slots form one array, whose three parts are for unknown sources that dial
 * us, known ones that dial us, and peers that we dial, in this order. There is
 * no timer: handles_start() and handles_find() first wipe all expired
 * exchanges.
 */
#include <sodium.h>

#include "weaved/parent/exchange/handles.h"

bool
handles_init(struct handles *handles, size_t size)
{
	uint64_t seed;

	handles->size = size;
	handles->slots = sodium_allocarray(HANDLES_MAX, size);
	if (handles->slots == NULL)
		return false;
	sodium_memzero(handles->slots, HANDLES_MAX * size);
	randombytes_buf(&seed, sizeof(seed));
	penalty_init(&handles->penalty, seed);
	return true;
}

void
handles_free(struct handles *handles)
{
	sodium_free(handles->slots);
}

static struct handle *
handle_at(const struct handles *handles, size_t i)
{
	return (struct handle *)(void *)(handles->slots + i * handles->size);
}

static struct handle *
handle_by_id(const struct handles *handles, uint32_t id)
{
	for (size_t i = 0; i < HANDLES_MAX && id != 0; i++)
		if (handle_at(handles, i)->id == id)
			return handle_at(handles, i);
	return NULL;
}

size_t
handles_used(const struct handles *handles)
{
	size_t used = 0;

	for (size_t i = 0; i < HANDLES_MAX; i++)
		if (handle_at(handles, i)->id != 0)
			used++;
	return used;
}

static void
handle_wipe(const struct handles *handles, struct handle *handle)
{
	sodium_memzero(handle, handles->size);
}

static void
handles_expire(struct handles *handles, uint64_t now)
{
	for (size_t i = 0; i < HANDLES_MAX; i++)
		if (handle_at(handles, i)->id != 0 &&
		    now - handle_at(handles, i)->started > HANDLE_MS)
			handle_wipe(handles, handle_at(handles, i));
}

/* Counts the unfinished key exchanges of an address that dialled us. */
static size_t
handles_unfinished(const struct handles *handles, struct ipaddr addr)
{
	size_t n = 0;

	for (size_t i = 0; i < HANDLES_INBOUND_MAX; i++)
		if (handle_at(handles, i)->id != 0 &&
		    ipaddr_equal(handle_at(handles, i)->source, addr))
			n++;
	return n;
}

/*
 * Returns a free slot for an exchange. If there is none, returns NULL for an
 * outbound exchange, and evicts a random exchange for an inbound one. Unknown
 * sources evict only unknown sources, and known ones only known ones.
 */
static struct handle *
handles_claim_slot(struct handles *handles, const struct handle *wanted)
{
	size_t first, end;
	struct handle *victim;

	if (wanted->outbound) {
		first = HANDLES_INBOUND_MAX;
		end = HANDLES_MAX;
	} else if (wanted->unknown_src) {
		first = 0;
		end = HANDLES_UNKNOWN_MAX;
	} else {
		first = HANDLES_UNKNOWN_MAX;
		end = HANDLES_INBOUND_MAX;
	}
	for (size_t i = first; i < end; i++)
		if (handle_at(handles, i)->id == 0)
			return handle_at(handles, i);
	if (wanted->outbound)
		return NULL;
	victim = handle_at(
	    handles, first + randombytes_uniform((uint32_t)(end - first)));
	handle_wipe(handles, victim);
	return victim;
}

void *
handles_start(struct handles *handles, const struct kx_remote *remote,
    bool charge, uint64_t now, enum penalty_verdict *refused)
{
	struct handle wanted = {.addr = remote->addr,
	    .outbound = remote->outbound,
	    .unknown_src = penalty_is_unknown_src(&handles->penalty,
		remote->addr, remote->outbound, remote->known, now),
	    .started = now};
	enum penalty_verdict verdict = PENALTY_NONE;
	struct handle *slot;

	wanted.source = wanted.unknown_src && !wanted.outbound
	    ? ipaddr_limit_key(wanted.addr)
	    : wanted.addr;
	handles_expire(handles, now);
	*refused = PENALTY_ALL;
	if (!penalty_take_start(&handles->penalty, wanted.unknown_src, now))
		return NULL;
	if (!wanted.outbound &&
	    handles_unfinished(handles, wanted.source) >= HANDLES_SOURCE_MAX)
		return NULL;
	if (charge)
		verdict = handles_charge(handles, &wanted, now);
	if (verdict != PENALTY_NONE) {
		*refused = verdict;
		return NULL;
	}
	if ((slot = handles_claim_slot(handles, &wanted)) == NULL)
		return NULL;
	do
		wanted.id = randombytes_random();
	while (wanted.id == 0 || handle_by_id(handles, wanted.id) != NULL);
	*slot = wanted;
	return slot;
}

void *
handles_find(struct handles *handles, uint32_t id, uint64_t now)
{
	handles_expire(handles, now);
	return handle_by_id(handles, id);
}

enum penalty_verdict
handles_charge(struct handles *handles, struct handle *handle, uint64_t now)
{
	enum penalty_verdict verdict = penalty_charge(&handles->penalty,
	    handle->source, handle->outbound, handle->unknown_src, now);

	handle->charged = verdict == PENALTY_NONE;
	return verdict;
}

void
handles_end(struct handles *handles, struct handle *handle, bool succeeded,
    uint64_t now)
{
	if (succeeded && handle->charged)
		penalty_refund(&handles->penalty, handle->source, handle->addr,
		    handle->outbound, now);
	handle_wipe(handles, handle);
}

void
handles_cancel(struct handles *handles, uint32_t id)
{
	struct handle *handle = handle_by_id(handles, id);

	if (handle != NULL)
		handle_wipe(handles, handle);
}
