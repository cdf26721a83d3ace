/*
 * The parent of one host, whose peers the test plays: which keys it pins and
 * admits, which EVICT it obeys, and whom it gives the new password.
 */
#include <sys/endian.h>
#include <sys/stat.h>

#include <atf-c.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/log.h"
#include "regress/lib/leftovers.h"
#include "weaved/parent/keys/eviction.h"
#include "weaved/parent/keys/known_hosts.h"
#include "weaved/parent/keys/members.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/parent_internal.h"

#define NAME(n) (UINT64_C(0x0a0000000000) + (n))
#define FIRST 1 /* serial of the first password in a new process */
#define NO_KEY 0

static char directory[] = "state", path[] = "password";
static struct conf conf = {.set.mesh = "weave",
    .set.protocol = CONF_PROTOCOL_HARDENED,
    .set.mesh_rotation = true,
    .state_directory = directory,
    .password_file = path};

static time_t clock_error; /* seconds by which this host's clock is wrong */

/* Replaces the C library's function. */
time_t
time(time_t *out)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	return now.tv_sec + clock_error;
}

static void
write_file(const char *name, const char *text)
{
	int fd = open(name, O_WRONLY | O_CREAT | O_TRUNC, 0600);

	ATF_REQUIRE(fd != -1 && write(fd, text, strlen(text)) >= 0);
	close(fd);
}

static void
setup(void)
{
	char error[CONF_ERROR_MAX];
	struct passwords_read read;

	ATF_REQUIRE(sodium_init() != -1);
	write_file(path, "the password that all have now\n");
	TAILQ_INIT(&parent.targets);
	parent.conf = &conf;
	parent.name = NAME(1);
	ATF_REQUIRE((parent.state = state_open(directory, error)) != NULL);
	ATF_REQUIRE(parent_start_exchanges() && parent_start_esp());
	ATF_REQUIRE_MSG(passwords_read(&conf, &read, error), "%s", error);
	known_hosts_start();
	passwords_start(&read);
	ATF_REQUIRE((parent.base = event_base_new()) != NULL);
	parent.procs[PROC_ENGINE] = leftovers_child();
	parent.procs[PROC_CONTROL] = leftovers_child();
	rotation_driver_start();
}

/* Keys have numbers. Returns the private part in a static buffer. */
static const uint8_t *
make_key(uint8_t number, uint8_t key[KX3_KEY_LEN])
{
	static uint8_t secret[crypto_sign_SECRETKEYBYTES];
	const uint8_t seed[KX3_KEY_LEN] = {number};

	crypto_sign_seed_keypair(key, secret, seed);
	if (number == NO_KEY)
		memset(key, 0, KX3_KEY_LEN);
	return secret;
}

static bool
admits(uint64_t name, uint8_t key)
{
	struct session session = {.peer = NAME(name), .keys.serial = FIRST};

	make_key(key, session.key);
	return known_hosts_admit(&session, "nick\nname");
}

static bool
pinned(uint8_t number)
{
	uint8_t key[KX3_KEY_LEN];

	make_key(number, key);
	return known_hosts_pinned(key);
}

/* Brings a session up. Its id is 0 if it was refused. */
static struct session *
join(uint64_t name, uint8_t key)
{
	struct session *session = sessions_add(parent.sessions);
	struct imsg_session message = {session->id};

	session->peer = NAME(name);
	session->keys.serial =
	    keyring_slot(passwords_keyring(passwords_kind3()), 0).serial;
	make_key(key, session->key);
	parent_handle_session_up(NULL, &(struct imsg){.data = &message});
	return session;
}

/* Makes this host stop telling others that it misses the peer. */
static void
write_off(uint64_t name)
{
	members_left(NAME(name));
	members_meet(NAME(name), false);
}

static void
sign(struct session_body *body, uint8_t signer)
{
	uint8_t hash[KX3_KEY_LEN];

	eviction_hash(body, hash);
	crypto_sign_detached(body->password + EVICT_SIGNATURE, NULL, hash,
	    sizeof(hash), make_key(signer, body->password));
}

