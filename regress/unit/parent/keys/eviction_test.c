/*
 * Which EVICT a host obeys, whom it gives the new password, and what it does
 * when it returns after an eviction.
 */
#include <sys/stat.h>

#include "regress/lib/fakes/played_peers.h"
#include "regress/lib/test.h"
#include "regress/unit/parent/keys/results_fixture.h"
#include "weaved/parent/keys/eviction.h"
#include "weaved/parent/keys/eviction_leader.h"
#include "weaved/parent/keys/eviction_message.h"
#include "weaved/parent/keys/eviction_store.h"
#include "weaved/parent/trust/hosts_table.h"
#include "weaved/parent/trust/stolen.h"

/* Makes this host stop telling others that it misses the peer. */
static void
write_off(uint64_t peer_id)
{
	members_left(NAME(peer_id));
	members_set_up(NAME(peer_id), false);
}

static void
sign(struct session_body *body, uint8_t signer)
{
	uint8_t hash[KX3_KEY_LEN];

	eviction_hash(body, hash);
	crypto_sign_detached(body->payload + EVICT_SIGNATURE, NULL, hash,
	    sizeof(hash), make_key(signer, body->payload));
}

static struct session_body
evict(uint8_t signer, uint64_t peer_id)
{
	struct session_body body = {
	    .kind = ROTATE_MESH_EVICT, .len = EVICT_NAMES + PEER_ID_LEN};

	ATF_REQUIRE(kx3_mark(parent.kx3, 0, body.payload + EVICT_MARKS));
	peer_id_put(NAME(peer_id), body.payload + EVICT_NAMES);
	sign(&body, signer);
	return body;
}

static void
take(enum ctl_rotate_action action)
{
	struct password *password = password_generate();
	struct reason why;

	ATF_REQUIRE(takes_step(0, action, password, true, &why));
	password_free(password);
	while (passwords_changing())
		event_base_loop(parent.base, EVLOOP_ONCE);
}

static int
find_due(const struct event_base *base, const struct event *event, void *arg)
{
	struct event **due = arg;
	struct timeval at, now;

	gettimeofday(&now, NULL);
	if (event_pending(event, EV_TIMEOUT, &at) &&
	    at.tv_sec <= now.tv_sec + 16) {
		while (*due != NULL)
			due++;
		*due = (struct event *)(uintptr_t)event;
	}
	return 0;
}

/* Fires the timers of the next 15 s, and of one more for rounding. */
static void
pass_grace(void)
{
	struct event *due[32] = {0};

	event_base_foreach_event(parent.base, find_due, due);
	for (size_t i = 0; due[i] != NULL; i++)
		event_active(due[i], EV_TIMEOUT, 0);
	event_base_loop(parent.base, EVLOOP_NONBLOCK);
}

TEST(forged_eviction_is_ignored)
{
	struct session *leader, *thief;
	struct session_body body;

	setup();
	leader = join(2, 2);
	thief = join(3, 3);
	body = evict(2, 3);
	body.payload[EVICT_NAMES + PEER_ID_LEN - 1] = 2; /* another victim */
	say(thief, body);
	say(thief, evict(9, 2)); /* nobody has this key */
	body = evict(3, 2);
	body.payload[EVICT_MARKS] ^= 1; /* for another password */
	sign(&body, 3);
	say(thief, body);
	body = evict(3, 2);
	body.len--;
	sign(&body, 3);
	say(thief, body);
	body.len = 2;
	say(thief, body);
	ATF_REQUIRE(admits(4, 4));
	say(join(4, 9), evict(2, 3)); /* from an impostor */
	thief->keys.serial = 99;
	say(thief, evict(3, 2)); /* with a revoked password */
	thief->keys.serial = FIRST;
	conf.set.kubernetes = true;
	say(leader, evict(2, 3));
	conf.set.kubernetes = conf.set.mesh_rotation = false;
	say(leader, evict(2, 3));
	conf.set.mesh_rotation = true;
	make_key(2, conf.set.leaders[conf.set.nleaders++]);
	say(leader, evict(3, 2));
	ATF_CHECK(!stolen_in_force() && pinned(2) && pinned(3));
	ATF_CHECK_EQ_MSG(0, leader->sent, "nothing was passed on");
	say(leader, evict(2, 3));
	ATF_CHECK(stolen_in_force() && pinned(2) && !pinned(3));
}

