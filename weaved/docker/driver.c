#include <sys/socket.h>

#include <event2/buffer.h>
#include <jansson.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/child.h"
#include "weaved/docker/driver.h"
#include "weaved/docker/queue.h"
#include "weaved/docker/watcher.h"

#define CALL_MS 25000 /* time for an answer; Docker would wait longer */
#define CALLS_MAX 1024 /* unanswered calls; a bridge has no more ports */
#define ROUTED_MAX 256 /* see driver.routed */
#define GATEWAY "com.docker.network.gateway"
#define USE_IPAM "create the network with --ipam-driver weave"

struct call {
	struct request request; /* first, so that callbacks can convert it */
	struct evhttp_request *http;
	json_t *input;
	/* the network's subnet, and the part of it that containers get */
	struct subnet subnet, range;
	uint32_t wanted; /* the address of --ip, or 0 */
};

typedef void call_handler(struct call *);
typedef void call_step(struct request *, const char *);

static call_handler request_pool, request_address, release_address,
    create_network, create_endpoint, delete_endpoint, join;
static call_step pool_checked, former_found, former_removed, ask_address,
    address_granted, owner_found, address_checked, endpoint_made, finished;
static const char *text_of(const json_t *, const char *);
static void reply_text(struct call *, int, const char *);
static void reply(struct call *, json_t *);
static void refuse(struct call *, const char *, ...)
    __attribute__((format(printf, 2, 3)));
static bool is_within(struct subnet, struct subnet);
static bool read_pool_id(struct call *);
static void release_owner(struct request *, call_step *);
static bool read_tag(struct call *, char[DOCKER_TAG_DIGITS + 1]);

/* Each call has a handler, or always the same answer. */
static const struct {
	const char *path;
	call_handler *handler;
	const char *answer;
} methods[] = {
    {"/Plugin.Activate", NULL,
	"{\"Implements\":[\"NetworkDriver\",\"IpamDriver\"]}"},
    {"/IpamDriver.GetCapabilities", NULL,
	"{\"RequiresMACAddress\":false,\"RequiresRequestReplay\":false}"},
    {"/IpamDriver.GetDefaultAddressSpaces", NULL,
	"{\"LocalDefaultAddressSpace\":\"weavelocal\","
	"\"GlobalDefaultAddressSpace\":\"weaveglobal\"}"},
    {"/IpamDriver.RequestPool", request_pool, NULL},
    {"/IpamDriver.ReleasePool", NULL, "{}"},
    {"/IpamDriver.RequestAddress", request_address, NULL},
    {"/IpamDriver.ReleaseAddress", release_address, NULL},
    {"/NetworkDriver.GetCapabilities", NULL,
	"{\"Scope\":\"local\",\"ConnectivityScope\":\"global\"}"},
    {"/NetworkDriver.CreateNetwork", create_network, NULL},
    {"/NetworkDriver.DeleteNetwork", NULL, "{}"},
    {"/NetworkDriver.CreateEndpoint", create_endpoint, NULL},
    {"/NetworkDriver.DeleteEndpoint", delete_endpoint, NULL},
    {"/NetworkDriver.EndpointOperInfo", NULL, "{\"Value\":{}}"},
    {"/NetworkDriver.Join", join, NULL},
    {"/NetworkDriver.Leave", NULL, "{}"},
    {"/NetworkDriver.ProgramExternalConnectivity", NULL, "{}"},
    {"/NetworkDriver.RevokeExternalConnectivity", NULL, "{}"},
    {"/NetworkDriver.DiscoverNew", NULL, "{}"},
    {"/NetworkDriver.DiscoverDelete", NULL, "{}"},
};

static struct {
	size_t ncalls;
	/* begins the ids that this process gives IPAM; a counter follows */
	char owner[sizeof(DOCKER_OWNER_PREFIX) + 8];
	uint32_t nowners;
	/*
	 * The tags of the latest endpoints in the default subnet. Only these
	 * get the route for multicast, because Docker fails to add it twice to
	 * a container, and Join does not tell the address.
	 */
	char routed[ROUTED_MAX][DOCKER_TAG_DIGITS + 1];
	size_t nrouted;
} driver;

/* Returns the member, or an empty text if it is missing or no string. */
static const char *
text_of(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text == NULL ? "" : text;
}

