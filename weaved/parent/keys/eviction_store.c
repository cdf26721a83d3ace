/* The stored evictions; see eviction_store.h. */
#include <sys/endian.h>

#include <string.h>

#include "common/log.h"
#include "weaved/parent/keys/eviction_message.h"
#include "weaved/parent/keys/eviction_store.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/state/keep.h"

/* The texts of EVICT, the latest first. Their file has the same form. */
static struct kept {
	uint8_t len[2]; /* big-endian; 0 if the entry is free */
	uint8_t text[SESSION_PAYLOAD_MAX];
} kept[EVICTIONS_KEPT];

static struct session_body
stored_eviction(size_t index)
{
	struct session_body body = {
	    .kind = ROTATE_MESH_EVICT, .len = be16dec(kept[index].len)};

	memcpy(body.payload, kept[index].text, sizeof(body.payload));
	return body;
}

/* Reads the validly signed entries into kept; returns their number. */
static size_t
read_evictions(FILE *file)
{
	size_t n = 0;

	for (size_t i = 0; i < EVICTIONS_KEPT; i++) {
		struct session_body body;

		if (fread(&kept[n], sizeof(struct kept), 1, file) != 1)
			break;
		body = stored_eviction(n);
		if (eviction_is_signed(&body))
			n++;
		else if (body.len != 0)
			log_warn(
			    "ignored a damaged one of the saved evictions");
	}
	return n;
}

void
eviction_store_load(void)
{
	FILE *file = state_fopen(parent.state, STATE_FILE_EVICTIONS);
	size_t n = 0;

	if (file != NULL) {
		n = read_evictions(file);
		fclose(file);
	}
	memset(kept + n, 0, (EVICTIONS_KEPT - n) * sizeof(struct kept));
}

bool
eviction_store_has(const struct session_body *body)
{
	for (size_t i = 0; i < EVICTIONS_KEPT; i++)
		if (be16dec(kept[i].len) == body->len &&
		    memcmp(kept[i].text, body->payload, body->len) == 0)
			return true;
	return false;
}

void
eviction_store_add(const struct session_body *body)
{
	if (eviction_store_has(body))
		return;
	memmove(kept + 1, kept, (EVICTIONS_KEPT - 1) * sizeof(*kept));
	be16enc(kept->len, body->len);
	memcpy(kept->text, body->payload, sizeof(kept->text));
	state_keep(parent.state, STATE_FILE_EVICTIONS, kept, sizeof(kept));
}

void
eviction_store_send(struct session *session)
{
	for (size_t i = EVICTIONS_SENT; i-- > 0;) {
		const struct session_body body = stored_eviction(i);

		if (body.len != 0)
			eviction_send(session, &body,
			    stolen_in_force() ? EVICT_PASSED : EVICT_OVER);
	}
}
