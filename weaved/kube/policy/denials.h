/*
 * The record of refused connections, for "weavectl policy denied", the log and
 * the counters by namespace.
 *
 * The kernel counts refused packets by client, server, protocol and port, and
 * netcfg reports these entries periodically. Each connection is evaluated
 * against the policies when it is reported, and the result is stored. So its
 * record still names the pods and policies after they, or the kernel's table,
 * are gone. All times are in ms.
 */
#ifndef KUBE_POLICY_DENIALS_H
#define KUBE_POLICY_DENIALS_H

#include <stdio.h>

#include "common/clock.h"
#include "weaved/kube/policy/explain.h"

#define EVALUATION_ROWS_MAX 16

/* A row that follows a CTL_DENIAL. Each kind begins with its position. */
struct denial_row {
	uint32_t type, len;
	union {
		uint32_t position;
		struct ctl_policy_address address;
		struct ctl_decider decider;
		struct ctl_policy_note note;
	};
};

/* What explain_denial() says about a connection. */
struct evaluation {
	struct ctl_denial denial;
	size_t n;
	/* allocated only up to "n" */
	struct denial_row rows[EVALUATION_ROWS_MAX];
};

/*
 * Gets a connection that the policies refuse now. denied->packets are those
 * since the last call for it, and "at" is the time of the last one.
 */
typedef void denials_listener(const struct cluster *cluster,
    const struct policy_denied *denied, const struct evaluation *evaluation,
    int64_t at);

void denials_set_listener(denials_listener *listener);
const char *denials_protocol_name(unsigned protocol);
/*
 * Handles an entry of the kernel's table. Counts only the packets since the
 * last report, and only if the policies refuse the connection: the kernel also
 * drops allowed packets while a new pod is not known yet. Returns these
 * packets if they begin a denial or belong to a sum, and otherwise 0.
 */
uint64_t denials_take(const struct cluster *cluster,
    const struct policy_denied *denied, uint64_t now);
/*
 * Logs what the rate limits left out, and forgets the counters of deleted
 * namespaces. Call it every few seconds.
 */
void denials_tick(const struct cluster *cluster, uint64_t now);
/*
 * Call this when the nodes may have changed. A node takes its record with it,
 * so the period that all nodes cover together begins anew if they have.
 */
void denials_check_nodes(const struct cluster *cluster, uint64_t now);
/*
 * Answers CTL_DENIED, with the newest connection first. Sends at most so many
 * "rows", and then the period that they cover.
 */
void denials_list(uint64_t now, size_t rows, explain_row *row, void *arg);
/* Prints the records that have changed at "since" or later, for a file. */
void denials_print(uint64_t since, struct moment moment, FILE *out);
/* Stores what such a text has. The period that is covered skips any damage. */
void denials_parse(const char *text, size_t len, struct moment moment);
/* Returns true if there is something new to print since the last call. */
bool denials_clear_changed(void);
void denials_get_counters(
    struct ctl_denial_count counts[CTL_DENIAL_COUNTS_MAX]);

#endif
