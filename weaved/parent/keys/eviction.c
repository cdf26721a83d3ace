/*
 * Eviction locks out hosts that know the password, and then replaces the
 * password. eviction.h describes the message; known_hosts.c decides who may
 * connect, and rotation_driver.c runs the rotations. Each host is in one of
 * three states, and version 2 connections are refused in "stolen":
 *
 *    state    while                           who may connect (version 3)
 *    normal   no password is marked           all with an accepted password
 *    stolen   we accept a marked password     only with their pinned key
 *             (stolen_in_force(); saved)
 *    grace    STOLEN_GRACE (15 s) after we    as in "normal", but a revoked
 *             gave it up (hosts.in_grace)      password needs the pinned key
 *
 * In every state, strict-keys also refuses a peer that lacks its pinned key. At
 * the end of "grace", all sessions with a revoked password are closed.
 *
 * A host handles EVICT by these rules (eviction_receive()):
 *
 *  1. Ignore it in Kubernetes, from a session with a revoked password, with a
 *     bad signature, or if rotation-leaders excludes the signer.
 *  2. EVICT_OVER from a peer that has proved an unmarked password: the
 *     eviction is complete, so give up our other password (catch_up()).
 *  3. Otherwise obey it only if mesh-rotation is on, the sender has proved
 *     its pinned key, the signer's key is pinned, and we accept one of the
 *     marked passwords. To obey: enter "stolen", unpin the named hosts, store
 *     the message and, if anything changed, close the sessions that are no
 *     longer admitted and flood the message.
 *  4. If it is EVICT_LEADING from the signer itself, also stop leading any
 *     rotation, and confirm with EVICT_DONE.
 *
 * The leader obeys its own EVICT, and then goes through these phases:
 *
 *    ABORTING    aborts any rotation in progress
 *    FINISHING   only if that one cannot be aborted: finishes it
 *    ROTATING    rotates to a new random password
 *
 * It sends rotation messages only to the keys that the operator chose, and
 * ignores a host's state until that host has sent EVICT_DONE. If a phase fails,
 * the hosts stay in "stolen" until the eviction is repeated.
 */

#include <sys/endian.h>
#include <sys/param.h>

#include <sodium.h>
#include <string.h>

#include "common/log.h"
#include "weaved/parent/core/context.h"
#include "weaved/parent/keys/admission.h"
#include "weaved/parent/keys/eviction.h"
#include "weaved/parent/keys/hosts_save.h"
#include "weaved/parent/keys/hosts_table.h"
#include "weaved/parent/keys/known_hosts.h"
#include "weaved/parent/keys/members.h"
#include "weaved/parent/keys/revocation.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/keys/session_send.h"
#include "weaved/parent/keys/stolen.h"
#include "weaved/privsep/child.h"

#define BUSY_MS 100 /* wait while a change of our password is not in use yet */
/*
 * A host stores more evictions (KEPT_MAX) than it sends to peers (SENT_MAX).
 * Otherwise it could forget one that a peer still sends, and treat it as new.
 */
#define KEPT_MAX 16
#define SENT_MAX 4
#define RELAY_MS 60000 /* see take_relay_token() */

/* Where an eviction comes from; see evict_names(). */
enum origin {
	LED_HERE, /* this host leads it */
	LED_BY_PEER, /* a peer leads it now */
	MISSED /* it was over before this host learned of it */
};

_Static_assert(
    EVICT_NAMES + CTL_EVICT_MAX * PEER_ID_LEN <= SESSION_PAYLOAD_MAX &&
	EVICT_NAMES - EVICT_MARKS == sizeof(struct marks),
    "the text of EVICT");

static struct {
	/*
	 * The texts of EVICT, the latest first. Their file has the same form.
	 */
	struct kept {
		uint8_t len[2]; /* big-endian; 0 if the entry is free */
		uint8_t text[SESSION_PAYLOAD_MAX];
	} kept[KEPT_MAX];
	/* The other fields are used while this host leads. */
	enum {
		IDLE,
		ABORTING, /* aborts a rotation that may be under way */
		/* finishes that rotation, because it cannot be aborted */
		FINISHING,
		ROTATING
	} phase;
	struct session_body own; /* our signed EVICT */
	/* the hosts that the operator has chosen to stay */
	struct chosen {
		uint64_t peer_id;
		uint8_t key[KX3_KEY_LEN];
		/* false while this peer ID has shown only another host key */
		bool awaited;
		bool done; /* it has obeyed our EVICT */
	} chosen[ROTATION_PEERS_MAX];
	size_t nchosen;
	struct event *timer;
} eviction;

