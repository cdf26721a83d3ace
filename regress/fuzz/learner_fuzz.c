/*
 * The input is a DNS answer, and IP packets that each follow a byte with their
 * length. The length 255 stands for the whole rest of the input.
 */
#include <stdlib.h>
#include <string.h>

#include "weaved/learner/patterns.h"
#include "weaved/learner/replies.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void
take(const struct learned *learned)
{
	if (!domain_learned_valid(learned) || learned->naddrs == 0 ||
	    learned->ttl > DOMAIN_TTL_MAX)
		abort();
}

static void
take_alias(const struct domain_alias *alias)
{
	if (alias->slot >= DOMAIN_ALIASES)
		abort();
}

static void
over_budget(struct ipaddr client)
{
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static struct reader reader = {take, take_alias, over_budget};
	static struct domain_list list = {1, 1, 2};

	domain_parse("*.org", &list.ids[0]);
	domain_parse("*.test", &list.ids[1]);
	patterns_take(&list);
	reader.now += 10000;
	if (answer_read(data, len, &reader) > len)
		abort();
	for (size_t at = 0, n; at + 1 < len; at += 1 + n) {
		uint8_t *packet;

		n = data[at] == UINT8_MAX ? len - at - 1 : data[at];
		if (n == 0 || at + n >= len)
			break;
		if ((packet = malloc(n)) == NULL)
			abort();
		replies_read(memcpy(packet, data + at + 1, n), n, &reader);
		free(packet);
	}
	return 0;
}
