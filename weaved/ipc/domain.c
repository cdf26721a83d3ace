#include <ctype.h>
#include <sodium.h>
#include <string.h>

#include "weaved/ipc/domain.h"

/*
 * Copies a name in lower case and without a final dot. Returns false if it is
 * too long or has an empty label.
 */
static bool
normalise(const char *text, char name[DOMAIN_SIZE])
{
	size_t len = strlcpy(name, text, DOMAIN_SIZE);

	if (len == 0 || len >= DOMAIN_SIZE - 1 || name[0] == '.' ||
	    strstr(name, "..") != NULL)
		return false;
	if (name[len - 1] == '.')
		name[--len] = '\0';
	for (size_t i = 0; i < len; i++)
		name[i] = (char)tolower((unsigned char)name[i]);
	return true;
}

static struct domain_id
hash(const char *pattern)
{
	uint8_t sum[crypto_generichash_BYTES_MIN];
	struct domain_id id;

	crypto_generichash(sum, sizeof(sum), (const uint8_t *)pattern,
	    strlen(pattern), NULL, 0);
	memcpy(&id, sum, sizeof(id));
	return id;
}

bool
domain_parse(const char *text, struct domain_id *id)
{
	char name[DOMAIN_SIZE];
	const char *rest;

	if (text == NULL || !normalise(text, name))
		return false;
	*id = hash(name);
	rest = strncmp(name, "*.", 2) == 0 ? name + 2 : name;
	return rest[strspn(rest, DOMAIN_CHARACTERS)] == '\0';
}

bool
domain_parse_pattern(const char *text, struct domain_pattern *pattern)
{
	struct domain_id ids[DOMAIN_IDS_MAX];
	size_t n;

	*pattern = (struct domain_pattern){0};
	if (!domain_parse(text, &pattern->id))
		return false;
	/* ids[0] is the pattern itself, and the widest wildcard comes last. */
	n = domain_patterns(text, ids);
	for (size_t i = 0; i < DOMAIN_WIDER_MAX && n > 1; i++)
		pattern->wider[i] = ids[--n];
	return true;
}

bool
domain_is_listed(
    const struct domain_id *id, const struct domain_id *list, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (memcmp(&list[i], id, sizeof(*id)) == 0)
			return true;
	return false;
}

bool
domain_name_valid(const char name[DOMAIN_SIZE])
{
	return name[DOMAIN_SIZE - 1] == '\0' &&
	    name[strspn(name, DOMAIN_CHARACTERS "?")] == '\0';
}

bool
domain_learned_valid(const struct learned *learned)
{
	return learned->nids <= LEARNED_MAX && learned->naddrs <= LEARNED_MAX &&
	    learned->unused.n <= UNUSED_MAX && domain_name_valid(learned->name);
}

/*
 * "b.a.org" is matched by itself, "*.a.org" and "*.org". Each wildcard is built
 * in place, by writing "*" before a dot.
 */
size_t
domain_patterns(const char *text, struct domain_id ids[DOMAIN_IDS_MAX])
{
	char name[DOMAIN_SIZE], *dot = name;
	size_t n = 0;

	if (!normalise(text, name))
		return 0;
	ids[n++] = hash(name);
	while ((dot = strchr(dot + 1, '.')) != NULL) {
		dot[-1] = '*';
		ids[n++] = hash(dot - 1);
	}
	return n;
}