static struct session_body
evict(uint8_t signer, uint64_t name)
{
	struct session_body body = {
	    .kind = ROTATE_MESH_EVICT, .len = EVICT_NAMES + PEERNAME_LEN};

	ATF_REQUIRE(kx3_mark(parent.kx3, 0, body.password + EVICT_MARKS));
	peername_put(NAME(name), body.password + EVICT_NAMES);
	sign(&body, signer);
	return body;
}

static void
say(struct session *from, struct session_body body)
{
	rotation_driver_receive(from, &body);
}

static void
take(enum ctl_rotate_action action)
{
	struct password *password = password_generate();
	struct reason why;

	ATF_REQUIRE(passwords_change(0, action, password, true, &why));
	password_free(password);
	while (passwords_changing())
		event_base_loop(parent.base, EVLOOP_ONCE);
}

ATF_TC_WITHOUT_HEAD(pins);
ATF_TC_BODY(pins, tc)
{
	const struct session_body leave = {.kind = ROTATE_MESH_LEAVE};
	struct session *other;

	setup();
	ATF_CHECK(admits(2, 2) && admits(3, NO_KEY));
	ATF_CHECK(admits(2, 9) && admits(2, NO_KEY));
	ATF_CHECK(pinned(2) && !pinned(9));
	other = join(2, 9);
	say(other, leave);
	ATF_CHECK(pinned(2));
	conf.set.strict_keys = true;
	known_hosts_sweep();
	ATF_CHECK_EQ(0, other->id);
	ATF_CHECK(!admits(2, 9) && !admits(2, NO_KEY) && admits(2, 2));
	ATF_CHECK(admits(3, 3) && admits(4, NO_KEY) && !admits(3, NO_KEY));
	ATF_REQUIRE(known_hosts_save());
	known_hosts_start();
	ATF_CHECK(!admits(2, 9) && admits(2, 2));
	ATF_CHECK_STREQ("nick?name", known_hosts_at(0)->nickname);
	say(join(2, 2), leave);
	ATF_CHECK(admits(2, 9));
}

/* The key lasts, but a copy of the machine, with its new name, has another. */
ATF_TC_WITHOUT_HEAD(own_key);
ATF_TC_BODY(own_key, tc)
{
	uint8_t key[KX3_KEY_LEN];

	setup();
	memcpy(key, kx3_host_key(parent.kx3), sizeof(key));
	known_hosts_start();
	ATF_CHECK(memcmp(key, kx3_host_key(parent.kx3), sizeof(key)) == 0);
	parent.name++;
	known_hosts_start();
	ATF_CHECK(memcmp(key, kx3_host_key(parent.kx3), sizeof(key)) != 0);
}

ATF_TC_WITHOUT_HEAD(damaged);
ATF_TC_BODY(damaged, tc)
{
	char text[1024], hex[2 * KX3_KEY_LEN + 1];
	uint8_t key[KX3_KEY_LEN];

	setup();
	make_key(2, key);
	sodium_bin2hex(hex, sizeof(hex), key, sizeof(key));
	snprintf(text, sizeof(text),
	    "\nstolen 12\n0a:00:00:00:00:03 %.62s 1 cut\nnobody %s 1 x\n"
	    "0a:00:00:00:00:02 %s 5 good\n0a:00:00:00:00:02 none 6 twice\n0a:00",
	    hex, hex, hex);
	write_file("state/hosts", text);
	known_hosts_start();
	ATF_CHECK(pinned(2) && !known_hosts_closed());
	ATF_CHECK_STREQ("good", known_hosts_at(0)->nickname);
	ATF_CHECK_EQ(0, known_hosts_at(1)->name);
}

/* Many new names push out no member, and with strict-keys no pin at all. */
ATF_TC_WITHOUT_HEAD(full);
ATF_TC_BODY(full, tc)
{
	setup();
	join(2, 2);
	ATF_REQUIRE(admits(3, 3));
	for (uint64_t i = 2; i < CTL_HOSTS_MAX; i++)
		ATF_REQUIRE(admits(100 + i, 9));
	conf.set.strict_keys = true;
	ATF_CHECK(!admits(4, 4) && pinned(3));
	conf.set.strict_keys = false;
	ATF_CHECK(admits(4, 4) && pinned(4) && pinned(2) && !pinned(3));
}