TEST(valid_eviction_is_applied_and_flooded)
{
	struct session *leader, *thief, *old, *late;
	struct session_body body;

	setup();
	leader = join(2, 2);
	thief = join(3, 3);
	old = join(4, NO_KEY);
	ATF_REQUIRE(admits(5, 5));
	say(leader, body = evict(2, 3));
	ATF_CHECK(thief->id == 0 && old->id == 0 && leader->id != 0);
	/* It passes the message on once, and tells hosts that come later. */
	say(leader, body);
	ATF_CHECK_EQ(1, leader->sent);
	ATF_CHECK_EQ(0, join(6, 6)->id);
	write_off(4);
	write_off(6);
	late = join(5, 5);
	ATF_CHECK_EQ(1, late->sent);
	say(late, evict(3, 2));
	ATF_CHECK(pinned(2));
	say(late, (struct session_body){.kind = ROTATE_MESH_LEAVE});
	ATF_CHECK(pinned(5));
	known_hosts_start();
	ATF_CHECK(
	    !admits(3, 3) && !admits(6, 6) && !admits(2, 3) && admits(2, 2));

	take(CTL_ROTATE_STAGE);
	say(leader, body); /* must not mark the new password */
	take(CTL_ROTATE_COMMIT);
	ATF_CHECK(stolen_in_force());
	take(CTL_ROTATE_FINISH);
	ATF_CHECK(!stolen_in_force());
	/* This handshake began while the stolen password was accepted. */
	ATF_CHECK(!admits(6, 6));
	thief = join(3, 3); /* recovered, and given the new password */
	say(thief, body);
	ATF_CHECK(thief->id != 0 && !stolen_in_force());
	ATF_CHECK_EQ_MSG(1, thief->sent, "greeted, but nothing is passed on");
	/* The sessions of the stolen password end long before ten minutes. */
	ATF_CHECK(late->id != 0);
	pass_grace();
	ATF_CHECK_EQ(0, late->id);
	ATF_CHECK_MSG(admits(6, 6), "a later rotation must refuse nobody");
	ATF_CHECK(thief->id != 0);
	ATF_CHECK_EQ_MSG(2, thief->sent, "told again at the end");
}

/* The thief's lease, or his rotation, must not hold the eviction up. */
TEST(thiefs_lease_does_not_block_eviction)
{
	const struct session_body ask = {.kind = ROTATE_MESH_ASK, .len = 9};
	const struct session_body stage = {
	    ROTATE_MESH_STAGE, {1}, 1, .len = 12, .password = "a new secret"};
	struct session *leader;
	struct session_body body;

	setup();
	leader = join(2, 2);
	say(join(3, 3), ask);
	body = evict(2, 3);
	body.step = EVICT_LEADING;
	say(leader, body);
	ATF_CHECK_EQ(2, leader->sent);
	say(leader, ask);
	say(leader, stage);
	ATF_CHECK(access("password.next", F_OK) == 0);
}

/*
 * The thief could return by version 2 with the other password. So this host
 * shuts him out, but does not let the eviction succeed.
 */
TEST(second_password_fails_eviction)
{
	static char hardened[] = "hardened";
	struct session *leader;
	struct session_body body;

	write_file(hardened, "the password of version 3\n");
	conf.password_hardened = hardened;
	conf.set.protocol = CONF_PROTOCOL_MIXED;
	setup();
	leader = join(2, 2);
	body = evict(2, 3);
	body.step = EVICT_LEADING;
	say(leader, body);
	ATF_CHECK(stolen_in_force());
	ATF_CHECK_EQ_MSG(1, leader->sent, "passed on, but not answered");
}

