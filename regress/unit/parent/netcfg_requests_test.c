/*
 * The parent's requests to netcfg: for this host's addresses, and for scans of
 * the addresses in use. The test plays netcfg, the engine and control.
 */
#include <sys/stat.h>

#include <stdio.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/parent/parent_internal.h"

#define ADDR(n) (0x0a200000u + (n)) /* in ipalloc-range */
#define OUTSIDE 0x0a630001u
#define ADDRESS(a) (&(struct ctl_expose){.addr = (a), .len = 12})
#define DELIVER(handler, kind, number, pointer)                     \
	handler(NULL,                                               \
	    &(struct imsg){.hdr = {.type = (kind), .id = (number)}, \
		.data = (pointer),                                  \
		.len = sizeof(*(pointer))})

static struct conf conf = {
    .set.ipalloc_range = {ADDR(0), 12}, .set.kubernetes = true};
static bool netcfg_down;
static uint32_t name_server;
/* What the parent has done, by the type of message. */
static struct {
	unsigned count;
	uint32_t id, word; /* of the last one; "word" begins its contents */
} sent[IMSG_TYPE_MAX];
static unsigned errors; /* calls of spawn_protocol_error() */

struct pipe *__wrap_spawn_pipe(struct spawn *);
void __wrap_spawn_send(
    struct spawn *, uint32_t, uint32_t, int, const void *, size_t);
void __wrap_spawn_protocol_error(struct spawn *);
void __wrap_parent_watch_host(bool);
void __wrap_parent_enable_esp(bool);
uint32_t __wrap_netcheck_find_name_server(struct subnet);

struct pipe *
__wrap_spawn_pipe(struct spawn *spawn)
{
	return netcfg_down ? NULL : (struct pipe *)&conf;
}

void
__wrap_spawn_send(struct spawn *spawn, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len)
{
	sent[type].count++;
	sent[type].id = id;
	if (len >= sizeof(sent[type].word))
		memcpy(&sent[type].word, data, sizeof(sent[type].word));
}

void
__wrap_spawn_protocol_error(struct spawn *spawn)
{
	errors++;
}

void
__wrap_parent_watch_host(bool on)
{
}

void
__wrap_parent_enable_esp(bool on)
{
}

uint32_t
__wrap_netcheck_find_name_server(struct subnet subnet)
{
	return subnet_contains(subnet, name_server) ? name_server : 0;
}

static void
setup(void)
{
	char error[CONF_ERROR_MAX];

	parent.conf = &conf;
	parent.host_ready = parent.engine_started = true;
	ATF_REQUIRE((parent.state = state_open("state", error)) != NULL);
	exposed_load();
}

static void
answer(uint32_t id, uint32_t cause)
{
	DELIVER(parent_handle_netcfg_answer, 0, id, &(struct reason){cause});
}

/* The operator exposes an address, and netcfg confirms that. */
static void
expose(uint32_t addr)
{
	DELIVER(parent_handle_expose, IMSG_EXPOSE, 1, ADDRESS(addr));
	answer(1, CAUSE_NONE);
}

static void
scanned(bool complete)
{
	DELIVER(parent_handle_netcfg_scanned, 0, 0,
	    &(struct imsg_scanned){complete});
}

static void
scan(uint32_t id)
{
	parent_handle_ipam_scan(NULL, &(struct imsg){.hdr.id = id});
}

static void
in_use(void)
{
	DELIVER(parent_handle_in_use, 0, 0,
	    (&(struct imsg_in_use){"pod", ADDR(7), 12}));
}

TEST(invalid_address_is_a_protocol_error)
{
	setup();
	DELIVER(parent_handle_expose, IMSG_EXPOSE, 1, ADDRESS(0x7f000001));
	ATF_CHECK_EQ(1, errors);
	ATF_CHECK_EQ(0, sent[IMSG_NETCFG_EXPOSE].count);
}

TEST(answer_must_be_valid_and_for_the_oldest_request)
{
	struct reason unterminated = {CAUSE_NONE};

	setup();
	memset(unterminated.detail, 'a', sizeof(unterminated.detail));
	DELIVER(parent_handle_expose, IMSG_EXPOSE, 1, ADDRESS(ADDR(1)));
	answer(2, CAUSE_NONE);
	DELIVER(parent_handle_netcfg_answer, 0, 1, &unterminated);
	ATF_CHECK_EQ(2, errors);
	ATF_CHECK_EQ(0, sent[IMSG_END].count);
}

