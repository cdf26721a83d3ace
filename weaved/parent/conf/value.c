/* Reads and prints common values: numbers, words, texts, lists. */
#include <arpa/inet.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/array.h"
#include "common/ctl.h"
#include "common/ipnet.h"
#include "weaved/parent/conf/key.h"

#define HOST_MAX 253 /* longest host name, without the last dot (RFC 1035) */
#define LABEL_MAX 63
#define UNICODE_MAX 0x10ffff
/* the code points of UTF-16's surrogates, which UTF-8 must not encode */
#define SURROGATE_FIRST 0xd800
#define SURROGATE_LAST 0xdfff

static void *field(const struct conf_key *, struct conf *);
static const void *field_const(const struct conf_key *, const struct conf *);
static int utf8_next(const char **);
static bool parse_in_range(const char *, uint32_t, uint32_t, uint32_t *,
    const char *, char[CONF_CAUSE_MAX]);
static bool length_check(
    const struct conf_key *, const char *, char[CONF_CAUSE_MAX]);
static const char *yesno_spelling(const char *);
static bool host_check(const char *, char[CONF_CAUSE_MAX]);
static bool host_label_check(const char *, size_t);
static bool is_bindable(struct ipaddr);
static bool host_is_numeric(const char *);
static bool is_meant_as_ipv6(const char *);
static bool peer_check_ipv6(const char *, char[CONF_CAUSE_MAX]);
static bool peer_check(const char *, char[CONF_CAUSE_MAX]);
static bool text_is_plain(const char *);
static void text_print(const char *, FILE *);
static bool is_control(int);
static struct endpoint endpoint_with_defaults(const char *, uint16_t);
static bool endpoint_value_parse(
    const struct conf_key *, struct conf *, const char *, char[CONF_CAUSE_MAX]);
static bool is_label_character(unsigned char);

bool
conf_cause(char cause[CONF_CAUSE_MAX], const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(cause, CONF_CAUSE_MAX, fmt, ap);
	va_end(ap);
	return false;
}

/* Returns the member of "conf" that holds the value of this key. */
static void *
field(const struct conf_key *key, struct conf *conf)
{
	return (char *)conf + key->offset;
}

static const void *
field_const(const struct conf_key *key, const struct conf *conf)
{
	return (const char *)conf + key->offset;
}

/*
 * Returns the code point at *text and moves *text past it. If the bytes at
 * *text are not valid UTF-8, returns -1.
 */
static int
utf8_next(const char **text)
{
	/* lowest code point that needs "more" continuation bytes */
	static const int least[] = {0, 0x80, 0x800, 0x10000};
	const unsigned char *s = (const unsigned char *)*text;
	int more, point;

	if (s[0] < 0x80)
		more = 0, point = s[0];
	else if (s[0] >= 0xc2 && s[0] < 0xe0)
		more = 1, point = s[0] & 0x1f;
	else if (s[0] >= 0xe0 && s[0] < 0xf0)
		more = 2, point = s[0] & 0x0f;
	else if (s[0] >= 0xf0 && s[0] < 0xf5)
		more = 3, point = s[0] & 0x07;
	else
		return -1;
	for (int i = 1; i <= more; i++) {
		if ((s[i] & 0xc0) != 0x80)
			return -1;
		point = point << 6 | (s[i] & 0x3f);
	}
	if (point < least[more] || point > UNICODE_MAX ||
	    (point >= SURROGATE_FIRST && point <= SURROGATE_LAST))
		return -1;
	*text += more + 1;
	return point;
}

/* Returns true for Unicode's control characters: C0, DEL and C1. */
static bool
is_control(int point)
{
	return point < 0x20 || (point >= 0x7f && point < 0xa0);
}

bool
conf_text_check(const char *text, char cause[CONF_CAUSE_MAX])
{
	while (*text != '\0') {
		int point = utf8_next(&text);

		if (point == -1)
			return conf_cause(cause, "not valid UTF-8");
		if (is_control(point))
			return conf_cause(cause,
			    "control character, such as a tab or a newline; "
			    "remove it");
	}
	return true;
}