ATF_TC_WITHOUT_HEAD(forged);
ATF_TC_BODY(forged, tc)
{
	struct session *leader, *thief;
	struct session_body body;

	setup();
	leader = join(2, 2);
	thief = join(3, 3);
	body = evict(2, 3);
	body.password[EVICT_NAMES + PEERNAME_LEN - 1] = 2; /* another victim */
	say(thief, body);
	say(thief, evict(9, 2)); /* nobody has this key */
	body = evict(3, 2);
	body.password[EVICT_MARKS] ^= 1; /* for another password */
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
	ATF_CHECK(!known_hosts_closed() && pinned(2) && pinned(3));
	ATF_CHECK_EQ_MSG(0, leader->sent, "nothing was passed on");
	say(leader, evict(2, 3));
	ATF_CHECK(known_hosts_closed() && pinned(2) && !pinned(3));
}

ATF_TC_WITHOUT_HEAD(obeys);
ATF_TC_BODY(obeys, tc)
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
	ATF_CHECK(known_hosts_closed());
	take(CTL_ROTATE_FINISH);
	ATF_CHECK(!known_hosts_closed());
	/* This handshake began while the stolen password was accepted. */
	ATF_CHECK(!admits(6, 6));
	thief = join(3, 3); /* recovered, and given the new password */
	say(thief, body);
	ATF_CHECK(thief->id != 0 && !known_hosts_closed());
	ATF_CHECK_EQ_MSG(1, thief->sent, "greeted, but nothing is passed on");
	/* The sessions of the stolen password end long before ten minutes. */
	while (late->id != 0)
		event_base_loop(parent.base, EVLOOP_ONCE);
	ATF_CHECK(thief->id != 0);
	ATF_CHECK_EQ_MSG(2, thief->sent, "told again at the end");
}

/* The thief's lease, or his rotation, must not hold the eviction up. */
ATF_TC_WITHOUT_HEAD(lease);
ATF_TC_BODY(lease, tc)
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
ATF_TC_WITHOUT_HEAD(two_passwords);
ATF_TC_BODY(two_passwords, tc)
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
	ATF_CHECK(known_hosts_closed());
	ATF_CHECK_EQ_MSG(1, leader->sent, "passed on, but not answered");
}

ATF_TC_WITHOUT_HEAD(only_chosen);
ATF_TC_BODY(only_chosen, tc)
{
	struct ctl_evict request = {.count = 1, .names = {NAME(3)}};
	const struct session_body stage = {.kind = ROTATE_MESH_STAGE};
	const struct session_body state = {.kind = ROTATE_MESH_STATE};
	struct rotation_peer peers[ROTATION_PEERS_MAX];
	struct session *good, *spared, *late, impostor;
	struct imsg imsg = {.data = &request};

	setup();
	good = join(2, 2);
	join(3, 3);
	spared = join(4, 4);
	request.serial = known_hosts_at(2)->serial;
	late = join(5, 5);
	request.chosen[0] = 0x0b; /* the slots of 2, 3 and 5 */
	conf.set.kubernetes = true;
	eviction_handle(NULL, &imsg);
	conf.set.kubernetes = false;
	request.serial ^= UINT64_C(1) << 63;
	eviction_handle(NULL, &imsg);
	ATF_CHECK(!eviction_leading() && !known_hosts_closed());
	request.serial ^= UINT64_C(1) << 63;
	eviction_handle(NULL, &imsg);
	ATF_REQUIRE(eviction_leading() && known_hosts_closed());
	ATF_CHECK(eviction_view(peers) == 1 && peers[0].name == NAME(2));
	good->sent = 0;
	rotation_driver_handle_peers_end(NULL, NULL);
	ATF_CHECK_EQ_MSG(2, good->sent, "EVICT and ASK");
	impostor = *good;
	impostor.key[0] ^= 1;
	ATF_CHECK(eviction_may_send(good, &stage));
	ATF_CHECK(!eviction_may_send(&impostor, &stage));
	ATF_CHECK(!eviction_may_send(spared, &stage));
	ATF_CHECK(!eviction_may_send(late, &stage));
	/* A host's answers count only after it has obeyed. */
	ATF_CHECK(!eviction_may_take(good, &state));
}

