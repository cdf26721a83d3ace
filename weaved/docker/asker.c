/*
 * Docker locks a container while it gets its address, and the inspection of a
 * locked container waits. So a container whose inspection ends is not the
 * asker. A search takes these steps:
 *
 *   networks_done()  keeps the list of networks
 *   list_done()      keeps the containers that can be asking
 *   probe_next()     inspects them, several at a time
 *   time_out()       decides, when no answer has come for a while
 *
 * If exactly one container stays silent, it is the asker. If several start
 * together, Docker has locked them all, and we cannot tell.
 *
 * While Docker itself starts, its API answers nothing. Then the search ends in
 * its first step, and IPAM goes by what holders.h has told it before.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/docker/dockerd.h"
#include "weaved/docker/asker.h"
#include "weaved/docker/networks.h"
#include "weaved/docker/watcher.h"

#define SEARCHES_MAX 64 /* Docker asks for one address of a network at a time */
#define PROBES 8 /* inspections of one search at a time */
#define SEARCH_SECONDS 10 /* the asker's own inspection ends the search then */
#define LIST_MS 2000 /* wait for each of the two lists */
#define LOCKED_MS 50 /* wait for the last container */
#define OTHERS_MS 1000 /* wait for other containers that are locked, too */
/* The same wait, right after it was in vain, as when compose starts many. */
#define BURST_MS 100

struct probe {
	struct search *search;
	struct question *question; /* NULL if this probe is idle */
	const json_t *container;
};

struct search {
	struct subnet subnet;
	asker_done *done;
	void *arg;
	struct event *timer;
	unsigned awaited; /* watcher_awaits_docker() at the beginning */
	struct question *list;
	json_t *networks;
	json_t *candidates;
	size_t nasked, nanswered; /* of the candidates */
	struct probe probes[PROBES];
};

static struct {
	size_t nsearches;
	uint64_t burst_until;
	/* subnets that have had their search during this start of Docker */
	struct {
		struct subnet subnet;
		unsigned start;
	} silent[SEARCHES_MAX];
	size_t nsilent; /* modulo SEARCHES_MAX: the next entry */
} asker;

static dockerd_done probe_done;

static void
search_end(struct search *search, const char *name)
{
	dockerd_cancel(search->list);
	for (size_t i = 0; i < PROBES; i++)
		dockerd_cancel(search->probes[i].question);
	json_decref(search->networks);
	json_decref(search->candidates);
	event_free(search->timer);
	asker.nsearches--;
	search->done(search->arg, name);
	free(search);
}

/* Ends the search with the container's own name; a link adds "/other/alias". */
static void
search_end_with(struct search *search, const json_t *container)
{
	char part[16] = "";
	const json_t *name;
	size_t i;

	json_array_foreach(json_object_get(container, "Names"), i, name) {
		const char *text = json_string_value(name);

		if (text != NULL && strrchr(text, '/') == text)
			snprintf(part, sizeof(part), DOCKER_NAME_FORMAT,
			    dockerd_hash(text));
	}
	search_end(search, part);
}

static void
time_out(evutil_socket_t fd, short what, void *arg)
{
	struct search *search = arg;
	const json_t *locked = NULL;

	if (search->networks == NULL && search->awaited != 0 &&
	    search->awaited == watcher_awaits_docker()) {
		const size_t at = asker.nsilent++ % SEARCHES_MAX;

		asker.silent[at].subnet = search->subnet;
		asker.silent[at].start = search->awaited;
		search_end(search, DOCKER_NAME_ALONE);
		return;
	}
	for (size_t i = 0; i < PROBES; i++)
		if (search->probes[i].question != NULL)
			locked = search->probes[i].container;
	if (json_array_size(search->candidates) - search->nanswered > 1) {
		asker.burst_until = proc_now() + OTHERS_MS;
		locked = NULL;
	}
	search_end_with(search, locked);
}

