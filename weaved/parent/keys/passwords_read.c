/* Reads and checks the passwords; see passwords_read.h. */
#include <string.h>

#include "weaved/parent/keys/passwords_read.h"
#include "weaved/parent/password/placeholder.h"
#include "weaved/parent/resources/context.h"

#define PASSWORD_LEN_MIN 8

/*
 * The common password is not needed if only version 3 of the protocol is in use
 * and the option password-hardened names another password for that version.
 */
static bool
needs_common(const struct conf *conf)
{
	return conf->set.encryption != CONF_ENCRYPTION_NONE &&
	    (conf->password_hardened == NULL ||
		conf->set.protocol != CONF_PROTOCOL_HARDENED);
}

static bool
needs_hardened(const struct conf *conf)
{
	return conf->set.encryption != CONF_ENCRYPTION_NONE &&
	    conf->password_hardened != NULL &&
	    conf->set.protocol != CONF_PROTOCOL_WEAVE;
}

static void
explain_no_password(const struct conf *conf, char error[CONF_ERROR_MAX])
{
	const char *commands = "run weavectl init or weavectl join, or ";
	const char *variable = "set WEAVE_PASSWORD";

	if (conf->set.kubernetes) {
		commands = "";
		variable =
		    "create the Secret that the manifest names for WEAVE_PASSWORD";
	}
	snprintf(error, CONF_ERROR_MAX,
	    "no password: %swrite one to %s (mode 0600), %s, or "
	    "set encryption: none",
	    commands, PASSWORD_PATH, variable);
}

bool
passwords_read(const struct conf *conf, struct passwords_read *read,
    char error[CONF_ERROR_MAX])
{
	struct password_source *source = &read->source[PASSWORD_HARDENED];

	memset(read, 0, sizeof(*read));
	if (needs_common(conf)) {
		read->password[PASSWORD_COMMON] =
		    password_load(conf, &read->source[PASSWORD_COMMON], error);
		if (read->password[PASSWORD_COMMON] == NULL) {
			if (error[0] == '\0')
				explain_no_password(conf, error);
			return false;
		}
	}
	if (!needs_hardened(conf))
		return true;
	source->origin = PASSWORD_FILE;
	strlcpy(source->path, conf->password_hardened, sizeof(source->path));
	read->password[PASSWORD_HARDENED] = password_read(source->path, error);
	if (read->password[PASSWORD_HARDENED] != NULL)
		return true;
	passwords_free_read(read);
	return false;
}

/*
 * Returns advice if anybody can guess the password, or else NULL. A mesh that
 * comes from Weave Net must be able to start with the short one that it has.
 */
static const char *
guessable_advice(const struct conf *conf, const struct password *password)
{
	if (password->len < PASSWORD_LEN_MIN &&
	    conf->set.protocol == CONF_PROTOCOL_HARDENED)
		return "give all hosts one of at least 8 characters; a mesh "
		       "that runs gets it by: weavectl password rotate --mesh "
		       "--generate";
	return password_placeholder_advice(password);
}

bool
passwords_is_guessable(const struct password *password)
{
	return guessable_advice(parent.conf, password) != NULL;
}

bool
passwords_are_kept(const struct conf *conf)
{
	return conf->set.kubernetes ||
	    conf->set.password_reload == CONF_PASSWORD_ROTATE;
}

const struct password *
passwords_last_in_use(
    const struct prev_password_entry entries[PREV_PASSWORDS_MAX])
{
	return entries[0].password != NULL ? entries[0].password
					   : entries[1].password;
}

/* Returns true if the previous daemon has saved a password that is secret. */
static bool
has_saved_secret(
    const struct conf *conf, const struct state *state, size_t kind)
{
	struct prev_password_entry entries[PREV_PASSWORDS_MAX];
	struct prev_password_file *file = NULL;
	uint8_t secret[MEMFILE_SECRET_LEN];
	const struct password *last;
	bool has;

	if (state != NULL && passwords_are_kept(conf) &&
	    state_secret(state, secret, sizeof(secret)) == 0)
		file = prev_password_new(
		    conf->control_socket, secret, kind == PASSWORD_HARDENED);
	explicit_bzero(secret, sizeof(secret));
	prev_password_load(file, entries);
	last = passwords_last_in_use(entries);
	has = last != NULL && guessable_advice(conf, last) == NULL;
	for (size_t i = 0; i < PREV_PASSWORDS_MAX; i++)
		password_free(entries[i].password);
	prev_password_free(file);
	return has;
}

bool
passwords_are_secret(const struct conf *conf, const struct state *state,
    const struct passwords_read *read, char error[CONF_ERROR_MAX])
{
	for (size_t i = 0; i < PASSWORD_KINDS; i++) {
		const char *advice = read->password[i] == NULL
		    ? NULL
		    : guessable_advice(conf, read->password[i]);

		if (advice == NULL || has_saved_secret(conf, state, i))
			continue;
		snprintf(error, CONF_ERROR_MAX,
		    "the password in %.200s is a public text or too short, so anybody could join this mesh; %s",
		    read->source[i].path, advice);
		return false;
	}
	return true;
}

bool
passwords_refuse_guessable(
    const struct passwords_read *read, size_t kind, struct reason *warning)
{
	const char *advice =
	    guessable_advice(parent.conf, read->password[kind]);

	if (advice != NULL)
		reason_set(warning, CAUSE_PASSWORD_KEPT,
		    DETAIL("%.80s", read->source[kind].path), advice);
	return advice != NULL;
}

void
passwords_check_read(const struct passwords_read *read, struct reason *warning)
{
	for (size_t i = 0; i < PASSWORD_KINDS; i++)
		if (read->password[i] != NULL)
			password_warn_of_stray_text(
			    read->password[i], &read->source[i], warning);
}

void
passwords_free_read(struct passwords_read *read)
{
	for (size_t i = 0; i < PASSWORD_KINDS; i++) {
		password_free(read->password[i]);
		read->password[i] = NULL;
	}
}
