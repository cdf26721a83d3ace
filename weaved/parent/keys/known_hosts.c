/*
 * A host's "pin" is the first key that it has proved. Each known host has one
 * of these states (CTL_HOST_*), and comparisons rely on their order:
 *
 *    state     pin   meaning
 *    OWN       no    0; in hosts.all, a free entry
 *    KEYLESS   no    it has shown no key, or we know it only from reports
 *    EVICTED   no    an eviction has removed its pin
 *    UNSEEN    yes   loaded from the file, and not connected since
 *    SAME      yes   it last proved the pinned key
 *    OTHER     yes   it last proved another key
 *    NONE      yes   it last connected without a key
 *
 * A "mark" is a hash that identifies a password (kx3_mark()). hosts.stolen has
 * the marks of those of our passwords that an eviction calls stolen; eviction.c
 * describes the states "stolen" and "grace".
 *
 * The file "hosts" has a line "NAME KEY SINCE NICKNAME" for each peer, where
 * KEY is hexadecimal, "none" or "evicted", and a line "stolen MARKS". A line
 * "gone NAME NICKNAME" lets the operator evict a forgotten host by nickname.
 */
#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/parent/keys/eviction.h"
#include "weaved/parent/keys/known_hosts.h"
#include "weaved/parent/keys/members.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/password/previous.h"

#define SAVE_MS 1000 /* delay that batches saves of new pins, ms */
/*
 * Sessions of a stolen password end this many ms after we have given it up.
 * Honest peers have proved the new one by then.
 */
#define STOLEN_GRACE 15000
#define CLOCK_MS 10000 /* time between two checks of the clock, ms */
#define CLOCK_STEP 3 /* smaller clock changes may be rounding, s */
#define EARLIEST 1735689600 /* 2025-01-01; weaved pinned no key before that */

static struct {
	struct ctl_host all[CTL_HOSTS_MAX];
	/* hosts that have left or were removed, the oldest first */
	struct ctl_host gone[CTL_HOSTS_PAGE];
	size_t ngone;
	uint64_t serial; /* serial number of the latest pin */
	time_t booted; /* time of the boot, by the clock at our last check */
	struct marks stolen;
	bool has_own_key;
	bool changed; /* changed since the last save */
	bool in_grace; /* STOLEN_GRACE is running */
	struct event *save, *grace, *clock; /* timers */
} hosts;
static const uint8_t no_key[KX3_KEY_LEN];

static bool has_pin(const struct ctl_host *);
static struct ctl_host *find_host(uint64_t);
static void announce_eviction(const struct ctl_host *, bool);
static struct ctl_host *add_host(uint64_t);
static void add_gone(const struct ctl_host *);
static bool load_own_key(bool *);
static void follow_clock(void);
static void on_clock(evutil_socket_t, short, void *);
static void pin(struct ctl_host *, const uint8_t *);
static void save_soon(void);
static void on_save(evutil_socket_t, short, void *);
static void end_grace(evutil_socket_t, short, void *);
static void begin_grace(void);
static void refuse_revoked(void);
static bool unhex(void *, size_t, const char *);
static void update_key_warning(const struct ctl_host *);
static void refuse_session(struct session *);
static bool has_mark(const struct marks *, const uint8_t *);
static void forget_host(uint64_t, struct reason *);

/* All states from CTL_HOST_UNSEEN on have a pinned key. */
static bool
has_pin(const struct ctl_host *host)
{
	return host != NULL && host->state >= CTL_HOST_UNSEEN;
}

/* Finds the host with this peer ID, or a free slot if "name" is 0. */
static struct ctl_host *
find_host(uint64_t name)
{
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (hosts.all[i].name == name)
			return &hosts.all[i];
	return NULL;
}

/*
 * If the host is listed as evicted, notifies the engine that the eviction
 * begins or ends.
 */
