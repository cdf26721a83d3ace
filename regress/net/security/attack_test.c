/*
 * Two thousand connections from two hundred addresses stall at some step of the
 * handshake. Meanwhile, a peer that was connected before must be able to
 * reconnect, a new peer must be able to connect, and memory must not grow. If
 * SOAK_SECONDS is set, no other test runs at the same time, so the peer that
 * was connected before must reconnect in less than a second.
 *
 * In another test, strangers begin thousands of key exchanges while the parent
 * does not answer the engine.
 */
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "regress/lib/test.h"
#include "weaved/ipc/hello.h"
#include "common/imsg.h"
#include "regress/lib/hosts/net.h"
#include "regress/lib/hosts/process.h"

#define CONNECTIONS 2000
#define SOURCES 200
#define SOURCE_FIRST 30 /* the first source address is 10.77.0.30 */
#define AGAIN_MS 1000 /* ms until the attacker replaces a closed connection */
#define PER_BATCH \
	20 /* maximum number of new connections per turn of the loop */
#define TRIALS 3
#define RSS_MAX 32768 /* allowed total growth of the daemon's memory, KiB */
#define OLD_INTRO (7 + 1 + 32)

enum step {
	STEP_CONNECTED, /* connected, nothing sent */
	STEP_HEADER,
	STEP_HELLO,
	STEP_SHARE, /* share sent, but the answer is never confirmed */
	STEP_OLD, /* version 2: header, flag, key and a frame were sent */
	STEPS
};

struct slot {
	uint64_t again; /* when to connect the next time */
	size_t got;
	bool sent;
};

/* What the attacking process reports. */
struct last_sent {
	uint64_t opened;
	uint64_t closed;
	uint64_t most; /* highest number of bytes received on one connection */
	/*
	 * on how many connections of version 2 the daemon sent encrypted data,
	 * with which an attacker could test passwords; the first OLD_INTRO
	 * bytes are not encrypted
	 */
	uint64_t sealed;
};

struct attack {
	struct host *from;
	enum step step;
	pid_t pid;
	struct last_sent *last_sent; /* results, in shared memory */
};

static size_t attack_frame(uint8_t *, size_t, uint8_t *);
static size_t attack_bytes(enum step, uint8_t *);
static int attack_connect(size_t);
static void attack_slot(
    const struct attack *, struct slot *, struct pollfd *, uint64_t);
static void attack_loop(const struct attack *) __attribute__((noreturn));
static struct attack attack_begin(struct host *, enum step);
static void attack_end(struct attack *);
static uint64_t rss_of(struct host *);
static uint64_t in_after(struct host *, struct host *);
static uint64_t back_after(struct host *, struct host *);
static void stall_at(enum step, const char *);
static void tcp_probe(uint32_t);

static const char victim[] = "10.77.0.1";

/*
 * Appends a frame that contains "body" or, if "body" is NULL, a random share
 * for the key exchange. Returns the new length.
 */
static size_t
attack_frame(uint8_t *out, size_t len, uint8_t *body)
{
	size_t n = body == NULL ? 32 : HELLO_LEN;

	memset(out + len, 0, 4);
	out[len + 3] = (uint8_t)n;
	if (body != NULL)
		memcpy(out + len + 4, body, n);
	else
		crypto_core_ristretto255_random(out + len + 4);
	return len + 4 + n;
}

/*
 * Writes all that the attacker sends up to this step, and returns its length.
 */
static size_t
attack_bytes(enum step step, uint8_t *out)
{
	uint8_t hello[HELLO_LEN], nonce[HELLO_NONCE_LEN];
	size_t len = 7;

	if (step == STEP_CONNECTED)
		return 0;
	if (step == STEP_OLD) {
		memcpy(out, "weave\2\2\1", 8);
		randombytes_buf(out + 8, 32 + 4 + 64);
		memcpy(out + OLD_INTRO, "\0\0\0\100", 4);
		return OLD_INTRO + 4 + 64;
	}
	memcpy(out, "weave\3\3", len);
	randombytes_buf(nonce, sizeof(nonce));
	hello_put(hello, HELLO_INITIATOR,
	    0x0b0000000001 + randombytes_uniform(1000000), nonce);
	if (step >= STEP_HELLO)
		len = attack_frame(out, len, hello);
	if (step >= STEP_SHARE)
		len = attack_frame(out, len, NULL);
	return len;
}

