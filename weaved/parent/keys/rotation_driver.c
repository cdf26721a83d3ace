#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/encode.h"
#include "common/log.h"
#include "weaved/child.h"
#include "weaved/parent/keys/kx3_server.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/rotation/rotation.h"
#include "weaved/parent/state.h"

/*
 * bit set in the "kind" of messages that rotate version 3's own password
 * (PASSWORD_HARDENED), not the common one
 */
#define RING_BIT 0x40
#define LIST_MS 1000 /* time between requests for the engine's list of peers */
#define RENEW_MS 20000 /* least time between re-authentications */
/* a rotation must reach all peers connected in the last REMEMBERED seconds */
#define REMEMBERED 86400
/*
 * delay before a changed list of peers is saved, ms; often several peers
 * connect at once, and one save is enough for all of them
 */
#define KEEP_SOON 10000
/*
 * time between saves of the list of peers while no peer comes or goes, ms; each
 * save updates the times when the peers were last connected
 */
#define KEEP_EVERY 3600000
/* time between checks whether an old password can be given up, ms */
#define OLD_EVERY 10000

/*
 * A peer that we know because the engine reported it, because we had a session
 * with it, or because an earlier run of the daemon saved it.
 */
struct known {
	uint64_t name;
	/* when the session with the peer last came up or ended, or 0 */
	time_t met;
	bool up; /* the peer is a neighbour now */
	/*
	 * the peer has said that it leaves the mesh for good; reset when the
	 * engine's list no longer has it, because it may come back
	 */
	bool left;
	/* the peer is in the engine's list, and is no router of Weave Net */
	bool listed;
	/* the peer is in the engine's list, and is a router of Weave Net */
	bool weave;
	bool fresh; /* the peer is in the list that the engine is sending */
	char nickname[IMSG_NICKNAME_MAX]; /* as sent by the peer, unchecked */
};

static struct {
	struct rotation_protocol *ring[PASSWORD_KINDS];
	struct event *timer;
	struct event *keep; /* timer for saving the known peers */
	/* timer for checking whether an old password can be given up */
	struct event *old;
	/* the timer "keep" is set to KEEP_SOON, not to KEEP_EVERY */
	bool keep_soon;
	struct known known[ROTATION_PROTOCOL_PEERS_MAX];
	size_t nknown;
	/* when the engine was last asked for its list of peers */
	uint64_t listed;
	bool waiting; /* the engine's first list of peers is not complete yet */
	uint64_t renewed; /* when sessions were last told to re-authenticate */
	enum password_kind leading;
	/* id of the control process's request to rotate the password, or 0 */
	uint32_t request;
	struct ctl_rotation_node nodes[ROTATION_PROTOCOL_PEERS_MAX + 1];
	size_t nnodes;
} rotation;

/*
 * In the callbacks of rotation_protocol.h, arg is not a pointer here but an
 * enum password_kind, which says which password is being rotated.
 */
#define RING(arg) ((enum password_kind)(uintptr_t)(arg))
#define ARG(ring) ((void *)(uintptr_t)(ring))

static bool known_matters_less(const struct known *, const struct known *);
static struct known *known_find(uint64_t);
static void meet(const struct session *);
static bool is_remembered(const struct known *, time_t);
static void keep_known(bool);
static void on_keep(evutil_socket_t, short, void *);
static void on_old(evutil_socket_t, short, void *);
static bool all_have_new(enum password_kind);
static void give_up_old(enum password_kind);
static void view(void);
static void tick(void);
static void on_timer(evutil_socket_t, short, void *);
static void receive(
    void *, const struct session *, const struct session_body *);