static void
announce_eviction(const struct ctl_host *host, bool begins)
{
	const struct imsg_evicted message = {host->name, begins};

	if (host->state == CTL_HOST_EVICTED && parent.engine_started)
		spawn_send(parent.procs[PROC_ENGINE], IMSG_EVICTED, 0, -1,
		    &message, sizeof(message));
}

void
known_hosts_announce(void)
{
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		announce_eviction(&hosts.all[i], true);
}

/*
 * Adds a host. If the table is full, replaces the oldest host that is not a
 * member. With strict-keys it never replaces a host that has a pinned key,
 * because any member can fill the table. Returns NULL if no entry can be
 * replaced.
 */
static struct ctl_host *
add_host(uint64_t name)
{
	struct ctl_host *entry = find_host(0);
	bool full = entry == NULL;

	for (size_t i = 0; full && i < CTL_HOSTS_MAX; i++)
		if ((entry == NULL || hosts.all[i].since < entry->since) &&
		    !(parent.conf->set.strict_keys && has_pin(&hosts.all[i])) &&
		    !members_has(hosts.all[i].name))
			entry = &hosts.all[i];
	if (entry == NULL)
		return NULL;
	announce_eviction(entry, false);
	*entry = (struct ctl_host){.name = name};
	return entry;
}

/*
 * Appends the host to hosts.gone. Drops its earlier entry or, from a full list,
 * the oldest.
 */
static void
add_gone(const struct ctl_host *host)
{
	struct ctl_host entry = {host->name, .state = CTL_HOST_KEYLESS};
	size_t i = 0;

	if (host->nickname[0] == '\0')
		return;
	memcpy(entry.nickname, host->nickname, sizeof(entry.nickname));
	while (i < hosts.ngone && hosts.gone[i].name != entry.name)
		i++;
	if (i == CTL_HOSTS_PAGE)
		i = 0;
	if (i < hosts.ngone)
		memmove(hosts.gone + i, hosts.gone + i + 1,
		    (--hosts.ngone - i) * sizeof(entry));
	hosts.gone[hosts.ngone++] = entry;
}

/*
 * Adjusts the dates of pins when the wall clock is stepped, because a host
 * often boots with a wrong clock. Keys pinned in this run keep their age;
 * otherwise "evict --known-for" would treat them as old. A key with an
 * impossible date is dated now.
 */
static void
follow_clock(void)
{
	time_t now = time(NULL),
	       booted = now - (time_t)(prev_password_now() / 1000);
	time_t step = booted - hosts.booted;

	if (step > -CLOCK_STEP && step < CLOCK_STEP)
		return;
	hosts.booted = booted;
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++) {
		struct ctl_host *host = &hosts.all[i];

		if (host->name == 0)
			continue;
		/*
		 * The lower half of a serial is 0 for a pin loaded from the
		 * file.
		 */
		if ((uint32_t)host->serial != 0)
			host->since += step;
		else if (host->since < EARLIEST && now >= EARLIEST)
			host->since = now;
		else
			continue;
		hosts.changed = true;
	}
}

/* known_hosts_save() also follows the clock. */
static void
on_clock(evutil_socket_t fd, short what, void *arg)
{
	known_hosts_save();
	event_after(hosts.clock, CLOCK_MS);
}

/*
 * Pins the key, with a new serial and date. A key of zeros leaves the host
 * without a pin.
 */
static void
pin(struct ctl_host *host, const uint8_t *key)
{
	follow_clock();
	announce_eviction(host, false);
	memcpy(host->key, key, KX3_KEY_LEN);
	host->state =
	    sodium_is_zero(key, KX3_KEY_LEN) ? CTL_HOST_KEYLESS : CTL_HOST_SAME;
	host->serial = ++hosts.serial;
	host->since = time(NULL);
	save_soon();
}

static void
save_soon(void)
{
	hosts.changed = true;
	if (hosts.save == NULL) {
		hosts.save = timer_new(parent.base, on_save, NULL);
		hosts.clock = timer_new(parent.base, on_clock, NULL);
		event_after(hosts.clock, CLOCK_MS);
	}
	if (!evtimer_pending(hosts.save, NULL))
		event_after(hosts.save, SAVE_MS);
}

