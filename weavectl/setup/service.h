/*
 * The installed service: its configuration file, its password file and its
 * unit. Changes can be undone, so that a failed command leaves the host as it
 * was. Functions that fail print why.
 */
#ifndef WEAVECTL_SETUP_SERVICE_H
#define WEAVECTL_SETUP_SERVICE_H

#include <sys/types.h>

#include "weavectl/call.h"
#include "weavectl/setup/token.h"

struct json_t;

struct service {
	struct json_t *settings; /* as the daemon would read them */
	const char *password_file;
	int conf; /* weaved.conf, locked against another init or join */
	off_t conf_size; /* its size before the first change */
	bool conf_changed;
	bool password_written;
	bool ran; /* the daemon answered before any change */
};

/* Fails unless the caller is root, and the service is for a plain host. */
bool service_open(struct service *service, struct call *call);
void service_close(struct service *service);
/* Returns the value of a setting, or "". */
const char *service_get(const struct json_t *settings, const char *key);
/* Fails if the configuration file gives the setting another value. */
bool service_set(struct service *service, const char *key, const char *value);
bool service_has_password(const struct service *service);
bool service_read_password(
    const char *path, char password[TOKEN_PASSWORD_MAX + 1]);
bool service_write_password(struct service *service, const char *password);
/* Checks the configuration, and enables and starts the service with it. */
bool service_start(struct service *service, struct call *call);
/* Undoes the changes of the files, and stops a daemon that runs with them. */
void service_undo(struct service *service, bool started);

#endif
