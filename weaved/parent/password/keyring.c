#include <sodium.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/parent/password/password_files.h"
#include "weaved/parent/password/keyring.h"

/*
 * The sessions of a revoked password continue for a while. This is the maximum
 * number of revoked passwords that have such sessions.
 */
#define DROPS_WAITING 4
/*
 * size of the array "drops": DROPS_WAITING passwords whose sessions may
 * continue for a while, and as many whose sessions must end now
 */
#define DROPS_MAX (2 * DROPS_WAITING)

/*
 * A revoked password. The sessions that it authenticated end at a fixed time,
 * unless the password is accepted again before that.
 */
struct drop {
	uint32_t serial; /* serial of the password, or 0 if the entry is free */
	uint64_t at;
	uint8_t mark[crypto_shorthash_BYTES]; /* hash of the password */
};

struct keyring {
	struct password_place place;
	/* the password's source is read-only, so rotate only in memory */
	bool held;
	/* the rotation began when the daemon started with a new password */
	bool from_start;
	enum ctl_rotation_step step;
	/*
	 * the password to dial with, and a second one that peers may also use;
	 * each is NULL if there is none
	 */
	struct password *password[2];
	uint32_t serial[2];
	struct drop drops[DROPS_MAX];
};

/* What the password files show: the step of the rotation, and the passwords. */
struct found {
	enum ctl_rotation_step step;
	const struct password *first;
	const struct password *second; /* NULL if there is none */
};

typedef bool files_step(const struct keyring *, struct password_files *,
    const struct password *, struct reason *);

static bool fail(struct reason *, enum cause, const char *);
static uint32_t next_serial(void);
static void make_mark(const struct password *, uint8_t[crypto_shorthash_BYTES]);
static uint32_t serial_of(struct keyring *, const struct password *);
static bool is_held(const struct password_place *);
static struct found files_say(const struct password_files *);
static void swap(struct keyring *);
static void drop(struct keyring *, size_t, uint64_t);
static void give_up_old(struct keyring *, uint64_t);
static bool set_second(
    struct keyring *, const struct password *, struct reason *);
static bool adopt(
    struct keyring *, const struct found *, uint64_t, struct reason *);
static bool may_stage(
    const struct keyring *, const struct password *, bool, struct reason *);
static bool with_files(const struct keyring *, files_step *,
    const struct password *, struct reason *);
static files_step stage_files, commit_files, undo_files, unstage_files,
    finish_files;
static bool source_holds_new(const struct keyring *, struct reason *);
static bool move_over(struct password_files *, enum password_file,
    enum password_file, const struct password *, struct reason *);
static void recover(struct keyring *);
static void leave_start(
    struct keyring *, const struct password *, bool, uint64_t);
static bool is_ours(const struct keyring *, const struct password *);
static bool reload_files(struct keyring *, bool, uint64_t, struct reason *);
static bool was_put_in_place(
    const struct keyring *, const struct password_files *);
static bool commit_put_in_place(
    struct keyring *, struct password_files *, struct reason *);
static bool reload_held(
    struct keyring *, const struct password *, bool, uint64_t, struct reason *);
static bool may_replace(const struct keyring *, bool, struct reason *);
static bool replace(
    struct keyring *, const struct password *, uint64_t, struct reason *);
static bool replace_slowly(
    struct keyring *, const struct password *, uint64_t, struct reason *);

static bool
fail(struct reason *why, enum cause cause, const char *path)
{
	reason_set_detail(why, cause, "%.300s", path);
	return false;
}

static uint32_t
next_serial(void)
{
	static uint32_t last;

	if (++last == 0)
		last = 1;
	return last;
}

/*
 * Makes a hash that tells passwords apart. Its key is random, so the hash is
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

static uint32_t
serial_of(struct keyring *keyring, const struct password *password)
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

static bool
is_held(const struct password_place *place)
{
	return place->origin != PASSWORD_FILE ||
	    !password_files_writable(place->path);
}

/*
 * Returns the step and the passwords that the files show. Ignores FILE.next or
 * FILE.prev if it has the same password as FILE.
 */
