/*
 * The addresses of a rule's ipBlocks, as interned values. The data of a
 * TERM_NETWORKS (IPv4) or TERM_NETWORKS6 is an array of struct policy_range, in
 * ascending order. Its ranges are neither overlapping nor adjacent.
 */
#ifndef KUBE_POLICY_NETWORKS_H
#define KUBE_POLICY_NETWORKS_H

#include <jansson.h>

#include "common/ipnet.h"
#include "weaved/kube/policy/term.h"
#include "weaved/shared/policy.h"

/* Adds the addresses of an ipBlock to the builder for its family. */
void networks_parse(
    const json_t *block, struct draft *ipv4, struct draft *ipv6);
void networks_add(struct draft *draft, struct ipaddr first, struct ipaddr last);
/*
 * Adds the addresses of "net" that are not in "except", and empties "except".
 */
void networks_add_except(
    struct draft *draft, const struct ipnet *net, struct draft *except);
/* Like draft_finish(), for ranges that were added in any order. */
struct term *networks_finish(struct draft *draft, enum term_kind kind);

/* Returns the ranges, and their number in *n. */
const struct policy_range *networks_ranges(
    const struct term *networks, size_t *n);
/*
 * Returns true if the networks contain the address. Only their own family
 * matches, although ::/0 numerically covers the IPv4-mapped addresses.
 */
bool networks_have(const struct term *networks, struct ipaddr addr);

#endif
