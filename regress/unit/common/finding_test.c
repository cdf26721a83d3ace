/* Tests what the list of findings keeps and logs. */
#include <string.h>

#include "common/clock.h"
#include "common/finding.h"
#include "common/log.h"
#include "regress/lib/test.h"

static struct finding_slot slot, other;
static unsigned begun, resolved;
static uint64_t now;

FAKE(uint64_t, clock_ms, clockid_t id)
{
	return now;
}

static void
count_line(void *arg, enum log_level level, const char *line)
{
	resolved += strstr(line, "resolved: ") != NULL;
	begun += level == LOGLEVEL_WARNING;
}

static void
count(void *n, const struct reason *why)
{
	++*(unsigned *)n;
}

static void
add(unsigned detail)
{
	struct reason why;

	reason_set(&why, CAUSE_PATH_LOSES, DETAIL("%u", detail));
	finding_add(&slot, &why);
}

TEST(beginning_and_end_are_logged_once)
{
	unsigned n = 0;

	log_init(count_line, NULL);
	finding_set(&other, REASON(MOVED));
	for (unsigned i = 0; i < 4; i++) {
		add(i / 2);
		finding_commit(&slot);
	}
	ATF_CHECK(begun == 2 && resolved == 0);
	finding_set(&slot, REASON(NONE));
	finding_each(count, &n);
	ATF_CHECK(resolved == 1 && n == 1);
}

TEST(findings_and_log_lines_are_bounded)
{
	unsigned n = 0;

	log_init(count_line, NULL);
	for (unsigned i = 0; i < 2 * FINDINGS_MAX; i++)
		add(i);
	finding_commit(&slot);
	finding_each(count, &n);
	finding_commit(&slot);
	ATF_CHECK(n == FINDINGS_MAX && begun < 20 && resolved == begun);
}

TEST(finding_whose_details_keep_changing_is_logged_rarely)
{
	log_init(count_line, NULL);
	for (; now < 86400000; now += 10000) {
		add((unsigned)now);
		finding_commit(&slot);
	}
	ATF_CHECK_MSG(begun > 100 && begun < 160, "%u lines", begun);
}
