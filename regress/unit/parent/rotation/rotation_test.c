/*
 * Simulates rotations of the mesh's password on five nodes: messages are
 * delayed, links break, several nodes lead at once, and nodes are killed
 * between any two actions. At any time, every node must accept the passwords
 * with which the others dial. In the end, it must still be possible to give all
 * nodes the same password.
 */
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
	uint64_t name;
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
	peername_format(peer, text);
}

static void
op_progress(const struct ctl_rotation_node *node)
{
	ATF_CHECK(node->peer > 0 && node->peer <= NODES);
	ATF_CHECK(node->step <= CTL_ROTATION_FINISHED);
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

static void
check_why(int i, enum cause cause, const char *detail)
{
	ATF_CHECK_EQ_MSG(cause, nodes[i].why.cause, "%s", said(i));
	ATF_CHECK_STREQ(detail, nodes[i].why.detail);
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
	node->rotation = rotation_new(node->name, &node->record, &ops, node);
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
		nodes[i].name = (uint64_t)i + 1;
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
settle_node(int i, uint64_t seed)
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
			peers[n++] = (struct rotation_peer){nodes[j].name,
			    links[i][j] && nodes[j].rotation != NULL};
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
		rotation_receive(nodes[copy.to].rotation, nodes[copy.from].name,
		    false, &copy.body, now);
		settle_node(copy.to, seed);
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
		settle_node(i, seed);
		if (nodes[i].rotation != NULL && now % 500 == 0)
			view(i);
		settle_node(i, seed);
		if (nodes[i].rotation != NULL)
			rotation_tick(nodes[i].rotation, now);
		settle_node(i, seed);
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
	settle_node(i, 0);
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

TEST(all_the_way)
{
	setup(1);
	ATF_REQUIRE(lead(2, CTL_ROTATE_FINISH, 7, false));
	ATF_CHECK(finish_leading(2, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 7));
	/* The next rotation has a higher generation. */
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 8, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 8));
	ATF_CHECK_EQ(2, nodes[4].record.finished_generation);
	/* The new password must differ from the current one. */
	ATF_CHECK(!lead(0, CTL_ROTATE_FINISH, 8, false));
	teardown();
}

