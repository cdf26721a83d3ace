/*
 * keyring.h draws the steps. Each step checks that it is allowed, changes the
 * password files by its *_files() function, and then changes the two slots in
 * memory: PRIMARY to dial with, and SECONDARY, which is also accepted. Two
 * flags select variants:
 *
 *     in_memory    the files are skipped, because the source is read-only or
 *                  "from_start" is set. Before finishing, the source must hold
 *                  the new password (source_holds_new()).
 *     from_start   the daemon was started with the new password, and inherited
 *                  the old one. The rotation begins as "committed", and cannot
 *                  be aborted.
 *
 * A revoked password leaves its slot, and its serial waits in "drops" until
 * keyring_expire() reports that its sessions must end.
 */
#include <sodium.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/parent/password/keyring_internal.h"

typedef bool files_step(const struct keyring *, struct password_files *,
    const struct password *, struct reason *);

static bool change_files(const struct keyring *, files_step *,
    const struct password *, struct reason *);
static files_step stage_files, commit_files, uncommit_files, unstage_files,
    finish_files;
static bool source_holds_new(const struct keyring *, struct reason *);
static void resume_rotation(struct keyring *);

static uint32_t
next_serial(void)
{
	static uint32_t last;

	if (++last == 0)
		last = 1;
	return last;
}

/*
 * Makes a hash that identifies a password. Its key is random, so the hash is
 * useless outside this process.
 */
static void
make_mark(const struct password *password, uint8_t mark[crypto_shorthash_BYTES])
{
	static uint8_t key[crypto_shorthash_KEYBYTES];

	if (sodium_is_zero(key, sizeof(key)))
		crypto_shorthash_keygen(key);
	crypto_shorthash(
	    mark, (const uint8_t *)password->bytes, password->len, key);
}

/*
 * Returns a new serial or, for a revoked password that is accepted again, its
 * old one. The password's sessions then continue.
 */
uint32_t
keyring_assign_serial(struct keyring *keyring, const struct password *password)
{
	uint8_t mark[crypto_shorthash_BYTES];

	make_mark(password, mark);
	for (size_t i = 0; i < DROPS_MAX; i++) {
		uint32_t serial = keyring->drops[i].serial;

		if (serial == 0 ||
		    memcmp(keyring->drops[i].mark, mark, sizeof(mark)) != 0)
			continue;
		keyring->drops[i].serial = 0;
		return serial;
	}
	return next_serial();
}

bool
keyring_is_read_only(const struct keyring *keyring)
{
	return keyring->source.origin != PASSWORD_FILE ||
	    !password_files_writable(keyring->source.path) ||
	    password_files_forbidden(
		keyring->source.path, &keyring->first_directory);
}

bool
keyring_uses_files(const struct keyring *keyring)
{
	return keyring->step == CTL_ROTATION_BEFORE
	    ? !keyring_is_read_only(keyring)
	    : !keyring->in_memory;
}

/* Returns the step and the passwords that the files show. */
struct found
keyring_files_state(const struct password_files *files)
{
	const struct password *now = files->file[PASSWORD_NOW];
	const struct password *next =
	    password_files_second(files, PASSWORD_NEXT);
	const struct password *prev =
	    password_files_second(files, PASSWORD_PREV);
	struct found found = {CTL_ROTATION_BEFORE, now, NULL};

	/* A rotation has exactly one of the two files. */
	if ((next == NULL) == (prev == NULL))
		return found;
	found.step =
	    next != NULL ? CTL_ROTATION_STAGED : CTL_ROTATION_COMMITTED;
	found.second = next != NULL ? next : prev;
	return found;
}

struct keyring *
keyring_new(const struct password_source *source, struct password *password)
{
	struct keyring *keyring = calloc(1, sizeof(*keyring));

	if (keyring == NULL)
		return NULL;
	keyring->source = *source;
	if (source->origin == PASSWORD_FILE)
		password_files_stat_directory(
		    source->path, &keyring->first_directory);
	keyring->in_memory = keyring_is_read_only(keyring);
	keyring->password[PRIMARY] = password;
	keyring->serial[PRIMARY] = next_serial();
	if (source->origin == PASSWORD_FILE)
		resume_rotation(keyring);
	return keyring;
}

