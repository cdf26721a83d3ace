/*
 * Each kind of password has a keyring with two slots: 0 has the password that
 * this host dials with, and 1 a second one that it accepts during a rotation. A
 * "serial" is the number that stands for a password, for example in a session.
 *
 * A reload and each step of a rotation may write the password's files. So they
 * work on copies of the keyrings, as a job for the disk (disk.h), and the
 * copies replace the keyrings if that succeeds. They and the start then take
 * the same path:
 *
 *    apply()        saves the passwords for a restart, gives them to the key
 *                   exchange of version 2, and begins to stretch them
 *    on_applied()   runs when version 3 has the stretched keys: notifies the
 *                   engine, re-authenticates sessions if necessary, and sets
 *                   the timer that ends the sessions of revoked passwords
 *
 * passwords_changing() is true from the beginning of the job until
 * on_applied().
 */
#include <sys/stat.h>

#include <string.h>

#include "common/files/history.h"
#include "common/log.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/state/password_dates.h"
#include "weaved/parent/keys/revocation.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/keys/stretch.h"
#include "weaved/parent/password/previous.h"
#include "weaved/privsep/child.h"

#define REDATE_MS 10000
#define AHEAD_SECONDS 60 /* by which a password's date may be in the future */

#define HOUR_MS 3600000

static struct {
	/* saves passwords for the next daemon, or NULL if none are saved */
	struct prev_password_file *previous[PASSWORD_KINDS];
	/* serial of the latest password in slot 0 that a peer has, too, or 0 */
	uint32_t peer_accepted[PASSWORD_KINDS];
	/*
	 * when this daemon stops accepting the old password that the previous
	 * daemon left, ms of CLOCK_BOOTTIME
	 */
	uint64_t old_until[PASSWORD_KINDS];
	struct event *expiry;
	void (*changed)(void); /* see passwords_start() */
	/*
	 * Serials of the passwords for protocol version 3, kept to notice when
	 * these passwords change: the one that this host dials with, and the
	 * second one that it accepts, or 0 if there is none.
	 */
	uint32_t primary;
	uint32_t second;
	/* the last change has not reached the key exchanges yet */
	bool changing;
	/*
	 * The date of each password in use. Saved here, because its file may
	 * have been written again since we read it.
	 */
	struct state_password_date dates[PASSWORD_KINDS];
	struct event *redate; /* lets these follow the clock */
	struct reason not_used; /* why the source's password is not in use */
} passwords;

/* The reload or step that is in progress. */
static struct {
	struct disk_job job;
	passwords_result *done; /* NULL if there is none */
	/* the copies; NULL for a keyring that remains as it is */
	struct keyring *next[PASSWORD_KINDS];
	char path[PATH_MAX]; /* of a password whose files may be written */
	bool succeeded;
	struct reason why; /* if it has not */
	/* for a step */
	enum password_kind kind;
	enum ctl_rotate_action action;
	struct password *password;
	bool generated;
	/* for a reload */
	struct passwords_read read;
	bool automatic;
	struct reason not_used;
} change;

static void apply(void);
static void on_applied(void);
static void reauthenticate(void);
static void watch_expiry(void);
static void expire(evutil_socket_t, short, void *);

void
passwords_check(struct reason *warning)
{
	for (int i = 0; i < PASSWORD_KINDS; i++)
		if (keyrings[i] != NULL)
			password_warn_of_stray_text(
			    keyring_slot(keyrings[i], 0).password,
			    keyring_source(keyrings[i]), warning);
	if (passwords.not_used.cause != CAUSE_NONE)
		*warning = passwords.not_used;
}

void
passwords_keep(const struct conf *conf, const struct state *state)
{
	uint8_t secret[MEMFILE_SECRET_LEN];

	/* Also needed if not wanted, because a reload can change that. */
	if (state_secret(state, secret, sizeof(secret)) == 0) {
		stretch_keep(conf->control_socket, secret);
		for (size_t i = 0; i < PASSWORD_KINDS; i++)
			passwords.previous[i] =
			    prev_password_new(conf->control_socket, secret,
				i == PASSWORD_HARDENED);
	}
	explicit_bzero(secret, sizeof(secret));
	if (conf->set.encryption == CONF_ENCRYPTION_NONE)
		passwords_forget();
	else if (!passwords_are_kept(conf))
		for (size_t i = 0; i < PASSWORD_KINDS; i++)
			prev_password_remove(passwords.previous[i]);
	else if (passwords.previous[PASSWORD_COMMON] == NULL)
		log_warn(
		    "the directory of %s is not a tmpfs, so weaved does not "
		    "save its password there; after a restart with a new "
		    "password, peers with the old password cannot connect",
		    conf->control_socket);
}