static struct found
files_say(const struct password_files *files)
{
	const struct password *now = files->file[PASSWORD_NOW];
	const struct password *next = files->file[PASSWORD_NEXT];
	const struct password *prev = files->file[PASSWORD_PREV];
	struct found found = {CTL_ROTATION_BEFORE, now, NULL};

	if (password_equal(next, now))
		next = NULL;
	if (password_equal(prev, now))
		prev = NULL;
	if ((next == NULL) == (prev == NULL))
		return found;
	found.step =
	    next != NULL ? CTL_ROTATION_STAGED : CTL_ROTATION_COMMITTED;
	found.second = next != NULL ? next : prev;
	return found;
}

struct keyring *
keyring_new(const struct password_place *place, struct password *password)
{
	struct keyring *keyring = calloc(1, sizeof(*keyring));

	if (keyring == NULL)
		return NULL;
	keyring->place = *place;
	keyring->held = is_held(place);
	keyring->password[0] = password;
	keyring->serial[0] = next_serial();
	if (place->origin == PASSWORD_FILE)
		recover(keyring);
	return keyring;
}

void
keyring_free(struct keyring *keyring)
{
	if (keyring == NULL)
		return;
	password_free(keyring->password[0]);
	password_free(keyring->password[1]);
	free(keyring);
}

/*
 * Continues a rotation that an earlier daemon left unfinished. If that is
 * impossible, only logs a warning, and the daemon starts as if there were no
 * rotation.
 */
static void
recover(struct keyring *keyring)
{
	struct password_files files;
	char text[CAUSE_TEXT_MAX];
	struct reason why;
	struct found found;

	if (!password_files_open(&files, keyring->place.path, &why)) {
		log_warn("password rotation: %s", reason_text(&why, text));
		return;
	}
	if (!keyring->held && !password_files_clean(&files, &why))
		log_warn("password rotation: %s", reason_text(&why, text));
	found = files_say(&files);
	if (found.step == CTL_ROTATION_BEFORE &&
	    files.file[PASSWORD_NEXT] != NULL &&
	    files.file[PASSWORD_PREV] != NULL)
		log_warn("password rotation: %s.next and %s.prev both exist, "
			 "but no rotation needs them; remove both files",
		    keyring->place.path, keyring->place.path);
	if (!password_equal(found.first, keyring->password[0]))
		log_warn(
		    "password rotation: %s changed while weaved started; run "
		    "weavectl reload",
		    keyring->place.path);
	else if (found.step != CTL_ROTATION_BEFORE &&
	    set_second(keyring, found.second, &why)) {
		keyring->step = found.step;
		/*
		 * The earlier daemon began this rotation in the password files,
		 * so we must continue it there, not only in memory. If we may
		 * no longer write to the files, the operator must make the
		 * remaining changes.
		 */
		keyring->held = false;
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
	    !set_second(keyring, old, &why))
		return false;
	keyring->step = CTL_ROTATION_COMMITTED;
	keyring->held = keyring->from_start = true;
	return true;
}

bool
keyring_from_start(const struct keyring *keyring)
{
	return keyring != NULL && keyring->from_start;
}