void
keyring_free(struct keyring *keyring)
{
	if (keyring == NULL)
		return;
	password_free(keyring->password[PRIMARY]);
	password_free(keyring->password[SECONDARY]);
	free(keyring);
}

/*
 * Continues a rotation that an earlier daemon left unfinished. If that is
 * impossible, only logs a warning, and the daemon starts as if there were no
 * rotation.
 */
static void
resume_rotation(struct keyring *keyring)
{
	struct password_files files;
	char text[CAUSE_TEXT_MAX];
	struct reason why;
	struct found found;

	if (!password_files_open(&files, keyring->source.path, &why)) {
		log_warn("password rotation: %s", reason_text(&why, text));
		return;
	}
	if (!keyring->in_memory && !password_files_clean(&files, &why))
		log_warn("password rotation: %s", reason_text(&why, text));
	found = keyring_files_state(&files);
	if (found.step == CTL_ROTATION_BEFORE &&
	    files.file[PASSWORD_NEXT] != NULL &&
	    files.file[PASSWORD_PREV] != NULL)
		log_warn("password rotation: %s.next and %s.prev both exist, "
			 "but no rotation needs them; remove both files",
		    keyring->source.path, keyring->source.path);
	if (!password_equal(found.first, keyring->password[PRIMARY]))
		log_warn(
		    "password rotation: %s changed while weaved started; run "
		    "weavectl config reload",
		    keyring->source.path);
	else if (found.step != CTL_ROTATION_BEFORE &&
	    keyring_set_second(keyring, found.second, &why)) {
		keyring->step = found.step;
		/*
		 * The earlier daemon began this rotation in the password files,
		 * so we must continue it there, not only in memory. If we may
		 * no longer write to the files, the operator must make the
		 * remaining changes.
		 */
		keyring->in_memory = false;
		log_info("password rotation continues: %s",
		    keyring_step_text(found.step));
	}
	password_files_close(&files);
}

bool
keyring_accept_old(struct keyring *keyring, const struct password *old)
{
	struct reason why;

	if (keyring->step != CTL_ROTATION_BEFORE ||
	    !keyring_set_second(keyring, old, &why))
		return false;
	keyring->step = CTL_ROTATION_COMMITTED;
	keyring->in_memory = keyring->from_start = true;
	return true;
}

bool
keyring_accepts_inherited(const struct keyring *keyring)
{
	return keyring != NULL && keyring->from_start;
}

const struct password *
keyring_old_held(const struct keyring *keyring)
{
	return keyring->in_memory && keyring->step == CTL_ROTATION_COMMITTED
	    ? keyring->password[SECONDARY]
	    : NULL;
}

enum ctl_rotation_step
keyring_step(const struct keyring *keyring)
{
	return keyring == NULL ? CTL_ROTATION_BEFORE : keyring->step;
}

struct password_slot
keyring_slot(const struct keyring *keyring, size_t index)
{
	return keyring == NULL
	    ? (struct password_slot){NULL, 0}
	    : (struct password_slot){
		  keyring->password[index], keyring->serial[index]};
}

const struct password_source *
keyring_source(const struct keyring *keyring)
{
	return &keyring->source;
}

/*
 * Revokes a password. The sessions that it authenticated may continue for
 * KEYRING_GRACE. At most DROPS_WAITING revoked passwords may have such
 * sessions. If there are more, the sessions of the password that was revoked
 * first end now.
 *
 * The array "drops" always has a free entry. Each step of a rotation revokes at
 * most two passwords, so two steps need at most four entries. After two steps
 * at the latest, keyring_expire() frees the entries of all passwords whose
 * sessions must end. At most DROPS_WAITING (4) of the DROPS_MAX (8) entries
 * then remain in use, so at least four are free for the next two steps.
 */
void
keyring_revoke(struct keyring *keyring, size_t index, uint64_t now)
{
	struct drop *drop, *entry = &keyring->drops[0], *oldest = NULL;
	size_t waiting = 0;

	for (size_t i = 0; i < DROPS_MAX; i++) {
		drop = &keyring->drops[i];
		if (drop->serial == 0)
			entry = drop;
		else if (drop->at > now) {
			waiting++;
			if (oldest == NULL || drop->at < oldest->at)
				oldest = drop;
		}
	}
	if (waiting == DROPS_WAITING)
		oldest->at = now;
	entry->serial = keyring->serial[index];
	entry->at = now + KEYRING_GRACE;
	make_mark(keyring->password[index], entry->mark);
	password_free(keyring->password[index]);
	keyring->password[index] = NULL;
	keyring->serial[index] = 0;
}

