#include <sys/socket.h>

#include <stdio.h>
#include <string.h>

#include "weaved/netcfg/firewall/recent.h"
#include "weaved/netcfg/nft/tables.h"

#define RECENT_S 30 /* how long an address is remembered */
#define RECENT_MAX 16 /* addresses in each family */
#define SET_NAME_SIZE 32

static const char *
set_name(const char *chain, bool ipv6, char buf[SET_NAME_SIZE])
{
	snprintf(buf, SET_NAME_SIZE, "%s%c", chain, ipv6 ? '6' : '4');
	return buf;
}

/* An update of a full set ends its rule, so the drop is a rule of its own. */
void
recent_write_drop(struct nft_batch *batch, const char *chain, const char *field)
{
	char set[SET_NAME_SIZE];

	nft_add_chain(batch, chain);
	for (int ipv6 = 0; ipv6 <= 1; ipv6++) {
		nft_add_set(batch, set_name(chain, ipv6, set),
		    ipv6 ? "ipv6_addr" : "ipv4_addr",
		    NFT_SET_TIMEOUT | NFT_SET_EVAL, RECENT_MAX);
		nft_add_rule(batch, chain, "update @%s { %s %s timeout %ds }",
		    set, ipv6 ? "ip6" : "ip", field, RECENT_S);
	}
	nft_add_rule(batch, chain, "counter drop");
}

/* The kernel lists in any order, and a finding should keep its text. */
static void
keep_lowest(const struct nft_element *element, void *arg)
{
	struct ipnet address = {element->key.len == 4 ? AF_INET : AF_INET6};
	struct ipnet *lowest = arg;

	memcpy(address.bytes, element->key.data, ipnet_size(&address));
	if (lowest->family == 0 ||
	    memcmp(address.bytes, lowest->bytes, sizeof(address.bytes)) < 0)
		*lowest = address;
}

bool
recent_find(const char *chain, char text[IPNET_STRLEN])
{
	struct ipnet lowest = {0};
	char set[SET_NAME_SIZE];

	for (int ipv6 = 0; ipv6 <= 1 && lowest.family == 0; ipv6++)
		nft_each_element(NFPROTO_INET, table_name(TABLE_MAIN),
		    set_name(chain, ipv6, set), keep_lowest, &lowest);
	if (lowest.family == 0)
		return false;
	ipnet_format_address(&lowest, text);
	return true;
}
