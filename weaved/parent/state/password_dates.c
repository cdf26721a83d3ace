/*
 * The file has the last few passwords, so that one which comes back after a
 * rollback keeps its date. It knows them by 16 bits of a salted hash, which
 * cannot confirm a guess. A collision makes a new password look old.
 */
#include <sodium.h>
#include <string.h>

#include "common/log.h"
#include "weaved/parent/state/password_dates.h"
#include "weaved/parent/state/disk.h"

static struct {
	struct state *state; /* NULL until the file is read */
	struct state_password_dates latest, saving;
} dates;

static bool
begin_save(struct disk_job *job)
{
	dates.saving = dates.latest;
	return true;
}

static int
write_dates(struct disk_job *job)
{
	return state_save_password_dates(dates.state, &dates.saving);
}

static void
save_done(struct disk_job *job, int error)
{
	if (error != 0)
		log_warn(
		    "cannot save the password's date: %s", strerror(error));
}

static uint16_t
fingerprint_of(const void *password, size_t len)
{
	uint8_t hash[crypto_generichash_BYTES_MIN];
	uint16_t fingerprint;

	crypto_generichash(hash, sizeof(hash), password, len, dates.latest.salt,
	    sizeof(dates.latest.salt));
	fingerprint = (uint16_t)(hash[0] << 8 | hash[1]);
	explicit_bzero(hash, sizeof(hash));
	return fingerprint;
}

struct state_password_date
password_dates_get(
    struct state *state, bool hardened, const void *password, size_t len)
{
	static struct disk_job job = {
	    DISK_RECORDS, begin_save, write_dates, save_done};
	struct state_password_date *list = dates.latest.lists[hardened];
	uint16_t fingerprint;

	if (dates.state == NULL &&
	    !state_load_password_dates(state, &dates.latest))
		randombytes_buf(dates.latest.salt, sizeof(dates.latest.salt));
	dates.state = state;
	fingerprint = fingerprint_of(password, len);
	for (size_t i = 0; i < STATE_PASSWORD_DATES_KEPT; i++)
		if (list[i].since != 0 && list[i].fingerprint == fingerprint)
			return list[i];
	memmove(
	    list + 1, list, (STATE_PASSWORD_DATES_KEPT - 1) * sizeof(*list));
	list[0] = (struct state_password_date){
	    (uint64_t)time(NULL), fingerprint, list[1].since == 0};
	disk_add(&job);
	return list[0];
}