bool
keyring_set_second(struct keyring *keyring, const struct password *password,
    struct reason *why)
{
	keyring->password[SECONDARY] = password_copy(password);
	if (keyring->password[SECONDARY] == NULL)
		return fail(why, CAUSE_ROTATION_MEMORY, "");
	keyring->serial[SECONDARY] = keyring_assign_serial(keyring, password);
	return true;
}

bool
keyring_may_generate(const struct keyring *keyring, struct reason *why)
{
	return !keyring_is_read_only(keyring) ||
	    fail(why, CAUSE_PASSWORD_GENERATED, keyring->source.path);
}

static bool
may_stage(const struct keyring *keyring, const struct password *password,
    bool generated, struct reason *why)
{
	const char *path = keyring->source.path;

	if (keyring->source.origin == PASSWORD_ENVIRONMENT)
		return fail(why, CAUSE_PASSWORD_ENVIRONMENT, path);
	if (generated && !keyring_may_generate(keyring, why))
		return false;
	if (keyring->step == CTL_ROTATION_COMMITTED)
		return fail(why, CAUSE_ROTATION_UNFINISHED, "");
	if (keyring->step == CTL_ROTATION_STAGED &&
	    !password_equal(password, keyring->password[SECONDARY]))
		return fail(why, CAUSE_ROTATION_STAGED, "");
	if (password_equal(password, keyring->password[PRIMARY]))
		return fail(why, CAUSE_PASSWORD_SAME, "");
	return true;
}

bool
keyring_stage(struct keyring *keyring, const struct password *password,
    bool generated, struct reason *why)
{
	/* Check again whether we can write to the password's file. */
	if (keyring->step == CTL_ROTATION_BEFORE)
		keyring->in_memory = keyring_is_read_only(keyring);
	if (!may_stage(keyring, password, generated, why))
		return false;
	if (!change_files(keyring, stage_files, password, why))
		return false;
	if (keyring->step == CTL_ROTATION_STAGED)
		return true;
	if (!keyring_set_second(keyring, password, why))
		return false;
	keyring->step = CTL_ROTATION_STAGED;
	return true;
}

/*
 * Opens the password files and calls "step", which changes them. Besides the
 * password in use, this step may need another one, which is given in "other".
 * Does nothing if the rotation is held only in memory.
 */
static bool
change_files(const struct keyring *keyring, files_step *step,
    const struct password *other, struct reason *why)
{
	struct password_files files;
	bool done;

	if (keyring->in_memory)
		return true;
	if (!password_files_open(&files, keyring->source.path, why))
		return false;
	done = step(keyring, &files, other, why);
	password_files_close(&files);
	return done;
}

static bool
stage_files(const struct keyring *keyring, struct password_files *files,
    const struct password *new, struct reason *why)
{
	const char *path = keyring->source.path;

	if (!password_equal(
		files->file[PASSWORD_NOW], keyring->password[PRIMARY]))
		return fail(why, CAUSE_PASSWORD_NOT_USED, path);
	if (!password_files_clean(files, why))
		return false;
	if (files->file[PASSWORD_PREV] != NULL)
		return fail(why, CAUSE_PREV_LEFT, path);
	if (files->file[PASSWORD_NEXT] == NULL)
		return password_files_write(files, PASSWORD_NEXT, new, why);
	return password_equal(files->file[PASSWORD_NEXT], new) ||
	    fail(why, CAUSE_NEXT_OTHER, path);
}

/*
 * Replaces the password file by the file "take", after copying the old password
 * to the file "keep". If somebody has deleted the file "take", first writes it
 * again with the given password.
 */
static bool
swap_in_file(struct password_files *files, enum password_file keep,
    enum password_file take, const struct password *password,
    struct reason *why)
{
	const struct password *now = files->file[PASSWORD_NOW];

