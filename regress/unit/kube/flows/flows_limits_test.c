/* The record of flows when room, memory or time runs out. */
#include "common/clock.h"
#include "regress/unit/kube/flows/flows_fixture.h"
#include "regress/unit/memory_fixture.h"

static uint64_t now_ms, step_ms;

FAKE(uint64_t, clock_ms, clockid_t clock)
{
	return now_ms += step_ms;
}

static struct end *
workload(const char *namespace, const char *name)
{
	return flows_ref_end(flows,
	    json_pack("{ssss}", "Namespace", namespace, "Name", name), NULL);
}

static void
put_ports(struct end *client, struct end *server, unsigned first, unsigned last,
    bool passed)
{
	flows_put(flows,
	    &(struct flow){.ends = {[EGRESS] = client, [INGRESS] = server},
		.is.passed = passed,
		.port = (uint16_t)first,
		.end_port = (uint16_t)last},
	    false);
}

TEST(record_is_made_whole_or_not_at_all)
{
	bool failed = true;

	begin();
	json_set_alloc_funcs(__wrap_malloc, free);
	for (unsigned n = 0; failed; n++) {
		struct flows *made;

		fail_allocation(n);
		made = flows_new(cluster, RANGE, NOW);
		failed = allocation_failed();
		ATF_CHECK_EQ_MSG(failed, made == NULL, "allocation %u", n);
		flows_free(made);
	}
	end();
}

TEST(flow_without_memory_is_counted_as_lost)
{
	struct end *client;

	begin();
	fail_allocation(0);
	ATF_CHECK(workload("x", "x/a") == NULL && allocation_failed());
	client = workload("x", "x/a");
	fail_allocation(0);
	put_ports(client, client, 80, 80, true);
	ATF_CHECK(allocation_failed() && flows->n == 0);
	ATF_CHECK_EQ(1, json_object_size(flows->losses));
	flows_unref_end(flows, client);
	end();
}

static json_t *
padded(size_t len)
{
	return json_pack("{ssssso}", "Namespace", "x", "Name", "x/a", "Pad",
	    json_sprintf("%*s", (int)len, ""));
}

TEST(oversized_description_makes_no_end)
{
	const size_t too_long = 1 << 20;

	begin();
	ATF_CHECK(flows_ref_end(flows, padded(too_long), NULL) == NULL);
	ATF_CHECK(flows_ref_end(flows, padded(0), padded(too_long)) == NULL);
	ATF_CHECK_EQ(0, flows->bytes);
	end();
}

TEST(full_record_blames_its_busiest_workload)
{
	struct end *clients[6], *outside;

	begin();
	outside = flows_ref_end(flows, json_pack("{ss}", "Name", "all"), NULL);
	for (unsigned i = 0; i < NROWS(clients); i++) {
		const char name[] = {(char)('a' + i), '\0'};

		clients[i] = workload(name, name);
		/* The last namespace finds the record full. */
		for (unsigned port = 1; port <= (i == 1 ? 4000 : 3096); port++)
			put_ports(clients[i], outside, port, port, true);
	}
	ATF_CHECK_EQ(FLOWS_MAX, flows->n);
	ATF_CHECK_STREQ("b",
	    json_string_value(
		json_object_get(json_object_get(flows->losses, "f "), "By")));
	for (size_t i = 0; i < NROWS(clients); i++)
		flows_unref_end(flows, clients[i]);
	flows_unref_end(flows, outside);
	end();
}

TEST(refused_flow_merges_only_with_the_same_ports_and_addresses)
{
	struct flow flow = {.port = 80, .end_port = 80};

	begin();
	flow.ends[EGRESS] = flow.ends[INGRESS] = workload("x", "x/a");
	put_ports(flow.ends[EGRESS], flow.ends[INGRESS], 80, 80, true);
	flows_put(flows, &flow, false);
	ATF_CHECK_EQ(1, flows->n);
	flow.addr_range.high = ipaddr_from_ipv4(OUTSIDE(1));
	flows_put(flows, &flow, false);
	ATF_CHECK_EQ(2, flows->n);
	put_ports(flow.ends[EGRESS], flow.ends[INGRESS], 90, 90, true);
	put_ports(flow.ends[EGRESS], flow.ends[INGRESS], 90, 95, false);
	ATF_CHECK_EQ(4, flows->n);
	flows_unref_end(flows, flow.ends[EGRESS]);
	end();
}

TEST(dry_run_without_memory_never_calls_a_denial_harmless)
{
	bool failed = true;

	for (unsigned n = 0; failed; n++) {
		text = NULL;
		begin();
		remember(ADDR(1), ADDR(2), 80, true, NOW);
		put_pod("x", "web-1", "web", 0);
		fail_allocation(n);
		count(DENY, "");
		failed = allocation_failed();
		/* count() has cut the text into lines; this is the first. */
		ATF_CHECK_MSG(strstr(text, "IsolatedBy") != NULL ||
			(failed &&
			    (strstr(text, "\"Error\"") != NULL ||
				strstr(text, "\"Omitted\":1") != NULL)),
		    "allocation %u: %s", n, text);
		end();
	}
}

TEST(what_misses_the_deadline_is_counted_as_omitted)
{
	begin();
	remember(ADDR(1), ADDR(2), 80, true, NOW);
	step_ms = FLOW_QUERY_MS + 1;
	ATF_CHECK_EQ(1, count(NULL, "'Omitted':1"));
	/* The policy's list of workloads is omitted, too. */
	ATF_CHECK_EQ(1, count(DENY, "'Omitted':2"));
	end();
}

TEST(flow_that_is_refused_already_does_not_count_as_passing)
{
	begin();
	remember(ADDR(1), ADDR(2), 80, true, NOW);
	ATF_CHECK_EQ(1, count(POLICY("y", "{}"), "'Passing':1"));
	put(&policies_watch, parsed(DENY));
	ATF_CHECK_EQ(1, count(POLICY("y", "{}"), "'Passing':0"));
	end();
}

TEST(policy_selects_neither_nodes_nor_workloads_of_other_namespaces)
{
	begin();
	put_pod("y", "job-1", "job", 3);
	remember(ADDR(3), ADDR(2), 80, true, NOW);
	put_pod("y", "job-1", "job", 0);
	put(&pods_watch,
	    parsed("{'metadata': {'namespace': 'x', 'name': 'agent'}, "
		   "'spec': {'hostNetwork': true}}"));
	ATF_CHECK_EQ(1, count(DENY, "'Selects':{'x/p':['x/db','x/web']}"));
	end();
}

TEST(flows_of_a_wrong_and_a_right_clock_keep_their_ages)
{
	begin();
	remember(ADDR(1), ADDR(2), 80, true, NOW - 700);
	remember(ADDR(1), ADDR(2), 81, true, 1000);
	flows_shift(flows, (struct clock_step){1030, NOW});
	flows_expire(flows, NOW);
	ATF_CHECK_EQ(1, count(NULL, "'SecondsAgo':700,"));
	ATF_CHECK_EQ(1, count(NULL, "'SecondsAgo':30,"));
	end();
}
