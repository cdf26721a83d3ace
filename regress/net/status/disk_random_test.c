/*
 * Commands that save something run at the same time on a host whose disk is by
 * turns slow, frozen, full and failing, and whose power is cut at random
 * moments. After the next start, each confirmed change must be there, and no
 * refused one. Meanwhile a restarted peer must always be able to connect.
 * DISK_SEED repeats a run with another seed.
 */
#include <sys/wait.h>

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/guarded.h"
#include "regress/lib/hosts/stalls.h"
#include "regress/lib/test.h"

#define STAGES_MAX 4
#define ABSENT_HOSTS 100 /* of each kind, in the file "hosts" */
#define LONG_STALL_MS 5000

enum outcome {
	CONFIRMED = 10,
	REFUSED,
	UNKNOWN /* the client has said so, or the power was cut before */
};

/*
 * Something that the daemon saves. Each command moves it from one stage to the
 * next, and the last one back to the first. If "%d" is in the texts, there is
 * no way back: it stands for another object after each confirmed command.
 */
static struct thing {
	const char *query;
	/* for each stage: what the query prints; NULL for none of the others */
	const char *shows[STAGES_MAX];
	const char *commands[STAGES_MAX];
	int stage, object;
	pid_t client; /* 0 if no command runs */
	bool unknown; /* it is in this stage or the next one */
	bool used_up;
} things[] = {
    {"status targets", {NULL, "10.77.0.98"},
	{"peer add 10.77.0.98", "peer forget 10.77.0.98"}},
    {"status targets", {NULL, "10.77.0.99"},
	{"peer add 10.77.0.99", "peer forget 10.77.0.99"}},
    {NULL, {NULL, "10.32.0.101/"},
	{"ip expose 10.32.0.101/24", "ip hide 10.32.0.101"}},
    {NULL, {NULL, "10.99.0.1/"},
	{"ip expose 10.99.0.1/24", "ip hide 10.99.0.1"}},
    {"ip list", {NULL, "claimed"},
	{"ip claim claimed 10.32.0.102/24", "ip release claimed"}},
    {"ip list", {NULL, "allocated"},
	{"ip allocate allocated", "ip release allocated"}},
    {"dns list", {NULL, "web"}, {"dns add web 10.32.0.103", "dns remove web"}},
    {"peer keys", {"trusted%d."}, {"peer trust trusted%d."}},
    {"peer keys", {"removed%d."}, {"peer remove --yes removed%d."}},
    {"status ipam", {"(host3)"}, {"ip reclaim host3"}},
    {"password status", {"no rotation", "staged:", "committed:"},
	{"password stage --generate", "password commit", "password finish"}},
};
#define THINGS (sizeof(things) / sizeof(things[0]))
static const struct thing *const rotation = &things[THINGS - 1];

static struct host *sick, *peer;
static char password_file[PATH_MAX], out[65536];
static unsigned counts[UNKNOWN + 1];

static int
stages_of(const struct thing *thing)
{
	int n = 0;

	while (n < STAGES_MAX && thing->commands[n] != NULL)
		n++;
	return n;
}

/* Replaces "%d" by the number of the thing's present object. */
static const char *
fill(const struct thing *thing, const char *text)
{
	static char filled[128];
	const char *mark = strstr(text, "%d");

	if (mark == NULL)
		return text;
	snprintf(filled, sizeof(filled), "%.*s%d%s", (int)(mark - text), text,
	    thing->object, mark + strlen("%d"));
	return filled;
}

static void
advance(struct thing *thing)
{
	if (stages_of(thing) > 1)
		thing->stage = (thing->stage + 1) % stages_of(thing);
	else if (strstr(thing->commands[0], "%d") == NULL ||
	    ++thing->object == ABSENT_HOSTS)
		thing->used_up = true;
}

static enum outcome
run_command(const char *command)
{
	const int status = host_ctl(sick, out, sizeof(out), command);

	printf("%s: %d: %s\n", command, status, out);
	fflush(stdout);
	if (strstr(out, "may still be made") != NULL ||
	    strstr(out, "partly made") != NULL ||
	    strstr(out, cause_words(CAUSE_NOT_SAVED)) != NULL)
		return UNKNOWN;
	return status == 0 ? CONFIRMED : REFUSED;
}

