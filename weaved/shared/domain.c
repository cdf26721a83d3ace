#include <ctype.h>
#include <sodium.h>
#include <string.h>

#include "weaved/shared/domain.h"

static bool normalise(const char *, char[DOMAIN_SIZE]);
static struct domain_id hash(const char *);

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
	return rest[strspn(rest, "abcdefghijklmnopqrstuvwxyz0123456789-_.")] ==
	    '\0';
}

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
