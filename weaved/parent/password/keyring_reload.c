/*
 * Follows a password's source when the configuration is read again. What
 * happens depends on the password that the source now has:
 *
 *     the staged one     the rotation becomes "committed"
 *     another of ours    we adopt the step that the files show; a read-only
 *                        source changes nothing
 *     an unknown one     it replaces ours, if may_replace() allows that
 *
 * With "automatic" (password-reload: rotate), a replaced password is still
 * accepted, as after a commit. Otherwise it is revoked immediately. Two cases
 * come first: end_start_rotation(), and files that show a rotation while we are
 * in none, which we adopt.
 */
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/parent/password/keyring_internal.h"

static bool reload_files(struct keyring *, bool, uint64_t, struct reason *);
static bool was_committed_by_hand(
    const struct keyring *, const struct password_files *);
static bool complete_commit(
    struct keyring *, struct password_files *, struct reason *);
static bool reload_read_only(
    struct keyring *, const struct password *, bool, uint64_t, struct reason *);
static bool may_replace(const struct keyring *, bool, struct reason *);
static bool replace_at_once(
    struct keyring *, const struct password *, uint64_t, struct reason *);
static bool replace_gracefully(
    struct keyring *, const struct password *, uint64_t, struct reason *);
static bool adopt_files(
    struct keyring *, const struct found *, uint64_t, struct reason *);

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
end_start_rotation(struct keyring *keyring, const struct password *password,
    bool automatic, uint64_t now)
{
	bool back = password_equal(password, keyring->password[SECONDARY]);

	if (back)
		swap_slots(keyring);
	if (back && automatic)
		keyring->from_start = false;
	else
		keyring_give_up_old(keyring, now);
}

static bool
has_moved(const struct keyring *keyring, const struct password_source *source)
{
	return source->origin != keyring->source.origin ||
	    strcmp(source->path, keyring->source.path) != 0;
}

/* Only a new source, a commit by hand and a graceful replacement write. */
bool
keyring_reload_writes(const struct keyring *keyring,
    const struct password_source *source, const struct password *password,
    bool automatic)
{
	if (has_moved(keyring, source))
		return true;
	return !password_equal(password, keyring->password[PRIMARY]) &&
	    (automatic || keyring->step == CTL_ROTATION_STAGED) &&
	    !keyring_is_read_only(keyring);
}

bool
keyring_reload(struct keyring *keyring, const struct password_source *source,
    const struct password *password, bool automatic, uint64_t now,
    struct reason *why)
{
	const bool moved = has_moved(keyring, source);
	struct password_source before = keyring->source;
	bool was_in_memory = keyring->in_memory, done;

	if (keyring->from_start &&
	    !password_equal(password, keyring->password[PRIMARY]))
		end_start_rotation(keyring, password, automatic, now);
	if (moved && keyring->step != CTL_ROTATION_BEFORE)
		return fail(why, CAUSE_PASSWORD_MOVED, source->path);
	keyring->source = *source;
	/*
	 * Keep "in_memory" during a rotation, because a rotation that began in
	 * memory cannot be continued from the files.
	 */
	if (keyring->step == CTL_ROTATION_BEFORE)
		keyring->in_memory = keyring_is_read_only(keyring);
	done = keyring->in_memory
	    ? reload_read_only(keyring, password, automatic, now, why)
	    : reload_files(keyring, automatic, now, why);
	if (!done) {
		keyring->source = before;
		keyring->in_memory = was_in_memory;
	}
	return done;
}

static bool
is_ours(const struct keyring *keyring, const struct password *password)
{
	return password_equal(password, keyring->password[PRIMARY]) ||
	    password_equal(password, keyring->password[SECONDARY]);
}

/*
 * Returns true if we can adopt the files as they are: FILE has one of our
 * passwords, or the files show a rotation while we are in none.
 */
static bool
may_adopt(const struct keyring *keyring, const struct found *found)
{
	return is_ours(keyring, found->first) ||
	    (found->step != CTL_ROTATION_BEFORE &&
		keyring->step == CTL_ROTATION_BEFORE);
}

/*
 * Follows the password files: a commit by hand, the step that another daemon
 * has reached, or else a password that replaces ours.
 */
static bool
reload_files(
    struct keyring *keyring, bool automatic, uint64_t now, struct reason *why)
{
	struct password_files files;
	struct found found;
	bool done;

	if (!password_files_open(&files, keyring->source.path, why))
		return false;
	found = keyring_files_state(&files);
	if (keyring->step == CTL_ROTATION_STAGED &&
	    was_committed_by_hand(keyring, &files))
		done = complete_commit(keyring, &files, why);
	else if (may_adopt(keyring, &found))
		done = adopt_files(keyring, &found, now, why);
	else if (!may_replace(keyring, automatic, why))
		done = false;
	else if (!automatic)
		done = replace_at_once(keyring, found.first, now, why);
	else
		done = password_files_write(&files, PASSWORD_PREV,
			   keyring->password[PRIMARY], why) &&
		    replace_gracefully(keyring, found.first, now, why);
	password_files_close(&files);
	return done;
}

/*
 * Returns true if somebody has written the new password to FILE by hand. Then
 * FILE.next still exists and FILE.prev does not. After a commit by a daemon, it
 * is the other way round.
 */
static bool
was_committed_by_hand(
    const struct keyring *keyring, const struct password_files *files)
{
	return files->file[PASSWORD_PREV] == NULL &&
	    password_equal(
		files->file[PASSWORD_NOW], keyring->password[SECONDARY]) &&
	    password_equal(
		files->file[PASSWORD_NEXT], keyring->password[SECONDARY]);
}

