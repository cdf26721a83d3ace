/*
 * Prints the metrics of a host on which every feature is on, so that each
 * metric appears with its labels. metrics_page.sh makes a table of them.
 */
#include <err.h>

#include "common/ctl_policy.h"
#include "weaved/http/metrics.h"

#define ADD(type, row, ...) \
	add(&report, (type), &(struct row){__VA_ARGS__}, sizeof(struct row))

static void
add(struct report *report, uint32_t type, const void *row, size_t len)
{
	const char *error = report_add(report, type, row, len);

	if (error != NULL)
		errx(1, "row of type %u: %s", type, error);
}

int
main(void)
{
	static const char *const counters[] = {"mesh.handshake.failed.any",
	    "mesh.ended.any", "overlay.drop.any", "overlay.tap.frames_in",
	    "ipam.any", "any"};
	struct report report = {0};

	ADD(CTL_STATUS, ctl_status, .peer_id = 1);
	ADD(CTL_NETPOL, ctl_netpol, .state = CTL_NETPOL_ENFORCED);
	ADD(CTL_DENIAL_COUNT, ctl_denial_count, .namespace = "shop");
	ADD(CTL_GUARD_STATE, ctl_guard, .on = 1);
	ADD(CTL_SCOPE, ctl_scope, .nodes = 1);
	ADD(CTL_PASSWORD, ctl_password, .written = 1);
	ADD(CTL_PROCESS, ctl_process, .name = "engine");
	ADD(CTL_LANE, ctl_lane, .number = 0);
	ADD(CTL_CONNECTION, ctl_connection, .has_peer = 1, .peer = 2);
	ADD(CTL_PATH, ctl_path, .peer = 2);
	ADD(CTL_DROP, ctl_drop, .peer = 2, .reason = "any");
	ADD(CTL_CAUSE, ctl_cause, .cause = CAUSE_FAST_RIGHT, .of = CTL_NOTE);
	for (size_t i = 0; i < sizeof(counters) / sizeof(counters[0]); i++) {
		struct ctl_counter row = {0};

		snprintf(row.name, sizeof(row.name), "%s", counters[i]);
		add(&report, CTL_COUNTER, &row, sizeof(row));
	}
	report_sort(&report);
	metrics_print(&report, stdout);
	report_free(&report);
	return 0;
}