static void send_row(const struct ctl_rotation_node *);
static bool is_put_out(const struct session *);
static bool may_say(const struct session *, enum password_kind, uint8_t);
static void op_send(void *, uint64_t, const struct session_body *);
static enum rotation_protocol_step op_step(void *);
static bool rotate(void *, enum ctl_rotate_action, const uint8_t *, size_t);
static bool op_stage(void *, const uint8_t *, size_t);
static bool op_commit(void *);
static bool op_finish(void *);
static bool op_abort(void *);
static bool op_may_finish(void *);
static bool is_password(enum password_kind, size_t, const uint8_t *, size_t);
static bool op_is_primary(void *, const uint8_t *, size_t);
static bool op_is_new(void *, const uint8_t *, size_t);
static size_t op_new_password(void *, uint8_t[SESSION_PASSWORD_MAX]);
static void op_keep(void *, const struct rotation_protocol_record *);
static bool op_may_lead(void *, uint64_t);
static void op_describe(void *, uint64_t, char[ROTATION_PROTOCOL_PEER]);
static void op_progress(void *, uint64_t, enum rotation_protocol_step);
static void op_ended(void *, const struct reason *, const char *);
static enum rotation_protocol_goal goal_of(const struct ctl_rotate *);
static struct password *password_of(const struct ctl_rotate *);

/*
 * Returns true if the session's password was revoked. Such sessions live on for
 * a while, although an attacker may know the password. Until the side that
 * dialled has re-authenticated the session, the peer may ask for the state of
 * our rotation, but must neither change that state nor learn the next password.
 */
static bool
is_put_out(const struct session *session)
{
	uint64_t now = proc_now();

	if (passwords_accepts(session->keys.serial))
		return false;
	if (rotation.renewed == 0 || now - rotation.renewed >= RENEW_MS) {
		rotation.renewed = now;
		kx3_server_reauthenticate(parent.procs[PROC_ENGINE]);
	}
	return true;
}

/*
 * Returns true if the peer may send a message of this kind. If the session's
 * password was revoked, we never accept ROTATE_MESH_STAGE, the command that
 * begins a rotation. We accept the other commands only while no rotation is in
 * progress on this node. They change nothing then, but they need an answer: the
 * last command of a rotation can revoke the session's password, and the leader
 * repeats that command until we answer.
 */
static bool
may_say(const struct session *session, enum password_kind ring, uint8_t kind)
{
	bool put_out = is_put_out(session);

	return !put_out || kind < ROTATE_MESH_STAGE ||
	    kind > ROTATE_MESH_UNSTAGE ||
	    (kind != ROTATE_MESH_STAGE &&
		passwords_step(ring) == CTL_ROTATION_BEFORE);
}

static void
op_send(void *arg, uint64_t peer, const struct session_body *body)
{
	const struct session *session =
	    sessions_of_peer(kx3_server_sessions(), peer);
	struct session_body copy;

	if (session == NULL ||
	    (body->kind == ROTATE_MESH_STAGE && is_put_out(session)))
		return;
	copy = *body;
	if (RING(arg) == PASSWORD_HARDENED)
		copy.kind |= RING_BIT;
	kx3_server_send(parent.procs[PROC_ENGINE], peer, &copy);
	sodium_memzero(&copy, sizeof(copy));
}

static enum rotation_protocol_step
op_step(void *arg)
{
	static const enum rotation_protocol_step steps[] = {
	    [CTL_ROTATION_BEFORE] = ROTATE_MESH_BEFORE,
	    [CTL_ROTATION_STAGED] = ROTATE_MESH_STAGED,
	    [CTL_ROTATION_COMMITTED] = ROTATE_MESH_COMMITTED,
	};

	return passwords_changing() ? ROTATE_MESH_CHANGING
				    : steps[passwords_step(RING(arg))];
}

static bool
rotate(void *arg, enum ctl_rotate_action action, const uint8_t *password,
    size_t len)
{
	struct ctl_rotate message = {.action = action,
	    .hardened = RING(arg) == PASSWORD_HARDENED,
	    .length = (uint16_t)len};
	char text[CAUSE_TEXT_MAX];
	struct reason why;
	bool done;

	if (len > 0)
		memcpy(message.password, password, len);
	done = passwords_rotate(&message, &why);
	sodium_memzero(&message, sizeof(message));
	if (!done)
		log_warn("password rotation of the mesh: %s",
		    reason_text(&why, text));
	return done;
}

