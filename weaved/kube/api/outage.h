/*
 * Keeps the log short while the API server is away. All requests fail then, and
 * each is repeated every few seconds. So one line reports that for all of them,
 * and is repeated rarely. Times are milliseconds of CLOCK_MONOTONIC.
 */
#ifndef KUBE_API_OUTAGE_H
#define KUBE_API_OUTAGE_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Takes the HTTP status of an answer, or 0 for a request that got none. "error"
 * says why the request has failed, if it has.
 */
void outage_note(unsigned status, const char *error, uint64_t now);
/* While this is true, a failed request needs no log line of its own. */
bool outage_is_on(void);

#endif
