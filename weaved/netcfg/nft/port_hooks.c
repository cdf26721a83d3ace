#include <stdio.h>

#include "weaved/netcfg/nft/port_hooks.h"

/* Must be included after the C library's network headers. */
#include <linux/netfilter_bridge.h>

/* Older kernels make an empty table of any family, so the test has a hook. */
static bool
has_family(uint8_t family)
{
	struct nft_batch batch;
	struct reason ignored;

	nft_begin(&batch, family, "weaved-test-of-family");
	nft_replace_table(&batch);
	if (family == NFPROTO_NETDEV)
		nft_add_device_hook(&batch, "test", "lo", PORT_INGRESS, 0);
	else
		nft_add_hook(&batch, "test", "filter", NF_BR_PRE_ROUTING, 0);
	nft_remove_table(&batch);
	return nft_commit(&batch, &ignored);
}

bool
port_hooks_needed(void)
{
	static bool known, needed;

	if (!known)
		needed =
		    !has_family(NFPROTO_BRIDGE) && has_family(NFPROTO_NETDEV);
	known = true;
	return needed;
}

enum table_id
port_hooks_guard_table(void)
{
	return port_hooks_needed() ? TABLE_GUARD_NETDEV : TABLE_GUARD;
}

enum table_id
port_hooks_policy_table(void)
{
	return port_hooks_needed() ? TABLE_PORTS_NETDEV : TABLE_PORTS;
}

void
port_hooks_add_chain(
    struct nft_batch *batch, const struct port_hook *hook, uint32_t bridge_hook)
{
	if (port_hooks_needed())
		nft_add_chain(batch, hook->chain);
	else
		nft_add_hook(
		    batch, hook->chain, "filter", bridge_hook, hook->priority);
}

/*
 * Some kernels delete a chain with its device, and others keep it. Deleting a
 * missing chain is an error, so create it first.
 */
void
port_hooks_set(struct nft_batch *batch, const struct port_hook *hook, int index,
    const char *name)
{
	char chain[48];

	if (!port_hooks_needed())
		return;
	snprintf(chain, sizeof(chain), "%s_%d", hook->chain, index);
	nft_add_chain(batch, chain);
	nft_delete_chain(batch, chain);
	if (name == NULL)
		return;
	nft_add_device_hook(batch, chain, name, hook->hook, hook->priority);
	nft_add_rule(batch, chain, "goto %s", hook->chain);
}