/*
 * The EVICT_OVER for which this host is giving up a password; see catch_up().
 */
static struct {
	struct session_body body;
	bool is_new; /* it was not stored when it came */
	bool obeyed; /* we obeyed that eviction while it ran */
	bool sender_proved; /* its sender has proved its pinned key */
} missed;

/* What the running save writes. */
static struct kept saving[KEPT_MAX];

static bool may_obey(bool, const struct session_body *);

/* Returns NULL unless the peer has proved a key that the operator chose. */
static struct chosen *
find_chosen(const struct session *session)
{
	for (size_t i = 0; session != NULL && i < eviction.nchosen; i++)
		if (eviction.chosen[i].peer_id == session->peer &&
		    memcmp(eviction.chosen[i].key, session->key, KX3_KEY_LEN) ==
			0)
			return &eviction.chosen[i];
	return NULL;
}

static void
send_as(
    struct session *to, const struct session_body *body, enum evict_step step)
{
	struct session_body copy = *body;

	copy.step = (uint8_t)step;
	session_send(to, &copy);
}

static const uint8_t *
signer_of(const struct session_body *body)
{
	return body->payload;
}

static const struct marks *
marks_of(const struct session_body *body)
{
	return (const void *)(body->payload + EVICT_MARKS);
}

static struct keyring *
version3_keyring(void)
{
	return passwords_keyring(keyrings_kind_of_v3());
}

void
eviction_hash(const struct session_body *body, uint8_t hash[KX3_KEY_LEN])
{
	static const uint8_t label[] = "weaved/3 eviction";

	crypto_generichash(hash, KX3_KEY_LEN, body->payload + EVICT_MARKS,
	    body->len - EVICT_MARKS, label, sizeof(label) - 1);
}

static bool
is_signed(const struct session_body *body)
{
	uint8_t hash[KX3_KEY_LEN];

	if (body->len < EVICT_NAMES || body->len > sizeof(body->payload) ||
	    (body->len - EVICT_NAMES) % PEER_ID_LEN != 0)
		return false;
	eviction_hash(body, hash);
	return crypto_sign_verify_detached(body->payload + EVICT_SIGNATURE,
		   hash, sizeof(hash), signer_of(body)) == 0;
}

static struct session_body
stored_eviction(size_t index)
{
	struct session_body body = {.kind = ROTATE_MESH_EVICT,
	    .len = be16dec(eviction.kept[index].len)};

	memcpy(body.payload, eviction.kept[index].text, sizeof(body.payload));
	return body;
}

/* Reads the validly signed entries into eviction.kept; returns their number. */
static size_t
read_evictions(FILE *file)
{
	size_t n = 0;

	for (size_t i = 0; i < KEPT_MAX; i++) {
		struct session_body body;

		if (fread(&eviction.kept[n], sizeof(struct kept), 1, file) != 1)
			break;
		body = stored_eviction(n);
		if (is_signed(&body))
			n++;
		else if (body.len != 0)
			log_warn(
			    "ignored a damaged one of the saved evictions");
	}
	return n;
}

void
eviction_start(void)
{
	FILE *file = state_open_evictions(parent.state);
	size_t n = 0;

	if (file != NULL) {
		n = read_evictions(file);
		fclose(file);
	}
	memset(eviction.kept + n, 0, (KEPT_MAX - n) * sizeof(struct kept));
}

static bool
is_stored(const struct session_body *body)
{
	for (size_t i = 0; i < KEPT_MAX; i++)
		if (be16dec(eviction.kept[i].len) == body->len &&
		    memcmp(eviction.kept[i].text, body->payload, body->len) ==
			0)
			return true;
	return false;
}

static bool
begin_save(struct disk_job *job)
{
	memcpy(saving, eviction.kept, sizeof(saving));
	return true;
}

