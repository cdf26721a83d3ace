/* The clock for timeouts and intervals. */
#ifndef COMMON_CLOCK_H
#define COMMON_CLOCK_H

#include <stdint.h>
#include <time.h>

uint64_t clock_us(clockid_t clock);
uint64_t clock_ms(clockid_t clock);

/* One moment by two clocks, ms. */
struct moment {
	uint64_t now; /* of CLOCK_MONOTONIC */
	int64_t wall; /* since 1970 */
};

#endif
