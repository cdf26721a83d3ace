/*
 * A stranger without the password talks to a real daemon hundreds of times,
 * both as the dialling and as the accepting side. In version 2 the daemon sends
 * it a header, a flag and a key, but nothing encrypted. In version 3 a stranger
 * that dials can check one guess at the password against the daemon's answer. A
 * stranger that is dialled gets a refusal instead of a confirmation. A stranger
 * that sends the daemon's own messages back is refused with a specific error.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "regress/lib/test.h"
#include "weaved/ipc/hello.h"
#include "weaved/ipc/kx3.h"
#include "regress/lib/hosts/net.h"
#include "regress/lib/traffic/traffic.h"
#include "weaved/engine/connection/wire.h"

#define TRIES 200
#define SOURCES 200
#define FIRST 30 /* the first source address is 10.77.0.30 */
#define FRAME(len) (WIRE_LENGTH_LEN + (len))
#define OLD_INTRO (WIRE_HEADER_LEN + 1 + 32) /* header, flag and key */
#define NEW_INTRO (WIRE_HEADER_LEN + FRAME(HELLO_LEN + HELLO_KEY_LEN))
#define REJECT_LEN 2
#define WAIT_MS 15000 /* longer than the daemon's limit for a handshake */

/* One connection, and what the daemon has sent on it. */
struct talk {
	int s;
	uint8_t got[4096];
	size_t len;
	/*
	 * number of replies sent, or, if serve_mirror() is used, number of
	 * bytes sent back
	 */
	size_t answered;
};

struct stage {
	struct net *net;
	struct host *daemon, *unknown_src;
};

/*
 * Writes the reply to what has arrived so far and returns the reply's length,
 * or 0 if it is too early for a reply.
 */
typedef size_t (*reply_fn)(struct talk *talk, uint8_t *out);

static struct talk talks[TRIES];

static struct stage
stage_new(const char *protocol)
{
	struct stage stage = {.net = net_new(NET_ENCRYPTED)};

	ATF_REQUIRE(sodium_init() != -1);
	stage.daemon = net_host(stage.net);
	stage.unknown_src = net_host(stage.net);
	host_option(stage.daemon, "protocol", "%s", protocol);
	for (int i = 0; i < SOURCES; i++)
		net_run(stage.unknown_src->ns,
		    "ip address add 10.77.0.%d/24 dev u0", FIRST + i);
	return stage;
}

static size_t
put_frame(uint8_t *out, const void *body, size_t len)
{
	wire_length_put(len, out);
	memcpy(out + WIRE_LENGTH_LEN, body, len);
	return FRAME(len);
}

static void
say(struct talk *talk, reply_fn reply)
{
	uint8_t out[1024];
	size_t len = reply(talk, out);

	if (len > 0)
		send(talk->s, out, len, MSG_NOSIGNAL);
}

/* Reads and replies until the daemon closes the connection. */
static void
converse(struct talk *talk, reply_fn reply)
{
	uint64_t end = net_now() + WAIT_MS;
	struct pollfd wait = {.fd = talk->s, .events = POLLIN};
	ssize_t n;

	do {
		say(talk, reply);
		if (poll(&wait, 1, 100) == 0)
			continue;
		n = recv(talk->s, talk->got + talk->len,
		    sizeof(talk->got) - talk->len, 0);
		if (n <= 0)
			break;
		talk->len += (size_t)n;
	} while (net_now() < end && talk->len < sizeof(talk->got));
	close(talk->s);
}

static int
dial(struct stage *stage, int try)
{
	struct sockaddr_in from = {.sin_family = AF_INET};
	struct sockaddr_in to = {
	    .sin_family = AF_INET, .sin_port = htons(NET_PORT)};
	int s;

	s = traffic_socket(
	    stage->net, stage->unknown_src->ns, AF_INET, SOCK_STREAM, 0);
	from.sin_addr.s_addr =
	    htonl(0x0a4d0000 + FIRST + (uint32_t)(try % SOURCES));
	ATF_REQUIRE_EQ(1, inet_aton(stage->daemon->address, &to.sin_addr));
	ATF_REQUIRE_EQ(0, bind(s, (struct sockaddr *)&from, sizeof(from)));
	ATF_REQUIRE_EQ(0, connect(s, (struct sockaddr *)&to, sizeof(to)));
	return s;
}

/*
 * Sends a whole version 2 handshake at once, with random bytes in place of an
 * encrypted frame. After that, the stranger only listens.
 */
static size_t
reply_old(struct talk *talk, uint8_t *out)
{
	if (talk->answered > 0)
		return 0;
	talk->answered = 1;
	memcpy(out, "weave\2\2\1", 8);
	randombytes_buf(out + 8, 32 + FRAME(64));
	wire_length_put(64, out + OLD_INTRO);
	return OLD_INTRO + FRAME(64);
}

