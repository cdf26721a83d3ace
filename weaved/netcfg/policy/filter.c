/*
 * Keeps the kernel's policy table equal to the mirror (filter.h). script.h
 * explains how a new table replaces the one in force without a gap.
 *
 * The table in force is in one of three states (enum table_state):
 *
 *  none       Nothing is filtered: policies are off, we may not read them, or
 *             the kernel refused the first table.
 *  block-all  New connections of all pods are refused.
 *  policies   Built from the mirror, or inherited from an earlier process.
 *
 *  1. filter_start() keeps an earlier process's table, or else installs
 *     block-all. So no pod is open while the policies are unknown.
 *  2. filter_open() removes block-all, but never a table with policies, if
 *     the API server does not let us read the policies ("forbidden").
 *  3. filter_replace() builds a table in the other slot, one transaction per
 *     step(). "building" is set meanwhile, and the caller must wait.
 *  4. filter_change() commits a small change to the table in force. It builds
 *     a new table instead if there is no transaction, if the kernel refuses
 *     it or refused the last one, or if domainNames come or go.
 *  5. If a step fails, the table in force stays, and the build starts over
 *     after RETRY_MS. "building" is clear during that pause.
 *  6. An external change causes a build after SETTLE_MS, or after DISPUTE_MS
 *     if the changes repeat. "restoring" only makes finish() log and count
 *     it. Without a mirror, a removed table is replaced by block-all.
 *  7. filter_stop() removes all tables.
 *
 * Single pods are blocked independently of that state. filter.waiting lists the
 * keys (addresses and ports) of new pods whose policies are not known yet. The
 * plugin adds an address, and port_changed() adds each new Kubernetes port. A
 * key is removed when kube sends POLICY_KNOWN, when its port disappears, or on
 * request. Every new table blocks the listed keys. If there is no table because
 * the kernel refused it, a request to block a pod fails, unless "forbidden" is
 * set.
 */

#include <errno.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "common/net/pod.h"
#include "weaved/privsep/child.h"
#include "weaved/netcfg/nft/nft_copy.h"
#include "weaved/netcfg/policy/denied.h"
#include "weaved/netcfg/policy/domain_rules.h"
#include "weaved/netcfg/policy/domains.h"
#include "weaved/netcfg/policy/filter.h"
#include "weaved/netcfg/policy/ports.h"
#include "weaved/netcfg/policy/seen.h"

/*
 * A new table is built in several transactions, so that netcfg can answer other
 * requests between them. One transaction adds about SLICE_MAX members; a rule
 * counts as RULE_WEIGHT members.
 */
#define SLICE_MAX 1600
#define RULE_WEIGHT 8
/* Delay before we restore rules that another program has changed, ms. */
#define SETTLE_MS 50
/*
 * If we last restored the rules less than DISPUTE_MS ago, we wait DISPUTE_MS
 * instead of SETTLE_MS before we restore them again.
 */
#define DISPUTE_MS 1000
/*
 * Interval for reading the addresses behind ports that have no label, because
 * no event reports these addresses, ms.
 */
#define PORTS_MS 5000
#define COPY_TRIES 3
#define RETRY_MS 5000 /* delay after the kernel refused a new table, ms */
/* how many addresses of new pods can wait for the kube process */
#define WAITING_MAX 2048
#define WAITS UINT32_MAX /* chain number of a pod that waits */

enum table_state {
	TABLE_NONE,
	TABLE_BLOCK_ALL,
	TABLE_POLICIES
};

/* How far a new table is built: the next transaction continues from here. */
struct place {
	enum {
		PLACE_TABLE,
		PLACE_SETS,
		PLACE_CHAINS,
		PLACE_PODS,
		PLACE_END
	} at;
	size_t i; /* index of the set, chain or pod */
	size_t j; /* index of a member in the set, or of a rule in the chain */
};

