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

static int sockets[DOCKER_QUESTIONS]; /* Docker's ends, or -1 */

static void
on_parent(const struct imsg *imsg)
{
	static const char *const names[] = {[DOCKER_EVENTS] = "events",
	    [DOCKER_LIST] = "list",
	    [DOCKER_INSPECT] = "inspect"};

	if (imsg->hdr.type != IMSG_DOCKER_ASK)
		return;
	note("%s", names[imsg->hdr.id]);
	sockets[imsg->hdr.id] = -1;
}

static void
give(enum docker_question question, const char *text)
{
	if (sockets[question] == -1)
		play(&parent, IMSG_DOCKER_ANSWER, question,
		    socket_for_child(SOCK_STREAM, &sockets[question]), NULL, 0);
	ATF_REQUIRE(send(sockets[question], text, strlen(text), 0) != -1);
	advance(0);
}

/* Gives the rest of an answer, and lets the pause before a retry pass. */
static void
finish(enum docker_question question, const char *text)
{
	give(question, text);
	close(sockets[question]);
	advance(0);
	advance(1000);
}

static void
begin(void)
{
	start_docker();
	parent.on_message = on_parent;
	play(&parent, IMSG_DOCKER_RUNS, 0, -1, NULL, 0);
	CHECK_TEXT("events", transcript());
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
	begin();
	give(DOCKER_EVENTS, STATUS(200) EVENT);
	finish(DOCKER_INSPECT, STATUS(500) "{}");
	/* Docker does not answer. */
	give(DOCKER_INSPECT, "");
	advance(2000);
	advance(1000);
	refused_type = CTL_NAME_ADD;
	finish(DOCKER_INSPECT, STATUS(200) WEB);
	finish(DOCKER_INSPECT, STATUS(404) "{}");
	CHECK_TEXT(
	    "list; inspect; inspect; inspect; +web 1; inspect", transcript());
	CHECK_TEXT("", log_text);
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

	begin();
	give(DOCKER_EVENTS, STATUS(200));
	for (size_t i = 0; i < NROWS(cases); i++) {
		known = cases[i].known;
		known.local = known.pod = 1;
		give(DOCKER_EVENTS, EVENT);
		finish(DOCKER_INSPECT, STATUS(200) WEB);
		ATF_CHECK_EQ_MSG(
		    cases[i].stale, known.addr == 0, "case %zu", i);
	}
}