static void
settle(void)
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
	ATF_REQUIRE(passwords_reload(&read, &conf, &why));
	settle();
}

/* Returns what a member tells of an eviction that has marked our password. */
static struct session_body
over(uint8_t signer, uint64_t name)
{
	struct session_body body = evict(signer, name);

	body.step = EVICT_OVER;
	return body;
}

static bool
is_evicted(uint64_t name)
{
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (known_hosts_at(i)->name == NAME(name))
			return known_hosts_at(i)->state == CTL_HOST_EVICTED;
	return false;
}

/* Returns a session that has proved our second password. */
static struct session *
join_second(uint64_t name)
{
	struct session *session = join(name, (uint8_t)name);

	session->keys.serial =
	    keyring_slot(passwords_keyring(PASSWORD_COMMON), 1).serial;
	return session;
}

/* This host was absent. The thief is connected, also under a second name. */
static void
returns(void)
{
	struct session *thief, *twin, *member, *other, *recovered;
	struct session_body body;

	setup();
	ATF_REQUIRE(admits(2, 2));
	body = over(2, 3);
	peername_put(NAME(7), body.password + body.len);
	body.len += PEERNAME_LEN;
	sign(&body, 2);
	thief = join(3, 3);
	twin = join(4, 4);
	copy_password();
	member = join(5, 5);
	other = join(6, 6);
	recovered = join(7, 7);
	ATF_CHECK(thief->id != 0 && twin->id != 0);
	say(member, body);
	ATF_CHECK(thief->id == 0 && twin->id == 0 && is_evicted(3));
	ATF_CHECK(member->id != 0 && recovered->id != 0 && pinned(7));
	ATF_CHECK_MSG(!admits(8, 8), "a handshake with the stolen password");
	settle();
	ATF_CHECK(step() == CTL_ROTATION_BEFORE && !known_hosts_closed());
	/* It tells others once, and each peer that connects after a restart. */
	say(member, body);
	ATF_CHECK_EQ(1, other->sent);
	eviction_start();
	write_off(4);
	ATF_CHECK_EQ(1, join(9, 9)->sent);
	eviction_greet(other);
	ATF_CHECK_EQ(2, other->sent);
	/* An eviction that it knows does not cut a later rotation short. */
	take(CTL_ROTATE_STAGE);
	take(CTL_ROTATE_COMMIT);
	say(join(5, 5), body);
	ATF_CHECK_EQ(CTL_ROTATION_COMMITTED, step());
}

ATF_TC_WITHOUT_HEAD(returns);
ATF_TC_BODY(returns, tc)
{
	returns();
}

ATF_TC_WITHOUT_HEAD(returns_rotating);
ATF_TC_BODY(returns_rotating, tc)
{
	conf.set.password_reload = CONF_PASSWORD_ROTATE;
	returns();
}

/* The operator gives this host the new password by "rotate-key stage". */
ATF_TC_WITHOUT_HEAD(returns_staged);
ATF_TC_BODY(returns_staged, tc)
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
	ATF_CHECK(step() == CTL_ROTATION_STAGED && known_hosts_closed());
	conf.set.mesh_rotation = true;
	say(member, body);
	ATF_CHECK(step() == CTL_ROTATION_BEFORE && thief->id == 0);
	ATF_CHECK(passwords_accepts(member->keys.serial));
}

/* An older release has left a staged password that the thief knows. */
ATF_TC_WITHOUT_HEAD(returns_marked);
ATF_TC_BODY(returns_marked, tc)
{
	struct session *thief;
	struct session_body body;

	write_file("password.next", "staged before the eviction\n");
	setup();
	thief = join_second(3);
	body = over(2, 3);
	ATF_REQUIRE(kx3_mark(parent.kx3, 1, body.password + EVICT_MARKS));
	sign(&body, 2);
	say(join(2, 2), body);
	ATF_CHECK(step() == CTL_ROTATION_BEFORE && thief->id == 0);
	ATF_CHECK(access("password.next", F_OK) == -1);
}