/* Ends the call. libevent keeps call->http even if Docker has gone. */
static void
reply_text(struct call *call, int status, const char *text)
{
	struct evkeyvalq *headers =
	    evhttp_request_get_output_headers(call->http);

	evhttp_add_header(
	    headers, "Content-Type", "application/vnd.docker.plugins.v1+json");
	evhttp_add_header(headers, "Connection", "close");
	evbuffer_add(
	    evhttp_request_get_output_buffer(call->http), text, strlen(text));
	evhttp_send_reply(call->http, status, NULL, NULL);
	json_decref(call->input);
	free(call);
	driver.ncalls--;
}

static void
reply(struct call *call, json_t *answer)
{
	char *text = json_dumps(answer, JSON_COMPACT);

	if (text == NULL)
		fatalx("no memory for an answer to Docker");
	reply_text(call, HTTP_OK, text);
	free(text);
	json_decref(answer);
}

/* Docker shows the text. A network driver has it in Err, IPAM in Error. */
static void
refuse(struct call *call, const char *fmt, ...)
{
	char text[CTL_CAUSE_MAX];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	for (char *c = text; *c != '\0'; c++)
		if (*c < ' ' || *c > '~')
			*c = '?';
	reply(call, json_pack("{ssss}", "Err", text, "Error", text));
}

static void
finished(struct request *request, const char *error)
{
	struct call *call = (struct call *)request;

	if (error != NULL)
		refuse(call, "%s", error);
	else
		reply_text(call, HTTP_OK, "{}");
}

static bool
is_within(struct subnet inner, struct subnet outer)
{
	return inner.len >= outer.len && subnet_contains(outer, inner.addr);
}

static void
request_pool(struct call *call)
{
	if (json_is_true(json_object_get(call->input, "V6")))
		refuse(call, "weaved's driver has no IPv6; leave out --ipv6");
	else
		queue_look_up(&call->request, 0, pool_checked);
}

/*
 * Docker refuses a pool that we have chosen if it overlaps a route, as it does
 * on an exposed host. So then only the id has the real subnet.
 */
static void
pool_checked(struct request *request, const char *error)
{
	struct call *call = (struct call *)request;
	const char *pool = text_of(call->input, "Pool");
	const char *part = text_of(call->input, "SubPool");
	const struct ctl_ipam *ipam = &request->ipam;
	const struct subnet all = {ipam->range_addr, ipam->range_len};
	struct subnet subnet = {ipam->subnet_addr, ipam->subnet_len}, range;
	char id[64], first[SUBNET_STRLEN], second[SUBNET_STRLEN];
	bool valid = *pool == '\0' || subnet_parse(pool, &subnet);

	range = subnet;
	if (error != NULL)
		refuse(call, "%s", error);
	else if (!valid || (*part != '\0' && !subnet_parse(part, &range)) ||
	    !is_within(range, subnet) || !is_within(range, all))
		refuse(call, "the subnet must be within %s (ipalloc-range)",
		    subnet_format(all, first));
	else {
		snprintf(id, sizeof(id), "weave-%s-%s",
		    subnet_format(subnet, first), subnet_format(range, second));
		pool = *pool == '\0' ? "0.0.0.0/0" : first;
		/* Without a gateway here, Docker would allocate one. */
		reply(call,
		    json_pack("{sssss{ss}}", "PoolID", id, "Pool", pool, "Data",
			GATEWAY, pool));
	}
}

static bool
read_pool_id(struct call *call)
{
	char subnet[SUBNET_STRLEN], range[SUBNET_STRLEN], rest;

	return sscanf(text_of(call->input, "PoolID"),
		   "weave-%18[0-9./]-%18[0-9./]%c", subnet, range,
		   &rest) == 2 &&
	    subnet_parse(subnet, &call->subnet) &&
	    subnet_parse(range, &call->range);
}

static void
request_address(struct call *call)
{
	const json_t *options = json_object_get(call->input, "Options");
	const char *wanted = text_of(call->input, "Address");

	if (driver.owner[0] == '\0')
		snprintf(driver.owner, sizeof(driver.owner),
		    DOCKER_OWNER_PREFIX "%08x", randombytes_random());
	if (!read_pool_id(call))
		refuse(call, "the pool is not weaved's; " USE_IPAM);
	else if (strcmp(text_of(options, "RequestAddressType"), GATEWAY) == 0)
		refuse(call, "weaved's driver sets no gateway; leave it out");
	else if (*wanted == '\0')
		ask_address(&call->request, NULL);
	else if (!ipv4_parse(wanted, &call->wanted) || call->wanted == 0 ||
	    !subnet_contains(call->subnet, call->wanted))
		refuse(call, "the address is not in the network's subnet");
	else
		queue_look_up(&call->request, call->wanted, former_found);
}

