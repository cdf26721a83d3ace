/*
 * Simulates rotations of the mesh's password on five nodes: messages are
 * delayed, links break, several nodes lead at once, and nodes are killed
 * between any two actions. At any time, every node must accept the passwords
 * with which the others dial. In the end, it must still be possible to give all
 * nodes the same password.
 */
#ifndef UNIT_PARENT_ROTATION_ROTATION_FIXTURE_H
#define UNIT_PARENT_ROTATION_ROTATION_FIXTURE_H

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/addr.h"
#include "regress/lib/test.h"
#include "weaved/parent/rotation/rotation.h"

#define NODES 5
#define STEP 100 /* ms */
/* time that a node needs to derive a key from a new password, ms */
#define APPLY 600
#define MESSAGES 4096
#define SEEDS 40

/* Passwords are numbers from 1; 0 means none. */
struct state {
	enum ctl_rotation_step step;
	uint8_t primary;
	uint8_t second;
};

struct sim_node {
	struct rotation *rotation; /* NULL if not running */
	uint64_t peer_id;
	/* stored on disk, like the password files */
	struct rotation_saved record;
	struct state files;
	struct state live; /* passwords that are in effect */
	/* when the passwords on disk take effect, or 0 if they already have */
	uint64_t apply;
	bool broken; /* the node's files cannot be written */
	/*
	 * the node's password file comes from another program and still has the
	 * old password
	 */
	bool held;
	bool unknown; /* no other node knows this node yet */
	bool weave_net; /* it is a Weave Net host */
	/*
	 * number of actions until the node is killed; 0: never, -1: it was
	 * killed
	 */
	int crash;
	bool ended;
	bool good;
	struct reason why;
};

struct message {
	int from, to; /* indexes into nodes[], or -1 if the entry is free */
	uint64_t at;
	struct session_body body;
};

static struct sim_node nodes[NODES];
static bool links[NODES][NODES];
static struct message messages[MESSAGES];
/*
 * Messages are numbered from 0; message n is stored in messages[n % MESSAGES].
 * "sent" is the number of the next message. All messages with numbers below
 * "oldest" have been delivered or lost.
 */
static size_t sent, oldest;
static uint64_t now, last_at[NODES][NODES];
static uint64_t state;
static unsigned loss; /* how many messages are lost, percent */
static int things; /* how many actions all nodes together have done */
/*
 * set while a node is expected to be locked out, so that check() does not fail
 */
static bool unchecked;

static uint32_t
chance(uint32_t bound)
{
	state = state * UINT64_C(6364136223846793005) + 1442695040888963407u;
	return (uint32_t)(state >> 33) % bound;
}

/* Counts an action. Returns false if the node was killed before that action. */
static bool
does(struct sim_node *node)
{
	things++;
	if (node->crash > 0 && --node->crash == 0)
		node->crash = -1;
	return node->crash != -1;
}

static void
op_send(void *arg, uint64_t peer, const struct session_body *body)
{
	struct sim_node *node = arg;
	int from = (int)(node - nodes), to = (int)peer - 1;
	struct message *message;

	if (!does(node) || to >= NODES || !links[from][to] ||
	    nodes[to].rotation == NULL || chance(100) < loss)
		return;
	message = &messages[sent++ % MESSAGES];
	ATF_REQUIRE(message->from == -1);
	message->from = from;
	message->to = to;
	message->body = *body;
	/* Messages on the same link arrive in order, whatever their delay. */
	message->at = now + chance(4) * STEP + (chance(50) == 0 ? 15000 : 0);
	if (message->at < last_at[from][to])
		message->at = last_at[from][to];
	last_at[from][to] = message->at;
}

static enum ctl_rotation_step
op_step(void *arg)
{
	const struct sim_node *node = arg;

	return node->apply != 0 ? ROTATION_CHANGING : node->live.step;
}

