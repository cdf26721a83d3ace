#include <sys/param.h>

#include "weaved/engine/mesh/mismatches.h"

void
mismatches_add(struct mismatches *mismatches, struct ipaddr addr, uint64_t now)
{
	mismatches->last[mismatches->added++ % MISMATCHES_MAX] =
	    (struct mismatch){addr, now + MISMATCH_GRACE};
}

void
mismatches_forgive(
    struct mismatches *mismatches, struct ipaddr addr, uint64_t now)
{
	for (size_t i = 0; i < MIN(mismatches->added, MISMATCHES_MAX); i++) {
		struct mismatch *mismatch = &mismatches->last[i];

		if (now < mismatch->counts_at &&
		    ipaddr_equal(mismatch->addr, addr)) {
			mismatch->counts_at = 0;
			mismatches->forgiven++;
		}
	}
}

uint64_t
mismatches_count(const struct mismatches *mismatches, uint64_t now)
{
	uint64_t count = mismatches->added - mismatches->forgiven;

	for (size_t i = 0; i < MIN(mismatches->added, MISMATCHES_MAX); i++)
		if (now < mismatches->last[i].counts_at)
			count--;
	return count;
}