void
passwords_forget(void)
{
	for (size_t i = 0; i < PASSWORD_KINDS; i++) {
		prev_password_remove(passwords.previous[i]);
		prev_password_free(passwords.previous[i]);
		passwords.previous[i] = NULL;
	}
}

/*
 * Makes a keyring of the password that was read, and of those that the daemon
 * saved before its restart. If the password has changed since then, the old one
 * is still accepted for a while.
 */
static void
load_keyring(struct passwords_read *read, enum password_kind kind)
{
	struct prev_password_entry entries[PREV_PASSWORDS_MAX];
	const struct password *old;
	struct password **password = &read->password[kind];
	bool peer_accepted;

	prev_password_load(passwords.previous[kind], entries);
	/* Go on with the last password instead of a guessable one. */
	if (passwords_refuse_guessable(read, kind, &passwords.not_used)) {
		if (passwords_last_in_use(entries) == NULL)
			fatalx("the saved password has gone");
		**password = *passwords_last_in_use(entries);
	}
	keyrings[kind] = keyring_new(&read->source[kind], *password);
	if (keyrings[kind] == NULL)
		fatalx("no memory for the password");
	old = prev_password_choose(entries, *password, prev_password_uptime(),
	    &passwords.old_until[kind], &peer_accepted);
	if (peer_accepted)
		passwords.peer_accepted[kind] =
		    keyring_slot(keyrings[kind], 0).serial;
	if (old != NULL && keyring_accept_old(keyrings[kind], old))
		log_info("password changed: the old one is still accepted, "
			 "until all peers have the new one, for at most %u "
			 "h",
		    (unsigned)(passwords_old_left(kind) / HOUR_MS + 1));
	for (size_t i = 0; i < PREV_PASSWORDS_MAX; i++)
		password_free(entries[i].password);
}

/*
 * Saves the passwords of this kind, which load_keyring() reads after a restart.
 * Entry 0 is the password that we dial with, but only if a peer has accepted
 * it, because a new one may be a mistake. Entry 1 is the old password of a
 * committed rotation, if only our memory has it.
 */
static void
save_for_restart(enum password_kind kind)
{
	struct prev_password_entry entries[PREV_PASSWORDS_MAX] = {{NULL, 0}};
	struct keyring *keyring = keyrings[kind];
	const struct password *old;

	if (keyring == NULL || passwords.previous[kind] == NULL)
		return;
	if (!passwords_are_kept(parent.conf)) {
		prev_password_remove(passwords.previous[kind]);
		return;
	}
	if (passwords.peer_accepted[kind] == keyring_slot(keyring, 0).serial)
		entries[0].password =
		    password_copy(keyring_slot(keyrings[kind], 0).password);
	if ((old = keyring_old_held(keyring)) != NULL) {
		entries[1].password = password_copy(old);
		if (keyring_accepts_inherited(keyring))
			entries[1].ends = passwords.old_until[kind];
	}
	prev_password_save(passwords.previous[kind], entries);
	for (size_t i = 0; i < PREV_PASSWORDS_MAX; i++)
		password_free(entries[i].password);
}

void
passwords_configure(void)
{
	for (enum password_kind i = 0; i < PASSWORD_KINDS; i++)
		save_for_restart(i);
}

void
passwords_mark_accepted(uint32_t serial)
{
	for (enum password_kind i = 0; i < PASSWORD_KINDS; i++)
		if (serial != 0 && serial != passwords.peer_accepted[i] &&
		    serial == keyring_slot(keyrings[i], 0).serial) {
			passwords.peer_accepted[i] = serial;
			save_for_restart(i);
		}
}

uint64_t
passwords_old_left(enum password_kind kind)
{
	uint64_t now = prev_password_uptime(), ends = passwords.old_until[kind];

	return ends > now ? ends - now : 0;
}

void
passwords_start(struct passwords_read *read, void (*changed)(void))
{
	passwords.changed = changed;
	for (enum password_kind i = 0; i < PASSWORD_KINDS; i++)
		if (read->password[i] != NULL)
			load_keyring(read, i);
	apply();
}

/* Runs the change. One that writes nothing does not wait for the disk. */
static void
run_change(bool writes)
{
	change.job.queue = DISK_KEYS;
	change.job.path = change.path;
	if (writes)
		disk_add(&change.job);
	else
		change.job.done(&change.job, change.job.write(&change.job));
}