static bool
op_stage(void *arg, const uint8_t *password, size_t len)
{
	/* With an empty password, rotate() would generate one. */
	return len > 0 && rotate(arg, CTL_ROTATE_STAGE, password, len);
}

static bool
op_commit(void *arg)
{
	return rotate(arg, CTL_ROTATE_COMMIT, NULL, 0);
}

static bool
op_finish(void *arg)
{
	return rotate(arg, CTL_ROTATE_FINISH, NULL, 0);
}

static bool
op_abort(void *arg)
{
	return rotate(arg, CTL_ROTATE_ABORT, NULL, 0);
}

static bool
op_may_finish(void *arg)
{
	return passwords_may_finish(RING(arg));
}

static bool
is_password(
    enum password_kind ring, size_t index, const uint8_t *bytes, size_t len)
{
	const struct password *password = passwords_slot(ring, index);

	return password != NULL && password->len == len &&
	    sodium_memcmp(password->bytes, bytes, len) == 0;
}

static bool
op_is_primary(void *arg, const uint8_t *password, size_t len)
{
	return is_password(RING(arg), 0, password, len);
}

static bool
op_is_new(void *arg, const uint8_t *password, size_t len)
{
	return passwords_step(RING(arg)) == CTL_ROTATION_STAGED &&
	    is_password(RING(arg), 1, password, len);
}

static size_t
op_new_password(void *arg, uint8_t out[SESSION_PASSWORD_MAX])
{
	bool staged = passwords_step(RING(arg)) == CTL_ROTATION_STAGED;
	const struct password *password =
	    passwords_slot(RING(arg), staged ? 1 : 0);

	if (password == NULL || password->len > SESSION_PASSWORD_MAX)
		return 0;
	memcpy(out, password->bytes, password->len);
	return password->len;
}

static void
op_keep(void *arg, const struct rotation_protocol_record *record)
{
	if (state_save_rotation(
		parent.state, RING(arg) == PASSWORD_HARDENED, record) == -1)
		log_warn_errno("cannot save the state of the mesh's password "
			       "rotation");
}

static bool
op_may_lead(void *arg, uint64_t peer)
{
	const struct session *session =
	    sessions_of_peer(kx3_server_sessions(), peer);

	return session != NULL && !is_put_out(session);
}

static void
op_describe(void *arg, uint64_t peer, char text[ROTATION_PROTOCOL_PEER])
{
	char name[PEERNAME_STRLEN], nickname[ROTATION_PROTOCOL_PEER / 2];

	strlcpy(text, peername_format(peer, name), ROTATION_PROTOCOL_PEER);
	for (size_t i = 0; i < rotation.nknown; i++) {
		const struct known *known = &rotation.known[i];

		if (known->name != peer || known->nickname[0] == '\0')
			continue;
		encode_text(nickname, sizeof(nickname), known->nickname,
		    VIS_OCTAL | VIS_CSTYLE | VIS_NL);
		snprintf(
		    text, ROTATION_PROTOCOL_PEER, "%s(%s)", name, nickname);
	}
}

static void
op_progress(void *arg, uint64_t peer, enum rotation_protocol_step step)
{
	struct ctl_rotation_node *node = NULL;
	char name[PEERNAME_STRLEN];

	for (size_t i = 0; i < rotation.nnodes; i++)
		if (rotation.nodes[i].peer == peer)
			node = &rotation.nodes[i];
	if (node == NULL && rotation.nnodes <= ROTATION_PROTOCOL_PEERS_MAX)
		node = &rotation.nodes[rotation.nnodes++];
	if (node == NULL)
		return;
	node->peer = peer;
	node->step = step;
	node->progress = 1;
	log_debug("password rotation of the mesh: %s: %s",
	    peername_format(peer, name), rotation_protocol_step_text(step));
	send_row(node);
}

