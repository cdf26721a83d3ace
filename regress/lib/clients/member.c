#include <sys/socket.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/member.h"
#include "regress/lib/traffic/traffic.h"
#include "weaved/engine/connection/features.h"
#include "weaved/ipc/hello.h"
#include "weaved/ipc/hkdf.h"
#include "weaved/ipc/keylabel.h"
#include "weaved/ipc/kx3.h"
#include "weaved/parent/exchange/cpace.h"
#include "weaved/parent/exchange/kx3.h"
#include "weaved/parent/password/kdf.h"

#define BODY_MAX 65536
#define MESH "weave"

static void member_dial(
    struct member *, struct host *, const struct host *, const char *);
static bool member_try(struct member *, void *, size_t);
static void member_read(struct member *, void *, size_t);
static size_t member_body(struct member *, uint8_t *, size_t);
static void member_put(struct member *, const void *, size_t);
static bool member_hellos(struct member *);
static void member_ask(struct member *);
static bool member_answer(struct member *, uint8_t *);
static void member_transcript(
    struct member *, const uint8_t *, const uint8_t *);
static void member_confirm(struct member *, const uint8_t *);
static void member_features(struct member *);
static void member_send(struct member *, uint8_t, const uint8_t *, size_t);
static size_t member_receive(struct member *, uint8_t, uint8_t *);

