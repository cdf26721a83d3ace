/*
 * The targets: those of the configuration, those that the operator added while
 * the daemon was running, and the nodes of Kubernetes. The parent keeps them,
 * so that it can send them to each new engine. It also keeps the IP addresses
 * to which their names resolve. The parent may dial all of these addresses, but
 * any other address only if ipaddr_is_dialable() accepts it.
 */
#ifndef PARENT_RESOURCES_TARGETS_H
#define PARENT_RESOURCES_TARGETS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/addr.h"
#include <sys/queue.h>

#include "weaved/parent/conf/conf.h"

#define TARGETS_ADDRS_MAX 16

struct target {
	TAILQ_ENTRY(target) entry;
	uint32_t id; /* id of the target, never reused */
	char *text;
	bool configured;
	bool added; /* added by the operator, and so kept on disk */
	bool discovered; /* found as a node of Kubernetes */
	struct ipaddr addrs[TARGETS_ADDRS_MAX];
	size_t naddrs;
	bool resolving; /* the resolver has not yet answered for this target */
};

TAILQ_HEAD(targets, target);

/*
 * Returns NULL if there is no memory, or if there are CONF_PEERS_MAX targets
 * already.
 */
struct target *targets_add(struct targets *targets, const char *text);
void targets_remove(struct targets *targets, struct target *target);
struct target *targets_find(const struct targets *targets, const char *text);
struct target *targets_find_id(const struct targets *targets, uint32_t id);
void targets_set_addrs(
    struct target *target, const struct ipaddr *addrs, size_t n);
/* Returns true if a target has this address, either directly or by its name. */
bool targets_have_addr(const struct targets *targets, struct ipaddr addr);

#endif
