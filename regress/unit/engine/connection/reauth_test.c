/*
 * Reauthentication of an established connection: the state machine and its
 * messages, and two mesh nodes with the real key exchange.
 */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/fakes/meshes.h"
#include "regress/lib/test.h"
#include "weaved/engine/connection/reauth.h"
#include "weaved/engine/connection/rekey.h"
#include "weaved/engine/connection/wire.h"
#include "weaved/engine/mesh/mesh_internal.h"
#include "weaved/parent/exchange/kx3.h"

#define SOON (REAUTH_JITTER + 1000)
#define CONN 1 /* the number that a mesh gives to its first connection */

enum input {
	GOT_SHARE,
	GOT_ANSWER,
	GOT_ANSWER_REJECT,
	GOT_CONFIRM,
	GOT_CONFIRM_REJECT,
	GOT_RESULT,
	GOT_OTHER_COUNT,
	GOT_NO_STEP,
	GOT_SHORT,
	STARTED,
	REFUSED_START,
	FINISHED,
	REFUSED_FINISH,
	BEGIN,
	INPUT_MAX
};

static unsigned
feed(struct reauth *reauth, enum input input)
{
	static const struct {
		uint8_t step;
		size_t len;
		uint8_t first;
	} bodies[] = {
	    [GOT_SHARE] = {2, 32, 1},
	    [GOT_ANSWER] = {3, 65, 1},
	    [GOT_ANSWER_REJECT] = {3, 2, 0xff},
	    [GOT_CONFIRM] = {4, 33, 0},
	    [GOT_CONFIRM_REJECT] = {4, 2, 0xff},
	    [GOT_RESULT] = {5, 1, 0},
	    [GOT_OTHER_COUNT] = {5, 1, 0},
	    [GOT_NO_STEP] = {6, 1, 0},
	};
	struct imsg_reauth_started started = {.count = 5, .len = 32};
	struct imsg_reauth_finished finished = {.len = 33};
	uint8_t body[REAUTH_BODY_MAX] = {0};

	switch (input) {
	case STARTED:
		return reauth_started(reauth, &started, 2000);
	case REFUSED_START:
		started.result = KX3_FAILURES;
		return reauth_started(reauth, &started, 2000);
	case FINISHED:
		return reauth_finished(reauth, &finished, 2000);
	case REFUSED_FINISH:
		finished.result = KX3_PASSWORD;
		return reauth_finished(reauth, &finished, 2000);
	case BEGIN:
		return reauth_begin(reauth);
	case GOT_SHORT:
		return reauth_message(reauth, body, REAUTH_HEAD_LEN - 1, 2000);
	default:
		body[0] = bodies[input].step;
		body[4] = input == GOT_OTHER_COUNT ? 6 : 5;
		body[5] = bodies[input].first;
		body[6] = 1;
		return reauth_message(
		    reauth, body, REAUTH_HEAD_LEN + bodies[input].len, 2000);
	}
}

/* Plays a successful exchange up to this state. */
static void
reach(struct reauth *reauth, enum reauth_state state, bool dialled)
{
	static const enum input dialler[] = {
	    BEGIN, STARTED, GOT_ANSWER, FINISHED};
	static const enum input listener[] = {
	    GOT_SHARE, STARTED, GOT_CONFIRM, FINISHED};

	reauth_init(reauth, dialled, REAUTH_INTERVAL, 1000);
	for (size_t i = 0; i < NROWS(dialler) && reauth->state != state; i++)
		feed(reauth, dialled ? dialler[i] : listener[i]);
	ATF_REQUIRE_EQ(state, reauth->state);
}

