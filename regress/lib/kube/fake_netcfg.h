/*
 * Imitates the netcfg process, without a kernel: takes the messages of
 * weaved/shared/policy.h, and knows which connections they allow. Fails the
 * test if a message does not fit what came before.
 */
#ifndef LIB_KUBE_FAKE_NETCFG_H
#define LIB_KUBE_FAKE_NETCFG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct told;

struct told *told_new(void);
void told_free(struct told *told);
void told_take(struct told *told, uint32_t type, const void *data, size_t len);
/*
 * Looks at one end of the connection: the client if egress is true, otherwise
 * the server. Returns true if this end is not isolated or its chain admits the
 * connection.
 */
bool told_admits(const struct told *told, bool egress, uint32_t client,
    uint32_t server, uint8_t protocol, uint16_t port);
/* Returns the number of POLICY_KNOWN messages for this address. */
size_t told_known(const struct told *told, uint32_t addr);
/* Returns the serial of the last complete change. */
uint32_t told_serial(const struct told *told);
/* Returns how many members all sets have together. */
size_t told_members(const struct told *told);
size_t told_sets(const struct told *told);
size_t told_chains(const struct told *told);
size_t told_pods(const struct told *told);

#endif