TEST(only_chosen_hosts_get_new_password)
{
	struct ctl_evict request = {.count = 1, .peer_ids = {NAME(3)}};
	const struct session_body stage = {.kind = ROTATE_MESH_STAGE};
	const struct session_body state = {.kind = ROTATE_MESH_STATE};
	struct rotation_peer peers[ROTATION_PEERS_MAX];
	struct session *good, *spared, *late, impostor;
	struct imsg imsg = {.data = &request};

	setup();
	good = join(2, 2);
	join(3, 3);
	spared = join(4, 4);
	request.serial = hosts_table_at(2)->serial;
	late = join(5, 5);
	request.chosen[0] = 0x0b; /* the slots of 2, 3 and 5 */
	conf.set.kubernetes = true;
	eviction_handle(NULL, &imsg);
	conf.set.kubernetes = false;
	request.serial ^= UINT64_C(1) << 63;
	eviction_handle(NULL, &imsg);
	ATF_CHECK(!eviction_leading() && !stolen_in_force());
	request.serial ^= UINT64_C(1) << 63;
	eviction_handle(NULL, &imsg);
	ATF_REQUIRE(eviction_leading() && stolen_in_force());
	ATF_CHECK(eviction_view(peers) == 1 && peers[0].peer_id == NAME(2));
	good->sent = 0;
	rotation_driver_handle_peers_end(NULL, NULL);
	ATF_CHECK_EQ_MSG(2, good->sent, "EVICT and ASK");
	impostor = *good;
	impostor.key[0] ^= 1;
	ATF_CHECK(eviction_prepare_send(good, &stage));
	ATF_CHECK(!eviction_prepare_send(&impostor, &stage));
	ATF_CHECK(!eviction_prepare_send(spared, &stage));
	ATF_CHECK(!eviction_prepare_send(late, &stage));
	/* A host's answers count only after it has obeyed. */
	ATF_CHECK(!eviction_may_receive(good, &state));
	ATF_CHECK(eviction_may_receive(good, &stage));
	ATF_CHECK(!eviction_may_receive(spared, &stage));
}

static void
flush(void)
{
	while (passwords_changing())
		event_base_loop(parent.base, EVLOOP_ONCE);
}

static enum ctl_rotation_step
step(void)
{
	return keyring_step(passwords_keyring(PASSWORD_COMMON));
}

/* The operator copies the new password to this host, and reloads it. */
static void
copy_password(void)
{
	char error[CONF_ERROR_MAX];
	struct passwords_read read;
	struct reason why;

	write_file(path, "the password after the eviction\n");
	ATF_REQUIRE(passwords_read(&conf, &read, error));
	ATF_REQUIRE(reloads(&read, &conf, &why));
	flush();
}

/* Returns what a member tells of an eviction that has marked our password. */
static struct session_body
over(uint8_t signer, uint64_t peer_id)
{
	struct session_body body = evict(signer, peer_id);

	body.step = EVICT_OVER;
	return body;
}

static bool
is_evicted(uint64_t peer_id)
{
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (hosts_table_at(i)->peer_id == NAME(peer_id))
			return hosts_table_at(i)->state == CTL_HOST_EVICTED;
	return false;
}

/* Returns a session that has proved our second password. */
static struct session *
join_second(uint64_t peer_id)
{
	struct session *session = join(peer_id, (uint8_t)peer_id);

	session->keys.serial =
	    keyring_slot(passwords_keyring(PASSWORD_COMMON), 1).serial;
	return session;
}

