#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/log.h"
#include "weaved/parent/password/former.h"

/*
 * Two passwords are saved: the last one in use, and the one before it. After a
 * restart with a new password, the daemon also accepts one of these two. It
 * prefers the older one, because some hosts may know no other. But if the older
 * one expires within FORMER_LEAST ms, perhaps before all hosts have restarted,
 * the daemon chooses the newer one.
 */
#define FORMER_LEAST 3600000
#define LABEL "weaved former password"

struct former {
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
	} entries[FORMER_MAX];
};

struct box {
	uint8_t nonce[crypto_secretbox_NONCEBYTES];
	uint8_t sealed[crypto_secretbox_MACBYTES + sizeof(struct text)];
};

static struct password *take(const struct text *, size_t);
static bool is_better(
    const struct former_entry *, const struct former_entry *, uint64_t);

struct former *
former_new(const char *control_socket, const uint8_t secret[MEMFILE_SECRET_LEN],
    bool hardened)
{
	const uint8_t label[] = LABEL;
	struct former *former = calloc(1, sizeof(*former));

	if (former == NULL)
		return NULL;
	former->file =
	    memfile_new(control_socket, hardened ? ".hardened" : ".password");
	if (former->file == NULL) {
		former_free(former);
		return NULL;
	}
	crypto_generichash(former->key, sizeof(former->key), label,
	    sizeof(label), secret, MEMFILE_SECRET_LEN);
	return former;
}

void
former_free(struct former *former)
{
	if (former == NULL)
		return;
	memfile_free(former->file);
	freezero(former, sizeof(*former));
}

static struct password *
take(const struct text *text, size_t i)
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
former_load(
    const struct former *former, struct former_entry entries[FORMER_MAX])
{
	struct text *text;
	struct box box;

	memset(entries, 0, FORMER_MAX * sizeof(*entries));
	if (former == NULL ||
	    memfile_read(former->file, &box, sizeof(box)) != sizeof(box) ||
	    (text = sodium_malloc(sizeof(*text))) == NULL)
		return;
	if (crypto_secretbox_open_easy((uint8_t *)text, box.sealed,
		sizeof(box.sealed), box.nonce, former->key) == 0)
		for (size_t i = 0; i < FORMER_MAX; i++)
			entries[i] = (struct former_entry){
			    take(text, i), text->entries[i].ends};
	sodium_free(text);
}

void
former_save(
    const struct former *former, const struct former_entry entries[FORMER_MAX])
{
	struct text *text;
	struct box box;
	bool any = false;

	if (former == NULL || (text = sodium_malloc(sizeof(*text))) == NULL)
		return;
	sodium_memzero(text, sizeof(*text));
	for (size_t i = 0; i < FORMER_MAX; i++) {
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
	    box.nonce, former->key);
	sodium_free(text);
	if (!any)
		former_remove(former);
	else if (!memfile_write(former->file, &box, sizeof(box))) {
		log_warn_errno("cannot write %s", memfile_path(former->file));
		former_remove(former);
	}
}

const char *
former_path(const struct former *former)
{
	return former == NULL ? "" : memfile_path(former->file);
}

void
former_remove(const struct former *former)
{
	if (former != NULL)
		memfile_remove(former->file);
}

uint64_t
former_now(void)
{
	struct timespec ts;

	clock_gettime(CLOCK_BOOTTIME, &ts);
	return (uint64_t)ts.tv_sec * 1000 + (uint64_t)ts.tv_nsec / 1000000;
}

/*
 * Prefers the older of the two saved passwords. Perhaps some hosts never got
 * the newer one, because it was soon replaced. They know only the older one,
 * and all other hosts still accept it, too.
 */
static bool
is_better(const struct former_entry *entry, const struct former_entry *best,
    uint64_t now)
{
	if (entry->ends == 0)
		return best == NULL;
	return entry->ends > now &&
	    (best == NULL || entry->ends - now > FORMER_LEAST);
}

const struct password *
former_choose(const struct former_entry entries[FORMER_MAX],
    const struct password *first, uint64_t now, uint64_t *ends, bool *known)
{
	const struct former_entry *best = NULL;

	*known = false;
	for (size_t i = 0; i < FORMER_MAX; i++) {
		if (entries[i].password == NULL)
			continue;
		if (password_equal(entries[i].password, first))
			*known = true;
		else if (is_better(&entries[i], best, now))
			best = &entries[i];
	}
	if (best == NULL)
		return NULL;
	*ends = best->ends != 0 ? best->ends : now + FORMER_MOST;
	return best->password;
}
