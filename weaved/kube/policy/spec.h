/*
 * What a NetworkPolicy demands, as interned values. Each consists of parts,
 * which are interned too, and of data (intern.h). If this version does not
 * understand an item of a rule, that item admits nobody.
 *
 * INTERN_RULES has the rules in their order. An INTERN_RULE has two parts:
 *    INTERN_PEER_LIST, which has any number of these parts:
 *      INTERN_EVERYBODY
 *      INTERN_PEERS: any number of INTERN_PEER, each with two parts: first the
 *        name of a namespace (INTERN_TEXT) or a selector of namespaces, then a
 *        selector of pods. If the INTERN_PEERS has data, unknown labels match.
 *      INTERN_NETWORKS, INTERN_NETWORKS6: see networks.h
 *      INTERN_UNKNOWN_PODS: the addresses of the pods' range that no known pod
 *        or node has; its only part is an INTERN_PEERS of all pods
 *      INTERN_DOMAINS: an INTERN_NETWORKS and an INTERN_NETWORKS6 with the
 *        addresses outside the cluster, then an INTERN_DOMAIN for each pattern,
 *        whose data is a struct domain_pattern
 *    INTERN_PORT_LIST, which has any number of these parts:
 *      INTERN_ANY_PORT: all ports of all protocols, and protocols without ports
 *      INTERN_PORTS: data is the protocol as a struct interval with two equal
 *        values, then an array of struct interval of ports (empty: all ports)
 *      INTERN_NAMED_PORT: its only part is the port's name (INTERN_TEXT), data
 *        is the protocol as in INTERN_PORTS
 */
#ifndef KUBE_POLICY_SPEC_H
#define KUBE_POLICY_SPEC_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "weaved/kube/policy/intern.h"

/* The parts of an INTERN_RULE. Only a cluster policy's rule has a name. */
#define RULE_PEER_LIST 0
#define RULE_PORT_LIST 1
#define RULE_NAME 2
/* The parts of an INTERN_PEER. */
#define PEER_NAMESPACES 0
#define PEER_PODS 1
/* The parts of an INTERN_DOMAINS. */
#define DOMAINS_OUTSIDE_IPV4 0
#define DOMAINS_OUTSIDE_IPV6 1
#define DOMAINS_FIRST_PATTERN 2

/* Numbers from first to last, inclusive. */
struct interval {
	uint32_t first;
	uint32_t last;
};

#define PORT_NAME_MAX 64 /* size of a port's name with NUL, bytes */

/*
 * Begins the data of an INTERN_RULE or INTERN_ROW. A rule or row without data
 * accepts.
 */
struct row_action {
	uint8_t action; /* enum policy_action */
	uint8_t lower; /* see struct policy_rule */
};

enum direction {
	INGRESS,
	EGRESS,
	DIRECTIONS
};

struct spec {
	/*
	 * selector of the pods to isolate; if this code does not understand the
	 * selector, all pods of the namespace are isolated
	 */
	struct intern *pods;
	bool partly; /* one of the policy's selectors could not be read */
	bool isolates[DIRECTIONS];
	/*
	 * one INTERN_RULES for each direction; it has no parts if isolates[] is
	 * false for that direction
	 */
	struct intern *rules[DIRECTIONS];
};

/*
 * Reads the field "spec" of a policy. "namespace" is an INTERN_TEXT with the
 * name of the policy's namespace. Returns false if there is no memory.
 */
bool spec_parse(struct interns *interns, struct intern *namespace,
    const json_t *json, struct spec *spec);
void spec_clear(struct interns *interns, struct spec *spec);
bool spec_equal(const struct spec *a, const struct spec *b);
/* Returns the INTERN_PEER_LIST of a rule without "from" or "to". */
struct intern *spec_everybody(struct interns *interns);
/* Reads the list "ports". NULL means all of them. */
struct intern *spec_ports(struct interns *interns, const json_t *json);

/*
 * Returns the number of the protocol with this name, or 0 if the name is
 * unknown. If the name is missing, returns IPPROTO_TCP.
 */
uint8_t protocol_parse(const json_t *name);
/* Returns the protocol of INTERN_PORTS or INTERN_NAMED_PORT. */
uint8_t ports_protocol(const struct intern *ports);
/* Returns the ranges of INTERN_PORTS, and their number in *n. */
const struct interval *ports_ranges(const struct intern *ports, size_t *n);
bool ranges_have(const struct interval *ranges, size_t n, uint32_t number);
/* Returns an INTERN_PORTS with only this port, or with all ports for 0. */
struct intern *ports_new(
    struct interns *interns, uint8_t protocol, uint16_t port);

#endif