static bool
change(struct sim_node *node, struct state to)
{
	if (node->broken || !does(node))
		return false;
	node->files = to;
	node->apply = now + APPLY;
	return true;
}

static bool
op_change(void *arg, enum ctl_rotate_action action, const uint8_t *password,
    size_t len)
{
	struct sim_node *node = arg;
	const struct state was = node->files;
	struct state to = {CTL_ROTATION_BEFORE, was.primary, 0};

	if (action == CTL_ROTATE_STAGE) {
		ATF_REQUIRE_EQ(4, len);
		ATF_REQUIRE_EQ(CTL_ROTATION_BEFORE, was.step);
		to = (struct state){
		    CTL_ROTATION_STAGED, was.primary, password[0]};
	} else if (action == CTL_ROTATE_COMMIT) {
		ATF_REQUIRE_EQ(CTL_ROTATION_STAGED, was.step);
		to = (struct state){
		    CTL_ROTATION_COMMITTED, was.second, was.primary};
	} else if (action == CTL_ROTATE_FINISH)
		ATF_REQUIRE_EQ(CTL_ROTATION_COMMITTED, was.step);
	else if (was.step == CTL_ROTATION_COMMITTED)
		to = (struct state){
		    CTL_ROTATION_STAGED, was.second, was.primary};
	else
		ATF_REQUIRE_EQ(CTL_ROTATION_STAGED, was.step);
	return change(node, to);
}

static bool
op_may_finish(void *arg)
{
	return !((const struct sim_node *)arg)->held;
}

static const uint8_t *
op_password(void *arg, size_t slot, size_t *len)
{
	const struct sim_node *node = arg;
	static uint8_t bytes[4];

	*len = sizeof(bytes);
	return memset(bytes,
	    slot == 0 ? node->files.primary : node->files.second,
	    sizeof(bytes));
}

static void
op_keep(void *arg, const struct rotation_saved *record)
{
	struct sim_node *node = arg;

	if (does(node))
		node->record = *record;
}

static void
op_describe(uint64_t peer, char text[ROTATION_NAME_MAX])
{
	peer_id_format(peer, text);
}

static void
op_progress(const struct ctl_rotation_node *node)
{
	ATF_CHECK(node->peer > 0 && node->peer <= NODES);
	ATF_CHECK(node->step <= CTL_ROTATION_FINISHED ||
	    (node->step == CTL_ROTATION_LEFT_OUT && node->interim));
}

static void
op_ended(void *arg, const struct reason *why, const char *step)
{
	struct sim_node *node = arg;

	node->ended = true;
	node->good = why->cause == CAUSE_NONE;
	node->why = *why;
}

static const char *
said(int i)
{
	static char text[CAUSE_TEXT_MAX];

	return reason_text(&nodes[i].why, text);
}

static const struct rotation_ops ops = {
    .send = op_send,
    .step = op_step,
    .password = op_password,
    .change = op_change,
    .may_finish = op_may_finish,
    .keep = op_keep,
    .describe = op_describe,
    .progress = op_progress,
    .ended = op_ended,
};

static void
node_start(int i)
{
	struct sim_node *node = &nodes[i];

	if (node->rotation != NULL)
		return;
	node->crash = 0;
	node->apply = 0;
	node->live = node->files;
	node->rotation = rotation_new(node->peer_id, &node->record, &ops, node);
	ATF_REQUIRE(node->rotation != NULL);
}

static void
forget_messages(int i, int j)
{
	for (size_t n = oldest; n < sent; n++) {
		struct message *m = &messages[n % MESSAGES];

		if ((m->from == i && (j == -1 || m->to == j)) ||
		    (m->to == i && (j == -1 || m->from == j)))
			m->from = m->to = -1;
	}
}

static void
node_kill(int i)
{
	rotation_free(nodes[i].rotation);
	nodes[i].rotation = NULL;
	nodes[i].apply = 0;
	nodes[i].live = nodes[i].files;
	forget_messages(i, -1);
}

