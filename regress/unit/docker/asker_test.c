/* Which container the driver takes for the one that asks for an address. */
#include "regress/unit/docker/docker_fixture.h"

#define ZEROS "000000000000000000000000000000000000000000000000000000000000000"
#define REQUEST "/IpamDriver.RequestAddress"
#define SHOP "'PoolID':'weave-10.33.1.0/24-10.33.1.0/24'"
#define NETWORKS                                                                          \
	"[{'Name':'bridge','IPAM':{'Driver':'default'}},"                                 \
	"{'Name':'shop','IPAM':{'Driver':'weave','Config':[{'Subnet':'10.33.1.0/24'}]}}," \
	"{'Name':'back','IPAM':{'Driver':'weave','Config':[{'Subnet':'10.33.2.0/24'}]}}]"

/* A container's id begins with a hexadecimal digit, which is its name, too. */
static const struct {
	char name;
	const char *state, *network, *address;
} containers[] = {{'a', "exited", "shop", ""}, {'b', "created", "shop", ""},
    {'c', "running", "shop", "10.33.1.3"},
    {'d', "running", "bridge", "172.17.0.2"}, {'e', "exited", "back", ""},
    {'f', "restarting", "shop", "10.33.1.6"}, {'0', "exited", "shop", ""},
    {'1', "exited", "shop", ""}, {'2', "exited", "shop", ""},
    {'3', "exited", "shop", ""}, {'4', "exited", "shop", ""},
    {'5', "exited", "shop", ""}};
static const char *locked; /* the names of these containers */

static void
list_containers(struct question *question)
{
	char list[4096] = "[7";

	for (size_t i = 0; i < NROWS(containers); i++)
		snprintf(list + strlen(list), sizeof(list) - strlen(list),
		    ",{'Id':'%c" ZEROS
		    "','Names':['/%c','/proxy/link'],'State':'%s',"
		    "'NetworkSettings':{'Networks':{'%s':{'IPAddress':'%s'}}}}",
		    containers[i].name, containers[i].name, containers[i].state,
		    containers[i].network, containers[i].address);
	strlcat(list, "]", sizeof(list));
	docker_answers(question, list);
}

/* The watcher gets no events, which must not look like a starting Docker. */
static void
play_docker(struct question *question)
{
	if (question->ask.question == DOCKER_NETWORKS)
		docker_answers(question, NETWORKS);
	else if (question->ask.question == DOCKER_LIST_ALL)
		list_containers(question);
	else if (question->ask.question == DOCKER_INSPECT &&
	    strchr(locked, question->ask.container[0]) == NULL)
		docker_answers(question, "{}");
}

/* Returns the part of the last owner that stands for its name. */
static const char *
owner_name(void)
{
	const char *name = docker_owner_name(owner);

	CHECK_HAS(answer, "Address");
	return name == NULL ? "" : name;
}

/* Checks that the driver finds the same name as Docker 29 would tell. */
static void
check_asker(const char *now_locked, const char *name, uint64_t ms)
{
	char json[256], found[16];

	on_question = play_docker;
	locked = now_locked;
	ask(REQUEST, "{" SHOP "}");
	advance(ms);
	strlcpy(found, owner_name(), sizeof(found));
	snprintf(json, sizeof(json),
	    "{" SHOP ",'Options':{'com.docker.network.endpoint.name':'%s'}}",
	    name);
	if (*name != '\0')
		ask(REQUEST, json);
	CHECK_TEXT(*name == '\0' ? "" : owner_name(), found);
}

TEST(only_locked_container_is_the_asker)
{
	check_asker("a", "a", 50);
	check_asker("b", "b", 50);
	check_asker("f", "f", 50);
	check_asker("5", "5", 50);
	/* "docker network connect" */
	check_asker("d", "d", 50);
}

TEST(locked_containers_that_cannot_ask_do_not_count)
{
	check_asker("ace", "a", 50);
}

TEST(asker_is_unknown_unless_exactly_one_is_locked)
{
	check_asker("", "", 0);
	check_asker("ab", "", 1000);
	/* The running one may be joining while the other one is removed. */
	check_asker("ad", "", 100);
	check_asker("abdf012345", "", 100);
}

TEST(container_that_is_locked_for_a_moment_does_not_count)
{
	on_question = play_docker;
	locked = "a5";
	ask(REQUEST, "{" SHOP "}");
	advance(900);
	docker_answers(last_question(DOCKER_INSPECT), "{}");
	advance(0);
	advance(50);
	ATF_CHECK(*owner_name() != '\0');
}

TEST(first_asker_of_each_subnet_may_be_alone_while_docker_starts)
{
	ask(REQUEST, "{" SHOP "}");
	advance(2000);
	CHECK_TEXT(DOCKER_NAME_ALONE, owner_name());
	ask(REQUEST, "{" SHOP "}");
	CHECK_TEXT("", owner_name());
	ask(REQUEST, "{'PoolID':'weave-10.33.2.0/24-10.33.2.0/24'}");
	advance(2000);
	CHECK_TEXT(DOCKER_NAME_ALONE, owner_name());
}

TEST(slow_docker_is_not_taken_for_a_starting_one)
{
	ask(REQUEST, "{" SHOP "}");
	docker_says(last_question(DOCKER_EVENTS), "HTTP/1.0 200 OK\r\n\r\n");
	advance(0);
	advance(2000);
	CHECK_TEXT("", owner_name());
}
