#include <sys/socket.h>

#include <string.h>

#include "common/ipnet.h"
#include "weaved/parent/conf/key.h"

static bool expose_read(
    const struct conf_key *, struct conf *, const char *, char[CONF_CAUSE_MAX]);
static void expose_print(
    const struct conf_key *, const struct conf *, size_t, FILE *);

const struct conf_type conf_type_expose = {
    .parse = expose_read, .print = expose_print};

static bool
expose_read(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	struct ctl_expose expose = {0};
	struct ipnet net;

	if (text[0] != '\0') {
		if (ipv4_parse(text, &expose.addr))
			return conf_cause(cause,
			    "\"%s\" needs a prefix length, as in %s/12", text,
			    text);
		if (!ipnet_parse(text, &net) || net.family != AF_INET)
			return conf_cause(cause,
			    "\"%.64s\" is not an IPv4 address with prefix "
			    "length (example: 10.32.0.1/12)",
			    text);
		expose.addr = ipnet_ipv4(&net);
		expose.len = net.len;
		if (!ctl_expose_ok(&expose))
			return conf_cause(cause,
			    "%.64s is reserved; hosts cannot use it", text);
	}
	memcpy((char *)conf + key->offset, &expose, sizeof(expose));
	return true;
}

static void
expose_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	struct ctl_expose expose;
	char text[IPNET_STRLEN];
	struct ipnet net;

	memcpy(&expose, (const char *)conf + key->offset, sizeof(expose));
	net = ipnet_from_ipv4(expose.addr, expose.len);
	fputs(expose.addr == 0 ? "\"\"" : ipnet_format(&net, text), out);
}