TEST(requests_beyond_the_limits_are_not_sent)
{
	setup();
	for (uint32_t id = 1; id <= CLIENTS_MAX + 1; id++)
		DELIVER(parent_handle_hide, IMSG_HIDE, id, ADDRESS(ADDR(1)));
	ATF_CHECK_EQ(CLIENTS_MAX, sent[IMSG_NETCFG_HIDE].count);
	ATF_CHECK_EQ(CLIENTS_MAX + 1, sent[IMSG_END].id);
	ATF_CHECK_EQ(CAUSE_NETCFG_BUSY, sent[IMSG_END].word);
	/* There is still room for the parent's own requests. */
	for (uint32_t i = 1; i <= CTL_EXPOSE_MAX + 2; i++)
		parent_request_netcfg(IMSG_EXPOSE, ADDRESS(ADDR(i)));
	ATF_CHECK_EQ(CTL_EXPOSE_MAX + 1, sent[IMSG_NETCFG_EXPOSE].count);
}

TEST(only_the_same_own_request_is_not_repeated)
{
	setup();
	DELIVER(parent_handle_expose, IMSG_EXPOSE, 1, ADDRESS(ADDR(1)));
	parent_request_netcfg(IMSG_EXPOSE, ADDRESS(ADDR(1)));
	parent_request_netcfg(IMSG_EXPOSE, ADDRESS(ADDR(1)));
	ATF_CHECK_EQ(2, sent[IMSG_NETCFG_EXPOSE].count);
	parent_request_netcfg(IMSG_EXPOSE, ADDRESS(ADDR(2)));
	ATF_CHECK_EQ(3, sent[IMSG_NETCFG_EXPOSE].count);
	parent_request_netcfg(IMSG_HIDE, ADDRESS(ADDR(1)));
	ATF_CHECK_EQ(1, sent[IMSG_NETCFG_HIDE].count);
}

TEST(failed_erasure_keeps_the_state)
{
	struct stat st;

	setup();
	parent_handle_erase(
	    NULL, &(struct imsg){.hdr = {.type = IMSG_ERASE, .id = 1}});
	answer(1, CAUSE_DENIED);
	ATF_CHECK_EQ(CAUSE_DENIED, sent[IMSG_END].word);
	ATF_CHECK_EQ(0, stat("state", &st));
}

TEST(end_of_netcfg_fails_clients_and_repeats_own_removals)
{
	setup();
	expose(ADDR(1));
	DELIVER(parent_handle_expose, IMSG_EXPOSE, 5, ADDRESS(ADDR(2)));
	parent_request_netcfg(IMSG_EXPOSE, ADDRESS(ADDR(3)));
	netcfg_down = true;
	parent_netcfg_gone();
	ATF_CHECK_EQ(5, sent[IMSG_END].id);
	ATF_CHECK_EQ(CAUSE_NETCFG_ENDED, sent[IMSG_END].word);
	netcfg_down = false;
	exposed_configured();
	ATF_CHECK_EQ(0, sent[IMSG_NETCFG_HIDE].count);

	parent_request_netcfg(IMSG_HIDE, ADDRESS(ADDR(1)));
	netcfg_down = true;
	parent_netcfg_gone();
	ATF_CHECK_EQ(1, sent[IMSG_NETCFG_HIDE].count);
	netcfg_down = false;
	exposed_configured();
	ATF_CHECK_EQ(2, sent[IMSG_NETCFG_HIDE].count);
}

TEST(lost_share_hides_only_unconfigured_addresses_in_the_range)
{
	conf.set.expose = *ADDRESS(ADDR(1));
	setup();
	expose(ADDR(2));
	expose(OUTSIDE);
	netcfg_down = true;
	exposed_lost();
	ATF_CHECK_EQ(0, sent[IMSG_NETCFG_HIDE].count);
	netcfg_down = false;
	exposed_configured();
	ATF_CHECK_EQ(1, sent[IMSG_NETCFG_HIDE].count);
	ATF_CHECK_EQ(ADDR(2), sent[IMSG_NETCFG_HIDE].word);
}