static int
write_evictions(struct disk_job *job)
{
	return state_save_evictions(parent.state, saving, sizeof(saving));
}

static void
save_done(struct disk_job *job, int error)
{
	if (error != 0)
		log_warn("cannot save the eviction for hosts that return: %s",
		    strerror(error));
}

static void
store_eviction(const struct session_body *body)
{
	static struct disk_job job = {
	    DISK_KEYS, begin_save, write_evictions, save_done};
	struct kept *kept = eviction.kept;

	if (is_stored(body))
		return;
	memmove(kept + 1, kept, (KEPT_MAX - 1) * sizeof(*kept));
	be16enc(kept->len, body->len);
	memcpy(kept->text, body->payload, sizeof(kept->text));
	disk_add(&job);
}

/*
 * Evicts the peers that the message names. Returns true if one of them had a
 * pinned key. Only the leader also records unknown peers. After a missed
 * eviction, connected peers are skipped, because they have been given the new
 * password since.
 */
static bool
evict_names(const struct session_body *body, enum origin origin)
{
	char text[PEER_ID_STRLEN];
	bool changed = false;

	for (size_t at = EVICT_NAMES; at < body->len; at += PEER_ID_LEN) {
		uint64_t peer_id = peer_id_get(body->payload + at);

		if (origin == MISSED &&
		    sessions_of_peer(parent.sessions, peer_id) != NULL)
			continue;
		if (known_hosts_evict(peer_id, origin == LED_HERE)) {
			log_warn(
			    "%s is evicted", peer_id_format(peer_id, text));
			changed = true;
		}
	}
	hosts_save();
	return changed;
}

static void
flood(const struct session_body *body, enum evict_step step)
{
	struct session *session = NULL;

	while ((session = sessions_next(parent.sessions, session)) != NULL)
		send_as(session, body, step);
}

/*
 * Applies an EVICT. Forwards it only if it has changed something, so that the
 * flood ends. Flooding is needed because an evicted relay can block the
 * leader's shortcuts to other hosts.
 */
static void
obey(const struct session_body *body, enum origin origin)
{
	bool changed = stolen_mark(marks_of(body));

	changed |= evict_names(body, origin);
	store_eviction(body);
	if (!changed)
		return;
	revocation_sweep();
	flood(body, EVICT_PASSED);
}

/* Returns true, and warns, if version 2 has a password of its own here. */
static bool
warn_of_other_password(void)
{
	static struct log_problem problem;

	if (passwords_keyring(PASSWORD_COMMON) == NULL ||
	    passwords_keyring(PASSWORD_HARDENED) == NULL)
		return false;
	log_problem(&problem,
	    "this host takes no part in the eviction, because the thief could "
	    "return with its other password; set protocol: hardened");
	return true;
}

/*
 * Rate limit for forwarding evictions that change nothing here, but may matter
 * to a host behind this one. If more than KEPT_MAX of them circulated, they
 * would always look new and never stop. So forward at most SENT_MAX in
 * RELAY_MS.
 */
static bool
take_relay_token(void)
{
	static uint64_t until, count;

	if (proc_now() >= until) {
		until = proc_now() + RELAY_MS;
		count = 0;
	}
	return count++ < SENT_MAX;
}

/* Applies, stores and forwards an EVICT_OVER that is new to this host. */
static void
record_missed(const struct session_body *body)
{
	const uint8_t *signer = signer_of(body);
	/* After a restore from backup, we may have missed our own eviction. */
	const bool signed_here =
	    memcmp(signer, kx3_host_key(parent.kx3), KX3_KEY_LEN) == 0;
	bool changed = false;

	if (parent.conf->set.mesh_rotation &&
	    (signed_here || hosts_table_key_is_pinned(signer)))
		changed = evict_names(body, MISSED);
	store_eviction(body);
	if (changed || take_relay_token())
		flood(body, EVICT_OVER);
}

/* Returns true while the sessions of a revoked password may still go on. */
static bool
revoked_has_grace(void)
{
	return keyring_next_expiry(version3_keyring()) != KEYRING_NEVER;
}

/*
 * Our other password cannot be given up. So it is marked as stolen, and the
 * message counts like one of an eviction that still runs.
 */
