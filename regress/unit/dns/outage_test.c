/* When the dns process reports that no upstream name server answers. */
#include "regress/unit/clock_fixture.h"
#include "weaved/dns/outage.h"
#include "weaved/dns/upstream.h"

static upstream_done *finish_probe;
static unsigned probes, reports;
static bool unreachable, has_netcfg = true;

FAKE(bool, upstream_exists, void)
{
	return true;
}

FAKE(struct upstream *, upstream_query, const uint8_t *query, size_t len,
    bool tcp, upstream_done *done, void *arg)
{
	probes++;
	finish_probe = done;
	return unreachable ? NULL : (struct upstream *)&probes;
}

FAKE(void, upstream_free, struct upstream *upstream)
{
}

FAKE(struct pipe *, addr_filter_pipe, void)
{
	return has_netcfg ? (struct pipe *)&reports : NULL;
}

FAKE(void, pipe_send, struct pipe *pipe, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len)
{
	reports += type == IMSG_DNS_SILENT;
}

static void
probe_after(uint64_t ms, const char *answer)
{
	advance(ms);
	outage_suspect();
	finish_probe(NULL, (const uint8_t *)answer, 0);
}

TEST(only_one_probe_runs_at_a_time)
{
	outage_suspect();
	advance(2000);
	outage_suspect();
	ATF_CHECK_EQ(1, probes);
}

TEST(answer_ends_outage)
{
	probe_after(0, NULL);
	probe_after(10000, NULL);
	ATF_CHECK_EQ(1, reports);
	probe_after(1000, "answer");
	probe_after(1000, NULL);
	ATF_CHECK_EQ(1, reports);
}

TEST(probe_that_cannot_be_sent_counts_as_failed)
{
	unreachable = true;
	outage_suspect();
	advance(10000);
	outage_suspect();
	ATF_CHECK_EQ(1, reports);
}

TEST(outage_is_reported_once_netcfg_is_back)
{
	has_netcfg = false;
	probe_after(0, NULL);
	probe_after(10000, NULL);
	ATF_CHECK_EQ(0, reports);
	has_netcfg = true;
	probe_after(1000, NULL);
	ATF_CHECK_EQ(1, reports);
}