static int
attack_connect(size_t slot)
{
	struct sockaddr_in from = {.sin_family = AF_INET};
	struct sockaddr_in to = {
	    .sin_family = AF_INET, .sin_port = htons(NET_PORT)};
	int s = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	inet_pton(AF_INET, victim, &to.sin_addr);
	from.sin_addr.s_addr =
	    htonl(0x0a4d0000 + SOURCE_FIRST + (uint32_t)(slot % SOURCES));
	bind(s, (struct sockaddr *)&from, sizeof(from));
	connect(s, (struct sockaddr *)&to, sizeof(to));
	return s;
}

static void
attack_slot(const struct attack *attack, struct slot *slot, struct pollfd *wait,
    uint64_t now)
{
	uint8_t buf[4096];
	ssize_t n = 1;
	size_t len;

	if (!slot->sent && (wait->revents & POLLOUT)) {
		len = attack_bytes(attack->step, buf);
		if (len > 0)
			n = send(wait->fd, buf, len, MSG_NOSIGNAL);
		slot->sent = true;
		wait->events = POLLIN;
		attack->last_sent->opened++;
	} else if (wait->revents != 0) {
		n = recv(wait->fd, buf, sizeof(buf), 0);
		slot->got += n > 0 ? (size_t)n : 0;
	}
	if (n > 0)
		return;
	if (slot->got > attack->last_sent->most)
		attack->last_sent->most = slot->got;
	attack->last_sent->sealed +=
	    attack->step == STEP_OLD && slot->got > OLD_INTRO;
	attack->last_sent->closed++;
	close(wait->fd);
	wait->fd = -1;
	slot->again = now + AGAIN_MS;
}

/* Runs in a process of its own until the test kills that process. */
static void
attack_loop(const struct attack *attack)
{
	static struct slot slots[CONNECTIONS];
	static struct pollfd waits[CONNECTIONS];

	net_enter(attack->from->ns);
	for (size_t i = 0; i < CONNECTIONS; i++)
		waits[i].fd = -1;
	for (;;) {
		uint64_t now = net_now();
		int begun = 0;

		for (size_t i = 0; i < CONNECTIONS && begun < PER_BATCH; i++) {
			if (waits[i].fd != -1 || now < slots[i].again)
				continue;
			slots[i] = (struct slot){0};
			waits[i].fd = attack_connect(i);
			waits[i].events = POLLOUT;
			begun++;
		}
		poll(waits, CONNECTIONS, 10);
		for (size_t i = 0; i < CONNECTIONS; i++)
			if (waits[i].fd != -1)
				attack_slot(attack, &slots[i], &waits[i], now);
		/* leave CPU time to the daemon, which shares the machine */
		usleep(5000);
	}
}