/*
 * A container that ended while no driver ran still has its address. Take that
 * back, or a container with --ip could never start again.
 */
static void
former_found(struct request *request, const char *error)
{
	struct ctl_endpoint *endpoint = &request->data.endpoint;
	const char *id = request->address.id;

	if (error != NULL || *id == '\0' ||
	    strncmp(id, driver.owner, strlen(driver.owner)) == 0) {
		ask_address(request, error);
		return;
	}
	*endpoint = (struct ctl_endpoint){0};
	strlcpy(endpoint->owner, id, sizeof(endpoint->owner));
	queue_send(request, CTL_ENDPOINT, sizeof(*endpoint), former_removed);
}

static void
former_removed(struct request *request, const char *error)
{
	if (error != NULL)
		finished(request, error);
	else
		release_owner(request, ask_address);
}

static void
ask_address(struct request *request, const char *error)
{
	struct call *call = (struct call *)request;
	struct ctl_ip *ip = &request->data.ip;
	bool claims = call->wanted != 0;

	if (error != NULL) {
		finished(request, error);
		return;
	}
	*ip = (struct ctl_ip){.addr = claims ? call->wanted : call->range.addr,
	    .len = claims ? call->subnet.len : call->range.len};
	snprintf(
	    ip->id, sizeof(ip->id), "%s%x", driver.owner, driver.nowners++);
	queue_send(request, claims ? CTL_IP_CLAIM : CTL_IP_ALLOCATE,
	    sizeof(*ip), address_granted);
}

static void
address_granted(struct request *request, const char *error)
{
	struct call *call = (struct call *)request;
	const struct ipnet address =
	    ipnet_from_ipv4(request->address.addr, call->subnet.len);
	char text[IPNET_STRLEN];

	if (error != NULL)
		refuse(call, "%s", error);
	else
		reply(call,
		    json_pack("{ss}", "Address", ipnet_format(&address, text)));
}

static void
release_address(struct call *call)
{
	uint32_t addr;

	if (ipv4_parse(text_of(call->input, "Address"), &addr))
		queue_look_up(&call->request, addr, owner_found);
	else
		refuse(call, "the address is not one of IPv4");
}

/* Docker also releases its gateway, and addresses from before a reboot. */
static void
owner_found(struct request *request, const char *error)
{
	if (error != NULL || request->address.id[0] == '\0')
		finished(request, error);
	else
		release_owner(request, finished);
}

static void
release_owner(struct request *request, call_step *next)
{
	struct ctl_ip *ip = &request->data.ip;

	*ip = (struct ctl_ip){.addr = request->address.addr};
	strlcpy(ip->id, request->address.id, sizeof(ip->id));
	queue_send(request, CTL_IP_RELEASE, sizeof(*ip), next);
}

/* With Docker's own IPAM, all hosts would assign the same addresses. */
static void
create_network(struct call *call)
{
	const json_t *pool =
	    json_array_get(json_object_get(call->input, "IPv4Data"), 0);

	if (strncmp(text_of(pool, "AddressSpace"), "weave", 5) != 0)
		refuse(call, "addresses must come from weaved; " USE_IPAM);
	else
		finished(&call->request, NULL);
}

/* Refuses the call and returns false if it names no endpoint. */
static bool
read_tag(struct call *call, char tag[DOCKER_TAG_DIGITS + 1])
{
	const char *id = text_of(call->input, "EndpointID");

	if (!docker_is_id(id, DOCKER_ID_DIGITS)) {
		refuse(call, "the endpoint's id is invalid");
		return false;
	}
	strlcpy(tag, id, DOCKER_TAG_DIGITS + 1);
	return true;
}

static void
create_endpoint(struct call *call)
{
	const json_t *interface = json_object_get(call->input, "Interface");
	struct ipnet address;
	uint32_t addr;

	if (!ipnet_parse(text_of(interface, "Address"), &address) ||
	    address.family != AF_INET) {
		refuse(call, "the container has no IPv4 address; " USE_IPAM);
		return;
	}
	addr = ipnet_ipv4(&address);
	ipnet_clear_host_bits(&address);
	call->subnet = (struct subnet){ipnet_ipv4(&address), address.len};
	queue_look_up(&call->request, addr, address_checked);
}

