/* The files and the unit that "init", "join" and "leave" change. */
#include "regress/unit/weavectl/setup/host_fixture.h"
#include "weavectl/setup/setup.h"

#define CAPTURED(call) (capture_begin(), capture_end(call))

static struct call call = {&(const struct command){"init"}, .path = "socket"};
static struct service service;

static void
open_service(void)
{
	ctlclient_close(call.link);
	call.link = NULL;
	ATF_REQUIRE(service_open(&service, &call));
}

static void
check_refused(const char *why)
{
	ATF_CHECK(!CAPTURED(service_open(&service, &call)));
	CHECK_HAS(printed.err, why);
	ATF_CHECK_EQ(1, occurrences(printed.err, "\n"));
	service_close(&service);
}

static bool
set(const char *key, const char *value)
{
	return CAPTURED(service_set(&service, &key, &value, 1));
}

TEST(unsuitable_host_is_refused)
{
	new_host();
	host.uid = 1000;
	check_refused("only root");
	new_host();
	host.refused = "settings";
	check_refused("settings fails");
	new_host();
	put_file(CONF, "a", "control-socket: other\n");
	check_refused("whose socket is other, not socket");
	new_host();
	put_file(CONF, "a", "encryption: none\n");
	check_refused("needs a password");
	running_host("secret");
	strlcpy(host.status.password_source, "WEAVE_PASSWORD", CTL_TEXT_MAX);
	check_refused("runs already");
	running_host("secret");
	unlink(PASSWORD);
	check_refused("runs already");
}

TEST(missing_directory_is_made_and_a_dead_daemon_does_not_count)
{
	new_host();
	ATF_REQUIRE(unlink(CONF) == 0 && rmdir("etc/weaved") == 0);
	errno = 0;
	open_service();
	ATF_CHECK(access(CONF, F_OK) == 0);
	service_close(&service);
	ATF_CHECK(fcntl(service.conf, F_GETFD) == -1);
	for (int i = 0; i < 2; i++) {
		running_host("secret");
		host.refused = i == 0 ? "connect" : "show";
		open_service();
		ATF_CHECK(!service.was_running);
		service_close(&service);
	}
}

TEST(setting_is_appended_unless_the_file_has_another_value)
{
	new_host();
	put_file(CONF, "w", "port: 7000\nmesh-other: x\n");
	open_service();
	ATF_CHECK(set("port", "7000"));
	ATF_CHECK(!set("port", "6783"));
	CHECK_HAS(printed.err, "sets port to \"7000\"");
	ATF_CHECK(set("mesh", "a: #b"));
	CHECK_TEXT(
	    "port: 7000\nmesh-other: x\n\nmesh: \"a: #b\"\n", contents(CONF));

	/* The file has vanished, so the daemon does not see the new line. */
	unlink(CONF);
	ATF_CHECK(!set("mtu", "1400"));
	CHECK_HAS(printed.err, "repeat the command:\nmtu: 1400\n");

	service_close(&service);
}

TEST(password_is_one_line_of_limited_length)
{
	char text[TOKEN_PASSWORD_MAX + 2] = "", password[sizeof(text)];

	new_host();
	open_service();
	ATF_CHECK(!service_has_password(&service));
	ATF_CHECK(!CAPTURED(service_read_password(PASSWORD, password)));
	CHECK_HAS(printed.err, strerror(ENOENT));
	put_file(PASSWORD, "w", memset(text, 'a', TOKEN_PASSWORD_MAX));
	ATF_CHECK(service_read_password(PASSWORD, password));
	CHECK_TEXT(text, password);
	put_file(PASSWORD, "a", "a");
	ATF_CHECK(!service_read_password(PASSWORD, password));
	put_file(PASSWORD, "w", "a");
	ATF_REQUIRE_EQ(0, truncate(PASSWORD, 2));
	ATF_CHECK(!service_read_password(PASSWORD, password));

	/* A file that cannot be examined must not be overwritten. */
	service_close(&service);
	put_file(CONF, "a", "password-file: " CONF "/password\n");
	open_service();
	ATF_CHECK(service_has_password(&service));
	ATF_CHECK(!CAPTURED(service_write_password(&service, "new")));
	CHECK_HAS(printed.err, strerror(ENOTDIR));
	ATF_CHECK(!CAPTURED(service_start(&service, false)));
	ATF_CHECK_EQ(1, occurrences(printed.err, "\n"));
	service_close(&service);
	new_host();
	open_service();
	ATF_REQUIRE(service_write_password(&service, "new"));
	host.disk_fails = true;
	ATF_CHECK(!CAPTURED(service_start(&service, false)));
	CHECK_HAS(printed.err, strerror(EIO));
	service_close(&service);
}

