/* The engine's answers to requests about the names of containers. */
#include "regress/unit/engine/engine_fixture.h"
#include "weaved/engine/names/table.h"

#define NAME "a.b.weave.local"
#define UNANSWERED CAUSE_MAX

REAL(names_new);

SPY_AS(struct names *, names_new, __real_names_new(self, known), NULL,
    uint64_t self, names_known *known);
SPY(mesh_names_open, struct mesh *mesh, const struct mesh_names *names);
SPY_AS(
    bool, mesh_is_rejoining, false, true, const struct mesh *mesh, uint64_t at);
SPY_AS(uint64_t, engine_ipam_owner,
    addr == 0            ? PEERNAME_UNKNOWN
	: addr == POD(1) ? SELF
			 : PEER,
    0, uint32_t addr);

static uint32_t
ask(uint32_t type, struct ctl_name request)
{
	DELIVER(engine_names_handle_request, type, 1, &request);
	return take(&sent[IMSG_END]) > 0 ? LAST_SENT(IMSG_END, reason)->cause
					 : UNANSWERED;
}

static uint32_t
add(void)
{
	return ask(
	    IMSG_NAME_ADD, (struct ctl_name){"id", NAME, .addr = POD(1)});
}

/* Returns the number of rows in the answer, which must be a success. */
static unsigned
lookup(struct ctl_name request)
{
	ATF_CHECK_EQ(CAUSE_NONE, ask(IMSG_NAME_LOOKUP, request));
	return take(&rows[CTL_NAME]);
}

TEST(lookup_answers_only_pods_of_this_host)
{
	failing = "names_new";
	CHECK_FATAL("no memory", load(engine_names_start, ""));
	failing = "";
	load(engine_names_start, "");
	add();
	ATF_CHECK_EQ(1, lookup((struct ctl_name){.name = NAME}));
	ATF_CHECK_EQ(
	    1, lookup((struct ctl_name){.name = NAME, .asker = POD(1)}));
	ATF_CHECK_EQ(CAUSE_NAME_ASKER,
	    ask(IMSG_NAME_LOOKUP,
		(struct ctl_name){.name = NAME, .asker = POD(2)}));
	ATF_CHECK_EQ(0, lookup((struct ctl_name){.name = "b.weave.local"}));
	ATF_CHECK_EQ(
	    1, lookup((struct ctl_name){.name = "b.weave.local", .below = 1}));
	ATF_CHECK_EQ(1, lookup((struct ctl_name){.addr = POD(1), .below = 1}));
}

TEST(only_changes_wait_for_the_disk_and_their_number_is_limited)
{
	load(engine_names_start, "");
	ATF_CHECK_EQ(UNANSWERED, add());
	ATF_CHECK_EQ(CAUSE_NAME_SYNTAX,
	    ask(IMSG_NAME_ADD, (struct ctl_name){"id", "a b", .addr = POD(1)}));
	for (int i = 1; i < 2 * CLIENTS_MAX; i++)
		ATF_REQUIRE_EQ(UNANSWERED, add());
	ATF_CHECK_EQ(CAUSE_ENGINE_BUSY, add());
	ATF_CHECK_EQ(1, lookup((struct ctl_name){.name = NAME}));
}
