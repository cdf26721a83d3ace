/*
 * The pages that can be requested by HTTP: each page's path, what it needs from
 * the engine, and how it is printed.
 */
#ifndef HTTP_VIEWS_H
#define HTTP_VIEWS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "common/output/output.h"

struct view {
	const char *path;
	uint32_t parts; /* CTL_SHOW_* flags: rows that the page needs */
	uint32_t cache_ms; /* how long an answer is cached, ms */
	/*
	 * true if the metrics endpoint has this page, too; the status endpoint
	 * has all pages
	 */
	bool metrics;
	const char *content_type;
	/*
	 * If "print" is NULL, form() prints the page and gets "view" as a
	 * parameter. Otherwise print() prints it.
	 */
	output_form form;
	enum output_view view;
	int (*print)(const struct report *report, FILE *out);
	/* seconds until browsers load the page again, as text, or NULL */
	const char *refresh;
	bool denials; /* the page also needs the answer to CTL_DENIED */
};

#define VIEWS 13
extern const struct view views[VIEWS];

/*
 * Returns the view of a path, which begins with a slash, or NULL if there is
 * none. "metrics" is true if the request came to the metrics endpoint.
 */
const struct view *view_find(const char *path, bool metrics);

/*
 * Prints a report, which must be sorted and have a status row. Returns the HTTP
 * status code.
 */
int view_print(const struct view *view, const struct report *report, FILE *out);

/*
 * Returns true if this host is ready. Returns false, and writes to "why" in one
 * line what is missing, if a process fails, if the data path does not exist, if
 * no peer is connected although some are configured, or if network policies
 * that may isolate pods of this host are not in force.
 */
#define READY_WHY_MAX 512
bool view_ready(const struct report *report, char why[READY_WHY_MAX]);

/*
 * Returns true if the row is a connection to this host itself. That is normal
 * if the list of peers names all hosts.
 */
bool view_is_ourself(
    const struct report *report, const struct ctl_connection *row);

#endif