static void
member_dial(struct member *member, struct host *from, const struct host *to,
    const char *source)
{
	struct sockaddr_in local = {.sin_family = AF_INET};
	struct sockaddr_in sin = {
	    .sin_family = AF_INET, .sin_port = htons(NET_PORT)};
	struct timeval limit = {.tv_sec = 20};

	ATF_REQUIRE(inet_aton(to->address, &sin.sin_addr) == 1);
	member->fd =
	    traffic_socket(from->net, from->ns, AF_INET, SOCK_STREAM, 0);
	setsockopt(member->fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
	if (*source != '\0') {
		ATF_REQUIRE(inet_aton(source, &local.sin_addr) == 1);
		ATF_REQUIRE(bind(member->fd, (struct sockaddr *)&local,
				sizeof(local)) == 0);
	}
	ATF_REQUIRE(
	    connect(member->fd, (struct sockaddr *)&sin, sizeof(sin)) == 0);
}

/* Reads len bytes. Returns false if the connection ends before that. */
static bool
member_try(struct member *member, void *buf, size_t len)
{
	uint8_t *p = buf;
	ssize_t n;

	while (len > 0) {
		n = read(member->fd, p, len);
		if (n <= 0)
			return false;
		p += n;
		len -= (size_t)n;
	}
	return true;
}

static void
member_read(struct member *member, void *buf, size_t len)
{
	ATF_REQUIRE_MSG(
	    member_try(member, buf, len), "the daemon says no more");
}

static size_t
member_body(struct member *member, uint8_t *body, size_t size)
{
	uint8_t length[WIRE_LENGTH_LEN];
	size_t len;

	member_read(member, length, sizeof(length));
	len = wire_length_get(length);
	ATF_REQUIRE(len <= size);
	member_read(member, body, len);
	return len;
}

static void
member_put(struct member *member, const void *body, size_t len)
{
	uint8_t length[WIRE_LENGTH_LEN];

	/*
	 * Ignore errors: if the daemon has closed the connection, the test
	 * notices when it reads the answer.
	 */
	wire_length_put(len, length);
	send(member->fd, length, sizeof(length), MSG_NOSIGNAL);
	send(member->fd, body, len, MSG_NOSIGNAL);
}

/* Derives the password-related string, PRS (protocol.md 3). */
void
member_stretch(struct member *member, const char *password)
{
	uint8_t salt[128];
	struct kdf_input input = {(const uint8_t *)password, strlen(password),
	    salt, kx3_salt(MESH, salt, sizeof(salt)), KDF_ROUNDS, MEMBER_KEY};
	struct kdf *kdf;

	ATF_REQUIRE(sodium_init() != -1);
	kdf = kdf_new(&input);
	ATF_REQUIRE(kdf != NULL && kdf_run(kdf, UINT32_MAX));
	memcpy(member->prs, kdf_result(kdf), MEMBER_KEY);
	kdf_free(kdf);
}

/*
 * Exchanges headers and hellos, which are the messages R0 and R1 of
 * protocol.md 4, and computes the session id (sid). Returns false if the
 * daemon refused at once.
 */
static bool
member_hellos(struct member *member)
{
	static const char label[] = "weaved/3 sid";
	uint8_t nonce[HELLO_NONCE_LEN], hash[crypto_hash_sha512_BYTES];
	crypto_hash_sha512_state state;

	wire_header_put(member->header[0], WIRE_VERSION_NEW, WIRE_VERSION_NEW);
	randombytes_buf(nonce, sizeof(nonce));
	hello_put(member->hello[0], HELLO_INITIATOR, member->peer_id, nonce);
	hello_offer(member->hello[0], HELLO_AEGIS);
	member->hello_len[0] = HELLO_LEN;
	send(member->fd, member->header[0], WIRE_HEADER_LEN, MSG_NOSIGNAL);
	member_put(member, member->hello[0], HELLO_LEN);
	if (!member_try(member, member->header[1], WIRE_HEADER_LEN))
		return false;
	member->hello_len[1] =
	    member_body(member, member->hello[1], sizeof(member->hello[1]));
	crypto_hash_sha512_init(&state);
	crypto_hash_sha512_update(
	    &state, (const uint8_t *)label, sizeof(label) - 1);
	for (int i = 0; i < 2; i++)
		crypto_hash_sha512_update(
		    &state, member->header[i], WIRE_HEADER_LEN);
	for (int i = 0; i < 2; i++)
		cpace_hash(&state, member->hello[i], member->hello_len[i]);
	crypto_hash_sha512_final(&state, hash);
	memcpy(member->sid, hash, sizeof(member->sid));
	return true;
}

static void
member_transcript(
    struct member *member, const uint8_t *share, const uint8_t *answer)
{
	static const char label[] = "weaved/3 th";
	uint8_t shares[1 + KX3_SLOTS_MAX * KX3_SHARE_LEN] = {answer[0]};
	crypto_hash_sha512_state state;
	size_t slots = answer[0];

	for (size_t i = 0; i < slots; i++)
		memcpy(shares + 1 + i * KX3_SHARE_LEN,
		    answer + 1 + i * (KX3_SHARE_LEN + KX3_TAG_LEN),
		    KX3_SHARE_LEN);
	crypto_hash_sha512_init(&state);
	crypto_hash_sha512_update(
	    &state, (const uint8_t *)label, sizeof(label) - 1);
	for (int i = 0; i < 2; i++)
		crypto_hash_sha512_update(
		    &state, member->header[i], WIRE_HEADER_LEN);
	for (int i = 0; i < 2; i++)
		cpace_hash(&state, member->hello[i], member->hello_len[i]);
	cpace_hash(&state, share, KX3_SHARE_LEN);
	cpace_hash(&state, shares, 1 + slots * KX3_SHARE_LEN);
	crypto_hash_sha512_final(&state, member->th);
}

/*
 * Checks the tag by which the daemon proves that its first password is ours.
 * Then sends our own tag, which is the first part of the handshake's message
 * R4. member_features() sends the rest.
 */
static void
member_confirm(struct member *member, const uint8_t *answer)
{
	static const uint8_t end[2][2] = {{'A', 0}, {'B', 0}};
	uint8_t tags[2][KX3_TAG_LEN], key[MEMBER_KEY], r4[KX3_CONFIRM_LEN];
	crypto_auth_hmacsha256_state state;

	hkdf_extract(member->prk, member->isk, sizeof(member->isk), member->sid,
	    sizeof(member->sid));
	for (int i = 0; i < 2; i++) {
		member_key(member, i == 0 ? "confirm i" : "confirm r", key);
		crypto_auth_hmacsha256_init(&state, key, sizeof(key));
		crypto_auth_hmacsha256_update(
		    &state, member->th, sizeof(member->th));
		crypto_auth_hmacsha256_update(&state, end[i], sizeof(end[i]));
		crypto_auth_hmacsha256_final(&state, tags[i]);
	}
	ATF_REQUIRE_MSG(
	    memcmp(tags[1], answer + 1 + KX3_SHARE_LEN, KX3_TAG_LEN) == 0,
	    "the daemon's tag does not fit");
	r4[0] = 0;
	memcpy(r4 + 1, tags[0], KX3_TAG_LEN);
	member_put(member, r4, sizeof(r4));
}

/* Sends this peer's share, message R2 of the handshake. */
static void
member_ask(struct member *member)
{
	struct cpace_bytes sid = {member->sid, sizeof(member->sid)};
	struct cpace_bytes prs = {member->prs, sizeof(member->prs)};
	uint8_t channel[128], names[2][PEER_ID_LEN];
	struct hello hello;
	size_t n = 0;

	ATF_REQUIRE(hello_get(member->hello[1], member->hello_len[1], &hello));
	peer_id_put(member->peer_id, names[0]);
	peer_id_put(hello.peer_id, names[1]);
	n += cpace_put(channel + n, sizeof(channel) - n, "weaved/3", 8);
	for (int i = 0; i < 2; i++)
		n += cpace_put(
		    channel + n, sizeof(channel) - n, names[i], PEER_ID_LEN);
	n += cpace_put(channel + n, sizeof(channel) - n, MESH, strlen(MESH));
	cpace_generator(
	    member->generator, prs, (struct cpace_bytes){channel, n}, sid);
	crypto_core_ristretto255_scalar_random(member->scalar);
	ATF_REQUIRE(
	    cpace_share(member->share, member->scalar, member->generator));
	member_put(member, member->share, sizeof(member->share));
}

/*
 * Reads the daemon's answer (R3), computes the intermediate session key (ISK),
 * and sends the first part of the confirmation (R4). Returns false if the
 * daemon refused.
 */
static bool
member_answer(struct member *member, uint8_t *reason)
{
	uint8_t answer[KX3_ANSWER_MAX], length[WIRE_LENGTH_LEN], end[2];
	struct cpace_transcript transcript = {
	    {member->sid, sizeof(member->sid)}, member->share, {NULL, 0},
	    answer + 1, {end, sizeof(end)}};
	size_t n;

	*reason = 0;
	if (!member_try(member, length, sizeof(length)))
		return false;
	n = wire_length_get(length);
	ATF_REQUIRE(n <= sizeof(answer));
	member_read(member, answer, n);
	if (n <= 2) {
		*reason = answer[n - 1];
		return false;
	}
	end[0] = answer[0];
	end[1] = 0;
	ATF_REQUIRE(cpace_session(
	    member->isk, member->scalar, answer + 1, &transcript));
	member_transcript(member, member->share, answer);
	member_confirm(member, answer);
	return true;
}

void
member_key(
    const struct member *member, const char *label, uint8_t key[MEMBER_KEY])
{
	keylabel_derive(key, member->prk, label, member->th);
}

/*
 * Sends the features, which are the rest of message R4, and reads R5
 * (protocol.md 4).
 */
static void
member_features(struct member *member)
{
	struct features features = {.peer_id = member->peer_id,
	    .uid = member->peer_id,
	    .conn_id = 7,
	    .nickname = "member"};
	uint8_t text[FEATURES_MAX], body[BODY_MAX];
	char cause[256];
	size_t len;

	if (member->software != NULL)
		strlcpy(features.software, member->software,
		    sizeof(features.software));
	record_key3(&member->record, true, member->keys.tcp);
	len = features_encode(&features, text, sizeof(text));
	ATF_REQUIRE(len > 0);
	record_seal(&member->record, body, text, len);
	member_put(member, body, len + WIRE_TAG_LEN);
	len = member_body(member, body, sizeof(body));
	ATF_REQUIRE(len > WIRE_TAG_LEN &&
	    record_open(&member->record, body + WIRE_TAG_LEN, body, len));
	ATF_REQUIRE_MSG(features_decode(body + WIRE_TAG_LEN, len - WIRE_TAG_LEN,
			    &features, cause, sizeof(cause)),
	    "%s", cause);
}

void
member_join(struct member *member, struct host *from, const struct host *to,
    const char *password)
{
	uint8_t reason;

	memset(member, 0, sizeof(*member));
	ATF_REQUIRE(peer_id_parse(from->name, &member->peer_id));
	member_stretch(member, password);
	ATF_REQUIRE(member_begin(member, from, to, ""));
	ATF_REQUIRE_MSG(
	    member_end(member, &reason), "refused, reason %u", reason);
}

bool
member_begin(struct member *member, struct host *from, const struct host *to,
    const char *source)
{
	member_dial(member, from, to, source);
	if (!member_hellos(member))
		return false;
	member_ask(member);
	return true;
}

bool
member_end(struct member *member, uint8_t *reason)
{
	bool aegis;

	if (!member_answer(member, reason))
		return false;
	aegis = (hello_agreed(member->hello[0], member->hello[1]) &
		    HELLO_AEGIS) != 0;
	member_key(member, "tcp i", member->keys.tcp[0]);
	member_key(member, "tcp r", member->keys.tcp[1]);
	keylabel_derive_udp(member->keys.udp, member->prk, member->th, aegis);
	member_key(member, "rekey", member->chain);
	rekey_init(&member->rekey, true, aegis, member->chain, member->th,
	    REKEY_INTERVAL, net_now());
	member_features(member);
	return true;
}

static void
member_send(struct member *member, uint8_t tag, const uint8_t *data, size_t len)
{
	uint8_t text[256], box[sizeof(text) + WIRE_TAG_LEN];

	ATF_REQUIRE(len < sizeof(text));
	text[0] = tag;
	memcpy(text + 1, data, len);
	record_seal(&member->record, box, text, 1 + len);
	member_put(member, box, 1 + len + WIRE_TAG_LEN);
}

/* Reads messages until one has this tag, and returns the length of its data. */
static size_t
member_receive(struct member *member, uint8_t tag, uint8_t *data)
{
	uint8_t body[BODY_MAX];
	size_t len;

	do {
		len = member_body(member, body, sizeof(body));
		ATF_REQUIRE(len > WIRE_TAG_LEN &&
		    record_open(
			&member->record, body + WIRE_TAG_LEN, body, len));
	} while (body[WIRE_TAG_LEN] != tag);
	len -= WIRE_TAG_LEN + 1;
	memcpy(data, body + WIRE_TAG_LEN + 1, len);
	return len;
}

void
member_rekey(struct member *member)
{
	uint8_t ask[REKEY_BODY_LEN], answer[BODY_MAX], done[REKEY_DONE_LEN];
	struct rekey *rekey = &member->rekey;
	size_t len;

	rekey_request(rekey, ask);
	member_send(member, WIRE_REKEY, ask, sizeof(ask));
	len = member_receive(member, WIRE_REKEY_OK, answer);
	ATF_REQUIRE(rekey_complete(rekey, answer, len, done, net_now()));
	record_next_epoch(&member->record.receive, rekey->next.tcp[1]);
	member_send(member, WIRE_REKEY_DONE, done, sizeof(done));
	record_next_epoch(&member->record.send, rekey->next.tcp[0]);
	member->keys = rekey->next;
	memcpy(member->chain, rekey->chain, sizeof(member->chain));
	rekey_advance_epoch(rekey);
}

void
member_leave(struct member *member)
{
	close(member->fd);
	record_wipe(&member->record);
	rekey_wipe(&member->rekey);
	sodium_memzero(member, sizeof(*member));
	member->fd = -1;
}