static void
op_ended(void *arg, const struct reason *why, const char *step)
{
	uint32_t request = rotation.request;
	char text[CAUSE_TEXT_MAX];

	if (why->cause == CAUSE_NONE)
		log_info("password rotation of the mesh: %s", step);
	else
		log_warn("password rotation of the mesh: %s",
		    reason_text(why, text));
	for (size_t i = 0; i < rotation.nnodes; i++) {
		rotation.nodes[i].progress = 0;
		send_row(&rotation.nodes[i]);
	}
	rotation.request = 0;
	if (request == 0)
		return;
	passwords_answer_row(request, RING(arg));
	parent_answer_id(request, why);
}

static const struct rotation_protocol_ops ops = {
    .send = op_send,
    .step = op_step,
    .stage = op_stage,
    .commit = op_commit,
    .finish = op_finish,
    .abort = op_abort,
    .may_finish = op_may_finish,
    .is_primary = op_is_primary,
    .is_new = op_is_new,
    .new_password = op_new_password,
    .keep = op_keep,
    .may_lead = op_may_lead,
    .describe = op_describe,
    .progress = op_progress,
    .ended = op_ended,
};

static void
send_row(const struct ctl_rotation_node *node)
{
	const uint32_t type = CTL_ROTATION_NODE;
	uint8_t bytes[sizeof(type) + sizeof(*node)];

	if (rotation.request == 0)
		return;
	memcpy(bytes, &type, sizeof(type));
	memcpy(bytes + sizeof(type), node, sizeof(*node));
	spawn_send(parent.procs[PROC_CONTROL], IMSG_ROW, rotation.request, -1,
	    bytes, sizeof(bytes));
}

void
rotation_driver_start(void)
{
	struct state_member members[ROTATION_PROTOCOL_PEERS_MAX];
	struct rotation_protocol_record record;
	size_t n;

	for (size_t i = 0; i < PASSWORD_KINDS; i++) {
		state_load_rotation(
		    parent.state, i == PASSWORD_HARDENED, &record);
		rotation.ring[i] =
		    rotation_protocol_new(parent.name, &record, &ops, ARG(i));
		if (rotation.ring[i] == NULL)
			fatalx("no memory for rotations");
	}
	rotation.timer = evtimer_new(parent.base, on_timer, NULL);
	rotation.keep = evtimer_new(parent.base, on_keep, NULL);
	rotation.old = evtimer_new(parent.base, on_old, NULL);
	if (rotation.timer == NULL || rotation.keep == NULL ||
	    rotation.old == NULL)
		fatalx("out of memory");
	/*
	 * Load the peers that were connected before the daemon was restarted,
	 * because rotations must reach them, too.
	 */
	n = state_load_members(parent.state, members);
	for (size_t i = 0; i < n; i++)
		known_find(members[i].name)->met = members[i].met;
	kx3_server_on_message(receive, meet, NULL);
	rotation_driver_configure();
	on_old(-1, 0, NULL);
}

void
rotation_driver_free(void)
{
	for (size_t i = 0; i < PASSWORD_KINDS; i++)
		rotation_protocol_free(rotation.ring[i]);
	if (rotation.timer != NULL)
		event_free(rotation.timer);
	if (rotation.keep != NULL)
		event_free(rotation.keep);
	if (rotation.old != NULL)
		event_free(rotation.old);
	memset(&rotation, 0, sizeof(rotation));
}

/*
 * Lets this node take part in the rotation of each password that it has, if the
 * configuration allows it.
 */
void
rotation_driver_configure(void)
{
	for (enum password_kind i = 0; i < PASSWORD_KINDS; i++)
		rotation_protocol_set_deaf(rotation.ring[i],
		    !parent.conf->mesh_rotation || !passwords_has(i));
}

