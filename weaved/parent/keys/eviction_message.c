/* The signed message EVICT; see eviction_message.h. */
#include <sodium.h>
#include <string.h>

#include "weaved/parent/keys/eviction_message.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/trust/session_send.h"

_Static_assert(
    EVICT_NAMES + CTL_EVICT_MAX * PEER_ID_LEN <= SESSION_PAYLOAD_MAX &&
	EVICT_NAMES - EVICT_MARKS == sizeof(struct marks),
    "the text of EVICT");

const uint8_t *
eviction_signer(const struct session_body *body)
{
	return body->payload;
}

const struct marks *
eviction_marks(const struct session_body *body)
{
	return (const void *)(body->payload + EVICT_MARKS);
}

void
eviction_hash(const struct session_body *body, uint8_t hash[KX3_KEY_LEN])
{
	static const uint8_t label[] = "weaved/3 eviction";

	crypto_generichash(hash, KX3_KEY_LEN, body->payload + EVICT_MARKS,
	    body->len - EVICT_MARKS, label, sizeof(label) - 1);
}

bool
eviction_is_signed(const struct session_body *body)
{
	uint8_t hash[KX3_KEY_LEN];

	if (body->len < EVICT_NAMES || body->len > sizeof(body->payload) ||
	    (body->len - EVICT_NAMES) % PEER_ID_LEN != 0)
		return false;
	eviction_hash(body, hash);
	return crypto_sign_verify_detached(body->payload + EVICT_SIGNATURE,
		   hash, sizeof(hash), eviction_signer(body)) == 0;
}

void
eviction_make(const struct ctl_evict *request, struct session_body *body)
{
	uint8_t *text = body->payload;
	uint8_t hash[KX3_KEY_LEN];

	*body = (struct session_body){
	    .kind = ROTATE_MESH_EVICT, .len = EVICT_NAMES};
	memcpy(text, kx3_host_key(parent.kx3), KX3_KEY_LEN);
	for (size_t i = 0; i < KX3_SLOTS_MAX; i++)
		kx3_mark(parent.kx3, i, text + EVICT_MARKS + i * KX3_MARK_LEN);
	for (size_t i = 0; i < request->count; i++) {
		peer_id_put(request->peer_ids[i], text + body->len);
		body->len += PEER_ID_LEN;
	}
	eviction_hash(body, hash);
	kx3_sign(parent.kx3, hash, text + EVICT_SIGNATURE);
}

void
eviction_send(
    struct session *to, const struct session_body *body, enum evict_step step)
{
	struct session_body copy = *body;

	copy.step = (uint8_t)step;
	session_send(to, &copy);
}