TEST(step_by_step)
{
	setup(1);
	ATF_CHECK(!lead(0, CTL_ROTATE_COMMIT, 0, false));
	ATF_REQUIRE(lead(0, CTL_ROTATE_STAGE, 7, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK(all_are(CTL_ROTATION_STAGED, 1));
	ATF_CHECK(!lead(1, CTL_ROTATE_STAGE, 8, false));
	/* Any node can continue the rotation. */
	ATF_REQUIRE(lead(3, CTL_ROTATE_COMMIT, 0, false));
	ATF_CHECK(finish_leading(3, 1));
	ATF_CHECK(all_are(CTL_ROTATION_COMMITTED, 7));
	ATF_REQUIRE(lead(2, CTL_ROTATE_ABORT, 0, false));
	ATF_CHECK(finish_leading(2, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 1));
	ATF_REQUIRE(lead(0, CTL_ROTATE_COMMIT, 7, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_REQUIRE(lead(4, CTL_ROTATE_FINISH, 0, false));
	ATF_CHECK(finish_leading(4, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 7));
	/* An abort without a rotation in progress succeeds. */
	ATF_REQUIRE(lead(1, CTL_ROTATE_ABORT, 0, false));
	ATF_CHECK(finish_leading(1, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 7));
	teardown();
}

/*
 * If a node is missing, the leader waits for a minute and then names the
 * missing node. With force it goes on without that node.
 */
TEST(missing)
{
	uint64_t begun;

	setup(2);
	node_kill(3);
	begun = now;
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	ATF_CHECK(!finish_leading(0, 1));
	ATF_CHECK(now - begun >= ROTATION_WAIT);
	ATF_CHECK(now - begun < ROTATION_WAIT + 5000);
	check_why(0, CAUSE_MESH_FORCE, "00:00:00:00:00:04");
	for (int i = 0; i < NODES; i++)
		ATF_CHECK_EQ(CTL_ROTATION_BEFORE, nodes[i].live.step);
	/*
	 * A node that the leader cannot reach counts as missing, even if other
	 * nodes reach it.
	 */
	node_start(3);
	link_set(0, 3, false);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	ATF_CHECK(!finish_leading(0, 1));
	ATF_CHECK_EQ(CTL_ROTATION_BEFORE, nodes[1].live.step);
	teardown();
}

static void
run_forced(void)
{
	for (int n = 0; n < 6000 && !nodes[0].ended; n++) {
		now += STEP;
		for (struct message *m = messages; m < messages + MESSAGES;
		     m++) {
			struct message copy = *m;

			if (m->from == -1 || m->at > now)
				continue;
			m->from = m->to = -1;
			rotation_receive(nodes[copy.to].rotation,
			    nodes[copy.from].name, false, &copy.body, now);
		}
		for (int i = 0; i < NODES; i++) {
			if (nodes[i].apply != 0 && now >= nodes[i].apply) {
				nodes[i].apply = 0;
				nodes[i].live = nodes[i].files;
			}
			if (nodes[i].rotation != NULL)
				rotation_tick(nodes[i].rotation, now);
		}
	}
}

TEST(forced)
{
	setup(1);
	node_kill(3);
	rotation_set_disabled(nodes[4].rotation, true);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, true));
	run_forced();
	/*
	 * "mesh-rotation no" is the decision of that node's operator, which
	 * --force does not override.
	 */
	ATF_CHECK(nodes[0].ended && !nodes[0].good);
	check_why(0, CAUSE_MESH_MISSING,
	    "00:00:00:00:00:05 (mesh-rotation no, or rotation-leaders)");
	rotation_set_disabled(nodes[4].rotation, false);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, true));
	run_forced();
	ATF_CHECK(nodes[0].ended && nodes[0].good);
	for (int i = 0; i < NODES; i++)
		ATF_CHECK_EQ(i == 3 ? 1 : 7, nodes[i].live.primary);
	teardown();
}

/* If a node fails, the rotation stops, and its error names that node. */
TEST(failures)
{
	setup(1);
	nodes[2].broken = true;
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	ATF_CHECK(!finish_leading(0, 1));
	check_why(0, CAUSE_MESH_FAILED, "00:00:00:00:00:03");
	nodes[2].broken = false;
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 0, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 7));
	/*
	 * A rotation that fails on its own leader does not begin on any other
	 * node, even if it is forced.
	 */
	nodes[1].broken = true;
	ATF_REQUIRE(lead(1, CTL_ROTATE_FINISH, 8, true));
	ATF_CHECK(!finish_leading(1, 1));
	for (int i = 0; i < NODES; i++)
		ATF_CHECK_EQ(CTL_ROTATION_BEFORE, nodes[i].live.step);
	/*
	 * A forced rotation goes on without a node that cannot take part or
	 * claims that it cannot.
	 */
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 9, true));
	run_forced();
	ATF_CHECK_MSG(nodes[0].good, "%s", said(0));
	for (int i = 0; i < NODES; i++)
		ATF_CHECK_EQ(i == 1 ? 7 : 9, nodes[i].live.primary);
	teardown();
}

TEST(two_rotations)
{
	setup(1);
	/* The operator of node 3 has staged another password by hand. */
	nodes[3].files = nodes[3].live =
	    (struct state){CTL_ROTATION_STAGED, 1, 9};
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	ATF_CHECK(!finish_leading(0, 1));
	check_why(0, CAUSE_MESH_OTHER, "00:00:00:00:00:04");
	/*
	 * When node 0 undoes its rotation, node 3 keeps its staged password.
	 * Then node 2 stages the same password as node 3. Because the two
	 * passwords are equal, node 2 can take part in the rotation that node 3
	 * leads.
	 */
	ATF_REQUIRE(lead(0, CTL_ROTATE_ABORT, 0, false));
	ATF_CHECK(!finish_leading(0, 1));
	check_why(0, CAUSE_MESH_OTHER, "00:00:00:00:00:04");
	ATF_CHECK_EQ(CTL_ROTATION_BEFORE, nodes[0].live.step);
	ATF_CHECK_EQ(CTL_ROTATION_STAGED, nodes[3].live.step);
	nodes[2].files = nodes[2].live =
	    (struct state){CTL_ROTATION_STAGED, 1, 9};
	nodes[2].crash = 0;
	ATF_REQUIRE(lead(3, CTL_ROTATE_FINISH, 0, false));
	ATF_CHECK(finish_leading(3, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 9));
	teardown();
}

