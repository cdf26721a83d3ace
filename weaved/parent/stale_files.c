/*
 * Warns of files that a restart would read, if they differ from what is in
 * force. No warning quotes a file, because any user can read the status.
 */
#include <sodium.h>
#include <string.h>

#include "weaved/parent/keys/passwords.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/resources/host_ranges.h"

#define IDENTITY_MAX 4096 /* bytes */

struct watched {
	struct stat seen;
	struct finding_slot stale;
};

/* A file of the state directory that is written only at the start. */
struct identity {
	const char *name;
	struct watched file;
	uint8_t hash[crypto_generichash_BYTES]; /* zeros until it was read */
};

/*
 * Records what stat(2) shows, and returns true if the file must be read again.
 * Any client can cause a check, so a file is read only if it has changed or if
 * "force" is true.
 */
static bool
poll_change(struct watched *watched, const char *path, bool force)
{
	const struct stat seen = watched->seen;
	struct stat file = {0};

	if (stat(path, &file) == 0 && !S_ISREG(file.st_mode))
		return false;
	watched->seen = file;
	return force || file.st_ino != seen.st_ino ||
	    file.st_size != seen.st_size ||
	    timespeccmp(&file.st_ctim, &seen.st_ctim, !=);
}

static void
check_conf(bool reloaded)
{
	static struct watched file;
	const struct conf_source *source = &parent.options->source;
	const char *key,
	    *path = source->file != NULL ? source->file : CONF_PATH;
	char error[CONF_ERROR_MAX];
	struct reason why = {0};
	struct conf *conf;

	if (!poll_change(&file, path, reloaded))
		return;
	if ((conf = conf_load(source, error)) == NULL)
		reason_set(&why, CAUSE_CONF_BROKEN, path);
	else if ((key = conf_difference(parent.conf, conf, true)) != NULL)
		reason_set(&why, CAUSE_RESTART_DUE, key, path);
	else if ((key = conf_difference(parent.conf, conf, false)) != NULL)
		reason_set(&why, CAUSE_RELOAD_DUE, key, path);
	conf_free(conf);
	finding_set(&file.stale, &why);
}

static void
check_ranges(bool reloaded)
{
	static struct watched file;
	const char *path = parent.conf->set.host_ranges;
	struct reason why = {0};

	if (path[0] != '/' || !poll_change(&file, path, reloaded))
		return;
	if (host_ranges_differ())
		reason_set(&why, CAUSE_RELOAD_DUE, "host-ranges", path);
	finding_set(&file.stale, &why);
}

/* Checks a password file. During a rotation it may hold either password. */
static void
check_password(enum password_kind kind, bool reloaded)
{
	static struct watched files[PASSWORD_KINDS];
	/* serials of the passwords with which the file was last compared */
	static uint32_t compared[PASSWORD_KINDS][PASSWORD_SLOTS];
	const struct keyring *keyring = passwords_keyring(kind);
	char error[CONF_ERROR_MAX];
	struct password *password;
	struct reason why = {0};
	const char *path;
	bool force = reloaded;

	if (keyring == NULL)
		return;
	for (size_t i = 0; i < PASSWORD_SLOTS; i++) {
		const uint32_t serial = keyring_slot(keyring, i).serial;

		if (serial != compared[kind][i])
			force = true;
		compared[kind][i] = serial;
	}
	path = keyring_source(keyring)->path;
	if (keyring_source(keyring)->origin == PASSWORD_ENVIRONMENT ||
	    !poll_change(&files[kind], path, force))
		return;
	if ((password = password_read(path, error)) == NULL)
		reason_set(&why, CAUSE_CONF_BROKEN, DETAIL("%.300s", path));
	else if (!password_equal(password, keyring_slot(keyring, 0).password) &&
	    !password_equal(password, keyring_slot(keyring, 1).password))
		reason_set(&why, CAUSE_PASSWORD_STALE, DETAIL("%.300s", path));
	password_free(password);
	finding_set(&files[kind].stale, &why);
}

static void
check_identity(struct identity *identity)
{
	char path[PATH_MAX], error[CONF_ERROR_MAX], *data;
	uint8_t hash[sizeof(identity->hash)] = {0};
	struct reason why = {0};
	size_t len;

	snprintf(path, sizeof(path), "%s/%s", parent.conf->state_directory,
	    identity->name);
	if (!poll_change(&identity->file, path, false))
		return;
	if (conf_file_read(path, IDENTITY_MAX, &data, &len, error) == 0) {
		crypto_generichash(
		    hash, sizeof(hash), (uint8_t *)data, len, NULL, 0);
		freezero(data, len);
	}
	if (sodium_is_zero(identity->hash, sizeof(hash)))
		memcpy(identity->hash, hash, sizeof(hash));
	if (memcmp(identity->hash, hash, sizeof(hash)) != 0)
		reason_set(&why, CAUSE_IDENTITY_STALE, DETAIL("%.300s", path));
	finding_set(&identity->file.stale, &why);
}

void
parent_warn_stale(bool reloaded)
{
	static struct identity name = {"name"}, key = {"host-key"};

	check_conf(reloaded);
	check_ranges(reloaded);
	for (enum password_kind i = 0; i < PASSWORD_KINDS; i++)
		check_password(i, reloaded);
	check_identity(&name);
	check_identity(&key);
}