void
rotation_driver_start_engine(void)
{
	for (size_t i = 0; i < rotation.nknown; i++)
		rotation.known[i].up = rotation.known[i].listed =
		    rotation.known[i].weave = rotation.known[i].fresh = false;
	rotation.listed = 0;
	rotation.waiting = true;
	rotation_protocol_wait_view(rotation.ring[rotation.leading]);
}

void
rotation_driver_start_control(void)
{
	rotation.request = 0;
}

/*
 * Returns true if peer "a" should be forgotten before peer "b" when there are
 * too many. A new rotation does not include a forgotten peer, which may then be
 * left with the old password.
 */
static bool
known_matters_less(const struct known *a, const struct known *b)
{
	if (a->up != b->up)
		return b->up;
	if (a->listed != b->listed)
		return b->listed;
	return a->met < b->met;
}

static struct known *
known_find(uint64_t name)
{
	struct known *least = &rotation.known[0], *known;

	for (size_t i = 0; i < rotation.nknown; i++) {
		known = &rotation.known[i];
		if (known->name == name)
			return known;
		if (known_matters_less(known, least))
			least = known;
	}
	if (rotation.nknown < ROTATION_PROTOCOL_PEERS_MAX)
		least = &rotation.known[rotation.nknown++];
	*least = (struct known){.name = name};
	return least;
}

static bool
is_remembered(const struct known *known, time_t now)
{
	return known->met != 0 && now - known->met < REMEMBERED;
}

/*
 * Saves which peers were connected recently, and when each of them was last
 * connected. If "settled" is true, we trust this host's clock. Then a time that
 * lies in the future must be wrong, and the present time replaces it.
 */
static void
keep_known(bool settled)
{
	struct state_member members[ROTATION_PROTOCOL_PEERS_MAX];
	time_t now = time(NULL);
	size_t n = 0;

	for (size_t i = 0; i < rotation.nknown; i++) {
		struct known *known = &rotation.known[i];

		if (known->up || (settled && known->met > now))
			known->met = now;
		if (is_remembered(known, now))
			members[n++] =
			    (struct state_member){known->name, known->met};
	}
	if (state_save_members(parent.state, members, n) == -1)
		log_warn_errno("cannot save the list of the mesh's peers");
}

static void
on_keep(evutil_socket_t fd, short what, void *arg)
{
	keep_known(!rotation.keep_soon);
	rotation.keep_soon = false;
	event_after(rotation.keep, KEEP_EVERY);
}

/*
 * Called when a session has come up, was re-authenticated, or is about to end.
 */
static void
meet(const struct session *session)
{
	struct known *known = known_find(session->peer);

	known->up = session->up;
	known->left &= !session->up;
	known->met = known->left ? 0 : time(NULL);
	if (session->up)
		passwords_accepted(session->keys.serial);
	if (!rotation.keep_soon)
		event_after(rotation.keep, KEEP_SOON);
	rotation.keep_soon = true;
	if (!rotation.waiting)
		view();
}

/*
 * Gives up each old password whose time is over. While an old password is left,
 * regularly asks the engine for its list of peers: when all peers have the new
 * password, rotation_driver_handle_peers_end() gives up the old one.
 */
static void
on_old(evutil_socket_t fd, short what, void *arg)
{
	uint64_t wait = UINT64_MAX, left;

	for (enum password_kind i = 0; i < PASSWORD_KINDS; i++) {
		if (!passwords_has_old(i))
			continue;
		left = passwords_old_left(i);
		if (left == 0)
			give_up_old(i);
		if (wait > OLD_EVERY)
			wait = OLD_EVERY;
		if (left > 0 && left < wait)
			wait = left;
	}
	if (wait == UINT64_MAX)
		return;
	event_after(rotation.old, wait);
	if (parent.engine_started)
		spawn_send(
		    parent.procs[PROC_ENGINE], IMSG_PEERS, 0, -1, NULL, 0);
}

/*
 * Returns true if all peers that are in the mesh, or were connected to us in
 * the last 24 hours, have a session with the new password. Returns false if one
 * of them is a Weave router, because sessions exist only in version 3 of the
 * protocol, which Weave routers do not speak.
 */
