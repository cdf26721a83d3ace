/*
 * The only list of the released commits, oldest first. regress/tests.mk reads
 * it too, and builds them from the history.
 */
#ifndef LIB_HOSTS_RELEASES_H
#define LIB_HOSTS_RELEASES_H

#include "regress/lib/test.h"

/*
 * Makes a case NAME_COMMIT for each release from the function NAME(commit):
 * write RELEASES(RELEASE_CASE, NAME) after the function.
 */
#define RELEASES(each, name) \
	each(name, be8d0bc) each(name, 173ffb0b) RELEASES_SINCE_0_2(each, name)
#define RELEASES_SINCE_0_2(each, name) \
	each(name, 6bd124bc) RELEASES_SINCE_0_3(each, name)
#define RELEASES_SINCE_0_3(each, name) \
	each(name, cbfe96fc) RELEASES_SINCE_0_4(each, name)
#define RELEASES_SINCE_0_4(each, name) \
	each(name, 73c48ae5) RELEASES_SINCE_0_5(each, name)
#define RELEASES_SINCE_0_5(each, name)                                 \
	each(name, c38b17fb) each(name, 8f9ddc1e) each(name, d4e3c984) \
	    each(name, f63b9cf7) each(name, c0d1bb43)
#define RELEASE_CASE(name, commit) \
	TEST(name##_##commit)      \
	{                          \
		name(#commit);     \
	}

/*
 * Returns the directory with the programs of a release, for net_set_build().
 * Skips the test if the repository's history lacks that commit.
 */
const char *release_build(const char *commit);

#endif