static void
on_save(evutil_socket_t fd, short what, void *arg)
{
	known_hosts_save();
}

static void
end_grace(evutil_socket_t fd, short what, void *arg)
{
	struct session *session = NULL;

	known_hosts_save();
	hosts.in_grace = false;
	refuse_revoked();
	/*
	 * A host that was left out may have connected before the eviction
	 * ended, so resend the evictions to all peers.
	 */
	while ((session = sessions_next(parent.sessions, session)) != NULL)
		eviction_on_connect(session);
}

static void
begin_grace(void)
{
	if (hosts.grace == NULL)
		hosts.grace = timer_new(parent.base, end_grace, NULL);
	hosts.in_grace = true;
	event_after(hosts.grace, STOLEN_GRACE);
}

/* Ends the sessions whose password we no longer accept. */
static void
refuse_revoked(void)
{
	struct session *session = NULL;

	while ((session = sessions_next(parent.sessions, session)) != NULL)
		if (!passwords_accepts(session->keys.serial))
			refuse_session(session);
}

/*
 * The grace period begun here only serves to refuse handshakes that are still
 * in progress.
 */
void
known_hosts_end_revoked(void)
{
	refuse_revoked();
	refuse_session(NULL);
	begin_grace();
}

static bool
unhex(void *bytes, size_t len, const char *text)
{
	return strlen(text) == 2 * len &&
	    sodium_hex2bin(bytes, len, text, 2 * len, NULL, NULL, NULL) == 0;
}

void
known_hosts_read(FILE *file)
{
	char line[256], name[32], key[80];
	struct marks stolen = {0};
	long long since;

	/* Clear only used slots, so that untouched pages stay unallocated. */
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (hosts.all[i].name != 0)
			hosts.all[i] = (struct ctl_host){0};
	hosts.ngone = 0;
	hosts.stolen = stolen;
	hosts.booted =
	    -CLOCK_STEP; /* so that follow_clock() checks the dates */
	/* The upper half of each serial identifies this run of the daemon. */
	hosts.serial = (uint64_t)randombytes_random() << 32;
	for (size_t n = 0; file != NULL && fgets(line, sizeof(line), file);) {
		struct ctl_host host = {.serial = hosts.serial};
		int fields = sscanf(line, "%31s %79s %18lld %47[!-~]", name,
		    key, &since, host.nickname);

		if (fields == 2 && strcmp(name, "stolen") == 0 &&
		    unhex(&stolen, sizeof(stolen), key)) {
			hosts.stolen = stolen;
			continue;
		}
		if (sscanf(line, "gone %31s %47[!-~]", name, host.nickname) ==
			2 &&
		    peername_parse(name, &host.name)) {
			add_gone(&host);
			continue;
		}
		if (fields >= 3 && strcmp(key, "none") == 0)
			host.state = CTL_HOST_KEYLESS;
		else if (fields >= 3 && strcmp(key, "evicted") == 0)
			host.state = CTL_HOST_EVICTED;
		else if (fields >= 3 && unhex(host.key, KX3_KEY_LEN, key) &&
		    !sodium_is_zero(host.key, KX3_KEY_LEN))
			host.state = CTL_HOST_UNSEEN;
		/*
		 * The state is still CTL_HOST_OWN (0) if the key was invalid.
		 */
		if (host.state == CTL_HOST_OWN || n == CTL_HOSTS_MAX ||
		    !peername_parse(name, &host.name) ||
		    find_host(host.name) != NULL)
			log_warn("ignored a damaged line among the saved keys");
		else {
			host.since = since;
			hosts.all[n++] = host;
		}
	}
}

/*
 * A key is used only if it is on disk, because the peers pin it. Returns false
 * with errno otherwise. state_host_seed() explains *lost.
 */