/* This host was absent. The thief is connected, also under a second name. */
static void
returns(void)
{
	struct session *thief, *addr6, *member, *other, *recovered;
	struct session_body body;

	setup();
	ATF_REQUIRE(admits(2, 2));
	body = over(2, 3);
	peer_id_put(NAME(7), body.payload + body.len);
	body.len += PEER_ID_LEN;
	sign(&body, 2);
	thief = join(3, 3);
	addr6 = join(4, 4);
	copy_password();
	member = join(5, 5);
	other = join(6, 6);
	recovered = join(7, 7);
	ATF_CHECK(thief->id != 0 && addr6->id != 0);
	say(member, body);
	ATF_CHECK(thief->id == 0 && addr6->id == 0 && is_evicted(3));
	ATF_CHECK(member->id != 0 && recovered->id != 0 && pinned(7));
	ATF_CHECK_MSG(!admits(8, 8), "a handshake with the stolen password");
	flush();
	ATF_CHECK(step() == CTL_ROTATION_BEFORE && !stolen_in_force());
	/* It tells others once, and each peer that connects after a restart. */
	say(member, body);
	ATF_CHECK_EQ(1, other->sent);
	eviction_store_load();
	write_off(4);
	ATF_CHECK_EQ(1, join(9, 9)->sent);
	eviction_store_send(other);
	ATF_CHECK_EQ(2, other->sent);
	/* An eviction that it knows does not cut a later rotation short. */
	take(CTL_ROTATE_STAGE);
	take(CTL_ROTATE_COMMIT);
	say(join(5, 5), body);
	ATF_CHECK_EQ(CTL_ROTATION_COMMITTED, step());
}

TEST(absent_host_learns_eviction_on_return)
{
	returns();
}

TEST(absent_host_obeys_with_automatic_rotation)
{
	conf.set.password_reload = CONF_PASSWORD_ROTATE;
	returns();
}

/* The operator gives this host the new password by "password stage". */
TEST(returning_host_drops_staged_password)
{
	struct session *thief, *member;
	struct session_body body;

	setup();
	body = over(2, 3);
	thief = join(3, 3);
	take(CTL_ROTATE_STAGE);
	member = join_second(2);
	/* Only its operator may change the password of such a host. */
	conf.set.mesh_rotation = false;
	say(member, body);
	ATF_CHECK(step() == CTL_ROTATION_STAGED && stolen_in_force());
	conf.set.mesh_rotation = true;
	say(member, body);
	ATF_CHECK(step() == CTL_ROTATION_BEFORE && thief->id == 0);
	ATF_CHECK(keyrings_accept(member->keys.serial));
}

/* An older release has left a staged password that the thief knows. */
TEST(staged_password_of_old_release_is_dropped)
{
	struct session *thief;
	struct session_body body;

	write_file("password.next", "staged before the eviction\n");
	setup();
	thief = join_second(3);
	body = over(2, 3);
	ATF_REQUIRE(kx3_mark(parent.kx3, 1, body.payload + EVICT_MARKS));
	sign(&body, 2);
	say(join(2, 2), body);
	ATF_CHECK(step() == CTL_ROTATION_BEFORE && thief->id == 0);
	ATF_CHECK(access("password.next", F_OK) == -1);
}

/* Returns a finished eviction of passwords that this host never had. */
static struct session_body
foreign(uint8_t signer, uint64_t peer_id)
{
	struct session_body body = over(signer, peer_id);

	randombytes_buf(body.payload + EVICT_MARKS, KX3_MARK_LEN);
	sign(&body, signer);
	return body;
}

/* What a thief could try with the news of a finished eviction. */
TEST(abuse_of_finished_eviction_is_refused)
{
	struct session_body real, body;
	struct session *thief;

	setup();
	ATF_REQUIRE(admits(2, 2) && admits(4, 4));
	real = over(2, 5);
	/* The operator changes the password by hand, to exclude him. */
	take(CTL_ROTATE_STAGE);
	thief = join(3, 3);
	say(thief, foreign(9, 4));
	ATF_CHECK_EQ(CTL_ROTATION_STAGED, step());
	ATF_CHECK_MSG(pinned(4), "nobody has the signer's key");
	conf.set.mesh_rotation = false;
	say(thief, foreign(3, 4));
	ATF_CHECK(pinned(4));
	conf.set.mesh_rotation = true;
	take(CTL_ROTATE_COMMIT);
	say(thief, foreign(3, 4)); /* with the old password */
	thief = join(3, 3);
	body = foreign(3, 4);
	body.payload[EVICT_SIGNATURE] ^= 1;
	say(thief, body);
	conf.set.kubernetes = true;
	say(thief, foreign(3, 4));
	conf.set.kubernetes = false;
	make_key(2, conf.set.leaders[conf.set.nleaders++]);
	say(thief, foreign(3, 4));
	ATF_CHECK(step() == CTL_ROTATION_COMMITTED && pinned(4));
	/* He replays a real one, by a password that it has marked. */
	take(CTL_ROTATE_ABORT);
	say(join(3, 3), real);
	ATF_CHECK(stolen_in_force() && step() == CTL_ROTATION_STAGED);
	/* A peer that has missed this eviction tells of an earlier one. */
	take(CTL_ROTATE_COMMIT);
	body = evict(2, 5);
	say(join(2, 2), body);
	say(join(2, 2), foreign(2, 6));
	ATF_CHECK_EQ(CTL_ROTATION_COMMITTED, step());
}