/*
 * Derives the MAC address from the IP address, so that the neighbours' ARP
 * tables stay right if another container gets that address.
 */
static void
address_checked(struct request *request, const char *error)
{
	struct call *call = (struct call *)request;
	const char *given =
	    text_of(json_object_get(call->input, "Interface"), "MacAddress");
	struct ctl_endpoint *endpoint = &request->data.endpoint;
	uint64_t mac = UINT64_C(0x0277) << 32 | request->address.addr;

	*endpoint = (struct ctl_endpoint){.addr = request->address.addr};
	if (error != NULL)
		refuse(call, "%s", error);
	else if (request->address.id[0] == '\0')
		refuse(call, "weaved has not assigned the address; " USE_IPAM);
	else if (*given != '\0' &&
	    (!peername_parse(given, &mac) || !peername_is_mac(mac)))
		refuse(call, "the MAC address is invalid");
	else if (read_tag(call, endpoint->tag)) {
		peername_put(mac, endpoint->mac);
		strlcpy(endpoint->owner, request->address.id,
		    sizeof(endpoint->owner));
		queue_send(
		    request, CTL_ENDPOINT, sizeof(*endpoint), endpoint_made);
	}
}

/* Docker refuses to be told a MAC address that it has given. */
static void
endpoint_made(struct request *request, const char *error)
{
	struct call *call = (struct call *)request;
	const json_t *interface = json_object_get(call->input, "Interface");
	const struct ctl_endpoint *endpoint = &request->data.endpoint;
	char mac[PEERNAME_STRLEN];

	if (call->subnet.addr == request->ipam.subnet_addr &&
	    call->subnet.len == request->ipam.subnet_len)
		memcpy(driver.routed[driver.nrouted++ % ROUTED_MAX],
		    endpoint->tag, sizeof(endpoint->tag));
	if (error != NULL || *text_of(interface, "MacAddress") != '\0')
		finished(request, error);
	else
		reply(call,
		    json_pack("{s{ss}}", "Interface", "MacAddress",
			peername_format(peername_get(endpoint->mac), mac)));
}

static void
delete_endpoint(struct call *call)
{
	if (read_tag(call, call->request.data.endpoint.tag))
		queue_send(&call->request, CTL_ENDPOINT,
		    sizeof(struct ctl_endpoint), finished);
}

/* Without a gateway, Docker adds a second interface for the outside world. */
static void
join(struct call *call)
{
	char tag[DOCKER_TAG_DIGITS + 1];
	json_t *routes = NULL;

	if (!read_tag(call, tag))
		return;
	for (size_t i = 0; routes == NULL && i < ROUTED_MAX; i++)
		if (strcmp(driver.routed[i], tag) == 0)
			routes = json_pack("[{sssi}]", "Destination",
			    "224.0.0.0/4", "RouteType", 1);
	reply(call,
	    json_pack("{s{ss+ss}so*}", "InterfaceName", "SrcName",
		DOCKER_INSIDE_PREFIX, tag, "DstPrefix", "ethwe", "StaticRoutes",
		routes));
	watcher_start();
}

void
driver_call(struct evhttp_request *http, void *unused)
{
	struct evbuffer *body = evhttp_request_get_input_buffer(http);
	const char *path =
	    evhttp_uri_get_path(evhttp_request_get_evhttp_uri(http));
	struct call *call = calloc(1, sizeof(*call));
	const size_t n = sizeof(methods) / sizeof(methods[0]);
	size_t i = 0;

	if (call == NULL)
		fatal("no memory for a call of Docker");
	call->http = http;
	call->request.deadline = proc_now() + CALL_MS;
	call->input = json_loadb((const char *)evbuffer_pullup(body, -1),
	    evbuffer_get_length(body), 0, NULL);
	while (i < n && (path == NULL || strcmp(methods[i].path, path) != 0))
		i++;
	if (++driver.ncalls > CALLS_MAX)
		refuse(call, "%d calls wait for weaved already", CALLS_MAX);
	else if (i == n)
		reply_text(call, HTTP_NOTFOUND, "{\"Err\":\"unknown call\"}");
	else if (methods[i].handler == NULL)
		reply_text(call, HTTP_OK, methods[i].answer);
	else if (!json_is_object(call->input))
		refuse(call, "the call has no JSON object");
	else
		methods[i].handler(call);
}
