/*
 * One sleeve connection: its state, its packets and its path MTU
 * (protocol-weave.md 7.2 to 7.8).
 *
 * Frames are collected until sleeve_flush(), separately for packets with DF and
 * without. After calling any function that takes the current time, the caller
 * must flush and call sleeve_tick() again.
 */
#ifndef ENGINE_SLEEVE_SLEEVE_H
#define ENGINE_SLEEVE_SLEEVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/addr.h"
#include "common/cause.h"
#include "weaved/engine/frame/counters.h"
#include "weaved/engine/frame/frame.h"
#include "weaved/engine/frame/packet.h"
#include "weaved/engine/sleeve/rtt_estimate.h"
#include "weaved/engine/sleeve/pmtu.h"
#include "weaved/engine/sleeve/sleeve_cipher.h"

/*
 * Tags of control messages (protocol-weave.md 3.2). The first two of these
 * messages have no body.
 */
#define SLEEVE_ESTABLISHED 1 /* the peer's heartbeat arrived */
#define SLEEVE_FRAGMENTED 2 /* all fragments of a test packet arrived */
#define SLEEVE_MTU_VERIFIED 3 /* body: the MTU tested, u16 */
#define SLEEVE_POD_MTU 4 /* body: the MTU of the sender's new pods, u16 */

/*
 * Work that is not urgent is done up to this many ms early if something else is
 * due.
 */
#define SLEEVE_SLACK 1000

struct sleeve;

struct sleeve_conf {
	uint64_t ours;
	uint64_t peer;
	uint64_t uid; /* UID of the connection */
	bool outbound;
	/* Unencrypted packets are neither sent nor accepted. */
	bool has_key;
	/* Accept packets only from addresses that ops->trusts() accepts. */
	bool trusted;
	/* The peer may have only addresses that ops->may_answer() allows. */
	bool shortcut;
	unsigned ports; /* lanes 1 to this one have ports of their own */
	const uint32_t *pod_mtu; /* MTU of new pods, which may change */
	/* the peer passes on congestion marks, and knows SLEEVE_POD_MTU */
	bool extended;
	bool pings; /* the peer answers pings (sleeve_ping.c) */
	uint8_t version; /* 3 for protocol version 3, otherwise 2 */
	bool aegis; /* keys are for AEGIS-256, not for XSalsa20 */
	/*
	 * frames in both directions may have partial checksums (csum_partial.h)
	 */
	bool partial;
	uint8_t key[CIPHER_KEY_LEN]; /* key for version 2 */
	/*
	 * For version 3: the key of the side that dialled, then the
	 * other side's.
	 */
	uint8_t keys[2][CIPHER_KEY_LEN];
	struct ipaddr local; /* source address of the packets that we send */
	/* Address of the peer, 0 if it must be learnt from a heartbeat. */
	struct endpoint remote;
	bool chosen; /* sleeve_use_path() has set both addresses */
};

/* The result of sending the datagrams in one struct packet. */
struct sleeve_result {
	unsigned failed;
	size_t lost; /* bytes in the failed datagrams */
	int error; /* errno of the last datagram that failed */
	/* If "error" is EMSGSIZE: path MTU from the kernel, 0 if unknown. */
	uint32_t path_mtu;
};

