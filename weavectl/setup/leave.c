/*
 * The last step of "weavectl leave". If init or join has set the host up,
 * removes the password, so that the host cannot rejoin by accident, and the
 * next init starts a new mesh. The password is kept if the operator wrote it,
 * or if the settings make the host rejoin anyway.
 */
#include <errno.h>
#include <jansson.h>
#include <limits.h>
#include <net/if.h>
#include <unistd.h>

#include "common/files/history.h"
#include "common/files/membership.h"
#include "weavectl/client/call.h"
#include "weavectl/setup/programs.h"
#include "weavectl/setup/service.h"
#include "weavectl/setup/setup.h"

#define PASSWORD_REMOVED                                              \
	"the password is removed, so weaved starts again only after " \
	"weavectl init or weavectl join"

/* Returns true if a daemon with these settings finds its mesh again. */
static bool
will_rejoin(const json_t *settings)
{
	return json_array_size(json_object_get(settings, "peers")) > 0 ||
	    strcmp(service_get(settings, "kubernetes"), "yes") == 0;
}

/*
 * Returns true if the daemon was the service, and weavectl has written its
 * password. The path comes from a child of the daemon, so it counts only if the
 * configuration agrees.
 */
static bool
may_remove_password(const struct call *call, const char *path)
{
	json_t *settings = programs_settings((const char *[]){NULL}, true);
	bool found = settings != NULL && !will_rejoin(settings) &&
	    strcmp(service_get(settings, "control-socket"), call->path) == 0 &&
	    strcmp(service_password_file(settings), path) == 0 &&
	    service_owns_password(path);

	json_decref(settings);
	return found;
}

/* Also removes the files of an unfinished rotation. */
static bool
remove_password(const char *path)
{
	static const char *const suffixes[] = {".next", ".prev", ".pair", ""};
	char file[PATH_MAX];

	for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]); i++) {
		snprintf(file, sizeof(file), "%s%s", path, suffixes[i]);
		if (unlink(file) == -1 && errno != ENOENT) {
			print_error("%s: %s", file, strerror(errno));
			return false;
		}
	}
	history_remove(path);
	return true;
}

/* Stops and disables the service. Returns false if the password must stay. */
static bool
undo_setup(const struct call *call, const char *path)
{
	if (!may_remove_password(call, path) || !programs_control("stop") ||
	    !remove_password(path))
		return false;
	if (programs_have_systemd())
		programs_control("disable");
	return true;
}

static bool
has_left(const struct call *call, const json_t *settings)
{
	return strcmp(service_get(settings, "control-socket"), call->path) ==
	    0 &&
	    !membership_has_id(service_get(settings, "state-directory")) &&
	    if_nametoindex(service_get(settings, "bridge")) == 0;
}

static void
finish_leave(const struct call *call, const char *path)
{
	if (access(path, F_OK) == -1)
		print_error("nothing changed: this host is in no mesh");
	else if (undo_setup(call, path))
		print_error(PASSWORD_REMOVED);
	else
		print_error(
		    "nothing changed: this host is in no mesh, but keeps the password in %s",
		    path);
}

bool
setup_leave_again(const struct call *call)
{
	json_t *settings;
	bool left;

	if (geteuid() != 0 || access(call->path, F_OK) == 0)
		return false;
	settings = programs_settings((const char *[]){NULL}, true);
	left = settings != NULL && has_left(call, settings);
	if (left)
		finish_leave(call, service_password_file(settings));
	json_decref(settings);
	return left;
}

void
setup_leave(const struct call *call, const struct ctl_status *status,
    const json_t *settings)
{
	const char *path = status->password_source, *outlook;

	if (settings == NULL || will_rejoin(settings))
		outlook =
		    "this host rejoins the mesh when weaved starts again, "
		    "as at the next boot; to prevent that, run: "
		    "systemctl disable weaved";
	else if (undo_setup(call, path))
		outlook = PASSWORD_REMOVED;
	else
		outlook =
		    "the configuration and any password remain, so at its "
		    "next start weaved runs alone until a member dials "
		    "it; to prevent that, run: systemctl disable weaved";
	if (!call->json && fflush(stdout) == 0)
		print_error("%s", outlook);
}
