/*
 * The one list of what is wrong on a host. Status, doctor, page, metrics and
 * "kubectl weave" all show it. It has the daemon's own warnings and notes, and
 * what follows from the other rows of a report.
 */
#ifndef COMMON_OUTPUT_FINDINGS_H
#define COMMON_OUTPUT_FINDINGS_H

#include "common/output/report.h"
#include "common/output/text.h"

/* The parts of a report that the list needs. */
#define FINDINGS_PARTS \
	(CTL_SHOW_STATUS | CTL_SHOW_CONNECTIONS | CTL_SHOW_IPAM | CTL_SHOW_RING)

/* All texts are safe for a terminal, and valid only during the callback. */
struct finding {
	enum cause number;
	/*
	 * true if pod traffic is affected or less protected, now or soon; false
	 * for a note
	 */
	bool warning;
	const char *subject; /* such as "host", "connection" or "ipam" */
	/* the connection concerned, or NULL */
	const struct ctl_connection *row;
	const char *text; /* what is wrong */
	const char *advice; /* what to do; a note may have none */
	/* the first detail of a daemon's finding, such as a peer, or empty */
	const char *about;
};

typedef void findings_take(void *arg, const struct finding *finding);

/* Calls take() for each finding. Returns the number of warnings. */
size_t findings_list(
    const struct report *report, findings_take *take, void *arg);
/* Lists only the findings about one connection. */
void findings_of(const struct report *report, const struct ctl_connection *row,
    findings_take *take, void *arg);
/*
 * Lists only the warnings or only the notes, and returns their number. Merges
 * equal findings about several connections, so that the list does not grow with
 * the mesh.
 */
size_t findings_summary(
    const struct report *report, bool warnings, findings_take *take, void *arg);
/* Returns the verdict if there is no warning: "2 peers are connected". */
const char *findings_ok_text(
    const struct report *report, char buf[TEXT_TIME_MAX]);
/* Returns text and advice as one line. */
const char *findings_line(
    const struct finding *finding, char buf[TEXT_CLEAN_MAX]);
/*
 * Returns true if pod traffic is not affected by a connection that has failed
 * for this cause, because frames take "path". "path" may be NULL.
 */
bool findings_path_suffices(
    const struct report *report, const struct ctl_path *path, enum cause cause);
/* Returns true if weaved has not searched for a direct path yet. */
bool findings_path_undecided(const struct ctl_path *path);
/* Returns what to do about a failed connection, or an empty string. */
const char *findings_advice(
    const struct report *report, enum cause cause, char buf[CAUSE_TEXT_MAX]);
/* Returns "was evicted", "has left the mesh", or NULL. */
const char *findings_departure_reason(
    const struct report *report, uint64_t peer);
/* Returns how to free the addresses of a host that is gone. */
const char *findings_removal_advice(const struct report *report,
    const struct ctl_ipam_peer *owner, char buf[TEXT_CLEAN_MAX]);
/* Returns the smallest MTU that pods can have. */
unsigned findings_least_mtu(const struct report *report);

#endif
