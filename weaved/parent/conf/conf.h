/*
 * The configuration (weaved.conf(5)), from the command line, the environment,
 * the file and the defaults, in this order of precedence. A new configuration
 * is read and checked as a whole before it replaces the old one.
 */
#ifndef PARENT_CONF_CONF_H
#define PARENT_CONF_CONF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "weaved/ipc/settings.h"

#define CONF_PATH "/etc/weaved/weaved.conf"
#define CONF_FILE_MAX 65536 /* maximum size of the configuration file, bytes */
#define CONF_PEERS_MAX 1024
#define CONF_ERROR_MAX 512

/* The settings, and what only the parent needs: peers and paths. */
struct conf {
	struct settings set;
	char **peers; /* targets, each "host[:port]", without duplicates */
	size_t npeers;
	/* path of the password file, or NULL if not given */
	char *password_file;
	/*
	 * path of the password file for protocol version 3, or NULL if version
	 * 3 has no password of its own
	 */
	char *password_hardened;
	/*
	 * the field password_file comes from option -o, which takes precedence
	 * over WEAVE_PASSWORD
	 */
	bool password_file_option;
	bool subnet_from_init; /* see common/files/init_subnet.h */
	char *control_socket; /* absolute path of at most 107 bytes */
	char *state_directory; /* absolute path */
	/* directory of the Kubernetes service account, an absolute path */
	char *kubernetes_account;
	char *docker_directory; /* contains docker.sock and docker/plugins */
};

/* Where the configuration comes from. The strings belong to the caller. */
struct conf_source {
	/*
	 * path of the configuration file, or NULL for CONF_PATH, which may be
	 * missing
	 */
	const char *file;
	const char **options; /* "key=value" of each -o, in order */
	size_t noptions;
	/*
	 * peers from the command line, which are added to the configured ones
	 */
	const char **peers;
	size_t npeers;
	/* variables as in environ(7), or NULL if there are none */
	char *const *environment;
};

/*
 * Reads all sources. Returns a new configuration, or NULL with one line in
 * error, such as "FILE:LINE: what", "-o KEY: what" or "WEAVE_MTU: what".
 */
struct conf *conf_load(
    const struct conf_source *source, char error[CONF_ERROR_MAX]);
/*
 * Like conf_load(), but reads only the "len" bytes at "data". Error messages
 * give "file" as the name of their file.
 */
struct conf *conf_parse_buffer(
    const char *file, const void *data, size_t len, char error[CONF_ERROR_MAX]);
void conf_free(struct conf *conf);
/*
 * Prints the configuration as canonical YAML with all keys. If conf_load()
 * reads this text, it returns an equal configuration. Returns 0, or -1 if
 * writing fails.
 */
int conf_print(const struct conf *conf, FILE *out);
/*
 * Checks the address of a target: a host name or an IP address, with or
 * without a port. If it is invalid, returns false and writes the reason, one
 * line, to "error".
 */
bool conf_check_peer(const char *text, char error[CONF_ERROR_MAX]);
/*
 * Calls on_ignored() for each variable of Weave Net, and for each flag in
 * EXTRA_ARGS, that is set but has no effect in weaved.
 */
void conf_environment_ignored(
    const struct conf_source *source, void (*on_ignored)(const char *name));
/*
 * Returns the name of the first key that differs, or NULL. Compares the keys
 * that a reload cannot change if "fixed" is true, and otherwise the others.
 */
const char *conf_difference(
    const struct conf *a, const struct conf *b, bool fixed);
/*
 * Returns true if a reload can replace the configuration "running" by "wanted".
 * For that, each key whose value cannot change while the daemon runs must have
 * the same value in both. Otherwise returns false, and "error" names the first
 * such key that differs.
 */
bool conf_can_reload(const struct conf *running, const struct conf *wanted,
    char error[CONF_ERROR_MAX]);

/*
 * Reads a whole file into *data, which the caller must free, and returns 0.
 * Otherwise writes the reason to "error". It then returns 1 if there is no such
 * file, and -1 if, for example, it is a directory or has more than "max" bytes.
 */
int conf_file_read(const char *file, size_t max, char **data, size_t *len,
    char error[CONF_ERROR_MAX]);

#endif