static bool
load_own_key(bool *lost)
{
	char text[CTL_HOST_KEY_STRLEN];
	uint8_t seed[KX3_KEY_LEN];

	hosts.has_own_key =
	    state_host_seed(parent.state, parent.name, seed, lost) == 0;
	if (hosts.has_own_key) {
		kx3_set_host_key(parent.kx3, seed);
		log_info("Our key is %s",
		    sodium_bin2base64(text, sizeof(text),
			kx3_host_key(parent.kx3), KX3_KEY_LEN,
			sodium_base64_VARIANT_ORIGINAL_NO_PADDING));
	}
	sodium_memzero(seed, sizeof(seed));
	return hosts.has_own_key;
}

void
known_hosts_retry_key(void)
{
	bool reported_at_start;

	if (!hosts.has_own_key)
		load_own_key(&reported_at_start);
}

void
known_hosts_start(void)
{
	static struct finding_slot new_key;
	FILE *file = state_open_hosts(parent.state);
	char text[PEERNAME_STRLEN];
	struct reason warning = {0};
	bool lost;

	if (file == NULL && errno != ENOENT)
		log_warn_errno("cannot read the keys of the peers");
	known_hosts_read(file);
	if (file != NULL)
		fclose(file);
	if (!load_own_key(&lost))
		log_warn_errno(
		    "this host has no key, because it cannot keep one");
	if (lost)
		reason_set_detail(&warning, CAUSE_OWN_KEY_LOST, "%s",
		    peername_format(parent.name, text));
	finding_set(&new_key, &warning);
}

bool
known_hosts_save(void)
{
	static struct log_problem problem;
	char *text = NULL, name[PEERNAME_STRLEN], hex[2 * KX3_KEY_LEN + 1];
	size_t len = 0;
	FILE *out;
	int error;

	follow_clock();
	if (!hosts.changed)
		return true;
	if ((out = open_memstream(&text, &len)) == NULL)
		return false;
	if (known_hosts_pinned_only())
		fprintf(out, "stolen %s\n",
		    sodium_bin2hex(hex, sizeof(hex),
			(const uint8_t *)&hosts.stolen, sizeof(hosts.stolen)));
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++) {
		const struct ctl_host *host = &hosts.all[i];

		if (host->name == 0)
			continue;
		sodium_bin2hex(hex, sizeof(hex), host->key, KX3_KEY_LEN);
		fprintf(out, "%s %s %lld %s\n",
		    peername_format(host->name, name),
		    has_pin(host)                         ? hex
			: host->state == CTL_HOST_EVICTED ? "evicted"
							  : "none",
		    (long long)host->since, host->nickname);
	}
	for (size_t i = 0; i < hosts.ngone; i++)
		fprintf(out, "gone %s %s\n",
		    peername_format(hosts.gone[i].name, name),
		    hosts.gone[i].nickname);
	hosts.changed = fclose(out) == EOF ||
	    state_save_hosts(parent.state, text, len) == -1;
	error = errno;
	free(text);
	if (hosts.changed)
		log_problem(&problem, "cannot save the keys of the peers: %s",
		    strerror(error));
	else
		log_solved(&problem);
	errno = error;
	return !hosts.changed;
}

const struct ctl_host *
known_hosts_at(size_t slot)
{
	return &hosts.all[slot];
}

bool
known_hosts_serial_valid(uint64_t serial)
{
	return serial >> 32 == hosts.serial >> 32;
}

/*
 * Updates the warning about a changed or missing host key, which the states
 * from CTL_HOST_OTHER on mean. It names "host" if that is affected, otherwise
 * any other affected host.
 */
