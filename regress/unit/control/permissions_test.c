/* Which client may make which request, and which process may answer it. */
#include "common/ctl_policy.h"
#include "common/names.h"
#include "regress/lib/test.h"
#include "regress/unit/control/clients_fixture.h"

TEST(only_root_may_change_state)
{
	const struct ctl_target target = {"host1"};
	const struct ctl_log_level level = {LOGLEVEL_DEBUG};
	const struct ctl_bench bench = {"host1", 5, 100};
	const struct ctl_expose expose = {.addr = 0x0a200001, .len = 12};
	const struct ctl_rotate rotate = {.action = CTL_ROTATE_STATUS};
	const struct {
		uint32_t type;
		const void *data;
		size_t len;
		uint32_t relayed;
		bool root; /* only root may send this request */
	} cases[] = {
	    {CTL_SHOW, &show, sizeof(show), IMSG_SHOW, false},
	    {CTL_CONNECT, &target, sizeof(target), IMSG_CONNECT, true},
	    {CTL_FORGET, &target, sizeof(target), IMSG_FORGET, true},
	    {CTL_RELOAD, NULL, 0, IMSG_RELOAD, true},
	    {CTL_LOG_LEVEL, &level, sizeof(level), IMSG_SET_LOG_LEVEL, true},
	    {CTL_BENCH, &bench, sizeof(bench), IMSG_BENCH, true},
	    {CTL_EXPOSE, &expose, sizeof(expose), IMSG_EXPOSE, true},
	    {CTL_HIDE, &expose, sizeof(expose), IMSG_HIDE, true},
	    {CTL_ERASE, NULL, 0, IMSG_ERASE, true},
	    {CTL_ROTATE, &rotate, sizeof(rotate), IMSG_ROTATE, true},
	};
	const struct reason end = {0};

	for (uid_t uid = 0; uid <= 1000; uid += 1000) {
		for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
			struct world world;
			struct peer peer;

			world_open(&world);
			peer = peer_ready(&world, uid);
			peer_send(&peer, cases[i].type, 99, cases[i].data,
			    cases[i].len);
			world_run(&world);
			if (uid == 0 || !cases[i].root) {
				ATF_REQUIRE_EQ(1, world.nasked);
				ATF_CHECK_EQ(
				    cases[i].relayed, world.asked[0].type);
				ATF_CHECK(clients_end(world.clients,
				    world.asked[0].server, world.asked[0].id,
				    &end, sizeof(end), world.now));
				peer_expect_end(&world, &peer, 99, CAUSE_NONE);
			} else {
				ATF_CHECK_EQ(0, world.nasked);
				peer_expect_end(
				    &world, &peer, 99, CAUSE_DENIED);
			}
			imsgbuf_free(peer.buf);
			clients_free(world.clients);
		}
	}
}