static struct {
	const struct filter_ops *ops;
	struct script_conf conf; /* its bridge is empty if policies are off */
	/* what the table in force was made for, perhaps by an earlier daemon */
	struct script_conf live_conf;
	struct netlink *netlink;
	struct event *ports; /* timer that calls look_at_ports() */
	struct mirror *mirror; /* NULL before the first filter_replace() */
	enum table_state state;
	int live; /* slot of the table in force; unused in TABLE_NONE */
	bool forbidden; /* we may not read policies, so pods are open */
	bool building; /* a new table is being built beside the one in force */
	struct place place;
	bool named; /* the last table was begun for a mirror with domainNames */
	bool restoring; /* another program's changes are not undone yet */
	struct event *step; /* timer that calls step() */
	uint64_t restored_at; /* ms */
	uint32_t refused, restored;
	uint64_t blocked; /* packets blocked by tables that were replaced */
	struct reason problem;
	/* the keys that are blocked until the kube process has decided */
	uint32_t waiting[WAITING_MAX + POD_PORTS_MAX];
	size_t nwaiting;
} filter;

static const char *name(int, char[SCRIPT_TABLE_MAX]);
static void begin(struct nft_batch *, int);
static bool remove_table(int);
static bool has_chain(int, const char *);
static void block_all_pods(void);
static bool copy_tables(bool, struct reason *);
static void take_over(void);
static void note_waiting(const struct nft_element *, void *);
static size_t find_waiting(uint32_t);
static void build_after(uint64_t);
static void write_set(struct nft_batch *, size_t *);
static void write_chain(struct nft_batch *, size_t *);
static void prepare_domains(bool);
static void write_slice(struct nft_batch *);
static void step(evutil_socket_t, short, void *);
static void finish(int);
static void fail(void);
static bool set_waiting(uint32_t, bool, struct reason *);
static ports_chains chains_of;
static ports_listener port_changed;
static void write_ports(bool);
static void look_at_ports(evutil_socket_t, short, void *);

void
filter_init(struct event_base *base, const struct filter_ops *ops)
{
	filter.ops = ops;
	filter.step = timer_new(base, step, NULL);
	filter.ports = timer_new(base, look_at_ports, NULL);
}

static const char *
name(int table, char buf[SCRIPT_TABLE_MAX])
{
	return script_table_name(filter.conf.bridge, (unsigned)table, buf);
}

/* Begins a transaction for the table with this number. */
static void
begin(struct nft_batch *batch, int table)
{
	char buf[SCRIPT_TABLE_MAX];

	nft_begin(batch, NFPROTO_INET, name(table, buf));
}

static bool
remove_table(int table)
{
	struct nft_batch batch;

	begin(&batch, table);
	nft_remove_table(&batch);
	return nft_commit(&batch, &filter.problem);
}

static bool
has_chain(int table, const char *chain)
{
	char buf[SCRIPT_TABLE_MAX];

	return nft_has_chain(NFPROTO_INET, name(table, buf), chain);
}

static void
block_all_pods(void)
{
	struct nft_batch batch;

	begin(&batch, 0);
	script_closed(&batch, filter.conf.bridge);
	filter.state =
	    nft_commit(&batch, &filter.problem) ? TABLE_BLOCK_ALL : TABLE_NONE;
	filter.live = 0;
	filter.live_conf.owned = false;
	if (filter.state == TABLE_BLOCK_ALL)
		log_info(
		    "new connections of pods are refused until the network "
		    "policies are known");
}

/*
 * Takes over a key that an earlier process has blocked. An older weaved also
 * blocked addresses of pods that had gone, and gave them a comment.
 */
static void
note_waiting(const struct nft_element *element, void *is_address)
{
	uint32_t key;

	memcpy(&key, element->key.data, sizeof(key));
	if (filter.nwaiting < WAITING_MAX && element->comment == NULL)
		filter.waiting[filter.nwaiting++] =
		    is_address != NULL ? ntohl(key) : key;
}