bool
conf_text_check_mesh(const char *text, char cause[CONF_CAUSE_MAX])
{
	for (; *text != '\0'; text++)
		if (*text < ' ' || *text > '~')
			return conf_cause(cause,
			    "only printable ASCII characters are allowed");
	return true;
}

bool
conf_text_check_bridge(const char *text, char cause[CONF_CAUSE_MAX])
{
	if (strcmp(text, ".") == 0 || strcmp(text, "..") == 0)
		return conf_cause(
		    cause, "\"%s\" is not an interface name", text);
	for (const char *s = text; *s != '\0'; s++)
		if (!isalnum((unsigned char)*s) && strchr("._-", *s) == NULL)
			return conf_cause(cause,
			    "\"%.64s\" is not an interface name; use letters, "
			    "digits, \".\", \"_\" and \"-\"",
			    text);
	return true;
}

static bool
length_check(
    const struct conf_key *key, const char *text, char cause[CONF_CAUSE_MAX])
{
	size_t len = strlen(text);

	if (len < key->min && len == 0)
		return conf_cause(cause, "must not be empty");
	if (len < key->min)
		return conf_cause(cause, "\"%s\" is too short", text);
	if (len > key->max)
		return conf_cause(
		    cause, "too long: %zu bytes, at most %u", len, key->max);
	return true;
}

/*
 * Parses a number from min to max. If that fails, writes the reason to "cause",
 * after the text "what", which may be empty.
 */
static bool
parse_in_range(const char *text, uint32_t min, uint32_t max, uint32_t *number,
    const char *what, char cause[CONF_CAUSE_MAX])
{
	uint64_t n = 0;
	size_t len = strlen(text);

	if (len == 0 || strspn(text, "0123456789") != len)
		return conf_cause(
		    cause, "%s\"%.64s\" is not a whole number", what, text);
	if (len > 1 && text[0] == '0')
		return conf_cause(
		    cause, "%s\"%.64s\" has a leading zero", what, text);
	for (const char *s = text; *s != '\0' && n <= max; s++)
		n = n * 10 + (uint64_t)(*s - '0');
	if (n < min || n > max)
		return conf_cause(cause, "%s%.64s is out of range (%u to %u)",
		    what, text, min, max);
	*number = (uint32_t)n;
	return true;
}

/*
 * Returns true if YAML needs no quotes around this text. Words such as "no"
 * need quotes, in upper case too, because some YAML readers would take them for
 * a boolean or null.
 */
static bool
text_is_plain(const char *text)
{
	static const char *const reserved[] = {
	    "y", "n", "yes", "no", "true", "false", "on", "off", "null", NULL};
	size_t len = strlen(text);

	for (size_t i = 0; reserved[i] != NULL; i++)
		if (strcasecmp(text, reserved[i]) == 0)
			return false;
	if (len == 0 || (!isalpha((unsigned char)text[0]) && text[0] != '/'))
		return false;
	return text[len - 1] != ':' &&
	    strspn(text,
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
		"0123456789/._:-") == len;
}

static void
text_print(const char *text, FILE *out)
{
	if (text_is_plain(text)) {
		fputs(text, out);
		return;
	}
	putc('"', out);
	while (*text != '\0') {
		int point = utf8_next(&text);

		if (point == '"' || point == '\\')
			fprintf(out, "\\%c", point);
		else if (point < 0x7f)
			putc(point, out);
		else
			fprintf(out, point <= 0xffff ? "\\u%04x" : "\\U%08x",
			    (unsigned int)point);
	}
	putc('"', out);
}

static bool
text_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	if (!conf_text_check(text, cause) || !length_check(key, text, cause) ||
	    (key->check != NULL && !key->check(text, cause)))
		return false;
	strlcpy(field(key, conf), text, key->size);
	return true;
}

static void
text_print_item(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	text_print(field_const(key, conf), out);
}

const struct conf_type conf_type_text = {
    .parse = text_parse, .print = text_print_item};

static bool
path_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	char **path = field(key, conf), *copy = NULL;

	if (!conf_text_check(text, cause) || !length_check(key, text, cause))
		return false;
	if (text[0] != '\0') {
		if (text[0] != '/')
			return conf_cause(
			    cause, "\"%.64s\" is not an absolute path", text);
		if ((copy = strdup(text)) == NULL)
			return conf_cause(cause, "out of memory");
	}
	free(*path);
	*path = copy;
	return true;
}