TEST(invalid_contents_are_refused)
{
	const struct ctl_show no_part = {0}, bad_part = {CTL_SHOW_REPORT + 1};
	const struct ctl_log_level level = {LOGLEVEL_ERROR + 1};
	const struct ctl_expose loopback = {.addr = 0x7f000001, .len = 8};
	const struct ctl_bench long_bench = {"host2", 31, 1};
	const struct ctl_bench fast_bench = {"host2", 1, 1001};
	const struct ctl_bench no_bench = {"", 1, 1};
	const struct ctl_rotate no_step = {.action = CTL_ROTATE_ACTION_MAX};
	const struct ctl_rotate no_ring = {.hardened = 2};
	const struct ctl_rotate too_long = {.length = CTL_PASSWORD_MAX + 1};
	const struct ctl_target empty = {""}, bad = {"a\033b"};
	const struct ctl_ip nobody = {.wait = 1}, spaced = {"a b", .wait = 1};
	const struct ctl_ip longer = {"a", 1, 33, .wait = 1};
	const struct ctl_ip never = {"a"}, nothing = {"a", .wait = 1};
	const struct {
		uint32_t type;
		const void *data;
		size_t len;
		enum cause cause;
	} cases[] = {
	    {CTL_SHOW, &no_part, sizeof(no_part), CAUSE_NO_PART},
	    {CTL_SHOW, &bad_part, sizeof(bad_part), CAUSE_NO_PART},
	    {CTL_LOG_LEVEL, &level, sizeof(level), CAUSE_NO_LOG_LEVEL},
	    {CTL_CONNECT, &empty, sizeof(empty), CAUSE_ADDRESS_EMPTY},
	    {CTL_FORGET, &bad, sizeof(bad), CAUSE_ADDRESS_CHARACTERS},
	    {CTL_RMPEER, &empty, sizeof(empty), CAUSE_ADDRESS_EMPTY},
	    {CTL_IP_ALLOCATE, &nobody, sizeof(nobody), CAUSE_ID_EMPTY},
	    {CTL_IP_RELEASE, &spaced, sizeof(spaced), CAUSE_ID_CHARACTERS},
	    {CTL_IP_CLAIM, &longer, sizeof(longer), CAUSE_PREFIX_LENGTH},
	    {CTL_IP_ALLOCATE, &never, sizeof(never), CAUSE_WAIT_RANGE},
	    {CTL_IP_CLAIM, &nothing, sizeof(nothing), CAUSE_CLAIM_NOTHING},
	    {CTL_EXPOSE, &loopback, sizeof(loopback), CAUSE_NOT_FOR_HOSTS},
	    {CTL_HIDE, &loopback, sizeof(loopback), CAUSE_NOT_FOR_HOSTS},
	    {CTL_BENCH, &long_bench, sizeof(long_bench), CAUSE_BENCH_SECONDS},
	    {CTL_BENCH, &fast_bench, sizeof(fast_bench), CAUSE_BENCH_RATE},
	    {CTL_BENCH, &no_bench, sizeof(no_bench), CAUSE_ADDRESS_EMPTY},
	    {CTL_ROTATE, &no_step, sizeof(no_step), CAUSE_NO_ROTATION_STEP},
	    {CTL_ROTATE, &no_ring, sizeof(no_ring), CAUSE_NO_SUCH_PASSWORD},
	    {CTL_ROTATE, &too_long, sizeof(too_long), CAUSE_PASSWORD_LENGTH},
	};
	struct world world;
	struct peer peer;

	world_open(&world);
	peer = peer_ready(&world, 0);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		peer_send(
		    &peer, cases[i].type, 40, cases[i].data, cases[i].len);
		world_run(&world);
		peer_expect_end(&world, &peer, 40, cases[i].cause);
	}
	ATF_CHECK_EQ(0, world.nasked);
	imsgbuf_free(peer.buf);
	clients_free(world.clients);
}

TEST(malformed_pod_or_container_is_refused)
{
	const struct ctl_explain asks[] = {{"a b", "c/d"}, {"a/b", "c\nd"}};
	const struct ctl_pod pods[] = {{0, 0, "a", "b"}, {1, 2, "a", "b"},
	    {1, 0, "a b", "b"}, {1, 0, "a", "b\033"}};
	struct ctl_name names[] = {
	    {"a b", "db", .addr = 1}, {"", "db", .addr = 1}};
	struct world world;
	struct peer peer;

	memset(names[1].id, 'a', sizeof(names[1].id) - 1);
	world_open(&world);
	peer = peer_ready(&world, 0);
	for (size_t i = 0; i < sizeof(asks) / sizeof(asks[0]); i++) {
		peer_send(&peer, CTL_EXPLAIN, 40, &asks[i], sizeof(asks[i]));
		world_run(&world);
		peer_expect_end(&world, &peer, 40, CAUSE_POD_SYNTAX);
	}
	for (size_t i = 0; i < sizeof(pods) / sizeof(pods[0]); i++) {
		peer_send(&peer, CTL_POD, 40, &pods[i], sizeof(pods[i]));
		world_run(&world);
		peer_expect_end(&world, &peer, 40, CAUSE_POD_SYNTAX);
	}
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		peer_send(&peer, CTL_NAME_ADD, 40, &names[i], sizeof(names[i]));
		world_run(&world);
		peer_expect_end(&world, &peer, 40, CAUSE_ID_CHARACTERS);
	}
	ATF_CHECK_EQ(0, world.nasked);
	imsgbuf_free(peer.buf);
	clients_free(world.clients);
}

/*
 * Requires that "who", which is the http or the kube process, may send only the
 * allowed requests. If it sends any other, it must be reported and
 * disconnected.
 */
