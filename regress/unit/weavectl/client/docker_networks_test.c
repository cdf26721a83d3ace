/* What weavectl takes from Docker's answers. Docker is played. */
#include <stdlib.h>
#include <string.h>

#include "common/names.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/printed.h"
#include "weavectl/client/docker_networks.h"
#include "weavectl/client/http.h"

#define HEAD "HTTP/1.0 200 OK\r\n\r\n"
#define CONTAINER(name, networks)                      \
	"{\"Id\": \"1\", \"Names\": [\"/" name "\"], " \
	"\"NetworkSettings\": {\"Networks\": {" networks "}}}"
#define AT(network, address) "\"" network "\": {\"IPAddress\": \"" address "\"}"

static const char *answer;

FAKE(char *, http_ask, const struct sockaddr *to, socklen_t to_len, int seconds,
    const char *request)
{
	return answer != NULL ? strdup(answer) : NULL;
}

static void
play(const char *text)
{
	setenv("DOCKER_HOST", "unix://played", 1);
	answer = text;
}

/* Returns how many names weavectl takes from this list of containers. */
static size_t
count_names(const char *list)
{
	const struct ctl_ipam ipam = {
	    .range_addr = 0x0a200000, .range_len = 12, .total = 1 << 20};
	const struct ctl_process driver = {.name = "docker"};
	struct report report = {0};
	size_t n;

	sample_add(&report, CTL_IPAM, &ipam, sizeof(ipam));
	sample_add(&report, CTL_PROCESS, &driver, sizeof(driver));
	play(list);
	docker_add_names(&report);
	n = report.rows[CTL_NAME].count;
	report_free(&report);
	return n;
}

#define COUNT(name, networks) \
	count_names(HEAD "[" CONTAINER(name, networks) "]")
#define IN_RANGE AT("weave", "10.32.0.7")

TEST(only_valid_names_with_addresses_in_the_range_count)
{
	ATF_CHECK_EQ(1, COUNT("db", IN_RANGE));
	ATF_CHECK_EQ(0, COUNT("d b", IN_RANGE));
	ATF_CHECK_EQ(0, COUNT("db", AT("bridge", "172.17.0.2")));
	ATF_CHECK_EQ(1, COUNT("db", IN_RANGE "," AT("host", "")));
	ATF_CHECK_EQ(1, COUNT("db", IN_RANGE ", \"none\": {}"));
}

TEST(pid_needs_a_whole_answer_and_a_name_that_fits)
{
	char name[130] = "";

	play(HEAD "{\"State\": {\"Pid\": 42}}");
	ATF_CHECK_EQ(42, docker_container_pid(memset(name, 'a', 128)));
	ATF_CHECK_EQ(0, docker_container_pid(memset(name, 'a', 129)));
	play("{\"State\": {\"Pid\": 42}}");
	ATF_CHECK_EQ(0, docker_container_pid("db"));
}

TEST(only_a_plain_name_becomes_part_of_a_request)
{
	play(HEAD "{\"State\": {\"Pid\": 42}}");
	ATF_CHECK_EQ(0, docker_container_pid(".."));
	ATF_CHECK_EQ(0, docker_container_pid("a/b"));
	play(NULL);
	ATF_CHECK_EQ(0, docker_container_pid("db"));
	ATF_CHECK_EQ(0, count_names(HEAD "[{\"Id\": \"1\"}]"));
}

TEST(warning_lists_our_networks_in_words_that_a_shell_keeps)
{
	play(HEAD "[{\"Name\": \"a\", \"Driver\": \"weave\"},"
		  "{\"Name\": \"b\", \"IPAM\": {\"Driver\": \"weavemesh\"}},"
		  "{\"Name\": \"c\", \"Driver\": \"bridge\"},"
		  "{\"Name\": \"d;e\", \"Id\": \"1f\", \"Driver\": \"weave\"},"
		  "{\"Name\": \"-f\", \"Driver\": \"weave\"}]");
	capture_begin();
	docker_networks_warn();
	capture_end(0);
	CHECK_HAS(printed.err, "docker network rm a b 1f\n");
}