/*
 * Returns the index of the key in filter.waiting, or filter.nwaiting if it is
 * not there.
 */
static size_t
find_waiting(uint32_t addr)
{
	size_t i = 0;

	while (i < filter.nwaiting && filter.waiting[i] != addr)
		i++;
	return i;
}

/*
 * If "block" is true, blocks the key in the table in force and adds it to
 * filter.waiting; otherwise undoes both. If a new table is being built, its
 * last transaction blocks all keys in filter.waiting. Until then, the table in
 * force may still block keys that are no longer in filter.waiting.
 */
static bool
set_waiting(uint32_t key, bool block, struct reason *why)
{
	const bool outdated =
	    filter.building || filter.problem.cause != CAUSE_NONE;
	size_t i = find_waiting(key);
	struct nft_batch batch;

	reason_set(why, CAUSE_NONE);
	if ((filter.state == TABLE_NONE && !filter.building) ||
	    block == (i < filter.nwaiting))
		return true;
	if (block &&
	    filter.nwaiting >=
		WAITING_MAX + (POLICY_IS_PORT(key) ? POD_PORTS_MAX : 0)) {
		reason_set(why, CAUSE_NO_MEMORY);
		return false;
	}
	if (filter.state == TABLE_POLICIES) {
		begin(&batch, filter.live);
		script_waiting(&batch, &filter.live_conf, key, block,
		    block ? filter.nwaiting > 0
			  : outdated || filter.nwaiting > 1);
		if (!nft_commit(&batch, why))
			return false;
	}
	if (block)
		filter.waiting[filter.nwaiting++] = key;
	else
		filter.waiting[i] = filter.waiting[--filter.nwaiting];
	return true;
}

/*
 * Scans the ports first, because the address may still belong to a port whose
 * removal has not been noticed yet.
 */
bool
filter_block_pod(uint32_t addr, struct reason *why)
{
	filter_ports_changed();
	/* Without any table, nothing would protect the new pod. */
	if (filter.state == TABLE_NONE && !filter.forbidden &&
	    filter.problem.cause != CAUSE_NONE) {
		*why = filter.problem;
		return false;
	}
	reason_set(why, CAUSE_NONE);
	return POLICY_IS_PORT(addr) || set_waiting(addr, true, why);
}

bool
filter_unblock_pod(uint32_t addr, struct reason *why)
{
	filter_ports_changed();
	reason_set(why, CAUSE_NONE);
	return POLICY_IS_PORT(addr) || set_waiting(addr, false, why);
}

void
filter_known(uint32_t addr, struct nft_batch *batch)
{
	size_t i = find_waiting(addr);

	if (i == filter.nwaiting)
		return;
	filter.waiting[i] = filter.waiting[--filter.nwaiting];
	if (batch != NULL)
		script_waiting(
		    batch, &filter.live_conf, addr, false, filter.nwaiting > 0);
}

/* Replaces the tables in force by owned or by ordinary copies. */
static bool
copy_tables(bool owned, struct reason *why)
{
	char table[SCRIPT_TABLE_MAX];
	bool done = false;

	/* nft_copy() would misread the intervals that weaved 0.1 wrote. */
	if (!has_chain(filter.live, "senders") &&
	    !has_chain(filter.live, "strays")) {
		reason_set_detail(
		    why, CAUSE_NFTABLES, "weaved 0.1 made the table");
		return false;
	}
	/* A change to any table interrupts the dump, so try again. */
	for (int i = 0; i < COPY_TRIES && !done; i++)
		done = nft_copy(
		    NFPROTO_INET, name(filter.live, table), owned, why);
	return done &&
	    (!nft_has_chain(
		 NFPROTO_BRIDGE, name(SCRIPT_PORTS, table), "frames") ||
		nft_copy(NFPROTO_BRIDGE, table, owned, why));
}

/*
 * Continues with the tables of an earlier process. We must own them, because we
 * could not make them again while the API server is unreachable.
 */