static void
check_undo(const char *wanted)
{
	open_service();
	ATF_REQUIRE(service_start(&service, true));
	host.orders[0] = '\0';
	service_undo(&service);
	CHECK_TEXT(wanted, host.orders);
	service_close(&service);
}

TEST(undo_erases_only_what_the_new_daemon_has_made)
{
	new_host();
	check_undo("erase;stop;");
	new_host();
	host.has_bridge = true;
	check_undo("stop;");
	new_host();
	put_file("state/name", "w", "");
	check_undo("stop;");
	running_host("secret");
	check_undo("restart;");
	CHECK_TEXT("secret", contents(PASSWORD));
}

static void
print_next(void)
{
	open_service();
	capture_begin();
	service_print_next(&service);
	capture_end(0);
	service_close(&service);
}

TEST(last_steps_suit_the_host)
{
	new_host();
	host.systemd = false;
	service_enable(&(struct service){0});
	CHECK_TEXT("", host.orders);
	print_next();
	CHECK_HAS(printed.err, "weavectl join --docker");
	put_file(CONF, "a", "docker: yes\n");
	print_next();
	ATF_CHECK(strstr(printed.err, "Docker") == NULL);
	call.json = true;
	print_next();
	CHECK_TEXT("", printed.err);
}

/* "text" has the settings of the daemon that has left, or is NULL. */
static void
leave(const char *text)
{
	json_t *settings = text != NULL ? settings_parse(text) : NULL;

	capture_begin();
	setup_leave(&call, &host.status, settings);
	capture_end(0);
	json_decref(settings);
}

TEST(leave_removes_the_password_that_weavectl_has_written)
{
	for (int systemd = 0; systemd < 2; systemd++) {
		running_host("secret");
		host.systemd = systemd;
		put_file(PASSWORD ".next", "w", "next");
		call.json = !systemd;
		leave("");
		CHECK_HAS_IF(systemd, printed.err, "the password is removed");
		CHECK_HAS_IF(systemd, host.orders, "disable");
		ATF_CHECK(access(PASSWORD, F_OK) == -1);
		ATF_CHECK(access(PASSWORD ".next", F_OK) == -1);
		ATF_CHECK(access(PASSWORD ".history", F_OK) == -1);
	}
}

TEST(leave_keeps_the_password_if_uncertain)
{
	static const struct {
		const char *outlook, *daemon, *conf, *failing;
	} rows[] = {{"rejoins", NULL, ""}, {"rejoins", "peers: [a]", ""},
	    {"rejoins", "kubernetes: yes", ""}, {"remain", "", "peers: [a]\n"},
	    {"remain", "", "control-socket: other\n"},
	    {"remain", "", "password-file: other\n"},
	    {"remain", "", "", "settings"}, {"remain", "", "", "stop"}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		running_host("secret");
		put_file(CONF, "a", rows[i].conf);
		host.refused = rows[i].failing;
		leave(rows[i].daemon);
		CHECK_HAS(printed.err, rows[i].outlook);
		CHECK_TEXT("secret", contents(PASSWORD));
	}
	running_host("secret");
	put_file(PASSWORD, "w", "typed");
	leave("");
	CHECK_TEXT("typed", contents(PASSWORD));

	running_host("secret");
	mkdir(PASSWORD ".prev", 0700);
	leave("");
	CHECK_HAS(printed.err, PASSWORD ".prev: ");
	CHECK_HAS(printed.err, "remain");
	CHECK_LACKS(host.orders, "disable");
}
