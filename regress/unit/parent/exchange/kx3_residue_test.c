/*
 * The key exchange of version 3 leaves none of its secrets on the stack. The
 * test plays both ends. They use the same scalar, because the random generator
 * always returns the same bytes (residue.h).
 */
#include <sodium.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/ipc/keylabel.h"
#include "regress/lib/residue.h"
#include "weaved/privsep/child.h"
#include "weaved/parent/exchange/kx3_internal.h"
#include "weaved/parent/parent_internal.h"

static void setup(void);
static void make_secrets(void);
static void check_secrets(void);
static void begin(void);
static void end(void);
static void finish(void);
static void finish_again(void);
static void handle_finish(void);
static void handle_finish_again(void);
static void exchange_shares(void);
static void exchange_tags(void);

static struct spawn *engine;
static const uint8_t prs[KX3_PRS_LEN] = "stretched from a password";

static struct {
	uint8_t generator[CPACE_LEN];
	uint8_t share[CPACE_LEN]; /* not secret */
	uint8_t k[CPACE_LEN];
	uint8_t isk[CPACE_ISK_LEN];
	uint8_t prk[HKDF_KEY_LEN];
	uint8_t confirm[2][KX3_KEY_LEN];
	uint8_t rekey[KX3_KEY_LEN];
	uint8_t reauth[KX3_KEY_LEN];
	struct session_keys session;
} secret;

static struct {
	struct run run;
	struct opening opening;
	struct imsg_kx3_finish finish; /* message for the side that acts next */
	enum kx3_result result;
	struct outcome outcome;
	uint8_t confirmation[KX3_CONFIRM_LEN];
} it;

static void
setup(void)
{
	static struct conf conf = {.set.mesh = "weave"};

	residue_init();
	engine = residue_child();
	parent.peer_id = 1;
	parent.conf = &conf;
	ATF_REQUIRE(parent_start_exchanges());
	kx3_set_slots(parent.kx3, prs, NULL);
	it.run.peer = 2;
	it.run.share = secret.share;
	kx3_run_channel(parent.kx3, &it.run);
	memset(it.run.sid, 's', sizeof(it.run.sid));
	crypto_hash_sha512_init(&it.run.transcript);
	make_secrets();
}

static void
make_secrets(void)
{
	const struct cpace_bytes sid = {it.run.sid, sizeof(it.run.sid)};
	const struct cpace_transcript transcript = {sid, secret.share,
	    {NULL, 0}, secret.share, {(const uint8_t *)"\1", 2}};
	crypto_hash_sha512_state state = it.run.transcript;
	uint8_t shares[1 + CPACE_LEN] = {1};
	struct outcome outcome;

	cpace_generator(secret.generator,
	    (struct cpace_bytes){prs, sizeof(prs)},
	    (struct cpace_bytes){it.run.channel, it.run.channel_len}, sid);
	cpace_share(secret.share, residue_random, secret.generator);
	cpace_share(secret.k, residue_random, secret.share);
	cpace_session(secret.isk, residue_random, secret.share, &transcript);
	hkdf_extract(secret.prk, secret.isk, sizeof(secret.isk), it.run.sid,
	    sizeof(it.run.sid));
	memcpy(shares + 1, secret.share, CPACE_LEN);
	cpace_hash(&state, secret.share, CPACE_LEN);
	cpace_hash(&state, shares, sizeof(shares));
	crypto_hash_sha512_final(&state, outcome.th);
	memcpy(outcome.prk, secret.prk, sizeof(outcome.prk));
	keylabel_derive(secret.confirm[0], secret.prk, "confirm i", outcome.th);
	keylabel_derive(secret.confirm[1], secret.prk, "confirm r", outcome.th);
	keylabel_derive(secret.rekey, secret.prk, "rekey", outcome.th);
	keylabel_derive(secret.reauth, secret.prk, "reauth", outcome.th);
	kx3_session_keys(&secret.session, &outcome);
}

static void
check_secrets(void)
{
	residue_check("PRS", prs);
	residue_check("the scalar", residue_random);
	residue_check("the generator", secret.generator);
	residue_check("K", secret.k);
	residue_check("ISK", secret.isk);
	residue_check("prk", secret.prk);
	residue_check("the key of the dialler's tag", secret.confirm[0]);
	residue_check("the key of the other's tag", secret.confirm[1]);
	residue_check("the first link of the chain", secret.rekey);
	residue_check("what is mixed into the chain", secret.reauth);
	residue_check("the key of ESP", secret.session.esp);
	residue_check("a key between parents", secret.session.parent[0]);
}

static void
begin(void)
{
	it.result = kx3_run_begin(parent.kx3, &it.run, proc_now(), &it.opening);
}

static void
end(void)
{
	struct exchange *exchange = kx3_find_exchange(
	    parent.kx3, it.finish.handle, it.run.session != 0, proc_now());

	it.result = kx3_run_end(parent.kx3, exchange, &it.finish, proc_now(),
	    &it.outcome, it.confirmation);
}

