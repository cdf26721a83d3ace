/*
 * A host's "pin" is the first key that it has proved. Each known host has one
 * of these states (CTL_HOST_*):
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
 * With strict-keys, no member may free a peer ID for another key. So an evicted
 * peer ID can be "reserved": the entry keeps the key, which grants nothing, but
 * is the only one that may be pinned again.
 *
 * A "mark" is a hash that identifies a password (kx3_mark()). hosts.stolen has
 * the marks of those of our passwords that an eviction calls stolen; eviction.c
 * describes the states "stolen" and "grace".
 *
 * The file "hosts" has a line "NAME KEY SINCE NICKNAME" for each peer, where
 * KEY is hexadecimal, "none" or "evicted", and a line "stolen MARKS". A line
 * "gone NAME NICKNAME" lets the operator evict a forgotten host by nickname.
 * "reserved NAME KEY" follows the line of such an evicted peer.
 */
#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/parent/core/context.h"
#include "weaved/parent/keys/eviction.h"
#include "weaved/parent/keys/known_hosts.h"
#include "weaved/parent/keys/members.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/password/previous.h"
#include "weaved/privsep/child.h"

#define SAVE_MS 1000 /* delay that batches saves of new pins, ms */
/*
 * Sessions of a stolen password end this many ms after we have given it up.
 * Honest peers have proved the new one by then.
 */
#define STOLEN_GRACE 15000
#define CLOCK_MS 10000 /* time between two checks of the clock, ms */
#define CLOCK_STEP 3 /* smaller clock changes may be rounding, s */
/*
 * The upper half of a pin's serial identifies the run of the daemon. The lower
 * half counts the pins of that run, and is 0 for a pin loaded from the file.
 */
#define SERIAL_RUN_SHIFT 32
#define SERIAL_COUNT_MASK UINT32_MAX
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
	void (*forgot)(void); /* see known_hosts_start() */
} hosts;
static const uint8_t no_key[KX3_KEY_LEN];

/* What the running job writes to the file; "text" is NULL without memory. */
static struct {
	char *text;
	size_t len;
} saving;

/* What write_own_key() finds or makes; state_host_seed() explains "lost". */
static struct {
	uint8_t seed[KX3_KEY_LEN];
	bool lost;
} own_key;

/* A request to forget a host, which takes effect once it is on disk. */
struct forgetting {
	struct disk_job job;
	uint64_t name;
	uint32_t request; /* of the operator */
	/* or the arguments of known_hosts_remove() */
	bool verified;
	void (*removed)(void *, uint32_t);
	void *arg;
	uint32_t kept; /* why that keeps the host, as CTL_REMOVAL_ bits */
	/* the host's entry; its "name" is 0 if nothing is forgotten */
	struct ctl_host before;
	bool repins; /* the host is connected, and has proved "key" */
	uint8_t key[KX3_KEY_LEN];
};

static void save_soon(void);
static void on_save(evutil_socket_t, short, void *);
static void refuse_revoked(void);
static void refuse_version2(void);
static void refuse_session(struct session *);

bool
known_hosts_is_mismatch(enum ctl_host_state state)
{
	return state == CTL_HOST_OTHER || state == CTL_HOST_NONE;
}

bool
known_hosts_has_pin(const struct ctl_host *host)
{
	return host != NULL &&
	    (host->state == CTL_HOST_UNSEEN || host->state == CTL_HOST_SAME ||
		known_hosts_is_mismatch(host->state));
}