/* Gives each idle probe a candidate, and sets the time for the decision. */
static void
probe_next(struct search *search)
{
	const size_t n = json_array_size(search->candidates);

	for (size_t i = 0; i < PROBES && search->nasked < n; i++) {
		struct probe *probe = &search->probes[i];

		if (probe->question != NULL)
			continue;
		probe->search = search;
		probe->container =
		    json_array_get(search->candidates, search->nasked++);
		probe->question = dockerd_ask(DOCKER_INSPECT,
		    dockerd_string(probe->container, "Id"), SEARCH_SECONDS,
		    probe_done, probe);
	}
	if (n == search->nanswered)
		search_end(search, "");
	else if (n - search->nanswered == 1)
		event_after(search->timer, LOCKED_MS);
	else
		event_after(search->timer,
		    proc_now() < asker.burst_until ? BURST_MS : OTHERS_MS);
}

static void
probe_done(void *arg, json_t *description, const char *error)
{
	struct probe *probe = arg;

	probe->question = NULL;
	probe->search->nanswered++;
	if (error != NULL)
		search_end(probe->search, "");
	else
		probe_next(probe->search);
}

/*
 * A running container can be connected to any network that it is not in yet. A
 * stopped one asks only in its own networks or, without any, in its first one.
 */
static bool
can_be_asking(const struct search *search, const json_t *container)
{
	const char *state = dockerd_string(container, "State"), *name;
	const bool runs =
	    strcmp(state, "running") == 0 || strcmp(state, "paused") == 0;
	const json_t *network;
	uint32_t addr;

	json_object_foreach(dockerd_networks(container), name, network) {
		if (networks_rule_out(search->networks, name, search->subnet))
			continue;
		if (!runs)
			return true;
		if (ipv4_parse(dockerd_string(network, "IPAddress"), &addr) &&
		    subnet_contains(search->subnet, addr))
			return false;
	}
	return runs || strcmp(state, "restarting") == 0 ||
	    json_object_size(dockerd_networks(container)) == 0;
}

static void
list_done(void *arg, json_t *list, const char *error)
{
	struct search *search = arg;
	json_t *container;
	size_t i;

	search->list = NULL;
	search->candidates = json_array();
	json_array_foreach(list, i, container) {
		if (docker_is_id(
			dockerd_string(container, "Id"), DOCKER_ID_DIGITS) &&
		    can_be_asking(search, container) &&
		    json_array_append(search->candidates, container) == -1)
			fatalx("no memory for Docker's containers");
	}
	probe_next(search);
}

static void
networks_done(void *arg, json_t *networks, const char *error)
{
	struct search *search = arg;

	search->list = NULL;
	if (error != NULL) {
		search_end(search, "");
		return;
	}
	search->networks = json_incref(networks);
	search->list =
	    dockerd_ask(DOCKER_LIST_ALL, "", SEARCH_SECONDS, list_done, search);
	event_after(search->timer, LIST_MS);
}

/* Only a subnet's first asker can be alone, so the others need not wait. */
static bool
has_waited(struct subnet subnet, unsigned start)
{
	for (size_t i = 0; start != 0 && i < SEARCHES_MAX; i++)
		if (asker.silent[i].start == start &&
		    asker.silent[i].subnet.addr == subnet.addr &&
		    asker.silent[i].subnet.len == subnet.len)
			return true;
	return false;
}

void
asker_find(struct subnet subnet, asker_done *done, void *arg)
{
	struct search *search;

	watcher_start(false);
	if (asker.nsearches == SEARCHES_MAX ||
	    has_waited(subnet, watcher_awaits_docker())) {
		done(arg, "");
		return;
	}
	if ((search = malloc(sizeof(*search))) == NULL)
		fatal("no memory for a call of Docker");
	asker.nsearches++;
	*search = (struct search){subnet, done, arg,
	    .timer = timer_new(child_base(), time_out, search),
	    .awaited = watcher_awaits_docker()};
	search->list = dockerd_ask(
	    DOCKER_NETWORKS, "", SEARCH_SECONDS, networks_done, search);
	event_after(search->timer, LIST_MS);
}