static unsigned
expected(bool dialled, enum reauth_state state, enum input input)
{
	bool waiting = state == REAUTH_WAITING;

	switch (input) {
	case GOT_SHARE:
		return !dialled && state == REAUTH_IDLE ? REAUTH_ASK_START
							: REAUTH_CLOSE;
	case GOT_ANSWER:
		return dialled && waiting ? REAUTH_ASK_FINISH : REAUTH_CLOSE;
	case GOT_ANSWER_REJECT:
		return dialled && waiting ? REAUTH_FAILED : REAUTH_CLOSE;
	case GOT_CONFIRM:
		return !dialled && waiting ? REAUTH_ASK_FINISH : REAUTH_CLOSE;
	case GOT_CONFIRM_REJECT:
		return !dialled && waiting ? REAUTH_FAILED : REAUTH_CLOSE;
	case GOT_RESULT:
		return dialled && state == REAUTH_VERDICT
		    ? REAUTH_NOTIFY | REAUTH_DONE
		    : REAUTH_CLOSE;
	case STARTED:
		return state == REAUTH_STARTING ? REAUTH_SEND : 0;
	case REFUSED_START:
		if (state != REAUTH_STARTING)
			return 0;
		return dialled ? REAUTH_FAILED : REAUTH_SEND | REAUTH_FAILED;
	case FINISHED:
		if (state != REAUTH_CHECKING)
			return 0;
		return dialled ? REAUTH_SEND : REAUTH_SEND | REAUTH_DONE;
	case REFUSED_FINISH:
		return state == REAUTH_CHECKING ? REAUTH_SEND | REAUTH_FAILED
						: 0;
	case BEGIN:
		return dialled && state == REAUTH_IDLE ? REAUTH_ASK_START : 0;
	default:
		return REAUTH_CLOSE;
	}
}

TEST(each_state_handles_each_input)
{
	struct reauth reauth;
	unsigned todo;

	ATF_REQUIRE(sodium_init() != -1);
	for (int role = 0; role < 2; role++)
		for (int state = 0;
		    state <= (role ? REAUTH_VERDICT : REAUTH_CHECKING); state++)
			for (int input = 0; input < INPUT_MAX; input++) {
				reach(&reauth, (enum reauth_state)state, role);
				todo = feed(&reauth, (enum input)input);
				ATF_CHECK_EQ_MSG(
				    expected(role, (enum reauth_state)state,
					(enum input)input),
				    todo, "role %d state %d input %d: %#x",
				    role, state, input, todo);
				if (todo & (REAUTH_FAILED | REAUTH_DONE))
					ATF_CHECK_EQ(REAUTH_IDLE, reauth.state);
				if (todo & REAUTH_FAILED)
					ATF_CHECK_EQ(
					    2000 + REAUTH_RETRY, reauth.due);
				/*
				 * After we have sent a message, the peer must
				 * answer within REAUTH_SILENCE.
				 */
				if (todo == REAUTH_SEND)
					ATF_CHECK_EQ(2000 + REAUTH_SILENCE,
					    reauth.answer_deadline);
				ATF_CHECK(reauth_text(&reauth) != NULL);
			}
}

/*
 * If the peer refuses a reauthentication, its reason is reported. If the peer
 * sends an invalid share, the connection ends.
 */
TEST(peers_refusal_is_reported)
{
	struct imsg_reauth_started started = {.result = KX3_SHARE};
	struct imsg_reauth_finished finished = {.result = KX3_EXPIRED};
	struct reauth reauth;

	ATF_REQUIRE(sodium_init() != -1);
	reach(&reauth, REAUTH_WAITING, true);
	feed(&reauth, GOT_ANSWER_REJECT);
	ATF_CHECK_STREQ(
	    "password mismatch, says the peer", reauth_text(&reauth));
	reach(&reauth, REAUTH_STARTING, false);
	ATF_CHECK_EQ(REAUTH_CLOSE, reauth_started(&reauth, &started, 1));
	reach(&reauth, REAUTH_CHECKING, true);
	ATF_CHECK_EQ(REAUTH_SEND | REAUTH_FAILED,
	    reauth_finished(&reauth, &finished, 1));
	ATF_CHECK_EQ(4, reauth.body[0]);
	ATF_CHECK_EQ(0xff, reauth.body[5]);
	ATF_CHECK_EQ(KX3_BUSY, reauth.body[6]);
	ATF_CHECK_STREQ("it took too long", reauth_text(&reauth));
	reach(&reauth, REAUTH_CHECKING, false);
	ATF_CHECK_EQ(REAUTH_SEND | REAUTH_FAILED,
	    reauth_finished(&reauth, &finished, 1));
	ATF_CHECK_EQ(5, reauth.body[0]);
	ATF_CHECK_EQ(KX3_EXPIRED, reauth.body[5]);
	ATF_CHECK_EQ(REAUTH_HEAD_LEN + 1, reauth.len);
	/*
	 * The result does not fit into a byte; its low byte alone would mean
	 * success.
	 */
	finished.result = 0x100;
	reach(&reauth, REAUTH_CHECKING, false);
	ATF_CHECK_EQ(REAUTH_SEND | REAUTH_FAILED,
	    reauth_finished(&reauth, &finished, 1));
	ATF_CHECK_STREQ("refused", reauth_text(&reauth));
	reach(&reauth, REAUTH_CHECKING, true);
	ATF_CHECK_EQ(REAUTH_SEND | REAUTH_FAILED,
	    reauth_finished(&reauth, &finished, 1));
	ATF_CHECK_EQ(0xff, reauth.body[5]);
	started.result = 0x100;
	reach(&reauth, REAUTH_STARTING, true);
	ATF_CHECK_EQ(REAUTH_FAILED, reauth_started(&reauth, &started, 1));
	ATF_CHECK_STREQ("refused", reauth_text(&reauth));
}

