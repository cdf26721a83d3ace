/*
 * Reads the input up to its first NUL as the file "hosts". The rest is an EVICT
 * from a pinned peer; its first byte says how much of it is made valid. What
 * the parent then saves must read back as the same table.
 */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/fuzz/parent.h"
#include "weaved/parent/keys/eviction.h"
#include "weaved/parent/keys/eviction_message.h"
#include "weaved/parent/trust/admission.h"
#include "weaved/parent/trust/hosts_file.h"
#include "weaved/parent/trust/hosts_save.h"
#include "weaved/parent/trust/hosts_table.h"
#include "weaved/parent/trust/known_hosts.h"
#include "weaved/parent/trust/stolen.h"

#define PEER UINT64_C(0x0a0000000002)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint8_t key[KX3_KEY_LEN], secret[crypto_sign_SECRETKEYBYTES];

static void
evict(const uint8_t *data, size_t size)
{
	struct session from = {.peer = PEER};
	struct session_body body = {
	    .kind = ROTATE_MESH_EVICT, .step = data[0] >> 4};
	uint8_t hash[KX3_KEY_LEN];

	body.len =
	    (uint16_t)(size - 1 < SESSION_PAYLOAD_MAX ? size - 1
						      : SESSION_PAYLOAD_MAX);
	memcpy(body.payload, data + 1, body.len);
	parent.conf->set.strict_keys = data[0] & 8;
	memcpy(from.key, key, sizeof(key));
	admission_check(&from, "peer");
	if (data[0] & 1)
		memcpy(body.payload, key, sizeof(key));
	if (data[0] & 2)
		kx3_mark(parent.kx3, 0, body.payload + EVICT_MARKS);
	if ((data[0] & 4) && body.len >= EVICT_NAMES) {
		eviction_hash(&body, hash);
		crypto_sign_detached(body.payload + EVICT_SIGNATURE, NULL, hash,
		    sizeof(hash), secret);
	} else if (!stolen_in_force()) {
		eviction_receive(&from, &body);
		if (stolen_in_force())
			abort();
	}
	eviction_receive(&from, &body);
}

/* Returns a digest of the table that does not depend on the slots. */
static uint64_t
digest(void)
{
	uint64_t sum = stolen_in_force();

	for (size_t i = 0; i < CTL_HOSTS_MAX; i++) {
		const struct ctl_host *host = hosts_table_at(i);

		sum += host->peer_id *
			(1 + host->key[0] + strlen(host->nickname)) +
		    (uint64_t)host->since;
	}
	return sum;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	size_t len = strnlen((const char *)data, size);
	FILE *file =
	    len == 0 ? NULL : fmemopen((void *)(uintptr_t)data, len, "r");
	uint64_t before;

	if (parent.conf == NULL) {
		start_parent();
		crypto_sign_seed_keypair(
		    key, secret, (const uint8_t[KX3_KEY_LEN]){1});
	}
	hosts_file_read(file);
	if (file != NULL)
		fclose(file);
	if (size - len < 2)
		return 0;
	evict(data + len + 1, size - len - 1);
	/* A random name makes sure that there is something to save. */
	known_hosts_evict(PEER + 1 + randombytes_random(), true);
	before = digest();
	hosts_save();
	if ((file = state_fopen(parent.state, STATE_FILE_HOSTS)) == NULL)
		abort();
	hosts_file_read(file);
	fclose(file);
	if (digest() != before)
		abort();
	return 0;
}
