/* Which names follow from Docker's answers, which the test writes. */
#include "regress/unit/docker/docker_fixture.h"

#define ID "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define OTHER "f123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define STATUS(code) "HTTP/1.0 " #code " X\r\nServer: x\r\n\r\n"
#define EVENT "{\"Type\":\"container\",\"Actor\":{\"ID\":\"" ID "\"}}\n"
/* The container "web" has the alias "www" only in its first network. */
#define WEB                                                                      \
	"{\"Name\":\"/web\",\"NetworkSettings\":{\"Networks\":{"                 \
	"\"a\":{\"IPAddress\":\"10.32.0.1\",\"Aliases\":[\"www\",\"no name\"]}," \
	"\"b\":{\"IPAddress\":\"10.32.0.2\"}}}}"

static const char *all_containers = "[]";

static void
note_question(struct question *question)
{
	static const char *const names[] = {[DOCKER_EVENTS] = "events",
	    [DOCKER_LIST] = "list",
	    [DOCKER_INSPECT] = "inspect"};

	if (question->ask.question == DOCKER_LIST_ALL)
		docker_answers(question, all_containers);
	else
		note("%s", names[question->ask.question]);
}

static void
give(enum docker_question kind, const char *text)
{
	docker_says(last_question(kind), text);
	advance(0);
}

/* Gives the rest of an answer, and lets the pause before a retry pass. */
static void
finish(enum docker_question question, const char *text)
{
	give(question, text);
	close(last_question(question)->fd);
	advance(0);
	advance(1000);
}

static void
begin(void)
{
	settings.dns.port = 53;
	start_docker();
	on_question = note_question;
	play(&parent, IMSG_DOCKER_RUNS, 0, -1, NULL, 0);
	CHECK_TEXT("events", transcript());
}

/* Docker has no container yet. */
static void
begin_empty(void)
{
	begin();
	give(DOCKER_EVENTS, STATUS(200));
	finish(DOCKER_LIST, STATUS(200) "[]");
	transcript();
}

static bool
warns(void)
{
	return parent.got[IMSG_DOCKER_NAMELESS].id != 0;
}

TEST(containers_are_listed_once_the_events_flow)
{
	begin();
	give(DOCKER_EVENTS, "HTTP/1.0 200 OK\r\n");
	CHECK_TEXT("", transcript());
	give(DOCKER_EVENTS, "\r\n");
	finish(DOCKER_LIST, STATUS(200) "[{\"Id\":\"" ID "\"}]");
	finish(DOCKER_INSPECT, STATUS(200) WEB);
	CHECK_TEXT("list; inspect; +web 1; +www 1; +web 2", transcript());
}

TEST(container_is_inspected_again_after_a_failure_until_it_is_gone)
{
	begin_empty();
	give(DOCKER_EVENTS, EVENT);
	finish(DOCKER_INSPECT, STATUS(500) "{}");
	/* Docker does not answer. */
	give(DOCKER_INSPECT, "");
	advance(2000);
	advance(1000);
	refused_type = CTL_NAME_ADD;
	finish(DOCKER_INSPECT, STATUS(200) WEB);
	finish(DOCKER_INSPECT, STATUS(404) "{}");
	CHECK_TEXT("inspect; inspect; inspect; +web 1; inspect", transcript());
	CHECK_TEXT("", log_text);
}

TEST(lasting_failure_is_a_warning_until_the_container_has_its_names)
{
	begin_empty();
	give(DOCKER_EVENTS, EVENT);
	refused_type = CTL_NAME_ADD;
	for (int i = 0; i < 100; i++) {
		ATF_REQUIRE(i != 1 || !warns());
		finish(DOCKER_INSPECT, STATUS(200) WEB);
		if (warns())
			advance(10000);
	}
	ATF_CHECK(warns() && logged("the daemon refuses"));
	refused_type = 0;
	transcript();
	finish(DOCKER_INSPECT, STATUS(200) WEB);
	CHECK_TEXT("+web 1; +www 1; +web 2", transcript());
	ATF_CHECK(!warns());
}

TEST(failed_list_is_asked_for_again)
{
	begin();
	give(DOCKER_EVENTS, STATUS(200));
	finish(DOCKER_LIST, STATUS(500) "{}");
	finish(DOCKER_LIST, STATUS(200) "[{'Id':'" ID "'}]");
	CHECK_TEXT("list; list; inspect", transcript());
}

TEST(new_container_waits_for_no_ended_ones)
{
	all_containers = "[{'Id':'" OTHER "','State':'exited'},{'Id':'" OTHER
			 "','State':'exited'}]";
	begin_empty();
	give(DOCKER_EVENTS, EVENT);
	finish(DOCKER_INSPECT, STATUS(200) "{}");
	CHECK_TEXT(ID, last_question(DOCKER_INSPECT)->ask.container);
}

/* A connection would make systemd start Docker again. */
TEST(end_of_a_container_causes_no_request)
{
	begin_empty();
	give(DOCKER_EVENTS,
	    "{'Action':'kill','Actor':{'ID':'" ID "'}}\n"
	    "{'Action':'die','Actor':{'ID':'" ID "'}}\n"
	    "{'Action':'destroy','Actor':{'ID':'" ID "'}}\n");
	advance(60000);
	CHECK_TEXT("", transcript());
}

TEST(refused_request_is_logged)
{
	begin();
	finish(DOCKER_EVENTS, STATUS(404) EVENT);
	ATF_CHECK(logged("events: Docker has refused"));
	CHECK_TEXT("", transcript());
}

TEST(name_is_removed_unless_the_container_still_has_it)
{
	static const struct {
		struct ctl_name known;
		bool stale;
	} cases[] = {
	    {{ID, "WEB." NAMES_DOMAIN, .addr = POD(1), .primary = 1}},
	    {{ID, "www." NAMES_DOMAIN, .addr = POD(1)}},
	    {{ID, "www." NAMES_DOMAIN, .addr = POD(1), .primary = 1}, true},
	    {{ID, "www." NAMES_DOMAIN, .addr = POD(2)}, true},
	    {{ID, "old." NAMES_DOMAIN, .addr = POD(1)}, true},
	    {{OTHER, "web." NAMES_DOMAIN, .addr = POD(1)}, true},
	    {{"operator", "old." NAMES_DOMAIN, .addr = POD(1)}},
	};

	begin_empty();
	for (size_t i = 0; i < NROWS(cases); i++) {
		known = cases[i].known;
		known.local = known.pod = 1;
		give(DOCKER_EVENTS, EVENT);
		finish(DOCKER_INSPECT, STATUS(200) WEB);
		ATF_CHECK_EQ_MSG(
		    cases[i].stale, known.addr == 0, "case %zu", i);
	}
}