/*
 * An operator can change the password by hand, one node after the other, to
 * exclude a member. If this member then sends messages about a rotation, they
 * must not undo the change, and the answers must not tell the member whether it
 * has guessed the new password.
 */
TEST(by_hand)
{
	struct session_body say = {.kind = ROTATE_MESH_ASK, .len = 8};
	struct sim_node *node = &nodes[1];

	setup(1);
	for (int step = CTL_ROTATION_STAGED; step <= CTL_ROTATION_COMMITTED;
	     step++) {
		node->files = node->live = step == CTL_ROTATION_STAGED
		    ? (struct state){CTL_ROTATION_STAGED, 1, 99}
		    : (struct state){CTL_ROTATION_COMMITTED, 99, 1};
		for (int kind = ROTATE_MESH_ASK; kind <= ROTATE_MESH_UNSTAGE;
		     kind++) {
			if (kind == ROTATE_MESH_STAGE)
				continue;
			say.kind = (uint8_t)kind;
			rotation_receive(node->rotation, 4, false, &say, now);
			ATF_CHECK_EQ_MSG(
			    step, (int)node->files.step, "%d", kind);
		}
		say.kind = ROTATE_MESH_STAGE;
		say.len = 4;
		memset(say.rotation, 'r', sizeof(say.rotation));
		for (int guess = 1; guess < 100; guess++) {
			memset(say.password, guess, say.len);
			rotation_receive(node->rotation, 4, false, &say, now);
		}
		ATF_CHECK(
		    sodium_is_zero(node->record.id, sizeof(node->record.id)));
		memset(&say, 0, sizeof(say));
		say.len = 8;
	}
	say.kind = ROTATE_MESH_RELEASE;
	rotation_receive(node->rotation, 4, false, &say, now);
	/*
	 * A leader cannot undo a rotation that was begun by hand on one node,
	 * even if that node otherwise obeys the leader. The leader's operator
	 * is told the name of that node.
	 */
	unchecked = true;
	ATF_REQUIRE(lead(0, CTL_ROTATE_ABORT, 0, false));
	ATF_CHECK(!finish_leading(0, 1));
	check_why(0, CAUSE_MESH_OTHER, "00:00:00:00:00:02");
	unchecked = false;
	teardown();
}

/*
 * If there are two leaders, one waits for the other, and no node is locked out.
 */