static void
link_set(int i, int j, bool up)
{
	links[i][j] = links[j][i] = up;
	if (!up)
		forget_messages(i, j);
}

static void
setup(uint64_t seed)
{
	ATF_REQUIRE(sodium_init() != -1);
	state = seed * 1000003 + 17;
	now = 1000000;
	loss = 0;
	things = 0;
	for (int i = 0; i < MESSAGES; i++)
		messages[i].from = messages[i].to = -1;
	memset(nodes, 0, sizeof(nodes));
	memset(last_at, 0, sizeof(last_at));
	for (int i = 0; i < NODES; i++) {
		nodes[i].peer_id = (uint64_t)i + 1;
		nodes[i].files = (struct state){CTL_ROTATION_BEFORE, 1, 0};
		node_start(i);
		for (int j = 0; j < NODES; j++)
			links[i][j] = true;
	}
}

static void
teardown(void)
{
	for (int i = 0; i < NODES; i++)
		node_kill(i);
}

static bool
accepts(const struct state *b, uint8_t password)
{
	return password == b->primary || password == b->second;
}

/*
 * Fails if a node does not accept the password with which another node dials.
 */
static void
check(uint64_t seed)
{
	for (int i = 0; i < NODES && !unchecked; i++)
		for (int j = 0; j < NODES; j++)
			if (!nodes[i].unknown && !nodes[j].unknown &&
			    !accepts(&nodes[j].live, nodes[i].live.primary))
				atf_tc_fail("seed %llu: %d (%s) is locked out "
					    "by %d (%s)",
				    (unsigned long long)seed, i + 1,
				    rotation_step_text(nodes[i].live.step),
				    j + 1,
				    rotation_step_text(nodes[j].live.step));
}

static void
flush_node(int i, uint64_t seed)
{
	struct sim_node *node = &nodes[i];

	if (node->crash == -1)
		node_kill(i);
	if (node->rotation != NULL && node->apply != 0 && now >= node->apply) {
		node->apply = 0;
		node->live = node->files;
	}
	check(seed);
}

static void
view(int i)
{
	struct rotation_peer peers[NODES];
	size_t n = 0;

	for (int j = 0; j < NODES; j++)
		if (j != i && (!nodes[j].unknown || links[i][j]))
			peers[n++] = (struct rotation_peer){nodes[j].peer_id,
			    links[i][j] && nodes[j].rotation != NULL &&
				!nodes[j].weave_net,
			    nodes[j].weave_net};
	rotation_view(nodes[i].rotation, peers, n, now);
}

static void
deliver(uint64_t seed)
{
	size_t end = sent;

	while (oldest < end && messages[oldest % MESSAGES].from == -1)
		oldest++;
	for (size_t i = oldest; i < end; i++) {
		struct message *m = &messages[i % MESSAGES], copy;

		if (m->from == -1 || m->at > now)
			continue;
		copy = *m;
		m->from = m->to = -1;
		if (nodes[copy.to].rotation == NULL)
			continue;
		rotation_receive(nodes[copy.to].rotation,
		    nodes[copy.from].peer_id, false, &copy.body, now);
		flush_node(copy.to, seed);
	}
}

static void
run_step(uint64_t seed)
{
	now += STEP;
	/*
	 * Messages on the same link are delivered in the order in which they
	 * were sent.
	 */
	deliver(seed);
	for (int i = 0; i < NODES; i++) {
		flush_node(i, seed);
		if (nodes[i].rotation != NULL && now % 500 == 0)
			view(i);
		flush_node(i, seed);
		if (nodes[i].rotation != NULL)
			rotation_tick(nodes[i].rotation, now);
		flush_node(i, seed);
	}
}

