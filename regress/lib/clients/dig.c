#include <stdio.h>
#include <string.h>

#include "regress/lib/clients/dig.h"

const char *
dig(struct net *net, int ns, const char *arguments)
{
	static char out[1 << 14];
	char path[128];
	FILE *file;

	snprintf(path, sizeof(path), "%s/dig", net->directory);
	net_try(ns, "dig -r +tries=1 %s >%s 2>&1", arguments, path);
	ATF_REQUIRE((file = fopen(path, "re")) != NULL);
	out[fread(out, 1, sizeof(out) - 1, file)] = '\0';
	fclose(file);
	printf("dig %s\n%s", arguments, out);
	return out;
}

bool
dig_finds(struct host *host, const char *question, const char *answer)
{
	char arguments[256];

	snprintf(
	    arguments, sizeof(arguments), "@127.0.0.1 +short %s", question);
	return strcmp(dig(host->net, host->ns, arguments), answer) == 0;
}