static void
start_commands(void)
{
	for (struct thing *thing = things; thing < things + THINGS; thing++) {
		if (random() % 4 == 0 || thing->client != 0 || thing->unknown ||
		    thing->used_up)
			continue;
		fflush(NULL);
		if ((thing->client = net_fork()) == 0)
			_exit(run_command(
			    fill(thing, thing->commands[thing->stage])));
	}
}

/*
 * Takes the outcomes of the commands that have ended, and returns true if all
 * have. A disk that has lost its power can fail a write that it has made.
 */
static bool
collect(bool has_power)
{
	bool all = true;
	int status;

	for (struct thing *thing = things; thing < things + THINGS; thing++) {
		if (thing->client == 0)
			continue;
		if (waitpid(thing->client, &status, WNOHANG) == 0) {
			all = false;
			continue;
		}
		thing->client = 0;
		status = WEXITSTATUS(status);
		ATF_REQUIRE(status >= CONFIRMED && status <= UNKNOWN);
		if (status == REFUSED && !has_power)
			status = UNKNOWN;
		counts[status]++;
		if (status == CONFIRMED)
			advance(thing);
		thing->unknown = status == UNKNOWN;
	}
	return all;
}

static bool
shows(const struct thing *thing, const char *text)
{
	if (thing->query == NULL)
		return net_try(sick->ns, "ip address show weave | grep -qF %s",
			   text) == 0;
	ATF_REQUIRE_MSG(host_ctl(sick, out, sizeof(out), thing->query) == 0,
	    "%s: %s", thing->query, out);
	return strstr(out, fill(thing, text)) != NULL;
}

static bool
is_as_expected(const struct thing *thing)
{
	const char *text = thing->shows[thing->stage];
	struct thing previous = *thing;

	if (stages_of(thing) > 1)
		return text != NULL ? shows(thing, text)
				    : !shows(thing, thing->shows[1]);
	while (previous.object-- > 0 && previous.object > thing->object - 4)
		if (shows(&previous, text))
			return false;
	return shows(thing, text) != thing->used_up;
}

static void
check_things(void)
{
	for (struct thing *thing = things; thing < things + THINGS; thing++) {
		if (thing->unknown && !is_as_expected(thing))
			advance(thing);
		thing->unknown = false;
		ATF_REQUIRE_MSG(is_as_expected(thing),
		    "the state is not that before \"%s\"; last output: %.2000s",
		    fill(thing, thing->commands[thing->stage]), out);
	}
}

static void
read_password(char password[sizeof(peer->password)])
{
	FILE *file = fopen(password_file, "re");

	ATF_REQUIRE(file != NULL && fscanf(file, "%63[^\n]", password) == 1);
	fclose(file);
}

/* The operator copies the sick host's present password to the peer. */
static void
restart_peer(void)
{
	host_stop(peer);
	read_password(peer->password);
	host_start(peer);
	NET_WAIT(host_connected(peer, sick));
}

/* The bridge and its addresses do not survive that. */
static void
cut_power(void)
{
	printf("the power is cut\n");
	collect(true);
	stalls_cut_power(sick);
	NET_WAIT(collect(false));
	net_try(sick->ns, "ip link del weave");
	stalls_restore_power(sick);
}

static void
boot(void)
{
	host_start(sick);
	NET_WAIT(host_ctl(sick, out, sizeof(out), "ip list") == 0);
}

/* Each round has every kind of disk once, in random order. */
static void
run_round(bool stalls_long)
{
	enum stalls_disk order[] = {STALLS_WELL, STALLS_SLOW, STALLS_FROZEN,
	    STALLS_FULL, STALLS_FAILING};
	const size_t n = sizeof(order) / sizeof(order[0]);
	const size_t cut_in = (size_t)random() % n;

	for (size_t i = 0; i < n; i++) {
		const size_t chosen = i + (size_t)random() % (n - i);
		const enum stalls_disk state = order[chosen];

		order[chosen] = order[i];
		printf("the disk's state is %d\n", state);
		stalls_disk(state);
		/* This reload can wait only for a step of the rotation. */
		if (rotation->client == 0 && !rotation->unknown)
			ATF_CHECK(run_command("config reload") != UNKNOWN);
		for (int wave = 0; wave < 3; wave++) {
			start_commands();
			usleep((useconds_t)(random() % 300000));
			collect(true);
		}
		if (state == STALLS_FROZEN && stalls_long)
			usleep(LONG_STALL_MS * 1000);
		if (random() % 3 == 0 || state == STALLS_FROZEN)
			restart_peer();
		if (i != cut_in && i != n - 1)
			continue;
		start_commands();
		usleep((useconds_t)(random() % 200000));
		cut_power();
		boot();
		check_things();
		restart_peer();
	}
}