static void
update_key_warning(const struct ctl_host *host)
{
	static struct finding_slot changed;
	char name[PEERNAME_STRLEN];
	struct reason warning = {0};

	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (host->state < CTL_HOST_OTHER)
			host = &hosts.all[i];
	peername_format(host->name, name);
	if (host->state >= CTL_HOST_OTHER)
		reason_set_detail(&warning, CAUSE_KEY_CHANGED, "%s(%s)\t%s\t%s",
		    name, host->nickname,
		    host->state == CTL_HOST_OTHER ? "another key" : "no key",
		    name);
	finding_set(&changed, &warning);
}

bool
known_hosts_proved(const struct session *session)
{
	const struct ctl_host *host = find_host(session->peer);

	return has_pin(host) &&
	    memcmp(host->key, session->key, KX3_KEY_LEN) == 0;
}

/*
 * The first rule that applies decides:
 *
 *  1. A peer that has proved its pinned key is admitted.
 *  2. Any other is refused while a password is marked as stolen or, during the
 *     grace period, if its password is revoked.
 *  3. A peer that has a pin but proves another key or none, or for which the
 *     table has no room, is admitted only without strict-keys.
 *  4. A peer without a pin, even an evicted one, is admitted. Its key, if it
 *     has one, is pinned.
 */
bool
known_hosts_admit(const struct session *session, const char *nickname)
{
	bool keyless = sodium_is_zero(session->key, KX3_KEY_LEN);
	bool strict = parent.conf->set.strict_keys;
	struct ctl_host *host = find_host(session->peer);
	enum ctl_host_state state = keyless ? CTL_HOST_NONE : CTL_HOST_OTHER;

	if (known_hosts_proved(session))
		state = CTL_HOST_SAME;
	/*
	 * A handshake with a stolen password can complete after the password's
	 * mark was removed.
	 */
	if (state != CTL_HOST_SAME &&
	    (known_hosts_pinned_only() ||
		(hosts.in_grace && !passwords_accepts(session->keys.serial))))
		return false;
	if (session->peer == 0 ||
	    (host == NULL && (host = add_host(session->peer)) == NULL))
		return !strict;
	/* Trust on first use: pin the key that the peer shows. */
	if (!has_pin(host)) {
		if (!keyless || host->state != CTL_HOST_KEYLESS) {
			host->nickname[0] = '\0';
			pin(host, session->key);
		}
		state = host->state;
	}
	/* An impostor changes nothing while the real host is connected. */
	if (state != host->state &&
	    (session->up ||
		sessions_of_peer(parent.sessions, host->name) == NULL)) {
		host->state = state;
		update_key_warning(host);
	}
	if (state >= CTL_HOST_OTHER)
		return !strict;
	/* Keep the first nickname, made safe for the file. */
	if (nickname == NULL || *nickname == '\0' || *host->nickname != '\0')
		return true;
	for (size_t i = 0; i + 1 < CTL_HOST_NICKNAME_MAX && nickname[i] != 0;
	    i++) {
		host->nickname[i] =
		    nickname[i] > ' ' && nickname[i] <= '~' ? nickname[i] : '?';
		host->nickname[i + 1] = '\0';
	}
	save_soon();
	return true;
}

/*
 * Ends a session. NULL stands for all connections of version 2, which prove no
 * key.
 */
static void
refuse_session(struct session *session)
{
	const struct imsg_session message = {session == NULL ? 0 : session->id};

	spawn_send(parent.procs[PROC_ENGINE], IMSG_SESSION_REFUSED, 0, -1,
	    &message, sizeof(message));
	if (session == NULL)
		return;
	session->up = false;
	rotation_driver_peer_changed(session);
	session_end(session);
}

void
known_hosts_sweep(void)
{
	struct session *session = NULL;

	while ((session = sessions_next(parent.sessions, session)) != NULL)
		if (!known_hosts_admit(session, NULL))
			refuse_session(session);
	if (known_hosts_pinned_only() && parent.engine_started)
		refuse_session(NULL);
}

bool
known_hosts_pinned(const uint8_t key[KX3_KEY_LEN])
{
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (has_pin(&hosts.all[i]) &&
		    memcmp(hosts.all[i].key, key, KX3_KEY_LEN) == 0)
			return true;
	return false;
}