TEST(two_leaders)
{
	setup(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_COMMIT, 7, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_REQUIRE(lead(1, CTL_ROTATE_ABORT, 0, false));
	run_step(1);
	ATF_REQUIRE(lead(2, CTL_ROTATE_FINISH, 0, false));
	finish_leading(1, 1);
	finish_leading(2, 1);
	recover(1, false);
	teardown();
}

/*
 * Two nodes start rotations, at the same time or a little apart. One rotation
 * succeeds. The node whose rotation fails is soon told which node leads.
 */
TEST(one_wins)
{
	for (uint64_t seed = 0; seed < 120; seed++) {
		int first = (int)(seed % 2), second = 1 - first, loser;
		uint64_t begun;

		setup(seed);
		ATF_REQUIRE(lead(first, CTL_ROTATE_FINISH, 7, false));
		for (uint64_t n = 0; n < seed / 8; n++)
			run_step(seed);
		begun = now;
		/*
		 * lead() fails if the second host has already staged the
		 * password of the first host's rotation.
		 */
		if (lead(second, CTL_ROTATE_FINISH, 8, false)) {
			while (!nodes[0].ended && !nodes[1].ended)
				run_step(seed);
			loser = nodes[0].ended ? 0 : 1;
			check_why(loser, CAUSE_MESH_LED,
			    loser == 0 ? "00:00:00:00:00:02"
				       : "00:00:00:00:00:01");
			ATF_CHECK(now - begun < ROTATION_WAIT / 2);
			ATF_CHECK_MSG(finish_leading(1 - loser, seed),
			    "seed %llu: %s", (unsigned long long)seed,
			    said(1 - loser));
		} else
			ATF_CHECK(finish_leading(first, seed));
		teardown();
	}
}

/*
 * While a member takes part in a rotation that never ends, the rotation of
 * another leader fails. The error names the leader of the endless rotation.
 */
TEST(held)
{
	const struct session_body ask = {.kind = ROTATE_MESH_ASK, .len = 8};

	setup(1);
	node_kill(3);
	rotation_receive(nodes[1].rotation, 4, false, &ask, now);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	while (!nodes[0].ended) {
		rotation_receive(nodes[1].rotation, 4, false, &ask, now);
		run_step(1);
	}
	ATF_CHECK(!nodes[0].good);
	check_why(0, CAUSE_MESH_MISSING,
	    "00:00:00:00:00:02 (led by 00:00:00:00:00:04), 00:00:00:00:00:04");
	teardown();
}

/*
 * A member whose password is no longer accepted cannot delay a rotation by
 * trying to lead the nodes itself.
 */
TEST(revoked)
{
	const struct session_body ask = {.kind = ROTATE_MESH_ASK, .len = 8};

	setup(1);
	node_kill(3);
	rotation_receive(nodes[1].rotation, 4, false, &ask, now);
	nodes[3].unknown = true;
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, true));
	while (!nodes[0].ended) {
		rotation_receive(nodes[1].rotation, 4, true, &ask, now);
		run_step(1);
	}
	ATF_CHECK_MSG(nodes[0].good, "%s", said(0));
	teardown();
}

/*
 * Returns true if the first four nodes have staged the new password. The next
 * step of the rotation may already have begun then.
 */
static bool
all_staged(void)
{
	for (int i = 0; i < 4; i++)
		if (nodes[i].files.step == CTL_ROTATION_BEFORE)
			return false;
	return true;
}

/*
 * A node that joins during a rotation is brought to the same step as the others
 * before the next step begins.
 */
TEST(newcomer)
{
	int joined = 0;

	for (uint64_t when = 0; when < 200; when += 3) {
		setup(when);
		nodes[4].unknown = true;
		for (int i = 0; i < 4; i++)
			link_set(i, 4, false);
		ATF_REQUIRE(lead(0, CTL_ROTATE_COMMIT, 7, false));
		for (uint64_t n = 0; n < when && !nodes[0].ended; n++)
			run_step(when);
		/*
		 * Once the other nodes have staged the new password, they may
		 * dial with it. The joining node does not know it and refuses
		 * them, so turn off check(), which would fail.
		 */
		unchecked = all_staged();
		joined += !unchecked;
		for (int i = 0; i < 4; i++)
			link_set(i, 4, true);
		nodes[4].unknown = false;
		view(0);
		finish_leading(0, when);
		ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 0, false));
		ATF_CHECK(finish_leading(0, when));
		ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 7));
		unchecked = false;
		teardown();
	}
	ATF_CHECK(joined > 5);
}

