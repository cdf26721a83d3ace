/* Reads and prints values that are addresses: endpoints, peers and subnets. */
#include <arpa/inet.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/array.h"
#include "common/ctl.h"
#include "common/ipnet.h"
#include "weaved/parent/conf/key.h"

#define HOST_MAX 253 /* longest host name, without the last dot (RFC 1035) */
#define LABEL_MAX 63

/* Returns true if a socket can be bound to this address. */
static bool
is_bindable(struct ipaddr addr)
{
	return !ipaddr_is_set(addr) ||
	    (ipaddr_is_unicast(addr) && !ipaddr_needs_zone(addr));
}

static bool
listen_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	struct ipaddr addr = {0};
	bool automatic = strcasecmp(text, "auto") == 0;

	if (!automatic && !ipaddr_parse(text, &addr))
		return conf_cause(
		    cause, "\"%.64s\" is neither an IP address nor auto", text);
	if (!is_bindable(addr))
		return conf_cause(
		    cause, "%s cannot be an address of this host", text);
	conf->set.listen = (struct conf_listen){addr, automatic};
	return true;
}

static void
listen_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	char buf[IPADDR_STRLEN];

	if (conf->set.listen.automatic)
		fputs("auto", out);
	else
		fprintf(out,
		    ipaddr_is_ipv4(conf->set.listen.addr) ? "%s" : "\"%s\"",
		    ipaddr_format(conf->set.listen.addr, buf));
}

const struct conf_type conf_type_listen = {
    .parse = listen_parse, .print = listen_print};

/*
 * Parses an address and port. Without an address, as in Weave's ":6782", the
 * text means all IPv4 addresses. Without a port it means "default_port". If the
 * text is invalid, the result has port 0.
 */
static struct endpoint
endpoint_with_defaults(const char *text, uint16_t default_port)
{
	const bool lacks_address = text[0] == ':' && text[1] != ':';
	const size_t len = strlen(text);
	struct endpoint parsed = {0};
	char full[ENDPOINT_STRLEN];

	snprintf(
	    full, sizeof(full), "%s%s", lacks_address ? "0.0.0.0" : "", text);
	if (len >= sizeof(full) || !endpoint_parse(full, &parsed))
		return parsed;
	/* Both a bare address and "[IPV6]" lack a port. */
	if (ipaddr_parse(text, &parsed.addr) || text[len - 1] == ']')
		parsed.port = default_port;
	return parsed;
}

static bool
endpoint_value_parse(const struct conf_key *key, struct conf *conf,
    const char *text, char cause[CONF_CAUSE_MAX])
{
	struct endpoint *endpoint = conf_field(key, conf), parsed = {0};

	if (text[0] == '\0') {
		*endpoint = parsed;
		return true;
	}
	if (text[0] == '/')
		return conf_cause(
		    cause, "UNIX sockets are not supported; use ADDRESS:PORT");
	parsed = endpoint_with_defaults(text, key->port);
	if (parsed.port == 0)
		return conf_cause(cause,
		    "\"%.64s\" is not an IP address and port (example: "
		    "127.0.0.1:%u)",
		    text, key->port);
	if (!is_bindable(parsed.addr))
		return conf_cause(
		    cause, "%s cannot be an address of this host", text);
	*endpoint = parsed;
	return true;
}

static void
endpoint_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	const struct endpoint *endpoint = conf_field_const(key, conf);
	char buf[ENDPOINT_STRLEN];

	fprintf(out, "\"%s\"",
	    endpoint->port == 0 ? "" : endpoint_format(*endpoint, buf));
}

const struct conf_type conf_type_endpoint = {
    .parse = endpoint_value_parse, .print = endpoint_print};

static bool
is_label_character(unsigned char c)
{
	return isascii(c) && (isalnum(c) || c == '-' || c == '_');
}