bool
known_hosts_may_lead(const uint8_t key[KX3_KEY_LEN])
{
	const struct settings *set = &parent.conf->set;

	for (size_t i = 0; i < set->nleaders; i++)
		if (memcmp(set->leaders[i], key, KX3_KEY_LEN) == 0)
			return true;
	return set->nleaders == 0;
}

bool
known_hosts_record(uint64_t name)
{
	struct ctl_host *host = find_host(name);

	if (host != NULL)
		return host->state != CTL_HOST_EVICTED;
	/* Use only a free entry, so that a report displaces no host. */
	if (find_host(0) != NULL)
		pin(add_host(name), no_key);
	return true;
}

void
known_hosts_left(const struct session *session)
{
	struct ctl_host *host = find_host(session->peer);

	/*
	 * Keep the pin during an eviction. Otherwise the peer could stay
	 * connected and escape it.
	 */
	if (host == NULL || known_hosts_pinned_only() ||
	    (has_pin(host) && !known_hosts_proved(session)))
		return;
	add_gone(host);
	*host = (struct ctl_host){0};
	update_key_warning(host);
	save_soon();
}

bool
known_hosts_evict(uint64_t name, bool record)
{
	struct ctl_host *host = find_host(name);
	bool had = has_pin(host);

	if (name == 0 || (host != NULL && host->state == CTL_HOST_EVICTED) ||
	    (host == NULL && (!record || (host = add_host(name)) == NULL)))
		return false;
	pin(host, no_key);
	host->state = CTL_HOST_EVICTED;
	announce_eviction(host, true);
	update_key_warning(host);
	/* Later rotations must not wait for this peer. */
	members_left(name);
	members_peer_up(name, false);
	return had;
}

static bool
has_mark(const struct marks *marks, const uint8_t *mark)
{
	return sodium_memcmp(marks->of[0], mark, KX3_MARK_LEN) == 0 ||
	    sodium_memcmp(marks->of[1], mark, KX3_MARK_LEN) == 0;
}

bool
known_hosts_accept_any(const struct marks *marks)
{
	uint8_t mark[KX3_MARK_LEN];

	for (size_t i = 0; i < KX3_SLOTS_MAX; i++)
		if (kx3_mark(parent.kx3, i, mark) && has_mark(marks, mark))
			return true;
	return false;
}

/* An empty slot counts as stolen. */
bool
known_hosts_is_stolen(size_t slot, const struct marks *marks)
{
	uint8_t mark[KX3_MARK_LEN];

	return !kx3_mark(parent.kx3, slot, mark) || has_mark(marks, mark) ||
	    has_mark(&hosts.stolen, mark);
}

/*
 * Rebuilds hosts.stolen from the passwords that we accept now, so the marks of
 * all others are dropped.
 */
bool
known_hosts_mark(const struct marks *marks)
{
	static struct finding_slot unfinished;
	struct marks stolen = {0};
	uint8_t mark[KX3_MARK_LEN];
	bool changed = false;

	for (size_t i = 0; i < KX3_SLOTS_MAX; i++)
		if (kx3_mark(parent.kx3, i, mark) &&
		    (has_mark(marks, mark) || has_mark(&hosts.stolen, mark))) {
			changed |= !has_mark(&hosts.stolen, mark);
			memcpy(stolen.of[i], mark, sizeof(mark));
		}
	hosts.stolen = stolen;
	hosts.changed |= changed;
	finding_set(&unfinished,
	    known_hosts_pinned_only() ? REASON(PASSWORD_STOLEN) : REASON(NONE));
	return changed;
}

/* Returns true while one of our passwords is marked as stolen. */
bool
known_hosts_pinned_only(void)
{
	return !sodium_is_zero(
	    (const uint8_t *)&hosts.stolen, sizeof(hosts.stolen));
}

