/* The requests of "password", "policy flows", "policy try" and "bench". */
#include "common/ctl_flows.h"
#include "regress/unit/weavectl/daemon_fixture.h"

#define FLOW(client, server, more)                                           \
	"{\"Client\": {\"Name\": \"" client "/c\", \"Namespace\": \"" client \
	"\"}, \"Server\": {\"Name\": \"" server                              \
	"/s\", \"Namespace\": \"" server "\"}" more "}\n"

static struct ctl_rotate rotate;
static struct ctl_bench bench;
static struct ctl_flows_text flows;

static bool
serve(uint32_t type, const void *data, ctlclient_row row, void *arg)
{
	if (type == CTL_BENCH)
		memcpy(&bench, data, sizeof(bench));
	if (type == CTL_FLOWS)
		row(arg, CTL_FLOWS_TEXT, &flows, sizeof(flows));
	if (type != CTL_ROTATE)
		return true;
	memcpy(&rotate, data, sizeof(rotate));
	row(arg, CTL_ROTATION, &(struct ctl_rotation){.source = "SOURCE"},
	    sizeof(struct ctl_rotation));
	for (uint32_t i = 0; rotate.mesh && i < 2; i++)
		row(arg, CTL_ROTATION_NODE,
		    &(struct ctl_rotation_node){
			SAMPLE_NAME(1 + i), .interim = i},
		    sizeof(struct ctl_rotation_node));
	return true;
}

TEST(password_options_become_the_request)
{
	struct {
		const char *words[6];
		uint8_t mesh, force, hardened, length;
	} rows[] = {{{"password", "stage", "--file", "new"}, .length = 6},
	    {{"password", "stage", "--mesh", "--force"}, 1, 1},
	    {{"password", "commit", "--hardened"}, .hardened = 1},
	    {{"password", "rotate", "--force", "--generate"}, 1, 1},
	    {{"password", "status", "--mesh"}, 1}};

	played.on_request = serve;
	atf_utils_create_file("new", "secret\n");
	for (size_t i = 0; i < NROWS(rows); i++) {
		ATF_CHECK_EQ_MSG(EXIT_DONE, run(rows[i].words), "%zu", i);
		ATF_CHECK_MSG(rotate.mesh == rows[i].mesh &&
			rotate.force == rows[i].force &&
			rotate.hardened == rows[i].hardened &&
			rotate.length == rows[i].length,
		    "%zu", i);
		ATF_CHECK_EQ(rows[i].mesh, played.requests[CTL_SHOW]);
		CHECK_HAS_IF(i % 2 == 1, played.err, "asking all hosts");
		CHECK_HAS_IF(rows[i].mesh, played.err, ID(2));
		CHECK_LACKS(played.err, ID(1));
		ATF_CHECK(played.out[0] != '\0');
	}
	for (int i = 0; i < 2; i++) {
		played.refuses = i == 0 ? CTL_SHOW : CTL_ROTATE;
		ATF_CHECK_EQ(EXIT_FAILED, RUN("password", "status", "--mesh"));
		CHECK_TEXT("weavectl: refused\n", played.err);
	}
}

TEST(wrong_password_options_reach_no_daemon)
{
	struct {
		const char *error, *words[6];
	} rows[] = {{"unknown option", {"password", "commit", "--generate"}},
	    {"unexpected", {"password", "commit", "-"}},
	    {"unexpected", {"password", "stage", "secret", "new"}},
	    {"--mesh is missing", {"password", "commit", "--force"}},
	    {"use one of", {"password", "stage"}},
	    {"use one of", {"password", "stage", "--generate", "-"}},
	    {"No such file", {"password", "stage", "--file", "missing"}}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		ATF_CHECK(run(rows[i].words) != EXIT_DONE);
		CHECK_HAS(played.err, rows[i].error);
		ATF_CHECK_EQ(0, played.connects);
	}
}

static void
answer_flows(const char *text)
{
	played.on_request = serve;
	strlcpy(flows.text, text, sizeof(flows.text));
}