struct sleeve_ops {
	/*
	 * Sends the packet from packet->local to packet->to. Returns the packet
	 * to the pool even if sending fails. *result is zero before the call.
	 */
	void (*send)(void *arg, bool df, struct packet *packet,
	    struct sleeve_result *result, uint64_t now);
	/*
	 * Is offered each packet with frames before it is encrypted and given
	 * to send(). Returns true if it takes the packet and a copy of
	 * *sealing, which is NULL without a key. The owner must then call
	 * sleeve_cipher_seal(), send the packet, and call sleeve_sent(). May be
	 * NULL.
	 */
	bool (*defer)(void *arg, bool df, struct packet *packet,
	    const struct sleeve_sealing *sealing, uint64_t now);
	/*
	 * Like send(), for packets with frames while sleeve_set_fallback() is
	 * on.
	 */
	void (*send_fallback)(void *arg, struct packet *packet, uint64_t now);
	void (*control)(void *arg, uint8_t tag, const uint8_t *body, size_t len,
	    uint64_t now);
	void (*established)(void *arg, uint64_t now);
	/*
	 * Reports that packets no longer pass, with the cause, or that they
	 * pass again, with CAUSE_NONE.
	 */
	void (*suspect)(void *arg, enum cause cause, uint64_t now);
	/*
	 * Asks the peer over TCP to show that it is alive. Returns true if the
	 * peer has not answered earlier questions for a while. Sets *reached to
	 * what sleeve_received() returned at the peer when it last answered, or
	 * to 0 if the peer does not tell.
	 */
	bool (*silent)(void *arg, uint64_t *reached, uint64_t now);
	/*
	 * Reports that the connection has failed, because no packet came from
	 * the peer for too long. Called at most once. The sleeve sends nothing
	 * afterwards.
	 */
	void (*failed)(void *arg, enum cause cause, uint64_t now);
	/*
	 * Handles a received frame, except for the overlay's own special frames
	 * (protocol-weave.md 7.3). The names in frame->first and
	 * frame->last are unchecked.
	 */
	void (*frame)(void *arg, struct frame *frame, uint64_t now);
	/* Returns the time in microseconds. Needed only for conf.pings. */
	uint64_t (*clock)(void *arg, uint64_t now);
	bool (*trusts)(void *arg, struct ipaddr addr);
	bool (*may_answer)(void *arg, struct endpoint from);
	/* Reports a check (sleeve_punch()) that came to our address "to". */
	void (*checked)(void *arg, struct ipaddr to, struct endpoint from,
	    uint8_t number, uint64_t now);
	/*
	 * "frame" contains an ICMP error about another frame, which was too
	 * big. Delivers the error to the sender of that other frame
	 * (protocol-weave.md 7.7).
	 */
	void (*answer)(void *arg, struct frame *frame, uint64_t now);
};

struct sleeve_stats {
	uint64_t packets_sent;
	uint64_t packets_received;
	uint64_t bytes_sent; /* UDP payload sent, bytes */
	uint64_t bytes_received;
	uint64_t drops;
	uint64_t drop[OVERLAY_DROP_MAX]; /* drops, by reason */
	uint64_t replays;
	uint64_t bad_packets;
	/* checks, and valid packets that came by a fallback */
	uint64_t fallback;
};

/*
 * Copies conf. The caller remains the owner of *pool and counters. It may
 * change *pool whenever the sleeve is flushed. Returns NULL if out of memory.
 */
struct sleeve *sleeve_new(const struct sleeve_conf *conf,
    const struct sleeve_ops *ops, void *arg, struct packet_pool *const *pool,
    struct overlay_counters *counters);
/* Wipes the keys. sleeve may be NULL. */
void sleeve_free(struct sleeve *sleeve);

void sleeve_confirm(struct sleeve *sleeve, uint64_t now);
/* Handles a control message from the peer. The tag and body may be invalid. */
void sleeve_control(struct sleeve *sleeve, uint8_t tag, const uint8_t *body,
    size_t len, uint64_t now);
/*
 * Handles at most PACKET_DATAGRAMS received datagrams, from which
 * sleeve_datagram_pull_name() has removed the sender's name. If there is a key,
 * call sleeve_choose_keys() and sleeve_cipher_open() first. ops->frame() gets
 * pointers into the datagrams.
 */
void sleeve_receive(struct sleeve *sleeve, struct sleeve_datagram *datagrams,
    size_t count, struct sleeve_opening *opening, uint64_t now);
void sleeve_choose_keys(struct sleeve *sleeve,
    const struct sleeve_datagram *datagrams, size_t count,
    struct sleeve_opening *opening);
/* Queues a copy of a decoded frame or super-frame for the peer. */
void sleeve_send(
    struct sleeve *sleeve, const struct frame *frame, uint64_t now);
void sleeve_flush(struct sleeve *sleeve, uint64_t now);
/* Takes the result of sending a packet of count datagrams and len bytes. */
void sleeve_sent(struct sleeve *sleeve, bool df, unsigned count, size_t len,
    const struct sleeve_result *result, uint64_t now);
/* Handles the path MTU that an ICMP error reported for the remote address. */
void sleeve_path_mtu(struct sleeve *sleeve, uint32_t path_mtu, uint64_t now);
/* Does what is due. Returns when to call again, or UINT64_MAX for never. */
uint64_t sleeve_tick(struct sleeve *sleeve, uint64_t now);

