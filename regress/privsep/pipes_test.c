/*
 * A child process that an attacker has taken over sends forbidden messages on
 * its pipes. The receiver must have the parent restart that child, and no other
 * process. An engine that floods the parent's key exchange gets no key, and the
 * limits on key exchanges hold.
 */
#include <sys/socket.h>
#include <sys/wait.h>

#include <signal.h>
#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "weaved/ipc/hello.h"
#include "common/log.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/hosts/takeover.h"
#include "weaved/parent/resources/spawn.h"
#include "weaved/parent/exchange/kx3.h"
#include "weaved/privsep/child.h"
#include "weaved/weaved.h"

#define FLOOD_MS 3000
/* unfinished key exchanges allowed in a second, protocol.md 8 */
#define UNFINISHED_PER_S 20

/*
 * Type and length of a message that the receiver accepts. The tests make
 * invalid messages from it by changing one property at a time.
 */
struct known {
	uint32_t type;
	size_t len;
};

static const struct known to_parent = {IMSG_LOG, sizeof(uint32_t) + 1};
static const struct known to_child = {
    IMSG_LOG_LEVEL, sizeof(struct imsg_log_level)};

/* Kinds of invalid messages. Every receiver must refuse them. */
enum bad {
	BAD_UNKNOWN_TYPE,
	BAD_SHORT_HEADER,
	BAD_HUGE_HEADER,
	/* These need a type that the receiver accepts. */
	BAD_EMPTY,
	BAD_LONG,
	BAD_DESCRIPTOR,
	BAD_MAX
};

static struct pair all_start(void);
static bool bad_send(struct imsgbuf *, enum bad, struct known);
static void bad_descriptor(struct imsgbuf *, struct known);
static bool replaced(struct host *, const char *, pid_t);
static struct takeover taken(struct host *, const char *);
static bool taken_linked(struct host *, const char *, struct takeover *);
static bool answers(struct host *);
static bool drained(struct imsgbuf *);
static int child_status(pid_t);
static void child_begin(struct imsgbuf *);
static struct imsgbuf *child_link(struct imsgbuf *, uint32_t, enum proc_id);
static bool child_accuses(struct imsgbuf *, enum proc_id);

static struct pair
all_start(void)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_option_all(&pair);
	host_option_containers(pair.a);
	/* In this build the learner runs without a policy that needs it. */
	net_set_build(strdup(net_program("tables")));
	pair_start(&pair, PAIR_MTU);
	return pair;
}

static void
bad_descriptor(struct imsgbuf *pipe, struct known known)
{
	static const union {
		struct ctl_hello hello;
		uint8_t bytes[IMSG_DATA_MAX];
	} data = {{.version = CTL_VERSION}};

	ATF_REQUIRE(
	    imsg_compose(pipe, known.type, 0, dup(0), &data, known.len) == 0);
	imsgbuf_write(pipe);
}

static bool
bad_send(struct imsgbuf *pipe, enum bad bad, struct known known)
{
	static const uint8_t zeros[IMSG_DATA_MAX];
	struct imsg_hdr hdr = {.type = known.type, .len = sizeof(hdr)};

	switch (bad) {
	case BAD_UNKNOWN_TYPE:
		return takeover_send(pipe, IMSG_TYPE_MAX, NULL, 0);
	case BAD_EMPTY:
		return takeover_send(pipe, known.type, NULL, 0);
	case BAD_LONG:
		return takeover_send(pipe, known.type, zeros, sizeof(zeros));
	case BAD_SHORT_HEADER:
		hdr.len = sizeof(hdr) - 1;
		return takeover_write(pipe, &hdr, sizeof(hdr));
	case BAD_HUGE_HEADER:
		hdr.len = UINT32_MAX;
		return takeover_write(pipe, &hdr, sizeof(hdr));
	default:
		bad_descriptor(pipe, known);
		return true;
	}
}