static bool
all_have_new(enum password_kind ring)
{
	struct sessions *sessions = kx3_server_sessions();
	time_t now = time(NULL);
	size_t have = 0;

	for (size_t i = 0; i < rotation.nknown; i++) {
		const struct known *known = &rotation.known[i];
		const struct session *session;

		if (!known->up && !known->listed && !known->weave &&
		    !is_remembered(known, now))
			continue;
		session = sessions_of_peer(sessions, known->name);
		if (session == NULL ||
		    !passwords_is_primary(ring, session->keys.serial))
			return false;
		have++;
	}
	return have > 0;
}

/*
 * Gives up the old password. This fails while the daemon is still applying an
 * earlier change of its passwords. The daemon then tries again some seconds
 * later.
 */
static void
give_up_old(enum password_kind ring)
{
	const struct ctl_rotate message = {
	    .action = CTL_ROTATE_FINISH, .hardened = ring == PASSWORD_HARDENED};
	struct reason why;

	rotation_driver_finishing(ring, true);
	if (!passwords_rotate(&message, &why))
		rotation_driver_finishing(ring, false);
}

static void
view(void)
{
	struct rotation_protocol_peer peers[ROTATION_PROTOCOL_PEERS_MAX];
	time_t now = time(NULL);
	size_t n = 0;

	if (!rotation_protocol_leading(rotation.ring[rotation.leading]))
		return;
	for (size_t i = 0; i < rotation.nknown; i++) {
		const struct known *known = &rotation.known[i];

		if (known->up || known->listed || is_remembered(known, now))
			peers[n++] = (struct rotation_protocol_peer){
			    known->name, known->up};
	}
	rotation_protocol_view(
	    rotation.ring[rotation.leading], peers, n, proc_now());
}

/*
 * Sends the messages of a rotation that this node leads, and sets the timer for
 * the next ones.
 */
static void
tick(void)
{
	struct rotation_protocol *mesh = rotation.ring[rotation.leading];
	uint64_t now = proc_now(), next = rotation_protocol_tick(mesh, now);

	if (next == UINT64_MAX)
		return;
	if (now - rotation.listed >= LIST_MS) {
		rotation.listed = now;
		spawn_send(
		    parent.procs[PROC_ENGINE], IMSG_PEERS, 0, -1, NULL, 0);
	}
	event_after(rotation.timer, next - now);
}

static void
on_timer(evutil_socket_t fd, short what, void *arg)
{
	tick();
}

static void
receive(void *arg, const struct session *from, const struct session_body *body)
{
	struct known *known;
	enum password_kind ring =
	    (body->kind & RING_BIT) != 0 ? PASSWORD_HARDENED : PASSWORD_COMMON;
	struct session_body copy = *body;

	copy.kind &= (uint8_t)~RING_BIT;
	if (copy.kind == ROTATE_MESH_LEAVE) {
		known = known_find(from->peer);
		known->left = true;
		known->listed = false;
	} else if (may_say(from, ring, copy.kind))
		rotation_protocol_receive(
		    rotation.ring[ring], from->peer, &copy, proc_now());
	sodium_memzero(&copy, sizeof(copy));
}

void
rotation_driver_handle_peers(void *arg, struct imsg *imsg)
{
	struct imsg_peers *message = imsg->data;
	struct known *known;

	if (message->n > IMSG_PEERS_MAX) {
		spawn_distrust(arg);
		return;
	}
	for (size_t i = 0; i < message->n; i++) {
		if (message->peers[i].name == parent.name)
			continue;
		message->peers[i].nickname[IMSG_NICKNAME_MAX - 1] = '\0';
		known = known_find(message->peers[i].name);
		known->fresh = true;
		/*
		 * Weave routers take no part in rotations, because they cannot
		 * change their password without a restart.
		 */
		known->listed = message->peers[i].version != 2 && !known->left;
		known->weave = message->peers[i].version == 2;
		strlcpy(known->nickname, message->peers[i].nickname,
		    sizeof(known->nickname));
	}
}

