/* The test plays an engine that reports removals, true and invented ones. */
#include <sys/endian.h>
#include <sys/stat.h>

#include "regress/lib/fakes/played_peers.h"
#include "regress/lib/test.h"
#include "regress/unit/parent/keys/results_fixture.h"
#include "regress/unit/parent/engine_fixture.h"
#include "weaved/parent/keys/removal.h"
#include "weaved/parent/rotation/rotation.h"
#include "weaved/parent/trust/pins.h"

#define DEAD 3
#define ID 77
#define UNANSWERED UINT32_MAX

static const struct dispatch_entry *from_engine;
static struct session *member;
static uint64_t skipped; /* time by which the clock is ahead, ms */

REAL(pipe_new);
REAL(proc_now);

FAKE(uint64_t, proc_now, void)
{
	return __real_proc_now() + skipped;
}

FAKE(struct pipe *, pipe_new, struct event_base *base, int fd,
    const struct dispatch_entry *table, size_t entries,
    void (*ended)(void *, enum pipe_end), void *arg)
{
	from_engine = table;
	return __real_pipe_new(base, fd, table, entries, ended, arg);
}

static uint32_t
add_target(const char *text)
{
	struct target *target = targets_add(&parent.targets, text);

	target->added = true;
	return target->id;
}

static void
begin(void)
{
	setup();
	restart_child(PROC_ENGINE);
	activate_engine();
	member = join(2, 2);
	leave(join(DEAD, DEAD));
}

/* Returns what the parent has kept. */
static uint32_t
report_once(uint64_t peer, uint32_t id, uint32_t target)
{
	struct imsg_removal message = {NAME(peer), NAME(2), id, 0, {target}};

	take(&sent[IMSG_REMOVAL_DONE]);
	removal_handle(NULL, &(struct imsg){.data = &message});
	return sent[IMSG_REMOVAL_DONE].count > 0
	    ? LAST_SENT(IMSG_REMOVAL_DONE, imsg_removal)->left
	    : UNANSWERED;
}

/* Repeats the report until the parent answers, as the origin's engine does. */
static uint32_t
report(uint64_t peer, uint32_t id, uint32_t target)
{
	uint32_t left;

	while ((left = report_once(peer, id, target)) == UNANSWERED)
		skipped += 10;
	return left;
}

static struct session_body
notice(uint64_t peer, uint32_t id)
{
	struct session_body body = {
	    .kind = ROTATE_MESH_REMOVED, .len = 4 + PEER_ID_LEN};

	be32enc(body.payload, id);
	peer_id_put(NAME(peer), body.payload + 4);
	return body;
}

TEST(invented_removal_keeps_key_and_target)
{
	begin();
	say(member, notice(4, ID));
	say(member, notice(DEAD, ID + 1));
	ATF_CHECK_EQ(CTL_REMOVAL_KEY | CTL_REMOVAL_TARGET,
	    report(DEAD, ID, add_target("10.0.0.3")));
	ATF_CHECK(pinned(DEAD) && !TAILQ_EMPTY(&parent.targets));
}

TEST(sealed_notice_counts_once_and_may_come_late)
{
	uint32_t target;

	begin();
	target = add_target("10.0.0.3");
	ATF_CHECK_EQ(UNANSWERED, report_once(DEAD, ID, target));
	say(member, notice(DEAD, ID));
	ATF_CHECK_EQ(0, report_once(DEAD, ID, target));
	ATF_CHECK(!pinned(DEAD) && TAILQ_EMPTY(&parent.targets));
	say(member, notice(DEAD, ID));
	ATF_CHECK_EQ(0, report_once(DEAD, ID, add_target("10.0.0.4")));
	ATF_CHECK(!TAILQ_EMPTY(&parent.targets));
}