static void
path_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	char *const *path = field_const(key, conf);

	text_print(*path == NULL ? "" : *path, out);
}

const struct conf_type conf_type_path = {
    .parse = path_parse, .print = path_print};

static bool
name_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	uint64_t name = PEERNAME_UNKNOWN;

	if (text[0] != '\0' &&
	    (!peername_parse(text, &name) || name == PEERNAME_UNKNOWN))
		return conf_cause(cause,
		    "\"%.64s\" is not a peer name (example: "
		    "5a:10:02:33:4f:01); to give this host a readable name, "
		    "use the setting nickname",
		    text);
	if (name != PEERNAME_UNKNOWN && !peername_is_mac(name))
		return conf_cause(cause,
		    "\"%.64s\" is a multicast address, which no bridge can "
		    "have; make the first byte even",
		    text);
	*(uint64_t *)field(key, conf) = name;
	return true;
}

static void
name_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	const uint64_t *name = field_const(key, conf);
	char buf[PEERNAME_STRLEN];

	fprintf(out, "\"%s\"",
	    *name == PEERNAME_UNKNOWN ? "" : peername_format(*name, buf));
}

const struct conf_type conf_type_name = {
    .parse = name_parse, .print = name_print};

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
	struct endpoint *endpoint = field(key, conf), parsed = {0};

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
	const struct endpoint *endpoint = field_const(key, conf);
	char buf[ENDPOINT_STRLEN];

	fprintf(out, "\"%s\"",
	    endpoint->port == 0 ? "" : endpoint_format(*endpoint, buf));
}

const struct conf_type conf_type_endpoint = {
    .parse = endpoint_value_parse, .print = endpoint_print};

static bool
number_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	uint32_t number;

	if (!parse_in_range(text, key->min, key->max, &number, "", cause))
		return false;
	if (key->size == sizeof(uint16_t))
		*(uint16_t *)field(key, conf) = (uint16_t)number;
	else
		*(uint32_t *)field(key, conf) = number;
	return true;
}

static void
number_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	const void *number = field_const(key, conf);

	fprintf(out, "%" PRIu32,
	    key->size == sizeof(uint16_t) ? *(const uint16_t *)number
					  : *(const uint32_t *)number);
}

const struct conf_type conf_type_number = {
    .parse = number_parse, .print = number_print};

static bool
ports_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	struct ctl_ports ports = {0};
	char copy[512], *rest = copy, *item;
	uint32_t port;

	if (strlcpy(copy, text, sizeof(copy)) >= sizeof(copy))
		return conf_cause(cause, "the list is too long");
	while ((item = conf_item_next(&rest, ",")) != NULL) {
		if (item[0] == '\0')
			continue;
		if (!parse_in_range(item, 1, UINT16_MAX, &port, "", cause))
			return false;
		if (ports.n == CTL_EXEMPT_PORTS_MAX)
			return conf_cause(
			    cause, "more than %d ports", CTL_EXEMPT_PORTS_MAX);
		ports.list[ports.n++] = (uint16_t)port;
	}
	*(struct ctl_ports *)field(key, conf) = ports;
	return true;
}

static void
ports_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	const struct ctl_ports *ports = field_const(key, conf);

	fputc('"', out);
	for (size_t i = 0; i < ports->n; i++)
		fprintf(out, "%s%u", i == 0 ? "" : ",", ports->list[i]);
	fputc('"', out);
}

const struct conf_type conf_type_ports = {
    .commas = true, .parse = ports_parse, .print = ports_print};

static bool
auto_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	if (strcasecmp(text, "auto") != 0)
		return number_parse(key, conf, text, cause);
	*(uint32_t *)field(key, conf) = 0;
	return true;
}

static void
auto_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	if (*(const uint32_t *)field_const(key, conf) == 0)
		fputs("auto", out);
	else
		number_print(key, conf, item, out);
}

const struct conf_type conf_type_auto = {
    .parse = auto_parse, .print = auto_print};

