/*
 * Which requests and messages of a rotation the parent refuses or drops. The
 * test plays the rotation's protocol, the keyrings and the evictions.
 */
#include "regress/unit/parent/parent_fixture.h"
#include "weaved/parent/keys/eviction.h"
#include "weaved/parent/keys/known_hosts.h"
#include "weaved/parent/keys/members.h"
#include "weaved/parent/keys/rotation_driver.h"

#define HARDENED_BIT 0x40
#define REAUTH_MS 20000
#define UNANSWERED CAUSE_MAX

static const struct rotation_ops *ops;
static struct session session;
static uint64_t now = 1000;
static uint8_t sealed; /* the kind of the last message to the peer */
static enum ctl_rotation_step step = CTL_ROTATION_BEFORE;
static bool leading;

SPY_AS(uint64_t, proc_now, now, 0, void);
SPY(state_load_rotation, const struct state *state, bool hardened,
    struct rotation_saved *record);
SPY(members_start, void);
SPY(eviction_start, void);
SPY_AS(struct rotation *, rotation_new, (ops = given, OPAQUE), NULL,
    uint64_t name, const struct rotation_saved *record,
    const struct rotation_ops *given, void *arg);
SPY(rotation_set_disabled, struct rotation *rotation, bool disabled);
SPY(rotation_expect_view, struct rotation *rotation);
SPY(rotation_view, struct rotation *rotation, const struct rotation_peer *peers,
    size_t count, uint64_t at);
SPY(rotation_receive, struct rotation *rotation, uint64_t peer, bool revoked,
    const struct session_body *body, uint64_t at);
SPY_AS(bool, rotation_leading, leading, false, const struct rotation *rotation);
SPY_AS(uint64_t, rotation_tick, UINT64_MAX, 0, struct rotation *rotation,
    uint64_t at);
SPY_AS(bool, rotation_lead, true, (reason_set(why, CAUSE_MESH_LED, ""), false),
    struct rotation *rotation, enum ctl_rotate_action goal,
    const uint8_t *password, size_t len, bool force, uint64_t at,
    struct reason *why);
SPY_AS(struct keyring *, passwords_keyring,
    kind == PASSWORD_COMMON ? OPAQUE : NULL, NULL, enum password_kind kind);
SPY_OK(passwords_accepts, uint32_t serial);
SPY(passwords_answer_row, uint32_t request, enum password_kind kind);
SPY_AS(enum ctl_rotation_step, keyring_step, step, step,
    const struct keyring *keyring);
SPY_AS(bool, keyring_accepts_inherited, false, false,
    const struct keyring *keyring);
SPY_AS(struct session *, sessions_of_peer, &session, NULL,
    struct sessions *sessions, uint64_t peer);
SPY_AS(bool, session_seal, (sealed = body->kind, true), false,
    struct session *to, const struct session_body *body,
    uint8_t message[SESSION_MESSAGE_LEN]);
SPY_OK(
    eviction_prepare_send, struct session *to, const struct session_body *body);
SPY_OK(eviction_may_receive, const struct session *from,
    const struct session_body *body);
SPY_AS(bool, eviction_leading, false, true, void);
SPY_AS(bool, eviction_ends_old_rotation, false, true, void);
SPY_OK(known_hosts_may_lead, const uint8_t key[KX3_KEY_LEN]);
SPY_AS(bool, known_hosts_pinned_only, false, true, void);
SPY_AS(
    size_t, members_list, 0, 0, struct rotation_peer peers[ROTATION_PEERS_MAX]);
SPY(members_end_list, void);
SPY(members_set_up, uint64_t name, bool up);
SPY(pipe_row, struct pipe *pipe, uint32_t id, uint32_t type, const void *row,
    size_t len);

FAKE(void, passwords_change, enum password_kind kind,
    enum ctl_rotate_action action, const struct password *password,
    bool generated, passwords_result *done)
{
	done(&(struct reason){
	    spy_record("passwords_change") ? CAUSE_NONE : CAUSE_UNCHANGED});
}

static void
setup(void)
{
	conf.set.protocol = CONF_PROTOCOL_HARDENED;
	parent.base = event_base_new();
	rotation_driver_start();
}

static uint32_t
answer(void)
{
	return take(&sent[IMSG_END]) > 0 ? LAST_SENT(IMSG_END, reason)->cause
					 : UNANSWERED;
}

static uint32_t
request(struct ctl_rotate message)
{
	DELIVER(rotation_driver_handle, IMSG_ROTATE, 1, &message);
	return answer();
}

static uint32_t
on_mesh(enum ctl_rotate_action action)
{
	return request((struct ctl_rotate){action, .mesh = 1});
}

static uint32_t
here(enum ctl_rotate_action action)
{
	return request((struct ctl_rotate){action});
}

