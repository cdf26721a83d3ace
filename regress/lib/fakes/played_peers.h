/*
 * The parent of one host, whose peers the test plays. Peers and keys have small
 * numbers; this host is number 1.
 */
#ifndef LIB_FAKES_PLAYED_PEERS_H
#define LIB_FAKES_PLAYED_PEERS_H

#include <atf-c.h>
#include <fcntl.h>
#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "weaved/parent/keys/peer_messages.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/trust/admission.h"
#include "weaved/parent/trust/hosts_table.h"
#include "weaved/parent/trust/known_hosts.h"
#include "weaved/parent/trust/members.h"

#define NAME(n) (UINT64_C(0x0a0000000000) + (n))
#define FIRST 1 /* serial of the first password in a new process */
#define NO_KEY 0

static char directory[] = "state", path[] = "password";
static struct conf conf = {.set.mesh = "weave",
    .set.protocol = CONF_PROTOCOL_HARDENED,
    .set.mesh_rotation = true,
    .state_directory = directory,
    .password_file = path};

static inline void
write_file(const char *name, const char *text)
{
	int fd = open(name, O_WRONLY | O_CREAT | O_TRUNC, 0600);

	ATF_REQUIRE(fd != -1 && write(fd, text, strlen(text)) >= 0);
	close(fd);
}

static inline void
setup_with(void (*make_children)(void))
{
	char error[CONF_ERROR_MAX];
	struct passwords_read read;

	ATF_REQUIRE(sodium_init() != -1);
	write_file(path, "the password that all have now\n");
	TAILQ_INIT(&parent.targets);
	parent.conf = &conf;
	parent.peer_id = NAME(1);
	ATF_REQUIRE((parent.state = state_open(directory, error)) != NULL);
	ATF_REQUIRE(parent_start_exchanges() && parent_start_esp());
	ATF_REQUIRE_MSG(passwords_read(&conf, &read, error), "%s", error);
	known_hosts_start();
	passwords_start(&read, parent_passwords_changed);
	ATF_REQUIRE((parent.base = event_base_new()) != NULL);
	make_children();
	rotation_driver_start();
}

static inline void
setup(void)
{
	setup_with(parent_make_children);
}

/* Keys have numbers. Returns the private part in a static buffer. */
static inline const uint8_t *
make_key(uint8_t number, uint8_t key[KX3_KEY_LEN])
{
	static uint8_t secret[crypto_sign_SECRETKEYBYTES];
	const uint8_t seed[KX3_KEY_LEN] = {number};

	crypto_sign_seed_keypair(key, secret, seed);
	if (number == NO_KEY)
		memset(key, 0, KX3_KEY_LEN);
	return secret;
}

static inline bool
admits(uint64_t peer_id, uint8_t key)
{
	struct session session = {.peer = NAME(peer_id), .keys.serial = FIRST};

	make_key(key, session.key);
	return admission_check(&session, "nick\nname");
}

static inline bool
pinned(uint8_t number)
{
	uint8_t key[KX3_KEY_LEN];

	make_key(number, key);
	return hosts_table_key_is_pinned(key);
}

/* Brings a session up. Its id is 0 if it was refused. */
static inline struct session *
join(uint64_t peer_id, uint8_t key)
{
	struct session *session = sessions_add(parent.sessions);
	struct imsg_session message = {session->id};

	session->peer = NAME(peer_id);
	session->keys.serial =
	    keyring_slot(passwords_keyring(keyrings_kind_of_v3()), 0).serial;
	make_key(key, session->key);
	parent_handle_session_up(NULL, &(struct imsg){.data = &message});
	return session;
}

static inline void
leave(struct session *session)
{
	struct imsg_session message = {session->id};

	parent_handle_session_end(NULL, &(struct imsg){.data = &message});
}

static inline void
say(struct session *from, struct session_body body)
{
	peer_messages_receive(from, &body);
}

#endif
