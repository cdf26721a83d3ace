/* Two parents agree on ESP keys, with a fake engine and a fake netcfg each. */
#include <errno.h>
#include <string.h>

#include <sodium.h>

#include "regress/lib/test.h"
#include "weaved/parent/exchange/esp_peers.h"

#define CONN 5
#define TRUSTED 0x0a000063

/* What a host has told its netcfg and its engine. */
struct side {
	struct esp_peers *peers;
	struct sessions *sessions;
	struct session *session;
	struct imsg_esp_key keys[2]; /* last key for sending and receiving */
	unsigned nkeys[2];
	struct imsg_esp_message message; /* last message for the peer */
	unsigned messages;
	unsigned ready;
	unsigned clear;
	struct imsg_esp_remove removed;
	unsigned removals;
};

static struct side sides[2];
static struct side *current; /* the host whose functions run */

static void
to_engine(enum imsg_type type, const void *data, size_t len)
{
	if (type == IMSG_ESP_READY) {
		current->ready++;
		return;
	}
	ATF_REQUIRE_EQ(IMSG_ESP_MESSAGE, type);
	ATF_REQUIRE_EQ(sizeof(current->message), len);
	memcpy(&current->message, data, len);
	current->messages++;
}

static void
to_netcfg(enum imsg_type type, const void *data, size_t len)
{
	const struct imsg_esp_key *key = data;

	if (type == IMSG_ESP_REMOVE) {
		memcpy(&current->removed, data, sizeof(current->removed));
		current->removals++;
	} else if (type == IMSG_ESP_CLEARTEXT)
		current->clear++;
	else {
		ATF_REQUIRE_EQ(IMSG_ESP_KEY, type);
		ATF_REQUIRE_EQ(sizeof(*key), len);
		current->keys[key->inbound] = *key;
		current->nkeys[key->inbound]++;
	}
}

static bool
trusts(uint32_t addr)
{
	return addr == TRUSTED;
}

static const struct esp_peers_ops ops = {to_engine, to_netcfg, trusts};

static struct imsg_esp_start
start_of(size_t i)
{
	return (struct imsg_esp_start){.peer = 2 - i,
	    .conn = CONN,
	    .session = sides[i].session == NULL ? 0 : sides[i].session->id,
	    .local = (uint32_t)(10 + i),
	    .remote = (uint32_t)(11 - i),
	    .key = "session key of protocol 2"};
}

static void
start(size_t i, bool expected)
{
	const struct imsg_esp_start message = start_of(i);

	current = &sides[i];
	ATF_REQUIRE_EQ(expected, esp_peers_start(current->peers, &message));
}

/*
 * Simulates netcfg's answer to the request to install host i's last key for
 * this direction.
 */
static void
answer(size_t i, bool inbound, int error)
{
	const struct imsg_esp_key *key = &sides[i].keys[inbound];
	const struct imsg_esp_installed installed = {.number = key->peer.number,
	    .inbound = inbound,
	    .spi = key->spi,
	    .error = (uint32_t)error};

	current = &sides[i];
	esp_peers_installed(current->peers, &installed);
}

/* Gives the last message of host i to the other host, which installs a key. */
static void
carry(size_t i)
{
	const struct imsg_esp_message message = sides[i].message;

	current = &sides[1 - i];
	esp_peers_message(current->peers, &message);
}

static void
expect_agreed(void)
{
	for (size_t i = 0; i < 2; i++) {
		const struct imsg_esp_key *in = &sides[i].keys[1];
		const struct imsg_esp_key *out = &sides[1 - i].keys[0];

		ATF_CHECK_EQ(in->spi, out->spi);
		ATF_CHECK(memcmp(in->key, out->key, sizeof(in->key)) == 0);
	}
	ATF_CHECK(memcmp(sides[0].keys[0].key, sides[0].keys[1].key,
		      sizeof(sides[0].keys[0].key)) != 0);
}

static void
set_up(bool version3)
{
	ATF_REQUIRE(sodium_init() != -1);
	for (size_t i = 0; i < 2; i++) {
		struct side *side = &sides[i];

		memset(side, 0, sizeof(*side));
		side->sessions = sessions_new();
		side->peers = esp_peers_new(&ops, i + 1, side->sessions);
		ATF_REQUIRE(side->peers != NULL);
		esp_peers_enable(side->peers, true);
		if (!version3)
			continue;
		side->session = sessions_add(side->sessions);
		side->session->peer = 2 - i;
		side->session->addr = ipaddr_from_ipv4((uint32_t)(11 - i));
		memset(side->session->keys.esp, 0x11, SESSION_KEY_LEN);
	}
}

static void
agree(bool version3)
{
	set_up(version3);
	for (size_t i = 0; i < 2; i++) {
		start(i, true);
		ATF_CHECK_EQ_MSG(0, sides[i].messages, "too early");
		answer(i, true, 0);
		ATF_REQUIRE_EQ(1, sides[i].messages);
	}
	for (size_t i = 0; i < 2; i++)
		carry(i);
	for (size_t i = 0; i < 2; i++) {
		ATF_CHECK_EQ_MSG(0, sides[i].ready, "too early");
		answer(i, false, 0);
		ATF_CHECK_EQ(1, sides[i].ready);
	}
	expect_agreed();
}

TEST(version_2_agrees_on_keys_once)
{
	agree(false);
	carry(0);
	ATF_CHECK_EQ_MSG(1, sides[1].nkeys[0], "took a message twice");
}

