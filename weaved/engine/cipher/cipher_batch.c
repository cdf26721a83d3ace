/*
 * Distributes the blocks of a batch over vector slots. Block 0 of a packet's
 * key stream gives the key of Poly1305 and the stream for the first 32 bytes of
 * text. Block i > 0 gives the stream for the 64 bytes from 64 * i - 32 on.
 *
 * A slot is one element of the CPU's vectors, and computes one block of any
 * packet (cipher_code.h). A batch is handled in groups of up to GROUP packets,
 * with these steps:
 *
 *   group_add_first()  puts block 0 of all packets into slots
 *   group_add_rest()   puts the other blocks of one packet into slots
 *   group_flush()      computes the blocks that still wait in slots
 *   group_xor_first()  applies the second half of block 0 to one packet
 *   group_auth()       computes the tags of the encrypted texts
 *
 * group_seal() encrypts first. group_open() checks the tags first, and decrypts
 * only the authentic packets.
 */
#include <sodium.h>
#include <string.h>

#include "weaved/engine/cipher/cipher_attribute.h"
#include "weaved/engine/cipher/cipher_code.h"

/* maximum number of packets in a struct group; the struct is on the stack */
#define GROUP 64
/* length of the Poly1305 key at the start of the key stream, bytes */
#define AUTH_KEY_LEN 32
#define STACK_USED 8192 /* maximum stack used to handle a group, bytes */

_Static_assert(AUTH_KEY_LEN == crypto_onetimeauth_KEYBYTES, "key of Poly1305");
_Static_assert(
    CIPHER_TAG_LEN == crypto_onetimeauth_BYTES, "result of Poly1305");

struct group {
	const struct cipher_code *code;
	const struct cipher_key *key;
	struct cipher_packet *packets;
	size_t n;
	size_t filled; /* number of slots in use */
	struct cipher_slots slots;
	struct cipher_auth auth[GROUP];
	/*
	 * block 0 of each packet; it starts as zeros, so that the XOR leaves
	 * the key stream itself
	 */
	uint8_t first[GROUP][CIPHER_BLOCK];
};

static void
group_start(struct group *group, struct cipher_packet *packets, size_t n)
{
	group->packets = packets;
	group->n = n;
	memset(group->first, 0, n * sizeof(group->first[0]));
}

static void
group_flush(struct group *group)
{
	struct cipher_slots *slots = &group->slots;

	if (group->filled == 0)
		return;
	for (size_t i = group->filled; i < group->code->slots; i++)
		slots->len[i] = 0;
	group->code->stream(group->key, slots);
	group->filled = 0;
}

/*
 * Fills the next slot, so that this block of the packet's key stream is XORed
 * into "text". That happens when all slots are full, or in group_flush().
 */
static void
group_add_block(struct group *group, const struct cipher_packet *packet,
    size_t block, uint8_t *text, size_t len)
{
	struct cipher_slots *slots = &group->slots;
	size_t i = group->filled++;

	/* Bytes 16 to 23 of the nonce are seqdf in network byte order. */
	slots->low[i] = __builtin_bswap32((uint32_t)(packet->seqdf >> 32));
	slots->high[i] = __builtin_bswap32((uint32_t)packet->seqdf);
	slots->block[i] = (uint32_t)block;
	slots->text[i] = text;
	slots->len[i] = len;
	if (group->filled == group->code->slots)
		group_flush(group);
}

static void
group_add_first(struct group *group)
{
	for (size_t i = 0; i < group->n; i++)
		group_add_block(group, &group->packets[i], 0, group->first[i],
		    CIPHER_BLOCK);
}

static void
group_add_rest(struct group *group, size_t i)
{
	const struct cipher_packet *packet = &group->packets[i];
	size_t at = CIPHER_BLOCK - AUTH_KEY_LEN;

	for (size_t block = 1; at < packet->len; block++) {
		size_t len = packet->len - at;

		if (len > CIPHER_BLOCK)
			len = CIPHER_BLOCK;
		group_add_block(group, packet, block, packet->text + at, len);
		at += len;
	}
}

