#include "weavectl/setup/service.h"

#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <libgen.h>
#include <limits.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

#include "version.h"
#include "weavectl/command.h"
#include "common/files/replace.h"

#define CONF_DIRECTORY "/etc/weaved"
#define CONF_FILE CONF_DIRECTORY "/weaved.conf"
#define PASSWORD_FILE CONF_DIRECTORY "/password"
#define SETTINGS_MAX (1 << 20) /* bytes that "weaved -nv" may print */

static bool run(const char *, const char *, const char *, char *);
static bool has_systemd(void);
static bool control(const char *);
static bool load_settings(struct service *);
static bool check_daemon(struct service *, const struct call *);
static bool has_line(const char *);

/*
 * Runs a program with up to two arguments. Its output goes to "output", which
 * has SETTINGS_MAX zeros, or else nowhere. It prints its own errors.
 */
static bool
run(const char *program, const char *first, const char *second, char *output)
{
	const char *inherited = getenv("PATH");
	char path[PATH_MAX];
	FILE *out = tmpfile();
	int status = -1;
	pid_t child;

	/* After su(1) without "-", PATH lacks the directories of daemons. */
	snprintf(path, sizeof(path), "%s:/usr/local/sbin:/usr/sbin:/sbin",
	    inherited != NULL ? inherited : "/usr/bin:/bin");
	if (out == NULL || (child = fork()) == -1) {
		print_error("cannot run %s: %s", program, strerror(errno));
	} else if (child == 0) {
		dup2(fileno(out), STDOUT_FILENO);
		closefrom(STDERR_FILENO + 1);
		setenv("PATH", path, 1);
		unsetenv("WEAVE_PASSWORD"); /* the service does not get it */
		execlp(program, program, first, second, (char *)NULL);
		print_error("cannot run %s: %s", program, strerror(errno));
		_exit(EXIT_FAILED);
	} else if (waitpid(child, &status, 0) == child && output != NULL &&
	    pread(fileno(out), output, SETTINGS_MAX - 1, 0) == -1)
		status = -1;
	if (out != NULL)
		fclose(out);
	return status == 0;
}

static bool
has_systemd(void)
{
	return access("/run/systemd/system", F_OK) == 0;
}

static bool
control(const char *verb)
{
	return has_systemd() ? run("systemctl", verb, "weaved", NULL)
			     : run("/etc/init.d/weaved", verb, NULL, NULL);
}

const char *
service_get(const json_t *settings, const char *key)
{
	const char *value = json_string_value(json_object_get(settings, key));

	return value != NULL ? value : "";
}

static bool
load_settings(struct service *service)
{
	char *text = calloc(1, SETTINGS_MAX);

	if (text != NULL && run("weaved", "-nv", NULL, text))
		service->settings = settings_parse(text);
	free(text);
	service->password_file =
	    service_get(service->settings, "password-file");
	if (service->password_file[0] == '\0')
		service->password_file = PASSWORD_FILE;
	return service->settings != NULL;
}

/* A running daemon may have its password from another source than the file. */
static bool
check_daemon(struct service *service, const struct call *call)
{
	const struct ctl_show show = {CTL_SHOW_STATUS};
	char ignored[CTLCLIENT_ERROR_MAX];
	struct report report = {0};
	struct ctlclient *link = access(call->path, F_OK) == -1
	    ? NULL
	    : ctlclient_open(call->path, "weavectl " VERSION,
		  CTLCLIENT_TIMEOUT_MS, ignored);
	bool ok;

	service->ran = link != NULL &&
	    ctlclient_query(link, CTL_SHOW, &show, sizeof(show), report_add,
		&report, ignored) == 0;
	ok = !service->ran ||
	    (strcmp(report.status.password_source, service->password_file) ==
		    0 &&
		service_has_password(service));
	if (!ok)
		print_error("weaved runs already, and not with the password in "
			    "%s; stop it first",
		    service->password_file);
	report_free(&report);
	ctlclient_close(link);
	return ok;
}

bool
service_open(struct service *service, struct call *call)
{
	const char *socket;

	*service = (struct service){.conf = -1};
	if (geteuid() != 0) {
		print_error("%s: only root can do that", call->command->words);
		return false;
	}
	if (sodium_init() == -1 ||
	    (mkdir(CONF_DIRECTORY, 0755) == -1 && errno != EEXIST) ||
	    (service->conf = open(CONF_FILE,
		 O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0644)) == -1 ||
	    flock(service->conf, LOCK_EX) == -1 ||
	    (service->conf_size = lseek(service->conf, 0, SEEK_END)) == -1) {
		print_error("%s: %s", CONF_FILE, strerror(errno));
		return false;
	}
	if (!load_settings(service))
		return false;
	socket = service_get(service->settings, "control-socket");
	if (strcmp(call->path, socket) != 0)
		print_error(
		    "%s sets up the service, whose socket is %s, not %s",
		    call->command->words, socket, call->path);
	else if (strcmp(service_get(service->settings, "encryption"), "none") ==
	    0)
		print_error(
		    "%s needs a password, but %s has \"encryption: none\"",
		    call->command->words, CONF_FILE);
	else
		return check_daemon(service, call);
	return false;
}