TEST(damaged_eviction_harms_only_itself)
{
	struct session *member;
	int fd;

	setup();
	member = join(2, 2);
	for (int i = 0; i < 3; i++)
		say(member, foreign(2, 3));
	ATF_REQUIRE((fd = open("state/evictions", O_WRONLY)) != -1);
	ATF_REQUIRE_EQ(2, pwrite(fd, "\xff\xfe", 2, 0));
	ATF_REQUIRE_EQ(8, pwrite(fd, "a second", 8, 600));
	close(fd);
	eviction_store_load();
	ATF_CHECK_EQ(1, join(4, 4)->sent);
	for (int i = 0; i < 40; i++)
		say(member, foreign(2, 3));
	ATF_CHECK_EQ(4, join(5, 5)->sent);
}

/* More evictions than a host remembers must not circulate for ever. */
TEST(many_evictions_do_not_circulate)
{
	struct session_body bodies[20];
	struct session *member;

	setup();
	member = join(2, 2);
	ATF_REQUIRE(admits(4, 4));
	for (size_t i = 0; i < 20; i++)
		say(member, bodies[i] = foreign(9, 3));
	ATF_CHECK(member->sent > 0);
	member->sent = 0;
	for (size_t i = 0; i < 20; i++)
		say(member, bodies[i]);
	ATF_CHECK_EQ(0, member->sent);
	say(member, foreign(2, 4));
	ATF_CHECK_EQ_MSG(1, member->sent, "a real one still passes");
}

static bool
begins(struct ctl_evict *request)
{
	eviction_handle(NULL, &(struct imsg){.data = request});
	return stolen_in_force();
}

/* Each of these keeps an eviction from marking anything. */
TEST(unsafe_eviction_marks_nothing)
{
	struct ctl_evict request = {
	    .count = CTL_EVICT_MAX + 1, .peer_ids = {NAME(3)}};
	struct password *next;
	struct reason why;

	setup();
	join(3, 3);
	request.serial = hosts_table_at(0)->serial;
	ATF_CHECK(!begins(&request));
	request.count = 1;
	conf.set.protocol = CONF_PROTOCOL_MIXED;
	ATF_CHECK(!begins(&request));
	conf.set.protocol = CONF_PROTOCOL_HARDENED;
	make_key(2, conf.set.leaders[conf.set.nleaders++]);
	ATF_CHECK(!begins(&request));
	conf.set.nleaders = 0;
	/* Nobody could learn a password that is only in memory. */
	ATF_REQUIRE(
	    rename(path, "secret") == 0 && symlink("secret", path) == 0);
	ATF_CHECK(!begins(&request));
	ATF_REQUIRE(rename("secret", path) == 0);
	next = password_generate();
	ATF_REQUIRE(takes_step(0, CTL_ROTATE_STAGE, next, true, &why));
	password_free(next);
	ATF_CHECK_MSG(
	    !begins(&request), "the staged password would be unmarked");
	flush();
	ATF_REQUIRE(begins(&request));
	/* A second command must wait for the first. */
	request.peer_ids[0] = NAME(4);
	begins(&request);
	ATF_CHECK(!is_evicted(4));
}