/* Frees what is left of the change, and reports its result. */
static void
end_change(void)
{
	const struct reason why = change.succeeded ? *REASON(NONE) : change.why;
	passwords_result *done = change.done;

	for (size_t i = 0; i < PASSWORD_KINDS; i++) {
		keyring_free(change.next[i]);
		change.next[i] = NULL;
	}
	passwords_free_read(&change.read);
	password_free(change.password);
	change.password = NULL;
	change.succeeded = false;
	change.done = NULL;
	done(&why);
}

/* Like step_copy(), this reports by "change", because it has no errno. */
static int
reload_copies(struct disk_job *job)
{
	for (size_t i = 0; i < PASSWORD_KINDS; i++)
		if (change.next[i] != NULL &&
		    !keyring_reload(change.next[i], &change.read.source[i],
			change.read.password[i], change.automatic, proc_now(),
			&change.why))
			return 0;
	change.succeeded = true;
	return 0;
}

/* Replaces the keyrings by their copies, if all were reloaded. */
static void
reload_done(struct disk_job *job, int error)
{
	bool changed = false;

	if (!change.succeeded) {
		end_change();
		return;
	}
	for (enum password_kind i = 0; i < PASSWORD_KINDS; i++) {
		if (change.next[i] == NULL)
			continue;
		if (keyring_found_finished(keyrings[i], change.next[i]))
			rotation_driver_finishing(i);
		if (keyring_take_over(&keyrings[i], change.next[i]))
			changed = true;
		change.next[i] = NULL;
	}
	if (memcmp(&change.not_used, &passwords.not_used,
		sizeof(change.not_used)) != 0) {
		passwords.not_used = change.not_used;
		passwords.changed();
	}
	if (changed)
		apply();
	end_change();
}

void
passwords_reload(struct passwords_read *read, const struct conf *conf,
    passwords_result *done)
{
	bool writes = false;

	change.job.write = reload_copies;
	change.job.done = reload_done;
	change.done = done;
	change.read = *read;
	change.automatic = conf->set.password_reload == CONF_PASSWORD_ROTATE;
	reason_set(&change.not_used, CAUSE_NONE);
	if (rotation_driver_waits()) {
		reason_set(&change.why, CAUSE_ROTATION_RUNNING);
		end_change();
		return;
	}
	for (size_t i = 0; i < PASSWORD_KINDS; i++) {
		const struct keyring *keyring = keyrings[i];

		if (keyring == NULL ||
		    passwords_refuse_guessable(read, i, &change.not_used))
			continue;
		if ((change.next[i] = keyring_copy(keyring, &change.why)) ==
		    NULL) {
			end_change();
			return;
		}
		if (keyring_reload_writes(keyring, &read->source[i],
			read->password[i], change.automatic)) {
			writes = true;
			strlcpy(change.path, read->source[i].path,
			    sizeof(change.path));
		}
	}
	run_change(writes);
}

void
passwords_free(void)
{
	if (passwords.expiry != NULL)
		event_free(passwords.expiry);
	for (size_t i = 0; i < PASSWORD_KINDS; i++) {
		keyring_free(keyrings[i]);
		prev_password_free(passwords.previous[i]);
	}
	memset(&passwords, 0, sizeof(passwords));
	stretch_free();
}

struct keyring *
passwords_keyring(enum password_kind kind)
{
	return keyrings[kind];
}

void
passwords_files(const char *paths[PASSWORD_KINDS + 1])
{
	for (size_t i = 0; i < PASSWORD_KINDS; i++) {
		const struct password_source *source;

		if (keyrings[i] == NULL)
			continue;
		source = keyring_source(keyrings[i]);
		if (source->origin == PASSWORD_FILE)
			*paths++ = source->path;
	}
	*paths = NULL;
}

const char *
passwords_source(void)
{
	for (size_t i = 0; i < PASSWORD_KINDS; i++)
		if (keyrings[i] != NULL)
			return keyring_source(keyrings[i])->path;
	return "";
}

/*
 * The date of a file says nothing if systemd or a kubelet writes it anew at
 * each start.
 */
static bool
has_dated_file(enum password_kind kind)
{
	return keyring_source(keyrings[kind])->origin == PASSWORD_FILE &&
	    !parent.conf->set.kubernetes;
}

/*
 * Returns when the password's file was written, or else when this host first
 * used the password.
 */
static struct state_password_date
date_of(enum password_kind kind)
{
	const struct keyring *keyring = keyrings[kind];
	const struct password *password = keyring_slot(keyring, 0).password;
	struct stat st;

	if (!has_dated_file(kind))
		return password_dates_get(parent.state,
		    kind == PASSWORD_HARDENED, password->bytes, password->len);
	if (stat(keyring_source(keyring)->path, &st) != 0 || st.st_mtime < 0)
		return (struct state_password_date){0};
	return (struct state_password_date){(uint64_t)st.st_mtime};
}