static bool
replaced(struct host *host, const char *name, pid_t old)
{
	pid_t pid = host_process(host, name);

	return pid > 0 && pid != old;
}

static bool
answers(struct host *host)
{
	json_t *status = host_show(host, "status");

	json_decref(status);
	return status != NULL;
}

/*
 * Waits until the daemon answers requests, then takes over one of its
 * processes.
 */
static struct takeover
taken(struct host *host, const char *name)
{
	NET_WAIT(answers(host) && host_process(host, name) > 0);
	return takeover_begin(host_process(host, name));
}

TEST(parent_kills_invalid_sender)
{
	struct pair pair = all_start();
	pid_t parent = pair.a->pid;

	for (enum proc_id i = PROC_ENGINE; i < PROC_MAX; i++)
		for (int bad = 0; bad < BAD_MAX; bad++) {
			struct takeover it = taken(pair.a, proc_name(i));

			bad_send(it.parent, (enum bad)bad, to_parent);
			NET_WAIT(replaced(pair.a, proc_name(i), it.pid));
			takeover_end(&it);
		}
	ATF_CHECK(host_log_has(pair.a, "sent an invalid message"));
	ATF_CHECK_EQ(parent, host_process(pair.a, "parent"));
	pair_require(&pair);
	net_check(pair.net);
}

/*
 * Control characters in a log message are escaped, so that it cannot pretend to
 * be several lines.
 */
TEST(log_message_stays_one_line)
{
	static const char text[] = "xyz\nerror parent: \rforged\033[0m";
	uint8_t data[sizeof(uint32_t) + sizeof(text)];
	const uint32_t level = LOGLEVEL_ERROR;
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct takeover it;

	pair_start(&pair, PAIR_MTU);
	it = taken(pair.a, "engine");
	memcpy(data, &level, sizeof(level));
	memcpy(data + sizeof(level), text, sizeof(text));
	takeover_send(it.parent, IMSG_LOG, data, sizeof(data) - 1);
	NET_WAIT(host_log_has(pair.a, "forged"));
	ATF_CHECK(host_log_has(
	    pair.a, "engine: xyz\\nerror parent: \\rforged\\033[0m"));
	takeover_send(it.parent, IMSG_TYPE_MAX, NULL, 0);
	takeover_end(&it);
}

/*
 * The netcfg process is replaced if it sends the parent IMSG_NETCFG_ADOPTED or
 * IMSG_END without having been asked for an answer.
 */
TEST(unrequested_answer_replaces_netcfg)
{
	const struct ctl_expose address = {.addr = 0x0a200001, .len = 12};
	const struct imsg_netcfg_link nowhere = {.index = UINT32_MAX};
	const struct reason end = {0};
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct takeover it;

	pair_start(&pair, PAIR_MTU);
	it = taken(pair.a, "netcfg");
	takeover_send(it.parent, IMSG_NETCFG_NO_RA, &nowhere, sizeof(nowhere));
	takeover_send(
	    it.parent, IMSG_NETCFG_ADOPTED, &address, sizeof(address));
	NET_WAIT(replaced(pair.a, "netcfg", it.pid));
	takeover_end(&it);
	it = taken(pair.a, "netcfg");
	takeover_send(it.parent, IMSG_END, &end, sizeof(end));
	NET_WAIT(replaced(pair.a, "netcfg", it.pid));
	takeover_end(&it);
	ATF_CHECK(net_try(pair.a->ns,
		      "ip address show dev weave | "
		      "grep -q 10.32.0.1/12") != 0);
	pair_require(&pair);
}

/*
 * The engine may give the host an address only if the host is a node of
 * Kubernetes.
 */
TEST(engine_exposes_only_on_kubernetes)
{
	const struct ctl_expose address = {.addr = 0x0a200001, .len = 12};
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct takeover it;

	pair_start(&pair, PAIR_MTU);
	it = taken(pair.a, "engine");
	takeover_send(it.parent, IMSG_IPAM_HOST, &address, sizeof(address));
	NET_WAIT(replaced(pair.a, "engine", it.pid));
	takeover_end(&it);
	net_run(pair.a->ns, "! ip address show dev weave | grep 10.32.0.1/12");
}

