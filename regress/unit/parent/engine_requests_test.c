/* The neighbours that the parent remembers for the next engine. */
#include "regress/unit/parent/parent_fixture.h"

/* Neighbours differ in their ports. Returns how many the parent has then. */
static size_t
report(uint16_t port, bool up)
{
	DELIVER(parent_handle_neighbour, IMSG_NEIGHBOUR, 0,
	    &(struct imsg_neighbour){{.port = port}, up});
	return parent.nneighbours;
}

TEST(list_follows_the_reports_and_is_limited)
{
	ATF_CHECK_EQ(1, report(1, true));
	ATF_CHECK_EQ(2, report(2, true));
	ATF_CHECK_EQ(2, report(3, false));
	/* A neighbour with traffic is reported again, and dialled first. */
	ATF_CHECK_EQ(2, report(2, true));
	ATF_CHECK_EQ(2, parent.neighbours[0].port);
	ATF_CHECK_EQ(1, report(2, false));
	ATF_CHECK_EQ(1, parent.neighbours[0].port);
	for (uint16_t port = 2; port <= NEIGHBOURS_MAX; port++)
		report(port, true);
	ATF_CHECK_EQ(NEIGHBOURS_MAX, report(NEIGHBOURS_MAX + 1, true));
}
