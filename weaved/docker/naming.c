#include <stdio.h>
#include <string.h>

#include "common/log.h"
#include "weaved/child.h"
#include "weaved/docker/naming.h"

#define NAMES_MAX 256 /* of one container, on all its networks together */
#define REGISTER_MS 30000

static struct {
	struct request request;
	char id[DOCKER_ID_DIGITS + 1];
	struct {
		char name[NAMES_SIZE];
		uint32_t addr;
	} list[NAMES_MAX];
	size_t n, next;
	void (*done)(const char *);
} naming;

static void keep(const char *, uint32_t);
static void keep_label(const json_t *, uint32_t);
static void keep_network(const json_t *, const json_t *);
static void send_name(uint32_t, const char *, uint32_t);
static void step(struct request *, const char *);

/* Docker allows names that the DNS does not; those are left out. */
static void
keep(const char *name, uint32_t addr)
{
	if (naming.n < NAMES_MAX &&
	    names_complete(name, naming.list[naming.n].name))
		naming.list[naming.n++].addr = addr;
}

/* Keeps a name or alias, and appends the domain if it lacks that. */
static void
keep_label(const json_t *label, uint32_t addr)
{
	const char *text = json_string_value(label);
	char name[NAMES_SIZE];

	if (text != NULL && names_complete_label(text + (*text == '/'), name))
		keep(name, addr);
}

static void
keep_network(const json_t *description, const json_t *network)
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
	keep_label(json_object_get(description, "Name"), addr);
	if (host != NULL && domain != NULL) {
		snprintf(name, sizeof(name), "%s%s%s", host,
		    *domain != '\0' ? "." : "", domain);
		if (strchr(name, '.') != NULL)
			keep(name, addr);
	}
	json_array_foreach(json_object_get(network, "Aliases"), i, alias) {
		keep_label(alias, addr);
	}
}

static void
send_name(uint32_t type, const char *name, uint32_t addr)
{
	struct ctl_name *data = &naming.request.data.name;

	*data = (struct ctl_name){.addr = addr, .pod = addr != 0};
	strlcpy(data->id, naming.id, sizeof(data->id));
	strlcpy(data->name, name, sizeof(data->name));
	queue_send(&naming.request, type, sizeof(*data), step);
}

/* Adds the next name, after asking IPAM whether its address is the driver's. */
static void
step(struct request *request, const char *error)
{
	while (error == NULL && naming.next < naming.n) {
		uint32_t addr = naming.list[naming.next].addr;

		if (addr != request->address.addr) {
			queue_look_up(request, addr, step);
			return;
		}
		naming.next++;
		if (request->address.id[0] != '\0') {
			send_name(CTL_NAME_ADD,
			    naming.list[naming.next - 1].name, addr);
			return;
		}
	}
	naming.done(error);
}

void
naming_register(const char *id, const json_t *description, bool stale,
    void (*done)(const char *))
{
	json_t *networks = json_object_get(
	    json_object_get(description, "NetworkSettings"), "Networks");
	const json_t *network;
	const char *key;

	naming.request = (struct request){.deadline = proc_now() + REGISTER_MS};
	strlcpy(naming.id, id, sizeof(naming.id));
	naming.n = naming.next = 0;
	naming.done = done;
	json_object_foreach(networks, key, network) {
		keep_network(description, network);
	}
	if (naming.n == NAMES_MAX)
		log_warn("container %.12s gets only its first %d names", id,
		    NAMES_MAX);
	if (stale)
		send_name(CTL_NAME_REMOVE, "", 0);
	else
		step(&naming.request, NULL);
}