const struct password *
keyring_old_held(const struct keyring *keyring)
{
	return keyring->held && keyring->step == CTL_ROTATION_COMMITTED
	    ? keyring->password[1]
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

const struct password_place *
keyring_place(const struct keyring *keyring)
{
	return &keyring->place;
}

static void
swap(struct keyring *keyring)
{
	struct password *password = keyring->password[0];
	uint32_t serial = keyring->serial[0];

	keyring->password[0] = keyring->password[1];
	keyring->serial[0] = keyring->serial[1];
	keyring->password[1] = password;
	keyring->serial[1] = serial;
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
static void
drop(struct keyring *keyring, size_t index, uint64_t now)
{
	struct drop *each, *place = &keyring->drops[0], *first = NULL;
	size_t waiting = 0;

	for (size_t i = 0; i < DROPS_MAX; i++) {
		each = &keyring->drops[i];
		if (each->serial == 0)
			place = each;
		else if (each->at > now) {
			waiting++;
			if (first == NULL || each->at < first->at)
				first = each;
		}
	}
	if (waiting == DROPS_WAITING)
		first->at = now;
	place->serial = keyring->serial[index];
	place->at = now + KEYRING_GRACE;
	make_mark(keyring->password[index], place->mark);
	password_free(keyring->password[index]);
	keyring->password[index] = NULL;
	keyring->serial[index] = 0;
}

static bool
set_second(struct keyring *keyring, const struct password *password,
    struct reason *why)
{
	keyring->password[1] = password_copy(password);
	if (keyring->password[1] == NULL)
		return fail(why, CAUSE_ROTATION_MEMORY, "");
	keyring->serial[1] = serial_of(keyring, password);
	return true;
}

bool
keyring_may_generate(const struct keyring *keyring, struct reason *why)
{
	return !is_held(&keyring->place) ||
	    fail(why, CAUSE_PASSWORD_GENERATED, keyring->place.path);
}

static bool
may_stage(const struct keyring *keyring, const struct password *password,
    bool generated, struct reason *why)
{
	const char *path = keyring->place.path;

	if (keyring->place.origin == PASSWORD_ENVIRONMENT)
		return fail(why, CAUSE_PASSWORD_ENVIRONMENT, path);
	if (generated && !keyring_may_generate(keyring, why))
		return false;
	if (keyring->step == CTL_ROTATION_COMMITTED)
		return fail(why, CAUSE_ROTATION_UNFINISHED, "");
	if (keyring->step == CTL_ROTATION_STAGED &&
	    !password_equal(password, keyring->password[1]))
		return fail(why, CAUSE_ROTATION_STAGED, "");
	if (password_equal(password, keyring->password[0]))
		return fail(why, CAUSE_PASSWORD_SAME, "");
	return true;
}

bool
keyring_stage(struct keyring *keyring, const struct password *password,
    bool generated, struct reason *why)
{
	/* Check again whether we can write to the password's file. */
	if (keyring->step == CTL_ROTATION_BEFORE)
		keyring->held = is_held(&keyring->place);
	if (!may_stage(keyring, password, generated, why))
		return false;
	if (!keyring->held && !with_files(keyring, stage_files, password, why))
		return false;
	if (keyring->step == CTL_ROTATION_STAGED)
		return true;
	if (!set_second(keyring, password, why))
		return false;
	keyring->step = CTL_ROTATION_STAGED;
	return true;
}

/*
 * Opens the password files and calls "step", which changes them. Besides the
 * password in use, this step may need another one, which is given in "other".
 */
static bool
with_files(const struct keyring *keyring, files_step *step,
    const struct password *other, struct reason *why)
{
	struct password_files files;
	bool done;

	if (!password_files_open(&files, keyring->place.path, why))
		return false;
	done = step(keyring, &files, other, why);
	password_files_close(&files);
	return done;
}

static bool
stage_files(const struct keyring *keyring, struct password_files *files,
    const struct password *new, struct reason *why)
{
	const char *path = keyring->place.path;

	if (!password_equal(files->file[PASSWORD_NOW], keyring->password[0]))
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
move_over(struct password_files *files, enum password_file keep,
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
	if (!keyring->held &&
	    !with_files(keyring, commit_files, keyring->password[1], why))
		return false;
	swap(keyring);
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
	const char *path = keyring->place.path;

	if (password_equal(files->file[PASSWORD_NOW], new))
		return true;
	if (!password_equal(files->file[PASSWORD_NOW], keyring->password[0]))
		return fail(why, CAUSE_PASSWORD_NEITHER, path);
	if (files->file[PASSWORD_NEXT] != NULL &&
	    !password_equal(files->file[PASSWORD_NEXT], new))
		return fail(why, CAUSE_NEXT_OTHER, path);
	return move_over(files, PASSWORD_PREV, PASSWORD_NEXT, new, why);
}

bool
keyring_abort(struct keyring *keyring, uint64_t now, struct reason *why)
{
	switch (keyring->step) {
	case CTL_ROTATION_STAGED:
		if (!keyring->held &&
		    !with_files(
			keyring, unstage_files, keyring->password[1], why))
			return false;
		drop(keyring, 1, now);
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
		if (!keyring->held &&
		    !with_files(keyring, undo_files, keyring->password[1], why))
			return false;
		swap(keyring);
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
		return fail(why, CAUSE_ROTATION_COMMITTED, keyring->place.path);
	return !password_equal(files->file[PASSWORD_NEXT], new) ||
	    password_files_remove(files, PASSWORD_NEXT, why);
}

static bool
undo_files(const struct keyring *keyring, struct password_files *files,
    const struct password *old, struct reason *why)
{
	const char *path = keyring->place.path;

	if (password_equal(files->file[PASSWORD_NOW], old))
		return true;
	if (!password_equal(files->file[PASSWORD_NOW], keyring->password[0]))
		return fail(why, CAUSE_PASSWORD_NEITHER, path);
	if (files->file[PASSWORD_PREV] == NULL)
		return fail(why, CAUSE_PREV_GONE, path);
	if (!password_equal(files->file[PASSWORD_PREV], old))
		return fail(why, CAUSE_PREV_OTHER, path);
	return move_over(files, PASSWORD_NEXT, PASSWORD_PREV, old, why);
}

static void
give_up_old(struct keyring *keyring, uint64_t now)
{
	drop(keyring, 1, now);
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
	if (!(keyring->held ? source_holds_new(keyring, why)
			    : with_files(keyring, finish_files,
				  keyring->password[1], why)))
		return false;
	give_up_old(keyring, now);
	log_info("password changed: the old one is not accepted any more");
	return true;
}

bool
keyring_may_finish(const struct keyring *keyring)
{
	struct reason why;

	return !keyring->held || source_holds_new(keyring, &why);
}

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
	reason_set(why, CAUSE_ROTATION);
	source = password_read(keyring->place.path, why->detail);
	if (source == NULL)
		return false;
	same = password_equal(source, keyring->password[0]);
	password_free(source);
	return same ||
	    fail(why,
		keyring->place.origin == PASSWORD_CREDENTIAL
		    ? CAUSE_PASSWORD_CREDENTIAL
		    : CAUSE_PASSWORD_OLD,
		keyring->place.path);
}

static bool
finish_files(const struct keyring *keyring, struct password_files *files,
    const struct password *old, struct reason *why)
{
	if (!password_equal(files->file[PASSWORD_NOW], keyring->password[0]))
		return fail(why, CAUSE_PASSWORD_NOT_NEW, keyring->place.path);
	return !password_equal(files->file[PASSWORD_PREV], old) ||
	    password_files_remove(files, PASSWORD_PREV, why);
}

/*
 * The daemon was started with a new password, B, and still accepts the old one,
 * A. Call this when the password's source no longer holds B. This function ends
 * the rotation from A to B.
 *
 * If the source holds A again, the daemon dials with A again. It still accepts
 * B if "automatic" is true (see keyring_reload()), otherwise it revokes B. If
 * the source holds a third password, the daemon revokes A.
 */
static void
leave_start(struct keyring *keyring, const struct password *password,
    bool automatic, uint64_t now)
{
	bool back = password_equal(password, keyring->password[1]);

	if (back)
		swap(keyring);
	if (back && automatic)
		keyring->from_start = false;
	else
		give_up_old(keyring, now);
}

bool
keyring_reload(struct keyring *keyring, const struct password_place *place,
    const struct password *password, bool automatic, uint64_t now,
    struct reason *why)
{
	bool moved = place->origin != keyring->place.origin ||
	    strcmp(place->path, keyring->place.path) != 0;
	struct password_place before = keyring->place;
	bool held = keyring->held, done;

	if (keyring->from_start &&
	    !password_equal(password, keyring->password[0]))
		leave_start(keyring, password, automatic, now);
	if (moved && keyring->step != CTL_ROTATION_BEFORE)
		return fail(why, CAUSE_PASSWORD_MOVED, place->path);
	keyring->place = *place;
	/*
	 * keyring->held says that passwords are rotated only in memory. Do not
	 * change it during a rotation, because a rotation that began in memory
	 * cannot be continued from the files.
	 */
	if (keyring->step == CTL_ROTATION_BEFORE)
		keyring->held = is_held(place);
	done = keyring->held
	    ? reload_held(keyring, password, automatic, now, why)
	    : reload_files(keyring, automatic, now, why);
	if (!done) {
		keyring->place = before;
		keyring->held = held;
	}
	return done;
}

static bool
is_ours(const struct keyring *keyring, const struct password *password)
{
	return password_equal(password, keyring->password[0]) ||
	    password_equal(password, keyring->password[1]);
}

static bool
reload_files(
    struct keyring *keyring, bool automatic, uint64_t now, struct reason *why)
{
	struct password_files files;
	struct found found;
	bool done;

	if (!password_files_open(&files, keyring->place.path, why))
		return false;
	found = files_say(&files);
	if (keyring->step == CTL_ROTATION_STAGED &&
	    was_put_in_place(keyring, &files))
		done = commit_put_in_place(keyring, &files, why);
	else if (is_ours(keyring, found.first) ||
	    (found.step != CTL_ROTATION_BEFORE &&
		keyring->step == CTL_ROTATION_BEFORE))
		done = adopt(keyring, &found, now, why);
	else if (!may_replace(keyring, automatic, why))
		done = false;
	else if (!automatic)
		done = replace(keyring, found.first, now, why);
	else
		done = password_files_write(
			   &files, PASSWORD_PREV, keyring->password[0], why) &&
		    replace_slowly(keyring, found.first, now, why);
	password_files_close(&files);
	return done;
}

/*
 * Returns true if somebody has written the new password to FILE by hand. Then
 * FILE.next still exists and FILE.prev does not. After a commit by a daemon, it
 * is the other way round.
 */
static bool
was_put_in_place(
    const struct keyring *keyring, const struct password_files *files)
{
	return files->file[PASSWORD_PREV] == NULL &&
	    password_equal(files->file[PASSWORD_NOW], keyring->password[1]) &&
	    password_equal(files->file[PASSWORD_NEXT], keyring->password[1]);
}

static bool
commit_put_in_place(
    struct keyring *keyring, struct password_files *files, struct reason *why)
{
	if (!password_files_write(
		files, PASSWORD_PREV, keyring->password[0], why) ||
	    !password_files_remove(files, PASSWORD_NEXT, why))
		return false;
	swap(keyring);
	keyring->step = CTL_ROTATION_COMMITTED;
	return true;
}

/*
 * Reloads the password from a source that weaved cannot change. During a
 * rotation, the source may still have the old password. That does not end the
 * rotation, because the operator may update the source later.
 */
static bool
reload_held(struct keyring *keyring, const struct password *password,
    bool automatic, uint64_t now, struct reason *why)
{
	if (keyring->step == CTL_ROTATION_STAGED &&
	    password_equal(password, keyring->password[1])) {
		swap(keyring);
		keyring->step = CTL_ROTATION_COMMITTED;
		return true;
	}
	if (is_ours(keyring, password))
		return true;
	if (!may_replace(keyring, automatic, why))
		return false;
	return automatic ? replace_slowly(keyring, password, now, why)
			 : replace(keyring, password, now, why);
}

static bool
may_replace(const struct keyring *keyring, bool automatic, struct reason *why)
{
	if (keyring->step == CTL_ROTATION_BEFORE ||
	    (keyring->step == CTL_ROTATION_COMMITTED && automatic))
		return true;
	/*
	 * While the file has neither the old nor the new password, all steps of
	 * the rotation fail, even "abort".
	 */
	return fail(why,
	    keyring->step == CTL_ROTATION_COMMITTED && !keyring->held
		? CAUSE_PASSWORD_THIRD_PREV
		: CAUSE_PASSWORD_THIRD,
	    keyring->place.path);
}

static bool
replace(struct keyring *keyring, const struct password *password, uint64_t now,
    struct reason *why)
{
	if (!set_second(keyring, password, why))
		return false;
	swap(keyring);
	drop(keyring, 1, now);
	return true;
}

/*
 * Makes the new password primary, but still accepts the one that was primary
 * until now, as after a rotation's step "commit". If an earlier rotation is not
 * finished, revokes that rotation's old password.
 */
static bool
replace_slowly(struct keyring *keyring, const struct password *password,
    uint64_t now, struct reason *why)
{
	struct password *copy = password_copy(password);

	if (copy == NULL)
		return fail(why, CAUSE_ROTATION_MEMORY, "");
	if (keyring->step == CTL_ROTATION_COMMITTED)
		drop(keyring, 1, now);
	keyring->password[1] = copy;
	keyring->serial[1] = serial_of(keyring, copy);
	swap(keyring);
	keyring->step = CTL_ROTATION_COMMITTED;
	return true;
}

/*
 * Uses the passwords found in the files. Passwords that are already in use keep
 * their serials.
 */
static bool
adopt(struct keyring *keyring, const struct found *found, uint64_t now,
    struct reason *why)
{
	struct password *copy[2] = {password_copy(found->first),
	    found->second == NULL ? NULL : password_copy(found->second)};
	uint32_t serial[2] = {0, 0};

	if (copy[0] == NULL || (found->second != NULL && copy[1] == NULL)) {
		password_free(copy[0]);
		password_free(copy[1]);
		return fail(why, CAUSE_ROTATION_MEMORY, "");
	}
	for (size_t i = 0; i < 2; i++) {
		if (copy[i] == NULL)
			continue;
		for (size_t j = 0; j < 2; j++)
			if (password_equal(copy[i], keyring->password[j]))
				serial[i] = keyring->serial[j];
		if (serial[i] == 0)
			serial[i] = serial_of(keyring, copy[i]);
	}
	for (size_t j = 0; j < 2; j++) {
		uint32_t old = keyring->serial[j];

		if (old != 0 && old != serial[0] && old != serial[1])
			drop(keyring, j, now);
		password_free(keyring->password[j]);
	}
	memcpy(keyring->password, copy, sizeof(copy));
	memcpy(keyring->serial, serial, sizeof(serial));
	keyring->step = found->step;
	return true;
}

struct keyring *
keyring_copy(const struct keyring *keyring, struct reason *why)
{
	struct keyring *copy = malloc(sizeof(*copy));

	if (copy != NULL) {
		*copy = *keyring;
		copy->password[0] = password_copy(keyring->password[0]);
		if (keyring->password[1] != NULL)
			copy->password[1] = password_copy(keyring->password[1]);
		if (copy->password[0] != NULL &&
		    (copy->password[1] != NULL || keyring->password[1] == NULL))
			return copy;
	}
	keyring_free(copy);
	fail(why, CAUSE_ROTATION_MEMORY, "");
	return NULL;
}

bool
keyring_take_over(struct keyring **keyring, struct keyring *next)
{
	struct keyring *before = *keyring;
	bool changed =
	    memcmp(before->serial, next->serial, sizeof(next->serial)) != 0;

	if (next->step != before->step)
		log_info("password changed; state of the rotation: %s",
		    keyring_step_text(next->step));
	else if (next->serial[0] != before->serial[0])
		log_info("password changed: new connections use the new one");
	*keyring = next;
	keyring_free(before);
	return changed;
}

bool
keyring_found_finished(
    const struct keyring *keyring, const struct keyring *next)
{
	size_t new = keyring->step == CTL_ROTATION_STAGED ? 1 : 0;

	return keyring->step != CTL_ROTATION_BEFORE &&
	    next->step == CTL_ROTATION_BEFORE &&
	    next->serial[0] == keyring->serial[new];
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
keyring_next(const struct keyring *keyring)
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
	uint64_t next = keyring_next(keyring);
	char path[PATH_MAX + PASSWORD_FILES_SUFFIX_MAX];

	memset(row, 0, sizeof(*row));
	row->step = (uint32_t)keyring->step;
	row->held = keyring->held;
	if (next != KEYRING_NEVER && next > now)
		row->expires = (uint32_t)((next - now + 999) / 1000);
	strlcpy(row->source, keyring->place.path, sizeof(row->source));
	if (keyring->held || keyring->step == CTL_ROTATION_BEFORE)
		return;
	password_files_path(keyring->place.path,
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
