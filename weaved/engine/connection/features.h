/*
 * The features map: a peer's ID and what it supports, sent at the end of the
 * handshake (protocol-weave.md 1.4).
 */
#ifndef ENGINE_CONNECTION_FEATURES_H
#define ENGINE_CONNECTION_FEATURES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/addr.h"
#include "common/ipnet.h"

/* maximum number of bytes that features_encode() writes */
#define FEATURES_MAX 1024
#define FEATURES_KEYS_MAX 64 /* maximum number of keys in a received map */
/* maximum size of the list of overlays, bytes, including the NUL */
#define FEATURES_OVERLAYS_MAX 64
/* maximum size of the software's version, bytes, including the NUL */
#define FEATURES_SOFTWARE_MAX 32
#define SHORT_ID_MAX 4095

struct features {
	uint64_t peer_id;
	uint64_t uid;
	/* the connection's UID is the XOR of both sides' conn_id */
	uint64_t conn_id;
	uint16_t short_id;
	bool has_short_id;
	/* the sender's trusted subnets contain the receiver's address */
	bool trusted;
	/*
	 * if false, the sender is in compatibility mode (protocol-weave.md
	 * 3.3)
	 */
	bool has_overlays;
	char overlays[FEATURES_OVERLAYS_MAX];
	char nickname[NICKNAME_MAX]; /* unchecked bytes, may be cut off */
	/*
	 * Version of weaved, as the peer sends it under the key "Weaved". Empty
	 * if the peer does not run weaved.
	 */
	char software[FEATURES_SOFTWARE_MAX];
	bool sealed_only; /* the peer floods no unicast frame of its pods */
	/* the peer's ipalloc-range; len is 0 if it has none or did not say */
	struct subnet range;
	struct ipnet range6; /* its IPv6 part; family is 0 if there is none */
};

/*
 * Returns false for a Weave Net router. Only weaved answers probes and pings,
 * knows WIRE_COLLISION, and passes on congestion marks.
 */
static inline bool
features_weaved(const struct features *features)
{
	return features->software[0] != '\0';
}

/*
 * Decodes and checks a features map (protocol-weave.md 1.4). A peer ID
 * of 0 is refused, and bytes after the map are ignored. On failure, returns
 * false and writes the reason to the buffer "cause", in printable form.
 */
bool features_decode(const uint8_t *data, size_t len, struct features *features,
    char *cause, size_t size);
/* Returns the number of bytes written to buf, or 0 if they do not fit. */
size_t features_encode(
    const struct features *features, uint8_t *buf, size_t size);

#endif