/*
 * Replies as a stranger that dials without knowing the password: sends a random
 * share, and later a wrong confirmation.
 */
static size_t
reply_new(struct talk *talk, uint8_t *out)
{
	uint8_t hello[HELLO_LEN], nonce[HELLO_NONCE_LEN], share[KX3_SHARE_LEN];
	uint8_t confirm[KX3_CONFIRM_LEN] = {0};
	size_t n;

	if (talk->answered == 0) {
		talk->answered = 1;
		memcpy(out, "weave\3\3", WIRE_HEADER_LEN);
		randombytes_buf(nonce, sizeof(nonce));
		hello_put(hello, HELLO_INITIATOR,
		    0x0b0000000001 + randombytes_uniform(1000000), nonce);
		n = WIRE_HEADER_LEN;
		n += put_frame(out + n, hello, sizeof(hello));
		crypto_core_ristretto255_random(share);
		return n + put_frame(out + n, share, sizeof(share));
	}
	if (talk->answered == 1 && talk->len > NEW_INTRO + FRAME(REJECT_LEN)) {
		talk->answered = 2;
		randombytes_buf(confirm + 1, sizeof(confirm) - 1);
		return put_frame(out, confirm, sizeof(confirm));
	}
	return 0;
}

static void
dial_all(struct stage *stage, reply_fn reply, size_t most)
{
	size_t longest = 0;

	memset(talks, 0, sizeof(talks));
	for (int i = 0; i < TRIES; i++) {
		talks[i].s = dial(stage, i);
		say(&talks[i], reply);
		if (reply != reply_old)
			converse(&talks[i], reply);
	}
	/*
	 * In mixed mode the daemon stays silent until the handshake times out.
	 * So open all connections first, then wait for all of them at once.
	 */
	for (int i = 0; i < TRIES && reply == reply_old; i++)
		converse(&talks[i], reply);
	for (int i = 0; i < TRIES; i++)
		if (talks[i].len > longest)
			longest = talks[i].len;
	printf("%d tries, at most %zu bytes\n", TRIES, longest);
	ATF_CHECK_MSG(longest <= most, "%zu bytes", longest);
}

TEST(version_2_caller_gets_only_intro)
{
	struct stage stage = stage_new("mixed");

	host_start(stage.daemon);
	dial_all(&stage, reply_old, OLD_INTRO);
	ATF_CHECK_EQ(0, host_connections(stage.daemon, "established", NULL));
	ATF_CHECK(host_counter(stage.daemon, "mesh.handshake.failed") >= TRIES);
}

TEST(version_3_caller_gets_only_refusal)
{
	struct stage stage = stage_new("hardened");

	host_start(stage.daemon);
	/*
	 * The daemon has one password, so its answer has one share and one tag.
	 * After that it sends only the reason for its refusal.
	 */
	dial_all(&stage, reply_new,
	    NEW_INTRO + FRAME(1 + KX3_SHARE_LEN + KX3_TAG_LEN) +
		FRAME(REJECT_LEN));
	ATF_CHECK_EQ(0, host_connections(stage.daemon, "established", NULL));
	NET_WAIT(host_counter(stage.daemon, "mesh.handshake.failed.password") >
	    TRIES / 2);
	ATF_CHECK(host_has_cause(stage.daemon, CAUSE_PASSWORD));
}

/* Replies as a dialled peer. */
static size_t
serve_new(struct talk *talk, uint8_t *out)
{
	uint8_t hello[HELLO_LEN], nonce[HELLO_NONCE_LEN];
	uint8_t answer[1 + KX3_SHARE_LEN + KX3_TAG_LEN] = {1};
	size_t n = WIRE_HEADER_LEN;

	if (talk->answered == 0 && talk->len >= WIRE_HEADER_LEN) {
		talk->answered = 1;
		memcpy(out, "weave\3\3", n);
		randombytes_buf(nonce, sizeof(nonce));
		hello_put(hello, HELLO_RESPONDER,
		    0x0b0000000001 + randombytes_uniform(1000000), nonce);
		return n + put_frame(out + n, hello, sizeof(hello));
	}
	if (talk->answered == 1 &&
	    talk->len >= NEW_INTRO + FRAME(KX3_SHARE_LEN)) {
		talk->answered = 2;
		crypto_core_ristretto255_random(answer + 1);
		randombytes_buf(answer + 1 + KX3_SHARE_LEN, KX3_TAG_LEN);
		return put_frame(out, answer, sizeof(answer));
	}
	return 0;
}