static void
take_over(void)
{
	struct script_conf *live = &filter.live_conf;
	char table[SCRIPT_TABLE_MAX], text[CAUSE_TEXT_MAX];
	struct reason why;

	name(filter.live, table);
	nft_each_element(NFPROTO_INET, table, "waiting", note_waiting, table);
	nft_each_element(NFPROTO_INET, table, "waiting_to", note_waiting, NULL);
	live->older = !has_chain(filter.live, "senders");
	if (!has_chain(filter.live, "twins"))
		live->twins = (struct twins){0};
	ports_inherit(live->bridge);
	if (filter.conf.owned && !(live->owned = copy_tables(true, &why)))
		log_warn("other programs can remove the rules for network "
			 "policies until weaved has read the policies: %s",
		    reason_text(&why, text));
}

/*
 * If the previous daemon ended while it replaced its table of rules by a new
 * one, the kernel enforces both until the next table is complete. This is safe,
 * because packets then pass only if both tables allow them.
 */
void
filter_start(const struct script_conf *conf, struct netlink *netlink)
{
	if (strcmp(conf->bridge, filter.conf.bridge) == 0)
		return;
	filter.conf = filter.live_conf = *conf;
	filter.live_conf.owned = false;
	filter.netlink = netlink;
	for (int i = 0; i < SCRIPT_TABLES; i++)
		if (has_chain(i, "enforce")) {
			filter.live = i;
			filter.state = has_chain(i, "closed") ? TABLE_BLOCK_ALL
							      : TABLE_POLICIES;
		}
	if (filter.state == TABLE_NONE)
		block_all_pods();
	else if (filter.state == TABLE_POLICIES)
		take_over();
	domains_want(
	    filter.state != TABLE_NONE && has_chain(filter.live, DOMAIN_CHAIN));
	filter_ports_changed();
	if (filter.mirror != NULL)
		build_after(0);
	filter.ops->changed();
}

void
filter_end(void)
{
	if (!filter.conf.owned || filter.conf.bridge[0] == '\0' ||
	    filter.state != TABLE_POLICIES)
		return;
	/* The other table may be partly built. */
	remove_table(!filter.live);
	copy_tables(false, &filter.problem);
}

static struct policy_pod
chains_of(uint32_t key)
{
	const struct policy_pod *pod;

	if (filter.state != TABLE_NONE && find_waiting(key) < filter.nwaiting)
		return (struct policy_pod){key, WAITS, WAITS};
	if (filter.state == TABLE_NONE || filter.mirror == NULL)
		return (struct policy_pod){0};
	pod = mirror_pod(filter.mirror, key);
	return pod != NULL ? *pod : (struct policy_pod){key};
}

/* An older weaved's tables stay as they are, because they work as a pair. */
static void
write_ports(bool whole)
{
	const struct reason before = *ports_problem();

	if (filter.live_conf.older && filter.state == TABLE_POLICIES)
		return;
	ports_write(&filter.conf, chains_of, whole);
	if (memcmp(&before, ports_problem(), sizeof(before)) != 0)
		filter.ops->changed();
}

/*
 * A port that was made while netcfg was not running is not "fresh". It counts
 * as new nevertheless if the plugin has asked to block one of its addresses.
 */
static void
port_changed(const struct policy_port *port, bool fresh)
{
	struct reason why;

	for (size_t i = 0; i < port->n && port->noted; i++)
		if (port->gone)
			set_waiting(port->addrs[i], false, &why);
		else if (filter.mirror == NULL)
			fresh |= find_waiting(port->addrs[i]) < filter.nwaiting;
	if (fresh && port->namespace[0] != '\0' &&
	    !set_waiting(port->key, true, &why))
		filter_disturbed(true);
	filter.ops->port(port);
}