/*
 * A message of the maximum size is refused, whatever its type, because the
 * control process is not allowed to send any message that long.
 */
TEST(huge_message_of_any_type_is_refused)
{
	static const uint8_t zeros[IMSG_DATA_MAX - 3];
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_start(&pair, PAIR_MTU);
	for (uint32_t type = 0; type <= IMSG_TYPE_MAX; type += 16) {
		struct takeover it = taken(pair.a, "control");

		takeover_send(it.parent, type, zeros, sizeof(zeros));
		NET_WAIT(replaced(pair.a, "control", it.pid));
		takeover_end(&it);
	}
	pair_require(&pair);
}

/*
 * Takes over the process. Returns false if it has no pipe to another child yet.
 */
static bool
taken_linked(struct host *host, const char *name, struct takeover *it)
{
	*it = taken(host, name);
	if (it->nothers > 0)
		return true;
	kill(it->pid, SIGCONT);
	takeover_end(it);
	return false;
}

/*
 * If a child sends an invalid message to another child, the receiver tells the
 * parent, which restarts the sender.
 */
TEST(siblings_report_protocol_error)
{
	struct pair pair = all_start();
	struct takeover it;

	for (enum proc_id i = PROC_ENGINE; i < PROC_MAX; i++) {
		const struct link *link = parent_links;

		while (link->type != 0 && link->a != i && link->b != i)
			link++;
		if (link->type == 0)
			continue;
		NET_WAIT(taken_linked(pair.a, proc_name(i), &it));
		for (size_t j = 0; j < it.nothers; j++)
			bad_send(it.others[j], BAD_UNKNOWN_TYPE, to_child);
		NET_WAIT(replaced(pair.a, proc_name(i), it.pid));
		takeover_end(&it);
	}
	pair_require(&pair);
	net_check(pair.net);
}

/*
 * A child can tell the parent that another process sent it an invalid message.
 * If the two have no pipe between them, this cannot be true, so the parent
 * restarts the child that said it.
 */
TEST(other_children_are_not_accused)
{
	static const struct {
		const char *accuser, *accused;
		enum proc_id proc;
	} cases[] = {
	    {"engine", "netcfg", PROC_NETCFG},
	    {"control", "resolver", PROC_RESOLVER},
	    {"kube", "engine", PROC_ENGINE},
	    {"netcfg", "engine", PROC_ENGINE},
	};
	struct pair pair = all_start();

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct takeover it = taken(pair.a, cases[i].accuser);
		pid_t accused = host_process(pair.a, cases[i].accused);
		struct imsg_pipe message = {cases[i].proc};

		takeover_send(
		    it.parent, IMSG_PROTOCOL_ERROR, &message, sizeof(message));
		NET_WAIT(replaced(pair.a, cases[i].accuser, it.pid));
		takeover_end(&it);
		ATF_CHECK_EQ(accused, host_process(pair.a, cases[i].accused));
	}
	pair_require(&pair);
}

static int
child_status(pid_t pid)
{
	int status = 0;

	NET_WAIT(waitpid(pid, &status, WNOHANG) == pid);
	return status;
}

/* Acts as the parent process until the child has entered its sandbox. */
static void
child_begin(struct imsgbuf *pipe)
{
	struct imsg_start start = {
	    WEAVED_UID_FALLBACK, WEAVED_UID_FALLBACK, 0, 0, .lanes = 1};
	struct imsg imsg;
	uint32_t type;

	ATF_REQUIRE(takeover_send(pipe, IMSG_START, &start, sizeof(start)));
	do {
		ATF_REQUIRE(takeover_get(pipe, &imsg));
		type = imsg.hdr.type;
		imsg_clear(&imsg);
	} while (type != IMSG_READY);
}

