/*
 * Functions that handle passwords and keys leave no secret on the stack.
 * kx3_residue_test.c covers the key exchange of version 3.
 */
#include <fcntl.h>
#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/residue.h"
#include "regress/lib/test.h"
#include "weaved/ipc/hkdf.h"
#include "weaved/parent/exchange/cpace.h"
#include "weaved/parent/exchange/kx2.h"
#include "weaved/parent/exchange/session.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/password/kdf.h"
#include "weaved/parent/password/password_files.h"
#include "weaved/privsep/child.h"

#define TEXT "a password that must not linger"

static void set_password(void);

static struct password *password;
static uint8_t out[64];

static void
set_password(void)
{
	ATF_REQUIRE((password = password_new()) != NULL);
	password->len = strlen(TEXT);
	memcpy(password->bytes, TEXT, password->len);
}

static void
leave_something(void)
{
	uint8_t hash[crypto_hash_sha512_BYTES];

	crypto_hash_sha512(hash, residue_random, sizeof(residue_random));
	memcpy(out, hash, sizeof(out));
}

TEST(search_finds_planted_secret)
{
	residue_init();
	residue_run(leave_something);
	ATF_CHECK_EQ(1, residue_count(out, sizeof(out)));
}

static void
derive(void)
{
	hkdf_sha256(out, HKDF_KEY_LEN, residue_random, sizeof(residue_random),
	    NULL, 0, NULL, 0);
}

TEST(hkdf_leaves_no_key)
{
	uint8_t key[HKDF_KEY_LEN];

	residue_init();
	hkdf_extract(key, residue_random, sizeof(residue_random), NULL, 0);
	residue_run(derive);
	residue_check("the extracted key", key);
	residue_check("the derived key", out);
}

static void
stretch(void)
{
	const struct kdf_input input = {.password = residue_random,
	    .password_len = sizeof(residue_random),
	    .salt = (const uint8_t *)"salt",
	    .salt_len = 4,
	    .rounds = 10,
	    .len = 32};
	struct kdf *kdf = kdf_new(&input);

	ATF_REQUIRE(kdf != NULL && kdf_run(kdf, input.rounds));
	memcpy(out, kdf_result(kdf), input.len);
	kdf_free(kdf);
}

TEST(kdf_leaves_no_key)
{
	uint32_t words[8];

	residue_init();
	residue_run(stretch);
	residue_check("the stretched password", out);
	memcpy(words, out, sizeof(words));
	for (size_t i = 0; i < 8; i++)
		words[i] = __builtin_bswap32(words[i]);
	residue_check("the words of the stretched password", words);
}

static const struct cpace_bytes none = {NULL, 0};
static uint8_t share[CPACE_LEN];

static void
make_generator(void)
{
	const struct cpace_bytes prs = {residue_random, sizeof(residue_random)};

	cpace_generator(out, prs, none, none);
}

static void
make_isk(void)
{
	const struct cpace_transcript transcript = {
	    none, share, none, share, none};

	cpace_session(out, residue_random, share, &transcript);
}

TEST(cpace_leaves_no_secret)
{
	static const uint8_t padding[76];
	uint8_t hash[crypto_hash_sha512_BYTES], k[CPACE_LEN];
	crypto_hash_sha512_state state;

	residue_init();
	crypto_hash_sha512_init(&state);
	cpace_hash(&state, "CPaceRistretto255", 17);
	cpace_hash(&state, residue_random, sizeof(residue_random));
	cpace_hash(&state, padding, sizeof(padding));
	cpace_hash(&state, NULL, 0);
	cpace_hash(&state, NULL, 0);
	crypto_hash_sha512_final(&state, hash);
	residue_run(make_generator);
	residue_check("what the generator is made of", hash);
	crypto_core_ristretto255_from_hash(share, hash);
	ATF_REQUIRE(memcmp(share, out, sizeof(share)) == 0);
	ATF_REQUIRE(cpace_share(k, residue_random, share));
	residue_run(make_isk);
	residue_check("K", k);
	residue_check("ISK", out);
}

/*
 * A key exchange of version 2 on a connection that we dialled, up to the peer's
 * first frame.
 */
static struct {
	struct imsg_kx2_finish finish;
	uint8_t shared[crypto_box_BEFORENMBYTES];
	uint8_t session[KX2_LEN];
} run;

/*
 * libsodium 1.0.18 leaves the first 32 bytes of a decrypted message on the
 * stack.
 */
#define OPENED_LEFT 32
static const char features[] =
    "what a peer says of itself before anybody knows whether it is one";