TEST(eviction_needs_host_key)
{
	struct ctl_evict request = {.count = 1, .peer_ids = {NAME(3)}};

	/* The daemon cannot read its key. */
	ATF_REQUIRE(
	    mkdir("state", 0700) == 0 && mkdir("state/host-key", 0700) == 0);
	setup();
	join(3, 3);
	request.serial = hosts_table_at(0)->serial;
	ATF_CHECK(!begins(&request));
}

TEST(eviction_beyond_limit_of_hosts_is_refused)
{
	struct ctl_evict request = {.count = 1, .peer_ids = {NAME(100)}};

	setup();
	for (uint64_t i = 0; i < ROTATION_PEERS_MAX + 2; i++)
		ATF_REQUIRE(admits(100 + i, 9));
	request.serial = hosts_table_at(ROTATION_PEERS_MAX + 1)->serial;
	memset(request.chosen, 0xff, sizeof(request.chosen));
	ATF_CHECK(!begins(&request));
	request.serial--;
	ATF_CHECK(begins(&request));
}

/* A failed rotation ends the command, but the thief stays out. */
TEST(failed_rotation_keeps_thief_out)
{
	struct ctl_evict request = {.count = 1, .peer_ids = {NAME(3)}};

	setup();
	join(3, 3);
	request.serial = hosts_table_at(0)->serial;
	ATF_REQUIRE(mkdir("password.tmp", 0700) == 0);
	ATF_REQUIRE(begins(&request));
	while (eviction_leading()) {
		rotation_driver_handle_peers_end(NULL, NULL);
		event_base_loop(parent.base, EVLOOP_ONCE);
	}
	ATF_CHECK(stolen_in_force() && !admits(3, 3));
	ATF_CHECK_EQ(CTL_ROTATION_BEFORE, step());
}

/*
 * A host that returns can change none of its files, and still drops the thief.
 */
TEST(full_disk_still_drops_thief)
{
	struct session *thief, *member;
	struct session_body body;

	setup();
	body = over(2, 3);
	thief = join(3, 3);
	take(CTL_ROTATE_STAGE);
	member = join_second(2);
	ATF_REQUIRE(mkdir("password.tmp", 0700) == 0 &&
	    mkdir("state/evictions", 0700) == 0);
	say(member, body);
	ATF_CHECK(step() == CTL_ROTATION_STAGED && thief->id == 0);
	ATF_CHECK(!admits(3, 3) && !admits(8, 8));
	/* The next greeting completes it. */
	ATF_REQUIRE(rmdir("password.tmp") == 0);
	say(member, body);
	ATF_CHECK_EQ(CTL_ROTATION_BEFORE, step());
}

/* Adding the group's order to a signature must not make old news new. */
TEST(altered_signature_is_not_new)
{
	static const uint8_t order[32] = {0xed, 0xd3, 0xf5, 0x5c, 0x1a, 0x63,
	    0x12, 0x58, 0xd6, 0x9c, 0xf7, 0xa2, 0xde, 0xf9, 0xde,
	    0x14, [31] = 0x10};
	struct session_body body;

	setup();
	say(join(2, 2), body = foreign(2, 3));
	take(CTL_ROTATE_STAGE);
	take(CTL_ROTATE_COMMIT);
	sodium_add(body.payload + EVICT_SIGNATURE + 32, order, sizeof(order));
	say(join(2, 2), body);
	ATF_CHECK_EQ(CTL_ROTATION_COMMITTED, step());
}

/* Returns true if "rotate-key --mesh --generate" makes us ask this peer. */
static bool
rotates(const struct session *peer)
{
	struct ctl_rotate request = {CTL_ROTATE_RUN, .mesh = 1, .generate = 1};
	const uint64_t sent = peer->sent;

	rotation_driver_handle(NULL, &(struct imsg){.data = &request});
	rotation_driver_handle_peers_end(NULL, NULL);
	return peer->sent != sent;
}

TEST(rotation_needs_version_3)
{
	struct session *peer;

	setup();
	peer = join(2, 2);
	conf.set.protocol = CONF_PROTOCOL_WEAVE;
	ATF_CHECK(!rotates(peer));
	conf.set.protocol = CONF_PROTOCOL_HARDENED;
	ATF_CHECK(rotates(peer));
}

