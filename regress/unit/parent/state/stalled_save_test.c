/* Saves on a disk that stalls for the first write, and then recovers. */
#include <errno.h>

#include "regress/lib/test.h"
#include "weaved/parent/state/state.h"
#include "weaved/parent/state/state_write.h"

int __wrap_state_write(struct writer *, const struct state_write *);

static struct state *state; /* stays open until the process ends */
static int writes;

int
__wrap_state_write(struct writer *writer, const struct state_write *change)
{
	errno = writes++ == 0 ? EBUSY : 0;
	return errno == 0 ? 0 : -1;
}

TEST(undone_save_of_targets_reports_stall)
{
	static const char *const targets[] = {"10.1.2.3"};
	char error[CONF_ERROR_MAX];

	state = state_open("state", error);
	ATF_REQUIRE_MSG(state != NULL, "%s", error);
	writes = 0;
	ATF_CHECK_ERRNO(EBUSY, state_save_targets(state, targets, 1) == -1);
	ATF_CHECK_EQ(writes, 2);
}
