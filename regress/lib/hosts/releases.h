/* The released versions, which regress/tests.mk builds from the history. */
#ifndef LIB_HOSTS_RELEASES_H
#define LIB_HOSTS_RELEASES_H

#include <atf-c.h>

/*
 * Makes a case NAME_COMMIT for each release from the function NAME(commit):
 * write RELEASES(RELEASE_CASE, NAME) after the function, and
 * RELEASES(RELEASE_ADD, NAME) in the list of cases.
 */
#define RELEASES(each, name) \
	each(name, be8d0bc) each(name, 173ffb0b) RELEASES_SINCE_0_2(each, name)
#define RELEASES_SINCE_0_2(each, name) each(name, 6bd124bc) each(name, cbfe96fc)
#define RELEASE_CASE(name, commit)            \
	ATF_TC_WITHOUT_HEAD(name##_##commit); \
	ATF_TC_BODY(name##_##commit, tc)      \
	{                                     \
		name(#commit);                \
	}
#define RELEASE_ADD(name, commit) ATF_TP_ADD_TC(tp, name##_##commit);

/*
 * Returns the directory with the programs of a release, for net_set_build().
 * Skips the test if the repository's history lacks that commit.
 */
const char *release_build(const char *commit);

#endif
