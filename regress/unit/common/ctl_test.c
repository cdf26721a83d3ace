/* Tests the table of the control protocol's messages. */

#include "common/ctl.h"
#include "regress/lib/test.h"

/* A new row whose entry in the table lacks the sender fails here. */
TEST(every_row_has_a_sender)
{
	for (uint32_t type = 0; type <= CTL_TYPE_MAX; type++) {
		bool row = type > CTL_END && type < CTL_TYPE_MAX &&
		    type != CTL_WARNING && type != CTL_UNSET;

		ATF_CHECK_MSG(row == (ctl_sender(type) != CTL_BY_NOBODY),
		    "type %u: only rows have a sender, and each needs one",
		    type);
	}
}

TEST(unknown_type_is_invalid)
{
	ATF_CHECK(ctl_valid(CTL_RELOAD, "", 0));
	ATF_CHECK(!ctl_valid(CTL_TYPE_MAX, "", 0));
	ATF_CHECK(!ctl_valid(UINT32_MAX, "", 0));
}