static bool
host_label_check(const char *label, size_t len)
{
	if (len == 0 || len > LABEL_MAX || label[0] == '-' ||
	    label[len - 1] == '-')
		return false;
	for (size_t i = 0; i < len; i++)
		if (!is_label_character((unsigned char)label[i]))
			return false;
	return true;
}

/*
 * Returns true if the last part of host is a number. Then it is meant as an
 * address, because no top-level domain is a number.
 */
static bool
host_ends_in_number(const char *host)
{
	const char *last = strrchr(host, '.');

	last = last == NULL ? host : last + 1;
	return last[0] != '\0' && strspn(last, "0123456789") == strlen(last);
}

static bool
host_check(const char *host, char cause[CONF_CAUSE_MAX])
{
	const char *label = host;
	uint32_t addr;

	if (host_ends_in_number(host)) {
		if (!ipv4_parse(host, &addr))
			return conf_cause(
			    cause, "\"%.64s\" is not an IPv4 address", host);
		return true;
	}
	do {
		size_t len = strcspn(label, ".");

		if (!host_label_check(label, len))
			return conf_cause(
			    cause, "\"%.64s\" is not a host name", host);
		label += len;
		if (*label == '.')
			label++;
	} while (*label != '\0');
	return true;
}

/* IPv6 has brackets, or several colons with only hex digits before them. */
static bool
is_meant_as_ipv6(const char *text)
{
	const bool several_colons = strchr(text, ':') != strrchr(text, ':');

	return text[0] == '[' ||
	    (several_colons &&
		text[strspn(text, "0123456789abcdefABCDEF")] == ':');
}

static bool
peer_check_ipv6(const char *text, char cause[CONF_CAUSE_MAX])
{
	const bool has_zone = strchr(text, '%') != NULL;
	const bool has_port = strstr(text, "]:") != NULL;
	struct endpoint at = {0};

	if (!has_zone &&
	    (!endpoint_parse(text, &at) || (has_port && at.port == 0)))
		return conf_cause(cause,
		    "\"%.64s\" is not an IPv6 address, or one in brackets with a "
		    "port (example: [2001:db8::1]:6783)",
		    text);
	if (has_zone || !ipaddr_is_unicast(at.addr) ||
	    ipaddr_needs_zone(at.addr))
		return conf_cause(cause,
		    "\"%.64s\": a peer needs a unicast address that is not "
		    "link-local",
		    text);
	return true;
}

/* Checks HOST, HOST:PORT, an IPv6 address, or [IPV6]:PORT. */
static bool
peer_check(const char *text, char cause[CONF_CAUSE_MAX])
{
	char host[HOST_MAX + 2], what[80];
	const char *colon = strchr(text, ':');
	size_t len = colon == NULL ? strlen(text) : (size_t)(colon - text);
	uint32_t port;

	if (is_meant_as_ipv6(text))
		return peer_check_ipv6(text, cause);
	if (len == 0)
		return conf_cause(
		    cause, "\"%.64s\" lacks a host name or address", text);
	if (len >= sizeof(host) || strlen(text) >= CTL_TEXT_MAX)
		return conf_cause(cause, "\"%.64s...\" is too long", text);
	memcpy(host, text, len);
	host[len] = '\0';
	snprintf(what, sizeof(what), "\"%.64s\": port ", text);
	if (!host_check(host, cause))
		return false;
	return colon == NULL ||
	    conf_number_parse(colon + 1, 1, UINT16_MAX, &port, what, cause);
}

bool
conf_check_peer(const char *text, char error[CONF_ERROR_MAX])
{
	char cause[CONF_CAUSE_MAX];

	if (peer_check(text, cause))
		return true;
	conf_error(error, "%s", cause);
	return false;
}

