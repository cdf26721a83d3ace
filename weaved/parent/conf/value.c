/* Reads and prints common values: numbers, words, texts and paths. */
#include <ctype.h>
#include <iconv.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/ctl.h"
#include "weaved/parent/conf/key.h"

#define UNICODE_MAX 0x10ffff

bool
conf_cause(char cause[CONF_CAUSE_MAX], const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(cause, CONF_CAUSE_MAX, fmt, ap);
	va_end(ap);
	return false;
}

void *
conf_field(const struct conf_key *key, struct conf *conf)
{
	return (char *)conf + key->offset;
}

const void *
conf_field_const(const struct conf_key *key, const struct conf *conf)
{
	return (const char *)conf + key->offset;
}

/* Returns false if the text is not UTF-8, or longer than any value. */
static bool
decode(const char *text, wchar_t points[PATH_MAX])
{
	size_t left = strlen(text) + 1, room = PATH_MAX * sizeof(wchar_t);
	iconv_t decoder = iconv_open("WCHAR_T", "UTF-8");
	char *in = (char *)(uintptr_t)text, *out = (char *)points;
	const bool decoded = iconv(decoder, &in, &left, &out, &room) == 0;

	iconv_close(decoder);
	return decoded;
}

/* Returns false for Unicode's control characters: C0, DEL and C1. */
static bool
is_printable(wchar_t point)
{
	return (point >= ' ' && point <= '~') ||
	    (point >= 0xa0 && point <= UNICODE_MAX);
}

bool
conf_text_check(const char *text, char cause[CONF_CAUSE_MAX])
{
	wchar_t points[PATH_MAX];

	if (!decode(text, points))
		return conf_cause(cause, "not valid UTF-8");
	for (const wchar_t *at = points; *at != 0; at++)
		if (!is_printable(*at))
			return conf_cause(cause,
			    "control character, such as a tab or a newline; "
			    "remove it");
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

bool
conf_number_parse(const char *text, uint32_t min, uint32_t max,
    uint32_t *number, const char *what, char cause[CONF_CAUSE_MAX])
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

void
conf_text_print(const char *text, FILE *out)
{
	wchar_t points[PATH_MAX];

	if (text_is_plain(text) || !decode(text, points)) {
		fputs(text, out);
		return;
	}
	putc('"', out);
	for (const wchar_t *at = points; *at != 0; at++)
		if (*at == '"' || *at == '\\')
			fprintf(out, "\\%c", (char)*at);
		else if (*at < 0x7f)
			putc((char)*at, out);
		else
			fprintf(out, *at <= 0xffff ? "\\u%04x" : "\\U%08x",
			    (unsigned int)*at);
	putc('"', out);
}

static bool
text_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	if (!length_check(key, text, cause) || !conf_text_check(text, cause) ||
	    (key->check != NULL && !key->check(text, cause)))
		return false;
	strlcpy(conf_field(key, conf), text, key->size);
	return true;
}

static void
text_value_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	conf_text_print(conf_field_const(key, conf), out);
}

const struct conf_type conf_type_text = {
    .parse = text_parse, .print = text_value_print};

static bool
path_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	char **path = conf_field(key, conf), *copy = NULL;

	if (!length_check(key, text, cause) || !conf_text_check(text, cause))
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
	char *const *path = conf_field_const(key, conf);

	conf_text_print(*path == NULL ? "" : *path, out);
}

const struct conf_type conf_type_path = {
    .parse = path_parse, .print = path_print};

static bool
name_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	uint64_t peer_id = PEER_ID_UNKNOWN;

	if (text[0] != '\0' &&
	    (!peer_id_parse(text, &peer_id) || peer_id == PEER_ID_UNKNOWN))
		return conf_cause(cause,
		    "\"%.64s\" is not a peer name (example: "
		    "5a:10:02:33:4f:01); to give this host a readable name, "
		    "use the setting nickname",
		    text);
	if (peer_id != PEER_ID_UNKNOWN && !peer_id_is_unicast(peer_id))
		return conf_cause(cause,
		    "\"%.64s\" is a multicast address, which no bridge can "
		    "have; make the first byte even",
		    text);
	*(uint64_t *)conf_field(key, conf) = peer_id;
	return true;
}

static void
name_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	const uint64_t *peer_id = conf_field_const(key, conf);
	char buf[PEER_ID_STRLEN];

	fprintf(out, "\"%s\"",
	    *peer_id == PEER_ID_UNKNOWN ? "" : peer_id_format(*peer_id, buf));
}

const struct conf_type conf_type_name = {
    .parse = name_parse, .print = name_print};

static bool
number_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	uint32_t number = 0;

	if (!conf_number_parse(text, key->min, key->max, &number, "", cause))
		return false;
	if (key->size == sizeof(uint16_t))
		*(uint16_t *)conf_field(key, conf) = (uint16_t)number;
	else
		*(uint32_t *)conf_field(key, conf) = number;
	return true;
}

static void
number_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	const void *number = conf_field_const(key, conf);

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
		if (!conf_number_parse(item, 1, UINT16_MAX, &port, "", cause))
			return false;
		if (ports.n == CTL_EXEMPT_PORTS_MAX)
			return conf_cause(
			    cause, "more than %d ports", CTL_EXEMPT_PORTS_MAX);
		ports.list[ports.n++] = (uint16_t)port;
	}
	*(struct ctl_ports *)conf_field(key, conf) = ports;
	return true;
}

static void
ports_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	const struct ctl_ports *ports = conf_field_const(key, conf);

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
	*(uint32_t *)conf_field(key, conf) = 0;
	return true;
}

static void
auto_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	if (*(const uint32_t *)conf_field_const(key, conf) == 0)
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
	*(uint32_t *)conf_field(key, conf) = CONF_BUDGET_SHARED;
	return true;
}

static void
budget_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	if (*(const uint32_t *)conf_field_const(key, conf) ==
	    CONF_BUDGET_SHARED)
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
	*(bool *)conf_field(key, conf) = yes;
	return true;
}

static void
yesno_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	const bool *yes = conf_field_const(key, conf);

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
	memcpy(conf_field(key, conf), &w->value, sizeof(w->value));
	return true;
}

static void
word_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	const struct conf_word *w = key->words;
	int value;

	memcpy(&value, conf_field_const(key, conf), sizeof(value));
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