static struct meshes net;

static void
start_pair(uint64_t rekey_interval)
{
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].password = "s3cr3t";
		net.nodes[i].conf.rekey_interval = rekey_interval;
		node_protocol(&net, i, "hardened");
		node_start(&net, i);
	}
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	ATF_REQUIRE(meshes_full(&net, 2));
}

static void
connect_pair(uint64_t rekey_interval)
{
	meshes_init(&net);
	start_pair(rekey_interval);
}

static struct session *
session_of(size_t index)
{
	struct sessions *sessions = kx3_sessions(net.nodes[index].kx3);
	struct session *session = sessions_next(sessions, NULL);

	ATF_REQUIRE(session != NULL);
	ATF_CHECK(sessions_next(sessions, session) == NULL);
	return session;
}

static bool
keys_match(void)
{
	return memcmp(net.nodes[0].udp_keys, net.nodes[1].udp_keys,
		   sizeof(net.nodes[0].udp_keys)) == 0 &&
	    memcmp(&session_of(0)->keys, &session_of(1)->keys,
		sizeof(struct session_keys)) == 0;
}

/*
 * A connection is reauthenticated every hour. It then gets new keys, which
 * depend on the reauthentication.
 */
TEST(keys_are_renewed_hourly)
{
	unsigned dials, rekeys;

	connect_pair(UINT32_MAX); /* the keys' age causes no rekeying */
	dials = net.nodes[0].dials + net.nodes[1].dials;
	for (uint32_t hour = 0; hour < 2; hour++) {
		/*
		 * Rekeying by time is off, and keys expire after four minutes,
		 * so rekey by volume.
		 */
		for (int i = 0; i < 17; i++) {
			net.nodes[0].volume += REKEY_VOLUME;
			meshes_run(&net, 200000);
		}
		rekeys = net.nodes[0].rekeys;
		ATF_CHECK_EQ(hour, session_of(0)->count);
		net.nodes[0].volume += REKEY_VOLUME;
		meshes_run(&net, 180000);
		meshes_run(&net, SOON + 20000);
		ATF_CHECK_EQ(hour + 1, session_of(0)->count);
		ATF_CHECK_EQ(hour + 1, session_of(1)->count);
		ATF_CHECK(net.nodes[0].rekeys > rekeys);
		ATF_CHECK(keys_match());
	}
	ATF_CHECK_EQ(2, node_counter(&net, 0, "mesh.reauths"));
	ATF_CHECK_EQ(2, node_counter(&net, 1, "mesh.reauths"));
	ATF_CHECK_EQ(0, node_counter(&net, 0, "mesh.reauths.failed"));
	ATF_CHECK_EQ(dials, net.nodes[0].dials + net.nodes[1].dials);
	ATF_CHECK(meshes_full(&net, 2));
	meshes_free(&net);
}

/*
 * A reauthentication can be requested before it is due, but only by the node
 * that dialled.
 */
TEST(only_dialler_reauthenticates_early)
{
	struct session_keys before;

	connect_pair(REKEY_INTERVAL);
	before = session_of(0)->keys;
	node_reauth_all(&net, 1);
	meshes_run(&net, SOON);
	ATF_CHECK_EQ(0, session_of(0)->count);
	ATF_CHECK(memcmp(&before, &session_of(0)->keys, sizeof(before)) == 0);
	node_reauth_all(&net, 0);
	meshes_run(&net, SOON);
	ATF_CHECK_EQ(1, session_of(0)->count);
	ATF_CHECK(memcmp(&before, &session_of(0)->keys, sizeof(before)) != 0);
	ATF_CHECK_EQ(1, net.nodes[0].rekeys);
	ATF_CHECK_EQ(1, net.nodes[1].switches);
	ATF_CHECK(keys_match());

	mesh_reauth(net.nodes[0].mesh, CONN, net.now);
	meshes_run(&net, SOON);
	ATF_CHECK_EQ(2, session_of(0)->count);
	mesh_reauth(net.nodes[0].mesh, CONN + 1, net.now);
	meshes_run(&net, SOON);
	ATF_CHECK_EQ(2, session_of(0)->count);
	meshes_free(&net);
}

