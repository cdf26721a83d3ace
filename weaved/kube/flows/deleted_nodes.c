/*
 * Keeps deleted nodes from filling the record. Each node is an end with flows
 * of its own, and an autoscaler deletes thousands before their flows expire. So
 * these flows move to one end of the kind END_ADDRESSES, where they are folded
 * into ranges.
 */
#include <string.h>

#include "weaved/kube/flows/flows.h"

#define MERGED_NAME "deleted nodes"

/* Returns the address of an END_NODE. It is unset for "own node". */
static struct ipaddr
node_address(const json_t *shown)
{
	const char *text = json_string_value(json_object_get(shown, "Address"));
	struct ipaddr addr;

	return text != NULL && ipaddr_parse(text, &addr) ? addr
							 : (struct ipaddr){0};
}

bool
flows_is_merged_nodes(const json_t *shown)
{
	const char *name = json_string_value(json_object_get(shown, "Name"));

	return name != NULL && strcmp(name, MERGED_NAME) == 0;
}

/* A new node may have the name or the address of a deleted one. */
bool
flows_is_deleted_node(const struct cluster *cluster, const json_t *shown)
{
	const char *name = json_string_value(json_object_get(shown, "Node"));
	const struct ipaddr addr = node_address(shown);

	if (name == NULL || !ipaddr_is_set(addr) || cluster->nodes == NULL)
		return false;
	for (size_t i = 0; i < cluster->nnode_addrs; i++) {
		const struct node_addresses *node = &cluster->node_addrs[i];

		if ((ipaddr_equal(node->addr, addr) ||
			ipaddr_equal(node->bridge, addr)) &&
		    strcmp(intern_string(node->node), name) == 0)
			return false;
	}
	return true;
}

/* Counts the ends of deleted nodes. Only their "scratch" is then not NULL. */
static size_t
mark_deleted(struct flows *flows)
{
	struct end *end;
	size_t n = 0;

	RB_FOREACH(end, end_tree, &flows->ends) {
		json_t *shown = end->kind == END_NODE
		    ? json_loads(end->shown, 0, NULL)
		    : NULL;

		end->scratch = NULL;
		if (flows_is_deleted_node(flows->cluster, shown)) {
			end->scratch = end;
			n++;
		}
		json_decref(shown);
	}
	return n;
}

/* Replaces the flow by one that has "merged" in place of its node. */
static void
move_flow(struct flows *flows, struct flow *flow, enum direction side,
    struct end *merged)
{
	struct end *other = flow->ends[side == EGRESS ? INGRESS : EGRESS];
	json_t *shown = json_loads(flow->ends[side]->shown, 0, NULL);
	const struct ipaddr addr = node_address(shown);
	struct flow moved = *flow;

	json_decref(shown);
	if (!ipaddr_is_set(addr) || other->kind != END_WORKLOAD)
		return;
	moved.ends[side] = merged;
	moved.last_addrs[side] = addr;
	moved.addr_range = (struct addr_range){addr, addr};
	moved.is.zone = zone_of(&flows->zones, addr);
	/* Remove the flow first, because the record may be full. */
	other->refs++;
	flows_remove(flows, flow);
	flows_put(flows, &moved, true);
	flows_unref_end(flows, other);
}

/* Returns the first flow from this one on that has a marked end, or NULL. */
static struct flow *
find_marked(struct flow *flow)
{
	while (flow != NULL && flow->ends[EGRESS]->scratch == NULL &&
	    flow->ends[INGRESS]->scratch == NULL)
		flow = RB_NEXT(flow_tree, NULL, flow);
	return flow;
}

bool
flows_merge_deleted_nodes(struct flows *flows)
{
	struct flow *flow, *next;
	struct end *merged;

	if (mark_deleted(flows) <= FLOWS_NAMED_DELETED_MAX)
		return false;
	merged =
	    flows_ref_end(flows, json_pack("{s:s}", "Name", MERGED_NAME), NULL);
	if (merged == NULL)
		return false;
	/* Folding frees only flows of "merged", so "next" stays valid. */
	for (flow = find_marked(RB_MIN(flow_tree, &flows->all)); flow != NULL;
	    flow = next) {
		next = find_marked(RB_NEXT(flow_tree, NULL, flow));
		move_flow(flows, flow,
		    flow->ends[EGRESS]->scratch != NULL ? EGRESS : INGRESS,
		    merged);
	}
	flows_unref_end(flows, merged);
	return true;
}
