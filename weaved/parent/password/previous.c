#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/log.h"
#include "weaved/parent/password/previous.h"

/*
 * Two passwords are saved: the last one in use, and the one before it. After a
 * restart with a new password, the daemon also accepts one of these two. It
 * prefers the older one, because some hosts may know no other. But if the older
 * one expires within PREV_PASSWORD_TTL_MIN ms, perhaps before all hosts have
 * restarted, the daemon chooses the newer one.
 */
#define PREV_PASSWORD_TTL_MIN 3600000
#define LABEL "weaved former password"

struct prev_password_file {
	struct memfile *file;
	uint8_t key[crypto_secretbox_KEYBYTES];
};

/*
 * The saved passwords as one text, which is encrypted as a whole. Its length is
 * always the same, however long the passwords are.
 */
struct text {
	struct {
		uint64_t ends;
		/* length of the password, or 0 if there is none */
		uint32_t len;
		uint32_t newline;
		char bytes[PASSWORD_MAX];
	} entries[PREV_PASSWORDS_MAX];
};

struct box {
	uint8_t nonce[crypto_secretbox_NONCEBYTES];
	uint8_t sealed[crypto_secretbox_MACBYTES + sizeof(struct text)];
};

struct prev_password_file *
prev_password_new(const char *control_socket,
    const uint8_t secret[MEMFILE_SECRET_LEN], bool hardened)
{
	const uint8_t label[] = LABEL;
	struct prev_password_file *previous = calloc(1, sizeof(*previous));

	if (previous == NULL)
		return NULL;
	previous->file =
	    memfile_new(control_socket, hardened ? ".hardened" : ".password");
	if (previous->file == NULL) {
		prev_password_free(previous);
		return NULL;
	}
	crypto_generichash(previous->key, sizeof(previous->key), label,
	    sizeof(label), secret, MEMFILE_SECRET_LEN);
	return previous;
}

void
prev_password_free(struct prev_password_file *previous)
{
	if (previous == NULL)
		return;
	memfile_free(previous->file);
	freezero(previous, sizeof(*previous));
}

static struct password *
entry_password(const struct text *text, size_t i)
{
	size_t len = text->entries[i].len;
	struct password *password;

	if (len == 0 || len > PASSWORD_MAX ||
	    (password = password_new()) == NULL)
		return NULL;
	password->len = len;
	password->newline = text->entries[i].newline != 0;
	memcpy(password->bytes, text->entries[i].bytes, len);
	return password;
}

void
prev_password_load(const struct prev_password_file *previous,
    struct prev_password_entry entries[PREV_PASSWORDS_MAX])
{
	struct text *text;
	struct box box;

	memset(entries, 0, PREV_PASSWORDS_MAX * sizeof(*entries));
	if (previous == NULL ||
	    memfile_read(previous->file, &box, sizeof(box)) != sizeof(box) ||
	    (text = sodium_malloc(sizeof(*text))) == NULL)
		return;
	if (crypto_secretbox_open_easy((uint8_t *)text, box.sealed,
		sizeof(box.sealed), box.nonce, previous->key) == 0)
		for (size_t i = 0; i < PREV_PASSWORDS_MAX; i++)
			entries[i] = (struct prev_password_entry){
			    entry_password(text, i), text->entries[i].ends};
	sodium_free(text);
}

void
prev_password_save(const struct prev_password_file *previous,
    const struct prev_password_entry entries[PREV_PASSWORDS_MAX])
{
	struct text *text;
	struct box box;
	bool any = false;

	if (previous == NULL || (text = sodium_malloc(sizeof(*text))) == NULL)
		return;
	sodium_memzero(text, sizeof(*text));
	for (size_t i = 0; i < PREV_PASSWORDS_MAX; i++) {
		const struct password *password = entries[i].password;

		if (password == NULL)
			continue;
		any = true;
		text->entries[i].ends = entries[i].ends;
		text->entries[i].len = (uint32_t)password->len;
		text->entries[i].newline = password->newline;
		memcpy(text->entries[i].bytes, password->bytes, password->len);
	}
	randombytes_buf(box.nonce, sizeof(box.nonce));
	crypto_secretbox_easy(box.sealed, (const uint8_t *)text, sizeof(*text),
	    box.nonce, previous->key);
	sodium_free(text);
	if (!any)
		prev_password_remove(previous);
	else if (!memfile_write(previous->file, &box, sizeof(box))) {
		log_warn_errno("cannot write %s", memfile_path(previous->file));
		prev_password_remove(previous);
	}
}

const char *
prev_password_path(const struct prev_password_file *previous)
{
	return previous == NULL ? "" : memfile_path(previous->file);
}

void
prev_password_remove(const struct prev_password_file *previous)
{
	if (previous != NULL)
		memfile_remove(previous->file);
}

uint64_t
prev_password_uptime(void)
{
	struct timespec ts;

	clock_gettime(CLOCK_BOOTTIME, &ts);
	return (uint64_t)ts.tv_sec * 1000 + (uint64_t)ts.tv_nsec / 1000000;
}

/*
 * Returns true if "entry" should replace "best", the choice so far or NULL.
 * Prefers the older of the two saved passwords. Perhaps some hosts never got
 * the newer one, because it was soon replaced. They know only the older one,
 * and all other hosts still accept it, too.
 */
static bool
is_better(const struct prev_password_entry *entry,
    const struct prev_password_entry *best, uint64_t now)
{
	/*
	 * An entry without an end was in use. It is the newer one, and comes
	 * first in the file.
	 */
	if (entry->ends == 0)
		return best == NULL;
	return entry->ends > now &&
	    (best == NULL || entry->ends - now > PREV_PASSWORD_TTL_MIN);
}

const struct password *
prev_password_choose(
    const struct prev_password_entry entries[PREV_PASSWORDS_MAX],
    const struct password *first, uint64_t now, uint64_t *ends, bool *known)
{
	const struct prev_password_entry *best = NULL;

	*known = false;
	for (size_t i = 0; i < PREV_PASSWORDS_MAX; i++) {
		if (entries[i].password == NULL)
			continue;
		if (password_equal(entries[i].password, first))
			*known = true;
		else if (is_better(&entries[i], best, now))
			best = &entries[i];
	}
	if (best == NULL)
		return NULL;
	*ends = best->ends != 0 ? best->ends : now + PREV_PASSWORD_TTL_MAX;
	return best->password;
}