void
rotation_driver_handle_peers_end(void *arg, struct imsg *imsg)
{
	for (size_t i = 0; i < rotation.nknown; i++) {
		if (!rotation.known[i].fresh)
			rotation.known[i].listed = rotation.known[i].weave =
			    rotation.known[i].left = false;
		rotation.known[i].fresh = false;
	}
	for (enum password_kind i = 0; i < PASSWORD_KINDS; i++)
		if (passwords_has_old(i) && all_have_new(i))
			give_up_old(i);
	rotation.waiting = false;
	view();
}

void
rotation_driver_leave(void)
{
	const struct session_body body = {.kind = ROTATE_MESH_LEAVE};
	struct pipe *engine = spawn_pipe(parent.procs[PROC_ENGINE]);

	for (size_t i = 0; i < rotation.nknown; i++)
		if (rotation.known[i].up)
			kx3_server_send(parent.procs[PROC_ENGINE],
			    rotation.known[i].name, &body);
	if (engine != NULL)
		pipe_flush(engine);
}

void
rotation_driver_finishing(enum password_kind ring, bool finishing)
{
	rotation_protocol_finishing(rotation.ring[ring], finishing);
}

static enum rotation_protocol_goal
goal_of(const struct ctl_rotate *message)
{
	switch (message->action) {
	case CTL_ROTATE_STAGE:
		return ROTATE_MESH_TO_STAGE;
	case CTL_ROTATE_COMMIT:
		return ROTATE_MESH_TO_COMMIT;
	case CTL_ROTATE_ABORT:
		return ROTATE_MESH_TO_ABORT;
	case CTL_ROTATE_STATUS:
		return ROTATE_MESH_TO_ASK;
	default:
		return ROTATE_MESH_TO_FINISH;
	}
}

/*
 * Returns the new password: the one in the message, or a generated one if the
 * client asks for that. Returns NULL if the client only continues a rotation,
 * with the password that is staged or committed.
 */
static struct password *
password_of(const struct ctl_rotate *message)
{
	struct password *password;

	if (message->generate)
		return password_generate();
	if (message->length == 0)
		return NULL;
	if ((password = password_new()) == NULL)
		return NULL;
	password->len = message->length;
	memcpy(password->bytes, message->password, password->len);
	return password;
}

void
rotation_driver_handle(uint32_t request, const struct ctl_rotate *message)
{
	enum password_kind ring = (enum password_kind)message->hardened;
	struct password *password = password_of(message);
	struct reason why;
	bool begun = false;

	if (parent.conf->protocol == CONF_PROTOCOL_WEAVE)
		reason_set(&why, CAUSE_MESH_VERSION);
	else if (rotation_protocol_leading(rotation.ring[PASSWORD_COMMON]) ||
	    rotation_protocol_leading(rotation.ring[PASSWORD_HARDENED]))
		reason_set(&why, CAUSE_MESH_LEADING);
	else if (message->generate && !passwords_may_generate(ring, &why))
		;
	else if (password != NULL &&
	    memchr(password->bytes, '\0', password->len) != NULL)
		reason_set(&why, CAUSE_PASSWORD_NUL);
	else {
		rotation.leading = ring;
		rotation.request = request;
		rotation.nnodes = 0;
		begun = rotation_protocol_lead(rotation.ring[ring],
		    goal_of(message),
		    password == NULL ? NULL : (uint8_t *)password->bytes,
		    password == NULL ? 0 : password->len, message->force,
		    proc_now(), &why);
	}
	password_free(password);
	if (begun) {
		/*
		 * Wait for the engine's list of peers, so that no node is
		 * overlooked.
		 */
		rotation.listed = 0;
		rotation.waiting = true;
		rotation_protocol_wait_view(rotation.ring[ring]);
		tick();
		return;
	}
	parent_answer_id(request, &why);
}