/* Sends back everything that arrives. */
static size_t
serve_mirror(struct talk *talk, uint8_t *out)
{
	size_t n = talk->len - talk->answered;

	if (n > 1024)
		n = 1024;
	memcpy(out, talk->got + talk->answered, n);
	talk->answered += n;
	return n;
}

/*
 * Sends back everything that arrives, but changes the role in HELLO to that of
 * a responder, which the daemon expects from a peer that it has dialled.
 */
static size_t
serve_swapped(struct talk *talk, uint8_t *out)
{
	size_t role = WIRE_HEADER_LEN + WIRE_LENGTH_LEN + 2;
	size_t from = talk->answered, n;

	if (talk->len < NEW_INTRO && talk->len > WIRE_HEADER_LEN)
		return 0;
	n = serve_mirror(talk, out);
	if (from <= role && role < from + n)
		out[role - from] = HELLO_RESPONDER;
	return n;
}

/*
 * Makes the daemon dial the stranger at several different addresses; "tries" is
 * their number. On each connection the daemon may send at most "most" bytes.
 */
static void
serve_all(struct stage *stage, int tries, reply_fn reply, size_t most)
{
	struct sockaddr_in any = {
	    .sin_family = AF_INET, .sin_port = htons(NET_PORT)};
	struct pollfd wait = {.events = POLLIN};
	char command[64], buf[1024];
	size_t longest = 0;

	memset(talks, 0, sizeof(talks));
	wait.fd = traffic_socket(
	    stage->net, stage->unknown_src->ns, AF_INET, SOCK_STREAM, 0);
	ATF_REQUIRE_EQ(0, bind(wait.fd, (struct sockaddr *)&any, sizeof(any)));
	ATF_REQUIRE_EQ(0, listen(wait.fd, 128));
	host_start(stage->daemon);
	for (int i = 0; i < tries; i++) {
		snprintf(
		    command, sizeof(command), "connect 10.77.0.%d", FIRST + i);
		ATF_REQUIRE_EQ(
		    0, host_ctl(stage->daemon, buf, sizeof(buf), command));
		NET_WAIT(poll(&wait, 1, 100) == 1);
		talks[i].s = accept4(wait.fd, NULL, NULL, SOCK_CLOEXEC);
		ATF_REQUIRE(talks[i].s != -1);
		say(&talks[i], reply);
		if (reply != reply_old)
			converse(&talks[i], reply);
		snprintf(
		    command, sizeof(command), "forget 10.77.0.%d", FIRST + i);
		host_ctl(stage->daemon, buf, sizeof(buf), command);
	}
	for (int i = 0; i < tries && reply == reply_old; i++)
		converse(&talks[i], reply);
	for (int i = 0; i < tries; i++)
		if (talks[i].len > longest)
			longest = talks[i].len;
	printf("%d tries, at most %zu bytes\n", tries, longest);
	ATF_CHECK_MSG(longest <= most, "%zu bytes", longest);
	ATF_CHECK_EQ(0, host_connections(stage->daemon, "established", NULL));
	close(wait.fd);
}

TEST(version_2_listener_gets_only_intro)
{
	struct stage stage = stage_new("mixed");

	serve_all(&stage, TRIES, reply_old, OLD_INTRO);
}

TEST(version_3_listener_gets_only_refusal)
{
	struct stage stage = stage_new("hardened");

	/*
	 * The daemon finds the stranger's tag wrong and sends only a refusal,
	 * neither a confirmation nor its features.
	 */
	serve_all(&stage, TRIES, serve_new,
	    NEW_INTRO + FRAME(KX3_SHARE_LEN) + FRAME(REJECT_LEN));
	NET_WAIT(host_counter(stage.daemon, "mesh.handshake.failed.password") >
	    TRIES / 2);
	ATF_CHECK(host_has_cause(stage.daemon, CAUSE_PASSWORD));
}

TEST(reflected_handshake_is_refused)
{
	struct stage stage = stage_new("hardened");

	serve_all(&stage, 20, serve_mirror, NEW_INTRO);
	ATF_CHECK(host_has_cause(stage.daemon, CAUSE_BAD_HANDSHAKE));
	ATF_CHECK(
	    host_counter(stage.daemon, "mesh.handshake.failed.other") >= 20);
}

TEST(reflected_hello_with_swapped_role_is_refused)
{
	struct stage stage = stage_new("hardened");

	serve_all(&stage, 20, serve_swapped, NEW_INTRO + FRAME(REJECT_LEN));
	ATF_CHECK(host_has_cause(stage.daemon, CAUSE_OURSELF));
	ATF_CHECK(
	    host_counter(stage.daemon, "mesh.handshake.failed.name") >= 20);
}