/* A child that gets an invalid message from the parent exits with status 1. */
TEST(child_exits_on_invalid_message)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	int status;

	/*
	 * A daemon must run first, because it creates the directory that is the
	 * children's root.
	 */
	host_start(pair.a);
	for (enum proc_id i = PROC_ENGINE; i < PROC_MAX; i++)
		for (int bad = 0; bad < BAD_MAX; bad++) {
			struct imsgbuf *pipe;
			pid_t pid = takeover_child(proc_name(i), &pipe);

			child_begin(pipe);
			bad_send(pipe, (enum bad)bad, to_child);
			status = child_status(pid);
			ATF_CHECK_MSG(
			    WIFEXITED(status) && WEXITSTATUS(status) == 1,
			    "%s, case %d: status %#x", proc_name(i), bad,
			    (unsigned)status);
			imsgbuf_free(pipe);
		}
}

/*
 * Gives the child a pipe and returns the test's end of it. The child believes
 * that the process proc is at the other end.
 */
static struct imsgbuf *
child_link(struct imsgbuf *parent, uint32_t type, enum proc_id proc)
{
	const struct imsg_pipe message = {.proc = proc};
	struct imsgbuf *pipe;
	int pair[2];

	ATF_REQUIRE(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0);
	ATF_REQUIRE((pipe = imsgbuf_new(pair[0])) != NULL);
	ATF_REQUIRE(imsg_compose(parent, type, 0, pair[1], &message,
			sizeof(message)) == 0);
	ATF_REQUIRE(imsgbuf_write(parent) == 0);
	return pipe;
}

/*
 * Waits until the child reports to the parent that another process misbehaves.
 * Returns true if that process is proc.
 */
static bool
child_accuses(struct imsgbuf *parent, enum proc_id proc)
{
	struct imsg_pipe message = {.proc = PROC_MAX};
	struct imsg imsg;

	while (message.proc == PROC_MAX && takeover_get(parent, &imsg)) {
		if (imsg.hdr.type == IMSG_PROTOCOL_ERROR)
			memcpy(&message, imsg.data, sizeof(message));
		imsg_clear(&imsg);
	}
	return message.proc == proc;
}

/*
 * The test plays both the parent and the sender. The reader must report the
 * sender. Instead, http and health exit, and the learner closes the pipe,
 * because the parent accepts no such report from these three.
 */
static void
check_link(enum proc_id reader, enum proc_id sender, uint32_t type)
{
	for (int bad = 0; bad < BAD_EMPTY; bad++) {
		struct imsgbuf *parent, *sibling;
		pid_t pid = takeover_child(proc_name(reader), &parent);
		int status;

		printf("%s reads case %d from %s\n", proc_name(reader), bad,
		    proc_name(sender));
		child_begin(parent);
		sibling = child_link(parent, type, sender);
		bad_send(sibling, (enum bad)bad, to_child);
		if (reader == PROC_HTTP || reader == PROC_LEARNER ||
		    reader == PROC_HEALTH)
			NET_WAIT(!drained(sibling));
		else
			ATF_CHECK(child_accuses(parent, sender));
		imsgbuf_free(parent);
		status = child_status(pid);
		ATF_CHECK(WIFEXITED(status) &&
		    WEXITSTATUS(status) ==
			(reader == PROC_HTTP || reader == PROC_HEALTH));
		imsgbuf_free(sibling);
	}
}

TEST(links_report_protocol_error)
{
	host_start(pair_new(NET_ENCRYPTED).a);
	for (const struct link *link = parent_links; link->type != 0; link++) {
		check_link(link->a, link->b, link->type);
		check_link(link->b, link->a, link->type);
	}
}

/*
 * Reads and drops all waiting answers. Returns false if the parent has closed
 * the pipe.
 */
