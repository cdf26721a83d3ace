/*
 * stretch_passwords() fills the two slots. For each password, key_for_slot()
 * reuses a key if it can: from the previous slots, from the key file, or from
 * stretch_ahead(). run_slice() computes the other keys between events, and then
 * take_results() puts both slots into use.
 */
#include <string.h>

#include <sodium.h>

#include "common/log.h"
#include "weaved/parent/keys/stretch.h"
#include "weaved/parent/password/kdf.h"
#include "weaved/parent/password/keyfile.h"
#include "weaved/parent/resources/context.h"
#include "weaved/privsep/child.h"

#define SALT_MAX 128

/*
 * The key stretched from a password, or an intermediate result while the key is
 * still being computed. "serial" is 0 if there is no password.
 */
struct stretched {
	uint32_t serial;
	struct keyfile_entry key;
};

static struct {
	struct stretched stretched[PASSWORD_SLOTS];
	/* a key had to be computed, so log when all are ready */
	bool worked;
	void (*done)(void); /* called when the new passwords are in use */
	struct event *slice;
	struct keyfile *file;
} stretcher;

/* What stretch_ahead() has computed, and from what. */
static struct {
	struct kdf *kdf;
	struct password *password;
	struct settings set;
} ahead;

static void stretched_free(struct stretched *);
static struct kdf *next_unfinished(void);
static void take_results(void);
static void run_slice(evutil_socket_t, short, void *);

void
stretch_free(void)
{
	if (stretcher.slice != NULL)
		event_free(stretcher.slice);
	for (size_t i = 0; i < PASSWORD_SLOTS; i++)
		stretched_free(&stretcher.stretched[i]);
	keyfile_free(stretcher.file);
	memset(&stretcher, 0, sizeof(stretcher));
}

void
stretch_keep(const char *control_socket, const uint8_t *secret)
{
	stretcher.file = keyfile_new(control_socket, secret);
}

void
stretch_forget(void)
{
	keyfile_remove(stretcher.file);
	keyfile_free(stretcher.file);
	stretcher.file = NULL;
}

static struct kdf_input
input_of(
    const struct password *password, const char *mesh, uint8_t salt[SALT_MAX])
{
	return (struct kdf_input){.password = (const uint8_t *)password->bytes,
	    .password_len = password->len,
	    .salt = salt,
	    .salt_len = kx3_salt(mesh, salt, SALT_MAX),
	    .rounds = KDF_ROUNDS,
	    .len = KX3_PRS_LEN};
}

static void
forget_ahead(void)
{
	kdf_free(ahead.kdf);
	password_free(ahead.password);
	ahead.kdf = NULL;
	ahead.password = NULL;
}

void
stretch_ahead(const struct password *password, const struct settings *set)
{
	uint8_t salt[SALT_MAX];
	const struct kdf_input input = input_of(password, set->mesh, salt);

	if (ahead.kdf != NULL)
		return;
	ahead.set = *set;
	if ((ahead.password = password_copy(password)) == NULL ||
	    (ahead.kdf = kdf_new(&input)) == NULL)
		fatalx("no memory for the password");
	while (!kdf_run(ahead.kdf, UINT32_MAX))
		;
}

/*
 * If the array "before" has an entry for this password, returns that entry, so
 * that the password need not be stretched again. Otherwise begins to stretch
 * the password.
 */
static struct stretched
key_for_slot(const struct password_slot *slot, const struct stretched *before)
{
	struct stretched stretched = {.serial = slot->serial};
	const char *mesh = parent.conf->set.mesh;
	struct kdf_input input;
	uint8_t salt[SALT_MAX];

	if (slot->password == NULL)
		return stretched;
	for (size_t i = 0; i < PASSWORD_SLOTS; i++)
		if (before[i].serial == slot->serial)
			return before[i];
	input = input_of(slot->password, mesh, salt);
	if ((stretched.key.kdf = kdf_new(&input)) == NULL ||
	    !keyfile_load(stretcher.file, &input, &stretched.key))
		fatalx("no memory for the password");
	if (ahead.kdf != NULL && strcmp(ahead.set.mesh, mesh) == 0 &&
	    password_equal(ahead.password, slot->password))
		kdf_set_result(stretched.key.kdf, kdf_result(ahead.kdf));
	return stretched;
}

static void
stretched_free(struct stretched *stretched)
{
	kdf_free(stretched->key.kdf);
	kdf_free(stretched->key.box);
}

void
stretch_passwords(
    const struct password_slot slots[PASSWORD_SLOTS], void (*done)(void))
{
	struct stretched before[PASSWORD_SLOTS];

	memcpy(before, stretcher.stretched, sizeof(before));
	for (size_t i = 0; i < PASSWORD_SLOTS; i++)
		stretcher.stretched[i] = key_for_slot(&slots[i], before);
	forget_ahead();
	/* Free the keys that no slot has taken over. */
	for (size_t i = 0; i < PASSWORD_SLOTS; i++)
		if (before[i].key.kdf != stretcher.stretched[0].key.kdf &&
		    before[i].key.kdf != stretcher.stretched[1].key.kdf)
			stretched_free(&before[i]);
	stretcher.done = done;
	if (parent.base == NULL) {
		struct kdf *kdf;

		/* At the start there is no event loop, so finish right here. */
		while ((kdf = next_unfinished()) != NULL)
			kdf_run(kdf, UINT32_MAX);
		take_results();
		return;
	}
	if (stretcher.slice == NULL)
		stretcher.slice = timer_new(parent.base, run_slice, NULL);
	event_after(stretcher.slice, 0);
}

/* Returns the first key that is not complete yet, or NULL. */
static struct kdf *
next_unfinished(void)
{
	for (size_t i = 0; i < PASSWORD_SLOTS; i++) {
		struct kdf *kdf = stretcher.stretched[i].key.kdf;

		if (kdf != NULL && kdf_result(kdf) == NULL)
			return kdf;
	}
	return NULL;
}

/* Saves the finished keys, and gives them to the key exchange. */
static void
take_results(void)
{
	struct keyfile_entry keys[PASSWORD_SLOTS];
	const uint8_t *prs[PASSWORD_SLOTS];

	for (size_t i = 0; i < PASSWORD_SLOTS; i++) {
		keys[i] = stretcher.stretched[i].key;
		prs[i] = keys[i].kdf == NULL ? NULL : kdf_result(keys[i].kdf);
	}
	keyfile_save(stretcher.file, keys);
	kx3_set_slots(parent.kx3, prs[0], prs[1]);
	kx3_set_serials(parent.kx3, stretcher.stretched[0].serial,
	    stretcher.stretched[1].serial);
	stretcher.done();
}

static void
run_slice(evutil_socket_t fd, short what, void *arg)
{
	struct kdf *kdf = next_unfinished();

	if (kdf != NULL) {
		kdf_run(kdf, KDF_SLICE);
		stretcher.worked = true;
		event_after(stretcher.slice, 0);
		return;
	}
	if (stretcher.worked)
		log_info("the key made from the password is ready; new "
			 "connections use that key");
	stretcher.worked = false;
	take_results();
}
