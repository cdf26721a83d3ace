/* Which requests and commands of a rotation the parent refuses. */
#include "regress/lib/fakes/played_peers.h"
#include "regress/unit/parent/children_fixture.h"
#include "weaved/parent/keys/eviction.h"
#include "weaved/parent/rotation/rotation.h"
#include "weaved/parent/trust/hosts_table.h"

#define UNANSWERED CAUSE_MAX

static uint32_t
request(struct ctl_rotate message)
{
	DELIVER(rotation_driver_handle, IMSG_ROTATE, 1, &message);
	return take(&sent[IMSG_END]) > 0 ? LAST_SENT(IMSG_END, reason)->cause
					 : UNANSWERED;
}

TEST(host_leads_one_rotation_at_a_time)
{
	const struct ctl_rotate run = {
	    CTL_ROTATE_RUN, .mesh = 1, .generate = 1};

	setup_with(start_children);
	join(2, 2);
	ATF_CHECK_EQ(UNANSWERED, request(run));
	ATF_CHECK_EQ(CAUSE_MESH_LEADING, request(run));
}

TEST(password_must_exist_and_be_text)
{
	setup_with(start_children);
	ATF_CHECK_EQ(CAUSE_NO_HARDENED,
	    request((struct ctl_rotate){CTL_ROTATE_COMMIT, .hardened = 1}));
	ATF_CHECK_EQ(CAUSE_PASSWORD_NUL,
	    request((struct ctl_rotate){
		CTL_ROTATE_STAGE, .length = 3, .password = "a\0b"}));
	ATF_CHECK(!atf_utils_file_exists("password.next"));
}

/* Returns true if this host obeys the peer's command to stage the password. */
static bool
stages(struct session *from, const char *password)
{
	struct session_body body = {.kind = ROTATE_MESH_ASK,
	    .generation = 1,
	    .rotation = "r",
	    .len = 8,
	    .password = "its run."};

	say(from, body);
	body.kind = ROTATE_MESH_STAGE;
	body.len = (uint16_t)strlen(password);
	memcpy(body.password, password, body.len);
	say(from, body);
	return atf_utils_file_exists("password.next");
}

TEST(peer_cannot_stage_an_empty_password)
{
	setup_with(start_children);
	ATF_CHECK(!stages(join(2, 2), ""));
}

TEST(command_counts_only_from_a_host_that_may_lead)
{
	setup_with(start_children);
	make_key(3, conf.set.leaders[conf.set.nleaders++]);
	ATF_CHECK(!stages(join(2, 2), "the next password"));
	ATF_CHECK(stages(join(3, 3), "the next password"));
}

TEST(leader_of_an_eviction_sends_nothing_to_a_chosen_name_with_another_key)
{
	struct ctl_evict evict = {
	    .count = 1, .peer_ids = {NAME(4)}, .chosen = {3}};
	struct session *impostor, *good;
	uint64_t to_impostor, to_good;

	setup_with(start_children);
	impostor = join(2, 2);
	good = join(3, 3);
	join(4, 4);
	evict.serial = hosts_table_at(2)->serial;
	DELIVER(eviction_handle, IMSG_EVICT, 1, &evict);
	rotation_driver_handle_peers_end(NULL, NULL);
	to_impostor = impostor->sent;
	to_good = good->sent;
	ATF_REQUIRE(to_good > 0 && to_impostor == to_good);
	make_key(9, impostor->key);
	/* The leader repeats its question. */
	while (good->sent == to_good)
		event_base_loop(parent.base, EVLOOP_ONCE);
	ATF_CHECK_EQ(to_impostor, impostor->sent);
}
