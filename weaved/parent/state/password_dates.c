/*
 * The file has the last few passwords, so that one which comes back after a
 * rollback keeps its date. It knows them by 16 bits of a salted hash, which
 * cannot confirm a guess. A collision makes a new password look old.
 *
 * A host without a hardware clock may date a password before NTP has set its
 * clock. So the dates of the present boot follow each step of the clock, also
 * one that was made while no daemon ran.
 */
#include <sys/param.h>

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "weaved/parent/state/password_dates.h"

#define STEP_SECONDS 10 /* smaller changes of the clock are ignored */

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

static void
load(struct state *state)
{
	FILE *file = fopen("/proc/sys/kernel/random/boot_id", "re");
	char id[sizeof(dates.boot_id)] = "";
	const bool has_id = file != NULL && fgets(id, sizeof(id), file) != NULL;

	if (file != NULL)
		fclose(file);
	if (!state_load_password_dates(state, &dates))
		randombytes_buf(dates.salt, sizeof(dates.salt));
	if (!has_id || memcmp(id, dates.boot_id, sizeof(id)) != 0)
		memset(dates.dated, 0, sizeof(dates.dated));
	memcpy(dates.boot_id, id, sizeof(id));
	is_loaded = true;
}

static void
follow_clock(struct state *state)
{
	const int64_t booted =
	    time(NULL) - (int64_t)(clock_ms(CLOCK_BOOTTIME) / 1000);
	const uint64_t step = (uint64_t)booted - (uint64_t)dates.booted;

	if (step < STEP_SECONDS || -step < STEP_SECONDS)
		return;
	dates.booted = booted;
	for (size_t kind = 0; kind < 2; kind++)
		for (size_t i = 0;
		    i < MIN(dates.dated[kind], STATE_PASSWORD_DATES_KEPT); i++)
			dates.lists[kind][i].since += step;
	if (dates.dated[0] > 0 || dates.dated[1] > 0)
		state_keep_password_dates(state, &dates);
}

struct state_password_date
password_dates_get(
    struct state *state, bool hardened, const void *password, size_t len)
{
	struct state_password_date *list = dates.lists[hardened];
	uint16_t fingerprint;

	if (!is_loaded)
		load(state);
	follow_clock(state);
	fingerprint = fingerprint_of(password, len);
	for (size_t i = 0; i < STATE_PASSWORD_DATES_KEPT; i++)
		if (list[i].since != 0 && list[i].fingerprint == fingerprint)
			return list[i];
	memmove(
	    list + 1, list, (STATE_PASSWORD_DATES_KEPT - 1) * sizeof(*list));
	list[0] = (struct state_password_date){
	    (uint64_t)time(NULL), fingerprint, list[1].since == 0};
	dates.dated[hardened]++;
	state_keep_password_dates(state, &dates);
	return list[0];
}
