/*
 * Connects the rotation protocol (rotation.h, through the op_*() callbacks) to
 * this host's keyrings, sessions and control requests. A step of a rotation has
 * one of five origins:
 *
 *    operator, this host only  change_here(); rotation_driver_applied() answers
 *    operator, whole mesh      lead(), op_change(); op_ended() answers
 *    a peer that leads         rotation_driver_receive(), op_change()
 *    an eviction               rotation_driver_lead_eviction(), or
 *                              rotation_driver_step()
 *    the end of the previous   give_up_old()
 *    daemon's password
 *
 * While this host leads, the rotation needs a "view": the list of hosts that it
 * must reach, and which of them are up. tick() keeps asking the engine for its
 * peers, members.c merges them with the absent ones, and update_view() passes
 * the result on.
 *
 * "kind" is the kind of a password (passwords.h), except in body->kind, which
 * is the type of a message (enum rotation_kind).
 */
#include <sodium.h>
#include <string.h>

#include "common/log.h"
#include "weaved/parent/keys/eviction_leader.h"
#include "weaved/parent/keys/eviction_store.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/password/rotation_watch.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/trust/admission.h"
#include "weaved/parent/trust/members.h"
#include "weaved/parent/trust/session_send.h"
#include "weaved/parent/trust/stolen.h"
#include "weaved/privsep/child.h"

#define BUSY_MS 100 /* wait while a change of our password is not in use yet */
#define LIST_MS 1000 /* time between requests for the engine's list of peers */
/* time between checks whether an old password can be given up, ms */
#define OLD_CHECK_MS 10000
/*
 * In the callbacks of rotation.h, arg is not a pointer but a password's kind.
 */
#define KIND(arg) ((enum password_kind)(uintptr_t)(arg))
#define LOG_PREFIX "password rotation of the mesh: "

static struct {
	struct rotation *rotation[PASSWORD_KINDS];
	struct event *timer;
	struct event *eviction_timer; /* starts the next phase of an eviction */
	struct event *old_timer; /* for giving up an old password */
	uint64_t peers_asked_at; /* time of our last IMSG_PEERS from tick() */
	bool awaits_peers; /* the engine's first list is not complete yet */
	/*
	 * IDs of the pending control requests, or 0, and the kinds of their
	 * passwords. One request is for the whole mesh; the local one waits
	 * until its change is in use.
	 */
	uint32_t mesh_request, local_request;
	enum password_kind mesh_kind, local_kind;
	/* the password whose step has no result yet, and who gets that */
	enum password_kind step_kind;
	passwords_result *step_done;
	bool step_finishes; /* change_here() has saved the intent to finish */
} driver;

static void op_send(void *, uint64_t, const struct session_body *);
static enum ctl_rotation_step op_step(void *);
static const uint8_t *op_password(void *, size_t, size_t *);
static bool op_change(void *, enum ctl_rotate_action, const uint8_t *, size_t);
static bool op_may_finish(void *);
static void op_keep(void *, const struct rotation_saved *);
static void op_progress(const struct ctl_rotation_node *);
static void op_ended(void *, const struct reason *, const char *);
static void expire_old_passwords(evutil_socket_t, short, void *);
static void lead_eviction(evutil_socket_t, short, void *);
static void tick(evutil_socket_t, short, void *);

static const struct rotation_ops ops = {
    .send = op_send,
    .step = op_step,
    .password = op_password,
    .change = op_change,
    .may_finish = op_may_finish,
    .keep = op_keep,
    .describe = members_describe,
    .progress = op_progress,
    .ended = op_ended,
};

/*
 * Drops the message if the peer has no session, if an eviction excludes the
 * peer, or if it would give the new password to a session with a revoked one.
 */
static void
op_send(void *arg, uint64_t peer, const struct session_body *body)
{
	struct session *session = sessions_of_peer(parent.sessions, peer);
	struct session_body copy;

	if (session == NULL || !eviction_prepare_send(session, body))
		return;
	if (body->kind == ROTATE_MESH_STAGE &&
	    session_reauth_if_revoked(session))
		return;
	copy = *body;
	if (KIND(arg) == PASSWORD_HARDENED)
		copy.kind |= ROTATE_HARDENED_BIT;
	session_send(session, &copy);
	sodium_memzero(&copy, sizeof(copy));
}

