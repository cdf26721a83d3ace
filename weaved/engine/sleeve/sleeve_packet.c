/*
 * Builds, encrypts, decrypts and parses datagrams; see sleeve_packet.h.
 *
 * Index packet->count stands for the datagram that is being filled. After
 * sleeve_packet_defer(), only the first head[] bytes of its text are in the
 * packet, and rest[] points to the others. Encryption reads them from there.
 */
#include "weaved/engine/sleeve/sleeve_packet.h"

#include <sys/endian.h>

#include <endian.h>
#include <string.h>

#include "weaved/engine/cipher/cipher_attribute.h"

#define SEQ_LEN 8
#define AT_FRAME_LEN (2 * PEER_ID_LEN) /* offset in the header of a frame */

_Static_assert(SLEEVE_SEALED_HEADER == PEER_ID_LEN + SEQ_LEN + CIPHER_TAG_LEN,
    "header of an encrypted packet");

/* Returns the text of the datagram that is being filled. */
static struct cipher_packet
packet_text(const struct packet *packet)
{
	size_t start = packet->ended_len + SLEEVE_SEALED_HEADER;

	return (struct cipher_packet){.text = packet->data + start,
	    .len = packet->len - start,
	    .rest = packet->rest[packet->count],
	    .head = packet->head[packet->count]};
}

uint8_t *
sleeve_packet_add(
    struct packet *packet, uint64_t first, uint64_t last, size_t len)
{
	uint8_t *p;

	if (len > UINT16_MAX)
		return NULL;
	/* Only the last frame can be deferred, so copy the previous one in. */
	if (packet->rest[packet->count] != NULL) {
		struct cipher_packet text = packet_text(packet);

		cipher_gather(&text);
		packet->rest[packet->count] = NULL;
	}
	p = packet_append(packet, SLEEVE_FRAME_HEADER + len);
	if (p == NULL)
		return NULL;
	peer_id_put(first, p);
	peer_id_put(last, p + PEER_ID_LEN);
	be16enc(p + AT_FRAME_LEN, (uint16_t)len);
	return p + SLEEVE_FRAME_HEADER;
}

bool
sleeve_packet_begin(struct packet *packet, bool sealed)
{
	if (packet->count == PACKET_DATAGRAMS)
		return false;
	packet->rest[packet->count] = NULL;
	return packet_append(packet,
		   sealed ? SLEEVE_SEALED_HEADER : SLEEVE_PLAIN_HEADER) != NULL;
}

void
sleeve_packet_defer(struct packet *packet, const uint8_t *payload, size_t len)
{
	packet->head[packet->count] = (uint16_t)(packet_text(packet).len - len);
	packet->rest[packet->count] = payload;
}

void
sleeve_packet_plain(struct packet *packet, uint64_t peer_id)
{
	uint8_t *p = packet->data;

	for (unsigned i = 0; i < packet->count; p += packet->lens[i++])
		peer_id_put(peer_id, p);
}

void
sleeve_packet_seal(struct packet *packet, uint64_t peer_id,
    const struct cipher_key *key, uint64_t seqdf)
{
	struct cipher_packet batch[PACKET_DATAGRAMS] UNINITIALIZED;
	uint8_t *p = packet->data, *seq;
	uint64_t field;

	for (unsigned i = 0; i < packet->count; p += packet->lens[i++]) {
		seq = p + PEER_ID_LEN;
		peer_id_put(peer_id, p);
		field = htobe64(seqdf);
		memcpy(seq, &field, SEQ_LEN);
		batch[i] = (struct cipher_packet){.seqdf = seqdf++,
		    .tag = seq + SEQ_LEN,
		    .text = p + SLEEVE_SEALED_HEADER,
		    .len = packet->lens[i] - (size_t)SLEEVE_SEALED_HEADER,
		    .rest = packet->rest[i],
		    .head = packet->head[i]};
	}
	cipher_seal_batch(key, batch, packet->count);
}

static uint8_t *
datagram_pull(struct sleeve_datagram *datagram, size_t len)
{
	uint8_t *start = datagram->data;

	if (datagram->len < len)
		return NULL;
	datagram->data += len;
	datagram->len -= len;
	return start;
}

bool
sleeve_datagram_pull_name(struct sleeve_datagram *datagram, uint64_t *peer_id)
{
	const uint8_t *p = datagram_pull(datagram, PEER_ID_LEN);

	if (p == NULL)
		return false;
	*peer_id = peer_id_get(p);
	datagram->size = datagram->len + PEER_ID_LEN;
	return true;
}

void
sleeve_datagrams_open(const struct cipher_key *key,
    struct sleeve_datagram *datagrams, size_t count)
{
	struct cipher_packet batch[PACKET_DATAGRAMS] UNINITIALIZED;
	size_t n = 0;
	uint64_t field;
	uint8_t *seq;

	for (size_t i = 0; i < count; i++) {
		struct sleeve_datagram *datagram = &datagrams[i];

		seq = datagram_pull(datagram, SEQ_LEN + CIPHER_TAG_LEN);
		datagram->ok = seq != NULL;
		if (seq == NULL)
			continue;
		memcpy(&field, seq, SEQ_LEN);
		datagram->seqdf = be64toh(field);
		batch[n++] = (struct cipher_packet){.seqdf = datagram->seqdf,
		    .tag = seq + SEQ_LEN,
		    .text = datagram->data,
		    .len = datagram->len};
	}
	cipher_open_batch(key, batch, n);
	/* The batch has only the datagrams that were long enough. */
	n = 0;
	for (size_t i = 0; i < count; i++) {
		if (datagrams[i].ok)
			datagrams[i].ok = batch[n++].ok;
	}
}

int
sleeve_datagram_next(
    struct sleeve_datagram *datagram, struct sleeve_frame *frame)
{
	const uint8_t *p;

	if (datagram->len == 0)
		return 0;
	p = datagram_pull(datagram, SLEEVE_FRAME_HEADER);
	if (p == NULL)
		return -1;
	frame->first = peer_id_get(p);
	frame->last = peer_id_get(p + PEER_ID_LEN);
	frame->len = be16dec(p + AT_FRAME_LEN);
	frame->data = datagram_pull(datagram, frame->len);
	return frame->data == NULL ? -1 : 1;
}