TEST(version_3_refuses_replayed_message)
{
	struct imsg_esp_message old;

	agree(true);
	carry(0);
	ATF_CHECK_EQ_MSG(1, sides[1].nkeys[0], "took a message twice");

	/* A new connection does not make the old message valid again. */
	old = sides[0].message;
	current = &sides[1];
	esp_peers_end(current->peers, CONN);
	start(1, true);
	esp_peers_message(current->peers, &old);
	ATF_CHECK_EQ_MSG(1, sides[1].nkeys[0], "took a message twice");
}

/* Both sides renew their keys, as after each re-authentication. */
TEST(keys_are_renewed)
{
	uint32_t in[4], out[4];

	agree(true);
	for (unsigned n = 1; n < 4; n++) {
		in[n - 1] = sides[0].keys[1].spi;
		out[n - 1] = sides[0].keys[0].spi;
		for (size_t i = 0; i < 2; i++) {
			struct session *session = sides[i].session;

			memset(session->keys.esp, (int)n, SESSION_KEY_LEN);
			session->keys.esp_used = false;
		}
		for (size_t i = 0; i < 2; i++) {
			current = &sides[i];
			esp_peers_renew(current->peers, sides[i].session);
			answer(i, true, 0);
		}
		for (size_t i = 0; i < 2; i++) {
			carry(i);
			answer(i == 0 ? 1 : 0, false, 0);
		}
		expect_agreed();
		/*
		 * The new keys replace the previous key for sending. The
		 * previous key for receiving stays, and only the one before it
		 * is removed.
		 */
		ATF_CHECK_EQ(out[n - 1], sides[0].keys[0].old_spi);
		ATF_CHECK_EQ(n < 2 ? 0 : in[n - 2], sides[0].keys[1].old_spi);
	}
	current = &sides[0];
	esp_peers_clear(current->peers);
	ATF_CHECK_EQ(1, current->removals);
	ATF_CHECK_EQ(current->keys[1].spi, current->removed.in[0]);
	ATF_CHECK_EQ(in[2], current->removed.in[1]);
	ATF_CHECK_EQ(current->keys[0].spi, current->removed.out);
}

/*
 * If the parent chooses an SPI that another program already uses, the parent
 * must choose a different SPI.
 */
TEST(taken_spi_is_replaced)
{
	uint32_t taken;

	set_up(true);
	start(0, true);
	taken = sides[0].keys[1].spi;
	answer(0, true, EEXIST);
	ATF_CHECK_EQ(0, sides[0].messages);
	ATF_CHECK(sides[0].keys[1].spi != taken);
	ATF_CHECK_EQ(0, sides[0].keys[1].old_spi);
	answer(0, true, 0);
	ATF_CHECK_EQ(1, sides[0].messages);
	current = &sides[0];
	esp_peers_end(current->peers, CONN);
	ATF_CHECK(current->removed.in[0] != taken);
	ATF_CHECK(current->removed.in[1] != taken);
}

/* ESP does not start if the engine says something untrue about a session. */
TEST(false_session_starts_no_esp)
{
	set_up(true);
	sides[0].session->addr.bytes[15]++;
	start(0, false);
	sides[0].session->addr.bytes[15]--;
	sides[0].session->peer++;
	start(0, false);
	sides[0].session->peer--;
	start(0, true);
	start(0, false);

	/* When its session has ended, a connection gets no new keys. */
	answer(0, true, 0);
	session_end(sides[0].session);
	start(1, true);
	answer(1, true, 0);
	carry(1);
	ATF_CHECK_EQ(0, sides[0].nkeys[0]);
}

/*
 * If the engine asks to leave a connection unencrypted, this is done only if
 * the configuration trusts the peer's address.
 */
TEST(cleartext_needs_trusted_subnet)
{
	struct imsg_esp_start message;

	set_up(false);
	message = start_of(0);
	message.trusted = 1;
	current = &sides[0];
	ATF_CHECK(esp_peers_start(current->peers, &message));
	ATF_CHECK_EQ(0, current->clear + current->ready);
	message.remote = TRUSTED;
	ATF_CHECK(esp_peers_start(current->peers, &message));
	ATF_CHECK_EQ(1, current->clear);
	ATF_CHECK_EQ(1, current->ready);
	ATF_CHECK_EQ(0, current->nkeys[1]);
}

/*
 * Until netcfg is ready, ESP does not begin, and messages from peers are kept.
 */
TEST(esp_waits_for_netcfg)
{
	set_up(true);
	esp_peers_enable(sides[0].peers, false);
	for (size_t i = 0; i < 2; i++)
		start(i, true);
	answer(1, true, 0);
	carry(1);
	ATF_CHECK_EQ(0, sides[0].nkeys[0] + sides[0].nkeys[1]);
	current = &sides[0];
	esp_peers_enable(current->peers, true);
	answer(0, false, 0);
	answer(0, true, 0);
	carry(0);
	expect_agreed();

	/*
	 * When netcfg has restarted, it does not get the keys again, because
	 * the kernel still has them.
	 */
	current = &sides[0];
	esp_peers_enable(current->peers, false);
	esp_peers_enable(current->peers, true);
	ATF_CHECK_EQ(2, current->nkeys[0] + current->nkeys[1]);
}

/*
 * A peer may connect again before its old connection has ended. When the old
 * one ends, the IPsec policies must stay, because the new one needs them.
 */
TEST(policies_outlive_old_connection)
{
	struct imsg_esp_start message;

	set_up(false);
	start(0, true);
	message = start_of(0);
	message.conn++;
	ATF_REQUIRE(esp_peers_start(current->peers, &message));
	esp_peers_end(current->peers, CONN);
	ATF_CHECK_EQ(1, current->removed.shared);
	esp_peers_end(current->peers, CONN + 1);
	ATF_CHECK_EQ(0, current->removed.shared);
	ATF_CHECK_EQ(2, current->removals);
}
