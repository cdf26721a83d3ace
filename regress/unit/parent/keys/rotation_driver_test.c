/*
 * Tests what the parent process of one node does during a rotation of the
 * mesh's password. This node has a password file. It leads the rotation, or
 * another member does.
 */
#include <sys/mount.h>
#include <sys/stat.h>

#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/log.h"
#include "regress/lib/causes.h"
#include "regress/lib/residue.h"
#include "regress/lib/test.h"
#include "regress/unit/parent/keys/results_fixture.h"
#include "weaved/privsep/child.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/password/previous.h"
#include "weaved/parent/rotation/rotation.h"
#include "weaved/parent/state/state.h"
#include "weaved/parent/trust/members.h"

#define OLD "the password that all have now\n"
#define NEW "a password that must not linger"
#define PEER 2
#define FLOOD 500
#define FIRST 1 /* serial of the first password in a new process */
#define GIVEN_UP 99

static void setup(void);
static void setup_after(const char *, uint64_t);
static struct prev_password_file *previous_of(const struct conf *);
static void keep_old(const struct conf *, const char *, uint64_t);
static void say(void);
static void say_body(enum rotation_kind, const char *, size_t);
static void begin(void);
static void list(void);
static void loop(void);
static void notify(void (*)(void *, struct imsg *), const struct session *);
static void count(void *, enum log_level, const char *);
static void step(enum ctl_rotate_action);
static bool is_left(size_t, const char *);

static struct session peer = {.outbound = true}, *session;
static struct keyring *keyring;
static struct session_body body;
static unsigned lines;
static char last[LOG_LINE_MAX];

static void
setup(void)
{
	setup_after(NULL, 0);
}

static struct prev_password_file *
previous_of(const struct conf *conf)
{
	uint8_t secret[MEMFILE_SECRET_LEN];

	ATF_REQUIRE_EQ(0, state_secret(parent.state, secret, sizeof(secret)));
	return prev_password_new(conf->control_socket, secret, false);
}

/*
 * Saves a password as if an earlier daemon had used it, so that the next daemon
 * can still accept it for "left" ms.
 */