static enum ctl_rotation_step
op_step(void *arg)
{
	return passwords_changing()
	    ? ROTATION_CHANGING
	    : keyring_step(passwords_keyring(KIND(arg)));
}

static const uint8_t *
op_password(void *arg, size_t slot, size_t *len)
{
	const struct password *password =
	    keyring_slot(passwords_keyring(KIND(arg)), slot).password;

	*len = password->len;
	return (const uint8_t *)password->bytes;
}

/*
 * Returns a password with these bytes, or a random one if bytes is NULL.
 * Returns NULL on failure; only then does *why mean anything.
 */
static struct password *
new_password(const uint8_t *bytes, size_t len, struct reason *why)
{
	struct password *password;

	if (bytes != NULL && memchr(bytes, '\0', len) != NULL) {
		reason_set(why, CAUSE_PASSWORD_NUL);
		return NULL;
	}
	reason_set(why, CAUSE_ROTATION_MEMORY);
	password =
	    bytes == NULL ? password_generate() : password_of(bytes, len);
	if (password == NULL || !passwords_is_guessable(password))
		return password;
	reason_set(why, CAUSE_ROTATION_PUBLIC);
	password_free(password);
	return NULL;
}

static void
commanded_step_done(const struct reason *why)
{
	char text[CAUSE_TEXT_MAX];

	if (why->cause == CAUSE_NONE)
		return;
	log_warn(LOG_PREFIX "%s", reason_text(why, text));
	rotation_step_failed(driver.rotation[driver.step_kind]);
}

static bool
op_change(
    void *arg, enum ctl_rotate_action action, const uint8_t *bytes, size_t len)
{
	struct password *password = NULL;
	char text[CAUSE_TEXT_MAX];
	struct reason why;

	if (action == CTL_ROTATE_STAGE) {
		if (len == 0)
			return false;
		if ((password = new_password(bytes, len, &why)) == NULL) {
			log_warn(LOG_PREFIX "%s", reason_text(&why, text));
			return false;
		}
	}
	driver.step_kind = KIND(arg);
	passwords_change(
	    KIND(arg), action, password, false, commanded_step_done);
	password_free(password);
	return true;
}

static bool
op_may_finish(void *arg)
{
	return keyring_may_finish(passwords_keyring(KIND(arg)));
}

/* The record is on disk before the next step, which uses the same queue. */
static void
op_keep(void *arg, const struct rotation_saved *record)
{
	state_keep_rotation(
	    parent.state, KIND(arg) == PASSWORD_HARDENED, record);
}

static void
op_progress(const struct ctl_rotation_node *node)
{
	char name[PEER_ID_STRLEN];

	if (node->interim && node->step < CTL_ROTATION_STEP_MAX)
		log_debug(LOG_PREFIX "%s: %s", peer_id_format(node->peer, name),
		    rotation_step_text((enum ctl_rotation_step)node->step));
	if (driver.mesh_request != 0 && !eviction_ends_old_rotation())
		pipe_row(spawn_pipe(parent.procs[PROC_CONTROL]),
		    driver.mesh_request, CTL_ROTATION_NODE, node,
		    sizeof(*node));
}

static void
op_ended(void *arg, const struct reason *result, const char *step)
{
	struct reason copy = *result, *why = &copy;
	char text[CAUSE_TEXT_MAX];

	/* "peer evict" has no --force. */
	if (eviction_leading() && why->cause == CAUSE_MESH_FORCE)
		why->cause = CAUSE_MESH_MISSING;
	/* An eviction has several rotations; answer only after the last. */
	if (eviction_advance(why->cause)) {
		event_after(driver.eviction_timer, 0);
		return;
	}
	if (why->cause == CAUSE_NONE)
		log_info(LOG_PREFIX "%s", step);
	else
		log_warn(LOG_PREFIX "%s", reason_text(why, text));
	if (driver.mesh_request == 0)
		return;
	passwords_answer_row(driver.mesh_request, KIND(arg));
	parent_answer_id(driver.mesh_request, why);
	driver.mesh_request = 0;
}