void
filter_ports_changed(void)
{
	struct reason why;

	if (filter.conf.bridge[0] == '\0')
		return;
	event_after(filter.ports, PORTS_MS);
	if (!ports_scan(filter.netlink, &filter.conf, port_changed))
		return;
	for (size_t i = filter.nwaiting; i-- > 0;)
		if (POLICY_IS_PORT(filter.waiting[i]) &&
		    !ports_have(filter.waiting[i]))
			set_waiting(filter.waiting[i], false, &why);
	write_ports(false);
}

static void
look_at_ports(evutil_socket_t fd, short what, void *arg)
{
	filter_ports_changed();
}

void
filter_stop(const char *bridge)
{
	event_del(filter.step);
	strlcpy(filter.conf.bridge, bridge, sizeof(filter.conf.bridge));
	/* A partly built table has no chain "enforce". */
	for (int i = 0; i < SCRIPT_TABLES; i++)
		if (has_chain(i, "enforce") || has_chain(i, "refuse"))
			remove_table(i);
	ports_remove(bridge);
	seen_remove(bridge);
	prepare_domains(false);
	domains_want(false);
	mirror_free(filter.mirror);
	filter.mirror = NULL;
	filter.conf.bridge[0] = '\0';
	filter.state = TABLE_NONE;
	filter.nwaiting = 0;
	filter.building = false;
	reason_set(&filter.problem, CAUSE_NONE);
	filter.ops->changed();
}

void
filter_open(void)
{
	filter.forbidden = filter.mirror == NULL;
	if (filter.state != TABLE_BLOCK_ALL || !remove_table(filter.live))
		return;
	filter.state = TABLE_NONE;
	if (filter.mirror == NULL) {
		/* Cancel step(), which would block the pods again. */
		event_del(filter.step);
		filter.building = false;
	}
	write_ports(false);
	filter.ops->changed();
}

/*
 * Begins to build a new table after "ms" milliseconds. If a table is already
 * being built, it is given up.
 */
static void
build_after(uint64_t ms)
{
	filter.building = true;
	filter.place = (struct place){0};
	if (filter.conf.bridge[0] != '\0')
		event_after(filter.step, ms);
}

/*
 * Writes the next members of the set that filter.place refers to, but at most
 * *left of them. Subtracts the number of written members from *left.
 */
static void
write_set(struct nft_batch *batch, size_t *left)
{
	struct place *place = &filter.place;
	const struct mirror_set *set = &filter.mirror->sets[place->i];
	const struct policy_set make = {set->number, set->kind, set->domain};
	size_t n = set->n - place->j < *left ? set->n - place->j : *left;

	if (place->j == 0)
		script_set(batch, &filter.conf, &make);
	if (n > 0)
		script_members(
		    batch, &filter.conf, set, place->j, place->j + n);
	*left -= n;
	place->j += n;
	if (place->j == set->n) {
		place->i++;
		place->j = 0;
	}
}

static void
write_chain(struct nft_batch *batch, size_t *left)
{
	struct place *place = &filter.place;
	const struct mirror_chain *chain = &filter.mirror->chains[place->i];
	size_t most = *left / RULE_WEIGHT + 1;
	size_t n = chain->n - place->j < most ? chain->n - place->j : most;

	if (place->j == 0)
		script_chain(batch, chain->number, chain->tiered);
	script_rules(
	    batch, &filter.conf, filter.mirror, chain, place->j, place->j + n);
	*left -= n * RULE_WEIGHT < *left ? n * RULE_WEIGHT : *left;
	place->j += n;
	if (place->j == chain->n) {
		place->i++;
		place->j = 0;
	}
}

/*
 * Probes the kernel's support for domainNames. If a feature is missing, the
 * table gets no rules for them.
 */
