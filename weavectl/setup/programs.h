/*
 * Runs other programs for init, join and leave: weaved, to read and check its
 * configuration, and the service manager.
 */
#ifndef WEAVECTL_SETUP_PROGRAMS_H
#define WEAVECTL_SETUP_PROGRAMS_H

#include <stdbool.h>

struct json_t;

/*
 * Returns the settings that weaved would have with these arguments, whose list
 * ends with NULL. On failure returns NULL, and prints why unless "quiet".
 */
struct json_t *programs_settings(const char *const *arguments, bool quiet);
/*
 * Like programs_settings(), with the arguments of the daemon that runs at this
 * control socket. They are read from /proc, so a compromised child of the
 * daemon cannot change the result.
 */
struct json_t *programs_daemon_settings(const char *socket);
/* Checks the configuration and the password. Prints what is wrong. */
bool programs_check(void);
/*
 * "verb" is start, stop or restart, or for systemd also enable, disable or
 * is-enabled.
 */
bool programs_control(const char *verb);
bool programs_have_systemd(void);

#endif