static struct attack
attack_begin(struct host *from, enum step step)
{
	struct attack attack = {.from = from, .step = step};

	attack.last_sent = mmap(NULL, sizeof(*attack.last_sent),
	    PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	ATF_REQUIRE(attack.last_sent != MAP_FAILED);
	if ((attack.pid = net_fork()) == 0)
		attack_loop(&attack);
	NET_WAIT_LONG(120, attack.last_sent->opened >= CONNECTIONS);
	return attack;
}

static void
attack_end(struct attack *attack)
{
	kill(attack->pid, SIGKILL);
	waitpid(attack->pid, NULL, 0);
}

static uint64_t
rss_of(struct host *host)
{
	pid_t children[PROCESS_CHILDREN_MAX];
	size_t n = process_children(host->pid, children);
	uint64_t sum = process_rss(host->pid);

	for (size_t i = 0; i < n; i++)
		sum += process_rss(children[i]);
	return sum;
}

/* Tells host to connect to another one, and returns how long that took, ms. */
static uint64_t
in_after(struct host *host, struct host *with)
{
	char buf[1024], command[64];
	uint64_t begun;

	snprintf(command, sizeof(command), "connect %s", with->address);
	begun = net_now();
	ATF_REQUIRE_EQ(0, host_ctl(host, buf, sizeof(buf), command));
	NET_WAIT_LONG(120, host_connected(host, with));
	return net_now() - begun;
}

/*
 * Restarts a host, tells it to connect to another one, and returns how long the
 * connection took, ms.
 */
static uint64_t
back_after(struct host *host, struct host *with)
{
	host_stop(host);
	host_start(host);
	return in_after(host, with);
}

static void
stall_at(enum step step, const char *protocol)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a = net_host(net), *b = net_host(net), *c = net_host(net);
	struct host *fresh = net_host(net);
	uint64_t rss, most = 0, ms, first;
	struct attack attack;

	ATF_REQUIRE(sodium_init() != -1);
	host_option(a, "protocol", "%s", protocol);
	net_run(c->ns,
	    "seq %d %d | sed 's,.*,address add 10.77.0.&/24 dev u0,' | "
	    "ip -batch -",
	    SOURCE_FIRST, SOURCE_FIRST + SOURCES - 1);
	host_start(a);
	host_start(b);
	host_start(fresh);
	back_after(b, a); /* host a learns the address of host b */
	rss = rss_of(a);
	attack = attack_begin(c, step);
	for (int i = 0; i < TRIALS; i++) {
		ms = back_after(b, a);
		most = ms > most ? ms : most;
	}
	first = in_after(fresh, a);
	rss = rss_of(a) > rss ? rss_of(a) - rss : 0;
	attack_end(&attack);
	printf("step %d: back within %llu ms, a newcomer in after %llu ms, "
	       "%llu KiB more, %llu connections "
	       "of which %llu closed, at most %llu bytes got\n",
	    step, (unsigned long long)most, (unsigned long long)first,
	    (unsigned long long)rss,
	    (unsigned long long)attack.last_sent->opened,
	    (unsigned long long)attack.last_sent->closed,
	    (unsigned long long)attack.last_sent->most);
	ATF_CHECK_MSG(process_fits(rss, RSS_MAX), "memory grew by %llu KiB",
	    (unsigned long long)rss);
	ATF_CHECK_EQ(0, attack.last_sent->sealed);
	if (getenv("SOAK_SECONDS") != NULL)
		ATF_CHECK_MSG(most < 1000, "back after %llu ms",
		    (unsigned long long)most);
}

#define STALL_CASE(name, step, protocol)  \
	TEST(name)                        \
	{                                 \
		stall_at(step, protocol); \
	}
STALL_CASE(stalled_silent_callers_keep_no_peer_out, STEP_CONNECTED, "hardened")
STALL_CASE(stalled_headers_keep_no_peer_out, STEP_HEADER, "hardened")
STALL_CASE(stalled_hellos_keep_no_peer_out, STEP_HELLO, "hardened")
STALL_CASE(stalled_shares_keep_no_peer_out, STEP_SHARE, "hardened")
STALL_CASE(stalled_version_2_keeps_no_peer_out, STEP_OLD, "mixed")

/*
 * Sends a share from an address that was not used before, and waits until the
 * engine has read it.
 */
static void
tcp_probe(uint32_t number)
{
	struct sockaddr_in sin = {.sin_family = AF_INET,
	    .sin_addr.s_addr = htonl(0x7f010000 + number)};
	uint8_t bytes[256];
	size_t len = attack_bytes(STEP_SHARE, bytes);
	int s = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	ATF_REQUIRE(bind(s, (struct sockaddr *)&sin, sizeof(sin)) == 0);
	sin.sin_port = htons(NET_PORT);
	sin.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	ATF_REQUIRE(connect(s, (struct sockaddr *)&sin, sizeof(sin)) == 0);
	ATF_REQUIRE_EQ((ssize_t)len, send(s, bytes, len, MSG_NOSIGNAL));
	len = 7 + 4 + HELLO_LEN;
	ATF_REQUIRE_EQ((ssize_t)len, recv(s, bytes, len, MSG_WAITALL));
	close(s);
}

/*
 * A slow disk can stop the parent for a while. The engine must not exit because
 * too many messages to the parent wait meanwhile.
 */
TEST(engine_survives_stopped_parent)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a = net_host(net), *b = net_host(net);
	pid_t engine;

	ATF_REQUIRE(sodium_init() != -1);
	host_start(a);
	host_start(b);
	engine = host_process(a, "engine");
	ATF_REQUIRE(kill(a->pid, SIGSTOP) == 0);
	net_enter(a->ns);
	for (uint32_t i = 0; i < IMSG_QUEUE_MAX; i++)
		tcp_probe(i);
	net_leave(net);
	ATF_REQUIRE(kill(a->pid, SIGCONT) == 0);
	in_after(b, a);
	ATF_CHECK_EQ(engine, host_process(a, "engine"));
}