static bool
drained(struct imsgbuf *pipe)
{
	struct imsg imsg;

	if (imsgbuf_read(pipe) != 1)
		return false;
	while (imsg_get(pipe, &imsg) == 1)
		imsg_clear(&imsg);
	return true;
}

/* Asks for a key exchange with an invented peer, number n. */
static void
flood_start(struct takeover *engine, struct host *host, uint32_t n)
{
	struct imsg_kx3_start start = {
	    .conn = n, .addr = IPADDR4(0x0a000000u + n)};
	uint8_t nonce[HELLO_NONCE_LEN];
	uint64_t peer_id;

	ATF_REQUIRE(peer_id_parse(host->name, &peer_id));
	randombytes_buf(nonce, sizeof(nonce));
	for (int i = 0; i < 2; i++) {
		memcpy(start.header[i], "weave\3\3", KX3_HEADER_LEN);
		start.hello_len[i] = HELLO_LEN;
	}
	hello_put(start.hello[0], HELLO_INITIATOR, peer_id + 1 + n, nonce);
	hello_put(start.hello[1], HELLO_RESPONDER, peer_id, nonce);
	crypto_core_ristretto255_random(start.share);
	ATF_REQUIRE(takeover_send(
	    engine->parent, IMSG_KX3_START, &start, sizeof(start)));
}

struct flood {
	unsigned asked, begun, refused, finished, keys;
	/* how many password guesses of version 2 the parent has checked */
	unsigned examined;
};

/* Guesses a confirmation for each key exchange that has started. */
static void
flood_answers(struct takeover *engine, struct flood *flood)
{
	struct imsg_kx3_finish finish = {.len = KX3_CONFIRM_LEN};
	struct imsg_kx3_started started;
	struct imsg_kx3_finished finished;
	struct imsg imsg;

	ATF_REQUIRE(imsgbuf_read(engine->parent) == 1);
	while (imsg_get(engine->parent, &imsg) == 1) {
		if (imsg.hdr.type == IMSG_KX3_STARTED) {
			memcpy(&started, imsg.data, sizeof(started));
			flood->begun += started.result == KX3_DONE;
			flood->refused += started.result != KX3_DONE;
			finish.conn = started.conn;
			finish.handle = started.handle;
			randombytes_buf(finish.frame + 1, KX3_TAG_LEN);
			if (started.result == KX3_DONE)
				ATF_REQUIRE(takeover_send(engine->parent,
				    IMSG_KX3_FINISH, &finish, sizeof(finish)));
		} else if (imsg.hdr.type == IMSG_KX3_FINISHED) {
			memcpy(&finished, imsg.data, sizeof(finished));
			flood->finished++;
			flood->keys += finished.result == KX3_DONE ||
			    !sodium_is_zero((const uint8_t *)&finished.keys,
				sizeof(finished.keys));
		}
		imsg_clear(&imsg);
	}
}

TEST(parent_survives_flood_of_key_requests)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct flood flood = {0};
	struct takeover engine;
	uint64_t begin, took;
	pid_t parent;

	ATF_REQUIRE(sodium_init() != -1);
	pair_start(&pair, PAIR_MTU);
	parent = pair.a->pid;
	engine = taken(pair.a, "engine");
	ATF_REQUIRE(drained(engine.parent));
	begin = net_now();
	while (net_now() - begin < FLOOD_MS) {
		for (int i = 0; i < 16; i++)
			flood_start(&engine, pair.a, flood.asked++);
		flood_answers(&engine, &flood);
	}
	while (flood.begun + flood.refused < flood.asked ||
	    flood.finished < flood.begun)
		flood_answers(&engine, &flood);
	took = net_now() - begin;
	printf("%u runs asked for in %llu ms: %u begun, %u refused, "
	       "%u guesses, %u keys\n",
	    flood.asked, (unsigned long long)took, flood.begun, flood.refused,
	    flood.finished, flood.keys);
	ATF_CHECK_EQ(0, flood.keys);
	ATF_CHECK(flood.begun > 0);
	ATF_CHECK(flood.refused > 0);
	ATF_CHECK_MSG(flood.begun <= UNFINISHED_PER_S * (took / 1000 + 2),
	    "%u runs begun", flood.begun);
	ATF_CHECK_EQ(parent, host_process(pair.a, "parent"));
	/*
	 * After a forbidden message, the parent replaces the engine that the
	 * attacker controls, and the new engine can connect again.
	 */
	takeover_send(engine.parent, IMSG_TYPE_MAX, NULL, 0);
	NET_WAIT(replaced(pair.a, "engine", engine.pid));
	takeover_end(&engine);
	pair_require(&pair);
	net_check(pair.net);
}