/*
 * The password is changed on one node after the other, and the connection
 * stays.
 */
TEST(connection_survives_password_change)
{
	unsigned stopped;

	connect_pair(REKEY_INTERVAL);
	stopped = net.nodes[0].stopped + net.nodes[1].stopped;
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].second = "another one";
		node_set_passwords(&net.nodes[i]);
	}
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].password = "another one";
		net.nodes[i].second = "s3cr3t";
		node_set_passwords(&net.nodes[i]);
		node_reauth_all(&net, i);
		meshes_run(&net, SOON);
	}
	ATF_CHECK_EQ(1, session_of(0)->count);
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].second = NULL;
		node_set_passwords(&net.nodes[i]);
	}
	node_reauth_all(&net, 0);
	meshes_run(&net, SOON);
	ATF_CHECK_EQ(2, session_of(1)->count);
	ATF_CHECK(keys_match());
	ATF_CHECK_EQ(stopped, net.nodes[0].stopped + net.nodes[1].stopped);
	meshes_free(&net);
}

/*
 * The peer refuses the new password, but has it by the time we dial again with
 * the old one. Neither host gives up the old password while a session uses it.
 */
TEST(old_password_stays_while_in_use)
{
	uint32_t old;

	meshes_init(&net);
	net.nodes[0].password = "another one";
	net.nodes[0].second = net.nodes[1].password = "s3cr3t";
	for (size_t i = 0; i < 2; i++) {
		node_protocol(&net, i, "hardened");
		node_start(&net, i);
	}
	node_target(&net, 0, 1);
	meshes_run(&net, 1000);
	ATF_REQUIRE(meshes_full(&net, 2));
	old = session_of(0)->keys.serial;
	net.nodes[1].password = "another one";
	net.nodes[1].second = "s3cr3t";
	node_set_passwords(&net.nodes[1]);
	meshes_run(&net, 2 * REAUTH_RETRY + SOON);
	ATF_CHECK(session_of(0)->keys.serial != old);
	ATF_CHECK(session_of(1)->keys.serial != old);
	meshes_free(&net);
}

/*
 * If a reauthentication fails because of a wrong password, the connection keeps
 * its keys, both ends count the failure, and the next attempt follows after a
 * minute.
 */
TEST(failed_attempt_keeps_keys)
{
	struct session_keys before;

	connect_pair(REKEY_INTERVAL);
	before = session_of(0)->keys;
	net.nodes[0].password = "another one";
	node_set_passwords(&net.nodes[0]);
	node_reauth_all(&net, 0);
	meshes_run(&net, SOON);
	ATF_CHECK_EQ(1, node_counter(&net, 0, "mesh.reauths.failed"));
	ATF_CHECK_EQ(1, node_counter(&net, 1, "mesh.reauths.failed"));
	ATF_CHECK_EQ(0, kx3_handle_count(net.nodes[0].kx3));
	ATF_CHECK_EQ(0, kx3_handle_count(net.nodes[1].kx3));
	ATF_CHECK(memcmp(&before, &session_of(0)->keys, sizeof(before)) == 0);
	ATF_CHECK(memcmp(&before, &session_of(1)->keys, sizeof(before)) == 0);
	ATF_CHECK(meshes_full(&net, 2));
	net.nodes[0].password = "s3cr3t";
	node_set_passwords(&net.nodes[0]);
	meshes_run(&net, REAUTH_RETRY + 1000);
	ATF_CHECK_EQ(1, node_counter(&net, 0, "mesh.reauths"));
	ATF_CHECK_EQ(1, node_counter(&net, 1, "mesh.reauths"));
	ATF_CHECK_EQ(1, node_counter(&net, 0, "mesh.reauths.failed"));
	ATF_CHECK(keys_match());
	ATF_CHECK(meshes_full(&net, 2));
	meshes_free(&net);
}

/*
 * If the parent process answers too late, the re-authentication fails and is
 * repeated. If the parent never answers, the connection ends.
 */
