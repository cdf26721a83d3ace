/*
 * Keeps one struct esp_peer for each connection. Unless the peer is trusted,
 * two keys are set up independently of each other; esp_peers.h draws the
 * messages.
 *
 *     inbound    make_offer()            chooses nonce and SPI, for netcfg
 *                esp_peers_installed()   then sends both to the peer
 *     outbound   esp_peers_message()     keeps the peer's nonce and SPI
 *                accept_theirs()         gives netcfg the key made from them
 *                esp_peers_installed()   then reports ESP_READY to the engine
 *
 * With protocol version 3, the keys derive from the session. Each
 * re-authentication repeats the steps, and the previous inbound key stays valid
 * for packets in flight. Version 2 has no session: the keys derive from
 * peer->key, and are never replaced.
 */
#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/addr.h"
#include "common/log.h"
#include "weaved/parent/exchange/esp.h"
#include "weaved/parent/exchange/esp_peers.h"

/*
 * Seconds for which a key between two hosts with weaved is valid. New keys
 * replace it every hour, so this limit matters only for keys that are left in
 * the kernel after a crash.
 */
#define KEY_LIFE 7200

struct esp_peer {
	bool used;
	bool trusted; /* packets pass in clear */
	uint32_t conn; /* the engine's number of the connection */
	uint32_t session; /* 0 with protocol version 2 */
	uint64_t peer_id;
	uint32_t local, remote;
	/* the nonce and SPI that we chose for packets from this peer to us */
	struct esp_message offer;
	/*
	 * The nonce and SPI that the peer chose for packets from us to it, kept
	 * until we can use them. The SPI is 0 if none are kept.
	 */
	struct esp_message theirs;
	uint32_t in; /* SPI of the newest key for receiving, or 0 */
	uint32_t previous_in; /* SPI of the key before that one, or 0 */
	uint32_t out; /* SPI of the key for sending, or 0 */
	uint8_t key[ESP_SESSION_KEY_LEN]; /* only with protocol version 2 */
};

struct esp_peers {
	const struct esp_peers_ops *ops;
	uint64_t peer_id;
	bool enabled; /* see esp_peers_enable() */
	struct sessions *sessions;
	struct esp_peer peers[ESP_PEERS_MAX];
};

static void accept_theirs(struct esp_peers *, struct esp_peer *);
static void begin_peer(struct esp_peers *, struct esp_peer *);

struct esp_peers *
esp_peers_new(const struct esp_peers_ops *ops, uint64_t peer_id,
    struct sessions *sessions)
{
	struct esp_peers *peers = sodium_malloc(sizeof(*peers));

	if (peers == NULL)
		return NULL;
	memset(peers, 0, sizeof(*peers));
	peers->ops = ops;
	peers->peer_id = peer_id;
	peers->sessions = sessions;
	return peers;
}

static struct esp_peer *
find_peer(struct esp_peers *peers, uint32_t conn)
{
	for (size_t i = 0; i < ESP_PEERS_MAX; i++)
		if (peers->peers[i].used && peers->peers[i].conn == conn)
			return &peers->peers[i];
	return NULL;
}

static struct imsg_esp_peer
imsg_peer_of(const struct esp_peers *peers, const struct esp_peer *peer)
{
	return (struct imsg_esp_peer){.local = peer->local,
	    .remote = peer->remote,
	    .number = (uint32_t)(peer - peers->peers)};
}

/*
 * Makes the key for one direction and gives it to netcfg. "message" has the
 * nonce and the SPI; the receiver of the packets has chosen both. Does nothing
 * if the session has ended.
 */