void
rotation_driver_start(void)
{
	struct rotation_saved record;

	for (uintptr_t i = 0; i < PASSWORD_KINDS; i++) {
		state_load_rotation(
		    parent.state, i == PASSWORD_HARDENED, &record);
		driver.rotation[i] =
		    rotation_new(parent.peer_id, &record, &ops, (void *)i);
		if (driver.rotation[i] == NULL)
			fatalx("no memory for rotations");
	}
	driver.timer = timer_new(parent.base, tick, NULL);
	driver.eviction_timer = timer_new(parent.base, lead_eviction, NULL);
	driver.old_timer = timer_new(parent.base, expire_old_passwords, NULL);
	members_start();
	eviction_store_load();
	rotation_driver_configure();
	rotation_driver_warn();
	expire_old_passwords(-1, 0, NULL);
}

void
rotation_driver_free(void)
{
	for (size_t i = 0; i < PASSWORD_KINDS; i++)
		rotation_free(driver.rotation[i]);
	event_free(driver.timer);
	event_free(driver.eviction_timer);
	event_free(driver.old_timer);
	memset(&driver, 0, sizeof(driver));
	members_free();
}

void
rotation_driver_configure(void)
{
	for (enum password_kind i = 0; i < PASSWORD_KINDS; i++)
		rotation_set_disabled(driver.rotation[i],
		    !parent.conf->set.mesh_rotation ||
			passwords_keyring(i) == NULL);
}

void
rotation_driver_engine_gone(void)
{
	members_engine_gone();
	driver.peers_asked_at = 0;
	driver.awaits_peers = true;
	rotation_expect_view(driver.rotation[driver.mesh_kind]);
}

void
rotation_driver_control_gone(void)
{
	driver.mesh_request = driver.local_request = 0;
}

void
rotation_driver_finishing(enum password_kind kind)
{
	rotation_set_finishing(driver.rotation[kind], true);
}

static void
changed_here(const struct reason *why)
{
	if (why->cause != CAUSE_NONE && driver.step_finishes)
		rotation_set_finishing(
		    driver.rotation[driver.step_kind], false);
	if (driver.step_done != NULL)
		driver.step_done(why);
}

/*
 * Takes a step that no leader has commanded. Saves the intent to finish first,
 * for crash recovery, and takes it back if the step fails. "done" may be NULL.
 */
static void
change_here(enum password_kind kind, enum ctl_rotate_action action,
    const struct password *password, bool generated, passwords_result *done)
{
	driver.step_finishes = action == CTL_ROTATE_FINISH &&
	    keyring_step(passwords_keyring(kind)) == CTL_ROTATION_COMMITTED;
	if (driver.step_finishes)
		rotation_set_finishing(driver.rotation[kind], true);
	driver.step_kind = kind;
	driver.step_done = done;
	passwords_change(kind, action, password, generated, changed_here);
}

void
rotation_driver_step(enum ctl_rotate_action action, passwords_result *done)
{
	change_here(keyrings_kind_of_v3(), action, NULL, false, done);
}

/*
 * Revokes the previous daemon's password. While an earlier change is not in use
 * yet, this is left to the next expire_old_passwords().
 */
static void
give_up_old(enum password_kind kind)
{
	if (!passwords_changing())
		change_here(kind, CTL_ROTATE_FINISH, NULL, false, NULL);
}

/*
 * Returns how many members have a session with the password that we dial with,
 * and sets *members to the number of all. Weave Net's routers never have one,
 * because sessions exist only in version 3 of the protocol.
 */
static size_t
count_with_new(enum password_kind kind, size_t *members)
{
	struct rotation_peer peers[ROTATION_PEERS_MAX];
	uint32_t serial = keyring_slot(passwords_keyring(kind), 0).serial;
	size_t n = 0;

	*members = members_list(peers);
	for (size_t i = 0; i < *members; i++) {
		const struct session *session =
		    sessions_of_peer(parent.sessions, peers[i].peer_id);

		if (session != NULL && session->keys.serial == serial)
			n++;
	}
	return n;
}

