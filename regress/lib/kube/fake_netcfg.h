/*
 * Imitates the netcfg process, without a kernel: takes the messages of
 * weaved/ipc/policy.h, and knows which connections they allow. Fails the
 * test if a message does not fit what came before.
 */
#ifndef LIB_KUBE_FAKE_NETCFG_H
#define LIB_KUBE_FAKE_NETCFG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct fake_netcfg;

struct fake_netcfg *fake_netcfg_new(void);
void fake_netcfg_free(struct fake_netcfg *fake_netcfg);
void fake_netcfg_take(struct fake_netcfg *fake_netcfg, uint32_t type,
    const void *data, size_t len);
/*
 * Looks at one end of the connection: the client if egress is true, otherwise
 * the server. Returns true if this end is not isolated or its chain admits the
 * connection.
 */
bool fake_netcfg_admits(const struct fake_netcfg *fake_netcfg, bool egress,
    uint32_t client, uint32_t server, uint8_t protocol, uint16_t port);
/* Returns the number of POLICY_KNOWN messages for this address. */
size_t fake_netcfg_known(const struct fake_netcfg *fake_netcfg, uint32_t addr);
/* Returns the serial of the last complete change. */
uint32_t fake_netcfg_serial(const struct fake_netcfg *fake_netcfg);
/* Returns how many members all sets have together. */
size_t fake_netcfg_members(const struct fake_netcfg *fake_netcfg);
size_t fake_netcfg_sets(const struct fake_netcfg *fake_netcfg);
size_t fake_netcfg_chains(const struct fake_netcfg *fake_netcfg);
size_t fake_netcfg_pods(const struct fake_netcfg *fake_netcfg);

#endif