/* Repeated, late, forged and unknown messages of a member have no effect. */
TEST(stale)
{
	struct session_body body = {.kind = ROTATE_MESH_COMMIT};

	setup(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_STAGE, 7, false));
	ATF_CHECK(finish_leading(0, 1));
	memcpy(body.rotation, nodes[2].record.id, sizeof(body.rotation));
	for (int n = 0; n < 200; n++)
		run_step(1);
	/*
	 * Peer 5 does not lead this rotation, so its request to commit is
	 * ignored.
	 */
	rotation_receive(nodes[2].rotation, 5, false, &body, now);
	ATF_CHECK_EQ(CTL_ROTATION_STAGED, nodes[2].files.step);
	for (int kind = 0; kind < 256; kind++) {
		body.kind = (uint8_t)kind;
		body.step = (uint8_t)kind;
		rotation_receive(nodes[2].rotation, 99, false, &body, now);
	}
	forget_messages(2, -1);
	/*
	 * Answers to an earlier leader do not count as answers to the current
	 * leader.
	 */
	link_set(0, 2, false);
	ATF_REQUIRE(lead(0, CTL_ROTATE_COMMIT, 0, false));
	body.kind = ROTATE_MESH_STATE;
	body.step = CTL_ROTATION_STAGED;
	body.len = 8;
	for (int n = 0; n < 6000 && !nodes[0].ended; n++) {
		rotation_receive(nodes[0].rotation, 3, false, &body, now);
		run_step(1);
	}
	ATF_CHECK(nodes[0].ended && !nodes[0].good);
	ATF_CHECK_EQ(CTL_ROTATION_STAGED, nodes[1].live.step);
	link_set(0, 2, true);
	/*
	 * A rotation's number, its generation, must be higher than those of all
	 * finished rotations. Here node 3 has finished number 50, so the next
	 * rotation must get number 51.
	 */
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 0, false));
	ATF_CHECK(finish_leading(0, 1));
	nodes[3].record.finished_generation = 50;
	node_kill(3);
	node_start(3);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 8, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK_EQ(51, nodes[1].record.finished_generation);
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 8));
	teardown();
}

/*
 * A malicious node claims that its last rotation had a very high generation.
 * The other nodes must not continue from that number, because they would soon
 * run out of numbers.
 */
TEST(far_generations)
{
	static const uint64_t claims[] = {
	    UINT64_MAX, UINT64_MAX - 1, UINT64_C(1) << 33};

	for (size_t i = 0; i < sizeof(claims) / sizeof(claims[0]); i++) {
		setup(1);
		nodes[3].record.finished_generation = claims[i];
		node_kill(3);
		node_start(3);
		ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
		ATF_CHECK_EQ(i > 0, finish_leading(0, 1));
		if (i == 0)
			check_why(0, CAUSE_MESH_LATER, "00:00:00:00:00:04");
		ATF_CHECK(nodes[1].record.finished_generation <= 1 << 20);
		teardown();
	}
}

/*
 * A malicious peer leads a node through rotations that do not change its
 * password, each with the highest possible generation. Later rotations of the
 * whole mesh must still work.
 */
TEST(raised_generations)
{
	struct session_body body = {.kind = ROTATE_MESH_ASK, .len = 8};

	setup(1);
	rotation_receive(nodes[1].rotation, 4, false, &body, now);
	body.kind = ROTATE_MESH_STAGE;
	body.len = 4;
	memset(body.password, nodes[1].files.primary, body.len);
	for (int i = 1; i < 100; i++) {
		body.generation = UINT64_MAX;
		memset(body.rotation, i, sizeof(body.rotation));
		rotation_receive(nodes[1].rotation, 4, false, &body, now);
		body.generation = (uint64_t)i << 32;
		memset(body.rotation, 100 + i, sizeof(body.rotation));
		rotation_receive(nodes[1].rotation, 4, false, &body, now);
	}
	body.kind = ROTATE_MESH_RELEASE;
	rotation_receive(nodes[1].rotation, 4, false, &body, now);
	forget_messages(1, -1);
	for (int i = 0; i < 3; i++) {
		ATF_REQUIRE(
		    lead(i, CTL_ROTATE_FINISH, (uint8_t)(7 + i), false));
		ATF_CHECK_MSG(finish_leading(i, 1), "%s", said(i));
		ATF_CHECK(all_are(CTL_ROTATION_BEFORE, (uint8_t)(7 + i)));
	}
	teardown();
}

/*
 * If the engine never reports which nodes are in the mesh, the rotation fails
 * with that reason.
 */