static bool
all_have_new(enum password_kind kind)
{
	size_t members;
	const size_t n = count_with_new(kind, &members);

	return n > 0 && n == members;
}

void
rotation_driver_warn(void)
{
	for (enum password_kind i = 0; i < PASSWORD_KINDS; i++) {
		const struct keyring *keyring = passwords_keyring(i);
		size_t members, peers = 0;

		if (keyring_step(keyring) == CTL_ROTATION_COMMITTED)
			peers = count_with_new(i, &members);
		rotation_watch_update(
		    i == PASSWORD_HARDENED, keyring, peers, proc_now());
	}
}

/*
 * Gives up each old password of the previous daemon whose time is over. While
 * one is left, regularly asks the engine for its list of peers, because an old
 * password is also given up when all peers have the new one.
 */
static void
expire_old_passwords(evutil_socket_t fd, short what, void *arg)
{
	uint64_t wait = OLD_CHECK_MS, left;
	bool any = false;

	for (enum password_kind i = 0; i < PASSWORD_KINDS; i++) {
		if (!keyring_accepts_inherited(passwords_keyring(i)))
			continue;
		any = true;
		if ((left = passwords_old_left(i)) == 0)
			give_up_old(i);
		else if (left < wait)
			wait = left;
	}
	if (!any)
		return;
	event_after(driver.old_timer, wait);
	if (parent.engine_started)
		spawn_send(
		    parent.procs[PROC_ENGINE], IMSG_PEERS, 0, -1, NULL, 0);
}

/* Gives the rotation that we lead the hosts that it has to reach. */
static void
update_view(void)
{
	struct rotation *rotation = driver.rotation[driver.mesh_kind];
	struct rotation_peer peers[ROTATION_PEERS_MAX];
	size_t n;

	if (driver.awaits_peers || !rotation_leading(rotation))
		return;
	n = eviction_leading() ? eviction_view(peers) : members_list(peers);
	rotation_view(rotation, peers, n, proc_now());
}

void
rotation_driver_peer_changed(const struct session *session)
{
	members_set_up(session->peer, session->up);
	if (session->up)
		passwords_mark_accepted(session->keys.serial);
	update_view();
}

void
rotation_driver_handle_peers_end(void *arg, struct imsg *imsg)
{
	members_end_list();
	for (enum password_kind i = 0; i < PASSWORD_KINDS; i++)
		if (keyring_accepts_inherited(passwords_keyring(i)) &&
		    all_have_new(i))
			give_up_old(i);
	driver.awaits_peers = false;
	rotation_driver_warn();
	update_view();
}

/* Timer of a rotation that this host leads: retransmits its messages. */
static void
tick(evutil_socket_t fd, short what, void *arg)
{
	uint64_t now = proc_now();
	uint64_t next = rotation_tick(driver.rotation[driver.mesh_kind], now);

	if (next == UINT64_MAX)
		return;
	if (now - driver.peers_asked_at >= LIST_MS) {
		driver.peers_asked_at = now;
		spawn_send(
		    parent.procs[PROC_ENGINE], IMSG_PEERS, 0, -1, NULL, 0);
	}
	event_after(driver.timer, next - now);
}

static enum password_kind
kind_of(bool hardened)
{
	return hardened ? PASSWORD_HARDENED : PASSWORD_COMMON;
}

/* Returns true for the types of message that only a rotation's leader sends. */
static bool
is_leader_message(uint8_t type)
{
	/* These types come first in enum rotation_kind. */
	return type <= ROTATE_MESH_RELEASE;
}

/* Handles a message of the rotation of this kind of password. */
static void
receive_rotation(struct session *from, const struct session_body *body,
    enum password_kind kind)
{
	bool revoked;

	if (is_leader_message(body->kind) && !admission_may_lead(from->key)) {
		struct session_body refusal = {
		    .kind = ROTATE_MESH_REFUSE, .step = ROTATE_MESH_DISABLED};

		if (kind == PASSWORD_HARDENED)
			refusal.kind |= ROTATE_HARDENED_BIT;
		session_send(from, &refusal);
		return;
	}
	if (!eviction_may_receive(from, body))
		return;
	/* The leader must know our absent hosts before it has our state. */
	if (body->kind == ROTATE_MESH_ASK)
		members_send(from);
	revoked = session_reauth_if_revoked(from);
	rotation_receive(
	    driver.rotation[kind], from->peer, revoked, body, proc_now());
}

