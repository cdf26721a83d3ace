/* When a rotation is only noted, and when it counts as stopped. */
#include <sodium.h>
#include <string.h>

#include "common/finding.h"
#include "common/log.h"
#include "regress/lib/test.h"
#include "weaved/parent/password/rotation_watch.h"

static struct keyring *keyring;
static struct reason found;

static void
take(void *arg, const struct reason *why)
{
	found = *why;
}

static enum cause
finding_at(uint64_t now, size_t peers)
{
	found = (struct reason){0};
	rotation_watch_update(false, keyring, peers, now);
	finding_each(take, NULL);
	return found.cause;
}

/* Returns another password. */
static struct password *
begin(void)
{
	const struct password_source source = {
	    PASSWORD_CREDENTIAL, "credential"};

	ATF_REQUIRE(sodium_init() >= 0);
	log_set_level(LOGLEVEL_ERROR);
	keyring = keyring_new(&source, password_of("one", 3));
	ATF_CHECK_EQ(CAUSE_NONE, finding_at(ROTATION_STALL_MS, 0));
	return password_of("two", 3);
}

TEST(rotation_without_a_step_warns_until_it_ends)
{
	struct password *other = begin();
	const uint64_t at = 2 * ROTATION_STALL_MS;
	struct reason why;

	ATF_REQUIRE(keyring_stage(keyring, other, false, &why));
	ATF_CHECK_EQ(CAUSE_ROTATION_UNDER_WAY, finding_at(at, 0));
	ATF_CHECK_EQ(
	    CAUSE_ROTATION_STALLED, finding_at(at + ROTATION_STALL_MS, 0));
	ATF_CHECK(strstr(found.detail, "password rotate --mesh") != NULL);
	ATF_REQUIRE(keyring_abort(keyring, at, &why));
	ATF_CHECK_EQ(CAUSE_NONE, finding_at(at + ROTATION_STALL_MS, 0));
	password_free(other);
}

TEST(long_rolling_update_warns_only_when_no_further_peer_follows)
{
	struct password *other = begin();
	uint64_t at = ROTATION_STALL_MS;

	ATF_REQUIRE(keyring_accept_old(keyring, other));
	for (size_t peers = 0; peers < 100; peers++)
		ATF_CHECK_EQ(CAUSE_ROTATION_UNDER_WAY,
		    finding_at(at += ROTATION_STALL_MS / 2, peers));
	/* A peer that reconnects is no progress. */
	finding_at(at + 1, 98);
	ATF_CHECK_EQ(
	    CAUSE_ROTATION_STALLED, finding_at(at + ROTATION_STALL_MS, 99));
	ATF_CHECK(
	    strstr(found.detail, "kubectl weave password finish") != NULL);
	password_free(other);
}