TEST(flows_of_a_namespace_are_those_from_and_to_it)
{
	answer_flows(FLOW("a", "b", ", \"DependsOnNames\": true") FLOW("b", "c",
	    ", \"DecidedBy\": {\"Egress\": \"E\", \"Ingress\": \"I\"}")
		FLOW("d", "e", "") "{\"RecordedSeconds\": 60}\n");
	ATF_CHECK_EQ(EXIT_DONE, RUN("policy", "flows", "-n", "b"));
	CHECK_HAS(played.out, "depends\nb/c ");
	CHECK_HAS(played.out, "refused by egress E and ingress I\nRecorded");
	ATF_CHECK_EQ(4, occurrences(played.out, "\n"));
}

TEST(broken_answer_is_no_result)
{
	atf_utils_create_file("long", "%2000s", "");
	answer_flows("{}\nbroken\n{}\n");
	ATF_CHECK_EQ(EXIT_FAILED, RUN("policy", "flows"));
	CHECK_HAS(played.err, "malformed");
	ATF_CHECK_EQ(2, RUN("policy", "try", "-f", "long"));
	ATF_CHECK_EQ(1, played.requests[CTL_FLOWS]);
	played.refuses = CTL_FLOWS;
	ATF_CHECK_EQ(EXIT_FAILED, RUN("policy", "flows"));
	CHECK_TEXT("weavectl: refused\n", played.err);
}

TEST(trial_with_json_adds_only_warnings)
{
	atf_utils_create_file("file", "{}");
	answer_flows("{\"Passing\": 1, \"LeftOut\": 2, \"Namespaces\": "
		     "{\"a\": 1}, \"Selects\": {\"a/p\": [\"a/c\"]}}\n");
	ATF_CHECK_EQ(EXIT_DONE, RUN("policy", "try", "-f", "file"));
	CHECK_HAS(played.out, "a/p selects a/c\nleft out      2 objects");
	played.json = true;
	ATF_CHECK_EQ(EXIT_DONE, RUN("policy", "try", "-f", "file"));
	CHECK_TEXT("", played.err);
	answer_flows("{\"Passing\": 1, \"Selects\": {\"a/p\": []}}\n");
	ATF_CHECK_EQ(2, RUN("policy", "try", "-f", "file"));
	CHECK_HAS(played.err, "selects no workload");
	answer_flows("{\"Passing\": 1, \"Namespaces\": {\"a\": 0}}\n");
	ATF_CHECK_EQ(2, RUN("policy", "try", "-f", "file"));
	CHECK_HAS(played.err, "no flow of the namespace a");
	played.json = false;
	ATF_CHECK_EQ(2, RUN("policy", "try", "-f", "file"));
	CHECK_LACKS(played.out, "left out");
	played.json = true;
	answer_flows("{\"Passing\": 1, \"Lost\": 1}\n");
	ATF_CHECK_EQ(2, RUN("policy", "try", "-f", "file"));
	CHECK_LACKS(played.err, "left out");
}

TEST(bench_has_defaults_and_limits)
{
	begin();
	played.on_request = serve;
	ATF_CHECK_EQ(EXIT_DONE, RUN("bench", "host2"));
	ATF_CHECK_EQ(CTL_BENCH_SECONDS, bench.seconds);
	ATF_CHECK_EQ(EXIT_DONE, RUN("bench", "host2", "7"));
	ATF_CHECK(bench.seconds == 7 && bench.mbits == CTL_BENCH_MBITS_MAX);
	ATF_CHECK_EQ(EXIT_USAGE, RUN("bench", "host2", "0", "10"));
	played.refuses = CTL_SHOW;
	ATF_CHECK_EQ(EXIT_FAILED, RUN("bench", "host2"));
	ATF_CHECK_EQ(0, played.requests[CTL_BENCH]);
}

TEST(policy_names_takes_a_pattern_that_fits)
{
	played.json = true;
	ATF_CHECK_EQ(EXIT_DONE, RUN("policy", "names"));
	ATF_CHECK(played.out[0] != '\0');
	ATF_CHECK_EQ(EXIT_DONE, RUN("policy", "names", "example.net"));
	ATF_CHECK_EQ(EXIT_USAGE, RUN("policy", "names", long_word()));
}
