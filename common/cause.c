/* Looks up causes in cause_table.h, and fills in their sentences. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/cause.h"

struct row {
	const char *word; /* the cause's word in metrics */
	enum cause_topic topic;
	const char *sentence;
	const char *advice;
	enum cause_finder finder;
	enum {
		WARNING,
		NOTE
	} severity;
};

#define ROW(number, name, word, topic, sentence, advice) \
	[number] = {#word, TOPIC_##topic, sentence, advice},
#define FINDING(number, name, severity, finder, topic, wrong, advice) \
	[number] = {"other", TOPIC_##topic, wrong, advice, finder, severity},

static const struct row rows[CAUSE_MAX] = {
    [CAUSE_NONE] = {"other", TOPIC_NONE, "", ""},
#include "common/cause_table.h"
};

/*
 * Control protocol 1 has no numbers for causes. These phrases of its daemons
 * identify the causes on which a client acts; the first match counts. Version 1
 * clients search our current sentences for the phrases up to "password", so
 * those must stay in them.
 */
static const struct {
	const char *text;
	enum cause cause;
} phrases[] = {
    {"connection limit", CAUSE_LIMIT},
    {"names collision", CAUSE_NAME},
    {"UDP heartbeat", CAUSE_OVERLAY},
    {"possible downgrade", CAUSE_DOWNGRADE},
    {"incompatible versions", CAUSE_VERSIONS},
    {"too many failed handshakes", CAUSE_FAILURES},
    {"not set here", CAUSE_PASSWORD_THERE},
    {"not at the peer", CAUSE_PASSWORD_HERE},
    {"password", CAUSE_PASSWORD},
    {"ourself", CAUSE_OURSELF},
    {"multiple connections to", CAUSE_DUPLICATE},
    {"a neighbour that is connected", CAUSE_NEIGHBOUR},
    {"is no subnet of the range", CAUSE_IPAM_SUBNET},
    {"is not exposed", CAUSE_NOT_EXPOSED},
    {"done, but it can not be kept", CAUSE_NOT_SAVED},
    {"netcfg ended", CAUSE_NETCFG_ENDED},
};

/* The table's numbering has gaps; those numbers are unknown. */
static bool
is_known(enum cause cause)
{
	return (unsigned)cause < CAUSE_MAX && rows[cause].word != NULL;
}

static const struct row *
row_of(enum cause cause)
{
	return &rows[is_known(cause) ? cause : CAUSE_OTHER];
}

bool
reason_valid(const struct reason *reason)
{
	return is_known((enum cause)reason->cause) &&
	    memchr(reason->detail, '\0', sizeof(reason->detail)) != NULL;
}

void
reason_set(struct reason *reason, enum cause cause)
{
	*reason =
	    (struct reason){.cause = is_known(cause) ? cause : CAUSE_OTHER};
}

void
reason_set_detail(struct reason *reason, enum cause cause, const char *fmt, ...)
{
	va_list ap;

	reason_set(reason, cause);
	va_start(ap, fmt);
	vsnprintf(reason->detail, sizeof(reason->detail), fmt, ap);
	va_end(ap);
}

/*
 * Each %s takes the text of "detail" up to the next tab. The last %s takes all
 * the rest.
 */
const char *
cause_format(const char *sentence, const char *detail, char buf[CAUSE_TEXT_MAX])
{
	const char *pos, *next;
	size_t used, len;

	buf[0] = '\0';
	for (pos = strstr(sentence, "%s"); pos != NULL; pos = next) {
		next = strstr(pos + 2, "%s");
		len = next == NULL ? strlen(detail) : strcspn(detail, "\t");
		used = strlen(buf);
		snprintf(buf + used, CAUSE_TEXT_MAX - used, "%.*s%.*s",
		    (int)(pos - sentence), sentence, (int)len, detail);
		detail += len + (detail[len] == '\t');
		sentence = pos + 2;
	}
	strlcat(buf, sentence, CAUSE_TEXT_MAX);
	return buf;
}

const char *
reason_join(const struct reason *reason, const char *separator,
    char buf[CAUSE_TEXT_MAX])
{
	const struct row *row = row_of(reason->cause);
	char both[CAUSE_TEXT_MAX];

	if (row->finder == BY_NOBODY || row->advice[0] == '\0')
		return cause_format(row->sentence, reason->detail, buf);
	snprintf(both, sizeof(both), "%s%s%s", row->sentence, separator,
	    row->advice);
	return cause_format(both, reason->detail, buf);
}

const char *
reason_text(const struct reason *reason, char buf[CAUSE_TEXT_MAX])
{
	return reason_join(reason, "; ", buf);
}

enum cause_finder
cause_finder(enum cause cause)
{
	return row_of(cause)->finder;
}

bool
cause_is_note(enum cause cause)
{
	return row_of(cause)->severity == NOTE;
}

enum cause
cause_from_v1_text(const char *text)
{
	if (text[0] == '\0')
		return CAUSE_NONE;
	for (size_t i = 0; i < sizeof(phrases) / sizeof(phrases[0]); i++)
		if (strstr(text, phrases[i].text) != NULL)
			return phrases[i].cause;
	return CAUSE_OTHER;
}

enum cause
cause_kind(enum cause cause)
{
	for (unsigned i = CAUSE_PASSWORD; i < CAUSE_KINDS_END; i++)
		if (strcmp(rows[i].word, row_of(cause)->word) == 0)
			return (enum cause)i;
	return CAUSE_OTHER;
}

const char *
cause_word(enum cause cause)
{
	return row_of(cause)->word;
}

enum cause_topic
cause_topic(enum cause cause)
{
	return row_of(cause)->topic;
}

const char *
cause_subject(enum cause cause)
{
	static const char *const names[] = {"host", "connection", "udp",
	    "versions", "password", "fast-path", "cluster", "mtu", "keys",
	    "ipam", "lanes"};

	_Static_assert(sizeof(names) / sizeof(names[0]) == TOPIC_LANES + 1,
	    "one for each");
	return names[cause_topic(cause)];
}

const char *
cause_advice(enum cause cause)
{
	return row_of(cause)->advice;
}