TEST(slow_parent_causes_retry_and_silent_one_ends_connection)
{
	connect_pair(REKEY_INTERVAL);
	net.nodes[1].kx_slow = true;
	node_reauth_all(&net, 0);
	meshes_run(&net, 20000);
	ATF_CHECK_EQ(0, node_counter(&net, 0, "mesh.reauths.failed"));
	net.nodes[1].kx_slow = false;
	meshes_run(&net, 1000);
	ATF_CHECK_EQ(1, node_counter(&net, 0, "mesh.reauths.failed"));
	ATF_CHECK_EQ(1, node_counter(&net, 1, "mesh.reauths.failed"));
	meshes_run(&net, REAUTH_RETRY);
	ATF_CHECK_EQ(1, node_counter(&net, 0, "mesh.reauths"));
	ATF_CHECK(meshes_full(&net, 2));
	net.nodes[1].kx_slow = true;
	node_reauth_all(&net, 0);
	meshes_run(&net, REAUTH_JITTER + REAUTH_SILENCE + 1000);
	ATF_CHECK(net.nodes[0].stopped > 0);
	meshes_free(&net);
}

/* There is no rekeying during a reauthentication. */
TEST(rekeying_waits_for_reauthentication)
{
	connect_pair(1000);
	net.nodes[1].kx_slow = true;
	node_reauth_all(&net, 0);
	meshes_run(&net, REAUTH_JITTER);
	net.nodes[0].rekeys = 0;
	meshes_run(&net, 10000);
	ATF_CHECK_EQ(0, net.nodes[0].rekeys);
	net.nodes[1].kx_slow = false;
	meshes_run(&net, 10000);
	ATF_CHECK(net.nodes[0].rekeys >= 8);
	ATF_CHECK(keys_match());
	ATF_CHECK(meshes_full(&net, 2));
	meshes_free(&net);
}

/* Reauthentication every second works together with rekeying every second. */
TEST(frequent_reauth_works_with_rekeying)
{
	meshes_init(&net);
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].password = "s3cr3t";
		net.nodes[i].conf.rekey_interval = 1000;
		net.nodes[i].conf.reauth_interval = 1000;
		node_protocol(&net, i, "hardened");
		node_start(&net, i);
	}
	node_target(&net, 0, 1);
	meshes_run(&net, 300000);
	ATF_CHECK(session_of(0)->count > 100);
	ATF_CHECK_EQ(
	    session_of(0)->count, node_counter(&net, 1, "mesh.reauths"));
	ATF_CHECK_EQ(0, node_counter(&net, 1, "mesh.reauths.failed"));
	ATF_CHECK(keys_match());
	ATF_CHECK_EQ(0, net.nodes[0].stopped);
	meshes_free(&net);
}

static void
parent_send(size_t index, uint32_t session, const uint8_t *bytes, uint32_t len)
{
	struct imsg_parent_message message = {session, len};

	memcpy(message.bytes, bytes, len);
	NODE_RECV(&net, index, IMSG_PARENT_MESSAGE, message);
}

/*
 * The engine relays messages between the parent processes of two hosts. It
 * accepts any content, but limits the rate.
 */
TEST(parent_messages_are_rate_limited)
{
	uint8_t bytes[KX3_MESSAGE_MAX];

	connect_pair(REKEY_INTERVAL);
	randombytes_buf(bytes, sizeof(bytes));
	parent_send(0, session_of(0)->id, bytes, sizeof(bytes));
	parent_send(0, session_of(0)->id + 1, bytes, 1);
	meshes_run(&net, 100);
	ATF_CHECK_EQ(1, net.nodes[1].messages);
	ATF_CHECK_EQ(session_of(1)->id, net.nodes[1].message.session);
	ATF_CHECK_EQ(sizeof(bytes), net.nodes[1].message.len);
	ATF_CHECK(
	    memcmp(bytes, net.nodes[1].message.bytes, sizeof(bytes)) == 0);
	parent_send(1, session_of(1)->id, bytes, 0);
	meshes_run(&net, 100);
	ATF_CHECK_EQ(1, net.nodes[0].messages);
	ATF_CHECK_EQ(0, net.nodes[0].message.len);
	for (int i = 0; i < 1000; i++)
		parent_send(0, session_of(0)->id, bytes, 8);
	meshes_run(&net, 100);
	ATF_CHECK(net.nodes[1].messages > 50);
	ATF_CHECK(net.nodes[1].messages < 100);
	ATF_CHECK(meshes_full(&net, 2));
	meshes_free(&net);
}

