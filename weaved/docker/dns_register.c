/*
 * First collects the container's names and addresses in a list. Then, for each
 * address, a chain of requests to the engine follows:
 *
 *	next_address, ask_owner_done	check that our driver assigned it
 *	ask_names, ask_names_done	remove its stale names, one by one
 *	add_next			add its names, one by one
 */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/docker/dockerd.h"
#include "weaved/docker/dns_register.h"

#define NAMES_MAX 256 /* of one container, on all its networks together */
#define REGISTER_MS 30000

static struct {
	struct request request;
	char id[DOCKER_ID_DIGITS + 1];
	struct {
		char name[NAMES_SIZE];
		uint32_t addr;
		bool primary;
	} list[NAMES_MAX];
	/* length of the list, and index of the next name to add */
	size_t n, next;
	struct ctl_name stale; /* a name to remove, unless its addr is 0 */
	void (*done)(const char *);
} dns_register;

static request_done next_address, ask_owner_done, ask_names, ask_names_done,
    add_next;

/* Adds a name to the list. Skips names that Docker allows but DNS does not. */
static void
collect_name(const char *name, uint32_t addr, bool primary)
{
	if (dns_register.n == NAMES_MAX ||
	    !names_complete(name, dns_register.list[dns_register.n].name))
		return;
	dns_register.list[dns_register.n].addr = addr;
	dns_register.list[dns_register.n++].primary = primary;
}

/*
 * Adds a name to the list, and appends the domain unless the name ends in it.
 */
static void
collect_relative_name(const json_t *label, uint32_t addr, bool primary)
{
	const char *text = json_string_value(label);
	char name[NAMES_SIZE];

	if (text == NULL)
		return;
	/* Docker puts a slash before the name of a container. */
	if (*text == '/')
		text++;
	if (names_complete_container(text, name))
		collect_name(name, addr, primary);
}

static void
collect_network(const json_t *description, const json_t *network)
{
	const json_t *config = json_object_get(description, "Config"), *alias;
	const char *host =
	    json_string_value(json_object_get(config, "Hostname"));
	const char *domain =
	    json_string_value(json_object_get(config, "Domainname"));
	const char *address =
	    json_string_value(json_object_get(network, "IPAddress"));
	char name[2 * NAMES_SIZE];
	uint32_t addr;
	size_t i;

	if (address == NULL || !ipv4_parse(address, &addr) || addr == 0)
		return;
	collect_relative_name(json_object_get(description, "Name"), addr, true);
	collect_relative_name(json_object_get(config, "Hostname"), addr, false);
	if (host != NULL && domain != NULL && *domain != '\0') {
		snprintf(name, sizeof(name), "%s.%s", host, domain);
		collect_name(name, addr, false);
	}
	json_array_foreach(json_object_get(network, "Aliases"), i, alias) {
		collect_relative_name(alias, addr, false);
	}
}

/* Returns true if a name is left, and the next one has this address. */
static bool
next_name_has(uint32_t addr)
{
	return dns_register.next < dns_register.n &&
	    dns_register.list[dns_register.next].addr == addr;
}

/* Looks up the address of the next name, or ends the registration. */
static void
next_address(struct request *request, const char *error)
{
	if (error != NULL || dns_register.next == dns_register.n)
		dns_register.done(error);
	else
		queue_lookup(request, dns_register.list[dns_register.next].addr,
		    ask_owner_done);
}

/* Skips an address that another driver has given the container. */
static void
ask_owner_done(struct request *request, const char *error)
{
	if (request->address.id[0] != '\0') {
		ask_names(request, error);
		return;
	}
	while (next_name_has(request->address.addr))
		dns_register.next++;
	next_address(request, error);
}

static void
ask_names(struct request *request, const char *error)
{
	if (error != NULL) {
		dns_register.done(error);
		return;
	}
	dns_register.stale.addr = 0;
	request->data.name = (struct ctl_name){.addr = request->address.addr};
	queue_send(
	    request, CTL_NAME_LOOKUP, sizeof(struct ctl_name), ask_names_done);
}

/*
 * Returns true if the container should have this registered name. A previous
 * primary name that is only an alias now is not current: it is removed, and
 * added again as an alias.
 */
static bool
is_current(const struct ctl_name *name)
{
	if (strcmp(dns_register.id, name->id) != 0)
		return false;
	for (size_t i = 0; i < dns_register.n; i++) {
		if (dns_register.list[i].addr != name->addr ||
		    strcasecmp(dns_register.list[i].name, name->name) != 0)
			continue;
		if (dns_register.list[i].primary || !name->primary)
			return true;
	}
	return false;
}

/*
 * A name is stale if the container has been renamed, or if the name is that of
 * an earlier container with this address. Names that an operator has added
 * stay.
 */
static void
find_stale(uint32_t type, const void *row)
{
	const struct ctl_name *name = row;

	if (type != CTL_NAME || !name->local || !name->pod ||
	    !docker_is_id(name->id, DOCKER_ID_DIGITS))
		return;
	if (!is_current(name))
		dns_register.stale = *name;
}

/* Removes one stale name and looks again, until none is left. */
static void
ask_names_done(struct request *request, const char *error)
{
	if (error != NULL || dns_register.stale.addr == 0) {
		add_next(request, error);
		return;
	}
	request->data.name = dns_register.stale;
	queue_send(
	    request, CTL_NAME_REMOVE, sizeof(struct ctl_name), ask_names);
}

/* Adds the next name of the current address, or goes on to the next one. */
static void
add_next(struct request *request, const char *error)
{
	struct ctl_name *name = &request->data.name;

	if (error != NULL || !next_name_has(request->address.addr)) {
		next_address(request, error);
		return;
	}
	*name = (struct ctl_name){.addr = request->address.addr,
	    .pod = 1,
	    .primary = dns_register.list[dns_register.next].primary};
	strlcpy(name->id, dns_register.id, sizeof(name->id));
	strlcpy(name->name, dns_register.list[dns_register.next++].name,
	    sizeof(name->name));
	queue_send(request, CTL_NAME_ADD, sizeof(*name), add_next);
}

void
dns_register_container(
    const char *id, const json_t *description, void (*done)(const char *))
{
	json_t *networks = dockerd_networks(description);
	const json_t *state = json_object_get(description, "State"), *network;
	const char *key;

	dns_register.request = (struct request){
	    .deadline = proc_now() + REGISTER_MS, .row = find_stale};
	strlcpy(dns_register.id, id, sizeof(dns_register.id));
	dns_register.n = dns_register.next = 0;
	dns_register.done = done;
	/* A stopped container's description may still have its last address. */
	if (json_is_false(json_object_get(state, "Running")))
		networks = NULL;
	json_object_foreach(networks, key, network) {
		collect_network(description, network);
	}
	if (dns_register.n == NAMES_MAX)
		log_warn("container %.12s gets only its first %d names", id,
		    NAMES_MAX);
	next_address(&dns_register.request, NULL);
}