	if (files->file[take] == NULL &&
	    !password_files_write(files, take, password, why))
		return false;
	if (!password_equal(files->file[keep], now) &&
	    !password_files_write(files, keep, now, why))
		return false;
	return password_files_promote(files, take, why);
}

bool
keyring_commit(struct keyring *keyring, struct reason *why)
{
	if (keyring->step == CTL_ROTATION_BEFORE)
		return fail(why, CAUSE_ROTATION_NOT_STAGED, "");
	if (keyring->step == CTL_ROTATION_COMMITTED)
		return true;
	if (!change_files(
		keyring, commit_files, keyring->password[SECONDARY], why))
		return false;
	swap_slots(keyring);
	keyring->step = CTL_ROTATION_COMMITTED;
	log_info("password changed: the new one is in use, the old one is "
		 "still accepted");
	return true;
}

/*
 * Succeeds also if another daemon that uses the same password files has
 * committed them already.
 */
static bool
commit_files(const struct keyring *keyring, struct password_files *files,
    const struct password *new, struct reason *why)
{
	const char *path = keyring->source.path;

	if (password_equal(files->file[PASSWORD_NOW], new))
		return true;
	if (!password_equal(
		files->file[PASSWORD_NOW], keyring->password[PRIMARY]))
		return fail(why, CAUSE_PASSWORD_NEITHER, path);
	if (files->file[PASSWORD_NEXT] != NULL &&
	    !password_equal(files->file[PASSWORD_NEXT], new))
		return fail(why, CAUSE_NEXT_OTHER, path);
	return swap_in_file(files, PASSWORD_PREV, PASSWORD_NEXT, new, why);
}

bool
keyring_abort(struct keyring *keyring, uint64_t now, struct reason *why)
{
	switch (keyring->step) {
	case CTL_ROTATION_STAGED:
		if (!change_files(keyring, unstage_files,
			keyring->password[SECONDARY], why))
			return false;
		keyring_revoke(keyring, SECONDARY, now);
		keyring->step = CTL_ROTATION_BEFORE;
		log_info("password rotation aborted: the new password is "
			 "forgotten");
		return true;
	case CTL_ROTATION_COMMITTED:
		/*
		 * If the daemon was started with a new password, do not go back
		 * to the old one: a peer that has only the old one may have
		 * sent this request, and must not undo the operator's change.
		 */
		if (keyring->from_start)
			return fail(why, CAUSE_ROTATION_NO_ABORT, "");
		if (!change_files(keyring, uncommit_files,
			keyring->password[SECONDARY], why))
			return false;
		swap_slots(keyring);
		keyring->step = CTL_ROTATION_STAGED;
		log_info("password changed back to the old one; the new one is "
			 "still accepted");
		return true;
	default:
		return fail(why, CAUSE_ROTATION_NO_ABORT, "");
	}
}

static bool
unstage_files(const struct keyring *keyring, struct password_files *files,
    const struct password *new, struct reason *why)
{
	if (password_equal(files->file[PASSWORD_NOW], new))
		return fail(
		    why, CAUSE_ROTATION_COMMITTED, keyring->source.path);
	return !password_equal(files->file[PASSWORD_NEXT], new) ||
	    password_files_remove(files, PASSWORD_NEXT, why);
}

static bool
uncommit_files(const struct keyring *keyring, struct password_files *files,
    const struct password *old, struct reason *why)
{
	const char *path = keyring->source.path;

	if (password_equal(files->file[PASSWORD_NOW], old))
		return true;
	if (!password_equal(
		files->file[PASSWORD_NOW], keyring->password[PRIMARY]))
		return fail(why, CAUSE_PASSWORD_NEITHER, path);
	if (files->file[PASSWORD_PREV] == NULL)
		return fail(why, CAUSE_PREV_GONE, path);
	if (!password_equal(files->file[PASSWORD_PREV], old))
		return fail(why, CAUSE_PREV_OTHER, path);
	return swap_in_file(files, PASSWORD_NEXT, PASSWORD_PREV, old, why);
}

void
keyring_give_up_old(struct keyring *keyring, uint64_t now)
{
	keyring_revoke(keyring, SECONDARY, now);
	keyring->step = CTL_ROTATION_BEFORE;
	keyring->from_start = false;
}