/*
 * Asks for a key exchange of version 2 with an invented peer, number n, and
 * claims that this host dialled it.
 */
static void
flood_start_old(struct takeover *engine, uint32_t n)
{
	const struct imsg_kx2_start start = {
	    .conn = n, .addr = IPADDR4(0x0a000000u + n), .outbound = 1};

	ATF_REQUIRE(takeover_send(
	    engine->parent, IMSG_KX2_START, &start, sizeof(start)));
}

/*
 * For each exchange that has started, sends a frame encrypted with a guessed
 * password.
 */
static void
flood_answers_old(struct takeover *engine, struct flood *flood)
{
	struct imsg_kx2_finish finish = {
	    .outbound = 1, .has_frame = 1, .frame_len = 64};
	struct imsg_kx2_finished finished;
	struct imsg_kx2_started started;
	struct imsg imsg;

	ATF_REQUIRE(imsgbuf_read(engine->parent) == 1);
	while (imsg_get(engine->parent, &imsg) == 1) {
		if (imsg.hdr.type == IMSG_KX2_STARTED) {
			memcpy(&started, imsg.data, sizeof(started));
			flood->begun += started.refusal == CAUSE_NONE;
			flood->refused += started.refusal != CAUSE_NONE;
			finish.handle = started.handle;
			crypto_scalarmult_base(finish.key, started.key);
			if (started.refusal == CAUSE_NONE)
				ATF_REQUIRE(takeover_send(engine->parent,
				    IMSG_KX2_FINISH, &finish, sizeof(finish)));
		} else if (imsg.hdr.type == IMSG_KX2_FINISHED) {
			memcpy(&finished, imsg.data, sizeof(finished));
			flood->finished++;
			flood->examined += finished.refusal == CAUSE_PASSWORD;
			flood->keys += finished.refusal == CAUSE_NONE ||
			    !sodium_is_zero(finished.key, sizeof(finished.key));
		}
		imsg_clear(&imsg);
	}
}

TEST(parent_limits_guesses_by_version_2)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = net_host(net);
	struct flood flood = {0};
	struct takeover engine;
	uint64_t begin, took;

	ATF_REQUIRE(sodium_init() != -1);
	host_option(host, "protocol", "mixed");
	host_start(host);
	engine = taken(host, "engine");
	ATF_REQUIRE(drained(engine.parent));
	begin = net_now();
	while (net_now() - begin < FLOOD_MS) {
		for (int i = 0; i < 16; i++)
			flood_start_old(&engine, flood.asked++);
		flood_answers_old(&engine, &flood);
	}
	while (flood.begun + flood.refused < flood.asked ||
	    flood.finished < flood.begun)
		flood_answers_old(&engine, &flood);
	took = net_now() - begin;
	printf("%u runs asked for in %llu ms: %u begun, %u refused, "
	       "%u guesses of %u examined, %u keys\n",
	    flood.asked, (unsigned long long)took, flood.begun, flood.refused,
	    flood.examined, flood.finished, flood.keys);
	ATF_CHECK_EQ(0, flood.keys);
	ATF_CHECK(flood.examined > 0);
	ATF_CHECK_MSG(flood.examined <= UNFINISHED_PER_S * (took / 1000 + 2),
	    "%u guesses examined", flood.examined);
	ATF_CHECK(host_log_has(host, "begin too many key exchanges"));
	takeover_end(&engine);
}