static void
fail_to_catch_up(void)
{
	stolen_mark(marks_of(&missed.body));
	hosts_save();
	revocation_sweep();
	if (may_obey(missed.sender_proved, &missed.body))
		obey(&missed.body, LED_BY_PEER);
}

/*
 * Gets the result of giving up our other password. If we missed the eviction,
 * the evicted host may know every other password that we have had, even one
 * that the leader never saw, so their sessions end immediately. If we obeyed
 * the eviction, that host is locked out already, and honest peers keep their
 * grace period.
 */
static void
caught_up(const struct reason *why)
{
	char text[CAUSE_TEXT_MAX];

	if (why->cause != CAUSE_NONE) {
		log_warn(
		    "cannot give up a password that an evicted host may know: %s",
		    reason_text(why, text));
		fail_to_catch_up();
		return;
	}
	if (!missed.obeyed && revoked_has_grace()) {
		log_warn("this host has missed an eviction, so it ends all "
			 "connections that have proved an earlier password");
		warn_of_other_password();
		revocation_end_now();
	}
	if (missed.is_new)
		record_missed(&missed.body);
}

static void
finish_after_commit(const struct reason *why)
{
	if (why->cause == CAUSE_NONE)
		rotation_driver_step(CTL_ROTATE_FINISH, caught_up);
	else
		caught_up(why);
}

/*
 * Handles EVICT_OVER from a peer that has proved the password in this slot.
 * Ends our rotation, so that only that password is left:
 *
 *    slot 1, staged      commit and finish, if mesh-rotation allows it
 *    slot 1, committed   fails, because that would go back to the old password
 *    slot 0, committed   finish
 *    slot 0, staged      abort, but only if one of our passwords is marked
 *
 * An unmarked staged password stays, because the operator may have staged it in
 * order to exclude the sender.
 */
static void
catch_up(
    const struct session *from, const struct session_body *body, size_t slot)
{
	const enum ctl_rotation_step step = keyring_step(version3_keyring());
	const bool is_marked = stolen_accepts_any(marks_of(body));

	if (is_stored(body) && !is_marked)
		return;
	missed.body = *body;
	missed.is_new = !is_stored(body);
	missed.obeyed = !missed.is_new && stolen_in_force();
	missed.sender_proved = hosts_table_proved(from);
	if (slot == 1 && step == CTL_ROTATION_STAGED &&
	    parent.conf->set.mesh_rotation)
		rotation_driver_step(CTL_ROTATE_COMMIT, finish_after_commit);
	else if (slot == 1)
		fail_to_catch_up();
	else if (step == CTL_ROTATION_COMMITTED)
		rotation_driver_step(CTL_ROTATE_FINISH, caught_up);
	else if (is_marked)
		rotation_driver_step(CTL_ROTATE_ABORT, caught_up);
	else
		caught_up(REASON(NONE));
}

/* Returns the slot of our keyring whose password the peer has proved. */
static size_t
slot_proved_by(const struct session *session)
{
	return session->keys.serial ==
		keyring_slot(version3_keyring(), 0).serial
	    ? 0
	    : 1;
}

/* Records that a chosen host has obeyed the eviction that we lead. */
static void
note_confirmation(const struct session *from, const struct session_body *body)
{
	struct chosen *chosen = find_chosen(from);

	if (chosen != NULL &&
	    memcmp(body->payload, eviction.own.payload,
		sizeof(body->payload)) == 0)
		chosen->done = true;
}

/* Checks the conditions of rule 3 at the top of this file. */
static bool
may_obey(bool sender_proved, const struct session_body *body)
{
	return parent.conf->set.mesh_rotation && sender_proved &&
	    hosts_table_key_is_pinned(signer_of(body)) &&
	    stolen_accepts_any(marks_of(body));
}

/* Follows rule 4 at the top of this file. */
static void
yield_and_confirm(struct session *leader, const struct session_body *body)
{
	char name[ROTATION_NAME_MAX];
	struct reason why;

	members_describe(leader->peer, name);
	reason_set(&why, CAUSE_EVICT_OTHER, name);
	rotation_driver_yield(leader->peer, &why);
	if (warn_of_other_password())
		return;
	/* Do not confirm while our passwords change: one may be unmarked. */
	if (!passwords_changing())
		send_as(leader, body, EVICT_DONE);
}

