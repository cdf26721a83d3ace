/*
 * The parent's part of ESP on the fast path (protocol-weave.md 8.4). For
 * each connection, each peer chooses nonce and SPI of the packets that it
 * receives. netcfg gets the keys, and the engine only relays the messages
 * between the peers.
 *
 *	 engine                 parent                     netcfg
 *	    |  ESP_START  ------->|  ESP_KEY, inbound  ------>|
 *	    |<------- ESP_MESSAGE |<---------- ESP_INSTALLED  |
 *	    |  ESP_MESSAGE ------>|  ESP_KEY, outbound ------>|
 *	    |<--------- ESP_READY |<---------- ESP_INSTALLED  |
 */
#ifndef PARENT_EXCHANGE_ESP_PEERS_H
#define PARENT_EXCHANGE_ESP_PEERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/parent/exchange/session.h"
#include "weaved/weaved.h"

struct esp_peers;

struct esp_peers_ops {
	/* Send a message to the engine, or to netcfg. */
	void (*engine)(enum imsg_type type, const void *data, size_t len);
	void (*netcfg)(enum imsg_type type, const void *data, size_t len);
	/* Returns true if an address is in a trusted subnet. */
	bool (*trusts)(uint32_t addr);
};

/* "name" is our own peer name. Returns NULL if there is no memory. */
struct esp_peers *esp_peers_new(const struct esp_peers_ops *ops,
    uint64_t peer_id, struct sessions *sessions);

/*
 * Sets whether netcfg can install keys. While it cannot, ESP does not begin on
 * new connections, and messages from peers wait until it can.
 */
void esp_peers_enable(struct esp_peers *peers, bool enabled);

/*
 * Handles IMSG_ESP_START. Returns false if an honest engine would not send this
 * message.
 */
bool esp_peers_start(
    struct esp_peers *peers, const struct imsg_esp_start *start);
/* Handles IMSG_ESP_MESSAGE, which has a message that a peer sent us. */
void esp_peers_message(
    struct esp_peers *peers, const struct imsg_esp_message *message);
void esp_peers_end(struct esp_peers *peers, uint32_t conn);
/* Handles netcfg's answer to our request to install a key. */
void esp_peers_installed(
    struct esp_peers *peers, const struct imsg_esp_installed *installed);

/*
 * Call this when the session has new keys. Replaces the key for the packets
 * that we receive.
 */
void esp_peers_renew(struct esp_peers *peers, const struct session *session);
/* Call this when the engine has ended. Ends ESP on all connections. */
void esp_peers_clear(struct esp_peers *peers);

#endif
