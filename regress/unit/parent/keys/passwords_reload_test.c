/* Reloads that bring a placeholder or a weak password, or revoke one. */
#include <sys/stat.h>

#include <sodium.h>

#include "regress/unit/parent/engine_fixture.h"
#include "regress/unit/parent/parent_fixture.h"
#include "regress/unit/parent/keys/results_fixture.h"
#include "weaved/parent/keys/passwords.h"
#include "weaved/parent/keys/rotation_driver.h"

static uint64_t now = 1000;
static struct event *timer; /* the last one that was set */

FAKE(uint64_t, proc_now, void)
{
	return now;
}

FAKE(int, event_after, struct event *event, uint64_t ms)
{
	timer = event;
	return 0;
}

static void
write_file(const char *name, const char *text)
{
	atf_utils_create_file(name, "%s", text);
	ATF_REQUIRE_EQ(0, chmod(name, 0600));
}

static struct passwords_read *
read_file(const char *text)
{
	static struct passwords_read read;
	char error[CONF_ERROR_MAX];

	write_file(conf.password_file, text);
	ATF_REQUIRE_MSG(passwords_read(&conf, &read, error), "%s", error);
	return &read;
}

static void
setup(const char *text)
{
	static char file[] = "password";

	conf.password_file = file;
	ATF_REQUIRE(sodium_init() != -1 && parent_start_exchanges());
	passwords_start(read_file(text), parent_passwords_changed);
	open_state();
	rotation_driver_start();
}

static bool
dials_with(const char *text)
{
	const struct password *password =
	    keyring_slot(passwords_keyring(PASSWORD_COMMON), 0).password;

	return password->len == strlen(text) &&
	    memcmp(password->bytes, text, password->len) == 0;
}

TEST(rotation_that_another_daemon_has_finished_is_followed)
{
	struct reason why;

	write_file("password.next", "second");
	setup("first");
	ATF_REQUIRE_EQ(0, unlink("password.next"));
	ATF_CHECK(reloads(read_file("second"), &conf, &why));
	ATF_CHECK(dials_with("second"));
	passwords_free();
}

TEST(placeholder_replaces_no_password)
{
	struct reason why;

	write_file("password.next", "changeme");
	setup("a secret");
	ATF_CHECK(
	    keyring_slot(passwords_keyring(PASSWORD_COMMON), 1).password ==
	    NULL);
	reloads(read_file("changeme"), &conf, &why);
	ATF_CHECK(dials_with("a secret"));
	passwords_free();
}

TEST(engine_is_notified_when_the_sessions_of_a_replaced_password_must_end)
{
	struct reason why;
	uint32_t serial;

	setup("first");
	activate_engine();
	serial = keyring_slot(passwords_keyring(PASSWORD_COMMON), 0).serial;
	ATF_REQUIRE(reloads(read_file("second"), &conf, &why));
	while (passwords_changing())
		event_get_callback(timer)(-1, EV_TIMEOUT, NULL);
	now += KEYRING_GRACE;
	event_get_callback(timer)(-1, EV_TIMEOUT, NULL);
	ATF_CHECK_EQ(1, take(&sent[IMSG_PASSWORD_GONE]));
	ATF_CHECK_EQ(
	    serial, LAST_SENT(IMSG_PASSWORD_GONE, imsg_password_gone)->serial);
	passwords_free();
}

TEST(advice_for_a_weak_password_fits_the_installation)
{
	conf.set.protocol = CONF_PROTOCOL_HARDENED;
	conf.set.mesh_rotation = true;
	setup("aaaaaaaa");
	parent_passwords_changed();
	CHECK_HAS(finding_detail(CAUSE_WEAK_PASSWORD),
	    "weavectl password rotate --generate");
	conf.set.kubernetes = true;
	parent_passwords_changed();
	CHECK_HAS(finding_detail(CAUSE_WEAK_PASSWORD), "kubectl weave");
	passwords_free();
}
