/* Encodes and decodes IPAM's state file; store.h shows the format. */
#include <sodium.h>
#include <string.h>

#include "weaved/engine/gob/bytes.h"
#include "weaved/engine/ipam/store.h"

#define MAGIC "weaved ipam 1\n"
#define MAGIC_LEN (sizeof(MAGIC) - 1)
#define HASH_LEN crypto_generichash_BYTES
#define HEADER_LEN (MAGIC_LEN + HASH_LEN)
/* flag in the byte of the prefix length: the address must never be reclaimed */
#define KEPT 0x80
/* owner under which the addresses of space.fixed are stored */
#define FIXED_ID "weave/fixed/address"
#define PORTS_END "ports"
#define PORTS_END_LEN (sizeof(PORTS_END) - 1)
#define RELEASED_END "released"
#define RELEASED_END_LEN (sizeof(RELEASED_END) - 1)
#define RELEASED_LEN 13 /* bytes of one entry */
/* An entry's flags. The lowest two bits are not read; see store.h. */
#define RELEASED_HELD 0x04
#define RELEASED_ALONE 0x08

static void
put_address(
    struct gob_encoder *enc, uint32_t addr, uint8_t flags, const char *id)
{
	bytes_put_uint(enc, addr, 4);
	bytes_put_uint(enc, flags, 1);
	bytes_put_uint(enc, strlen(id), 1);
	gob_encode_raw(enc, id, strlen(id));
}

static void
put_owners(struct gob_encoder *enc, const struct store *store)
{
	const struct range_list *fixed = &store->space.fixed;
	size_t n = store->owners.n;

	for (size_t i = 0; i < fixed->n; i++)
		n += fixed->items[i].end - fixed->items[i].start;
	bytes_put_uint(enc, n, 4);
	for (struct owner *owner = owners_first(&store->owners, NULL);
	    owner != NULL; owner = owners_next(owner, NULL))
		put_address(enc, owner->addr,
		    owner->len | (owner->kept ? KEPT : 0), owner->id);
	for (size_t i = 0; i < fixed->n; i++)
		for (uint32_t addr = fixed->items[i].start;
		    addr < fixed->items[i].end; addr++)
			put_address(enc, addr, 32, FIXED_ID);
}

static void
put_released(struct gob_encoder *enc, const struct released *released)
{
	size_t n = 0;

	for (size_t i = 0; i < released->n; i++) {
		const struct released_address *entry = &released->list[i];

		if (!entry->by_docker)
			continue;
		bytes_put_uint(enc, entry->addr, 4);
		bytes_put_uint(enc, entry->owner, 8);
		bytes_put_uint(enc,
		    (entry->held ? RELEASED_HELD : 0) |
			(entry->alone ? RELEASED_ALONE : 0),
		    1);
		n++;
	}
	if (n == 0)
		return;
	bytes_put_uint(enc, n, 4);
	gob_encode_raw(enc, RELEASED_END, RELEASED_END_LEN);
}

uint8_t *
store_encode(const struct store *store, size_t *len)
{
	static const uint8_t zero_hash[HASH_LEN];
	struct gob_encoder enc, state;

	gob_encode_init(&enc, STORE_MAX);
	gob_encode_init(&state, STORE_MAX);
	ipam_state_encode(&state, &store->state);
	put_released(&state, &store->space.released);
	for (struct owner *owner = owners_first(&store->owners, NULL);
	    owner != NULL; owner = owners_next(owner, NULL))
		bytes_put_uint(&state, owner->port, 1);
	gob_encode_raw(&state, PORTS_END, PORTS_END_LEN);
	gob_encode_raw(&enc, MAGIC, MAGIC_LEN);
	gob_encode_raw(&enc, zero_hash, sizeof(zero_hash));
	bytes_put_uint(&enc, store->peer_id, 8);
	bytes_put_uint(&enc, store->range.start, 4);
	bytes_put_uint(&enc, store->range.end, 4);
	bytes_put_uint(&enc, store->uid, 8);
	bytes_put_uint(&enc, state.len, 4);
	gob_encode_raw(&enc, state.data, state.len);
	put_owners(&enc, store);
	if (enc.failed || state.failed)
		gob_encode_free(&enc);
	else
		crypto_generichash(enc.data + MAGIC_LEN, HASH_LEN,
		    enc.data + HEADER_LEN, enc.len - HEADER_LEN, NULL, 0);
	gob_encode_free(&state);
	*len = enc.len;
	return enc.data;
}