/* When a connection ends for any reason, the parent's session ends, too. */
TEST(session_ends_with_connection)
{
	struct sessions *sessions;
	uint32_t first;

	connect_pair(REKEY_INTERVAL);
	first = session_of(1)->id;
	meshes_cut(&net, 0, 1);
	meshes_run(&net, 1000);
	sessions = kx3_sessions(net.nodes[1].kx3);
	ATF_CHECK(sessions_find(sessions, first) == NULL);
	ATF_CHECK(sessions_next(sessions, NULL) == NULL);
	meshes_heal(&net, 0, 1);
	meshes_run(&net, 60000);
	ATF_CHECK(meshes_full(&net, 2));
	ATF_CHECK(session_of(1)->id != first);
	/*
	 * The parent process of node 1 answers after the connection has ended.
	 */
	meshes_cut(&net, 0, 1);
	meshes_heal(&net, 0, 1);
	net.nodes[1].kx_slow = true;
	meshes_run(&net, 20000);
	net.nodes[1].kx_slow = false;
	meshes_run(&net, 60000);
	ATF_CHECK(meshes_full(&net, 2));
	session_of(0);
	session_of(1);
	meshes_free(&net);
}

/* The keys that a rekey makes depend on the reauthentication before it. */
TEST(rekey_depends_on_last_reauth)
{
	static const uint8_t chain[32] = {1}, th[64] = {2}, ra[32] = {3};
	uint8_t ask[REKEY_BODY_LEN], answer[REKEY_BODY_LEN];
	uint8_t done[REKEY_DONE_LEN];
	struct rekey a, b;

	ATF_REQUIRE(sodium_init() != -1);
	for (int what = 0; what < 2; what++) {
		rekey_init(&a, true, false, chain, th, 1000, 1);
		rekey_init(&b, false, false, chain, th, 1000, 1);
		rekey_strengthen(&a, ra, 5);
		ATF_CHECK_EQ(5, a.due);
		if (what == 0)
			rekey_strengthen(&b, ra, 5);
		rekey_request(&a, ask);
		ATF_REQUIRE(rekey_recv(&b, ask, sizeof(ask)));
		ATF_REQUIRE(rekey_answer(&b, answer, 1));
		ATF_REQUIRE(
		    rekey_complete(&a, answer, sizeof(answer), done, 1));
		ATF_CHECK_EQ(
		    what == 0, memcmp(&a.next, &b.next, sizeof(a.next)) == 0);
		ATF_CHECK(!a.has_ra && sodium_is_zero(a.ra, sizeof(a.ra)));
	}
}

/* If every re-authentication fails, the side that dialled gives up. */
TEST(dialler_gives_up_after_failures)
{
	connect_pair(REKEY_INTERVAL);
	net.nodes[1].password = "another one";
	node_set_passwords(&net.nodes[1]);
	meshes_run(&net, REAUTH_INTERVAL + REAUTH_OVERDUE - 2000);
	ATF_CHECK(meshes_full(&net, 2));
	meshes_run(&net, 2000);
	ATF_CHECK(!node_neighbours(&net, 0, 1));
	meshes_free(&net);
}

/* The side that accepted insists, too, if the other one never begins. */
TEST(listener_insists_on_reauthentication)
{
	meshes_init(&net);
	net.nodes[0].conf.reauth_interval = UINT32_MAX;
	start_pair(REKEY_INTERVAL);
	meshes_run(&net, REAUTH_INTERVAL + REAUTH_OVERDUE - 2000);
	ATF_CHECK_EQ(0, net.nodes[1].stopped);
	meshes_run(&net, 2000);
	/* Both hosts redial, so a duplicate connection may have ended, too. */
	ATF_CHECK(net.nodes[1].stopped >= 1);
	meshes_free(&net);
}

/* The connection lasts while the peer takes hours to get the new password. */
TEST(connection_outlasts_slow_rollout)
{
	connect_pair(REKEY_INTERVAL);
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].password = "another one";
		net.nodes[i].second = "s3cr3t";
		node_set_passwords(&net.nodes[i]);
		node_reauth_all(&net, i);
		meshes_run(&net,
		    i == 0 ? 2 * REAUTH_INTERVAL : 2 * REAUTH_RETRY + SOON);
	}
	ATF_CHECK_EQ(0, net.nodes[0].stopped + net.nodes[1].stopped);
	ATF_CHECK_EQ(node_serial("another one"), session_of(1)->keys.serial);
	meshes_free(&net);
}
