/*
 * Declarations for both kinds of key exchange: the handshake in kx3.c and the
 * re-authentication in kx3_reauth.c. The steps that both have in common, with
 * CPace and its tags, are in kx3.c.
 */
#ifndef PARENT_EXCHANGE_KX3_INTERNAL_H
#define PARENT_EXCHANGE_KX3_INTERNAL_H

#include <sodium.h>

#include "weaved/ipc/hkdf.h"
#include "weaved/parent/exchange/cpace.h"
#include "weaved/parent/exchange/handles.h"
#include "weaved/parent/exchange/kx3.h"
#include "weaved/parent/exchange/session.h"

#define KX3_SID_LEN 32
/* bytes of the stack to wipe, because libsodium leaves secrets there */
#define KX3_STACK 8192
#define KX3_MESH_MAX 63
/*
 * maximum length of the protocol version, both peers' IDs and the mesh's name
 * together, as cpace_put() writes them, bytes
 */
#define KX3_CHANNEL_MAX 96

/* What is kept of a key exchange between its start and its finish. */
struct exchange {
	struct handle handle;
	uint64_t peer; /* name of the peer */
	uint32_t session; /* session that is re-authenticated, or 0 */
	uint32_t count; /* number of this re-authentication in its session */
	bool aegis; /* both sides offered AEGIS-256 for packets */
	uint8_t key[KX3_KEY_LEN]; /* public key of the peer, or zeros */
	uint8_t ss[KX3_KEY_LEN]; /* X25519 shared secret of the two host keys */
	uint8_t slots; /* if the peer dialled: number of slots in our answer */
	uint8_t sid[KX3_SID_LEN];
	/* if we dialled: hash state of the transcript after our share */
	crypto_hash_sha512_state transcript;
	uint8_t scalar[CPACE_LEN]; /* if we dialled: our secret scalar */
	uint8_t share[CPACE_LEN]; /* share of the initiator */
	/* if the peer dialled: hash of the transcript */
	uint8_t th[KX3_HASH_LEN];
	/* if the peer dialled: one key for each slot */
	uint8_t prk[KX3_SLOTS_MAX][HKDF_KEY_LEN];
	/*
	 * serial of each slot's password; if we dialled, [0] is the serial of
	 * the password that we used, and the rest is unused
	 */
	uint32_t serial[KX3_SLOTS_MAX];
};

/* The stretched passwords and this host's private key, in locked memory. */
struct secrets {
	bool has[KX3_SLOTS_MAX];
	uint8_t prs[KX3_SLOTS_MAX][KX3_PRS_LEN];
	uint8_t ed25519[crypto_sign_SECRETKEYBYTES];
	uint8_t x25519[KX3_KEY_LEN]; /* the same key, converted */
};

struct kx3 {
	struct secrets *secrets;
	struct handles handles;
	struct sessions *sessions;
	uint32_t serial[KX3_SLOTS_MAX];
	uint64_t peer_id;
	uint8_t key[KX3_KEY_LEN]; /* our public key, or zeros */
	char mesh[KX3_MESH_MAX + 1];
};

/* The inputs that determine the keys of one key exchange. */
struct run {
	struct kx_remote remote;
	uint64_t peer;
	uint32_t session; /* session to be re-authenticated, or 0 */
	uint32_t count; /* number of this re-authentication in its session */
	bool aegis; /* both sides offered AEGIS-256 for packets */
	uint8_t key[KX3_KEY_LEN]; /* public key of the peer, or zeros */
	size_t slot; /* if we dialled: slot of the password that we use */
	const uint8_t *share; /* if the peer dialled: the peer's share */
	uint8_t sid[KX3_SID_LEN];
	uint8_t channel[KX3_CHANNEL_MAX];
	size_t channel_len;
	/* state of the transcript's hash before the shares are added */
	crypto_hash_sha512_state transcript;
};

/*
 * The result of a successful key exchange. The keys of the connection and of
 * the session are derived from it. The caller must wipe it.
 */
struct outcome {
	struct ipaddr addr;
	uint64_t peer;
	bool outbound;
	bool aegis; /* the cipher for packets is AEGIS-256 */
	uint8_t key[KX3_KEY_LEN]; /* public key of the peer, or zeros */
	/* which slot of the responder's answer has the matching password */
	uint32_t slot;
	uint32_t serial; /* serial of our password that matched */
	uint8_t prk[HKDF_KEY_LEN];
	uint8_t th[KX3_HASH_LEN];
};

/*
 * The handle of a new key exchange, and the frame to send to the peer, as in
 * struct imsg_kx3_started.
 */
struct opening {
	uint32_t handle;
	uint32_t len;
	uint8_t frame[KX3_ANSWER_MAX];
};

/* Fills in run->channel from run->remote.outbound and run->peer. */
void kx3_run_channel(const struct kx3 *kx3, struct run *run);
/*
 * Begins a key exchange if the limits allow it, and fills in *opening. On
 * failure, *opening is all zero.
 */
enum kx3_result kx3_run_begin(struct kx3 *kx3, const struct run *run,
    uint64_t now, struct opening *opening);
/*
 * Returns the exchange with this handle, or NULL if there is none or its time
 * is over. If "session" is true, finds only re-authentications, otherwise only
 * handshakes.
 */
struct exchange *kx3_find_exchange(
    struct kx3 *kx3, uint32_t id, bool session, uint64_t now);
/*
 * Checks the peer's tag and frees the exchange. If we dialled, writes our
 * confirmation to "out".
 */
enum kx3_result kx3_run_end(struct kx3 *kx3, struct exchange *exchange,
    const struct imsg_kx3_finish *finish, uint64_t now, struct outcome *outcome,
    uint8_t out[KX3_CONFIRM_LEN]);
void kx3_session_keys(struct session_keys *keys, const struct outcome *outcome);

#endif