void
rotation_driver_receive(
    struct session *from, const struct session_body *body, bool hardened)
{
	if (body->kind != ROTATE_MESH_MISSING) {
		receive_rotation(from, body, kind_of(hardened));
		return;
	}
	if (!session_reauth_if_revoked(from))
		members_recv(body);
	update_view();
}

/* Returns why this host cannot lead the mesh now, or CAUSE_NONE. */
static enum cause
check_mesh_request(const struct ctl_rotate *message)
{
	if (parent.conf->set.protocol == CONF_PROTOCOL_WEAVE)
		return CAUSE_MESH_VERSION;
	if (rotation_leading(driver.rotation[driver.mesh_kind]) ||
	    eviction_leading())
		return CAUSE_MESH_LEADING;
	if (stolen_in_force() && message->action != CTL_ROTATE_STATUS &&
	    message->action != CTL_ROTATE_ABORT)
		return CAUSE_EVICT_UNFINISHED;
	return CAUSE_NONE;
}

/* Returns why the request is refused now, or CAUSE_NONE. */
static enum cause
check_request(const struct ctl_rotate *message)
{
	if (message->action >= CTL_ROTATE_ACTION_MAX || message->hardened > 1 ||
	    (message->action == CTL_ROTATE_RUN && !message->mesh) ||
	    message->length > sizeof(message->password))
		return CAUSE_ROTATION_MALFORMED;
	if (message->action == CTL_ROTATE_STATUS && !message->mesh)
		return CAUSE_NONE;
	if (passwords_changing())
		return CAUSE_PASSWORD_CHANGING;
	if (parent.conf->set.encryption == CONF_ENCRYPTION_NONE)
		return CAUSE_ROTATION_PLAIN;
	if (passwords_keyring(kind_of(message->hardened)) == NULL)
		return message->hardened ? CAUSE_NO_HARDENED
					 : CAUSE_ONLY_HARDENED;
	return message->mesh ? check_mesh_request(message) : CAUSE_NONE;
}

/*
 * Starts a mesh-wide rotation as its leader. If "password" is NULL, resumes the
 * one in progress.
 */
static bool
lead(uint32_t request, const struct ctl_rotate *message,
    const struct password *password, struct reason *why)
{
	enum password_kind kind = kind_of(message->hardened);
	enum ctl_rotate_action goal = (enum ctl_rotate_action)message->action;
	const uint8_t *bytes =
	    password == NULL ? NULL : (const uint8_t *)password->bytes;
	size_t len = password == NULL ? 0 : password->len;

	if (message->generate &&
	    !keyring_may_generate(passwords_keyring(kind), why))
		return false;
	if (!rotation_lead(driver.rotation[kind], goal, bytes, len,
		message->force, proc_now(), why))
		return false;
	driver.mesh_kind = kind;
	driver.mesh_request = request;
	/* Wait for the engine's list of peers, so that none is overlooked. */
	driver.peers_asked_at = 0;
	driver.awaits_peers = true;
	rotation_expect_view(driver.rotation[kind]);
	tick(-1, 0, NULL);
	return true;
}

/*
 * Returns true for a "finish" request that is moot, because this daemon
 * finishes rotations automatically and none is in progress.
 */
static bool
is_moot_finish(const struct ctl_rotate *message)
{
	const struct settings *set = &parent.conf->set;
	const struct keyring *keyring =
	    passwords_keyring(kind_of(message->hardened));
	const bool automatic =
	    set->kubernetes || set->password_reload == CONF_PASSWORD_ROTATE;

	return message->action == CTL_ROTATE_FINISH && automatic &&
	    keyring_step(keyring) == CTL_ROTATION_BEFORE &&
	    !passwords_changing();
}