static void
prepare_domains(bool named)
{
	static struct finding_slot slot;
	struct reason why = {0}, warning = {0};
	char text[CAUSE_TEXT_MAX];

	filter.named = named;
	filter.conf.queue = named ? domain_probe(&why) : NULL;
	if (filter.conf.queue != NULL)
		domains_want(true);
	else if (named)
		reason_set_detail(&warning, CAUSE_DOMAINS_KERNEL, "%.300s",
		    reason_text(&why, text));
	finding_set(&slot, &warning);
}

void
filter_servers_changed(void)
{
	if (filter.named)
		build_after(0);
}

/* Writes the next of the transactions that build the new table. */
static void
write_slice(struct nft_batch *batch)
{
	const struct mirror *mirror = filter.mirror;
	struct place *place = &filter.place;
	size_t left = SLICE_MAX;

	if (place->at == PLACE_TABLE) {
		prepare_domains(mirror->domains > 0);
		script_table(batch, &filter.conf);
		if (filter.conf.queue != NULL)
			domain_frame(batch, &filter.conf);
		if (mirror->tiered)
			script_spare_node(batch);
		place->at++;
	}
	/*
	 * Sets, chains and pods also count towards SLICE_MAX, because each
	 * takes as much time as a member or a rule.
	 */
	for (; place->at == PLACE_SETS && left > 0; left -= left > 0) {
		if (place->i < mirror->nsets)
			write_set(batch, &left);
		else
			*place = (struct place){.at = PLACE_CHAINS};
	}
	for (; place->at == PLACE_CHAINS && left > 0; left -= left > 0) {
		if (place->i < mirror->nchains)
			write_chain(batch, &left);
		else
			*place = (struct place){.at = PLACE_PODS};
	}
	for (; place->at == PLACE_PODS && left > 0; left--) {
		if (place->i < mirror->npods)
			script_pod(
			    batch, &filter.conf, NULL, &mirror->pods[place->i]);
		else
			place->at = PLACE_END;
		place->i++;
	}
	if (place->at != PLACE_END)
		return;
	for (size_t i = 0; i < filter.nwaiting; i++)
		script_waiting(
		    batch, &filter.conf, filter.waiting[i], true, i > 0);
	for (size_t i = 0; filter.conf.queue != NULL && i < mirror->nsets; i++)
		if (mirror->sets[i].kind == POLICY_DOMAIN &&
		    filter_table() != NULL)
			domain_inherit(
			    batch, filter_table(), &mirror->sets[i].domain);
	script_enforce(batch, &filter.conf);
	if (mirror->tiered)
		script_enforce_node(batch, &filter.conf);
}

/*
 * Runs the next of the transactions that build the new table. The last of them
 * puts the new table in force. After that, deletes the previous table.
 */
static void
step(evutil_socket_t fd, short what, void *arg)
{
	int next = filter.state == TABLE_NONE ? 0 : !filter.live;
	struct nft_batch batch;

	filter.building = true;
	if (filter.mirror == NULL) {
		/*
		 * There are no policies yet from which to build a table. Until
		 * they come, the previous daemon's table or the block-all table
		 * stays in force. If another program has removed that table,
		 * block all pods now, so that they do not stay open.
		 */
		filter.building = false;
		if (filter.state == TABLE_NONE ||
		    !has_chain(filter.live, "enforce"))
			block_all_pods();
		ports_inherit(filter.conf.bridge);
		write_ports(false);
		/*
		 * Report that the filter is idle again. The first policies may
		 * have come while it was busy, and can be applied now.
		 */
		filter.ops->idle(0);
		return;
	}
	begin(&batch, next);
	write_slice(&batch);
	if (!nft_commit(&batch, &filter.problem))
		fail();
	else if (filter.place.at != PLACE_END)
		event_after(filter.step, 0);
	else
		finish(next);
}