TEST(blind)
{
	setup(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	rotation_wait_view(nodes[0].rotation);
	run_forced();
	ATF_CHECK(nodes[0].ended && !nodes[0].good);
	check_why(0, CAUSE_MESH_BLIND, "");
	teardown();
}

/*
 * Node 0 leads a rotation. A member says again and again that it is ready, but
 * then refuses because it follows another leader. Node 0 must give up after a
 * while and name that member.
 */
TEST(never_done)
{
	const enum ctl_rotate_action goals[] = {
	    CTL_ROTATE_FINISH, CTL_ROTATE_ABORT};
	struct session_body says = {.kind = ROTATE_MESH_STATE};
	const struct session_body led = {
	    .kind = ROTATE_MESH_REFUSE, .step = ROTATE_MESH_LED};

	for (size_t i = 0; i < sizeof(goals) / sizeof(goals[0]); i++) {
		setup(1);
		ATF_REQUIRE(lead(0, CTL_ROTATE_STAGE, 7, false));
		ATF_CHECK(finish_leading(0, 1));
		node_kill(3);
		says.step = i == 0 ? CTL_ROTATION_BEFORE : CTL_ROTATION_STAGED;
		memcpy(
		    says.rotation, nodes[0].record.id, sizeof(says.rotation));
		ATF_REQUIRE(lead(0, goals[i], 0, false));
		for (int n = 0; n < 20000 && !nodes[0].ended; n++) {
			for (int m = 0; m < MESSAGES; m++)
				if (messages[m].from == 0 &&
				    messages[m].body.kind == ROTATE_MESH_ASK) {
					says.len = messages[m].body.len;
					memcpy(says.password,
					    messages[m].body.password,
					    says.len);
				}
			rotation_receive(
			    nodes[0].rotation, 4, false, &says, now);
			run_step(1);
			rotation_receive(
			    nodes[0].rotation, 4, false, &led, now);
		}
		ATF_CHECK(nodes[0].ended && !nodes[0].good);
		check_why(0, CAUSE_MESH_TURNS, "00:00:00:00:00:04");
		teardown();
	}
}

/*
 * A member is connected but never answers. A forced rotation goes on without
 * it.
 */
TEST(silent)
{
	for (int phase = 0; phase < 5; phase++) {
		setup(1);
		nodes[3].apply = UINT64_MAX;
		now += (uint64_t)phase * STEP;
		ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, true));
		/*
		 * Node 3 has not even staged the new password, so it is locked
		 * out.
		 */
		unchecked = true;
		ATF_CHECK_MSG(finish_leading(0, 1), "%d: %s", phase, said(0));
		unchecked = false;
		ATF_CHECK_EQ(7, nodes[4].live.primary);
		ATF_CHECK_EQ(1, nodes[3].live.primary);
		teardown();
	}
}

/* Kills the leader or a member, after each of its actions in turn. */
TEST(killed_at_every_step)
{
	int most;

	setup(3);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	ATF_REQUIRE(finish_leading(0, 3));
	most = things;
	teardown();
	ATF_CHECK(most > 50);
	for (int who = 0; who < 2; who++)
		for (int at = 1; at <= most; at++)
			for (int back = 0; back < 2; back++) {
				setup(3);
				nodes[who].crash = at;
				ATF_REQUIRE(
				    lead(0, CTL_ROTATE_FINISH, 7, false));
				for (int n = 0; n < 300; n++)
					run_step(3);
				if (back)
					node_start(who);
				for (int n = 0; n < 300; n++)
					run_step(3);
				recover(3, at % 2 == 0);
				teardown();
			}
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
		rotation_finishing(node->rotation, true);
		if (!node->held && node->files.step == CTL_ROTATION_COMMITTED &&
		    op_change(node, CTL_ROTATE_FINISH, NULL, 0))
			return true;
		if (node->crash != -1)
			rotation_finishing(node->rotation, false);
		return false;
	}
	return which == 3 && op_change(node, CTL_ROTATE_ABORT, NULL, 0);
}

static void
all_by_hand(unsigned which, uint8_t password, uint64_t seed)
{
	for (int i = 0; i < NODES; i++) {
		while (step_by_hand(i, which, password))
			while (nodes[i].apply != 0)
				run_step(seed);
	}
}