static void
process_permissions(enum clients_who who, const uint32_t *allowed, size_t n)
{
	const struct ctl_target target = {"host1"};

	for (uint32_t type = 0; type < CTL_TYPE_MAX; type++) {
		struct world world;
		struct peer peer;
		bool may = false;

		for (size_t i = 0; i < n; i++)
			may |= allowed[i] == type;
		world_open(&world);
		peer = process_ready(&world, who);
		if (type == CTL_SHOW)
			peer_send(&peer, type, 1, &show, sizeof(show));
		else if (type == CTL_GUARD)
			peer_send(&peer, type, 1, &(struct ctl_guard_ask){0},
			    sizeof(struct ctl_guard_ask));
		else if (type == CTL_RELOAD || type == CTL_RESET ||
		    type == CTL_DENIED)
			peer_send(&peer, type, 1, NULL, 0);
		else
			peer_send(&peer, type, 1, &target, sizeof(target));
		world_run(&world);
		ATF_CHECK_EQ_MSG(
		    may ? 0 : 1, world.protocol_error, "type %u", type);
		ATF_CHECK_EQ_MSG(may ? 1 : 0, world.nasked, "type %u", type);
		ATF_CHECK_EQ(may, !peer_closed(&peer));
		clients_free(world.clients);
		imsgbuf_free(peer.buf);
	}
}

TEST(http_process_may_only_read)
{
	static const uint32_t allowed[] = {CTL_SHOW, CTL_DENIED};

	process_permissions(CLIENTS_HTTP, allowed, NROWS(allowed));
}

TEST(kube_process_has_only_its_requests)
{
	static const uint32_t allowed[] = {
	    CTL_SHOW, CTL_CONNECT, CTL_FORGET, CTL_RMPEER, CTL_GUARD};

	process_permissions(CLIENTS_KUBE, allowed, 5);
}

/*
 * If the kube process adds a target, the control process tells the parent that
 * the target is a Kubernetes node, and was not added by the operator.
 */
TEST(targets_from_kube_are_marked_as_nodes)
{
	const struct ctl_target target = {"10.0.0.1"};
	struct world world;
	struct peer peer;

	world_open(&world);
	peer = process_ready(&world, CLIENTS_KUBE);
	peer_send(&peer, CTL_CONNECT, 1, &target, sizeof(target));
	world_run(&world);
	ATF_CHECK_EQ(1, world.nasked);
	ATF_CHECK_EQ(IMSG_NODE_ADD, world.asked[0].type);
	ATF_CHECK_EQ(CLIENTS_PARENT, world.asked[0].server);
	clients_free(world.clients);
	imsgbuf_free(peer.buf);
}

TEST(rows_are_accepted_only_from_their_sender)
{
	struct {
		uint32_t type;
		uint8_t row[sizeof(struct ctl_target)];
	} row = {.type = CTL_TARGET};
	struct {
		uint32_t type;
		struct ctl_rotation row;
	} rotation = {.type = CTL_ROTATION};
	struct reason end = {0};
	struct world world;

	/*
	 * The first checks show who may send which row; the others send
	 * malformed rows.
	 */
	world_open(&world);
	ATF_CHECK(clients_row(
	    world.clients, CLIENTS_PARENT, 1, &rotation, sizeof(rotation), 0));
	ATF_CHECK(!clients_row(
	    world.clients, CLIENTS_ENGINE, 1, &rotation, sizeof(rotation), 0));
	ATF_CHECK(clients_row(
	    world.clients, CLIENTS_ENGINE, 1, &row, sizeof(row), 0));
	ATF_CHECK(!clients_row(
	    world.clients, CLIENTS_PARENT, 1, &row, sizeof(row), 0));
	ATF_CHECK(!clients_row(
	    world.clients, CLIENTS_ENGINE, 1, &row, sizeof(row) - 1, 0));
	ATF_CHECK(!clients_row(world.clients, CLIENTS_ENGINE, 1, &row, 3, 0));
	memset(row.row, 'a', sizeof(row.row));
	ATF_CHECK(!clients_row(
	    world.clients, CLIENTS_ENGINE, 1, &row, sizeof(row), 0));
	row.type = CTL_END;
	ATF_CHECK(!clients_row(
	    world.clients, CLIENTS_ENGINE, 1, &row, sizeof(row), 0));
	ATF_CHECK(clients_end(
	    world.clients, CLIENTS_ENGINE, 1, &end, sizeof(end), 0));
	memset(end.detail, 'a', sizeof(end.detail));
	ATF_CHECK(!clients_end(
	    world.clients, CLIENTS_ENGINE, 1, &end, sizeof(end), 0));
	clients_free(world.clients);
}
