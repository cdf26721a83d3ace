/*
 * What the process under test shows at its borders: its log, findings and
 * messages, and whether it exits.
 */
#ifndef UNIT_PROCESS_FIXTURE_H
#define UNIT_PROCESS_FIXTURE_H

#include <sys/param.h>
#include <sys/wait.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "regress/unit/child_fixture.h"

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

static const char *refused_call = ""; /* the system call that is to fail */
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

static inline bool
refuses(const char *call)
{
	return strcmp(call, refused_call) == 0;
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

/* What DELIVER() gives a handler; in the parent, the child that has sent. */
static void *handler_arg __attribute__((unused));

/* Passes a structure to a dispatch_handler. */
#define DELIVER(handler, kind, number, ...)                         \
	handler(handler_arg,                                        \
	    &(struct imsg){.hdr = {.type = (kind), .id = (number)}, \
		.data = (__VA_ARGS__),                              \
		.len = sizeof(*(__VA_ARGS__)),                      \
		.fd = -1})

#endif