static bool
lead(int i, enum ctl_rotate_action goal, uint8_t password, bool force)
{
	uint8_t bytes[4];
	bool begun;

	memset(bytes, password, sizeof(bytes));
	nodes[i].ended = nodes[i].good = false;
	begun =
	    rotation_lead(nodes[i].rotation, goal, password == 0 ? NULL : bytes,
		sizeof(bytes), force, now, &nodes[i].why);
	if (begun)
		view(i);
	flush_node(i, 0);
	return begun;
}

/*
 * Runs all nodes until node i, the leader, has ended its attempt or is killed.
 * Returns true if the attempt succeeded.
 */
static bool
finish_leading(int i, uint64_t seed)
{
	for (int n = 0;
	    n < 6000 && nodes[i].rotation != NULL && !nodes[i].ended; n++)
		run_step(seed);
	return nodes[i].rotation != NULL && nodes[i].ended && nodes[i].good;
}

static bool
all_are(enum ctl_rotation_step step, uint8_t primary)
{
	for (int i = 0; i < NODES; i++)
		if (nodes[i].rotation == NULL || nodes[i].live.step != step ||
		    nodes[i].live.primary != primary)
			return false;
	return true;
}

static bool
in_rotation(void)
{
	for (int i = 0; i < NODES; i++)
		if (nodes[i].live.step != CTL_ROTATION_BEFORE ||
		    nodes[i].live.primary != nodes[0].live.primary)
			return true;
	return false;
}

/*
 * Restarts all nodes, and then completes or aborts the rotation as an operator
 * would.
 */
static void
recover(uint64_t seed, bool abort)
{
	enum ctl_rotate_action goal =
	    abort ? CTL_ROTATE_ABORT : CTL_ROTATE_FINISH;

	loss = 0;
	for (int i = 0; i < NODES; i++) {
		nodes[i].crash = 0;
		node_start(i);
		for (int j = 0; j < NODES; j++)
			link_set(i, j, true);
	}
	/* Wait until earlier leaders have ended their rotations. */
	for (int n = 0; n < 2000; n++)
		run_step(seed);
	for (int tries = 0; tries < 8 && in_rotation(); tries++)
		for (int i = 0; i < NODES && in_rotation(); i++) {
			if (!rotation_leading(nodes[i].rotation) &&
			    lead(i, tries < 4 ? goal : CTL_ROTATE_ABORT, 0,
				false))
				finish_leading(i, seed);
			if (tries == 1)
				goal = CTL_ROTATE_FINISH;
		}
	if (in_rotation())
		for (int i = 0; i < NODES; i++)
			fprintf(stderr, "%d: %s %u/%u: %s\n", i + 1,
			    rotation_step_text(nodes[i].live.step),
			    nodes[i].live.primary, nodes[i].live.second,
			    said(i));
	ATF_REQUIRE_MSG(
	    !in_rotation(), "seed %llu: no way out", (unsigned long long)seed);
}

/*
 * Does one step on one host, as an operator does by hand. Returns false if the
 * step is not possible.
 */
static bool
step_by_hand(int i, unsigned which, uint8_t password)
{
	struct sim_node *node = &nodes[i];
	uint8_t bytes[4];

	memset(bytes, password, sizeof(bytes));
	if (node->rotation == NULL || node->apply != 0)
		return false;
	if (node->files.step == CTL_ROTATION_BEFORE)
		return which == 0 && password != node->files.primary &&
		    op_change(node, CTL_ROTATE_STAGE, bytes, sizeof(bytes));
	if (which == 1 && node->files.step == CTL_ROTATION_STAGED)
		return op_change(node, CTL_ROTATE_COMMIT, NULL, 0);
	if (which == 2) {
		rotation_set_finishing(node->rotation, true);
		if (!node->held && node->files.step == CTL_ROTATION_COMMITTED &&
		    op_change(node, CTL_ROTATE_FINISH, NULL, 0))
			return true;
		if (node->crash != -1)
			rotation_set_finishing(node->rotation, false);
		return false;
	}
	return which == 3 && op_change(node, CTL_ROTATE_ABORT, NULL, 0);
}

#endif
