/*
 * How a TCP connection carries messages: header, framing and encrypted bodies
 * (protocol-weave.md 1.1, 1.3).
 */
#ifndef ENGINE_CONNECTION_WIRE_H
#define ENGINE_CONNECTION_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WIRE_HEADER_LEN 7 /* "weave", lowest version, highest version */
#define WIRE_VERSION_OLD 2 /* protocol version of Weave Net */
#define WIRE_VERSION_NEW 3 /* protocol version that only weaved hosts have */
#define WIRE_KEY_LEN 32 /* bytes of a session key */
#define WIRE_NONCE_LEN 24
/* bytes that encryption adds before a body */
#define WIRE_TAG_LEN 16
/* length of the length field before each body, bytes */
#define WIRE_LENGTH_LEN 4
/* longest body on the wire, including its tag, bytes */
#define WIRE_BODY_MAX 10485760u
/*
 * maximum size of the peer's encrypted features, bytes; applies if we let the
 * peer send its features first (see listen_first)
 */
#define WIRE_FIRST_FRAME_MAX 1024

/* First byte of a message (protocol-weave.md 3). */
enum wire_message {
	WIRE_HEARTBEAT,
	/*
	 * Messages 1 to 3 control the overlay called sleeve. They are used only
	 * if the peer's features do not say which overlays it supports
	 * (protocol-weave.md 3.3).
	 */
	WIRE_ESTABLISHED,
	WIRE_FRAGMENTATION,
	WIRE_PMTU,
	WIRE_GOSSIP,
	WIRE_GOSSIP_UNICAST,
	WIRE_GOSSIP_BROADCAST,
	WIRE_OVERLAY,
	/*
	 * The messages from here to WIRE_PARENT exist only in protocol version
	 * 3 (protocol.md 4).
	 */
	WIRE_REKEY = 0x40,
	WIRE_REKEY_OK,
	WIRE_REKEY_DONE,
	WIRE_REAUTH,
	/* carries a message from our parent process to the peer's */
	WIRE_PARENT,
	/*
	 * The messages below are sent only to peers that announce that they
	 * know them (protocol-weave.md 3).
	 */
	/* asks whether the peer is alive; the peer answers at once */
	WIRE_PROBE,
	WIRE_PROBE_ANSWER, /* reports how many UDP packets have arrived */
	WIRE_COLLISION, /* another host has the receiver's name */
	WIRE_FULL, /* the sender has reached its connection-limit */
	/*
	 * incremental topology updates, if both sides have offered them in
	 * HELLO (protocol.md 10)
	 */
	WIRE_DELTA,
	/* The messages below find and use other paths (protocol.md 14). */
	WIRE_REFLEXIVE, /* the receiver's reflexive UDP address */
	WIRE_PUNCH,
	/*
	 * a sleeve datagram sent by TCP; if empty, the sender accepts such
	 * datagrams
	 */
	WIRE_DATAGRAM,
	WIRE_ADDRESSES, /* the sender's own addresses */
	WIRE_CHOICE, /* which pair of addresses carries UDP from now on */
	WIRE_RELAYS, /* peers that could relay the frames that go by TCP */
	/*
	 * empty: the side that accepted has revoked the connection's password
	 */
	WIRE_REVOKED
};

/* Writes a header that offers this range of versions. */
void wire_header_put(
    uint8_t header[WIRE_HEADER_LEN], uint8_t lowest, uint8_t highest);
/*
 * Reads the lowest and highest version that the peer supports. Returns false if
 * the header is of another protocol or the lowest version is above the highest.
 */
bool wire_header_get(
    const uint8_t header[WIRE_HEADER_LEN], uint8_t *lowest, uint8_t *highest);

/*
 * Write and read the length of a body. The length to write must be at most
 * WIRE_BODY_MAX. The one that is read comes from the peer and may be larger.
 */
void wire_length_put(size_t len, uint8_t bytes[WIRE_LENGTH_LEN]);
size_t wire_length_get(const uint8_t bytes[WIRE_LENGTH_LEN]);

/*
 * Makes the nonce of a body. outbound is true if the body's sender opened the
 * connection.
 */
void wire_nonce_put(
    bool outbound, uint64_t counter, uint8_t nonce[WIRE_NONCE_LEN]);
/*
 * Encrypts the len bytes in "text", and writes WIRE_TAG_LEN + len bytes to
 * "box". "text" may be at box + WIRE_TAG_LEN; otherwise the two must not
 * overlap. "counter" is the number of message bodies sent before this one in
 * the same direction.
 */
void wire_seal(const uint8_t key[WIRE_KEY_LEN], bool outbound, uint64_t counter,
    uint8_t *box, const uint8_t *text, size_t len);
/*
 * Decrypts the len bytes in "box", and writes len - WIRE_TAG_LEN bytes to
 * "text", which may be at box + WIRE_TAG_LEN. Returns false if "box" does not
 * contain the body that must come next under this key.
 */
bool wire_open(const uint8_t key[WIRE_KEY_LEN], bool outbound, uint64_t counter,
    uint8_t *text, const uint8_t *box, size_t len);

#endif
