/*
 * Spies replace functions of the product. They count their calls, and fail on
 * request. Also keeps the log and messages, and checks that a call ends the
 * process.
 */
#ifndef UNIT_SPY_FIXTURE_H
#define UNIT_SPY_FIXTURE_H

#include <sys/param.h>
#include <sys/wait.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "regress/unit/child_fixture.h"

/* A spy that returns "good", or "bad" while "failing" has its name. */
#define SPY_AS(type, name, good, bad, ...)                 \
	FAKE(type, name, __VA_ARGS__)                      \
	{                                                  \
		return spy_record(#name) ? (good) : (bad); \
	}                                                  \
	SPY_MATCHES(name)
#define SPY_OK(name, ...) SPY_AS(bool, name, true, false, __VA_ARGS__)
#define SPY(name, ...)                \
	FAKE(void, name, __VA_ARGS__) \
	{                             \
		spy_record(#name);    \
	}                             \
	SPY_MATCHES(name)
/* Declares the function that a spy replaces, as __real_NAME(). */
#define REAL(name) extern __typeof__(name) __real_##name
#define SPY_MATCHES(name)                                                \
	_Static_assert(__builtin_types_compatible_p(                     \
			   __typeof__(name), __typeof__(__wrap_##name)), \
	    "the spy has the type of " #name)

/* Checks that the statement ends the process, and logs these words. */
#define CHECK_FATAL(words, statement)              \
	do {                                       \
		if (apart_begin()) {               \
			log_init(log_print, NULL); \
			statement;                 \
			_exit(0);                  \
		}                                  \
		ATF_CHECK_EQ(1, apart_wait());     \
		ATF_CHECK(apart_said(words));      \
	} while (0)

/* Checks in a process of its own, because the product's state is static. */
#define CHECK_APART(condition)                                      \
	do {                                                        \
		if (apart_begin())                                  \
			_exit((condition) ? 0 : 3);                 \
		ATF_CHECK_MSG(apart_wait() == 0, "%s", #condition); \
	} while (0)

static struct spy {
	const char *name;
	unsigned calls;
} spies[128];
static const char *failing = "";
static char log_text[16384];

/*
 * Forks, and returns true in the new process, whose output goes to a file.
 * atf_utils_wait() is not used, because it leaks memory.
 */
static inline bool
apart_begin(void)
{
	pid_t pid;

	fflush(NULL);
	ATF_REQUIRE((pid = fork()) != -1);
	if (pid == 0 && freopen("output", "w", stdout) != NULL)
		dup2(STDOUT_FILENO, STDERR_FILENO);
	return pid == 0;
}

/* Returns the exit status of that process, or -1 if a signal has ended it. */
static inline int
apart_wait(void)
{
	int status;

	ATF_REQUIRE(wait(&status) != -1);
	return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static inline bool
apart_said(const char *words)
{
	return atf_utils_grep_file("%s", "output", words);
}

static inline struct spy *
spy_find(const char *name)
{
	struct spy *spy = spies;

	while (spy->name != NULL && strcmp(spy->name, name) != 0)
		spy++;
	spy->name = name;
	return spy;
}

/* Counts a call. Returns false if the call is to fail. */
static inline bool
spy_record(const char *name)
{
	spy_find(name)->calls++;
	return strcmp(name, failing) != 0;
}

/* Returns how often the function was called since the last question. */
static inline unsigned
calls(const char *name)
{
	struct spy *spy = spy_find(name);
	const unsigned n = spy->calls;

	spy->calls = 0;
	return n;
}

static inline void
log_print(void *arg, enum log_level level, const char *line)
{
	fprintf(stderr, "%s\n", line);
}

static inline void
log_keep(void *arg, enum log_level level, const char *line)
{
	strlcat(log_text, line, sizeof(log_text));
	strlcat(log_text, "\n", sizeof(log_text));
}

/* Returns true if the log has these words, and then empties the log. */
static inline bool
logged(const char *words)
{
	const bool has = strstr(log_text, words) != NULL;

	log_text[0] = '\0';
	return has;
}

/* The last message of one type. */
struct message {
	unsigned count;
	uint32_t id;
	uint64_t data[512];
};

#define LAST_SENT(type, structure) ((struct structure *)sent[type].data)

static inline void
keep(struct message *message, uint32_t id, const void *data, size_t len)
{
	message->count++;
	message->id = id;
	if (len > 0)
		memcpy(message->data, data, MIN(len, sizeof(message->data)));
}

/* Returns how many such messages have come since the last question. */
static inline unsigned
take(struct message *message)
{
	const unsigned n = message->count;

	message->count = 0;
	return n;
}

static inline void
count_finding(void *count, const struct reason *why)
{
	++*(unsigned *)count;
}

static inline unsigned
findings(void)
{
	unsigned count = 0;

	finding_each(count_finding, &count);
	return count;
}

/* Returns true if there is a current finding with this cause. */
static inline bool
found(uint32_t cause)
{
	struct reason wanted = {cause, "none"};

	finding_each(keep_finding, &wanted);
	return strcmp(wanted.detail, "none") != 0;
}

/* Passes a message to its handler in a dispatch table. */
static inline void
dispatch_by(
    const struct dispatch_entry *table, void *arg, uint32_t type, void *data)
{
	while (table->type != type)
		table++;
	table->handler(
	    arg, &(struct imsg){{.type = type}, data, table->min, -1});
}

/* Passes a structure to a dispatch_handler. */
#define DELIVER(handler, kind, number, ...)                         \
	handler(NULL,                                               \
	    &(struct imsg){.hdr = {.type = (kind), .id = (number)}, \
		.data = (__VA_ARGS__),                              \
		.len = sizeof(*(__VA_ARGS__)),                      \
		.fd = -1})

#endif
