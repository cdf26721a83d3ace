/* Tests the table of the control protocol's messages. */
#include <atf-c.h>

#include "common/ctl.h"

/* A new row whose entry in the table lacks the sender fails here. */
ATF_TC_WITHOUT_HEAD(senders);
ATF_TC_BODY(senders, tc)
{
	for (uint32_t type = 0; type <= CTL_TYPE_MAX; type++) {
		bool row = type > CTL_END && type < CTL_TYPE_MAX;

		ATF_CHECK_MSG(row == (ctl_sender(type) != CTL_BY_NOBODY),
		    "type %u: only rows have a sender, and each needs one",
		    type);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, senders);
	return atf_no_error();
}