TEST(engine_can_hide_only_an_exposed_address)
{
	setup();
	expose(ADDR(2));
	DELIVER(parent_handle_ipam_hide, 0, 0, &(uint32_t){ADDR(3)});
	ATF_CHECK_EQ(0, sent[IMSG_NETCFG_HIDE].count);
	DELIVER(parent_handle_ipam_hide, 0, 0, &(uint32_t){ADDR(2)});
	ATF_CHECK_EQ(1, sent[IMSG_NETCFG_HIDE].count);
}

TEST(assigned_address_stays_hidden_if_the_operator_hid_it)
{
	setup();
	DELIVER(parent_handle_ipam_host, 0, 0, ADDRESS(ADDR(1)));
	answer(0, CAUSE_NONE);
	DELIVER(parent_handle_hide, IMSG_HIDE, 1, ADDRESS(ADDR(1)));
	answer(1, CAUSE_NONE);
	DELIVER(parent_handle_ipam_host, 0, 0, ADDRESS(ADDR(1)));
	ATF_CHECK_EQ(1, sent[IMSG_NETCFG_EXPOSE].count);
}

TEST(address_that_would_hide_the_name_server_is_refused)
{
	struct reason why;

	setup();
	name_server = ADDR(53);
	DELIVER(parent_handle_expose, IMSG_EXPOSE, 1, ADDRESS(ADDR(1)));
	ATF_CHECK_EQ(CAUSE_EXPOSE_NAME_SERVER, sent[IMSG_END].word);
	ATF_CHECK_EQ(0, sent[IMSG_NETCFG_EXPOSE].count);
	conf.set.ip6map.only = true;
	ATF_CHECK(!exposed_shadows_name_server(ADDRESS(ADDR(1)), &why));
	conf.set.ip6map.only = false;
	expose(OUTSIDE);
	ATF_CHECK(exposed_shadows_name_server(ADDRESS(ADDR(1)), &why));
	/* The host itself may be the server; the route then exists. */
	expose(name_server);
	ATF_CHECK(!exposed_shadows_name_server(ADDRESS(ADDR(1)), &why));
	ATF_CHECK_EQ(0, errors);
}

TEST(unrequested_or_endless_scan_is_a_protocol_error)
{
	setup();
	in_use();
	scanned(true);
	ATF_CHECK_EQ(2, errors);
	scan(1);
	for (size_t i = 0; i <= IN_USE_MAX; i++)
		in_use();
	ATF_CHECK_EQ(3, errors);
	scanned(true);
	ATF_CHECK_EQ(IN_USE_MAX, sent[IMSG_IN_USE].count);
}

TEST(scan_is_queued_while_netcfg_is_busy)
{
	setup();
	scan(1);
	scan(2);
	in_use_netcfg_ready();
	ATF_CHECK_EQ(1, sent[IMSG_NETCFG_SCAN].count);
	scanned(true);
	ATF_CHECK_EQ(1, sent[IMSG_IN_USE_END].id);
	ATF_CHECK_EQ(2, sent[IMSG_NETCFG_SCAN].count);
	scanned(true);
	ATF_CHECK_EQ(2, sent[IMSG_IN_USE_END].id);
}

TEST(only_a_complete_scan_reaches_only_a_running_engine)
{
	setup();
	scan(1);
	in_use();
	scanned(false);
	scan(2);
	in_use();
	parent.engine_started = false;
	scanned(true);
	ATF_CHECK_EQ(0, sent[IMSG_IN_USE].count + sent[IMSG_IN_USE_END].count);
	ATF_CHECK_EQ(0, errors);
}

TEST(new_engine_waits_for_the_last_scan)
{
	setup();
	scan(1);
	in_use_scan_for_new_engine();
	in_use();
	scanned(true);
	/* The engine still waits, so a new netcfg has to scan again. */
	in_use_netcfg_gone();
	in_use_netcfg_ready();
	ATF_CHECK_EQ(3, sent[IMSG_NETCFG_SCAN].count);
}
