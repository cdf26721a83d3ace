/*
 * The file has the last few passwords, so that one which comes back after a
 * rollback keeps its date. It knows them by 16 bits of a salted hash, which
 * cannot confirm a guess. A collision makes a new password look old.
 */
#include <sodium.h>
#include <string.h>

#include "weaved/parent/state/password_dates.h"

static struct state_password_dates dates;
static bool is_loaded;

static uint16_t
fingerprint_of(const void *password, size_t len)
{
	uint8_t hash[crypto_generichash_BYTES_MIN];
	uint16_t fingerprint;

	crypto_generichash(
	    hash, sizeof(hash), password, len, dates.salt, sizeof(dates.salt));
	fingerprint = (uint16_t)(hash[0] << 8 | hash[1]);
	explicit_bzero(hash, sizeof(hash));
	return fingerprint;
}

struct state_password_date
password_dates_get(
    struct state *state, bool hardened, const void *password, size_t len)
{
	struct state_password_date *list = dates.lists[hardened];
	uint16_t fingerprint;

	if (!is_loaded && !state_load_password_dates(state, &dates))
		randombytes_buf(dates.salt, sizeof(dates.salt));
	is_loaded = true;
	fingerprint = fingerprint_of(password, len);
	for (size_t i = 0; i < STATE_PASSWORD_DATES_KEPT; i++)
		if (list[i].since != 0 && list[i].fingerprint == fingerprint)
			return list[i];
	memmove(
	    list + 1, list, (STATE_PASSWORD_DATES_KEPT - 1) * sizeof(*list));
	list[0] = (struct state_password_date){
	    (uint64_t)time(NULL), fingerprint, list[1].since == 0};
	state_keep_password_dates(state, &dates);
	return list[0];
}
