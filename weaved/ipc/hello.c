#include <string.h>

#include "common/addr.h"
#include "weaved/ipc/hello.h"

#define MAGIC_LEN 2
#define ROLE_AT MAGIC_LEN
#define NONCE_AT (ROLE_AT + 1)
#define NAME_AT (NONCE_AT + HELLO_NONCE_LEN)
#define FLAGS_AT (NAME_AT + PEER_ID_LEN)
#define FLAGS_LEN 4

static const uint8_t magic[MAGIC_LEN] = {'W', '3'};

_Static_assert(FLAGS_AT + FLAGS_LEN == HELLO_LEN, "layout of HELLO");

void
hello_put(uint8_t out[HELLO_LEN], enum hello_role role, uint64_t peer_id,
    const uint8_t nonce[HELLO_NONCE_LEN])
{
	memcpy(out, magic, MAGIC_LEN);
	out[ROLE_AT] = (uint8_t)role;
	memcpy(out + NONCE_AT, nonce, HELLO_NONCE_LEN);
	peer_id_put(peer_id, out + NAME_AT);
	memset(out + FLAGS_AT, 0, FLAGS_LEN);
}

void
hello_offer(uint8_t hello[HELLO_LEN], uint32_t flag)
{
	for (size_t i = FLAGS_LEN; i > 0; i--, flag >>= 8)
		hello[FLAGS_AT + i - 1] |= (uint8_t)flag;
}

static uint32_t
flags_get(const uint8_t *hello)
{
	uint32_t flags = 0;

	for (size_t i = 0; i < FLAGS_LEN; i++)
		flags = flags << 8 | hello[FLAGS_AT + i];
	return flags;
}

uint32_t
hello_agreed(const uint8_t *initiator, const uint8_t *responder)
{
	return flags_get(initiator) & flags_get(responder);
}

bool
hello_looks_like(const uint8_t *body, size_t len)
{
	return len >= HELLO_LEN && len <= HELLO_MAX &&
	    memcmp(body, magic, MAGIC_LEN) == 0;
}

const uint8_t *
hello_nonce(const uint8_t *body)
{
	return body + NONCE_AT;
}

const uint8_t *
hello_key(const uint8_t *body, size_t len)
{
	return len >= HELLO_LEN + HELLO_KEY_LEN && (flags_get(body) & HELLO_KEY)
	    ? body + HELLO_LEN
	    : NULL;
}

bool
hello_get(const uint8_t *body, size_t len, struct hello *hello)
{
	if (!hello_looks_like(body, len) || body[ROLE_AT] > HELLO_RESPONDER)
		return false;
	hello->role = body[ROLE_AT];
	hello->peer_id = peer_id_get(body + NAME_AT);
	return true;
}