static void
group_xor_first(struct group *group, size_t i)
{
	const uint8_t *stream = group->first[i] + AUTH_KEY_LEN;
	struct cipher_packet *packet = &group->packets[i];
	uint8_t head[CIPHER_BLOCK - AUTH_KEY_LEN];
	size_t len = packet->len < sizeof(head) ? packet->len : sizeof(head);

	memcpy(head, packet->text, len);
	for (size_t at = 0; at < sizeof(head); at++)
		head[at] ^= stream[at];
	memcpy(packet->text, head, len);
}

/*
 * Sets group->auth[i].tag for each packet. The vector code takes the longest
 * packets, while at least auth_min are left; libsodium takes the others.
 */
static void
group_auth(struct group *group)
{
	const struct cipher_code *code = group->code;
	struct cipher_auth *order[GROUP] UNINITIALIZED, *auth;
	size_t done = 0, at;

	/*
	 * Sort by length, the longest first, so that packets in neighbouring
	 * slots have similar lengths. An insertion sort is fast, because equal
	 * lengths come in runs.
	 */
	for (size_t i = 0; i < group->n; i++) {
		auth = &group->auth[i];
		auth->key = group->first[i];
		auth->text = group->packets[i].text;
		auth->len = group->packets[i].len;
		for (at = i; at > 0 && order[at - 1]->len < auth->len; at--)
			order[at] = order[at - 1];
		order[at] = auth;
	}
	while (code->auth_min > 0 && group->n - done >= code->auth_min) {
		size_t n = group->n - done;

		if (n > code->auth_slots)
			n = code->auth_slots;
		code->auth(order + done, n);
		done += n;
	}
	for (; done < group->n; done++)
		crypto_onetimeauth(order[done]->tag, order[done]->text,
		    order[done]->len, order[done]->key);
}

static void
group_seal(struct group *group)
{
	group_add_first(group);
	for (size_t i = 0; i < group->n; i++)
		group_add_rest(group, i);
	group_flush(group);
	for (size_t i = 0; i < group->n; i++)
		group_xor_first(group, i);
	group_auth(group);
	for (size_t i = 0; i < group->n; i++)
		memcpy(
		    group->packets[i].tag, group->auth[i].tag, CIPHER_TAG_LEN);
}

static void
group_open(struct group *group)
{
	struct cipher_packet *packet;

	group_add_first(group);
	group_flush(group);
	group_auth(group);
	for (size_t i = 0; i < group->n; i++) {
		packet = &group->packets[i];
		packet->ok =
		    crypto_verify_16(packet->tag, group->auth[i].tag) == 0;
		if (!packet->ok)
			continue;
		group_xor_first(group, i);
		group_add_rest(group, i);
	}
	group_flush(group);
}

/* Calls run() for each group of the batch, then wipes the key stream. */
static void
batch_run(struct group *group, struct cipher_packet *packets, size_t n,
    void (*run)(struct group *))
{
	size_t used = n < GROUP ? n : GROUP;

	group->filled = 0;
	for (; n > GROUP; n -= GROUP, packets += GROUP) {
		group_start(group, packets, GROUP);
		run(group);
	}
	group_start(group, packets, n);
	run(group);
	sodium_memzero(group->first, used * sizeof(group->first[0]));
	/* Wipe what the vector code left on the stack below this function. */
	sodium_stackzero(STACK_USED);
}

CLEARS_REGISTERS void
cipher_code_seal(const struct cipher_code *code, const struct cipher_key *key,
    struct cipher_packet *packets, size_t n)
{
	struct group group UNINITIALIZED;

	group.code = code;
	group.key = key;
	batch_run(&group, packets, n, group_seal);
}

CLEARS_REGISTERS void
cipher_code_open(const struct cipher_code *code, const struct cipher_key *key,
    struct cipher_packet *packets, size_t n)
{
	struct group group UNINITIALIZED;

	group.code = code;
	group.key = key;
	batch_run(&group, packets, n, group_open);
}