static bool
is_reserved(const struct ctl_host *host)
{
	return host->state == CTL_HOST_EVICTED &&
	    !sodium_is_zero(host->key, KX3_KEY_LEN);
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
 * Returns the oldest host that is not a member, or NULL. With strict-keys it
 * skips hosts that have a key, because any member can fill the table.
 */
static struct ctl_host *
oldest_replaceable(void)
{
	struct ctl_host *oldest = NULL;

	for (size_t i = 0; i < CTL_HOSTS_MAX; i++) {
		struct ctl_host *host = &hosts.all[i];

		if (parent.conf->set.strict_keys &&
		    (known_hosts_has_pin(host) || is_reserved(host)))
			continue;
		if ((oldest == NULL || host->since < oldest->since) &&
		    !members_has(host->name))
			oldest = host;
	}
	return oldest;
}

/* Returns NULL if the table is full and no entry can be replaced. */
static struct ctl_host *
add_host(uint64_t name)
{
	struct ctl_host *entry = find_host(0);

	if (entry == NULL)
		entry = oldest_replaceable();
	if (entry == NULL)
		return NULL;
	announce_eviction(entry, false);
	*entry = (struct ctl_host){.name = name};
	return entry;
}

static void
remove_gone(size_t index)
{
	hosts.ngone--;
	memmove(hosts.gone + index, hosts.gone + index + 1,
	    (hosts.ngone - index) * sizeof(hosts.gone[0]));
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
	if (i < hosts.ngone)
		remove_gone(i);
	else if (hosts.ngone == CTL_HOSTS_PAGE)
		remove_gone(0);
	hosts.gone[hosts.ngone++] = entry;
}

/*
 * Adjusts the dates of pins when the wall clock is stepped, because a host
 * often boots with a wrong clock. Keys pinned in this run keep their age;
 * otherwise "peer evict --known-for" would treat them as old. A key with an
 * impossible date is dated now.
 */
static void
follow_clock(void)
{
	time_t now = time(NULL);
	/* prev_password_now() is the time since the boot, ms. */
	time_t booted = now - (time_t)(prev_password_now() / 1000);
	time_t step = booted - hosts.booted;

	if (step > -CLOCK_STEP && step < CLOCK_STEP)
		return;
	hosts.booted = booted;
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++) {
		struct ctl_host *host = &hosts.all[i];

		if (host->name == 0)
			continue;
		if ((host->serial & SERIAL_COUNT_MASK) != 0) /* of this run */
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

/* A key of zeros leaves the host without a pin. */
static void
put_key(struct ctl_host *host, const uint8_t *key)
{
	memcpy(host->key, key, KX3_KEY_LEN);
	host->state =
	    sodium_is_zero(key, KX3_KEY_LEN) ? CTL_HOST_KEYLESS : CTL_HOST_SAME;
	host->since = time(NULL);
}

/* Pins the key, with a new serial and date. */
static void
set_pin(struct ctl_host *host, const uint8_t *key)
{
	follow_clock();
	announce_eviction(host, false);
	put_key(host, key);
	host->serial = ++hosts.serial;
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
		eviction_send_latest(session);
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
	refuse_version2();
	begin_grace();
}

static bool
unhex(void *bytes, size_t len, const char *text)
{
	return strlen(text) == 2 * len &&
	    sodium_hex2bin(bytes, len, text, 2 * len, NULL, NULL, NULL) == 0;
}

/* Sets state and key from the field KEY. Returns false if it is invalid. */
static bool
parse_key(const char *text, struct ctl_host *host)
{
	if (strcmp(text, "none") == 0)
		host->state = CTL_HOST_KEYLESS;
	else if (strcmp(text, "evicted") == 0)
		host->state = CTL_HOST_EVICTED;
	else if (unhex(host->key, KX3_KEY_LEN, text) &&
	    !sodium_is_zero(host->key, KX3_KEY_LEN))
		host->state = CTL_HOST_UNSEEN;
	else
		return false;
	return true;
}

static bool
load_reserved(const char *name, const char *key)
{
	struct ctl_host parsed = {0}, *host;

	if (!peername_parse(name, &parsed.name) || !parse_key(key, &parsed))
		return false;
	host = find_host(parsed.name);
	if (host == NULL || host->state != CTL_HOST_EVICTED)
		return false;
	memcpy(host->key, parsed.key, KX3_KEY_LEN);
	return true;
}

/*
 * Loads one line of the file; *nhosts counts the used entries of hosts.all.
 * Returns false if the line is damaged or does not fit.
 */
static bool
load_line(const char *line, size_t *nhosts)
{
	struct ctl_host host = {.serial = hosts.serial};
	char name[32], key[80];
	struct marks stolen;
	long long since;
	int fields = sscanf(line, "%31s %79s %18lld %47[!-~]", name, key,
	    &since, host.nickname);

	if (fields == 2 && strcmp(name, "stolen") == 0 &&
	    unhex(&stolen, sizeof(stolen), key)) {
		hosts.stolen = stolen;
		return true;
	}
	if (sscanf(line, "gone %31s %47[!-~]", name, host.nickname) == 2 &&
	    peername_parse(name, &host.name)) {
		add_gone(&host);
		return true;
	}
	if (sscanf(line, "reserved %31s %79s", name, key) == 2)
		return load_reserved(name, key);
	/* The line describes a peer. Its fourth field is optional. */
	if (fields < 3 || !parse_key(key, &host) ||
	    !peername_parse(name, &host.name))
		return false;
	if (*nhosts == CTL_HOSTS_MAX || find_host(host.name) != NULL)
		return false;
	host.since = since;
	hosts.all[(*nhosts)++] = host;
	return true;
}

void
known_hosts_read(FILE *file)
{
	char line[256];
	size_t nhosts = 0;

	/* Clear only used slots, so that untouched pages stay unallocated. */
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (hosts.all[i].name != 0)
			hosts.all[i] = (struct ctl_host){0};
	hosts.ngone = 0;
	hosts.stolen = (struct marks){0};
	/* An impossible time makes the next follow_clock() check all dates. */
	hosts.booted = -CLOCK_STEP;
	hosts.serial = (uint64_t)randombytes_random() << SERIAL_RUN_SHIFT;
	while (file != NULL && fgets(line, sizeof(line), file) != NULL)
		if (!load_line(line, &nhosts))
			log_warn("ignored a damaged line among the saved keys");
}

static bool
lacks_own_key(struct disk_job *job)
{
	return !hosts.has_own_key;
}

static int
write_own_key(struct disk_job *job)
{
	return state_host_seed(
	    parent.state, parent.name, own_key.seed, &own_key.lost);
}

/* A key is used only if it is on disk, because the peers pin it. */
static void
use_own_key(struct disk_job *job, int error)
{
	static struct log_problem problem;
	char text[CTL_HOST_KEY_STRLEN];

	if (error != 0)
		log_problem(&problem,
		    "this host has no key, because it cannot keep one: %s",
		    strerror(error));
	else if (!hosts.has_own_key) {
		hosts.has_own_key = true;
		kx3_set_host_key(parent.kx3, own_key.seed);
		log_info("Our key is %s",
		    sodium_bin2base64(text, sizeof(text),
			kx3_host_key(parent.kx3), KX3_KEY_LEN,
			sodium_base64_VARIANT_ORIGINAL_NO_PADDING));
	}
	sodium_memzero(own_key.seed, sizeof(own_key.seed));
}

void
known_hosts_retry_key(void)
{
	static struct disk_job job = {
	    DISK_KEYS, lacks_own_key, write_own_key, use_own_key};

	disk_add(&job);
}

void
known_hosts_start(void (*forgot)(void))
{
	static struct finding_slot new_key;
	FILE *file = state_open_hosts(parent.state);
	char text[PEERNAME_STRLEN];
	struct reason warning = {0};

	hosts.forgot = forgot;
	if (file == NULL && errno != ENOENT)
		log_warn_errno("cannot read the keys of the peers");
	known_hosts_read(file);
	if (file != NULL)
		fclose(file);
	/* No thread runs yet, so the key is there when this call returns. */
	hosts.has_own_key = false;
	known_hosts_retry_key();
	if (own_key.lost)
		reason_set(&warning, CAUSE_OWN_KEY_LOST,
		    peername_format(parent.name, text));
	finding_set(&new_key, &warning);
}

static void
print_host(FILE *out, const struct ctl_host *host)
{
	char name[PEERNAME_STRLEN], hex[2 * KX3_KEY_LEN + 1];
	const char *key = "none";

	sodium_bin2hex(hex, sizeof(hex), host->key, KX3_KEY_LEN);
	if (known_hosts_has_pin(host))
		key = hex;
	else if (host->state == CTL_HOST_EVICTED)
		key = "evicted";
	fprintf(out, "%s %s %lld %s\n", peername_format(host->name, name), key,
	    (long long)host->since, host->nickname);
	if (is_reserved(host))
		fprintf(out, "reserved %s %s\n", name, hex);
}

static void
print_gone(FILE *out, const struct ctl_host *host)
{
	char name[PEERNAME_STRLEN];

	fprintf(out, "gone %s %s\n", peername_format(host->name, name),
	    host->nickname);
}

/* Lists the host "leaving", which may be NULL, as gone. */
static void
print_file(FILE *out, const struct ctl_host *leaving)
{
	char hex[2 * sizeof(hosts.stolen) + 1];

	if (known_hosts_pinned_only())
		fprintf(out, "stolen %s\n",
		    sodium_bin2hex(hex, sizeof(hex),
			(const uint8_t *)&hosts.stolen, sizeof(hosts.stolen)));
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (hosts.all[i].name != 0 && &hosts.all[i] != leaving)
			print_host(out, &hosts.all[i]);
	for (size_t i = 0; i < hosts.ngone; i++)
		print_gone(out, &hosts.gone[i]);
	if (leaving != NULL && leaving->nickname[0] != '\0')
		print_gone(out, leaving);
}

static void
prepare_file(const struct ctl_host *leaving)
{
	FILE *out = open_memstream(&saving.text, &saving.len);

	hosts.changed = false;
	if (out == NULL)
		return;
	print_file(out, leaving);
	if (fclose(out) == EOF) {
		free(saving.text);
		saving.text = NULL;
	}
}

static bool
begin_save(struct disk_job *job)
{
	if (!hosts.changed)
		return false;
	prepare_file(NULL);
	return true;
}

static int
write_file(struct disk_job *job)
{
	errno = ENOMEM;
	return saving.text == NULL
	    ? -1
	    : state_save_hosts(parent.state, saving.text, saving.len);
}

static void
save_done(struct disk_job *job, int error)
{
	static struct log_problem problem;

	if (error != 0) {
		hosts.changed = true;
		log_problem(&problem, "cannot save the keys of the peers: %s",
		    strerror(error));
	} else if (saving.text != NULL)
		log_solved(&problem);
	free(saving.text);
	saving.text = NULL;
}

void
known_hosts_save(void)
{
	static struct disk_job job = {
	    DISK_KEYS, begin_save, write_file, save_done};

	follow_clock();
	disk_add(&job);
}

const struct ctl_host *
known_hosts_at(size_t slot)
{
	return &hosts.all[slot];
}

bool
known_hosts_serial_valid(uint64_t serial)
{
	return serial >> SERIAL_RUN_SHIFT == hosts.serial >> SERIAL_RUN_SHIFT;
}

/*
 * Updates the warning about a changed or missing host key. The warning names
 * "host" if that host is affected, otherwise any other affected host.
 */
static void
update_key_warning(const struct ctl_host *host)
{
	static struct finding_slot changed;
	char name[PEERNAME_STRLEN];
	struct reason warning = {0};

	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (!known_hosts_is_mismatch(host->state))
			host = &hosts.all[i];
	peername_format(host->name, name);
	if (known_hosts_is_mismatch(host->state))
		reason_set(&warning, CAUSE_KEY_CHANGED,
		    DETAIL("%s(%s)", name, host->nickname),
		    host->state == CTL_HOST_OTHER ? "another key" : "no key",
		    name);
	finding_set(&changed, &warning);
}

bool
known_hosts_proved(const struct session *session)
{
	const struct ctl_host *host = find_host(session->peer);

	return known_hosts_has_pin(host) &&
	    memcmp(host->key, session->key, KX3_KEY_LEN) == 0;
}

/* Returns the state that this session would give a host that has a pin. */
static enum ctl_host_state
state_shown_by(const struct session *session)
{
	if (known_hosts_proved(session))
		return CTL_HOST_SAME;
	return sodium_is_zero(session->key, KX3_KEY_LEN) ? CTL_HOST_NONE
							 : CTL_HOST_OTHER;
}

/*
 * The grace period counts, too, because a handshake with a stolen password can
 * complete after the password's mark was removed.
 */
static bool
must_prove_pin(const struct session *session)
{
	return known_hosts_pinned_only() ||
	    (hosts.in_grace && !passwords_accepts(session->keys.serial));
}

/* Trust on first use. A keyless host that stays keyless keeps its entry. */
static void
pin_first_key(struct ctl_host *host, const uint8_t *key)
{
	if (host->state == CTL_HOST_KEYLESS && sodium_is_zero(key, KX3_KEY_LEN))
		return;
	host->nickname[0] = '\0';
	set_pin(host, key);
}

/* An impostor changes nothing while the real host is connected. */
static void
update_state(struct ctl_host *host, const struct session *session,
    enum ctl_host_state shown)
{
	if (shown == host->state)
		return;
	if (!session->up &&
	    sessions_of_peer(parent.sessions, host->name) != NULL)
		return;
	host->state = shown;
	update_key_warning(host);
}

/* Replaces characters that the file cannot hold by "?". */
static void
keep_first_nickname(struct ctl_host *host, const char *nickname)
{
	size_t len;

	if (nickname == NULL || *nickname == '\0' || *host->nickname != '\0')
		return;
	len = strnlen(nickname, CTL_HOST_NICKNAME_MAX - 1);
	for (size_t i = 0; i < len; i++)
		host->nickname[i] =
		    nickname[i] > ' ' && nickname[i] <= '~' ? nickname[i] : '?';
	host->nickname[len] = '\0';
	save_soon();
}

/*
 * The first rule that applies decides:
 *
 *  1. A peer that has proved its pinned key is admitted.
 *  2. Any other is refused while a password is marked as stolen or, during the
 *     grace period, if its password is revoked.
 *  3. A peer whose ID is pinned to or reserved for another key, or for which
 *     the table has no room, is admitted only without strict-keys.
 *  4. A peer without a pin, even an evicted one, is admitted. Its key, if it
 *     has one, is pinned.
 */
bool
known_hosts_admit(const struct session *session, const char *nickname)
{
	const bool strict = parent.conf->set.strict_keys;
	const enum ctl_host_state shown = state_shown_by(session);
	struct ctl_host *host = find_host(session->peer);

	if (shown != CTL_HOST_SAME && must_prove_pin(session))
		return false;
	if (session->peer == 0)
		return !strict;
	if (host == NULL)
		host = add_host(session->peer);
	if (host == NULL)
		return !strict;
	if (strict && is_reserved(host) &&
	    memcmp(host->key, session->key, KX3_KEY_LEN) != 0)
		return false;
	if (known_hosts_has_pin(host)) {
		update_state(host, session, shown);
		if (known_hosts_is_mismatch(shown))
			return !strict;
	} else
		pin_first_key(host, session->key);
	keep_first_nickname(host, nickname);
	return true;
}

/* Ends all connections of version 2, which prove no key. */
static void
refuse_version2(void)
{
	const struct imsg_session no_session = {0};

	spawn_send(parent.procs[PROC_ENGINE], IMSG_SESSION_REFUSED, 0, -1,
	    &no_session, sizeof(no_session));
}

static void
refuse_session(struct session *session)
{
	const struct imsg_session message = {session->id};

	spawn_send(parent.procs[PROC_ENGINE], IMSG_SESSION_REFUSED, 0, -1,
	    &message, sizeof(message));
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
		refuse_version2();
}

bool
known_hosts_pinned(const uint8_t key[KX3_KEY_LEN])
{
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (known_hosts_has_pin(&hosts.all[i]) &&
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
		set_pin(add_host(name), no_key);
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
	    (known_hosts_has_pin(host) && !known_hosts_proved(session)))
		return;
	add_gone(host);
	*host = (struct ctl_host){0};
	update_key_warning(host);
	save_soon();
}

/* Dates the entry like set_pin(), but keeps its key. */
static void
reserve(struct ctl_host *host)
{
	const struct ctl_host before = *host;
	char name[PEERNAME_STRLEN];

	set_pin(host, before.key);
	peername_format(host->name, name);
	log_warn("strict-keys keeps the peer ID %s for its host key; if that "
		 "host is reinstalled, run: weavectl peer trust %s",
	    name, name);
}

bool
known_hosts_evict(uint64_t name, bool led_here)
{
	const struct settings *set = &parent.conf->set;
	struct ctl_host *host = find_host(name);
	bool had_pin = known_hosts_has_pin(host);

	if (name == 0)
		return false;
	if (host == NULL && led_here)
		host = add_host(name);
	if (host == NULL || host->state == CTL_HOST_EVICTED)
		return false;
	if (had_pin && set->strict_keys && set->nleaders == 0 && !led_here)
		reserve(host);
	else
		set_pin(host, no_key);
	host->state = CTL_HOST_EVICTED;
	announce_eviction(host, true);
	update_key_warning(host);
	/* Later rotations must not wait for this peer. */
	members_left(name);
	members_set_up(name, false);
	return had_pin;
}

static bool
has_mark(const struct marks *marks, const uint8_t *mark)
{
	return sodium_memcmp(marks->of[0], mark, KX3_MARK_LEN) == 0 ||
	    sodium_memcmp(marks->of[1], mark, KX3_MARK_LEN) == 0;
}

bool
known_hosts_accepts_any(const struct marks *marks)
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

	for (size_t i = 0; i < KX3_SLOTS_MAX; i++) {
		bool was_marked;

		if (!kx3_mark(parent.kx3, i, mark))
			continue;
		was_marked = has_mark(&hosts.stolen, mark);
		if (!was_marked && !has_mark(marks, mark))
			continue;
		memcpy(stolen.of[i], mark, sizeof(mark));
		if (!was_marked)
			changed = true;
	}
	hosts.stolen = stolen;
	if (changed)
		hosts.changed = true;
	finding_set(&unfinished,
	    known_hosts_pinned_only() ? REASON(PASSWORD_STOLEN) : REASON(NONE));
	return changed;
}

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
 * Prepares the file without the host's key. If the host is connected, the file
 * gets its current key instead.
 */
static bool
begin_forgetting(struct disk_job *job)
{
	struct forgetting *forgetting = (struct forgetting *)job;
	const struct session *session =
	    sessions_of_peer(parent.sessions, forgetting->name);
	struct ctl_host *host = find_host(forgetting->name);

	if (host == NULL)
		return false;
	forgetting->before = *host;
	forgetting->repins = session != NULL && !known_hosts_pinned_only();
	if (!forgetting->repins) {
		prepare_file(host);
		return true;
	}
	memcpy(forgetting->key, session->key, KX3_KEY_LEN);
	put_key(host, session->key);
	prepare_file(NULL);
	*host = forgetting->before;
	return true;
}

/*
 * Applies what is on disk now, unless the host's entry has got another pin, or
 * was evicted, during the write. Later rotations do not wait for an absent
 * host.
 */
static void
forget_host(const struct forgetting *forgetting)
{
	const uint64_t name = forgetting->before.name;
	struct ctl_host *host = find_host(name);
	char text[PEERNAME_STRLEN];

	if (host == NULL || host->serial != forgetting->before.serial)
		return;
	if (forgetting->repins)
		set_pin(host, forgetting->key);
	else {
		announce_eviction(host, false);
		add_gone(host);
		*host = (struct ctl_host){0};
	}
	log_info("forgot the key of %s", peername_format(name, text));
	update_key_warning(host);
	known_hosts_sweep();
	if (sessions_of_peer(parent.sessions, name) == NULL) {
		members_left(name);
		members_set_up(name, false);
	}
}

static void
request_done(struct disk_job *job, int error)
{
	const struct forgetting *forgetting = (struct forgetting *)job;
	char text[PEERNAME_STRLEN];
	struct reason why = {0};

	save_done(job, error);
	if (error != 0)
		reason_set(&why, CAUSE_HOSTS_UNSAVED, strerror(error));
	else if (forgetting->before.name == 0)
		reason_set(&why, CAUSE_HOST_UNKNOWN,
		    peername_format(forgetting->name, text));
	else
		forget_host(forgetting);
	hosts.forgot();
	parent_answer_id(forgetting->request, &why);
}

static void
queue_request(uint32_t request, uint64_t name)
{
	static const struct disk_job job = {
	    DISK_KEYS, begin_forgetting, write_file, request_done};
	struct forgetting *forgetting = disk_job_new(&job, sizeof(*forgetting));
	struct reason why;

	if (forgetting == NULL) {
		reason_set(&why, CAUSE_HOSTS_UNSAVED, strerror(errno));
		parent_answer_id(request, &why);
		return;
	}
	forgetting->name = name;
	forgetting->request = request;
	disk_add(&forgetting->job);
}

static bool
begin_removal(struct disk_job *job)
{
	struct forgetting *forgetting = (struct forgetting *)job;
	const struct settings *set = &parent.conf->set;
	const struct ctl_host *host = find_host(forgetting->name);
	const bool peers_may_remove_keys =
	    !set->strict_keys && set->mesh_rotation && set->nleaders == 0;

	if (forgetting->name == 0 || host == NULL ||
	    host->state == CTL_HOST_EVICTED)
		return false;
	if (sessions_of_peer(parent.sessions, host->name) != NULL)
		forgetting->kept = CTL_REMOVAL_ALIVE;
	else if (!forgetting->verified || !peers_may_remove_keys ||
	    known_hosts_pinned_only())
		forgetting->kept = CTL_REMOVAL_KEY;
	return forgetting->kept == 0 && begin_forgetting(job);
}

static void
removal_done(struct disk_job *job, int error)
{
	struct forgetting *forgetting = (struct forgetting *)job;

	save_done(job, error);
	if (error != 0)
		forgetting->kept = CTL_REMOVAL_UNSAVED;
	else if (forgetting->before.name != 0)
		forget_host(forgetting);
	if (forgetting->removed != NULL)
		forgetting->removed(forgetting->arg, forgetting->kept);
}

void
known_hosts_remove(uint64_t name, bool verified,
    void (*done)(void *arg, uint32_t left), void *arg)
{
	static const struct disk_job job = {
	    DISK_KEYS, begin_removal, write_file, removal_done};
	struct forgetting *forgetting = disk_job_new(&job, sizeof(*forgetting));

	if (forgetting == NULL) {
		if (done != NULL)
			done(arg, CTL_REMOVAL_UNSAVED);
		return;
	}
	forgetting->name = name;
	forgetting->verified = verified;
	forgetting->removed = done;
	forgetting->arg = arg;
	disk_add(&forgetting->job);
}

static void
list_own_host(struct pipe *pipe, uint32_t id)
{
	struct ctl_host row = {.name = parent.name, .serial = hosts.serial};

	memcpy(row.key, kx3_host_key(parent.kx3), KX3_KEY_LEN);
	strlcpy(row.nickname, parent.conf->set.nickname, sizeof(row.nickname));
	pipe_row(pipe, id, CTL_HOST, &row, sizeof(row));
}

static void
list_page(struct pipe *pipe, uint32_t id, uint64_t from)
{
	if (from == 0)
		list_own_host(pipe, id);
	for (uint64_t i = from; i < CTL_HOSTS_MAX && i < from + CTL_HOSTS_PAGE;
	    i++) {
		struct ctl_host row = hosts.all[i];

		row.slot = (uint32_t)i;
		if (row.name != 0)
			pipe_row(pipe, id, CTL_HOST, &row, sizeof(row));
	}
}

/*
 * Forgets a key, or lists one page of hosts. The first page begins with this
 * host, and the page at CTL_HOSTS_MAX has the hosts that have gone.
 */
void
known_hosts_handle(void *control, struct imsg *imsg)
{
	const struct ctl_hosts *request = imsg->data;
	struct pipe *pipe = spawn_pipe(control);

	follow_clock();
	if (request->forget != 0) {
		queue_request(imsg->hdr.id, request->forget);
		return;
	}
	list_page(pipe, imsg->hdr.id, request->from);
	if (request->from == CTL_HOSTS_MAX)
		for (size_t i = 0; i < hosts.ngone; i++)
			pipe_row(pipe, imsg->hdr.id, CTL_HOST, &hosts.gone[i],
			    sizeof(hosts.gone[i]));
	parent_answer_id(imsg->hdr.id, REASON(NONE));
}