/* Returns a finished eviction of passwords that this host never had. */
static struct session_body
foreign(uint8_t signer, uint64_t name)
{
	struct session_body body = over(signer, name);

	randombytes_buf(body.password + EVICT_MARKS, KX3_MARK_LEN);
	sign(&body, signer);
	return body;
}

/* What a thief could try with the news of a finished eviction. */
ATF_TC_WITHOUT_HEAD(over_refused);
ATF_TC_BODY(over_refused, tc)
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
	body.password[EVICT_SIGNATURE] ^= 1;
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
	ATF_CHECK(known_hosts_closed() && step() == CTL_ROTATION_STAGED);
	/* A peer that has missed this eviction tells of an earlier one. */
	take(CTL_ROTATE_COMMIT);
	body = evict(2, 5);
	say(join(2, 2), body);
	say(join(2, 2), foreign(2, 6));
	ATF_CHECK_EQ(CTL_ROTATION_COMMITTED, step());
}

ATF_TC_WITHOUT_HEAD(kept_damaged);
ATF_TC_BODY(kept_damaged, tc)
{
	struct session *member;
	int fd;

	setup();
	member = join(2, 2);
	for (int i = 0; i < 3; i++)
		say(member, foreign(2, 3));
	ATF_REQUIRE((fd = open("state/evictions", O_WRONLY)) != -1);
	ATF_REQUIRE_EQ(2, pwrite(fd, "\xff\xfe", 2, 0));
	close(fd);
	eviction_start();
	ATF_CHECK_EQ(2, join(4, 4)->sent);
	for (int i = 0; i < 40; i++)
		say(member, foreign(2, 3));
	ATF_CHECK_EQ(4, join(5, 5)->sent);
}

static struct session_body
misses(uint64_t name, uint16_t minutes)
{
	struct session_body body = {
	    .kind = ROTATE_MESH_MISSING, .len = PEERNAME_LEN + 2};

	peername_put(NAME(name), body.password);
	be16enc(body.password + PEERNAME_LEN, minutes);
	return body;
}

/* Which hosts a rotation waits for, because a peer says that it misses them. */
ATF_TC_WITHOUT_HEAD(missing);
ATF_TC_BODY(missing, tc)
{
	struct session_body cut = misses(8, 1);
	struct session *peer;

	setup();
	peer = join(2, 2);
	say(peer, misses(3, 1439));
	ATF_CHECK(members_has(NAME(3)));
	ATF_CHECK_EQ_MSG(NAME(3), known_hosts_at(1)->name, "evict lists it");
	say(peer, misses(1, 1)); /* this host */
	say(peer, misses(4, 1440));
	members_left(NAME(5));
	members_end_list();
	say(peer, misses(5, 1));
	known_hosts_evict(NAME(6), true);
	members_free(); /* a restart */
	members_start();
	say(peer, misses(6, 1));
	cut.len--;
	say(peer, cut);
	peer->keys.serial = 99;
	say(peer, misses(7, 1)); /* with a revoked password */
	peer->keys.serial = FIRST;
	for (uint64_t i = 4; i <= 8; i++)
		ATF_CHECK_MSG(!members_has(NAME(i)), "%d", (int)i);
	ATF_CHECK(!members_has(NAME(1)));
	ATF_CHECK_EQ_MSG(0, known_hosts_at(3)->name, "nothing more is listed");
	/* Invented names push no real one out. */
	members_meet(NAME(9), false);
	for (uint64_t i = 0; i < 2 * ROTATION_PEERS_MAX; i++)
		say(peer, misses(100 + i, 0));
	ATF_CHECK(members_has(NAME(9)));
}

static void
leave(struct session *session)
{
	struct imsg_session message = {session->id};

	parent_handle_session_end(NULL, &(struct imsg){.data = &message});
}