static void
run_begin(void)
{
	const struct kx_remote remote = {.addr = IPADDR4(1), .outbound = true};
	const uint8_t peer[KX2_LEN] = {7}, nonce[24] = {0x40};
	uint8_t key[KX2_LEN];

	ATF_REQUIRE(kx2_start(parent.kx2, proc_now(), &remote,
			&run.finish.handle, key) == CAUSE_NONE);
	crypto_scalarmult_base(run.finish.key, peer);
	ATF_REQUIRE(crypto_box_beforenm(run.shared, key, peer) == 0);
	ATF_REQUIRE(kx2_derive_session(
	    peer, key, password, password->newline, run.session));
	run.finish.outbound = run.finish.has_frame = 1;
	run.finish.frame_len = sizeof(features) + crypto_secretbox_MACBYTES;
	crypto_secretbox_easy(run.finish.frame, (const uint8_t *)features,
	    sizeof(features), nonce, run.session);
}

static void
run_derive(void)
{
	kx2_derive_session(
	    residue_random, run.finish.key, password, password->newline, out);
}

static void
run_finish(void)
{
	const struct kx2_peer peer = {
	    run.finish.key, true, run.finish.frame, run.finish.frame_len};
	uint32_t serial;

	kx2_finish(
	    parent.kx2, proc_now(), run.finish.handle, &peer, out, &serial);
}

static void
run_handle_finish(void)
{
	struct imsg imsg = {.data = &run.finish, .len = sizeof(run.finish)};

	parent_handle_kx2_finish(parent.procs[PROC_ENGINE], &imsg);
}

TEST(version_2_leaves_no_key_in_memory)
{
	struct password_slot slots[PASSWORD_SLOTS] = {{NULL, 1}};

	residue_init();
	set_password();
	slots[0].password = password;
	ATF_REQUIRE((parent.kx2 = kx2_new()) != NULL);
	ATF_REQUIRE((parent.kx3 = kx3_new(1, "weave")) != NULL);
	ATF_REQUIRE(kx2_set_passwords(parent.kx2, slots));
	parent.procs[PROC_ENGINE] = residue_child();
	run_begin();
	residue_run(run_derive);
	ATF_REQUIRE(memcmp(run.session, out, KX2_LEN) == 0);
	residue_check("the shared secret", run.shared);
	memset(out, 0, sizeof(out));
	residue_run(run_finish);
	ATF_REQUIRE(memcmp(run.session, out, KX2_LEN) == 0);
	residue_check("the peer's frame", features + OPENED_LEFT);
	run_begin();
	residue_run(run_handle_finish);
	ATF_REQUIRE_EQ(0, kx2_handle_count(parent.kx2));
	residue_check("the session key", run.session);
}

static void
generate(void)
{
	password = password_generate();
}

static void
estimate(void)
{
	password_bits(password);
}

static void
write_file(void)
{
	struct reason why;
	struct password_files files;

	if (password_files_open(&files, "file", &why) &&
	    password_files_write(&files, PASSWORD_NEXT, password, &why))
		password_files_close(&files);
}

static void
ask_rotation(void)
{
	static struct ctl_rotate message = {
	    .action = CTL_ROTATE_ACTION_MAX, .password = TEXT};
	struct imsg imsg = {.data = &message, .len = sizeof(message)};

	rotation_driver_handle(NULL, &imsg);
}

TEST(password_handling_leaves_no_copy)
{
	bool seen['z' + 1] = {false};
	int fd;

	residue_init();
	residue_run(generate);
	ATF_REQUIRE(password != NULL);
	residue_check("what a password is made of", residue_random);
	residue_check("a new password", password->bytes);
	password_free(password);
	set_password();
	for (const char *c = TEXT; *c != '\0'; c++)
		seen[(unsigned char)*c] = true;
	residue_run(estimate);
	residue_check("which letters it has", seen + 'a');
	ATF_REQUIRE((fd = open("file", O_WRONLY | O_CREAT, 0600)) != -1);
	ATF_REQUIRE(write(fd, "x", 1) == 1);
	close(fd);
	residue_run(write_file);
	ATF_REQUIRE(access("file.next", F_OK) == 0);
	residue_check("a password that was written", TEXT);
	parent.procs[PROC_CONTROL] = residue_child();
	residue_run(ask_rotation);
	residue_check("a password that control sent", TEXT);
}

static struct session from = {.outbound = true}, to;
static struct session_body body = {.len = sizeof(TEXT), .password = TEXT};
static uint8_t message[SESSION_MESSAGE_LEN];

static void
seal(void)
{
	session_seal(&from, &body, message);
}

static void
open_message(void)
{
	session_open(&to, message, sizeof(message), &body);
}

TEST(sealed_messages_leave_no_password)
{
	residue_init();
	residue_run(seal);
	residue_check("a password that was sent", TEXT);
	memset(&body, 0, sizeof(body));
	residue_run(open_message);
	ATF_REQUIRE_STREQ(TEXT, (const char *)body.password);
	residue_check("a password that came", TEXT);
}
