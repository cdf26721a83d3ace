#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/names.h"

#define LABEL_MAX 63
#define WHOLE_MAX 254 /* longest name, with its last dot (RFC 1035 3.1) */
#define CHARACTERS \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"

bool
names_in_zone(const char *whole, const char *zone)
{
	size_t len = strlen(whole), end = strlen(zone);

	return len >= end && strcasecmp(whole + len - end, zone) == 0 &&
	    (len == end || whole[len - end - 1] == '.');
}

bool
names_complete(const char *name, char whole[NAMES_SIZE])
{
	size_t len = strnlen(name, NAMES_SIZE), label;

	if (len > 0 && name[len - 1] == '.')
		len--;
	if (snprintf(whole, NAMES_SIZE, "%.*s.%s", (int)len, name,
		memchr(name, '.', len) == NULL ? NAMES_DOMAIN : "") > WHOLE_MAX)
		return false;
	for (const char *at = whole; *at != '\0'; at += label + 1) {
		label = strspn(at, CHARACTERS);
		if (label == 0 || label > LABEL_MAX || at[label] != '.')
			return false;
	}
	return names_in_zone(whole, NAMES_DOMAIN);
}

bool
names_complete_container(const char *label, char whole[NAMES_SIZE])
{
	char name[2 * NAMES_SIZE];

	snprintf(name, sizeof(name), "%s." NAMES_DOMAIN, label);
	return names_complete(label, whole) || names_complete(name, whole);
}