static void
finish(void)
{
	static struct imsg_kx3_finished finished;

	kx3_finish(parent.kx3, &it.finish, proc_now(), &finished);
	it.result = finished.result;
}

static void
finish_again(void)
{
	static struct imsg_reauth_finished finished;

	kx3_reauth_finish(parent.kx3, &it.finish, proc_now(), &finished);
	it.result = finished.result;
}

static void
handle_finish(void)
{
	struct imsg imsg = {.data = &it.finish, .len = sizeof(it.finish)};

	parent_handle_kx3_finish(engine, &imsg);
}

static void
handle_finish_again(void)
{
	struct imsg imsg = {.data = &it.finish, .len = sizeof(it.finish)};

	parent_handle_reauth_finish(engine, &imsg);
}

/* Runs the key exchange until the dialling end has received the answer. */
static void
exchange_shares(void)
{
	it.run.remote.outbound = true;
	residue_run(begin);
	ATF_REQUIRE_EQ(KX3_DONE, it.result);
	ATF_REQUIRE(memcmp(secret.share, it.opening.frame, KX3_SHARE_LEN) == 0);
	check_secrets();
	it.finish.handle = it.opening.handle;
	it.run.remote.outbound = false;
	residue_run(begin);
	ATF_REQUIRE_EQ(KX3_DONE, it.result);
	check_secrets();
	it.finish.len = it.opening.len;
	memcpy(it.finish.frame, it.opening.frame, it.opening.len);
}

/*
 * Runs the key exchange until the accepting end has received the confirmation.
 */
static void
exchange_tags(void)
{
	exchange_shares();
	residue_run(end);
	ATF_REQUIRE_EQ(KX3_DONE, it.result);
	ATF_REQUIRE(memcmp(secret.prk, it.outcome.prk, HKDF_KEY_LEN) == 0);
	check_secrets();
	it.finish.handle = it.opening.handle;
	it.finish.len = KX3_CONFIRM_LEN;
	memcpy(it.finish.frame, it.confirmation, KX3_CONFIRM_LEN);
}

TEST(handshake_leaves_no_secret)
{
	setup();
	exchange_tags();
	residue_run(finish);
	ATF_REQUIRE_EQ(KX3_DONE, it.result);
	check_secrets();
	exchange_tags();
	residue_run(handle_finish);
	check_secrets();
	ATF_CHECK_EQ(0, kx3_handle_count(parent.kx3));
}

/* If the peer's tag was wrong, the right tag must not be left on the stack. */
TEST(right_tag_leaves_no_residue)
{
	uint8_t tag[KX3_TAG_LEN];

	setup();
	exchange_shares();
	memcpy(tag, it.finish.frame + 1 + KX3_SHARE_LEN, sizeof(tag));
	it.finish.frame[1 + KX3_SHARE_LEN] ^= 1;
	residue_run(end);
	ATF_REQUIRE_EQ(KX3_PASSWORD, it.result);
	residue_check("the tag of who was dialled", tag);
	exchange_tags();
	memcpy(tag, it.finish.frame + 1, sizeof(tag));
	it.finish.frame[1] ^= 1;
	residue_run(end);
	ATF_REQUIRE_EQ(KX3_PASSWORD, it.result);
	residue_check("the tag of who dialled", tag);
}

TEST(reauthentication_leaves_no_secret)
{
	struct session *session;

	setup();
	session = sessions_add(parent.sessions);
	ATF_REQUIRE(session != NULL);
	it.run.session = session->id;
	exchange_tags();
	residue_run(finish_again);
	ATF_REQUIRE_EQ(KX3_DONE, it.result);
	check_secrets();
	exchange_tags();
	residue_run(handle_finish_again);
	check_secrets();
	exchange_tags();
	session_end(session);
	residue_run(finish_again);
	ATF_REQUIRE_EQ(KX3_EXPIRED, it.result);
	check_secrets();
}

static void
use_host_key(void)
{
	static uint8_t signature[KX3_SIGNATURE_LEN], mark[KX3_MARK_LEN];

	kx3_set_host_key(parent.kx3, residue_random);
	kx3_sign(parent.kx3, it.run.sid, signature);
	kx3_mark(parent.kx3, 0, mark);
}

TEST(host_key_leaves_no_residue)
{
	setup();
	residue_run(use_host_key);
	check_secrets();
	/* The first byte is changed when the key is used. */
	residue_check("the private key", parent.kx3->secrets->x25519 + 1);
	memcpy(it.run.key, kx3_host_key(parent.kx3), KX3_KEY_LEN);
	it.run.remote.outbound = true;
	residue_run(begin);
	ATF_REQUIRE_EQ(KX3_DONE, it.result);
	residue_check("the private key", parent.kx3->secrets->x25519 + 1);
	residue_check("ss",
	    kx3_find_exchange(parent.kx3, it.opening.handle, false, proc_now())
		->ss);
}