static void
install_key(struct esp_peers *peers, struct esp_peer *peer, bool inbound,
    const struct esp_message *message)
{
	const struct session *session =
	    sessions_find(peers->sessions, peer->session);
	struct imsg_esp_key key = {.peer = imsg_peer_of(peers, peer),
	    .inbound = inbound,
	    .spi = message->spi,
	    .old_spi = inbound ? peer->previous_in : peer->out,
	    .life = session == NULL ? 0 : KEY_LIFE};
	struct esp_key derived;

	if (peer->session != 0 && session == NULL)
		return;
	esp_derive_key(&derived,
	    session == NULL ? peer->key : session->keys.esp, message->nonce,
	    inbound ? peers->peer_id : peer->peer_id);
	memcpy(key.key, &derived, sizeof(key.key));
	peers->ops->netcfg(IMSG_ESP_KEY, &key, sizeof(key));
	sodium_memzero(&derived, sizeof(derived));
	sodium_memzero(&key, sizeof(key));
}

/*
 * Chooses nonce and SPI for packets that the peer sends. The peer learns them
 * once netcfg has installed the key, so that no packet comes too early.
 */
static void
make_offer(struct esp_peers *peers, struct esp_peer *peer)
{
	randombytes_buf(peer->offer.nonce, sizeof(peer->offer.nonce));
	do
		peer->offer.spi = randombytes_random();
	while (peer->offer.spi < ESP_SPI_MIN);
	install_key(peers, peer, true, &peer->offer);
	peer->previous_in = peer->in;
	peer->in = peer->offer.spi;
}

/* Returns true unless the request names a session that is not this peer's. */
static bool
session_is_allowed(struct esp_peers *peers, const struct imsg_esp_start *start)
{
	const struct session *session =
	    sessions_find(peers->sessions, start->session);

	if (start->trusted || start->session == 0)
		return true;
	return session != NULL && session->peer == start->peer &&
	    ipaddr_equal(session->addr, ipaddr_from_ipv4(start->remote));
}

bool
esp_peers_start(struct esp_peers *peers, const struct imsg_esp_start *start)
{
	struct esp_peer *peer = NULL;

	if (find_peer(peers, start->conn) != NULL ||
	    !session_is_allowed(peers, start))
		return false;
	/*
	 * Ignore a request to trust a peer outside trusted-subnets. The engine
	 * may have sent it before it learnt that trusted-subnets has changed.
	 */
	if (start->trusted && !peers->ops->trusts(start->remote))
		return true;
	for (size_t i = 0; i < ESP_PEERS_MAX && peer == NULL; i++)
		if (!peers->peers[i].used)
			peer = &peers->peers[i];
	if (peer == NULL)
		return true;
	peer->used = true;
	peer->trusted = start->trusted != 0;
	peer->conn = start->conn;
	peer->session = start->session;
	peer->peer_id = start->peer;
	peer->local = start->local;
	peer->remote = start->remote;
	memcpy(peer->key, start->key, sizeof(peer->key));
	if (peers->enabled)
		begin_peer(peers, peer);
	return true;
}

/*
 * If the peer is trusted, lets packets to and from it pass unencrypted.
 * Otherwise makes the key for receiving, if it is missing. If the peer has sent
 * the nonce and SPI of the key for sending, makes that key, too.
 */
static void
begin_peer(struct esp_peers *peers, struct esp_peer *peer)
{
	const struct imsg_esp_conn ready = {.conn = peer->conn};
	const struct imsg_esp_peer clear = imsg_peer_of(peers, peer);

	if (peer->trusted) {
		peers->ops->netcfg(IMSG_ESP_CLEARTEXT, &clear, sizeof(clear));
		peers->ops->engine(IMSG_ESP_READY, &ready, sizeof(ready));
		return;
	}
	if (peer->in == 0)
		make_offer(peers, peer);
	if (peer->theirs.spi != 0)
		accept_theirs(peers, peer);
}

void
esp_peers_enable(struct esp_peers *peers, bool enabled)
{
	if (enabled && !peers->enabled)
		for (size_t i = 0; i < ESP_PEERS_MAX; i++)
			if (peers->peers[i].used)
				begin_peer(peers, &peers->peers[i]);
	peers->enabled = enabled;
}

/*
 * Accepts only one message under each session key. If the engine repeated a
 * message, the kernel would count packets from 0 again under the same key,
 * which breaks AES-GCM.
 */
