/* What the status says about encryption-scope. The tests make up the row. */
#include "common/output/scope.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/printed.h"

static const char *
text_of(struct ctl_scope row)
{
	struct report report = {.status.encryption = 1};

	sample_add(&report, CTL_SCOPE, &row, sizeof(row));
	capture_begin();
	output_scope_line(&report, 0, stdout);
	capture_end(0);
	report_free(&report);
	return printed.out;
}

TEST(status_promises_only_the_scope_that_is_in_force)
{
	struct ctl_scope row = {.nodes = 3, .covered = 2, .ipv4 = 1};

	CHECK_HAS(text_of(row), ": pod-to-pod\n");
	row.setting = SCOPE_NODE_TO_NODE;
	CHECK_HAS(text_of(row), ": pod-to-pod; node-to-node is not in force\n");
	row.in_force = SCOPE_NODE_TO_NODE;
	CHECK_HAS(text_of(row), "with 2 of 3 other nodes, by IPv4\n");
	row.ipv6 = 1;
	CHECK_HAS(text_of(row), "by IPv4 and IPv6\n");
}