static const char *
read_owners(struct store *store, struct reading *in)
{
	uint64_t count = bytes_take_uint(in, 4);
	char id[OWNER_ID_MAX];

	for (; count > 0 && in->error == NULL; count--) {
		uint32_t addr = (uint32_t)bytes_take_uint(in, 4);
		uint8_t flags = (uint8_t)bytes_take_uint(in, 1);
		uint8_t prefix = flags & ~KEPT;
		size_t len = (size_t)bytes_take_uint(in, 1);
		const uint8_t *text = bytes_take(in, len);

		if (text == NULL || prefix > 32 || len >= sizeof(id))
			return "the file has a malformed address";
		memcpy(id, text, len);
		id[len] = '\0';
		if (strcmp(id, FIXED_ID) == 0) {
			space_mark_fixed(&store->space, addr);
			continue;
		}
		if (!owners_valid_id(id) ||
		    owners_find(&store->owners, id, addr) != NULL ||
		    !owners_add(&store->owners, id, addr, prefix))
			return "an address in the file has an invalid owner";
		owners_find(&store->owners, id, addr)->kept =
		    (flags & KEPT) != 0;
	}
	return NULL;
}

/* Reads the optional released addresses, with which these bytes end. */
static void
read_released(struct released *released, const uint8_t *state, size_t len)
{
	struct reading in;
	uint64_t n;

	if (len < 4 + RELEASED_END_LEN ||
	    memcmp(state + len - RELEASED_END_LEN, RELEASED_END,
		RELEASED_END_LEN) != 0)
		return;
	len -= 4 + RELEASED_END_LEN;
	in = (struct reading){.p = state + len, .end = state + len + 4};
	n = bytes_take_uint(&in, 4);
	if (n > RELEASED_DOCKER_MAX || n * RELEASED_LEN > len)
		return;
	for (in.p = state + len - n * RELEASED_LEN; n > 0; n--) {
		struct released_address entry = {.by_docker = true};
		uint64_t flags;

		entry.addr = (uint32_t)bytes_take_uint(&in, 4);
		entry.owner = bytes_take_uint(&in, 8);
		flags = bytes_take_uint(&in, 1);
		entry.held = (flags & RELEASED_HELD) != 0;
		entry.alone = (flags & RELEASED_ALONE) != 0;
		released_add(released, entry);
	}
}

/*
 * Reads the optional parts that follow the gossiped state, from the end. That
 * state ends with a zero, so it cannot be mistaken for the mark of such a part.
 */
static void
read_trailers(struct store *store, const uint8_t *state, size_t len)
{
	if (len < store->owners.n + PORTS_END_LEN ||
	    memcmp(state + len - PORTS_END_LEN, PORTS_END, PORTS_END_LEN) != 0)
		return;
	len -= PORTS_END_LEN + store->owners.n;
	read_released(&store->space.released, state, len);
	state += len;
	for (struct owner *owner = owners_first(&store->owners, NULL);
	    owner != NULL; owner = owners_next(owner, NULL), state++)
		owner->port =
		    *state < OWNER_PORTS ? *state : OWNER_PORT_UNKNOWN;
}

static const char *
read_body(struct store *store, struct reading *in)
{
	const uint8_t *state;
	const char *error;
	size_t len;

	store->peer_id = bytes_take_uint(in, 8);
	store->range.start = (uint32_t)bytes_take_uint(in, 4);
	store->range.end = (uint32_t)bytes_take_uint(in, 4);
	store->uid = bytes_take_uint(in, 8);
	len = (size_t)bytes_take_uint(in, 4);
	if ((state = bytes_take(in, len)) == NULL)
		return "the file is too short";
	if ((error = ipam_state_decode(&store->state, state, len)) != NULL ||
	    (error = read_owners(store, in)) != NULL)
		return error;
	read_trailers(store, state, len);
	if (store->state.has_ring && store->state.ring.nentries > 0 &&
	    (error = ring_check(&store->state.ring)) != NULL)
		return error;
	return in->error != NULL || in->p != in->end
	    ? "the file has a wrong length"
	    : NULL;
}

const char *
store_decode(struct store *store, const uint8_t *data, size_t len)
{
	struct reading in = {0};
	uint8_t hash[HASH_LEN];
	const char *error;

	if (len < HEADER_LEN || memcmp(data, MAGIC, MAGIC_LEN) != 0)
		return "the file has another format";
	in.p = data + HEADER_LEN;
	in.end = data + len;
	crypto_generichash(hash, sizeof(hash), in.p, len - HEADER_LEN, NULL, 0);
	if (memcmp(hash, data + MAGIC_LEN, HASH_LEN) != 0)
		return "its checksum is wrong";
	memset(store, 0, sizeof(*store));
	owners_init(&store->owners);
	if ((error = read_body(store, &in)) != NULL)
		store_free(store);
	return error;
}

void
store_free(struct store *store)
{
	ipam_state_free(&store->state);
	owners_free(&store->owners);
	space_free(&store->space);
}