static void
accept_theirs(struct esp_peers *peers, struct esp_peer *peer)
{
	const struct esp_message message = peer->theirs;
	struct session *session = sessions_find(peers->sessions, peer->session);

	peer->theirs.spi = 0;
	if (session != NULL) {
		if (session->keys.esp_used)
			return;
		session->keys.esp_used = true;
	} else if (peer->out != 0) {
		/* Version 2 has no session, and one key for each connection. */
		return;
	}
	install_key(peers, peer, false, &message);
	peer->out = message.spi;
}

void
esp_peers_message(
    struct esp_peers *peers, const struct imsg_esp_message *message)
{
	struct esp_peer *peer = find_peer(peers, message->conn);
	struct esp_message parsed;

	if (peer == NULL || peer->trusted ||
	    !esp_parse_message(message->body, sizeof(message->body), &parsed))
		return;
	peer->theirs = parsed;
	if (peers->enabled)
		accept_theirs(peers, peer);
}

void
esp_peers_installed(
    struct esp_peers *peers, const struct imsg_esp_installed *installed)
{
	struct esp_peer *peer =
	    &peers->peers[installed->number & (ESP_PEERS_MAX - 1)];
	struct imsg_esp_message offer = {.conn = peer->conn};
	const struct imsg_esp_conn ready = {.conn = peer->conn};
	char text[IPV4_STRLEN];

	/*
	 * Ignore the answer if its connection has ended, even if a new
	 * connection has got the same number.
	 */
	if (!peer->used ||
	    installed->spi != (installed->inbound ? peer->in : peer->out))
		return;
	/* That SPI is taken, so undo the offer and make another. */
	if (installed->inbound && installed->error == EEXIST) {
		peer->in = peer->previous_in;
		peer->previous_in = 0;
		make_offer(peers, peer);
	} else if (installed->error != 0) {
		log_warn("cannot encrypt the fast path to %s: %s",
		    ipv4_format(peer->remote, text),
		    strerror((int)installed->error));
	} else if (installed->inbound) {
		esp_encode_message(offer.body, &peer->offer);
		peers->ops->engine(IMSG_ESP_MESSAGE, &offer, sizeof(offer));
	} else
		peers->ops->engine(IMSG_ESP_READY, &ready, sizeof(ready));
}

void
esp_peers_renew(struct esp_peers *peers, const struct session *session)
{
	for (size_t i = 0; i < ESP_PEERS_MAX && peers->enabled; i++)
		if (peers->peers[i].used && !peers->peers[i].trusted &&
		    peers->peers[i].session == session->id)
			make_offer(peers, &peers->peers[i]);
}

/*
 * Returns true if another connection has the same addresses. While a peer
 * connects again, the old connection may still exist.
 */
static bool
shares_addresses(const struct esp_peers *peers, const struct esp_peer *peer)
{
	for (size_t i = 0; i < ESP_PEERS_MAX; i++) {
		const struct esp_peer *other = &peers->peers[i];

		if (other != peer && other->used &&
		    other->local == peer->local &&
		    other->remote == peer->remote)
			return true;
	}
	return false;
}

static void
end_peer(struct esp_peers *peers, struct esp_peer *peer)
{
	const struct imsg_esp_remove remove = {
	    .peer = imsg_peer_of(peers, peer),
	    .shared = shares_addresses(peers, peer),
	    .in = {peer->in, peer->previous_in},
	    .out = peer->out};

	peers->ops->netcfg(IMSG_ESP_REMOVE, &remove, sizeof(remove));
	sodium_memzero(peer, sizeof(*peer));
}

void
esp_peers_end(struct esp_peers *peers, uint32_t conn)
{
	struct esp_peer *peer = find_peer(peers, conn);

	if (peer != NULL)
		end_peer(peers, peer);
}

void
esp_peers_clear(struct esp_peers *peers)
{
	for (size_t i = 0; i < ESP_PEERS_MAX; i++)
		if (peers->peers[i].used)
			end_peer(peers, &peers->peers[i]);
}
