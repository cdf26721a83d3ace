/*
 * How two peers agree on keys for ESP between them (protocol-weave.md
 * 8.4). For each direction, the receiver sends a nonce and its SPI, and both
 * peers derive that direction's key from the nonce.
 */
#ifndef PARENT_EXCHANGE_ESP_H
#define PARENT_EXCHANGE_ESP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ESP_SESSION_KEY_LEN 32
#define ESP_NONCE_LEN 32
#define ESP_AES_LEN 32
#define ESP_SALT_LEN 4
#define ESP_SPI_MIN 0x100 /* lower SPIs are reserved */

/* Key for rfc4106(gcm(aes)) in the kernel's form: 288 bits. */
struct esp_key {
	uint8_t aes[ESP_AES_LEN];
	uint8_t salt[ESP_SALT_LEN];
};
_Static_assert(sizeof(struct esp_key) == 36, "key material of 8.4");

/*
 * Body of fastdp's control message 1, with offsets in bytes:
 *
 *	 0                      32       36                    64
 *	+-----------------------+--------+---------------------+
 *	| nonce                 | SPI    | zeros, not looked at|
 *	+-----------------------+--------+---------------------+
 */
#define ESP_MESSAGE_LEN 64

struct esp_message {
	uint8_t nonce[ESP_NONCE_LEN];
	uint32_t spi;
};

/*
 * Derives the key of one direction. receiver is the name of the peer that
 * receives the packets which the key protects.
 */
void esp_derive_key(struct esp_key *key,
    const uint8_t session_key[ESP_SESSION_KEY_LEN],
    const uint8_t nonce[ESP_NONCE_LEN], uint64_t receiver);
void esp_encode_message(
    uint8_t body[ESP_MESSAGE_LEN], const struct esp_message *message);
/*
 * Returns false if len is not ESP_MESSAGE_LEN, or the SPI is below ESP_SPI_MIN.
 */
bool esp_parse_message(
    const uint8_t *body, size_t len, struct esp_message *message);

#endif
