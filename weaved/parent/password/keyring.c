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

struct rotation {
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

typedef bool files_step(const struct rotation *, struct password_files *,
    const struct password *, struct reason *);

static bool fail(struct reason *, enum cause, const char *);
static uint32_t next_serial(void);
static void make_mark(const struct password *, uint8_t[crypto_shorthash_BYTES]);
static uint32_t serial_of(struct rotation *, const struct password *);
static bool is_held(const struct password_place *);
static struct found files_say(const struct password_files *);
static void swap(struct rotation *);
static void drop(struct rotation *, size_t, uint64_t);
static void give_up_old(struct rotation *, uint64_t);
static bool set_second(
    struct rotation *, const struct password *, struct reason *);
static bool adopt(
    struct rotation *, const struct found *, uint64_t, struct reason *);
static bool may_stage(
    const struct rotation *, const struct password *, bool, struct reason *);
static bool with_files(const struct rotation *, files_step *,
    const struct password *, struct reason *);
static files_step stage_files, commit_files, undo_files, unstage_files,
    finish_files;
static bool source_holds_new(const struct rotation *, struct reason *);
static bool move_over(struct password_files *, enum password_file,
    enum password_file, const struct password *, struct reason *);
static void recover(struct rotation *);
static void leave_start(
    struct rotation *, const struct password *, bool, uint64_t);
static bool is_ours(const struct rotation *, const struct password *);
static bool reload_files(struct rotation *, bool, uint64_t, struct reason *);
static bool was_put_in_place(
    const struct rotation *, const struct password_files *);
static bool commit_put_in_place(
    struct rotation *, struct password_files *, struct reason *);
static bool reload_held(struct rotation *, const struct password *, bool,
    uint64_t, struct reason *);
static bool may_replace(const struct rotation *, bool, struct reason *);
static bool replace(
    struct rotation *, const struct password *, uint64_t, struct reason *);
static bool replace_slowly(
    struct rotation *, const struct password *, uint64_t, struct reason *);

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
serial_of(struct rotation *rotate, const struct password *password)
{
	uint8_t mark[crypto_shorthash_BYTES];

	make_mark(password, mark);
	for (size_t i = 0; i < DROPS_MAX; i++) {
		uint32_t serial = rotate->drops[i].serial;

		if (serial == 0 ||
		    memcmp(rotate->drops[i].mark, mark, sizeof(mark)) != 0)
			continue;
		rotate->drops[i].serial = 0;
		return serial;
	}
	return next_serial();
}

static bool
is_held(const struct password_place *place)
{
	return place->kind != PASSWORD_FILE ||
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

struct rotation *
rotation_new(const struct password_place *place, struct password *password)
{
	struct rotation *rotate = calloc(1, sizeof(*rotate));

	if (rotate == NULL)
		return NULL;
	rotate->place = *place;
	rotate->held = is_held(place);
	rotate->password[0] = password;
	rotate->serial[0] = next_serial();
	if (place->kind == PASSWORD_FILE)
		recover(rotate);
	return rotate;
}

void
rotation_free(struct rotation *rotate)
{
	if (rotate == NULL)
		return;
	password_free(rotate->password[0]);
	password_free(rotate->password[1]);
	free(rotate);
}

/*
 * Continues a rotation that an earlier daemon left unfinished. If that is
 * impossible, only logs a warning, and the daemon starts as if there were no
 * rotation.
 */
static void
recover(struct rotation *rotate)
{
	struct password_files files;
	char text[CAUSE_TEXT_MAX];
	struct reason why;
	struct found found;

	if (!password_files_open(&files, rotate->place.path, &why)) {
		log_warn("password rotation: %s", reason_text(&why, text));
		return;
	}
	if (!rotate->held && !password_files_clean(&files, &why))
		log_warn("password rotation: %s", reason_text(&why, text));
	found = files_say(&files);
	if (found.step == CTL_ROTATION_BEFORE &&
	    files.file[PASSWORD_NEXT] != NULL &&
	    files.file[PASSWORD_PREV] != NULL)
		log_warn("password rotation: %s.next and %s.prev both exist, "
			 "but no rotation needs them; remove both files",
		    rotate->place.path, rotate->place.path);
	if (!password_equal(found.first, rotate->password[0]))
		log_warn(
		    "password rotation: %s changed while weaved started; run "
		    "weavectl reload",
		    rotate->place.path);
	else if (found.step != CTL_ROTATION_BEFORE &&
	    set_second(rotate, found.second, &why)) {
		rotate->step = found.step;
		/*
		 * The earlier daemon began this rotation in the password files,
		 * so we must continue it there, not only in memory. If we may
		 * no longer write to the files, the operator must make the
		 * remaining changes.
		 */
		rotate->held = false;
		log_info("password rotation continues: %s",
		    rotation_step_text(found.step));
	}
	password_files_close(&files);
}

bool
rotation_accept_old(struct rotation *rotate, const struct password *old)
{
	struct reason why;

	if (rotate->step != CTL_ROTATION_BEFORE ||
	    !set_second(rotate, old, &why))
		return false;
	rotate->step = CTL_ROTATION_COMMITTED;
	rotate->held = rotate->from_start = true;
	return true;
}

bool
rotation_from_start(const struct rotation *rotate)
{
	return rotate->from_start;
}

const struct password *
rotation_old_held(const struct rotation *rotate)
{
	return rotate->held && rotate->step == CTL_ROTATION_COMMITTED
	    ? rotate->password[1]
	    : NULL;
}

enum ctl_rotation_step
rotation_step(const struct rotation *rotate)
{
	return rotate->step;
}

struct password_slot
rotation_slot(const struct rotation *rotate, size_t index)
{
	struct password_slot slot = {
	    rotate->password[index], rotate->serial[index]};

	return slot;
}

const struct password_place *
rotation_place(const struct rotation *rotate)
{
	return &rotate->place;
}

static void
swap(struct rotation *rotate)
{
	struct password *password = rotate->password[0];
	uint32_t serial = rotate->serial[0];

	rotate->password[0] = rotate->password[1];
	rotate->serial[0] = rotate->serial[1];
	rotate->password[1] = password;
	rotate->serial[1] = serial;
}

/*
 * Revokes a password. The sessions that it authenticated may continue for
 * ROTATION_GRACE. At most DROPS_WAITING revoked passwords may have such
 * sessions. If there are more, the sessions of the password that was revoked
 * first end now.
 *
 * The array "drops" always has a free entry. Each step of a rotation revokes at
 * most two passwords, so two steps need at most four entries. After two steps
 * at the latest, rotation_expire() frees the entries of all passwords whose
 * sessions must end. At most DROPS_WAITING (4) of the DROPS_MAX (8) entries
 * then remain in use, so at least four are free for the next two steps.
 */
static void
drop(struct rotation *rotate, size_t index, uint64_t now)
{
	struct drop *each, *place = &rotate->drops[0], *first = NULL;
	size_t waiting = 0;

	for (size_t i = 0; i < DROPS_MAX; i++) {
		each = &rotate->drops[i];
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
	place->serial = rotate->serial[index];
	place->at = now + ROTATION_GRACE;
	make_mark(rotate->password[index], place->mark);
	password_free(rotate->password[index]);
	rotate->password[index] = NULL;
	rotate->serial[index] = 0;
}

static bool
set_second(struct rotation *rotate, const struct password *password,
    struct reason *why)
{
	rotate->password[1] = password_copy(password);
	if (rotate->password[1] == NULL)
		return fail(why, CAUSE_ROTATION_MEMORY, "");
	rotate->serial[1] = serial_of(rotate, password);
	return true;
}

bool
rotation_may_generate(const struct rotation *rotate, struct reason *why)
{
	return !is_held(&rotate->place) ||
	    fail(why, CAUSE_PASSWORD_GENERATED, rotate->place.path);
}

static bool
may_stage(const struct rotation *rotate, const struct password *password,
    bool generated, struct reason *why)
{
	const char *path = rotate->place.path;

	if (rotate->place.kind == PASSWORD_ENVIRONMENT)
		return fail(why, CAUSE_PASSWORD_ENVIRONMENT, path);
	if (generated && !rotation_may_generate(rotate, why))
		return false;
	if (rotate->step == CTL_ROTATION_COMMITTED)
		return fail(why, CAUSE_ROTATION_UNFINISHED, "");
	if (rotate->step == CTL_ROTATION_STAGED &&
	    !password_equal(password, rotate->password[1]))
		return fail(why, CAUSE_ROTATION_STAGED, "");
	if (password_equal(password, rotate->password[0]))
		return fail(why, CAUSE_PASSWORD_SAME, "");
	return true;
}

bool
rotation_stage(struct rotation *rotate, const struct password *password,
    bool generated, struct reason *why)
{
	/* Check again whether we can write to the password's file. */
	if (rotate->step == CTL_ROTATION_BEFORE)
		rotate->held = is_held(&rotate->place);
	if (!may_stage(rotate, password, generated, why))
		return false;
	if (!rotate->held && !with_files(rotate, stage_files, password, why))
		return false;
	if (rotate->step == CTL_ROTATION_STAGED)
		return true;
	if (!set_second(rotate, password, why))
		return false;
	rotate->step = CTL_ROTATION_STAGED;
	return true;
}

/*
 * Opens the password files and calls "step", which changes them. Besides the
 * password in use, this step may need another one, which is given in "other".
 */
static bool
with_files(const struct rotation *rotate, files_step *step,
    const struct password *other, struct reason *why)
{
	struct password_files files;
	bool done;

	if (!password_files_open(&files, rotate->place.path, why))
		return false;
	done = step(rotate, &files, other, why);
	password_files_close(&files);
	return done;
}

static bool
stage_files(const struct rotation *rotate, struct password_files *files,
    const struct password *new, struct reason *why)
{
	const char *path = rotate->place.path;

	if (!password_equal(files->file[PASSWORD_NOW], rotate->password[0]))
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
rotation_commit(struct rotation *rotate, struct reason *why)
{
	if (rotate->step == CTL_ROTATION_BEFORE)
		return fail(why, CAUSE_ROTATION_NOT_STAGED, "");
	if (rotate->step == CTL_ROTATION_COMMITTED)
		return true;
	if (!rotate->held &&
	    !with_files(rotate, commit_files, rotate->password[1], why))
		return false;
	swap(rotate);
	rotate->step = CTL_ROTATION_COMMITTED;
	log_info("password changed: the new one is in use, the old one is "
		 "still accepted");
	return true;
}

/*
 * Succeeds also if another daemon that uses the same password files has
 * committed them already.
 */
static bool
commit_files(const struct rotation *rotate, struct password_files *files,
    const struct password *new, struct reason *why)
{
	const char *path = rotate->place.path;

	if (password_equal(files->file[PASSWORD_NOW], new))
		return true;
	if (!password_equal(files->file[PASSWORD_NOW], rotate->password[0]))
		return fail(why, CAUSE_PASSWORD_NEITHER, path);
	if (files->file[PASSWORD_NEXT] != NULL &&
	    !password_equal(files->file[PASSWORD_NEXT], new))
		return fail(why, CAUSE_NEXT_OTHER, path);
	return move_over(files, PASSWORD_PREV, PASSWORD_NEXT, new, why);
}

bool
rotation_abort(struct rotation *rotate, uint64_t now, struct reason *why)
{
	switch (rotate->step) {
	case CTL_ROTATION_STAGED:
		if (!rotate->held &&
		    !with_files(
			rotate, unstage_files, rotate->password[1], why))
			return false;
		drop(rotate, 1, now);
		rotate->step = CTL_ROTATION_BEFORE;
		log_info("password rotation aborted: the new password is "
			 "forgotten");
		return true;
	case CTL_ROTATION_COMMITTED:
		/*
		 * If the daemon was started with a new password, do not go back
		 * to the old one: a peer that has only the old one may have
		 * sent this request, and must not undo the operator's change.
		 */
		if (rotate->from_start)
			return fail(why, CAUSE_ROTATION_NO_ABORT, "");
		if (!rotate->held &&
		    !with_files(rotate, undo_files, rotate->password[1], why))
			return false;
		swap(rotate);
		rotate->step = CTL_ROTATION_STAGED;
		log_info("password changed back to the old one; the new one is "
			 "still accepted");
		return true;
	default:
		return fail(why, CAUSE_ROTATION_NO_ABORT, "");
	}
}

static bool
unstage_files(const struct rotation *rotate, struct password_files *files,
    const struct password *new, struct reason *why)
{
	if (password_equal(files->file[PASSWORD_NOW], new))
		return fail(why, CAUSE_ROTATION_COMMITTED, rotate->place.path);
	return !password_equal(files->file[PASSWORD_NEXT], new) ||
	    password_files_remove(files, PASSWORD_NEXT, why);
}

static bool
undo_files(const struct rotation *rotate, struct password_files *files,
    const struct password *old, struct reason *why)
{
	const char *path = rotate->place.path;

	if (password_equal(files->file[PASSWORD_NOW], old))
		return true;
	if (!password_equal(files->file[PASSWORD_NOW], rotate->password[0]))
		return fail(why, CAUSE_PASSWORD_NEITHER, path);
	if (files->file[PASSWORD_PREV] == NULL)
		return fail(why, CAUSE_PREV_GONE, path);
	if (!password_equal(files->file[PASSWORD_PREV], old))
		return fail(why, CAUSE_PREV_OTHER, path);
	return move_over(files, PASSWORD_NEXT, PASSWORD_PREV, old, why);
}

static void
give_up_old(struct rotation *rotate, uint64_t now)
{
	drop(rotate, 1, now);
	rotate->step = CTL_ROTATION_BEFORE;
	rotate->from_start = false;
}

bool
rotation_finish(struct rotation *rotate, uint64_t now, struct reason *why)
{
	if (rotate->step == CTL_ROTATION_STAGED)
		return fail(why, CAUSE_ROTATION_NOT_COMMITTED, "");
	if (rotate->step == CTL_ROTATION_BEFORE)
		return fail(why, CAUSE_ROTATION_NO_FINISH, "");
	if (!(rotate->held ? source_holds_new(rotate, why)
			   : with_files(rotate, finish_files,
				 rotate->password[1], why)))
		return false;
	give_up_old(rotate, now);
	log_info("password changed: the old one is not accepted any more");
	return true;
}

bool
rotation_may_finish(const struct rotation *rotate)
{
	struct reason why;

	return !rotate->held || source_holds_new(rotate, &why);
}

static bool
source_holds_new(const struct rotation *rotate, struct reason *why)
{
	struct password *source;
	bool same;

	/*
	 * When the daemon started, it read the new password from its source, a
	 * file or a variable. So the source already holds the new password.
	 */
	if (rotate->from_start)
		return true;
	reason_set(why, CAUSE_ROTATION);
	source = password_read(rotate->place.path, why->detail);
	if (source == NULL)
		return false;
	same = password_equal(source, rotate->password[0]);
	password_free(source);
	return same ||
	    fail(why,
		rotate->place.kind == PASSWORD_CREDENTIAL
		    ? CAUSE_PASSWORD_CREDENTIAL
		    : CAUSE_PASSWORD_OLD,
		rotate->place.path);
}

static bool
finish_files(const struct rotation *rotate, struct password_files *files,
    const struct password *old, struct reason *why)
{
	if (!password_equal(files->file[PASSWORD_NOW], rotate->password[0]))
		return fail(why, CAUSE_PASSWORD_NOT_NEW, rotate->place.path);
	return !password_equal(files->file[PASSWORD_PREV], old) ||
	    password_files_remove(files, PASSWORD_PREV, why);
}

/*
 * The daemon was started with a new password, B, and still accepts the old one,
 * A. Call this when the password's source no longer holds B. This function ends
 * the rotation from A to B.
 *
 * If the source holds A again, the daemon dials with A again. It still accepts
 * B if "automatic" is true (see rotation_reload()), otherwise it revokes B. If
 * the source holds a third password, the daemon revokes A.
 */
static void
leave_start(struct rotation *rotate, const struct password *password,
    bool automatic, uint64_t now)
{
	bool back = password_equal(password, rotate->password[1]);

	if (back)
		swap(rotate);
	if (back && automatic)
		rotate->from_start = false;
	else
		give_up_old(rotate, now);
}

bool
rotation_reload(struct rotation *rotate, const struct password_place *place,
    const struct password *password, bool automatic, uint64_t now,
    struct reason *why)
{
	bool moved = place->kind != rotate->place.kind ||
	    strcmp(place->path, rotate->place.path) != 0;
	struct password_place before = rotate->place;
	bool held = rotate->held, done;

	if (rotate->from_start &&
	    !password_equal(password, rotate->password[0]))
		leave_start(rotate, password, automatic, now);
	if (moved && rotate->step != CTL_ROTATION_BEFORE)
		return fail(why, CAUSE_PASSWORD_MOVED, place->path);
	rotate->place = *place;
	/*
	 * rotate->held says that passwords are rotated only in memory. Do not
	 * change it during a rotation, because a rotation that began in memory
	 * cannot be continued from the files.
	 */
	if (rotate->step == CTL_ROTATION_BEFORE)
		rotate->held = is_held(place);
	done = rotate->held ? reload_held(rotate, password, automatic, now, why)
			    : reload_files(rotate, automatic, now, why);
	if (!done) {
		rotate->place = before;
		rotate->held = held;
	}
	return done;
}

static bool
is_ours(const struct rotation *rotate, const struct password *password)
{
	return password_equal(password, rotate->password[0]) ||
	    password_equal(password, rotate->password[1]);
}

static bool
reload_files(
    struct rotation *rotate, bool automatic, uint64_t now, struct reason *why)
{
	struct password_files files;
	struct found found;
	bool done;

	if (!password_files_open(&files, rotate->place.path, why))
		return false;
	found = files_say(&files);
	if (rotate->step == CTL_ROTATION_STAGED &&
	    was_put_in_place(rotate, &files))
		done = commit_put_in_place(rotate, &files, why);
	else if (is_ours(rotate, found.first) ||
	    (found.step != CTL_ROTATION_BEFORE &&
		rotate->step == CTL_ROTATION_BEFORE))
		done = adopt(rotate, &found, now, why);
	else if (!may_replace(rotate, automatic, why))
		done = false;
	else if (!automatic)
		done = replace(rotate, found.first, now, why);
	else
		done = password_files_write(
			   &files, PASSWORD_PREV, rotate->password[0], why) &&
		    replace_slowly(rotate, found.first, now, why);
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
    const struct rotation *rotate, const struct password_files *files)
{
	return files->file[PASSWORD_PREV] == NULL &&
	    password_equal(files->file[PASSWORD_NOW], rotate->password[1]) &&
	    password_equal(files->file[PASSWORD_NEXT], rotate->password[1]);
}

static bool
commit_put_in_place(
    struct rotation *rotate, struct password_files *files, struct reason *why)
{
	if (!password_files_write(
		files, PASSWORD_PREV, rotate->password[0], why) ||
	    !password_files_remove(files, PASSWORD_NEXT, why))
		return false;
	swap(rotate);
	rotate->step = CTL_ROTATION_COMMITTED;
	return true;
}

/*
 * Reloads the password from a source that weaved cannot change. During a
 * rotation, the source may still have the old password. That does not end the
 * rotation, because the operator may update the source later.
 */
static bool
reload_held(struct rotation *rotate, const struct password *password,
    bool automatic, uint64_t now, struct reason *why)
{
	if (rotate->step == CTL_ROTATION_STAGED &&
	    password_equal(password, rotate->password[1])) {
		swap(rotate);
		rotate->step = CTL_ROTATION_COMMITTED;
		return true;
	}
	if (is_ours(rotate, password))
		return true;
	if (!may_replace(rotate, automatic, why))
		return false;
	return automatic ? replace_slowly(rotate, password, now, why)
			 : replace(rotate, password, now, why);
}

static bool
may_replace(const struct rotation *rotate, bool automatic, struct reason *why)
{
	if (rotate->step == CTL_ROTATION_BEFORE ||
	    (rotate->step == CTL_ROTATION_COMMITTED && automatic))
		return true;
	/*
	 * While the file has neither the old nor the new password, all steps of
	 * the rotation fail, even "abort".
	 */
	return fail(why,
	    rotate->step == CTL_ROTATION_COMMITTED && !rotate->held
		? CAUSE_PASSWORD_THIRD_PREV
		: CAUSE_PASSWORD_THIRD,
	    rotate->place.path);
}

static bool
replace(struct rotation *rotate, const struct password *password, uint64_t now,
    struct reason *why)
{
	if (!set_second(rotate, password, why))
		return false;
	swap(rotate);
	drop(rotate, 1, now);
	return true;
}

/*
 * Makes the new password primary, but still accepts the one that was primary
 * until now, as after a rotation's step "commit". If an earlier rotation is not
 * finished, revokes that rotation's old password.
 */
static bool
replace_slowly(struct rotation *rotate, const struct password *password,
    uint64_t now, struct reason *why)
{
	struct password *copy = password_copy(password);

	if (copy == NULL)
		return fail(why, CAUSE_ROTATION_MEMORY, "");
	if (rotate->step == CTL_ROTATION_COMMITTED)
		drop(rotate, 1, now);
	rotate->password[1] = copy;
	rotate->serial[1] = serial_of(rotate, copy);
	swap(rotate);
	rotate->step = CTL_ROTATION_COMMITTED;
	return true;
}

/*
 * Uses the passwords found in the files. Passwords that are already in use keep
 * their serials.
 */
static bool
adopt(struct rotation *rotate, const struct found *found, uint64_t now,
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
			if (password_equal(copy[i], rotate->password[j]))
				serial[i] = rotate->serial[j];
		if (serial[i] == 0)
			serial[i] = serial_of(rotate, copy[i]);
	}
	for (size_t j = 0; j < 2; j++) {
		uint32_t old = rotate->serial[j];

		if (old != 0 && old != serial[0] && old != serial[1])
			drop(rotate, j, now);
		password_free(rotate->password[j]);
	}
	memcpy(rotate->password, copy, sizeof(copy));
	memcpy(rotate->serial, serial, sizeof(serial));
	rotate->step = found->step;
	return true;
}

struct rotation *
rotation_copy(const struct rotation *rotate, struct reason *why)
{
	struct rotation *copy = malloc(sizeof(*copy));

	if (copy != NULL) {
		*copy = *rotate;
		copy->password[0] = password_copy(rotate->password[0]);
		if (rotate->password[1] != NULL)
			copy->password[1] = password_copy(rotate->password[1]);
		if (copy->password[0] != NULL &&
		    (copy->password[1] != NULL || rotate->password[1] == NULL))
			return copy;
	}
	rotation_free(copy);
	fail(why, CAUSE_ROTATION_MEMORY, "");
	return NULL;
}

bool
rotation_take_over(struct rotation **rotate, struct rotation *next)
{
	struct rotation *before = *rotate;
	bool changed =
	    memcmp(before->serial, next->serial, sizeof(next->serial)) != 0;

	if (next->step != before->step)
		log_info("password changed; state of the rotation: %s",
		    rotation_step_text(next->step));
	else if (next->serial[0] != before->serial[0])
		log_info("password changed: new connections use the new one");
	*rotate = next;
	rotation_free(before);
	return changed;
}

bool
rotation_found_finished(
    const struct rotation *rotate, const struct rotation *next)
{
	size_t new = rotate->step == CTL_ROTATION_STAGED ? 1 : 0;

	return rotate->step != CTL_ROTATION_BEFORE &&
	    next->step == CTL_ROTATION_BEFORE &&
	    next->serial[0] == rotate->serial[new];
}

uint32_t
rotation_expire(struct rotation *rotate, uint64_t now)
{
	for (size_t i = 0; i < DROPS_MAX; i++) {
		uint32_t serial = rotate->drops[i].serial;

		if (serial == 0 || rotate->drops[i].at > now)
			continue;
		rotate->drops[i].serial = 0;
		return serial;
	}
	return 0;
}

uint64_t
rotation_next(const struct rotation *rotate)
{
	uint64_t next = ROTATION_NEVER;

	for (size_t i = 0; i < DROPS_MAX; i++)
		if (rotate->drops[i].serial != 0 && rotate->drops[i].at < next)
			next = rotate->drops[i].at;
	return next;
}

void
rotation_describe(
    const struct rotation *rotate, uint64_t now, struct ctl_rotation *row)
{
	uint64_t next = rotation_next(rotate);
	char path[PATH_MAX + PASSWORD_FILES_SUFFIX_MAX];

	memset(row, 0, sizeof(*row));
	row->step = (uint32_t)rotate->step;
	row->held = rotate->held;
	if (next != ROTATION_NEVER && next > now)
		row->expires = (uint32_t)((next - now + 999) / 1000);
	strlcpy(row->source, rotate->place.path, sizeof(row->source));
	if (rotate->held || rotate->step == CTL_ROTATION_BEFORE)
		return;
	password_files_path(rotate->place.path,
	    rotate->step == CTL_ROTATION_STAGED ? PASSWORD_NEXT : PASSWORD_PREV,
	    path, sizeof(path));
	strlcpy(row->other, path, sizeof(row->other));
}

const char *
rotation_step_text(enum ctl_rotation_step step)
{
	static const char *const texts[] = {
	    [CTL_ROTATION_BEFORE] = "no rotation under way",
	    [CTL_ROTATION_STAGED] = "staged",
	    [CTL_ROTATION_COMMITTED] = "committed",
	};

	return texts[step];
}