void
service_close(struct service *service)
{
	json_decref(service->settings);
	if (service->conf != -1)
		close(service->conf);
}

static bool
has_line(const char *key)
{
	FILE *file = fopen(CONF_FILE, "re");
	char line[256];
	bool found = false;

	while (
	    file != NULL && !found && fgets(line, sizeof(line), file) != NULL)
		found = strncmp(line, key, strlen(key)) == 0 &&
		    line[strlen(key)] == ':';
	if (file != NULL)
		fclose(file);
	return found;
}

/* Begins with a newline, because the file may lack its last one. */
bool
service_set(struct service *service, const char *key, const char *value)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyz0123456789./";
	const char *now = service_get(service->settings, key);
	const char *gap = service->conf_changed ? "" : "\n";
	json_t *string;
	char *quoted;
	bool done;

	if (strcmp(now, value) == 0)
		return true;
	if (has_line(key)) {
		print_error("%s sets %s to \"%s\", but the mesh needs \"%s\"; "
			    "remove that line",
		    CONF_FILE, key, now, value);
		return false;
	}
	quoted = json_dumps(string = json_string(value), JSON_ENCODE_ANY);
	service->conf_changed = true;
	done = quoted != NULL &&
	    dprintf(service->conf, "%s%s: %s\n", gap, key,
		value[strspn(value, plain)] == '\0' ? value : quoted) > 0 &&
	    fsync(service->conf) == 0;
	if (!done)
		print_error("%s: %s", CONF_FILE, strerror(errno));
	free(quoted);
	json_decref(string);
	return done;
}

bool
service_has_password(const struct service *service)
{
	struct stat st;

	return lstat(service->password_file, &st) == 0 || errno != ENOENT;
}

bool
service_read_password(const char *path, char password[TOKEN_PASSWORD_MAX + 1])
{
	char bytes[TOKEN_PASSWORD_MAX + 2];
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	ssize_t len = fd == -1 ? -1 : read(fd, bytes, sizeof(bytes));
	bool ok;

	if (len > 0 && bytes[len - 1] == '\n')
		len--;
	ok = len > 0 && len <= TOKEN_PASSWORD_MAX &&
	    memchr(bytes, '\0', (size_t)len) == NULL;
	if (ok) {
		memcpy(password, bytes, (size_t)len);
		password[len] = '\0';
	} else
		print_error("%s: %s", path,
		    len == -1 ? strerror(errno) : "has no usable password");
	explicit_bzero(bytes, sizeof(bytes));
	if (fd != -1)
		close(fd);
	return ok;
}

bool
service_write_password(struct service *service, const char *password)
{
	const char *path = service->password_file;
	char line[TOKEN_PASSWORD_MAX + 2], copy[PATH_MAX];
	int len = snprintf(line, sizeof(line), "%s\n", password), directory;

	strlcpy(copy, path, sizeof(copy));
	directory = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	strlcpy(copy, path, sizeof(copy));
	service->password_written = directory != -1 &&
	    replace_file(directory, basename(copy), line, (size_t)len) == 0;
	if (!service->password_written)
		print_error("%s: %s", path, strerror(errno));
	explicit_bzero(line, sizeof(line));
	if (directory != -1)
		close(directory);
	return service->password_written;
}

bool
service_start(struct service *service, struct call *call)
{
	if (!run("weaved", "-n", NULL, NULL)) {
		service_undo(service, false);
		return false;
	}
	if ((!has_systemd() || control("enable")) &&
	    control(service->conf_changed ? "restart" : "start") &&
	    call_connect(call, CTLCLIENT_TIMEOUT_MS) != NULL)
		return true;
	print_error("weaved does not start; to see why, run: journalctl -u "
		    "weaved. Then repeat this command");
	return false;
}

void
service_undo(struct service *service, bool started)
{
	if (started && !service->ran)
		control("stop");
	if (service->password_written)
		unlink(service->password_file);
	if (service->conf_changed &&
	    ftruncate(service->conf, service->conf_size) == -1)
		print_error("%s: %s", CONF_FILE, strerror(errno));
	service->password_written = service->conf_changed = false;
}