/* Completes the operator's commit: makes FILE.prev and removes FILE.next. */
static bool
complete_commit(
    struct keyring *keyring, struct password_files *files, struct reason *why)
{
	if (!password_files_write(
		files, PASSWORD_PREV, keyring->password[PRIMARY], why) ||
	    !password_files_remove(files, PASSWORD_NEXT, why))
		return false;
	swap_slots(keyring);
	keyring->step = CTL_ROTATION_COMMITTED;
	return true;
}

/*
 * Reloads the password from a source that weaved cannot change. During a
 * rotation, the source may still have the old password. That does not end the
 * rotation, because the operator may update the source later.
 */
static bool
reload_read_only(struct keyring *keyring, const struct password *password,
    bool automatic, uint64_t now, struct reason *why)
{
	if (keyring->step == CTL_ROTATION_STAGED &&
	    password_equal(password, keyring->password[SECONDARY])) {
		swap_slots(keyring);
		keyring->step = CTL_ROTATION_COMMITTED;
		return true;
	}
	if (is_ours(keyring, password))
		return true;
	if (!may_replace(keyring, automatic, why))
		return false;
	return automatic ? replace_gracefully(keyring, password, now, why)
			 : replace_at_once(keyring, password, now, why);
}

/* Returns true if an unknown password may replace ours in the current step. */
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
	    keyring->step == CTL_ROTATION_COMMITTED && !keyring->in_memory
		? CAUSE_PASSWORD_THIRD_PREV
		: CAUSE_PASSWORD_THIRD,
	    keyring->source.path);
}

/* Makes the password primary, and revokes the previous primary one. */
static bool
replace_at_once(struct keyring *keyring, const struct password *password,
    uint64_t now, struct reason *why)
{
	if (!keyring_set_second(keyring, password, why))
		return false;
	swap_slots(keyring);
	keyring_revoke(keyring, SECONDARY, now);
	return true;
}

/*
 * Makes the new password primary, but still accepts the one that was primary
 * until now, as after a rotation's step "commit". If an earlier rotation is not
 * finished, revokes that rotation's old password.
 */
static bool
replace_gracefully(struct keyring *keyring, const struct password *password,
    uint64_t now, struct reason *why)
{
	struct password *copy = password_copy(password);

	if (copy == NULL)
		return fail(why, CAUSE_ROTATION_MEMORY, "");
	if (keyring->step == CTL_ROTATION_COMMITTED)
		keyring_revoke(keyring, SECONDARY, now);
	keyring->password[SECONDARY] = copy;
	keyring->serial[SECONDARY] = keyring_assign_serial(keyring, copy);
	swap_slots(keyring);
	keyring->step = CTL_ROTATION_COMMITTED;
	return true;
}

/* Returns the serial under which we use this password, or assigns one. */
static uint32_t
claim_serial(struct keyring *keyring, const struct password *password)
{
	uint32_t serial = 0;

	for (size_t i = 0; i < PASSWORD_SLOTS; i++)
		if (password_equal(password, keyring->password[i]))
			serial = keyring->serial[i];
	return serial != 0 ? serial : keyring_assign_serial(keyring, password);
}

/*
 * Uses the passwords found in the files. Passwords that are already in use keep
 * their serials.
 */
static bool
adopt_files(struct keyring *keyring, const struct found *found, uint64_t now,
    struct reason *why)
{
	struct password *copy[2] = {password_copy(found->first),
	    found->second == NULL ? NULL : password_copy(found->second)};
	uint32_t serial[2] = {0, 0};

	if (copy[PRIMARY] == NULL ||
	    (found->second != NULL && copy[SECONDARY] == NULL)) {
		password_free(copy[PRIMARY]);
		password_free(copy[SECONDARY]);
		return fail(why, CAUSE_ROTATION_MEMORY, "");
	}
	for (size_t i = 0; i < PASSWORD_SLOTS; i++)
		if (copy[i] != NULL)
			serial[i] = claim_serial(keyring, copy[i]);
	/* Revoke the passwords that the files no longer have. */
	for (size_t j = 0; j < PASSWORD_SLOTS; j++) {
		uint32_t old = keyring->serial[j];

		if (old != 0 && old != serial[PRIMARY] &&
		    old != serial[SECONDARY])
			keyring_revoke(keyring, j, now);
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
		copy->password[PRIMARY] =
		    password_copy(keyring->password[PRIMARY]);
		if (keyring->password[SECONDARY] != NULL)
			copy->password[SECONDARY] =
			    password_copy(keyring->password[SECONDARY]);
		if (copy->password[PRIMARY] != NULL &&
		    (copy->password[SECONDARY] != NULL ||
			keyring->password[SECONDARY] == NULL))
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
	else if (next->serial[PRIMARY] != before->serial[PRIMARY])
		log_info("password changed: new connections use the new one");
	*keyring = next;
	keyring_free(before);
	return changed;
}

void
keyring_swap(struct keyring *a, struct keyring *b)
{
	const struct keyring of_a = *a;

	*a = *b;
	*b = of_a;
}

bool
keyring_found_finished(
    const struct keyring *keyring, const struct keyring *next)
{
	size_t new_slot =
	    keyring->step == CTL_ROTATION_STAGED ? SECONDARY : PRIMARY;

	return keyring->step != CTL_ROTATION_BEFORE &&
	    next->step == CTL_ROTATION_BEFORE &&
	    next->serial[PRIMARY] == keyring->serial[new_slot];
}