/*
 * Plays the engine and asks the parent for the session key of a version 2
 * connection to an invented peer, whose private key the engine knows. With such
 * a session key the engine could test guesses of the password offline. Returns
 * true if the parent sends the key.
 */
static bool
gets_old_key(struct takeover *engine)
{
	struct imsg_kx2_start start = {.conn = 1};
	struct imsg_kx2_finish finish = {.conn = 1};
	struct imsg_kx2_finished finished;
	struct imsg_kx2_started started;
	uint8_t secret[32];
	struct imsg imsg;
	bool got = false;

	randombytes_buf(secret, sizeof(secret));
	crypto_scalarmult_base(finish.key, secret);
	takeover_send(engine->parent, IMSG_KX2_START, &start, sizeof(start));
	for (uint32_t type = 0; type != IMSG_KX2_FINISHED;) {
		ATF_REQUIRE(takeover_get(engine->parent, &imsg));
		type = imsg.hdr.type;
		if (type == IMSG_KX2_STARTED) {
			memcpy(&started, imsg.data, sizeof(started));
			finish.handle = started.handle;
			takeover_send(engine->parent, IMSG_KX2_FINISH, &finish,
			    sizeof(finish));
		} else if (type == IMSG_KX2_FINISHED) {
			memcpy(&finished, imsg.data, sizeof(finished));
			got = finished.refusal == CAUSE_NONE ||
			    !sodium_is_zero(finished.key, sizeof(finished.key));
		}
		imsg_clear(&imsg);
	}
	return got;
}

/*
 * The parent gives the engine no key for a peer that has not yet proved that it
 * knows the password. The protocol "weave" is the only exception.
 */
TEST(engine_gets_no_key_before_proof)
{
	static const char *const protocols[] = {"hardened", "mixed", "weave"};
	struct net *net = net_new(NET_ENCRYPTED);
	struct takeover engine;
	struct host *host;
	bool got;

	ATF_REQUIRE(sodium_init() != -1);
	for (size_t i = 0; i < 3; i++) {
		host = net_host(net);
		host_option(host, "protocol", "%s", protocols[i]);
		host_start(host);
		engine = taken(host, "engine");
		got = gets_old_key(&engine);
		ATF_CHECK_EQ_MSG(i == 2, got, "protocol %s", protocols[i]);
		takeover_end(&engine);
		host_stop(host);
	}
}

TEST(log_says_why_a_child_has_ended)
{
	struct host *host = net_host(net_new(NET_PLAIN));
	struct takeover it;
	int errors;

	host_start(host);
	it = taken(host, "netcfg");
	takeover_send(it.parent, IMSG_NETCFG_MTU, "abc", 3);
	NET_WAIT(host_log_has(host,
	    "netcfg process sent an invalid message (IMSG_NETCFG_MTU, 3 bytes)"));
	NET_WAIT(host_log_has(
	    host, "netcfg process was killed by signal 9 (Killed)\n"));
	takeover_end(&it);

	it = taken(host, "resolver");
	ATF_REQUIRE((errors = process_copy_fd(it.pid, STDERR_FILENO)) != -1);
	ATF_REQUIRE(write(errors, "two\nlines", 9) == 9);
	kill(it.pid, SIGKILL);
	NET_WAIT(host_log_has(host,
	    "resolver process was killed by signal 9 (Killed): two\\nlines;"));
	takeover_end(&it);

	/* The child finds its pipe ended, so it exits. */
	it = taken(host, "control");
	shutdown(imsgbuf_fd(it.parent), SHUT_RD);
	kill(it.pid, SIGCONT);
	NET_WAIT(host_log_has(host, "control process exited with status 0"));
}