void
rotation_driver_yield(uint64_t peer, const struct reason *why)
{
	for (size_t i = 0; i < PASSWORD_KINDS; i++)
		rotation_yield(driver.rotation[i], peer, why);
}

void
rotation_driver_take_over(uint32_t request)
{
	struct reason why;

	reason_set(&why, CAUSE_EVICT_OTHER, "this host");
	rotation_driver_yield(parent.peer_id, &why);
	driver.mesh_request = request;
}

void
rotation_driver_lead_eviction(void)
{
	const enum password_kind kind = keyrings_kind_of_v3();
	/* the request that the operator would send */
	const struct ctl_rotate message = {
	    .action = eviction_goal(), .hardened = kind == PASSWORD_HARDENED};
	struct password *password = NULL;
	struct reason why;
	bool started;

	if (passwords_changing()) {
		event_after(driver.eviction_timer, BUSY_MS);
		return;
	}
	if (eviction_ends_old_rotation())
		started = lead(driver.mesh_request, &message, NULL, &why);
	else {
		password = new_password(NULL, 0, &why);
		started = password != NULL &&
		    lead(driver.mesh_request, &message, password, &why);
	}
	if (!started)
		op_ended((void *)(uintptr_t)kind, &why, "");
	password_free(password);
}

static void
lead_eviction(evutil_socket_t fd, short what, void *arg)
{
	rotation_driver_lead_eviction();
}

/*
 * Sets *password to the one that the request brings or asks us to generate, or
 * to NULL if it needs none. Returns false and the reason if that fails.
 */
static bool
password_from_request(const struct ctl_rotate *message, bool generate,
    struct password **password, struct reason *why)
{
	bool given = message->length > 0 &&
	    (message->mesh || message->action == CTL_ROTATE_STAGE);

	*password = NULL;
	if (!generate && !given)
		return true;
	*password = new_password(
	    generate ? NULL : message->password, message->length, why);
	return *password != NULL;
}

/* After a success, rotation_driver_applied() answers. */
static void
local_step_done(const struct reason *why)
{
	if (why->cause == CAUSE_NONE || driver.local_request == 0)
		return;
	parent_answer_id(driver.local_request, why);
	driver.local_request = 0;
}

/* Runs a request for this host alone. */
static void
run_local_request(uint32_t id, const struct ctl_rotate *message,
    const struct password *password, bool generated)
{
	enum password_kind kind = kind_of(message->hardened);

	if (message->action == CTL_ROTATE_STATUS || is_moot_finish(message)) {
		for (enum password_kind i = 0; i < PASSWORD_KINDS; i++)
			if (passwords_keyring(i) != NULL)
				passwords_answer_row(id, i);
		parent_answer_id(id, REASON(NONE));
		return;
	}
	driver.local_request = id;
	driver.local_kind = kind;
	change_here(
	    kind, message->action, password, generated, local_step_done);
}

/*
 * Handles the operator's request. A refusal and this host's status are answered
 * immediately, all else when the change is in use or the mesh's rotation has
 * ended.
 */
void
rotation_driver_handle(void *arg, struct imsg *imsg)
{
	const struct ctl_rotate *message = imsg->data;
	bool stage = message->action == CTL_ROTATE_STAGE;
	/* On this host alone, "stage" without a password generates one. */
	bool generate =
	    message->mesh ? message->generate : stage && message->length == 0;
	struct password *password;
	uint32_t id = imsg->hdr.id;
	struct reason why;

	reason_set_cause(&why, check_request(message));
	if (why.cause != CAUSE_NONE ||
	    !password_from_request(message, generate, &password, &why)) {
		parent_answer_id(id, &why);
		return;
	}
	if (message->mesh) {
		if (!lead(id, message, password, &why))
			parent_answer_id(id, &why);
	} else
		run_local_request(id, message, password, generate);
	password_free(password);
}

bool
rotation_driver_waits(void)
{
	return driver.local_request != 0;
}

void
rotation_driver_applied(void)
{
	rotation_driver_warn();
	if (driver.local_request == 0)
		return;
	passwords_answer_row(driver.local_request, driver.local_kind);
	parent_answer_id(driver.local_request, REASON(NONE));
	driver.local_request = 0;
}
