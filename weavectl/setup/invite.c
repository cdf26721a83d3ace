/* "weavectl init" and "weavectl peer token": a new mesh, and its token. */
#include <fnmatch.h>
#include <ifaddrs.h>
#include <jansson.h>
#include <net/if.h>
#include <sodium.h>

#include "common/net/netcheck.h"
#include "common/sockaddr.h"
#include "weavectl/command.h"
#include "weavectl/setup/service.h"

#define PASSWORD_BYTES 32
#define OWN_MAX (TOKEN_ADDRESSES - 2) /* leaves room for two other members */
/* Bridges of container engines, whose addresses repeat on every host. */
#define LOCAL_LINKS "@(docker|br-|podman|cni|virbr|lx[cd]br|incusbr)*"

/*
 * The ranges that init tries. They avoid the defaults of Docker, podman and
 * Kubernetes.
 */
static const char *const ranges[] = {"10.32.0.0/12", "10.48.0.0/12",
    "10.64.0.0/12", "10.112.0.0/12", "10.160.0.0/12", "10.176.0.0/12",
    "10.208.0.0/12", "172.28.0.0/14", "198.18.0.0/15"};

static const char *choose_range(const char *);
static bool generate_password(struct service *);
static void add_own(struct token *, const struct report *, const char *, int);
static bool fill(struct token *, const struct report *, const json_t *);

static const char *
choose_range(const char *bridge)
{
	struct netlink *netlink = netlink_open(-1);
	char ignored[CTLCLIENT_ERROR_MAX];
	const char *found = NULL;
	struct subnet range;

	for (size_t i = 0; netlink != NULL && found == NULL &&
	    i < sizeof(ranges) / sizeof(ranges[0]);
	    i++)
		if (subnet_parse(ranges[i], &range) &&
		    netcheck(
			netlink, range, bridge, ignored, sizeof(ignored)) &&
		    netcheck_name_server(range) == 0)
			found = ranges[i];
	netlink_close(netlink);
	if (found == NULL)
		print_error(
		    "this host has routes into all usual ranges; name a "
		    "free one: weavectl init RANGE");
	return found;
}

static bool
generate_password(struct service *service)
{
	uint8_t bytes[PASSWORD_BYTES];
	char text[2 * PASSWORD_BYTES];
	bool done;

	randombytes_buf(bytes, sizeof(bytes));
	done = service_write_password(service,
	    sodium_bin2base64(text, sizeof(text), bytes, sizeof(bytes),
		sodium_base64_VARIANT_URLSAFE_NO_PADDING));
	sodium_memzero(bytes, sizeof(bytes));
	sodium_memzero(text, sizeof(text));
	return done;
}

/* A running mesh without a range keeps working without one. */
int
setup_init(struct call *call)
{
	const char *range = call->arguments[0];
	struct service service;
	bool done = service_open(&service, call);

	if (done && range == NULL && !service.ran &&
	    service_get(service.settings, "ipalloc-range")[0] == '\0')
		done = (range = choose_range(
			    service_get(service.settings, "bridge"))) != NULL;
	if (done && service_has_password(&service))
		print_error(
		    "keeping the password in %s", service.password_file);
	else if (done)
		done = generate_password(&service);
	if (done && range != NULL)
		done = service_set(&service, "ipalloc-range", range);
	if (!done)
		service_undo(&service, false);
	done = done && service_start(&service, call);
	if (done && range != NULL && call->terminal)
		printf(
		    "weaved runs, and gives pods addresses from %s.\n", range);
	service_close(&service);
	return done ? setup_token(call) : EXIT_FAILED;
}

/* "listen" is the value of that setting. */
static void
add_own(struct token *token, const struct report *report, const char *listen,
    int family)
{
	struct endpoint at = {.port = report->status.port};
	union sockaddr_ip own;
	struct ifaddrs *all;

	if (ipaddr_parse(listen, &at.addr) && ipaddr_is_dialable(at.addr)) {
		token_add_address(token, at);
		return;
	}
	if (getifaddrs(&all) == -1)
		return;
	for (const struct ifaddrs *one = all;
	    one != NULL && token->naddresses < OWN_MAX; one = one->ifa_next) {
		if (one->ifa_addr == NULL ||
		    one->ifa_addr->sa_family != family ||
		    (one->ifa_flags & IFF_UP) == 0 ||
		    strcmp(one->ifa_name, report->status.bridge) == 0 ||
		    fnmatch(LOCAL_LINKS, one->ifa_name, FNM_EXTMATCH) == 0)
			continue;
		memcpy(&own, one->ifa_addr,
		    family == AF_INET ? sizeof(own.sin) : sizeof(own.sin6));
		at.addr = sockaddr_get(&own).addr;
		if (ipaddr_is_dialable(at.addr))
			token_add_address(token, at);
	}
	freeifaddrs(all);
}

static bool
fill(struct token *token, const struct report *report, const json_t *settings)
{
	const char *listen = service_get(settings, "listen");
	const struct ctl_connection *row;
	struct endpoint at;

	if (report->status.password_source[0] != '/' ||
	    service_get(settings, "password-hardened")[0] != '\0' ||
	    strcmp(service_get(settings, "host-ranges"), "no") != 0) {
		print_error("a token needs a mesh with one password in a file, "
			    "and without host-ranges; copy the files instead");
		return false;
	}
	for (size_t i = 0; i < TOKEN_KEYS; i++)
		strlcpy(token->values[i], service_get(settings, token_keys[i]),
		    TOKEN_VALUE_MAX);
	add_own(token, report, listen, AF_INET);
	add_own(token, report, listen, AF_INET6);
	REPORT_FOREACH(row, report, CTL_CONNECTION)
		if (row->state == CTL_ESTABLISHED &&
		    endpoint_parse(row->address, &at) &&
		    ipaddr_is_dialable(at.addr))
			token_add_address(token,
			    (struct endpoint){at.addr,
				row->outbound ? at.port : report->status.port});
	if (token->naddresses > 0)
		return service_read_password(
		    report->status.password_source, token->password);
	print_error("this host has no address at which others could reach it");
	return false;
}

int
setup_token(struct call *call)
{
	const struct ctl_show show = {CTL_SHOW_STATUS | CTL_SHOW_CONNECTIONS};
	struct report report = {0};
	struct token token = {0};
	json_t *settings = NULL;
	char text[TOKEN_MAX];
	bool done = call_query(call, CTL_SHOW, &show, sizeof(show), &report);

	if (done && (settings = settings_json(call)) == NULL)
		print_error("only root can get the token, and only from weaved "
			    "0.5 or later");
	if ((done = settings != NULL && fill(&token, &report, settings))) {
		token_format(&token, text);
		if (call->terminal)
			printf(
			    "On each other host, run \"weavectl join\", and "
			    "paste this token.\nIt contains the password, so "
			    "keep it secret.\n\n");
		printf(call->json ? "{\"Token\": \"%s\"}\n" : "%s\n", text);
	}
	sodium_memzero(&token, sizeof(token));
	sodium_memzero(text, sizeof(text));
	json_decref(settings);
	report_free(&report);
	return done ? EXIT_DONE : EXIT_FAILED;
}
