/*
 * A peer for tests that speaks protocol version 3, written from the
 * specification (protocol.md 3 to 6). It dials a daemon and keeps every
 * secret that the two share, so that a test can search the daemon's memory for
 * them. It offers AEGIS-256 for packets, but sends no packets.
 */
#ifndef LIB_CLIENTS_MEMBER_H
#define LIB_CLIENTS_MEMBER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "regress/lib/hosts/net.h"
#include "weaved/engine/connection/record.h"
#include "weaved/engine/connection/rekey.h"

#define MEMBER_KEY 32

struct member {
	int fd;
	uint64_t peer_id;
	const char *software; /* the version of weaved to announce, or NULL */
	/* scalar and share of this peer in the key exchange */
	uint8_t scalar[MEMBER_KEY];
	uint8_t share[MEMBER_KEY];
	/* In each array, [0] was sent by this peer and [1] by the daemon. */
	uint8_t header[2][7];
	uint8_t hello[2][512];
	size_t hello_len[2];
	uint8_t sid[MEMBER_KEY];
	uint8_t th[64];
	/* Secrets that only the parent process may know: */
	uint8_t prs[MEMBER_KEY];
	uint8_t generator[MEMBER_KEY];
	uint8_t isk[64];
	uint8_t prk[MEMBER_KEY];
	/* Secrets that the engine holds during the current epoch: */
	struct rekey_keys keys;
	uint8_t chain[MEMBER_KEY];
	struct record record;
	struct rekey rekey;
};

/*
 * Connects from the network of one host, which runs no daemon, to the daemon of
 * the other host. Returns when the daemon's features have arrived; the test
 * fails if they do not.
 */
void member_join(struct member *member, struct host *from,
    const struct host *to, const char *password);
/*
 * The steps of member_join(), for many peers at once. First set member->name.
 * Then either call member_stretch(), which derives member->prs from the
 * password, or copy member->prs from a peer with the same password.
 * member_begin() sends this peer's share; "source" is the local address, or
 * empty for any. Call member_end() when member->fd is readable. member_begin()
 * and member_end() return false if the daemon refused the peer. member_end()
 * then sets *reason to the daemon's code, or to 0 if the daemon gave none.
 */
void member_stretch(struct member *member, const char *password);
bool member_begin(struct member *member, struct host *from,
    const struct host *to, const char *source);
bool member_end(struct member *member, uint8_t *reason);
/*
 * Starts the next epoch. Afterwards member->keys and member->chain are those of
 * the new epoch.
 */
void member_rekey(struct member *member);
/*
 * Derives one of the handshake's keys. "label" says which one, such as "esp" or
 * "parent i".
 */
void member_key(
    const struct member *member, const char *label, uint8_t key[MEMBER_KEY]);
void member_leave(struct member *member);

#endif
