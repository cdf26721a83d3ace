/* The setting rotation-leaders: a list of public keys in base64. */
#include <sodium.h>
#include <string.h>

#include "weaved/parent/conf/key.h"

#define BASE64 sodium_base64_VARIANT_ORIGINAL_NO_PADDING

static bool leaders_parse(
    const struct conf_key *, struct conf *, const char *, char[CONF_CAUSE_MAX]);
static void leaders_clear(const struct conf_key *, struct conf *);
static size_t leaders_count(const struct conf_key *, const struct conf *);
static void leaders_print(
    const struct conf_key *, const struct conf *, size_t, FILE *);

const struct conf_type conf_type_leaders = {.list = true,
    .parse = leaders_parse,
    .clear = leaders_clear,
    .count = leaders_count,
    .print = leaders_print};

static bool
leaders_parse(const struct conf_key *key, struct conf *conf, const char *text,
    char cause[CONF_CAUSE_MAX])
{
	uint8_t bytes[CTL_HOST_KEY_LEN];
	size_t len;

	if (sodium_base642bin(bytes, sizeof(bytes), text, strlen(text), NULL,
		&len, NULL, BASE64) != 0 ||
	    len != sizeof(bytes) || sodium_is_zero(bytes, len))
		return conf_cause(cause,
		    "expected the key of a host, 43 characters as weavectl "
		    "peer keys prints them");
	if (conf->set.nleaders == CONF_LEADERS_MAX)
		return conf_cause(cause, "more than %u keys", CONF_LEADERS_MAX);
	memcpy(conf->set.leaders[conf->set.nleaders++], bytes, len);
	return true;
}

static void
leaders_clear(const struct conf_key *key, struct conf *conf)
{
	conf->set.nleaders = 0;
}

static size_t
leaders_count(const struct conf_key *key, const struct conf *conf)
{
	return conf->set.nleaders;
}

static void
leaders_print(
    const struct conf_key *key, const struct conf *conf, size_t item, FILE *out)
{
	char text[CTL_HOST_KEY_STRLEN];

	fprintf(out, "\"%s\"",
	    sodium_bin2base64(text, sizeof(text), conf->set.leaders[item],
		CTL_HOST_KEY_LEN, BASE64));
}