/*
 * Mixes rotations over the mesh with steps that an operator takes by hand on
 * any host, and with files that are unwritable for a while. After the operator
 * has brought all nodes to the same password, a rotation over the mesh must
 * work again.
 */
static void
meddle(uint64_t seed)
{
	setup(seed);
	unchecked = true;
	for (int n = 0; n < 3000; n++) {
		int i = (int)chance(NODES);

		run_step(seed);
		if (chance(40) == 0)
			step_by_hand(i, chance(4), (uint8_t)(2 + chance(3)));
		if (chance(100) == 0)
			nodes[i].broken = !nodes[i].broken;
		if (chance(200) == 0)
			node_kill(i);
		if (chance(30) == 0)
			node_start(i);
		if (chance(100) == 0 && nodes[i].rotation != NULL)
			lead(i, (enum ctl_rotate_action)chance(4),
			    chance(3) == 0 ? (uint8_t)(2 + chance(3)) : 0,
			    chance(4) == 0);
	}
	for (int i = 0; i < NODES; i++) {
		nodes[i].broken = false;
		node_start(i);
	}
	for (int n = 0; n < 2000; n++)
		run_step(seed);
	all_by_hand(3, 0, seed);
	for (unsigned which = 0; which < 3; which++)
		all_by_hand(which, 9, seed);
	ATF_REQUIRE(all_are(CTL_ROTATION_BEFORE, 9));
	unchecked = false;
	for (int i = 0; i < NODES; i++) {
		ATF_REQUIRE(
		    lead(i, CTL_ROTATE_FINISH, (uint8_t)(10 + i), false));
		ATF_CHECK_MSG(finish_leading(i, seed), "seed %llu: %s",
		    (unsigned long long)seed, said(i));
		ATF_CHECK(all_are(CTL_ROTATION_BEFORE, (uint8_t)(10 + i)));
	}
	teardown();
}

TEST(meddled)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++)
		meddle(seed);
}

/*
 * Mixes lost messages, broken links, crashes, restarts and competing leaders.
 */
static void
chaos(uint64_t seed)
{
	setup(seed);
	loss = chance(2) ? 0 : chance(30);
	for (int n = 0; n < 3000; n++) {
		int i = (int)chance(NODES), j = (int)chance(NODES);

		run_step(seed);
		if (chance(150) == 0 && i != j)
			link_set(i, j, !links[i][j] || chance(3) != 0);
		if (chance(400) == 0 && nodes[i].rotation != NULL)
			nodes[i].crash = 1 + (int)chance(40);
		if (chance(60) == 0)
			node_start(i);
		if (chance(100) == 0 && nodes[i].rotation != NULL)
			lead(i, (enum ctl_rotate_action)chance(4),
			    chance(3) == 0 ? (uint8_t)(2 + chance(3)) : 0,
			    false);
	}
	recover(seed, chance(2) == 0);
	teardown();
}

TEST_WITH(random, "timeout", "600")
{
	const char *seeds = getenv("SEEDS");
	uint64_t count = seeds == NULL ? SEEDS : strtoull(seeds, NULL, 10);

	for (uint64_t seed = 1; seed <= count; seed++)
		chaos(seed);
}

/* After an operator finishes the rotation on one node, no node can abort it. */
TEST(finished_by_hand)
{
	setup(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_COMMIT, 7, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_REQUIRE(step_by_hand(1, 2, 0));
	for (int n = 0; n < 20; n++)
		run_step(1);
	for (int i = 0; i < 3; i++) {
		ATF_REQUIRE(lead(i, CTL_ROTATE_ABORT, 0, false));
		ATF_CHECK(!finish_leading(i, 1));
		check_why(i, CAUSE_MESH_NO_ABORT, "");
	}
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 0, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 7));
	/* A rotation that all nodes have finished cannot be finished again. */
	ATF_REQUIRE(lead(2, CTL_ROTATE_FINISH, 0, false));
	ATF_CHECK(!finish_leading(2, 1));
	check_why(2, CAUSE_MESH_ALL_FINISHED, "");
	teardown();
}

/*
 * If a step that the operator takes by hand fails, it never counts as finished,
 * whatever the node does next.
 */
