/*
 * The addresses of a rule's ipBlocks, as interned values. The data of a
 * INTERN_NETWORKS (IPv4) or INTERN_NETWORKS6 is an array of struct
 * policy_range, in ascending order. Its ranges are neither overlapping nor
 * adjacent.
 */
#ifndef KUBE_POLICY_NETWORKS_H
#define KUBE_POLICY_NETWORKS_H

#include <jansson.h>

#include "common/ipnet.h"
#include "weaved/ipc/policy.h"
#include "weaved/kube/policy/intern.h"

/* Adds the addresses of an ipBlock to the builder for its family. */
void networks_parse(
    const json_t *block, struct builder *ipv4, struct builder *ipv6);
void networks_add(
    struct builder *builder, struct ipaddr first, struct ipaddr last);
/*
 * Adds the addresses of "net" that are not in "except", and empties "except".
 */
void networks_add_except(
    struct builder *builder, const struct ipnet *net, struct builder *except);
/* Like builder_finish(), for ranges that were added in any order. */
struct intern *networks_finish(struct builder *builder, enum intern_kind kind);

/* Returns the ranges, and their number in *n. */
const struct policy_range *networks_ranges(
    const struct intern *networks, size_t *n);
/*
 * Returns true if the networks contain the address. Only their own family
 * matches, although ::/0 numerically covers the IPv4-mapped addresses.
 */
bool networks_have(const struct intern *networks, struct ipaddr addr);

#endif
