/* Which addresses IPAM may give back while Docker starts. */
#include "regress/unit/docker/docker_fixture.h"

#define ZEROS "000000000000000000000000000000000000000000000000000000000000000"

static char description[1024]; /* of the container that is inspected next */

static void
play_docker(struct question *question)
{
	if (question->ask.question == DOCKER_EVENTS)
		docker_says(question, "HTTP/1.0 200 OK\r\n\r\n");
	else
		docker_answers(question,
		    question->ask.question == DOCKER_INSPECT ? description
							     : "[]");
}

static void
begin(void)
{
	start_docker();
	on_question = play_docker;
	play(&parent, IMSG_DOCKER_RUNS, 0, -1, NULL, 0);
}

/* A container's id begins with a hexadecimal digit, which is its name, too. */
static void
happen(const char *action, char name)
{
	char event[256];

	snprintf(event, sizeof(event),
	    "{'Action':'%s','Actor':{'ID':'%c" ZEROS "'}}\n", action, name);
	docker_says(last_question(DOCKER_EVENTS), event);
	advance(0);
}

/* The container runs if it has an address. */
static void
describe(char name, const char *policy, const char *network,
    const char *address, const char *fixed)
{
	snprintf(description, sizeof(description),
	    "{'Name':'/%c','State':{'Running':%s},'HostConfig':{'RestartPolicy':{'Name':'%s'}},"
	    "'NetworkSettings':{'Networks':{'%s':{'IPAddress':'%s','IPPrefixLen':24,"
	    "'IPAMConfig':{'IPv4Address':'%s'}}}}}",
	    name, *address != '\0' ? "true" : "false", policy, network, address,
	    fixed);
	happen("update", name);
}

static const char *
alone(void)
{
	const struct ctl_alone *list = LAST_GOT(control, CTL_ALONE, ctl_alone);
	char text[IPV4_STRLEN];

	transcript();
	for (size_t i = 0; list->addrs[i] != 0; i++)
		note("%s", ipv4_format(list->addrs[i], text));
	return transcript();
}

TEST(running_container_is_reported_with_its_address)
{
	begin();
	describe('a', "no", "shop", "", "");
	ATF_CHECK_EQ(0, take(&control.got[CTL_HOLDER]));
	describe('a', "no", "shop", "10.32.0.1", "");
	ATF_CHECK_EQ(POD(1), LAST_GOT(control, CTL_HOLDER, ctl_holder)->addr);
}

TEST(only_containers_that_docker_starts_without_a_fixed_address_count)
{
	begin();
	describe('a', "always", "shop", "10.33.1.1", "");
	describe('b', "no", "shop", "10.33.1.2", "");
	describe('c', "always", "shop", "10.33.1.3", "10.33.1.3");
	CHECK_TEXT("10.33.1.1", alone());
	describe('d', "on-failure", "back", "10.33.2.1", "");
	CHECK_TEXT("10.33.2.1; 10.33.1.1", alone());
	describe('b', "unless-stopped", "shop", "10.33.1.2", "");
	CHECK_TEXT("10.33.2.1", alone());
	happen("destroy", 'b');
	CHECK_TEXT("10.33.2.1; 10.33.1.1", alone());
}

TEST(stopped_container_and_one_in_the_same_subnet_count)
{
	begin();
	describe('a', "always", "shop", "10.33.1.1", "");
	describe('b', "unless-stopped", "back", "", "");
	CHECK_TEXT("10.33.1.1", alone());
	describe('b', "unless-stopped", "shop", "", "");
	CHECK_TEXT("", alone());
	describe('b', "unless-stopped", "twin", "10.33.1.2", "");
	CHECK_TEXT("", alone());
}

/* No event tells that a stopped container is connected to a network. */
TEST(container_that_was_stopped_by_hand_may_be_in_any_network)
{
	begin();
	describe('a', "always", "shop", "10.33.1.1", "");
	describe('b', "always", "back", "10.33.2.1", "");
	happen("kill", 'b');
	happen("die", 'b');
	advance(1000);
	CHECK_TEXT("10.33.2.1", alone());
}

TEST(end_of_docker_changes_nothing)
{
	begin();
	describe('a', "always", "shop", "10.33.1.1", "");
	describe('b', "always", "back", "10.33.2.1", "");
	happen("kill", 'b');
	happen("die", 'b');
	happen("kill", 'a');
	advance(10000);
	happen("die", 'a');
	happen("destroy", 'c');
	close(last_question(DOCKER_EVENTS)->fd);
	advance(0);
	advance(10000);
	CHECK_TEXT("10.33.2.1; 10.33.1.1", alone());
}
