/*
 * The file has a line of JSON for each answer, and for each alias:
 *
 *	[CLIENT, ADDRESS, NAME, AT, LIFETIME, MATCHED, PATTERNS]
 *	[CLIENT, SLOT, AT, LIFETIME, TARGET, PATTERN]
 *
 * AT is in ms since 1970, and LIFETIME in ms. TARGET and the patterns are
 * hashes in hex. Further fields are ignored. A later line may replace an
 * earlier one.
 */
#include <sys/param.h>

#include <jansson.h>
#include <sodium.h>
#include <string.h>

#include "weaved/kube/policy/dns/aliases.h"
#include "weaved/kube/policy/dns/answers.h"
#include "weaved/kube/policy/dns/answers_file.h"

#define LIFETIME_MAX ((json_int_t)1 << 50) /* ms */

static void
print_times(uint64_t at, uint64_t until, struct moment moment, FILE *out)
{
	fprintf(out, ",%lld,%llu",
	    (long long)moment.wall - (long long)(moment.now - at),
	    (unsigned long long)(until - at));
}

static void
print_ids(const struct domain_id *ids, size_t n, FILE *out)
{
	char hex[2 * sizeof(*ids) * ANSWER_PATTERNS_MAX + 1];

	sodium_bin2hex(
	    hex, sizeof(hex), (const uint8_t *)ids, n * sizeof(*ids));
	fprintf(out, ",\"%s\"", hex);
}

static void
print_answer(const struct dns_answer *answer, struct moment moment, FILE *out)
{
	char client[IPADDR_STRLEN], addr[IPADDR_STRLEN];

	fprintf(out, "[\"%s\",\"%s\",\"%s\"",
	    ipaddr_format(answer->client, client),
	    ipaddr_format(answer->addr, addr), answer->name);
	print_times(answer->at, answer->until, moment, out);
	fputs(answer->matched ? ",true" : ",false", out);
	print_ids(answer->patterns, answer->npatterns, out);
	fputs("]\n", out);
}

static void
print_alias(const struct known_alias *known, struct moment moment, FILE *out)
{
	const struct domain_alias *alias = &known->alias;
	char client[IPADDR_STRLEN];

	fprintf(out, "[\"%s\",%u", ipaddr_format(alias->client, client),
	    alias->slot);
	print_times(known->at, alias->until, moment, out);
	print_ids(&alias->target, 1, out);
	print_ids(&alias->pattern, 1, out);
	fputs("]\n", out);
}

void
answers_print(uint64_t since, struct moment moment, FILE *out)
{
	for (const struct dns_answer *it = NULL;
	    (it = answers_next(it)) != NULL;)
		if (it->at >= since)
			print_answer(it, moment, out);
	for (const struct known_alias *it = NULL;
	    (it = aliases_next(it, moment.now)) != NULL;)
		if (it->at >= since)
			print_alias(it, moment, out);
}

/*
 * Converts AT and LIFETIME to times of proc_now(), and returns false if they
 * are invalid. A time before the boot becomes 1. The age of a line from the
 * future is unknown, so it counts as expired.
 */
static bool
parse_times(json_int_t saved_at, json_int_t lifetime, struct moment moment,
    uint64_t *at, uint64_t *until)
{
	json_int_t start = (json_int_t)moment.now;

	if (saved_at < 0 || lifetime < 0 || lifetime > LIFETIME_MAX)
		return false;
	if (saved_at > moment.wall)
		lifetime = 0;
	else
		start -= moment.wall - saved_at;
	*at = (uint64_t)MAX(start, 1);
	*until = (uint64_t)MAX(start + lifetime, 1);
	return true;
}

/* Returns the number of hashes, or -1 if the text is invalid or too long. */
static int
parse_ids(const char *hex, struct domain_id *ids, size_t max)
{
	size_t len;

	if (sodium_hex2bin((uint8_t *)ids, max * sizeof(*ids), hex, strlen(hex),
		NULL, &len, NULL) != 0)
		return -1;
	return (int)(len / sizeof(*ids));
}

static void
parse_answer(json_t *line, struct moment moment)
{
	const char *client, *addr, *name, *patterns;
	struct dns_answer answer = {0};
	json_int_t at, lifetime;
	int matched, n;

	if (json_unpack(line, "[sssIIbs]", &client, &addr, &name, &at,
		&lifetime, &matched, &patterns) != 0 ||
	    !parse_times(at, lifetime, moment, &answer.at, &answer.until))
		return;
	if (!ipaddr_parse(client, &answer.client) ||
	    !ipaddr_parse(addr, &answer.addr))
		return;
	if (strlcpy(answer.name, name, DOMAIN_SIZE) >= DOMAIN_SIZE ||
	    !domain_name_valid(answer.name))
		return;
	if ((n = parse_ids(patterns, answer.patterns, ANSWER_PATTERNS_MAX)) ==
	    -1)
		return;
	answer.matched = matched;
	answer.npatterns = (uint8_t)n;
	answers_put(&answer);
}

static void
parse_alias(json_t *line, struct moment moment)
{
	const char *client, *target, *pattern;
	struct known_alias known = {0};
	json_int_t at, lifetime;
	int slot;

	if (json_unpack(line, "[siIIss]", &client, &slot, &at, &lifetime,
		&target, &pattern) != 0 ||
	    !parse_times(at, lifetime, moment, &known.at, &known.alias.until))
		return;
	if (!ipaddr_parse(client, &known.alias.client) ||
	    parse_ids(target, &known.alias.target, 1) != 1 ||
	    parse_ids(pattern, &known.alias.pattern, 1) != 1)
		return;
	known.alias.slot = (uint32_t)slot;
	aliases_put(&known.alias, known.at);
}

/* Each line fits at most one of the two forms. */
void
answers_parse(const char *text, size_t len, struct moment moment)
{
	const char *end;

	while (len > 0 && (end = memchr(text, '\n', len)) != NULL) {
		json_t *line = json_loadb(text, (size_t)(end - text), 0, NULL);

		parse_answer(line, moment);
		parse_alias(line, moment);
		json_decref(line);
		len -= (size_t)(end + 1 - text);
		text = end + 1;
	}
}
