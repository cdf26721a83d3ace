/*
 * Eviction locks out hosts that know the password, and then replaces the
 * password. admission.c decides who may connect, and eviction_leader.h has the
 * leader's part. Each host is in one of three states, and version 2 connections
 * are refused in "stolen":
 *
 *    state    while                           who may connect (version 3)
 *    normal   no password is marked           all with an accepted password
 *    stolen   we accept a marked password     only with their pinned key
 *             (stolen_in_force(); saved)
 *    grace    STOLEN_GRACE (15 s) after we    as in "normal", but a revoked
 *             gave it up (stolen_in_grace)     password needs the pinned key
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
 */

#include <sodium.h>
#include <string.h>

#include "common/log.h"
#include "weaved/parent/keys/eviction.h"
#include "weaved/parent/keys/eviction_leader.h"
#include "weaved/parent/keys/eviction_message.h"
#include "weaved/parent/keys/eviction_store.h"
#include "weaved/parent/keys/revocation.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/trust/admission.h"
#include "weaved/parent/trust/hosts_save.h"
#include "weaved/parent/trust/hosts_table.h"
#include "weaved/parent/trust/known_hosts.h"
#include "weaved/parent/trust/members.h"
#include "weaved/parent/trust/stolen.h"
#include "weaved/privsep/child.h"

#define RELAY_MS 60000 /* see take_relay_token() */

/* Where an eviction comes from; see evict_names(). */
enum origin {
	LED_HERE, /* this host leads it */
	LED_BY_PEER, /* a peer leads it now */
	MISSED /* it was over before this host learned of it */
};

/*
 * The EVICT_OVER for which this host is giving up a password; see catch_up().
 */
static struct {
	struct session_body body;
	bool is_new; /* it was not stored when it came */
	bool obeyed; /* we obeyed that eviction while it ran */
	bool sender_proved; /* its sender has proved its pinned key */
} missed;

static bool may_obey(bool, const struct session_body *);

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
		eviction_send(session, body, step);
}

/*
 * Applies an EVICT. Forwards it only if it has changed something, so that the
 * flood ends. Flooding is needed because an evicted relay can block the
 * leader's shortcuts to other hosts.
 */
static void
obey(const struct session_body *body, enum origin origin)
{
	bool changed = stolen_mark(eviction_marks(body));

	changed |= evict_names(body, origin);
	eviction_store_add(body);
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
 * to a host behind this one. If more than EVICTIONS_KEPT of them circulated,
 * they would always look new and never stop. So forward at most EVICTIONS_SENT
 * in RELAY_MS.
 */
static bool
take_relay_token(void)
{
	static uint64_t until, count;

	if (proc_now() >= until) {
		until = proc_now() + RELAY_MS;
		count = 0;
	}
	return count++ < EVICTIONS_SENT;
}

/* Applies, stores and forwards an EVICT_OVER that is new to this host. */
static void
record_missed(const struct session_body *body)
{
	const uint8_t *signer = eviction_signer(body);
	/* After a restore from backup, we may have missed our own eviction. */
	const bool signed_here =
	    memcmp(signer, kx3_host_key(parent.kx3), KX3_KEY_LEN) == 0;
	bool changed = false;

	if (parent.conf->set.mesh_rotation &&
	    (signed_here || hosts_table_key_is_pinned(signer)))
		changed = evict_names(body, MISSED);
	eviction_store_add(body);
	if (changed || take_relay_token())
		flood(body, EVICT_OVER);
}

/* Returns true while the sessions of a revoked password may still go on. */
static bool
revoked_has_grace(void)
{
	return keyring_next_expiry(keyrings_version3()) != KEYRING_NEVER;
}

/*
 * Our other password cannot be given up. So it is marked as stolen, and the
 * message counts like one of an eviction that still runs.
 */
static void
fail_to_catch_up(void)
{
	stolen_mark(eviction_marks(&missed.body));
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
	const enum ctl_rotation_step step = keyring_step(keyrings_version3());
	const bool is_marked = stolen_accepts_any(eviction_marks(body));

	if (eviction_store_has(body) && !is_marked)
		return;
	missed.body = *body;
	missed.is_new = !eviction_store_has(body);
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
		keyring_slot(keyrings_version3(), 0).serial
	    ? 0
	    : 1;
}

/* Checks the conditions of rule 3 at the top of this file. */
static bool
may_obey(bool sender_proved, const struct session_body *body)
{
	return parent.conf->set.mesh_rotation && sender_proved &&
	    hosts_table_key_is_pinned(eviction_signer(body)) &&
	    stolen_accepts_any(eviction_marks(body));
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
		eviction_send(leader, body, EVICT_DONE);
}

/* Follows the rules at the top of this file. */
void
eviction_receive(struct session *from, const struct session_body *body)
{
	const uint8_t *signer = eviction_signer(body);
	const size_t slot = slot_proved_by(from);

	if (body->step == EVICT_DONE)
		eviction_confirm(from, body);
	if (parent.conf->set.kubernetes || !admission_may_lead(signer) ||
	    !eviction_is_signed(body))
		return;
	if (body->step == EVICT_OVER && !passwords_changing() &&
	    !stolen_is_marked(slot, eviction_marks(body))) {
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

void
eviction_handle(void *arg, struct imsg *imsg)
{
	const struct ctl_evict *request = imsg->data;
	struct reason why;
	bool can_lead;

	reason_set_cause(&why, check_request(request));
	can_lead = why.cause == CAUSE_NONE &&
	    keyring_may_generate(keyrings_version3(), &why);
	/* A request without names only asks whether we could evict. */
	if (!can_lead || request->count == 0) {
		parent_answer_id(imsg->hdr.id, &why);
		return;
	}
	if (!eviction_choose(request)) {
		parent_answer_id(imsg->hdr.id, REASON(EVICT_MANY));
		return;
	}
	rotation_driver_take_over(imsg->hdr.id);
	obey(eviction_begin(request), LED_HERE);
	rotation_driver_lead_eviction();
}