TEST(refused_by_hand)
{
	setup(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_STAGE, 7, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK(!step_by_hand(1, 2, 0));
	ATF_CHECK(step_by_hand(1, 3, 0));
	for (int n = 0; n < 20; n++)
		run_step(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_ABORT, 0, false));
	ATF_CHECK_MSG(finish_leading(0, 1), "%s", said(0));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 1));
	teardown();
}

/* An abort does not claim success while a node is in another rotation. */
TEST(abort_beside_other)
{
	setup(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_STAGE, 7, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK(step_by_hand(1, 3, 0));
	ATF_REQUIRE(lead(0, CTL_ROTATE_STATUS, 0, false));
	ATF_CHECK(finish_leading(0, 1));
	for (int n = 0; n < 20; n++)
		run_step(1);
	node_start(1);
	ATF_CHECK(step_by_hand(1, 0, 9));
	ATF_REQUIRE(lead(0, CTL_ROTATE_ABORT, 0, false));
	ATF_CHECK(!finish_leading(0, 1));
	check_why(0, CAUSE_MESH_OTHER, "00:00:00:00:00:02");
	ATF_CHECK(step_by_hand(1, 3, 0));
	for (int n = 0; n < 20; n++)
		run_step(1);
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 1));
	teardown();
}

/*
 * A node finishes the rotation only when all nodes are able to finish it. A
 * forced rotation goes on without the nodes that are not able to.
 */
TEST(one_waits)
{
	setup(1);
	nodes[3].held = true;
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	ATF_CHECK(!finish_leading(0, 1));
	check_why(0, CAUSE_MESH_SOURCE, "00:00:00:00:00:04");
	ATF_CHECK(all_are(CTL_ROTATION_COMMITTED, 7));
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 0, true));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK_EQ(CTL_ROTATION_COMMITTED, nodes[3].live.step);
	ATF_CHECK_EQ(CTL_ROTATION_BEFORE, nodes[4].live.step);
	nodes[3].held = false;
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 0, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 7));
	teardown();
}

/* Removes the messages that are on their way. Returns the last one. */
static struct session_body
intercept(int from, int to)
{
	struct session_body body = {0};

	for (size_t n = oldest; n < sent; n++)
		if (messages[n % MESSAGES].from == from &&
		    messages[n % MESSAGES].to == to)
			body = messages[n % MESSAGES].body;
	forget_messages(from, to);
	return body;
}

/*
 * An abort on a node outside the rotation first asks without an id. A node that
 * has finished answers that question with "before". If a copy of this answer
 * counted for the second question, the others would give up the new password.
 */
TEST(abort_late_answer)
{
	struct session_body ask, late;

	setup(1);
	unchecked = nodes[4].unknown = true;
	for (int i = 0; i < NODES - 1; i++)
		link_set(i, 4, false);
	ATF_REQUIRE(lead(0, CTL_ROTATE_COMMIT, 2, false));
	ATF_REQUIRE(finish_leading(0, 1));
	rotation_finishing(nodes[0].rotation, true);
	ATF_REQUIRE(op_change(&nodes[0], CTL_ROTATE_FINISH, NULL, 0));
	for (int i = 0; i < ROTATION_LEASE / STEP; i++)
		run_step(1);
	for (int i = 0; i < NODES - 1; i++)
		link_set(i, 4, true);
	ATF_REQUIRE(lead(4, CTL_ROTATE_ABORT, 0, false));
	ask = intercept(4, 0);
	rotation_receive(nodes[0].rotation, nodes[4].name, false, &ask, now);
	late = intercept(0, 4);
	ATF_REQUIRE_EQ(ROTATE_MESH_STATE, late.kind);
	for (int i = 0; i < 20000 / STEP; i++) {
		rotation_receive(
		    nodes[4].rotation, nodes[0].name, false, &late, now);
		intercept(4, 0);
		run_step(1);
	}
	for (int i = 1; i < NODES - 1; i++)
		ATF_CHECK_EQ(CTL_ROTATION_COMMITTED, nodes[i].live.step);
	teardown();
}