bool
keyring_finish(struct keyring *keyring, uint64_t now, struct reason *why)
{
	if (keyring->step == CTL_ROTATION_STAGED)
		return fail(why, CAUSE_ROTATION_NOT_COMMITTED, "");
	if (keyring->step == CTL_ROTATION_BEFORE)
		return fail(why, CAUSE_ROTATION_NO_FINISH, "");
	if (keyring->in_memory && !source_holds_new(keyring, why))
		return false;
	if (!change_files(
		keyring, finish_files, keyring->password[SECONDARY], why))
		return false;
	keyring_give_up_old(keyring, now);
	log_info("password changed: the old one is not accepted any more");
	return true;
}

bool
keyring_may_finish(const struct keyring *keyring)
{
	struct reason why;

	return !keyring->in_memory || source_holds_new(keyring, &why);
}

/*
 * Returns true if a restart would read the new password. Otherwise, finishing
 * would lock this host out at its next start.
 */
static bool
source_holds_new(const struct keyring *keyring, struct reason *why)
{
	struct password *source;
	bool same;

	/*
	 * When the daemon started, it read the new password from its source, a
	 * file or a variable. So the source already holds the new password.
	 */
	if (keyring->from_start)
		return true;
	reason_set(why, CAUSE_ROTATION, "");
	source = password_read(keyring->source.path, why->detail);
	if (source == NULL)
		return false;
	same = password_equal(source, keyring->password[PRIMARY]);
	password_free(source);
	return same ||
	    fail(why,
		keyring->source.origin == PASSWORD_CREDENTIAL
		    ? CAUSE_PASSWORD_CREDENTIAL
		    : CAUSE_PASSWORD_OLD,
		keyring->source.path);
}

static bool
finish_files(const struct keyring *keyring, struct password_files *files,
    const struct password *old, struct reason *why)
{
	if (!password_equal(
		files->file[PASSWORD_NOW], keyring->password[PRIMARY]))
		return fail(why, CAUSE_PASSWORD_NOT_NEW, keyring->source.path);
	return !password_equal(files->file[PASSWORD_PREV], old) ||
	    password_files_remove(files, PASSWORD_PREV, why);
}

uint32_t
keyring_expire(struct keyring *keyring, uint64_t now)
{
	for (size_t i = 0; i < DROPS_MAX; i++) {
		uint32_t serial = keyring->drops[i].serial;

		if (serial == 0 || keyring->drops[i].at > now)
			continue;
		keyring->drops[i].serial = 0;
		return serial;
	}
	return 0;
}

uint64_t
keyring_next_expiry(const struct keyring *keyring)
{
	uint64_t next = KEYRING_NEVER;

	for (size_t i = 0; i < DROPS_MAX; i++)
		if (keyring->drops[i].serial != 0 &&
		    keyring->drops[i].at < next)
			next = keyring->drops[i].at;
	return next;
}

void
keyring_describe(
    const struct keyring *keyring, uint64_t now, struct ctl_rotation *row)
{
	uint64_t next = keyring_next_expiry(keyring);
	char path[PATH_MAX + PASSWORD_FILES_SUFFIX_MAX];

	memset(row, 0, sizeof(*row));
	row->step = (uint32_t)keyring->step;
	row->held = keyring->in_memory;
	if (next != KEYRING_NEVER && next > now)
		row->expires = (uint32_t)((next - now + 999) / 1000);
	strlcpy(row->source, keyring->source.path, sizeof(row->source));
	if (keyring->in_memory || keyring->step == CTL_ROTATION_BEFORE)
		return;
	password_files_path(keyring->source.path,
	    keyring->step == CTL_ROTATION_STAGED ? PASSWORD_NEXT
						 : PASSWORD_PREV,
	    path, sizeof(path));
	strlcpy(row->other, path, sizeof(row->other));
}

const char *
keyring_step_text(enum ctl_rotation_step step)
{
	static const char *const texts[] = {
	    [CTL_ROTATION_BEFORE] = "no rotation under way",
	    [CTL_ROTATION_STAGED] = "staged",
	    [CTL_ROTATION_COMMITTED] = "committed",
	};

	return texts[step];
}