static void
redate(evutil_socket_t fd, short what, void *arg)
{
	for (enum password_kind i = 0; i < PASSWORD_KINDS; i++)
		if (keyrings[i] != NULL && !has_dated_file(i))
			passwords.dates[i] = date_of(i);
	event_after(passwords.redate, REDATE_MS);
}

void
passwords_follow_clock(void)
{
	passwords.redate = timer_new(parent.base, redate, NULL);
	event_after(passwords.redate, REDATE_MS);
}

void
passwords_describe(enum password_kind kind, struct ctl_password *row)
{
	memset(row, 0, sizeof(*row));
	if (keyrings[kind] == NULL)
		return;
	/* A date in the future is that of a wrong clock, and so unknown. */
	if (passwords.dates[kind].since < (uint64_t)time(NULL) + AHEAD_SECONDS)
		row->written = passwords.dates[kind].since;
	row->may_be_older = passwords.dates[kind].first != 0;
	row->hardened = kind == PASSWORD_HARDENED;
	strlcpy(row->source, keyring_source(keyrings[kind])->path,
	    sizeof(row->source));
}

/*
 * Passes the passwords to the key exchanges. The engine learns of new passwords
 * once the key exchange of version 3 has stretched them into keys.
 */
static void
apply(void)
{
	static const struct password_slot none[PASSWORD_SLOTS];
	enum conf_protocol protocol = parent.conf->set.protocol;
	const struct password_slot common[PASSWORD_SLOTS] = {
	    keyring_slot(keyrings[PASSWORD_COMMON], 0),
	    keyring_slot(keyrings[PASSWORD_COMMON], 1)};
	const struct password_slot version3[PASSWORD_SLOTS] = {
	    keyring_slot(keyrings_version3(), 0),
	    keyring_slot(keyrings_version3(), 1)};

	for (enum password_kind i = 0; i < PASSWORD_KINDS; i++) {
		if (keyrings[i] != NULL)
			passwords.dates[i] = date_of(i);
		/*
		 * Replace the saved passwords, so that the next daemon does not
		 * accept one that was revoked.
		 */
		save_for_restart(i);
	}
	/*
	 * Limit what a compromised engine could exploit. If the protocol allows
	 * it, give the engine a session key only after the peer has sent an
	 * encrypted frame, which proves that the peer knows the password. Load
	 * only passwords that the protocol uses.
	 */
	kx2_require_frame(parent.kx2, protocol != CONF_PROTOCOL_WEAVE);
	if (!kx2_set_passwords(
		parent.kx2, protocol == CONF_PROTOCOL_HARDENED ? none : common))
		fatalx("no memory for the password");
	passwords.changing = true;
	stretch_passwords(
	    protocol == CONF_PROTOCOL_WEAVE ? none : version3, on_applied);
}

static void
on_applied(void)
{
	passwords.changing = false;
	revocation_passwords_changed();
	passwords_announce();
	reauthenticate();
	/* At the start, the event loop does not exist yet. */
	if (parent.base == NULL)
		return;
	watch_expiry();
	passwords.changed();
	rotation_driver_applied();
}

/*
 * If this host now dials with another password, or no longer accepts its second
 * password, re-authenticates all sessions with the password that it dials with.
 * If a peer does not accept that password yet, the engine tries again later. A
 * session that still uses a revoked password ends KEYRING_GRACE after the
 * password was revoked.
 */
static void
reauthenticate(void)
{
	uint32_t primary = keyring_slot(keyrings_version3(), 0).serial;
	uint32_t second = keyring_slot(keyrings_version3(), 1).serial;
	bool second_revoked = passwords.second != 0 &&
	    passwords.second != primary && passwords.second != second;

	if ((passwords.primary != primary || second_revoked) &&
	    passwords.primary != 0 && parent.engine_started)
		spawn_send(
		    parent.procs[PROC_ENGINE], IMSG_REAUTH_ALL, 0, -1, NULL, 0);
	passwords.primary = primary;
	passwords.second = second;
}

void
passwords_announce(void)
{
	struct imsg_passwords message = {0};

	if (!parent.engine_started)
		return;
	for (size_t i = 0; i < PASSWORD_SLOTS; i++) {
		message.version2[i] =
		    keyring_slot(keyrings[PASSWORD_COMMON], i).serial;
		message.version3[i] =
		    keyring_slot(keyrings_version3(), i).serial;
	}
	spawn_send(parent.procs[PROC_ENGINE], IMSG_PASSWORDS, 0, -1, &message,
	    sizeof(message));
}

