/* Tests the table of the control protocol's messages. */

#include "common/ctl.h"
#include "common/imsg.h"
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

/* The daemon checks requests and its pipes by this; only clients take more. */
TEST(message_with_another_size_is_invalid)
{
	static const uint8_t zeros[IMSG_DATA_MAX];

	ATF_CHECK(ctl_valid(CTL_SHOW, zeros, sizeof(struct ctl_show)));
	ATF_CHECK(ctl_valid(CTL_STATUS, zeros, sizeof(struct ctl_status)));
	for (uint32_t type = 0; type <= CTL_TYPE_MAX; type++) {
		ATF_CHECK(!ctl_valid(type, zeros, ctl_size(type) + 1));
		ATF_CHECK(!ctl_valid(type, zeros, ctl_size(type) - 1));
	}
}