TEST(host_leads_one_rotation_at_a_time_and_not_past_an_eviction)
{
	setup();
	leading = true;
	ATF_CHECK_EQ(CAUSE_MESH_LEADING, on_mesh(CTL_ROTATE_RUN));
	leading = false;
	failing = "eviction_leading";
	ATF_CHECK_EQ(CAUSE_MESH_LEADING, on_mesh(CTL_ROTATE_RUN));
	failing = "known_hosts_pinned_only";
	ATF_CHECK_EQ(CAUSE_EVICT_UNFINISHED, on_mesh(CTL_ROTATE_RUN));
	ATF_CHECK_EQ(UNANSWERED, on_mesh(CTL_ROTATE_STATUS));
	ATF_CHECK_EQ(UNANSWERED, on_mesh(CTL_ROTATE_ABORT));
	/* An eviction that cannot lead answers the request that waits. */
	failing = "rotation_lead";
	rotation_driver_lead(CTL_ROTATE_FINISH, false);
	ATF_CHECK_EQ(CAUSE_MESH_LED, answer());
	ATF_CHECK_EQ(CAUSE_MESH_LED, on_mesh(CTL_ROTATE_RUN));
}

TEST(password_must_exist_and_be_text)
{
	setup();
	ATF_CHECK_EQ(CAUSE_NO_HARDENED,
	    request((struct ctl_rotate){CTL_ROTATE_COMMIT, .hardened = 1}));
	ATF_CHECK_EQ(CAUSE_PASSWORD_NUL,
	    request((struct ctl_rotate){
		CTL_ROTATE_STAGE, .length = 3, .password = "a\0b"}));
	ATF_CHECK(!ops->change(NULL, CTL_ROTATE_STAGE, (const uint8_t *)"", 0));
	ATF_CHECK_EQ(0, calls("passwords_change"));
}

TEST(finish_is_moot_only_if_it_is_automatic_and_nothing_is_left)
{
	setup();
	ATF_CHECK_EQ(CAUSE_NONE, here(CTL_ROTATE_STATUS));
	ATF_CHECK_EQ(1, calls("passwords_answer_row"));
	failing = "passwords_change";
	ATF_CHECK_EQ(CAUSE_UNCHANGED, here(CTL_ROTATE_FINISH));
	conf.set.kubernetes = true;
	ATF_CHECK_EQ(CAUSE_NONE, here(CTL_ROTATE_FINISH));
	ATF_CHECK_EQ(CAUSE_UNCHANGED, here(CTL_ROTATE_COMMIT));
	step = CTL_ROTATION_STAGED;
	ATF_CHECK_EQ(CAUSE_UNCHANGED, here(CTL_ROTATE_FINISH));
}

TEST(leader_begins_with_a_full_list_and_reports_only_its_own_rotation)
{
	const struct ctl_rotation_node node = {0};

	setup();
	on_mesh(CTL_ROTATE_RUN);
	leading = true;
	rotation_driver_peer_changed(&session);
	ATF_CHECK_EQ(0, calls("rotation_view"));
	rotation_driver_handle_peers_end(NULL, NULL);
	ATF_CHECK_EQ(1, calls("rotation_view"));
	ops->progress(&node);
	failing = "eviction_ends_old_rotation";
	ops->progress(&node);
	ATF_CHECK_EQ(1, calls("pipe_row"));
}

static bool
stage_is_sent(const char *failure)
{
	failing = failure;
	ops->send(NULL, 2, &(struct session_body){.kind = ROTATE_MESH_STAGE});
	return take(&sent[IMSG_PARENT_MESSAGE]) > 0;
}

TEST(new_password_goes_only_to_a_session_that_may_have_it)
{
	setup();
	ATF_CHECK(stage_is_sent(""));
	ATF_CHECK(!stage_is_sent("sessions_of_peer"));
	ATF_CHECK(!stage_is_sent("eviction_prepare_send"));
	ATF_CHECK(!stage_is_sent("passwords_accepts"));
	now += REAUTH_MS - 1;
	stage_is_sent("passwords_accepts");
	ATF_CHECK_EQ(1, take(&sent[IMSG_REAUTH_ALL]));
	now++;
	stage_is_sent("passwords_accepts");
	ATF_CHECK_EQ(1, take(&sent[IMSG_REAUTH_ALL]));
}

static bool
command_arrives(uint8_t bit)
{
	rotation_driver_receive(
	    &session, &(struct session_body){.kind = ROTATE_MESH_COMMIT | bit});
	return calls("rotation_receive") > 0;
}

TEST(command_counts_only_from_a_host_that_may_lead)
{
	setup();
	ATF_CHECK(command_arrives(0));
	failing = "eviction_may_receive";
	ATF_CHECK(!command_arrives(0));
	failing = "known_hosts_may_lead";
	ATF_CHECK(!command_arrives(0));
	ATF_CHECK_EQ(ROTATE_MESH_REFUSE, sealed);
	ATF_CHECK(!command_arrives(HARDENED_BIT));
	ATF_CHECK_EQ(ROTATE_MESH_REFUSE | HARDENED_BIT, sealed);
}
