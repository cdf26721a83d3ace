/* Reloads both passwords, which password-file and password-hardened name. */
#include <sys/stat.h>

#include <fcntl.h>
#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "regress/lib/test.h"
#include "regress/unit/parent/keys/results_fixture.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/keys/passwords.h"

static char common_file[] = "common", hardened_file[] = "hardened";
static struct conf conf = {.set.mesh = "weave",
    .set.protocol = CONF_PROTOCOL_MIXED,
    .set.encryption = CONF_ENCRYPTION_REQUIRED,
    .password_file = common_file,
    .password_hardened = hardened_file};
static unsigned changes; /* number of password changes in the log */

static void
count(void *arg, enum log_level level, const char *line)
{
	changes += strstr(line, "password changed") != NULL;
}

static void
write_both(const char *text)
{
	const char *files[] = {common_file, hardened_file};

	for (size_t i = 0; i < 2; i++) {
		int fd = open(files[i], O_WRONLY | O_CREAT | O_TRUNC, 0600);

		ATF_REQUIRE(fd != -1);
		ATF_REQUIRE(
		    write(fd, text, strlen(text)) == (ssize_t)strlen(text));
		close(fd);
	}
}

static void
setup(void)
{
	char error[CONF_ERROR_MAX];
	struct passwords_read read;

	ATF_REQUIRE(sodium_init() >= 0);
	log_init(count, NULL);
	write_both("old");
	TAILQ_INIT(&parent.targets);
	parent.conf = &conf;
	ATF_REQUIRE(parent_start_exchanges());
	ATF_REQUIRE_MSG(passwords_read(&conf, &read, error), "%s", error);
	passwords_start(&read, parent_passwords_changed);
}

static bool
reload(struct reason *why)
{
	char error[CONF_ERROR_MAX];
	struct passwords_read read;

	ATF_REQUIRE_MSG(passwords_read(&conf, &read, error), "%s", error);
	return reloads(&read, &conf, why);
}

static bool
both_are(const char *text)
{
	for (enum password_kind i = 0; i < PASSWORD_KINDS; i++) {
		const struct password *password =
		    keyring_slot(passwords_keyring(i), 0).password;

		if (password->len != strlen(text) ||
		    memcmp(password->bytes, text, password->len) != 0)
			return false;
	}
	return true;
}

/*
 * If the second password cannot be reloaded, the first one is not changed
 * either. That holds for both values of password-reload.
 */
TEST(reload_changes_both_passwords_or_none)
{
	const char *texts[] = {"old", "new", "newer"};
	struct reason why;

	setup();
	for (size_t i = 1; i < 3; i++) {
		conf.set.password_reload =
		    i == 1 ? CONF_PASSWORD_REPLACE : CONF_PASSWORD_ROTATE;
		changes = 0;
		write_both(texts[i]);
		ATF_REQUIRE_EQ(0, mkfifo("hardened.next", 0600));
		ATF_CHECK(!reload(&why));
		ATF_CHECK_MSG(strstr(why.detail, "hardened.next") != NULL, "%s",
		    why.detail);
		ATF_CHECK(both_are(texts[i - 1]));
		ATF_CHECK_EQ(0, changes);
		ATF_REQUIRE_EQ(0, unlink("hardened.next"));
		ATF_CHECK_MSG(reload(&why), "cause %u", why.cause);
		ATF_CHECK(both_are(texts[i]));
		ATF_CHECK_EQ(2, changes);
	}
	passwords_free();
}

/* In a cluster the operator creates a Secret, so the error has to name it. */
TEST(missing_password_in_cluster_names_secret)
{
	struct conf cluster = {.set.mesh = "weave",
	    .set.encryption = CONF_ENCRYPTION_REQUIRED,
	    .set.kubernetes = true};
	char error[CONF_ERROR_MAX];
	struct passwords_read read;

	if (password_exists(&cluster))
		atf_tc_skip("this host has a password");
	ATF_REQUIRE(!passwords_read(&cluster, &read, error));
	ATF_CHECK_MSG(strstr(error, "the Secret") != NULL, "%s", error);
}
