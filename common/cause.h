/*
 * Why something failed or was refused, as a number. Programs and tests compare
 * numbers; the sentences behind them can be changed at any time. cause_table.h
 * lists all numbers with their sentences.
 */
#ifndef COMMON_CAUSE_H
#define COMMON_CAUSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* clang-format off */
enum cause {
	CAUSE_NONE = 0,
#include "cause_numbers.h"
	CAUSE_MAX
};
/* clang-format on */

/*
 * The first causes of the table are the "kinds" that metrics count. Those below
 * CAUSE_HANDSHAKE_END can fail a handshake. Those from CAUSE_UP_BEGIN and below
 * CAUSE_KINDS_END can end a connection that is up.
 */
#define CAUSE_HANDSHAKE_END CAUSE_OVERLAY
#define CAUSE_UP_BEGIN CAUSE_OTHER
#define CAUSE_KINDS_END CAUSE_VERSIONS_OURS

/* The line in the output of "weavectl doctor" that reports a cause. */
enum cause_topic {
	TOPIC_NONE,
	TOPIC_CONNECTION,
	TOPIC_UDP,
	TOPIC_VERSIONS,
	TOPIC_PASSWORD,
	TOPIC_FAST,
	TOPIC_CLUSTER,
	TOPIC_MTU,
	TOPIC_KEYS,
	TOPIC_IPAM,
	TOPIC_LANES
};

/* Who reports a finding. Clients derive theirs from the rows of the status. */
enum cause_finder {
	BY_NOBODY, /* the cause is not a finding */
	BY_PARENT,
	BY_NETCFG,
	BY_KUBE,
	BY_ENGINE,
	BY_CLIENT
};

#define CAUSE_TEXT_MAX 512

/*
 * A cause, with the text that replaces %s in its sentence. If the sentence has
 * several %s, tabs separate their texts.
 */
struct reason {
	uint32_t cause; /* enum cause */
	char detail[CAUSE_TEXT_MAX];
};

/* Points to a reason without details, as in REASON(NO_MEMORY). */
#define REASON(name) (&(const struct reason){.cause = CAUSE_##name})

/*
 * Returns true if a reason from another process has a known cause, and its text
 * ends with NUL.
 */
bool reason_valid(const struct reason *reason);
/*
 * Both functions write all bytes of *reason, so that it can be sent to another
 * process without old data in it. An unknown cause becomes CAUSE_OTHER.
 */
void reason_set(struct reason *reason, enum cause cause);
void reason_set_detail(struct reason *reason, enum cause cause, const char *fmt,
    ...) __attribute__((format(printf, 3, 4)));
/*
 * Returns the sentence for the cause, with the details filled in. It is empty
 * for CAUSE_NONE.
 */
const char *reason_text(const struct reason *reason, char buf[CAUSE_TEXT_MAX]);
/* The same, with "separator" instead of "; " before the advice of a finding. */
const char *reason_join(const struct reason *reason, const char *separator,
    char buf[CAUSE_TEXT_MAX]);
enum cause_finder cause_finder(enum cause cause);
/* Returns true for a finding of severity "note", which does not harm pods. */
bool cause_is_note(enum cause cause);

/*
 * Several causes can share one word in the metrics. Returns the first cause
 * that has the same word as this one. It is one of the causes 1 to 19.
 */
enum cause cause_kind(enum cause cause);
const char *cause_word(enum cause cause);
enum cause_topic cause_topic(enum cause cause);
/* Returns the name of the topic, such as "ipam", or "host" if there is none. */
const char *cause_subject(enum cause cause);
/*
 * Returns what the operator can do, or an empty string. %s stands for the
 * source of the password.
 */
const char *cause_advice(enum cause cause);

/*
 * Returns the cause of a sentence from a daemon of control protocol 1, or
 * CAUSE_OTHER if no client acts on that cause.
 */
enum cause cause_from_v1_text(const char *text);

/*
 * Writes the sentence to buf, with detail in place of its %s, and returns buf.
 */
const char *cause_format(
    const char *sentence, const char *detail, char buf[CAUSE_TEXT_MAX]);

#endif