static bool
budget_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	if (strcasecmp(text, "shared") != 0)
		return number_parse(key, conf, text, cause);
	*(uint32_t *)field(key, conf) = CONF_BUDGET_SHARED;
	return true;
}

static void
budget_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	if (*(const uint32_t *)field_const(key, conf) == CONF_BUDGET_SHARED)
		fputs("shared", out);
	else
		number_print(key, conf, item, out);
}

const struct conf_type conf_type_budget = {
    .parse = budget_parse, .print = budget_print};

/*
 * Returns "yes" or "no" for their other spellings, which tools that write YAML
 * prefer, and any other text unchanged.
 */
static const char *
yesno_spelling(const char *text)
{
	if (strcasecmp(text, "true") == 0 || strcasecmp(text, "on") == 0)
		return "yes";
	if (strcasecmp(text, "false") == 0 || strcasecmp(text, "off") == 0)
		return "no";
	return text;
}

static bool
yesno_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	bool yes = strcasecmp(yesno_spelling(text), "yes") == 0;

	if (!yes && strcasecmp(yesno_spelling(text), "no") != 0)
		return conf_cause(
		    cause, "\"%.64s\" is neither yes nor no", text);
	*(bool *)field(key, conf) = yes;
	return true;
}

static void
yesno_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	const bool *yes = field_const(key, conf);

	fputs(*yes ? "yes" : "no", out);
}

const struct conf_type conf_type_yesno = {
    .parse = yesno_parse, .print = yesno_print};

/* Writes an error that lists the valid words. Returns false. */
static bool
word_refuse(
    const struct conf_key *key, const char *text, char cause[CONF_CAUSE_MAX])
{
	char list[128] = "";

	for (const struct conf_word *w = key->words; w->word != NULL; w++) {
		if (w > key->words && w->value == w[-1].value)
			continue; /* another spelling of the same value */
		if (list[0] != '\0')
			strlcat(list, ", ", sizeof(list));
		strlcat(list, w->word, sizeof(list));
	}
	return conf_cause(
	    cause, "\"%.64s\" is unknown; use one of: %s", text, list);
}

static bool
word_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	const struct conf_word *w = key->words;

	while (
	    w->word != NULL && strcasecmp(w->word, yesno_spelling(text)) != 0)
		w++;
	if (w->word == NULL)
		return word_refuse(key, text, cause);
	memcpy(field(key, conf), &w->value, sizeof(w->value));
	return true;
}

static void
word_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	const struct conf_word *w = key->words;
	int value;

	memcpy(&value, field_const(key, conf), sizeof(value));
	while (w->word != NULL && w->value != value)
		w++;
	fputs(w->word == NULL ? "\"\"" : w->word, out);
}

_Static_assert(sizeof(enum conf_protocol) == sizeof(int) &&
	sizeof(enum conf_encryption) == sizeof(int) &&
	sizeof(enum conf_cipher) == sizeof(int) &&
	sizeof(enum conf_sandbox) == sizeof(int) &&
	sizeof(enum log_level) == sizeof(int),
    "words are stored as int");

const struct conf_type conf_type_word = {
    .parse = word_parse, .print = word_print};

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
host_is_numeric(const char *host)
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

	if (host_is_numeric(host)) {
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
	    parse_in_range(colon + 1, 1, UINT16_MAX, &port, what, cause);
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
	text_print(conf->peers[item], out);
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
	struct ipnet net, *list = field(key, conf);
	size_t *n = (void *)((char *)conf + key->count);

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
	memset((char *)conf + key->count, 0, sizeof(size_t));
}

static size_t
subnets_count(const struct conf_key *key, const struct conf *conf)
{
	return *(const size_t *)(const void *)((const char *)conf + key->count);
}

static void
subnets_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	const struct ipnet *list = field_const(key, conf);
	char buf[IPNET_STRLEN];

	fprintf(out, list[item].family == AF_INET ? "%s" : "\"%s\"",
	    ipnet_format(&list[item], buf));
}

const struct conf_type conf_type_subnets = {.list = true,
    .parse = subnets_parse,
    .clear = subnets_clear,
    .count = subnets_count,
    .print = subnets_print};