/* Gives the sick host a dead peer with addresses, and keys of absent hosts. */
static void
prepare(void)
{
	const char *seed = getenv("DISK_SEED");
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *dead;

	srandom(seed != NULL ? (unsigned)strtoul(seed, NULL, 10) : 1);
	sick = guarded_host(net, 3);
	peer = guarded_host(net, 3);
	dead = guarded_host(net, 3);
	stalls_give_disk(sick);
	snprintf(password_file, sizeof(password_file), "%s/disk/etc/password",
	    sick->directory);
	net_run(
	    sick->ns, "umask 077; echo '%s' >%s", NET_PASSWORD, password_file);
	sick->variable = true; /* keeps host_start() from writing a file */
	host_option(sick, "password-file", "%s", password_file);
	host_option(sick, "dns", "127.0.0.1:53");
	for (size_t i = 0; i < net->nhosts; i++) {
		host_option(&net->hosts[i], "protocol", "hardened");
		host_option(&net->hosts[i], "ipalloc-init", "seed=%s,%s,%s",
		    sick->name, peer->name, dead->name);
		host_option(&net->hosts[i], "log", "info");
		host_start(&net->hosts[i]);
	}
	NET_WAIT(net_full_mesh(net));
	NET_WAIT(host_ctl(sick, out, sizeof(out), "ip allocate first") == 0);
	NET_WAIT(host_ctl(sick, out, sizeof(out), "status ipam") == 0 &&
	    strstr(out, "(host3)") != NULL);
	host_stop(dead);
	host_stop(sick);
	net_run(sick->ns,
	    "for i in $(seq 0 %d); do "
	    "printf '0a:00:00:00:01:%%02x 01%%062x 1800000000 trusted%%d.\\n"
	    "0a:00:00:00:02:%%02x 02%%062x 1800000000 removed%%d.\\n' "
	    "$i $i $i $i $i $i; done >>%s/disk/state/hosts; sync -f %s",
	    ABSENT_HOSTS - 1, sick->directory, password_file);
	boot();
	NET_WAIT(host_connected(peer, sick));
}

static void
run(int rounds)
{
	prepare();
	for (int round = 0; round < rounds; round++)
		run_round(round % 3 == 0);
	printf("%u confirmed, %u refused, %u unknown\n", counts[CONFIRMED],
	    counts[REFUSED], counts[UNKNOWN]);
	ATF_CHECK(counts[CONFIRMED] > 0 && counts[REFUSED] > 0);
}

TEST(confirmed_changes_survive_and_refused_ones_do_not)
{
	run(1);
}

TEST_WITH(answers_stay_true_for_many_rounds, "timeout", "900")
{
	run(8);
}

static void
require_on_slow_disk(const char *command)
{
	stalls_disk(STALLS_SLOW);
	ATF_REQUIRE_MSG(run_command(command) == CONFIRMED, "%s", out);
	cut_power();
}

/* These commands change the whole mesh, so they run one after the other. */
TEST_WITH(changes_of_the_mesh_survive_on_a_slow_disk, "timeout", "900")
{
	char before[sizeof(peer->password)], after[sizeof(before)];

	prepare();
	ATF_REQUIRE(run_command("peer remove --yes host3") != REFUSED);
	read_password(before);
	require_on_slow_disk("password rotate --generate");
	read_password(after);
	ATF_CHECK(strcmp(before, after) != 0);
	boot();
	NET_WAIT(host_connected(sick, peer));

	require_on_slow_disk("peer evict --yes trusted0.");
	read_password(before);
	ATF_CHECK(strcmp(before, after) != 0);
	net_run(sick->ns, "grep -q 'evicted .* trusted0' %s/disk/state/hosts",
	    sick->directory);
	boot();
	NET_WAIT(host_connected(sick, peer));

	require_on_slow_disk("leave --yes");
	net_run(
	    sick->ns, "test \"$(ls %s/disk/state)\" = left", sick->directory);
}