TEST(notice_needs_pinned_key_and_accepted_password)
{
	struct session_body body = notice(DEAD, ID);

	begin();
	body.len++;
	say(member, body);
	member->keys.serial++;
	say(member, notice(DEAD, ID));
	say(join(2, 9), notice(DEAD, ID));
	ATF_CHECK_EQ(CTL_REMOVAL_KEY, report(DEAD, ID, 0));
}

TEST(operators_request_is_flooded_once)
{
	struct ctl_removal request = {NAME(DEAD), ID};
	uint64_t count;

	begin();
	count = member->sent;
	for (int i = 0; i < 2; i++)
		removal_handle_request(NULL, &(struct imsg){.data = &request});
	say(member, notice(DEAD, ID));
	ATF_CHECK_EQ(count + 1, member->sent);
	ATF_CHECK_EQ(0, report_once(DEAD, ID, 0));
	ATF_CHECK(!pinned(DEAD));
}

TEST(parent_limits_the_rate_of_notices)
{
	unsigned answered = 0;

	begin();
	conf.set.encryption = CONF_ENCRYPTION_NONE;
	for (uint32_t id = 1; id <= 10000; id++)
		answered += report_once(DEAD, id, 0) != UNANSWERED;
	ATF_CHECK_MSG(answered >= 100 && answered < 1000, "%u", answered);
}

TEST(sealed_notice_expires)
{
	begin();
	say(member, notice(DEAD, ID));
	skipped += 10000;
	ATF_CHECK_EQ(CTL_REMOVAL_KEY, report(DEAD, ID, 0));
	ATF_CHECK(pinned(DEAD));
}

TEST(notices_beyond_the_rate_are_not_flooded)
{
	uint64_t count;

	begin();
	count = member->sent;
	for (uint32_t id = 1; id <= 2000; id++)
		say(member, notice(DEAD, id));
	count = member->sent - count;
	ATF_CHECK_MSG(count >= 100 && count < 1000, "%u", (unsigned)count);
}

TEST(target_stays_if_unsaved_or_a_node)
{
	uint32_t target;

	begin();
	target = add_target("10.0.0.3");
	ATF_REQUIRE(mkdir("state/targets", 0700) == 0);
	say(member, notice(DEAD, ID));
	ATF_CHECK_EQ(CTL_REMOVAL_UNSAVED, report(DEAD, ID, target));
	ATF_REQUIRE(rmdir("state/targets") == 0);
	ATF_REQUIRE(!TAILQ_EMPTY(&parent.targets));
	DELIVER(parent_handle_node_add, IMSG_NODE_ADD, 1,
	    &(struct ctl_target){"10.0.0.3"});
	say(member, notice(DEAD, ID + 1));
	ATF_CHECK_EQ(CTL_REMOVAL_NODE, report(DEAD, ID + 1, target));
	ATF_CHECK(!TAILQ_EMPTY(&parent.targets));
}

TEST(connected_or_evicted_host_is_not_forgotten)
{
	begin();
	ATF_CHECK_EQ(CTL_REMOVAL_ALIVE, left_by_removal(NAME(2), true));
	ATF_CHECK(pinned(2));
	known_hosts_evict(NAME(DEAD), false);
	ATF_CHECK_EQ(0, left_by_removal(NAME(DEAD), true));
	ATF_CHECK_MSG(!pins_record(NAME(DEAD)), "still evicted");
}

TEST(engine_can_remove_only_as_many_keys_as_nodes_were_deleted)
{
	struct ctl_target node = {"192.0.2.3"};

	begin();
	leave(member);
	DELIVER(parent_handle_node_add, IMSG_NODE_ADD, 1, &node);
	DELIVER(parent_handle_node_remove, IMSG_NODE_REMOVE, 2, &node);
	dispatch_by(
	    from_engine, NULL, IMSG_IPAM_REMOVED, &(uint64_t){NAME(DEAD)});
	dispatch_by(from_engine, NULL, IMSG_IPAM_REMOVED, &(uint64_t){NAME(2)});
	ATF_CHECK(!pinned(DEAD) && pinned(2));
}