/* Follows the rules at the top of this file. */
void
eviction_receive(struct session *from, const struct session_body *body)
{
	const uint8_t *signer = signer_of(body);
	const size_t slot = slot_proved_by(from);

	if (body->step == EVICT_DONE)
		note_confirmation(from, body);
	if (parent.conf->set.kubernetes || !admission_may_lead(signer) ||
	    !is_signed(body))
		return;
	if (body->step == EVICT_OVER && !passwords_changing() &&
	    !stolen_is_marked(slot, marks_of(body))) {
		catch_up(from, body, slot);
		return;
	}
	if (!may_obey(hosts_table_proved(from), body))
		return;
	obey(body, LED_BY_PEER);
	/* If obey() has evicted the sender, from->key is wiped and differs. */
	if (body->step == EVICT_LEADING &&
	    memcmp(from->key, signer, KX3_KEY_LEN) == 0)
		yield_and_confirm(from, body);
}

void
eviction_send_latest(struct session *session)
{
	for (size_t i = SENT_MAX; i-- > 0;) {
		const struct session_body body = stored_eviction(i);

		if (body.len != 0)
			send_as(session, &body,
			    stolen_in_force() ? EVICT_PASSED : EVICT_OVER);
	}
}

bool
eviction_leading(void)
{
	return eviction.phase != IDLE;
}

bool
eviction_ends_old_rotation(void)
{
	return eviction.phase == ABORTING || eviction.phase == FINISHING;
}

/*
 * Leaves out a chosen host that was last seen with another key, or with none,
 * until it connects with the chosen key.
 */
size_t
eviction_view(struct rotation_peer peers[ROTATION_PEERS_MAX])
{
	size_t n = 0;

	for (size_t i = 0; i < eviction.nchosen; i++) {
		struct chosen *chosen = &eviction.chosen[i];
		const struct session *session =
		    sessions_of_peer(parent.sessions, chosen->peer_id);
		bool up = session != NULL &&
		    memcmp(session->key, chosen->key, KX3_KEY_LEN) == 0;

		if (up)
			chosen->awaited = true;
		if (chosen->awaited)
			peers[n++] =
			    (struct rotation_peer){chosen->peer_id, up};
	}
	return n;
}

/*
 * While we lead, sends our EVICT before each ASK, so that the host can answer
 * EVICT_DONE.
 */
bool
eviction_prepare_send(struct session *to, const struct session_body *body)
{
	if (!eviction_leading())
		return true;
	if (find_chosen(to) == NULL)
		return false;
	if (body->kind == ROTATE_MESH_ASK)
		send_as(to, &eviction.own, EVICT_LEADING);
	return true;
}

/*
 * Ignores a host's rotation state until it has confirmed that it obeyed our
 * EVICT.
 */
bool
eviction_may_receive(
    const struct session *from, const struct session_body *body)
{
	const struct chosen *chosen = find_chosen(from);

	if (!eviction_leading())
		return true;
	return chosen != NULL &&
	    (chosen->done || body->kind != ROTATE_MESH_STATE);
}

bool
eviction_advance(enum cause cause)
{
	if (eviction.phase == ABORTING && cause == CAUSE_MESH_NO_ABORT)
		eviction.phase = FINISHING;
	else if (eviction_ends_old_rotation() &&
	    (cause == CAUSE_NONE || cause == CAUSE_MESH_ALL_FINISHED))
		eviction.phase = ROTATING;
	else {
		eviction.phase = IDLE;
		return false;
	}
	event_after(eviction.timer, 0);
	return true;
}

/* Runs the current phase's rotation, once our passwords are settled. */
static void
lead(evutil_socket_t fd, short what, void *arg)
{
	if (passwords_changing())
		event_after(eviction.timer, BUSY_MS);
	else if (eviction.phase == ABORTING)
		rotation_driver_lead(CTL_ROTATE_ABORT, false);
	else /* Only ROTATING generates a password. */
		rotation_driver_lead(
		    CTL_ROTATE_FINISH, eviction.phase == ROTATING);
}

