/* Any client can cause a check of the files, so each is read only if needed. */
#include <sys/stat.h>

#include "regress/unit/parent/parent_fixture.h"
#include "weaved/parent/keys/passwords.h"
#include "weaved/parent/state/files.h"

static const struct password_source source = {PASSWORD_FILE, "password"};
static ino_t inode = 1; /* of all files */
static uint32_t serial = 1;

SPY_AS(struct conf *, conf_load, NULL, NULL, const struct conf_source *from,
    char error[CONF_ERROR_MAX]);
SPY_AS(int, conf_file_read, 1, -1, const char *file, size_t max, char **data,
    size_t *len, char error[CONF_ERROR_MAX]);
SPY_AS(struct password *, password_read, NULL, NULL, const char *path,
    char error[CONF_ERROR_MAX]);
SPY_OK(files_ranges_differ, void);
SPY_AS(struct keyring *, passwords_keyring,
    kind == PASSWORD_COMMON ? OPAQUE : NULL, NULL, enum password_kind kind);
SPY_AS(const struct password_source *, keyring_source, &source, NULL,
    const struct keyring *keyring);

FAKE(struct password_slot, keyring_slot, const struct keyring *keyring,
    size_t index)
{
	return (struct password_slot){NULL, serial};
}

FAKE(int, stat, const char *path, struct stat *file)
{
	*file = (struct stat){.st_mode = S_IFREG, .st_ino = inode};
	return 0;
}

/* Returns the reads of configuration, ranges, password and identity. */
static const char *
check(bool reloaded)
{
	static const struct parent_options options;
	static char text[64];

	parent.options = &options;
	parent_warn_stale(reloaded);
	snprintf(text, sizeof(text), "%u %u %u %u", calls("conf_load"),
	    calls("files_ranges_differ"), calls("password_read"),
	    calls("conf_file_read"));
	return text;
}

TEST(file_is_read_after_its_change_or_that_of_what_is_in_force)
{
	ATF_CHECK_STREQ("1 0 1 2", check(false));
	conf.set.host_ranges[0] = '/';
	ATF_CHECK_STREQ("0 1 0 0", check(false));
	ATF_CHECK_STREQ("0 0 0 0", check(false));
	ATF_CHECK_STREQ("1 1 1 0", check(true));
	serial++;
	ATF_CHECK_STREQ("0 0 1 0", check(false));
	inode++;
	ATF_CHECK_STREQ("1 1 1 2", check(false));
}