void
known_hosts_passwords_changed(void)
{
	if (!known_hosts_pinned_only())
		return;
	/* This keeps only the marks of passwords that we still accept. */
	known_hosts_mark(&(struct marks){0});
	if (known_hosts_pinned_only())
		return;
	hosts.changed = true;
	known_hosts_save();
	if (parent.base != NULL)
		begin_grace();
}

/*
 * Forgets a peer's key. If the peer is connected, pins its current key instead.
 * Otherwise rotations no longer wait for it. Changes nothing if that cannot be
 * saved.
 */
static void
forget_host(uint64_t name, struct reason *why)
{
	const struct session *session = sessions_of_peer(parent.sessions, name);
	struct ctl_host *host = find_host(name), before;
	char text[PEERNAME_STRLEN];

	if (host == NULL) {
		reason_set_detail(
		    why, CAUSE_HOST_UNKNOWN, "%s", peername_format(name, text));
		return;
	}
	before = *host;
	if (session != NULL && !known_hosts_pinned_only())
		pin(host, session->key);
	else {
		add_gone(host);
		*host = (struct ctl_host){0};
	}
	hosts.changed = true;
	if (!known_hosts_save()) {
		reason_set_detail(
		    why, CAUSE_HOSTS_UNSAVED, "%s", strerror(errno));
		*host = before;
		return;
	}
	announce_eviction(&before, false);
	log_info("forgot the key of %s", peername_format(name, text));
	update_key_warning(host);
	known_hosts_sweep();
	if (session == NULL) {
		members_left(name);
		members_peer_up(name, false);
	}
}

uint32_t
known_hosts_remove(uint64_t name, bool verified)
{
	const struct settings *set = &parent.conf->set;
	const struct ctl_host *host = find_host(name);
	struct reason why = {0};

	if (name == 0 || host == NULL || host->state == CTL_HOST_EVICTED)
		return 0;
	if (sessions_of_peer(parent.sessions, name) != NULL)
		return CTL_REMOVAL_ALIVE;
	if (!verified || set->strict_keys || !set->mesh_rotation ||
	    set->nleaders > 0 || known_hosts_pinned_only())
		return CTL_REMOVAL_KEY;
	forget_host(name, &why);
	return why.cause == CAUSE_NONE ? 0 : CTL_REMOVAL_UNSAVED;
}

/*
 * Forgets a key, or lists one page of hosts. The first page begins with this
 * host, and the page at CTL_HOSTS_MAX has the hosts that have gone.
 */
void
known_hosts_handle(void *control, struct imsg *imsg)
{
	const struct ctl_hosts *request = imsg->data;
	struct ctl_host row = {.name = parent.name, .serial = hosts.serial};
	struct pipe *pipe = spawn_pipe(control);
	struct reason why = {0};

	follow_clock();
	memcpy(row.key, kx3_host_key(parent.kx3), KX3_KEY_LEN);
	strlcpy(row.nickname, parent.conf->set.nickname, sizeof(row.nickname));
	if (request->forget != 0) {
		forget_host(request->forget, &why);
		parent_send_conf(); /* makes the engine dial immediately */
	} else if (request->from == 0)
		pipe_row(pipe, imsg->hdr.id, CTL_HOST, &row, sizeof(row));
	for (uint64_t i = request->from; request->forget == 0 &&
	    i < CTL_HOSTS_MAX && i < request->from + CTL_HOSTS_PAGE;
	    i++) {
		row = hosts.all[i];
		row.slot = (uint32_t)i;
		if (row.name != 0)
			pipe_row(
			    pipe, imsg->hdr.id, CTL_HOST, &row, sizeof(row));
	}
	for (size_t i = 0; request->from == CTL_HOSTS_MAX && i < hosts.ngone;
	    i++)
		pipe_row(
		    pipe, imsg->hdr.id, CTL_HOST, &hosts.gone[i], sizeof(row));
	parent_answer_id(imsg->hdr.id, &why);
}