/* A plain rotation would give the new password to hosts that nobody chose. */
TEST(unfinished_eviction_blocks_plain_rotation)
{
	struct session *leader;

	setup();
	leader = join(2, 2);
	say(leader, evict(2, 3));
	ATF_CHECK(!rotates(leader));
}

/* The step is not signed, so any host can claim that the signer leads. */
TEST(only_the_signer_gets_a_confirmation)
{
	struct session *relay;
	struct session_body body;

	setup();
	join(2, 2);
	relay = join(4, 4);
	body = evict(2, 3);
	body.step = EVICT_LEADING;
	say(relay, body);
	ATF_CHECK(stolen_in_force());
	ATF_CHECK_EQ_MSG(1, relay->sent, "passed on, but not answered");
}

TEST(host_restored_from_a_backup_obeys_its_own_eviction)
{
	uint8_t seed[KX3_KEY_LEN], hash[KX3_KEY_LEN];
	uint8_t secret[crypto_sign_SECRETKEYBYTES];
	struct session_body body;
	bool lost;

	setup();
	ATF_REQUIRE(admits(3, 3));
	ATF_REQUIRE_EQ(
	    0, state_host_seed(parent.state, parent.peer_id, seed, &lost));
	body = foreign(2, 3);
	crypto_sign_seed_keypair(body.payload, secret, seed);
	eviction_hash(&body, hash);
	crypto_sign_detached(
	    body.payload + EVICT_SIGNATURE, NULL, hash, sizeof(hash), secret);
	say(join(2, 2), body);
	ATF_CHECK(is_evicted(3));
}

TEST(removal_keeps_a_key_during_an_eviction)
{
	setup();
	ATF_REQUIRE(admits(4, 4));
	say(join(2, 2), evict(2, 3));
	ATF_CHECK_EQ(CTL_REMOVAL_KEY, left_by_removal(NAME(4), true));
	ATF_CHECK(pinned(4));
}

/* Member 3 invents a finished eviction of host 2, which is not connected. */
static void
invent_eviction(void)
{
	conf.set.strict_keys = true;
	setup();
	leave(join(2, 2));
	say(join(3, 3), foreign(3, 2));
}

TEST(invented_eviction_frees_no_peer_id_with_strict_keys)
{
	invent_eviction();
	ATF_CHECK(!admits(2, 9) && !pinned(9));
	ATF_CHECK(admits(2, 2) && pinned(2));
}

TEST(evicted_peer_id_stays_reserved_after_restart)
{
	invent_eviction();
	flush();
	known_hosts_start();
	ATF_CHECK(is_evicted(2) && !admits(2, 9));
	ATF_CHECK(admits(2, 2));
}

TEST(new_peer_ids_push_no_reserved_one_out)
{
	invent_eviction();
	for (uint64_t peer_id = 10; peer_id < 10 + CTL_HOSTS_MAX; peer_id++)
		admits(peer_id, 9);
	ATF_CHECK(admits(2, 2));
}

TEST(real_eviction_frees_no_peer_id_with_strict_keys)
{
	struct session *victim;

	conf.set.strict_keys = true;
	setup();
	victim = join(2, 2);
	say(join(3, 3), evict(3, 2));
	ATF_CHECK(victim->id == 0 && !admits(2, 2));
	take(CTL_ROTATE_STAGE);
	take(CTL_ROTATE_COMMIT);
	take(CTL_ROTATE_FINISH);
	pass_grace();
	ATF_CHECK(!admits(2, 9));
	ATF_CHECK(admits(2, 2));
}

TEST(absent_host_with_strict_keys_learns_eviction_on_return)
{
	conf.set.strict_keys = true;
	returns();
}

TEST(listed_leader_frees_peer_id_with_strict_keys)
{
	make_key(3, conf.set.leaders[conf.set.nleaders++]);
	invent_eviction();
	ATF_CHECK(admits(2, 9));
}