static void
keep_old(const struct conf *conf, const char *old, uint64_t left)
{
	struct prev_password_entry entries[PREV_PASSWORDS_MAX] = {{NULL, 0}};
	struct prev_password_file *previous;

	ATF_REQUIRE(mkdir("run", 0755) == 0);
	ATF_REQUIRE(unshare(CLONE_NEWNS) == 0);
	ATF_REQUIRE(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	ATF_REQUIRE(mount("tmpfs", "run", "tmpfs", 0, NULL) == 0);
	previous = previous_of(conf);
	ATF_REQUIRE((entries[0].password = password_new()) != NULL);
	entries[0].password->len = strlen(old);
	strlcpy(entries[0].password->bytes, old, PASSWORD_MAX);
	entries[0].ends = prev_password_uptime() + left;
	prev_password_save(previous, entries);
	prev_password_free(previous);
}

/*
 * If "old" is not NULL, it is the password that the previous daemon used. The
 * new daemon may accept it for as many ms as "left" says.
 */
static void
setup_after(const char *old, uint64_t left)
{
	static char directory[] = "state", file[] = "password",
		    control[] = "run/sock";
	static struct conf conf = {.set.mesh = "weave",
	    .set.protocol = CONF_PROTOCOL_HARDENED,
	    .set.encryption = CONF_ENCRYPTION_REQUIRED,
	    .set.mesh_rotation = true,
	    .set.password_reload = CONF_PASSWORD_ROTATE,
	    .control_socket = control,
	    .state_directory = directory,
	    .password_file = file};
	char error[CONF_ERROR_MAX];
	struct passwords_read read;
	int fd = open(file, O_WRONLY | O_CREAT, 0600);

	ATF_REQUIRE(fd != -1 && write(fd, OLD, strlen(OLD)) > 0);
	close(fd);
	residue_init();
	TAILQ_INIT(&parent.targets);
	parent.conf = &conf;
	parent.peer_id = 1;
	parent.state = state_open(directory, error);
	ATF_REQUIRE(parent.state != NULL);
	ATF_REQUIRE(parent_start_exchanges() && parent_start_esp());
	ATF_REQUIRE_MSG(passwords_read(&conf, &read, error), "%s", error);
	if (old != NULL) {
		keep_old(&conf, old, left);
		passwords_keep(&conf, parent.state);
	}
	passwords_start(&read, parent_passwords_changed);
	keyring = passwords_keyring(PASSWORD_COMMON);
	ATF_REQUIRE((parent.base = event_base_new()) != NULL);
	parent.procs[PROC_ENGINE] = residue_child();
	parent.procs[PROC_CONTROL] = residue_child();
	rotation_driver_start();
	ATF_REQUIRE((session = sessions_add(parent.sessions)) != NULL);
	session->peer = PEER;
	session->keys.serial = FIRST;
}

/*
 * Calls handler() as if the engine had reported that this session has started
 * or ended.
 */
static void
notify(void (*handler)(void *, struct imsg *), const struct session *of)
{
	struct imsg_session message = {of->id};
	struct imsg imsg = {.data = &message, .len = sizeof(message)};

	handler(NULL, &imsg);
}

/* Delivers a message from the peer's parent, as the engine does. */
static void
say(void)
{
	struct imsg_parent_message message = {
	    .session = session->id, .len = SESSION_MESSAGE_LEN};
	struct imsg imsg = {.data = &message, .len = sizeof(message)};

	ATF_REQUIRE(session_seal(&peer, &body, message.bytes));
	parent_handle_message(parent.procs[PROC_ENGINE], &imsg);
}

static void
say_body(enum rotation_kind kind, const char *text, size_t len)
{
	body.kind = (uint8_t)kind;
	body.len = (uint16_t)len;
	memcpy(body.password, text, len);
	residue_run(say);
}

TEST(follower_leaves_no_password_in_memory)
{
	setup();
	notify(parent_handle_session_up, session);
	memset(body.rotation, 'r', sizeof(body.rotation));
	body.generation = 1;
	say_body(ROTATE_MESH_ASK, "its run.", 8);
	say_body(ROTATE_MESH_STAGE, NEW, strlen(NEW));
	ATF_REQUIRE(access("password.next", F_OK) == 0);
	residue_check("a password that was staged", NEW);
}

static void
begin(void)
{
	static struct ctl_rotate message = {.action = CTL_ROTATE_STAGE,
	    .mesh = 1,
	    .length = sizeof(NEW) - 1,
	    .password = NEW};
	struct imsg imsg = {.data = &message, .len = sizeof(message)};

	rotation_driver_handle(NULL, &imsg);
}

static void
list(void)
{
	rotation_driver_handle_peers_end(NULL, NULL);
}

/* Runs the event loop until one more message has been sent to the peer. */
static void
loop(void)
{
	uint64_t sent = session->sent;

	while (session->sent == sent)
		event_base_loop(parent.base, EVLOOP_ONCE);
}

TEST(leader_leaves_no_password_in_memory)
{
	setup();
	notify(parent_handle_session_up, session);
	residue_run(begin);
	residue_check("a password to be staged", NEW);
	residue_run(list);
	ATF_REQUIRE_EQ(1, session->sent);
	/* The rotation's id is the first random value that the node drew. */
	say_body(ROTATE_MESH_STATE, (const char *)residue_random, 8);
	residue_check("a password that is staged here", NEW);
	ATF_REQUIRE(access("password.next", F_OK) == 0);
	residue_run(loop);
	residue_check("a password that was sent", NEW);
}

/*
 * A peer that has only a revoked password stays connected for ten minutes. In
 * that time it can neither set nor learn the next password.
 */
TEST(revoked_peer_cannot_set_or_learn_password)
{
	uint64_t before;

	setup();
	session->keys.serial = GIVEN_UP;
	notify(parent_handle_session_up, session);
	memset(body.rotation, 'r', sizeof(body.rotation));
	body.generation = 1;
	say_body(ROTATE_MESH_ASK, "its run.", 8);
	say_body(ROTATE_MESH_STAGE, NEW, strlen(NEW));
	ATF_CHECK(access("password.next", F_OK) != 0);
	say_body(ROTATE_MESH_RELEASE, "its run.", 8);
	before = session->sent;
	begin();
	list();
	memset(&body, 0, sizeof(body));
	say_body(ROTATE_MESH_STATE, (const char *)residue_random, 8);
	ATF_REQUIRE(access("password.next", F_OK) == 0);
	while (passwords_changing())
		event_base_loop(parent.base, EVLOOP_ONCE);
	/*
	 * At the next tick, a peer with a valid password would be sent the next
	 * password. This peer has only a revoked password, so it is sent
	 * nothing more: the first question, ROTATE_MESH_ASK, remains the only
	 * message to it.
	 */
	for (int i = 0; i < 2; i++)
		event_base_loop(parent.base, EVLOOP_ONCE);
	ATF_CHECK_EQ(before + 1, session->sent);
}

/*
 * This node can revoke the old password while its session with the leader is
 * still authenticated with that password. Even then, the node must tell the
 * leader that it has finished, because the leader would otherwise wait forever.
 */
TEST(finish_is_reported_over_old_session)
{
	static const enum rotation_kind commands[] = {
	    ROTATE_MESH_COMMIT, ROTATE_MESH_FINISH};
	uint64_t sent;

	setup();
	notify(parent_handle_session_up, session);
	memset(body.rotation, 'r', sizeof(body.rotation));
	body.generation = 1;
	say_body(ROTATE_MESH_ASK, "its run.", 8);
	say_body(ROTATE_MESH_STAGE, NEW, strlen(NEW));
	memset(body.password, 0, sizeof(body.password));
	for (size_t i = 0; i < 2; i++) {
		while (passwords_changing())
			event_base_loop(parent.base, EVLOOP_ONCE);
		say_body(commands[i], "its run.", 8);
	}
	while (passwords_changing())
		event_base_loop(parent.base, EVLOOP_ONCE);
	ATF_REQUIRE_EQ(CTL_ROTATION_BEFORE, keyring_step(keyring));
	ATF_REQUIRE(!keyrings_accept(session->keys.serial));
	sent = session->sent;
	say_body(ROTATE_MESH_FINISH, "its run.", 8);
	ATF_CHECK_EQ(sent + 1, session->sent);
}

/*
 * A host that knows the password can connect under any number of names. That
 * must not make this node forget a real neighbour. Otherwise, a rotation would
 * not reach that neighbour, and it would keep the old password.
 */
TEST(invented_names_evict_no_neighbour)
{
	setup();
	notify(parent_handle_session_up, session);
	for (uint64_t i = 1; i <= ROTATION_PEERS_MAX; i++) {
		struct session *other = sessions_add(parent.sessions);

		ATF_REQUIRE(other != NULL);
		other->peer = PEER + i;
		notify(parent_handle_session_up, other);
		notify(parent_handle_session_end, other);
	}
	begin();
	list();
	ATF_CHECK_EQ(1, session->sent);
}

/*
 * The parent remembers the peers that it met before it restarted. A rotation of
 * the whole mesh waits for their answers, too.
 */
TEST(peers_from_before_restart_are_awaited)
{
	struct state_member member = {
	    .peer_id = PEER + 1, .last_peer_time = time(NULL)};

	setup();
	state_keep_members(parent.state, &member, 1);
	rotation_driver_free();
	rotation_driver_start();
	notify(parent_handle_session_up, session);
	begin();
	list();
	ATF_REQUIRE_EQ_MSG(2, session->sent, "MISSING and ASK");
	memset(&body, 0, sizeof(body));
	say_body(ROTATE_MESH_STATE, (const char *)residue_random, 8);
	ATF_CHECK(access("password.next", F_OK) != 0);
}

/*
 * If the daemon cannot write the password file, it refuses to rotate to a
 * password that it generates itself, because nobody could find out that
 * password.
 */
TEST(unwritable_file_refuses_generate)
{
	static struct ctl_rotate message = {
	    .action = CTL_ROTATE_RUN, .mesh = 1, .generate = 1};
	struct imsg imsg = {.data = &message, .len = sizeof(message)};

	setup();
	notify(parent_handle_session_up, session);
	for (uint64_t led = 0; led < 2; led++) {
		if (led == 1) {
			ATF_REQUIRE_EQ(0, unlink("password"));
			ATF_REQUIRE_EQ(0, rename("target", "password"));
		} else {
			ATF_REQUIRE_EQ(0, rename("password", "target"));
			ATF_REQUIRE_EQ(0, symlink("target", "password"));
		}
		rotation_driver_handle(NULL, &imsg);
		list();
		ATF_CHECK_EQ(led, session->sent);
	}
}

static void
count(void *arg, enum log_level level, const char *line)
{
	strlcpy(last, line, sizeof(last));
	lines++;
}

/*
 * If another node already leads a rotation, the message names that node with
 * its nickname.
 */
TEST(other_leader_is_named)
{
	static struct imsg_peers peers = {
	    .n = 1, .peers = {{.peer_id = PEER, .nickname = "host\n2"}}};
	struct imsg imsg = {.data = &peers, .len = sizeof(peers)};
	uint8_t refusal[8 + PEER_ID_LEN];

	setup();
	log_init(count, NULL);
	notify(parent_handle_session_up, session);
	begin();
	members_handle_part(NULL, &imsg);
	list();
	memcpy(refusal, residue_random, 8);
	peer_id_put(PEER, refusal + 8);
	body.step = ROTATE_MESH_LED;
	say_body(ROTATE_MESH_REFUSE, (const char *)refusal, sizeof(refusal));
	ATF_CHECK(strstr(last, "00:00:00:00:00:02(host\\n2)") != NULL);
	ATF_CHECK(strstr(last, cause_words(CAUSE_MESH_LED)) != NULL);
}

/*
 * A member can send many invalid passwords. Each is saved to disk before it is
 * refused, so their rate is limited.
 */
TEST(invalid_passwords_are_rate_limited)
{
	uint64_t begun;

	setup();
	notify(parent_handle_session_up, session);
	log_init(count, NULL);
	memset(body.rotation, 'r', sizeof(body.rotation));
	body.generation = 1;
	say_body(ROTATE_MESH_ASK, "its run.", 8);
	begun = proc_now();
	for (int i = 0; i < FLOOD; i++)
		say_body(ROTATE_MESH_STAGE, "a\0b", 3);
	ATF_CHECK_MSG(lines <= SESSION_RATE * ((proc_now() - begun) / 1000 + 2),
	    "%u lines", lines);
}

/*
 * An old password from before the daemon's restart is accepted only until its
 * time limit, even if a peer still uses it.
 */
TEST_WITH(old_password_expires_although_in_use, "require.user", "root")
{
	setup_after("the one of the last daemon", 500);
	notify(parent_handle_session_up, session);
	while (keyring_step(keyring) != CTL_ROTATION_BEFORE ||
	    passwords_changing())
		event_base_loop(parent.base, EVLOOP_ONCE);
	ATF_CHECK_EQ(0, passwords_old_left(PASSWORD_COMMON));
	ATF_CHECK(keyring_slot(keyring, 1).password == NULL);
}

/* The old password is accepted until all peers have the new one. */
TEST_WITH(old_password_is_accepted_until_all_peers_have_new_one, "require.user",
    "root")
{
	struct session *second;

	setup_after("the one of the last daemon", 3600000);
	ATF_REQUIRE((second = sessions_add(parent.sessions)) != NULL);
	second->peer = PEER + 1;
	second->keys.serial = FIRST + 1;
	notify(parent_handle_session_up, session);
	notify(parent_handle_session_up, second);
	list();
	ATF_CHECK(keyring_accepts_inherited(keyring));
	second->keys.serial = FIRST;
	list();
	ATF_CHECK(!keyring_accepts_inherited(keyring));
}

static void
step(enum ctl_rotate_action action)
{
	struct password *password = password_of(NEW, strlen(NEW));
	char text[CAUSE_TEXT_MAX];
	struct reason why;

	while (passwords_changing())
		event_base_loop(parent.base, EVLOOP_ONCE);
	ATF_REQUIRE_MSG(
	    takes_step(PASSWORD_COMMON, action, password, false, &why), "%s",
	    reason_text(&why, text));
	password_free(password);
}

/*
 * Looks at password number i in the file that the daemon reads at its next
 * start. Returns true if this password is "text". If "text" is NULL, returns
 * true if there is no password with this number.
 */
static bool
is_left(size_t i, const char *text)
{
	struct prev_password_file *previous = previous_of(parent.conf);
	struct prev_password_entry entries[PREV_PASSWORDS_MAX];

	prev_password_load(previous, entries);
	prev_password_free(previous);
	return text == NULL || entries[i].password == NULL
	    ? text == NULL && entries[i].password == NULL
	    : entries[i].password->len == strlen(text) &&
		memcmp(entries[i].password->bytes, text, strlen(text)) == 0;
}

/*
 * The password file cannot be replaced, so the rotation does not change it.
 * Instead, for its own next start, the daemon saves the passwords that peers
 * may have (see previous.h): the new password as soon as a peer has accepted
 * it, and the old one until the rotation is finished.
 */
TEST_WITH(
    passwords_are_saved_if_file_cannot_be_replaced, "require.user", "root")
{
	const char *old = "the password that all have now";
	struct session_keys keys = {0};
	struct imsg_reauth_verdict verdict = {.count = 1, .result = KX3_DONE};
	struct imsg imsg = {.data = &verdict, .len = sizeof(verdict)};
	int fd;

	setup_after("the one of the last daemon", 3600000);
	notify(parent_handle_session_up, session);
	list();
	ATF_REQUIRE(!keyring_accepts_inherited(keyring));
	ATF_REQUIRE(rename("password", "target") == 0);
	ATF_REQUIRE(symlink("target", "password") == 0);
	step(CTL_ROTATE_STAGE);
	step(CTL_ROTATE_COMMIT);
	while (passwords_changing())
		event_base_loop(parent.base, EVLOOP_ONCE);
	ATF_CHECK(is_left(0, NULL));
	ATF_CHECK(is_left(1, old));

	keys.serial = keyring_slot(keyring, 0).serial;
	session_propose(session, &keys, verdict.count);
	verdict.session = session->id;
	parent_handle_reauth_verdict(NULL, &imsg);
	ATF_CHECK(is_left(0, NEW));
	ATF_CHECK(is_left(1, old));

	ATF_REQUIRE((fd = open("target", O_WRONLY | O_TRUNC)) != -1);
	ATF_REQUIRE(write(fd, NEW, strlen(NEW)) > 0);
	close(fd);
	step(CTL_ROTATE_FINISH);
	ATF_CHECK(is_left(0, NEW));
	ATF_CHECK(is_left(1, NULL));
}