/*
 * Change keys (protocol.md 6). sleeve_rekey() accepts packets under new
 * keys. sleeve_switch() also uses them for sending and sends a heartbeat.
 * sleeve_hold() stops sending until sleeve_switch() is called. If the
 * connection is not encrypted, these calls do nothing.
 */
void sleeve_rekey(
    struct sleeve *sleeve, const uint8_t keys[2][CIPHER_KEY_LEN], uint64_t now);
void sleeve_switch(struct sleeve *sleeve, uint64_t now);
void sleeve_hold(struct sleeve *sleeve);
/* Returns false while the peer still sends packets with the previous keys. */
bool sleeve_rekey_settled(const struct sleeve *sleeve);

/*
 * Gives packets with frames to ops->send_fallback() from now on, and limits the
 * frames to this MTU. If mtu is 0, sends them by UDP again. Heartbeats and
 * tests always go by UDP.
 */
void sleeve_set_fallback(struct sleeve *sleeve, uint32_t mtu, uint64_t now);
/*
 * Measures the path of ops->send_fallback() by one ping, if the peer answers
 * pings.
 */
void sleeve_ping_fallback(struct sleeve *sleeve, uint64_t now);
/* Forgets what those pings have measured, because the path has changed. */
void sleeve_forget_fallback(struct sleeve *sleeve);
/* Decrypts in place and handles a datagram that came by a relay or by TCP. */
void sleeve_receive_fallback(
    struct sleeve *sleeve, struct sleeve_datagram *datagram, uint64_t now);
/* Defers ops->failed(), because frames use a fallback instead of UDP. */
void sleeve_keep(struct sleeve *sleeve, uint64_t now);
/* Sends a check with this number. */
void sleeve_punch(struct sleeve *sleeve, struct ipaddr local,
    struct endpoint to, uint8_t ttl, uint8_t number, uint64_t now);
/* Uses this pair of addresses, on which checks have passed both ways. */
void sleeve_use_path(struct sleeve *sleeve, struct ipaddr local,
    struct endpoint remote, uint64_t now);
/* Forgets the peer's address, and sends no more UDP. */
void sleeve_forget_path(struct sleeve *sleeve, uint64_t now);

/* Returns true while UDP packets pass in both directions. */
bool sleeve_works(const struct sleeve *sleeve);
/* Returns true if packets from this lane's own port reach the peer. */
bool sleeve_port_works(const struct sleeve *sleeve, unsigned lane);
/*
 * The same for a lane that has frames to send. Also keeps the tests of its port
 * running.
 */
bool sleeve_port_use(struct sleeve *sleeve, unsigned lane);
/* Returns what ops->suspect() has reported last. */
enum cause sleeve_suspicion(const struct sleeve *sleeve);
/* Returns true once the peer has received a packet of this connection. */
bool sleeve_established(const struct sleeve *sleeve);
/*
 * Tests now whether packets pass. Afterwards, sleeve_tested() returns false
 * while the tests run, and true when their results are known or the connection
 * is not established.
 */
void sleeve_test(struct sleeve *sleeve, uint64_t now);
bool sleeve_tested(const struct sleeve *sleeve);
/* Like sleeve_test(), but leaves out the large packets if it can. */
void sleeve_quick_test(struct sleeve *sleeve, uint64_t now);
/* Returns false if the peer answers no pings, so that nothing is measured. */
bool sleeve_estimates(
    const struct sleeve *sleeve, struct estimates *estimates, uint64_t now);
/*
 * Returns the peer's IP address and UDP port. The address is 0 while it is
 * unknown.
 */
struct endpoint sleeve_remote(const struct sleeve *sleeve);
/* Returns the cipher's name, as users see it. */
const char *sleeve_cipher_name(const struct sleeve *sleeve);
/* Returns the MTU for frames, or PMTU_UNLIMITED if it is not known yet. */
uint32_t sleeve_mtu(const struct sleeve *sleeve);
/* Returns the MTU of the peer's new pods, or 0 if it has not sent it. */
uint32_t sleeve_peer_mtu(const struct sleeve *sleeve);
/*
 * Returns how many valid packets have come from the peer by UDP. Bad packets
 * and replays do not count, because somebody else may have sent them.
 */
uint64_t sleeve_received(const struct sleeve *sleeve);
const struct sleeve_stats *sleeve_stats(const struct sleeve *sleeve);
/* Returns how many packets were encrypted under the current key. */
uint64_t sleeve_sealed(const struct sleeve *sleeve);

#endif