/* Adds the peer "text" to the list of peers, unless it is there already. */
static bool
peers_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	char *peer;

	if (!peer_check(text, cause))
		return false;
	for (size_t i = 0; i < conf->npeers; i++)
		if (strcmp(conf->peers[i], text) == 0)
			return true;
	if (conf->npeers == CONF_PEERS_MAX)
		return conf_cause(cause, "more than %u peers", CONF_PEERS_MAX);
	if ((peer = strdup(text)) == NULL ||
	    ARRAY_APPEND(conf->peers, conf->npeers, CONF_PEERS_MAX) == NULL) {
		free(peer);
		return conf_cause(cause, "out of memory");
	}
	conf->peers[conf->npeers - 1] = peer;
	return true;
}

static void
peers_clear(const struct conf_key *key, struct conf *conf)
{
	for (size_t i = 0; i < conf->npeers; i++)
		free(conf->peers[i]);
	free(conf->peers);
	conf->peers = NULL;
	conf->npeers = 0;
}

static size_t
peers_count(const struct conf_key *key, const struct conf *conf)
{
	return conf->npeers;
}

static void
peers_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	conf_text_print(conf->peers[item], out);
}

const struct conf_type conf_type_peers = {.list = true,
    .parse = peers_parse,
    .clear = peers_clear,
    .count = peers_count,
    .print = peers_print};

bool
conf_subnet_parse(
    const char *text, struct subnet *subnet, char cause[CONF_CAUSE_MAX])
{
	char wanted[SUBNET_STRLEN];
	struct ipnet net;
	uint32_t addr;

	if (subnet_parse(text, subnet))
		return true;
	if (ipv4_parse(text, &addr))
		return conf_cause(cause,
		    "\"%s\" needs a prefix length, as in %s/24", text, text);
	if (!ipnet_parse(text, &net) || net.family != AF_INET)
		return conf_cause(cause,
		    "\"%.64s\" is not an IPv4 subnet (example: 10.0.0.0/8)",
		    text);
	subnet->len = net.len;
	subnet->addr =
	    ipnet_ipv4(&net) & (uint32_t)(UINT64_MAX << (32 - net.len));
	return conf_cause(cause, "\"%s\" has host bits set; did you mean %s?",
	    text, subnet_format(*subnet, wanted));
}

bool
conf_net_parse(const char *text, struct ipnet *net, char cause[CONF_CAUSE_MAX])
{
	struct subnet subnet = {0};

	if (strchr(text, ':') == NULL) {
		if (!conf_subnet_parse(text, &subnet, cause))
			return false;
		*net = ipnet_from_ipv4(subnet.addr, subnet.len);
		return true;
	}
	if (!ipnet_parse(text, net))
		return conf_cause(cause,
		    "\"%.64s\" is not an IPv6 subnet (example: fd00:32::/64)",
		    text);
	return !ipnet_has_host_bits(net) ||
	    conf_cause(cause, "\"%.64s\" has host bits set", text);
}

static bool
subnets_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	struct ipnet net, *list = conf_field(key, conf);
	size_t *n = (void *)((char *)conf + key->count_offset);

	if (!conf_net_parse(text, &net, cause))
		return false;
	for (size_t i = 0; i < *n; i++)
		if (memcmp(&list[i], &net, sizeof(net)) == 0)
			return true;
	if (*n == SUBNETS_MAX)
		return conf_cause(cause, "more than %u subnets", SUBNETS_MAX);
	list[(*n)++] = net;
	return true;
}

static void
subnets_clear(const struct conf_key *key, struct conf *conf)
{
	memset((char *)conf + key->count_offset, 0, sizeof(size_t));
}

static size_t
subnets_count(const struct conf_key *key, const struct conf *conf)
{
	return *(const size_t *)(const void *)((const char *)conf +
	    key->count_offset);
}

static void
subnets_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	const struct ipnet *list = conf_field_const(key, conf);
	char buf[IPNET_STRLEN];

	fprintf(out, list[item].family == AF_INET ? "%s" : "\"%s\"",
	    ipnet_format(&list[item], buf));
}

const struct conf_type conf_type_subnets = {.list = true,
    .parse = subnets_parse,
    .clear = subnets_clear,
    .count = subnets_count,
    .print = subnets_print};