/* Returns why this host cannot lead the eviction, or CAUSE_NONE. */
static enum cause
check_request(const struct ctl_evict *request)
{
	const struct settings *set = &parent.conf->set;
	const uint8_t *key = kx3_host_key(parent.kx3);

	if (set->kubernetes)
		return CAUSE_EVICT_KUBERNETES;
	if (set->encryption == CONF_ENCRYPTION_NONE ||
	    set->protocol != CONF_PROTOCOL_HARDENED)
		return CAUSE_EVICT_PROTOCOL;
	if (sodium_is_zero(key, KX3_KEY_LEN))
		return CAUSE_EVICT_NO_KEY;
	if (!admission_may_lead(key))
		return CAUSE_EVICT_LEADERS;
	if (request->count > CTL_EVICT_MAX)
		return CAUSE_ROTATION_MALFORMED;
	if (request->count > 0 && !hosts_table_serial_valid(request->serial))
		return CAUSE_EVICT_STALE;
	if (eviction_leading())
		return CAUSE_MESH_LEADING;
	return passwords_changing() ? CAUSE_PASSWORD_CHANGING : CAUSE_NONE;
}

/*
 * Returns true if the operator chose the host in this slot of hosts_table_at()
 * and does not evict it. Its key must have been pinned before the operator saw
 * the list.
 */
static bool
host_stays(const struct ctl_evict *request, size_t slot)
{
	const struct ctl_host *host = hosts_table_at(slot);

	if (isclr(request->chosen, slot) || !hosts_table_has_pin(host) ||
	    host->serial > request->serial)
		return false;
	for (size_t i = 0; i < request->count; i++)
		if (request->peer_ids[i] == host->peer_id)
			return false;
	return true;
}

/* Lists the hosts that stay. Returns false if there are too many. */
static bool
choose_hosts(const struct ctl_evict *request)
{
	size_t n = 0;

	for (size_t slot = 0; slot < CTL_HOSTS_MAX; slot++) {
		const struct ctl_host *host = hosts_table_at(slot);

		if (!host_stays(request, slot))
			continue;
		if (n == ROTATION_PEERS_MAX)
			return false;
		eviction.chosen[n] = (struct chosen){.peer_id = host->peer_id,
		    .awaited = !hosts_table_is_mismatch(host->state)};
		memcpy(eviction.chosen[n++].key, host->key, KX3_KEY_LEN);
	}
	eviction.nchosen = n;
	return true;
}

/* Writes and signs an EVICT that marks all our passwords as stolen. */
static void
make_eviction(const struct ctl_evict *request, struct session_body *body)
{
	uint8_t *text = body->payload;
	uint8_t hash[KX3_KEY_LEN];

	*body = (struct session_body){
	    .kind = ROTATE_MESH_EVICT, .len = EVICT_NAMES};
	memcpy(text, kx3_host_key(parent.kx3), KX3_KEY_LEN);
	for (size_t i = 0; i < KX3_SLOTS_MAX; i++)
		kx3_mark(parent.kx3, i, text + EVICT_MARKS + i * KX3_MARK_LEN);
	for (size_t i = 0; i < request->count; i++) {
		peer_id_put(request->peer_ids[i], text + body->len);
		body->len += PEER_ID_LEN;
	}
	eviction_hash(body, hash);
	kx3_sign(parent.kx3, hash, text + EVICT_SIGNATURE);
}

void
eviction_handle(void *arg, struct imsg *imsg)
{
	const struct ctl_evict *request = imsg->data;
	struct reason why;
	bool can_lead;

	reason_set_cause(&why, check_request(request));
	can_lead = why.cause == CAUSE_NONE &&
	    keyring_may_generate(version3_keyring(), &why);
	/* A request without names only asks whether we could evict. */
	if (!can_lead || request->count == 0) {
		parent_answer_id(imsg->hdr.id, &why);
		return;
	}
	if (!choose_hosts(request)) {
		parent_answer_id(imsg->hdr.id, REASON(EVICT_MANY));
		return;
	}
	make_eviction(request, &eviction.own);
	rotation_driver_take_over(imsg->hdr.id);
	eviction.phase = ABORTING;
	obey(&eviction.own, LED_HERE);
	if (eviction.timer == NULL)
		eviction.timer = timer_new(parent.base, lead, NULL);
	lead(-1, 0, NULL);
}
