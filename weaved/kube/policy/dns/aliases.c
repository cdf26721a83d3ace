#include "weaved/kube/policy/dns/aliases.h"

static struct known_alias aliases[DOMAIN_ALIASES];

bool
aliases_put(const struct domain_alias *alias, uint64_t at)
{
	if (alias->slot >= DOMAIN_ALIASES)
		return false;
	aliases[alias->slot] = (struct known_alias){*alias, at};
	return true;
}

const struct known_alias *
aliases_next(const struct known_alias *previous, uint64_t now)
{
	for (size_t i = previous == NULL ? 0 : previous->alias.slot + 1;
	    i < DOMAIN_ALIASES; i++)
		if (aliases[i].alias.until > now)
			return &aliases[i];
	return NULL;
}
