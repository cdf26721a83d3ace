/*
 * The page at / of the status endpoint: the mesh as a picture and as tables. It
 * has no scripts and loads nothing.
 */
#ifndef HTTP_PAGE_H
#define HTTP_PAGE_H

#include <stdio.h>

#include "common/output/report.h"

/* Prints the page, and returns the HTTP status code. */
int page_print(const struct report *report, FILE *out);
/*
 * Returns the Content-Security-Policy of all replies: browsers may apply the
 * style sheet in the page, and may neither load nor run anything.
 */
const char *page_policy(void);

#endif