static void
finish(int live)
{
	if (filter_table() != NULL)
		filter.blocked += denied_count(filter_table(), "blocked");
	filter.live = live;
	filter.live_conf = filter.conf;
	filter.state = TABLE_POLICIES;
	filter.building = false;
	domains_want(filter.conf.queue != NULL);
	write_ports(true);
	/*
	 * Until it is removed, the old table refuses what the new one allows.
	 */
	if (!remove_table(!live)) {
		fail();
		return;
	}
	if (filter.restoring) {
		filter.restored++;
		log_info("another program changed the rules for network "
			 "policies; weaved restored them");
	}
	filter.restoring = false;
	reason_set(&filter.problem, CAUSE_NONE);
	/*
	 * The previous mirror leaves free memory between the used parts of the
	 * heap. free() does not return such memory to the kernel, so do it
	 * here.
	 */
	malloc_trim(0);
	filter.ops->changed();
	filter.ops->idle(0);
}

/*
 * Builds the table again after RETRY_MS, even if the kube process sends nothing
 * new.
 */
static void
fail(void)
{
	filter.refused++;
	build_after(RETRY_MS);
	filter.building = false;
	filter.ops->changed();
	filter.ops->idle(EIO);
}

bool
filter_busy(void)
{
	return filter.building;
}

void
filter_replace(struct mirror *mirror)
{
	mirror_free(filter.mirror);
	filter.mirror = mirror;
	filter.forbidden = false;
	build_after(0);
}

struct mirror *
filter_mirror(void)
{
	return filter.mirror;
}

void
filter_change(struct nft_batch *batch)
{
	char text[CAUSE_TEXT_MAX];

	if (batch != NULL &&
	    (filter.problem.cause != CAUSE_NONE ||
		filter.named != (filter.mirror->domains > 0)))
		nft_cancel(batch);
	else if (batch != NULL) {
		if (nft_commit(batch, &filter.problem)) {
			write_ports(false);
			filter.ops->idle(0);
			return;
		}
		filter.refused++;
		log_warn("the kernel refused a change of the rules for network "
			 "policies (%s); rebuilding the ruleset",
		    reason_text(&filter.problem, text));
	}
	build_after(0);
}

const char *
filter_table(void)
{
	static char table[SCRIPT_TABLE_MAX];

	return filter.state == TABLE_POLICIES ? name(filter.live, table) : NULL;
}

const struct script_conf *
filter_conf(void)
{
	return &filter.conf;
}

/*
 * Builds a new table after a pause. If the pause has already begun, does not
 * extend it, because otherwise repeated changes could postpone the new table
 * for ever. If a new table is partly built already, starts again only if "seen"
 * is true: then we know that another program has changed our tables, perhaps
 * the unfinished one.
 */
void
filter_disturbed(bool seen)
{
	uint64_t now = proc_now();

	if (filter.conf.bridge[0] == '\0' || filter.state == TABLE_NONE)
		return;
	/* Other programs cannot change owned tables. */
	if (!seen && filter.live_conf.owned)
		return;
	if (seen)
		filter.restoring = true;
	if (filter.building && (!seen || filter.place.at == PLACE_TABLE))
		return;
	build_after(
	    now - filter.restored_at < DISPUTE_MS ? DISPUTE_MS : SETTLE_MS);
	filter.restored_at = now;
}

void
filter_state(struct policy_state *state)
{
	state->enforced = filter.mirror != NULL && filter.state != TABLE_NONE &&
	    filter.problem.cause == CAUSE_NONE;
	state->closed = filter.state == TABLE_BLOCK_ALL;
	state->tiered =
	    filter.state != TABLE_NONE && has_chain(filter.live, SCRIPT_NODE);
	state->refused = filter.refused;
	state->restored = filter.restored;
	state->blocked = filter.blocked;
	if (filter_table() != NULL)
		state->blocked += denied_count(filter_table(), "blocked");
}

void
filter_problem(struct reason *why)
{
	char text[CAUSE_TEXT_MAX];

	*why = *ports_problem();
	if (filter.problem.cause != CAUSE_NONE)
		reason_set_detail(why, CAUSE_POLICIES_REFUSED, "%.300s",
		    reason_text(&filter.problem, text));
}
