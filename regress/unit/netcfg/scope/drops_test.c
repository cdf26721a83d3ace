/* When dropped packets of encryption-scope get a warning. */
#include <string.h>

#include "regress/lib/causes.h"
#include "regress/lib/test.h"
#include "weaved/netcfg/scope/scope_internal.h"

/* Each counts for the node 192.0.2.N and port 80, where N is its index. */
static struct {
	const char *set;
	uint64_t packets;
} counts[] = {{"misrouted"}, {"misrouted"}, {"misrouted"}, {"refused"}};
static struct reason why;

FAKE(bool, nft_each_element, uint8_t family, const char *table, const char *set,
    void (*found)(const struct nft_element *, void *), void *arg)
{
	for (size_t i = 0; i < NROWS(counts); i++)
		if (strcmp(counts[i].set, set) == 0)
			found(&(struct nft_element){{{192, 0, 2, (uint8_t)i, 0,
							80}},
				  .packets = counts[i].packets},
			    arg);
	return true;
}

static uint32_t
check(void)
{
	scope_drops_check("table", &why);
	return why.cause;
}

TEST(only_a_count_that_keeps_rising_is_reported)
{
	counts[0].packets = counts[2].packets = 2;
	for (int i = 0; i < 10; i++)
		ATF_CHECK_EQ(CAUSE_NONE, check());
	for (int rise = 2; rise <= 4; rise++) {
		counts[1].packets += 5;
		ATF_CHECK_EQ(
		    rise < 4 ? CAUSE_NONE : CAUSE_SCOPE_MISROUTED, check());
	}
	ATF_CHECK_STREQ("192.0.2.1", why.detail);

	/* A later kind of drops waits until the first kind has ended. */
	for (int rise = 1; rise <= 4; rise++) {
		counts[3].packets += 5;
		ATF_CHECK_EQ(CAUSE_SCOPE_MISROUTED, check());
	}
	counts[0].packets = counts[1].packets = counts[2].packets = 1;
	ATF_CHECK_EQ(CAUSE_SCOPE_FIREWALL, check());
	ATF_CHECK_STREQ("192.0.2.3\t80", details_of(&why));
}
