/*
 * The file has a line of JSON for each answer:
 *
 *	[CLIENT, ADDRESS, NAME, AT, LIFETIME, MATCHED, PATTERNS]
 *
 * AT is in ms since 1970, LIFETIME in ms, and PATTERNS are hashes in hex.
 * Further fields are ignored. A later line may replace an earlier one.
 */
#include <sys/param.h>

#include <jansson.h>
#include <sodium.h>
#include <string.h>

#include "weaved/kube/policy/answers.h"
#include "weaved/kube/policy/answers_file.h"

#define LIFETIME_MAX ((json_int_t)1 << 50) /* ms */

static void parse_line(json_t *, struct answers_time);

void
answers_print(uint64_t since, struct answers_time moment, FILE *out)
{
	char client[IPADDR_STRLEN], addr[IPADDR_STRLEN];
	char hex[2 * ANSWER_PATTERNS_MAX * sizeof(struct domain_id) + 1];

	for (const struct dns_answer *it = NULL;
	    (it = answers_next(it)) != NULL;) {
		if (it->at < since)
			continue;
		sodium_bin2hex(hex, sizeof(hex), (const uint8_t *)it->patterns,
		    it->npatterns * sizeof(*it->patterns));
		fprintf(out, "[\"%s\",\"%s\",\"%s\",%lld,%llu,%s,\"%s\"]\n",
		    ipaddr_format(it->client, client),
		    ipaddr_format(it->addr, addr), it->name,
		    (long long)moment.wall - (long long)(moment.now - it->at),
		    (unsigned long long)(it->until - it->at),
		    it->matched ? "true" : "false", hex);
	}
}

/*
 * An answer from before the boot counts as of the time 1, and one from the
 * future as of now.
 */
static void
parse_line(json_t *line, struct answers_time moment)
{
	const char *client, *addr, *name, *hex;
	struct dns_answer answer = {0};
	json_int_t at, lifetime;
	size_t len;
	int matched;

	if (json_unpack(line, "[sssIIbs]", &client, &addr, &name, &at,
		&lifetime, &matched, &hex) != 0 ||
	    at < 0 || lifetime < 0 || lifetime > LIFETIME_MAX)
		return;
	if (!ipaddr_parse(client, &answer.client) ||
	    !ipaddr_parse(addr, &answer.addr))
		return;
	if (strlcpy(answer.name, name, DOMAIN_SIZE) >= DOMAIN_SIZE ||
	    !domain_name_valid(answer.name))
		return;
	if (sodium_hex2bin((uint8_t *)answer.patterns, sizeof(answer.patterns),
		hex, strlen(hex), NULL, &len, NULL) != 0)
		return;
	at = (json_int_t)moment.now - MAX(moment.wall - at, 0);
	answer.at = (uint64_t)MAX(at, 1);
	answer.until = (uint64_t)MAX(at + lifetime, 1);
	answer.matched = matched;
	answer.npatterns = (uint8_t)(len / sizeof(*answer.patterns));
	answers_put(&answer);
}

void
answers_parse(const char *text, size_t len, struct answers_time moment)
{
	const char *end;

	while (len > 0 && (end = memchr(text, '\n', len)) != NULL) {
		json_t *line = json_loadb(text, (size_t)(end - text), 0, NULL);

		parse_line(line, moment);
		json_decref(line);
		len -= (size_t)(end + 1 - text);
		text = end + 1;
	}
}
