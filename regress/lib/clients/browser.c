#include <sys/socket.h>

#include <fcntl.h>
#include <sched.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/browser.h"

/* The browser reads commands from descriptor 3 and writes answers to 4. */
#define COMMANDS_FD 3
#define ANSWERS_FD 4

static struct {
	FILE *commands;
	FILE *answers;
	int last; /* id of the last command sent to the browser */
	char session[64]; /* id of the page's session, empty at first */
	bool loaded;
	char complaints[4096];
} browser;

static void run(struct host *, int, int) __attribute__((noreturn));
static void notice(const json_t *);
static json_t *receive(void);
static json_t *call(const char *, json_t *);
static json_t *take(json_t *, const char *, const char *);

static void
run(struct host *host, int commands, int answers)
{
	/*
	 * Copy both descriptors to higher numbers, so that dup2(2) below does
	 * not overwrite either of them.
	 */
	commands = fcntl(commands, F_DUPFD, 10);
	answers = fcntl(answers, F_DUPFD, 10);
	if (setns(host->ns, CLONE_NEWNET) == -1 ||
	    dup2(commands, COMMANDS_FD) == -1 ||
	    dup2(answers, ANSWERS_FD) == -1 ||
	    freopen("browser.log", "w", stderr) == NULL ||
	    setenv("HOME", ".", 1) == -1)
		_exit(127);
	close_range(ANSWERS_FD + 1, ~0U, 0);
	/*
	 * As root, Chromium runs only with --no-sandbox. That is safe here,
	 * because it opens only our page.
	 */
	execlp(BROWSER, BROWSER, "--headless", "--no-sandbox", "--disable-gpu",
	    "--disable-dev-shm-usage", "--disable-background-networking",
	    "--no-first-run", "--hide-scrollbars", "--user-data-dir=profile",
	    "--remote-debugging-pipe", "about:blank", (char *)NULL);
	_exit(127);
}

/* Handles a message that answers no command. */
static void
notice(const json_t *message)
{
	const char *method =
	    json_string_value(json_object_get(message, "method"));
	const json_t *params = json_object_get(message, "params");
	const char *text = json_string_value(
	    json_object_get(json_object_get(params, "entry"), "text"));

	if (method == NULL)
		return;
	if (strcmp(method, "Page.loadEventFired") == 0)
		browser.loaded = true;
	if (strcmp(method, "Log.entryAdded") == 0 && text != NULL)
		strlcat(browser.complaints, text, sizeof(browser.complaints));
}

static json_t *
receive(void)
{
	json_t *message;
	char *text = NULL;
	size_t size = 0;

	if (getdelim(&text, &size, '\0', browser.answers) == -1)
		atf_tc_fail("the browser has ended, see browser.log");
	message = json_loads(text, 0, NULL);
	ATF_REQUIRE_MSG(message != NULL, "%s", text);
	free(text);
	return message;
}

/* Sends a command, and returns its result. Takes over params. */
static json_t *
call(const char *method, json_t *params)
{
	json_t *message = json_pack("{s:i, s:s, s:o}", "id", ++browser.last,
	    "method", method, "params", params);
	json_t *result;
	char *text;

	ATF_REQUIRE(message != NULL);
	if (browser.session[0] != '\0')
		json_object_set_new(
		    message, "sessionId", json_string(browser.session));
	ATF_REQUIRE((text = json_dumps(message, JSON_COMPACT)) != NULL);
	fwrite(text, 1, strlen(text) + 1, browser.commands);
	fflush(browser.commands);
	free(text);
	json_decref(message);
	for (;; json_decref(message)) {
		message = receive();
		if (json_integer_value(json_object_get(message, "id")) ==
		    browser.last)
			break;
		notice(message);
	}
	result = json_incref(json_object_get(message, "result"));
	ATF_REQUIRE_MSG(result != NULL, "%s: %s", method,
	    json_string_value(
		json_object_get(json_object_get(message, "error"), "message")));
	json_decref(message);
	return result;
}

/*
 * Returns result[first][second], or result[first] if "second" is NULL. Releases
 * the result.
 */
static json_t *
take(json_t *result, const char *first, const char *second)
{
	json_t *value = json_object_get(result, first);

	if (second != NULL)
		value = json_object_get(value, second);
	json_incref(value);
	json_decref(result);
	return value;
}

void
browser_start(struct host *host)
{
	int commands[2], answers[2];
	json_t *id;

	ATF_REQUIRE(pipe2(commands, O_CLOEXEC) == 0);
	ATF_REQUIRE(pipe2(answers, O_CLOEXEC) == 0);
	if (net_fork() == 0)
		run(host, commands[0], answers[1]);
	close(commands[0]);
	close(answers[1]);
	ATF_REQUIRE((browser.commands = fdopen(commands[1], "w")) != NULL);
	ATF_REQUIRE((browser.answers = fdopen(answers[0], "r")) != NULL);
	id = take(call("Target.createTarget",
		      json_pack("{s:s}", "url", "about:blank")),
	    "targetId", NULL);
	id = take(call("Target.attachToTarget",
		      json_pack("{s:o, s:b}", "targetId", id, "flatten", 1)),
	    "sessionId", NULL);
	strlcpy(
	    browser.session, json_string_value(id), sizeof(browser.session));
	json_decref(id);
	json_decref(call("Page.enable", json_object()));
	json_decref(call("Log.enable", json_object()));
}

void
browser_window(int width, int height, bool dark)
{
	json_decref(call("Emulation.setDeviceMetricsOverride",
	    json_pack("{s:i, s:i, s:i, s:b}", "width", width, "height", height,
		"deviceScaleFactor", 1, "mobile", width < 600)));
	json_decref(call("Emulation.setEmulatedMedia",
	    json_pack("{s:[{s:s, s:s}]}", "features", "name",
		"prefers-color-scheme", "value", dark ? "dark" : "light")));
}

void
browser_open(const char *url)
{
	browser.loaded = false;
	browser.complaints[0] = '\0';
	json_decref(call("Page.navigate", json_pack("{s:s}", "url", url)));
	while (!browser.loaded) {
		json_t *message = receive();

		notice(message);
		json_decref(message);
	}
}

json_t *
browser_value(const char *expression)
{
	return take(call("Runtime.evaluate",
			json_pack("{s:s, s:b}", "expression", expression,
			    "returnByValue", 1)),
	    "result", "value");
}

const char *
browser_complaints(void)
{
	return browser.complaints;
}

void
browser_picture(const char *path, int width, int height)
{
	json_t *data =
	    take(call("Page.captureScreenshot",
		     json_pack("{s:s, s:i, s:b, s:{s:i, s:i, s:i, s:i, s:i}}",
			 "format", "webp", "quality", 80,
			 "captureBeyondViewport", 1, "clip", "x", 0, "y", 0,
			 "width", width, "height", height, "scale", 1)),
		"data", NULL);
	const char *text = json_string_value(data);
	uint8_t *bytes = malloc(strlen(text));
	size_t len;
	FILE *file;

	ATF_REQUIRE(bytes != NULL);
	ATF_REQUIRE(sodium_base642bin(bytes, strlen(text), text, strlen(text),
			NULL, &len, NULL, sodium_base64_VARIANT_ORIGINAL) == 0);
	ATF_REQUIRE((file = fopen(path, "w")) != NULL);
	ATF_REQUIRE(fwrite(bytes, 1, len, file) == len);
	ATF_REQUIRE(fclose(file) == 0);
	free(bytes);
	json_decref(data);
}