/* A host tells of lost neighbours, but not of shortcuts that have ended. */
ATF_TC_WITHOUT_HEAD(missing_told);
ATF_TC_BODY(missing_told, tc)
{
	const struct session_body ask = {.kind = ROTATE_MESH_ASK, .len = 9};
	struct session *leader, *distant;

	setup();
	leader = join(2, 2);
	distant = join(3, 3);
	distant->addr.bytes[0] = 1;
	members_greet(distant);
	leave(distant);
	say(leader, ask);
	ATF_CHECK_EQ_MSG(1, leader->sent, "STATE");
	leave(join(4, 4));
	say(leader, ask);
	ATF_CHECK_EQ_MSG(3, leader->sent, "MISSING and STATE");
	ATF_CHECK_EQ(1, join(5, 5)->sent);
	/* One message has room for 64 of them. */
	for (uint64_t i = 0; i < 100; i++)
		members_meet(NAME(100 + i), false);
	ATF_CHECK_EQ(1, join(6, 6)->sent);
}

static void
ask_hosts(uint64_t forget)
{
	struct ctl_hosts request = {forget};

	known_hosts_handle(
	    parent.procs[PROC_CONTROL], &(struct imsg){.data = &request});
}

static time_t
age(size_t slot)
{
	ask_hosts(0);
	return time(NULL) - known_hosts_at(slot)->since;
}

/* A key that was pinned a moment ago must never look old. */
ATF_TC_WITHOUT_HEAD(wrong_clock);
ATF_TC_BODY(wrong_clock, tc)
{
	const time_t day = 86400, right = 1900000000 - time(NULL);

	clock_error = right - 40 * day;
	setup();
	ATF_REQUIRE(admits(2, 2) && known_hosts_save());
	/* Forty days later, the host boots with a clock that is behind. */
	clock_error = right - 30 * day;
	known_hosts_start();
	ATF_REQUIRE(admits(3, 3));
	clock_error = right;
	ATF_REQUIRE(admits(4, 4));
	ATF_CHECK(age(0) >= 40 * day && age(1) < 60 && labs(age(2)) < 60);
	clock_error = right + day;
	ATF_CHECK(age(1) < 60);
	clock_error = right + 2 * day;
	ATF_REQUIRE(known_hosts_save());
	known_hosts_start();
	ATF_CHECK(age(1) < 60);
	/* It runs in 1970, and the clock is set only after it has stopped. */
	clock_error = right - 1900000000 + day;
	ATF_REQUIRE(admits(5, 5) && known_hosts_save());
	clock_error = right;
	known_hosts_start();
	ATF_CHECK(age(0) >= 40 * day && age(3) < 60);
}

ATF_TC_WITHOUT_HEAD(forget_key);
ATF_TC_BODY(forget_key, tc)
{
	setup();
	leave(join(2, 2));
	ask_hosts(NAME(9));
	/* The file cannot be replaced. */
	ATF_REQUIRE(mkdir("state/hosts", 0700) == 0);
	ask_hosts(NAME(2));
	ATF_CHECK(pinned(2) && members_has(NAME(2)));
	ATF_REQUIRE(rmdir("state/hosts") == 0);
	ask_hosts(NAME(2));
	ATF_CHECK(!pinned(2) && !members_has(NAME(2)));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, pins);
	ATF_TP_ADD_TC(tp, own_key);
	ATF_TP_ADD_TC(tp, damaged);
	ATF_TP_ADD_TC(tp, full);
	ATF_TP_ADD_TC(tp, forged);
	ATF_TP_ADD_TC(tp, obeys);
	ATF_TP_ADD_TC(tp, lease);
	ATF_TP_ADD_TC(tp, two_passwords);
	ATF_TP_ADD_TC(tp, only_chosen);
	ATF_TP_ADD_TC(tp, returns);
	ATF_TP_ADD_TC(tp, returns_rotating);
	ATF_TP_ADD_TC(tp, returns_staged);
	ATF_TP_ADD_TC(tp, returns_marked);
	ATF_TP_ADD_TC(tp, over_refused);
	ATF_TP_ADD_TC(tp, kept_damaged);
	ATF_TP_ADD_TC(tp, missing);
	ATF_TP_ADD_TC(tp, missing_told);
	ATF_TP_ADD_TC(tp, wrong_clock);
	ATF_TP_ADD_TC(tp, forget_key);
	return atf_no_error();
}
