/*
 * Which elements of the kernel's log of flows netcfg reports, under a fake
 * clock.
 */
#include <sys/param.h>

#include <string.h>

#include "regress/lib/test.h"
#include "weaved/netcfg/policy/denied.h"
#include "weaved/netcfg/policy/flow_log.h"
#include "weaved/privsep/child.h"

#define KEPT_MS 60000 /* how long the kernel remembers a connection */

uint64_t __wrap_proc_now(void);
bool __wrap_denied_read(const char *, const char *, uint32_t,
    void (*)(const struct policy_denied *));
uint64_t __wrap_denied_sum_counters(uint8_t, const char *, const char *);
bool __wrap_nft_commit(struct nft_batch *, struct reason *);
void __wrap_pipe_send(
    struct pipe *, uint32_t, uint32_t, int, const void *, size_t);

static uint64_t now = 100000;
static uint64_t last_packet; /* of one element in "spare" and in "losers" */
static uint64_t lost;
static uint64_t dump_ms; /* how long the set "seen" takes to read */
static uint64_t unnamed; /* lost packets whose pods are not in "losers" */
static bool removed, no_losers;
static uint64_t lost_by_unknown;
static unsigned reported[POLICY_FLOW_LOG_LOST + 1];

uint64_t
__wrap_proc_now(void)
{
	return now;
}

/* The kernel's ages are rounded up. */
bool
__wrap_denied_read(const char *table, const char *set, uint32_t seconds,
    void (*found)(const struct policy_denied *))
{
	if (strcmp(set, "seen") == 0)
		now += dump_ms;
	if (strcmp(set, "spare") == 0 ||
	    (strcmp(set, "losers") == 0 && !no_losers))
		found(&(struct policy_denied){
		    .ago = (uint32_t)howmany(now - last_packet, 1000)});
	return !removed;
}

uint64_t
__wrap_denied_sum_counters(uint8_t family, const char *table, const char *set)
{
	if (strcmp(set, "unnamed") == 0)
		return unnamed;
	return strcmp(set, "lost") == 0 ? lost : 0;
}

bool
__wrap_nft_commit(struct nft_batch *batch, struct reason *why)
{
	nft_cancel(batch);
	return true;
}

void
__wrap_pipe_send(struct pipe *pipe, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len)
{
	const struct policy_flow_log *part = data;

	if (type == POLICY_FLOW_LOG)
		reported[part->kind] += part->n;
	else
		lost_by_unknown =
		    ((const struct policy_flow_log_end *)data)->lost;
}

static void
report_after(uint64_t ms)
{
	now += ms;
	memset(reported, 0, sizeof(reported));
	flow_log_report(NULL, &(struct ruleset_conf){"weave"}, NULL);
}

TEST(old_flow_is_reported_once_to_each_kube)
{
	last_packet = now - 30000;
	report_after(0);
	ATF_CHECK_EQ(1, reported[POLICY_FLOW_LOG_PASSED]);
	report_after(10000);
	ATF_CHECK_EQ(0, reported[POLICY_FLOW_LOG_PASSED]);
	flow_log_repeat();
	report_after(0);
	ATF_CHECK_EQ(1, reported[POLICY_FLOW_LOG_PASSED]);
}

/* The other sets age while a large set "seen" is read. */
TEST(slow_reading_misses_no_flow_and_no_culprit)
{
	report_after(0);
	dump_ms = 3000;
	last_packet = now;
	lost = 5;
	report_after(500);
	ATF_CHECK_EQ(1, reported[POLICY_FLOW_LOG_PASSED]);
	ATF_CHECK_EQ(1, reported[POLICY_FLOW_LOG_LOST]);
}

TEST(loss_is_blamed_on_nobody_unless_all_its_pods_are_known)
{
	last_packet = now;
	lost = 5;
	report_after(0);
	ATF_CHECK_EQ(0, lost_by_unknown);
	lost += 2;
	unnamed = 1;
	report_after(0);
	ATF_CHECK(lost_by_unknown == 2 && reported[POLICY_FLOW_LOG_LOST] == 0);
	lost += 3;
	unnamed = 0;
	no_losers = true;
	report_after(0);
	ATF_CHECK_EQ(3, lost_by_unknown);
}

TEST(late_reading_or_removed_table_counts_as_a_loss)
{
	report_after(0);
	report_after(KEPT_MS);
	ATF_CHECK_EQ(0, lost_by_unknown);
	report_after(KEPT_MS + 1);
	ATF_CHECK_EQ(1, lost_by_unknown);
	removed = true;
	report_after(0);
	ATF_CHECK_EQ(1, lost_by_unknown);
}