/* Sets the timer for the next revoked password whose sessions must end. */
static void
watch_expiry(void)
{
	uint64_t next = KEYRING_NEVER, now = proc_now();

	for (size_t i = 0; i < PASSWORD_KINDS; i++)
		if (keyrings[i] != NULL &&
		    keyring_next_expiry(keyrings[i]) < next)
			next = keyring_next_expiry(keyrings[i]);
	if (next == KEYRING_NEVER)
		return;
	if (passwords.expiry == NULL)
		passwords.expiry = timer_new(parent.base, expire, NULL);
	event_after(passwords.expiry, next > now ? next - now : 0);
}

static void
expire(evutil_socket_t fd, short what, void *arg)
{
	struct imsg_password_gone message;

	for (size_t i = 0; i < PASSWORD_KINDS; i++) {
		struct keyring *keyring = keyrings[i];

		if (keyring == NULL)
			continue;
		while (
		    (message.serial = keyring_expire(keyring, proc_now())) != 0)
			if (parent.engine_started)
				spawn_send(parent.procs[PROC_ENGINE],
				    IMSG_PASSWORD_GONE, 0, -1, &message,
				    sizeof(message));
	}
	watch_expiry();
}

bool
passwords_changing(void)
{
	return passwords.changing || passwords_await_disk();
}

bool
passwords_await_disk(void)
{
	return change.done != NULL;
}

/* Adds the password that a rotation has written to the file's history. */
static void
add_to_history(const struct keyring *keyring)
{
	const struct password_source *source = keyring_source(keyring);
	const struct password *password = keyring_slot(keyring, 0).password;

	if (source->origin == PASSWORD_FILE &&
	    history_add(source->path, password->bytes, password->len) == -1)
		log_warn_errno("cannot save the history of %s", source->path);
}

static int
step_copy(struct disk_job *job)
{
	struct keyring *keyring = change.next[change.kind];
	struct reason *why = &change.why;

	if (change.action == CTL_ROTATE_STAGE)
		change.succeeded = keyring_stage(
		    keyring, change.password, change.generated, why);
	else if (change.action == CTL_ROTATE_COMMIT)
		change.succeeded = keyring_commit(keyring, why);
	else if (change.action == CTL_ROTATE_FINISH)
		change.succeeded = keyring_finish(keyring, proc_now(), why);
	else
		change.succeeded = keyring_abort(keyring, proc_now(), why);
	if (change.succeeded && change.action == CTL_ROTATE_COMMIT)
		add_to_history(keyring);
	return 0;
}

static void
step_done(struct disk_job *job, int error)
{
	if (change.succeeded) {
		keyring_swap(keyrings[change.kind], change.next[change.kind]);
		apply();
	}
	end_change();
}

void
passwords_change(enum password_kind kind, enum ctl_rotate_action action,
    const struct password *password, bool generated, passwords_result *done)
{
	const struct keyring *keyring = keyrings[kind];
	const bool has_history = action == CTL_ROTATE_COMMIT &&
	    keyring_source(keyring)->origin == PASSWORD_FILE;
	const struct password *next = keyring_slot(keyring, 1).password;

	/* The operator may have written FILE.next, without "stage". */
	if (action == CTL_ROTATE_COMMIT && next != NULL &&
	    passwords_is_guessable(next)) {
		done(REASON(ROTATION_PUBLIC));
		return;
	}
	change.job.write = step_copy;
	change.job.done = step_done;
	change.done = done;
	change.kind = kind;
	change.action = action;
	change.generated = generated;
	strlcpy(
	    change.path, keyring_source(keyring)->path, sizeof(change.path));
	reason_set(&change.why, CAUSE_ROTATION_MEMORY);
	if (password != NULL)
		change.password = password_copy(password);
	change.next[kind] = keyring_copy(keyring, &change.why);
	if (change.next[kind] == NULL ||
	    (password != NULL && change.password == NULL))
		end_change();
	else
		run_change(keyring_uses_files(keyring) || has_history);
}

void
passwords_answer_row(uint32_t id, enum password_kind kind)
{
	struct ctl_rotation row = {0};

	keyring_describe(keyrings[kind], proc_now(), &row);
	row.hardened = kind == PASSWORD_HARDENED;
	if (keyring_accepts_inherited(keyrings[kind])) {
		strlcpy(row.other, prev_password_path(passwords.previous[kind]),
		    sizeof(row.other));
		row.expires =
		    (uint32_t)((passwords_old_left(kind) + KEYRING_GRACE) /
			1000);
	}
	pipe_row(spawn_pipe(parent.procs[PROC_CONTROL]), id, CTL_ROTATION, &row,
	    sizeof(row));
}
