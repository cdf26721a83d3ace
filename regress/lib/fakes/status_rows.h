/* Makes the rows that the daemon would send about a mesh of any size. */
#ifndef LIB_FAKES_STATUS_ROWS_H
#define LIB_FAKES_STATUS_ROWS_H

#include <stddef.h>

#include "common/output/report.h"

#define SAMPLE_NAME(i) (UINT64_C(0x8a3e00000000) + (i))

/*
 * Fills an empty report with what host1 reports about a mesh of this many
 * hosts, at least 3. One host is connected only to the host that relays for it;
 * all others are connected to each other. One more host is gone and still owns
 * addresses. With 3 hosts, host2 relays for host3, and host4 is gone.
 */
void sample_report(struct report *report, size_t hosts);
/* Adds a row, which must be valid. */
void sample_add(
    struct report *report, uint32_t type, const void *row, size_t len);
/* Adds the cause of the connection that was added last. */
void sample_cause(struct report *report, enum cause cause, const char *text);
/* Adds a warning or note of the daemon, as the two rows that it sends. */
void sample_finding(struct report *report, enum cause cause, bool warning,
    const char *wrong, const char *advice);

#endif
