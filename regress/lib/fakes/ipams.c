#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <atf-c.h>

#include "regress/lib/fakes/ipams.h"
#include "weaved/engine/ipam/messages.h"

/* request number that ipams_allocate() and similar functions use */
#define REQUEST 7

/* What ask() found in the status of a node. */
struct count {
	uint64_t peer;
	uint32_t owned;
	const char *name;
	uint64_t value;
	size_t conflicts;
	enum cause cause;
	size_t warnings; /* with that cause */
	struct ctl_ipam status;
};

static struct reason last_refusal;

static struct ipam_node *node_by_name(struct ipams *, uint64_t);
static bool reaches(const struct ipam_node *, const struct ipam_node *);
static void post(
    struct ipam_node *, uint64_t, bool, bool, const void *, size_t);
static void count_row(void *, uint32_t, const void *);
static void emit(void *, uint32_t, const void *, size_t);
static struct count ask(struct ipams *, size_t, uint64_t, const char *);
static bool same_ring(const struct ring *, const struct ring *);

uint32_t
ipams_random(struct ipams *ipams, uint32_t bound)
{
	/* splitmix64 */
	uint64_t z = ipams->seed += UINT64_C(0x9e3779b97f4a7c15);

	z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
	z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
	return (uint32_t)((z ^ z >> 31) % bound);
}

static struct ipam_node *
node_by_name(struct ipams *ipams, uint64_t peer_id)
{
	for (size_t i = 0; i < ipams->n; i++)
		if (ipams->nodes[i].conf.peer_id == peer_id)
			return &ipams->nodes[i];
	return NULL;
}

static bool
reaches(const struct ipam_node *a, const struct ipam_node *b)
{
	return a != b && b != NULL && b->ipam != NULL && a->group == b->group;
}

static void
post(struct ipam_node *from, uint64_t to, bool gossip, bool broadcast,
    const void *data, size_t len)
{
	struct ipams *ipams = from->ipams;
	struct ipams_message *message;

	if (ipams->nmessages == IPAMS_MESSAGES_MAX)
		return;
	message = &ipams->messages[ipams->nmessages++];
	*message = (struct ipams_message){
	    to, from->conf.peer_id, gossip, broadcast, NULL, len};
	if (data == NULL)
		return;
	message->data = malloc(len);
	memcpy(message->data, data, len);
	if (ipams->drop != NULL && ipams->drop(message)) {
		free(message->data);
		ipams->nmessages--;
	}
}

static bool
op_unicast(void *arg, uint64_t peer, const uint8_t *data, size_t len)
{
	struct ipam_node *node = arg;

	if (!reaches(node, node_by_name(node->ipams, peer)))
		return false;
	post(node, peer, false, false, data, len);
	return true;
}

static void
op_broadcast(void *arg, uint64_t source)
{
	struct ipam_node *node = arg;
	struct ipams *ipams = node->ipams;

	if (source != node->conf.peer_id) {
		node->relays++;
		return;
	}
	for (size_t i = 0; i < ipams->n; i++)
		if (reaches(node, &ipams->nodes[i]))
			post(node, ipams->nodes[i].conf.peer_id, false, true,
			    NULL, 0);
}

static bool
op_known(void *arg, uint64_t peer)
{
	struct ipam_node *node = arg;

	return peer == node->conf.peer_id ||
	    reaches(node, node_by_name(node->ipams, peer));
}

static uint32_t
op_targets(void *arg)
{
	return ((struct ipam_node *)arg)->targets;
}

static void
op_save(void *arg, const uint8_t *data, size_t len)
{
	struct ipam_node *node = arg;

	ATF_REQUIRE(node->write == NULL);
	node->write = malloc(len);
	memcpy(node->write, data, len);
	node->write_len = len;
}

static void
op_answer(void *arg, uint32_t request, const struct ipam_answer *answer)
{
	struct ipam_node *node = arg;
	size_t slot = request % IPAMS_ANSWERS_MAX;

	node->answers[slot].request = request;
	node->answers[slot].answer = *answer;
	node->answers[slot].refusal =
	    answer->refusal == NULL ? *REASON(NONE) : *answer->refusal;
	if (node->ipams->answered != NULL)
		node->ipams->answered(node, request, answer);
}

static uint32_t
op_random(void *arg, uint32_t bound)
{
	return ipams_random(((struct ipam_node *)arg)->ipams, bound);
}

static int64_t
op_wall(void *arg)
{
	return (int64_t)(((struct ipam_node *)arg)->ipams->now / 1000);
}

static void
op_scan(void *arg, uint32_t number)
{
	((struct ipam_node *)arg)->scanning = number;
}

static void
op_released(void *arg, const char *id, uint32_t addr, bool shared)
{
}

static void
op_removed(void *arg, uint64_t peer)
{
	((struct ipam_node *)arg)->removed = peer;
}

static bool
op_hide(void *arg, uint32_t addr)
{
	((struct ipam_node *)arg)->hidden = addr;
	return true;
}

/* Each port in reach that has the address answers at once. */
static void
op_probe(void *arg, uint32_t addr)
{
	struct ipam_node *node = arg, *other = node->ipams->nodes;

	for (; other < node->ipams->nodes + node->ipams->n; other++) {
		if (other != node && !reaches(node, other))
			continue;
		if (other != node)
			ipam_recv_arp(
			    other->ipam, addr, 0, node->conf.peer_id, false);
		for (size_t i = 0; i < other->nports; i++)
			if (other->ports[i].addr == addr)
				ipam_recv_arp(node->ipam, addr, i,
				    other->conf.peer_id, true);
	}
}

static const struct ipam_ops ops = {
    .unicast = op_unicast,
    .broadcast = op_broadcast,
    .known = op_known,
    .runs = op_known,
    .targets = op_targets,
    .save = op_save,
    .answer = op_answer,
    .random = op_random,
    .wall = op_wall,
    .scan = op_scan,
    .released = op_released,
    .removed = op_removed,
    .hide = op_hide,
    .probe = op_probe,
};

void
ipams_init(struct ipams *ipams, size_t n, uint64_t seed)
{
	memset(ipams, 0, sizeof(*ipams));
	ipams->now = 1000;
	ipams->seed = seed;
	ipams->n = n;
	for (size_t i = 0; i < n; i++) {
		struct ipam_node *node = &ipams->nodes[i];

		node->ipams = ipams;
		node->conf.peer_id = UINT64_C(0x0a0000000001) + i;
		snprintf(node->conf.nickname, sizeof(node->conf.nickname),
		    "host%zu", i + 1);
		ATF_REQUIRE(subnet_parse("10.32.0.0/24", &node->conf.range));
		node->conf.subnet = node->conf.range;
		node->conf.count = (uint32_t)n;
	}
}

void
ipams_free(struct ipams *ipams)
{
	for (size_t i = 0; i < ipams->n; i++) {
		ipams_kill(ipams, i);
		free(ipams->nodes[i].disk);
	}
	for (size_t i = 0; i < ipams->nmessages; i++)
		free(ipams->messages[i].data);
}

void
ipams_start(struct ipams *ipams, size_t i)
{
	struct ipam_node *node = &ipams->nodes[i];

	node->conf.uid = ++ipams->uids;
	node->ipam = ipam_new(&node->conf, &ops, node, node->disk,
	    node->disk_len, &node->damaged, ipams->now);
	ATF_REQUIRE(node->ipam != NULL);
	node->scanning = 0;
	ipam_set_in_use(node->ipam, node->ports, node->nports, ipams->now);
	ipam_tick(node->ipam, ipams->now);
	/* As after every new connection, both ends send gossip. */
	ipams_gossip(ipams, i);
	for (size_t j = 0; j < ipams->n; j++)
		if (reaches(node, &ipams->nodes[j]))
			post(&ipams->nodes[j], node->conf.peer_id, true, false,
			    NULL, 0);
}

void
ipams_start_all(struct ipams *ipams)
{
	for (size_t i = 0; i < ipams->n; i++)
		ipams_start(ipams, i);
	ipams_converge(ipams);
}

void
ipams_kill(struct ipams *ipams, size_t i)
{
	struct ipam_node *node = &ipams->nodes[i];

	ipam_free(node->ipam);
	node->ipam = NULL;
	free(node->write);
	node->write = NULL;
}

void
ipams_gossip(struct ipams *ipams, size_t i)
{
	struct ipam_node *node = &ipams->nodes[i];

	for (size_t j = 0; j < ipams->n; j++)
		if (node->ipam != NULL && reaches(node, &ipams->nodes[j]))
			post(node, ipams->nodes[j].conf.peer_id, true, false,
			    NULL, 0);
}

bool
ipams_deliver(struct ipams *ipams)
{
	struct ipams_message message;
	struct ipam_node *from, *to;
	const uint8_t *data;
	size_t i, len;

	if (ipams->nmessages == 0)
		return false;
	i = ipams_random(ipams, (uint32_t)ipams->nmessages);
	message = ipams->messages[i];
	ipams->messages[i] = ipams->messages[--ipams->nmessages];
	from = node_by_name(ipams, message.from);
	to = node_by_name(ipams, message.to);
	if (from == NULL || from->ipam == NULL || !reaches(from, to)) {
		free(message.data);
		return true;
	}
	if (message.gossip || message.broadcast) {
		data = ipam_gossip(from->ipam, &len);
		ipam_receive(to->ipam,
		    message.broadcast ? message.from : PEER_ID_UNKNOWN, data,
		    len, ipams->now);
	} else
		ipam_receive_unicast(to->ipam, message.from, message.data,
		    message.len, ipams->now);
	free(message.data);
	return true;
}

bool
ipams_write(struct ipams *ipams, size_t i)
{
	struct ipam_node *node = &ipams->nodes[i];

	if (node->write == NULL)
		return false;
	if (node->disk_full) {
		free(node->write);
		node->write = NULL;
		ipam_saved(node->ipam, "No space left on device", ipams->now);
		return true;
	}
	free(node->disk);
	node->disk = node->write;
	node->disk_len = node->write_len;
	node->write = NULL;
	ipam_saved(node->ipam, NULL, ipams->now);
	return true;
}

static bool
answer_scan(struct ipams *ipams, struct ipam_node *node)
{
	uint32_t number = node->scanning;

	if (number == 0 || node->ipam == NULL)
		return false;
	node->scanning = 0;
	ipam_set_ports(
	    node->ipam, number, node->ports, node->nports, ipams->now);
	return true;
}

void
ipams_converge(struct ipams *ipams)
{
	bool busy;

	do {
		busy = ipams_deliver(ipams);
		for (size_t i = 0; i < ipams->n; i++) {
			busy |= ipams_write(ipams, i);
			busy |= answer_scan(ipams, &ipams->nodes[i]);
		}
	} while (busy);
}

void
ipams_run(struct ipams *ipams, uint64_t ms)
{
	uint64_t end = ipams->now + ms;

	while (ipams->now < end) {
		ipams->now += 1000;
		for (size_t i = 0; i < ipams->n; i++) {
			if (ipams->nodes[i].ipam == NULL)
				continue;
			ipam_tick(ipams->nodes[i].ipam, ipams->now);
			if (ipams->now / 1000 % 30 == i)
				ipams_gossip(ipams, i);
		}
		ipams_converge(ipams);
	}
}

const struct ipam_answer *
ipams_answer(const struct ipams *ipams, size_t i, uint32_t request)
{
	size_t slot = request % IPAMS_ANSWERS_MAX;

	if (ipams->nodes[i].answers[slot].request != request)
		return NULL;
	return &ipams->nodes[i].answers[slot].answer;
}

bool
ipams_wait(struct ipams *ipams, size_t i, uint32_t request)
{
	size_t slot = request % IPAMS_ANSWERS_MAX;

	ipams_converge(ipams);
	for (int s = 0; s < 61; s++)
		if (ipams_answer(ipams, i, request) == NULL)
			ipams_run(ipams, 1000);
	ATF_REQUIRE_MSG(ipams_answer(ipams, i, request) != NULL, "no answer");
	last_refusal = ipams->nodes[i].answers[slot].refusal;
	ipams->nodes[i].answers[slot].request = 0;
	return last_refusal.cause == CAUSE_NONE;
}

const struct reason *
ipams_refusal(const struct ipams *ipams)
{
	return &last_refusal;
}

uint32_t
ipams_allocate(struct ipams *ipams, size_t i, const char *id)
{
	struct subnet none = {0};

	ipam_allocate(ipams->nodes[i].ipam, REQUEST, IPAM_POD, id, none,
	    ipams->now + 60000, ipams->now);
	return ipams_wait(ipams, i, REQUEST)
	    ? ipams->nodes[i].answers[REQUEST].answer.addr
	    : 0;
}

bool
ipams_claim(struct ipams *ipams, size_t i, const char *id, uint32_t addr)
{
	ipam_claim(ipams->nodes[i].ipam, REQUEST, IPAM_POD, id, addr, 24,
	    ipams->now + 60000, ipams->now);
	return ipams_wait(ipams, i, REQUEST);
}

bool
ipams_release(struct ipams *ipams, size_t i, const char *id)
{
	ipam_release(
	    ipams->nodes[i].ipam, REQUEST, IPAM_POD, id, 0, ipams->now);
	return ipams_wait(ipams, i, REQUEST);
}

static void
count_row(void *arg, uint32_t type, const void *data)
{
	struct count *count = arg;

	if (type == CTL_IPAM)
		memcpy(&count->status, data, sizeof(count->status));
	else if (type == CTL_IPAM_PEER) {
		const struct ctl_ipam_peer *row = data;

		if (row->peer == count->peer)
			count->owned = row->addresses;
	} else if (type == CTL_COUNTER) {
		const struct ctl_counter *row = data;

		if (count->name != NULL && strcmp(row->name, count->name) == 0)
			count->value = row->value;
	} else if (type == CTL_IPAM_CONFLICT) {
		const struct ctl_ipam_conflict *row = data;

		if (count->name == NULL ||
		    strstr(row->text, count->name) != NULL)
			count->conflicts++;
	}
}

static void
emit(void *arg, uint32_t type, const void *row, size_t len)
{
	ATF_REQUIRE_MSG(ctl_valid(type, row, len), "row of type %u", type);
	count_row(arg, type, row);
}

static struct count
ask(struct ipams *ipams, size_t i, uint64_t peer, const char *name)
{
	struct count count = {.peer = peer, .name = name};

	ipam_show(
	    ipams->nodes[i].ipam, CTL_SHOW_REPORT, emit, &count, ipams->now);
	return count;
}

uint32_t
ipams_owned(struct ipams *ipams, size_t i, size_t j)
{
	return ask(ipams, i, ipams->nodes[j].conf.peer_id, NULL).owned;
}

struct ctl_ipam
ipams_status(struct ipams *ipams, size_t i)
{
	return ask(ipams, i, 0, NULL).status;
}

uint64_t
ipams_counter(struct ipams *ipams, size_t i, const char *name)
{
	return ask(ipams, i, 0, name).value;
}

size_t
ipams_conflicts(struct ipams *ipams, size_t i, const char *text)
{
	return ask(ipams, i, 0, text).conflicts;
}

static void
count_finding(void *arg, const struct reason *why)
{
	struct count *count = arg;

	count->warnings += why->cause == count->cause;
}

size_t
ipams_warnings(struct ipams *ipams, size_t i, enum cause cause)
{
	struct count count = {.cause = cause};

	ipam_findings(ipams->nodes[i].ipam, count_finding, &count, ipams->now);
	return count.warnings;
}

void
ipams_plug(struct ipams *ipams, size_t i, const char *id, uint32_t addr)
{
	struct ipam_node *node = &ipams->nodes[i];
	struct ipam_in_use *port = &node->ports[node->nports];

	ATF_REQUIRE(node->nports++ < IPAMS_PORTS_MAX);
	*port = (struct ipam_in_use){.addr = addr,
	    .len = 24,
	    .foreign = strncmp(id, CTL_PORT_ID, strlen(CTL_PORT_ID)) == 0};
	strlcpy(port->id, id, sizeof(port->id));
}

uint32_t
ipams_pod(struct ipams *ipams, size_t i, const char *id)
{
	uint32_t addr;

	ipam_allocate(ipams->nodes[i].ipam, REQUEST, IPAM_BRIDGED, id,
	    (struct subnet){0}, ipams->now + 60000, ipams->now);
	if (!ipams_wait(ipams, i, REQUEST))
		return 0;
	addr = ipams->nodes[i].answers[REQUEST].answer.addr;
	ipams_plug(ipams, i, id, addr);
	return addr;
}

static bool
same_ring(const struct ring *a, const struct ring *b)
{
	if (a->nentries != b->nentries)
		return false;
	for (size_t i = 0; i < a->nentries; i++)
		if (a->entries[i].token != b->entries[i].token ||
		    a->entries[i].peer != b->entries[i].peer)
			return false;
	return true;
}

bool
ipams_agree(struct ipams *ipams)
{
	struct ipam_state first, other;
	const uint8_t *data;
	bool have = false, same = true;
	size_t len;

	for (size_t i = 0; i < ipams->n; i++) {
		if (ipams->nodes[i].ipam == NULL)
			continue;
		data = ipam_gossip(ipams->nodes[i].ipam, &len);
		ATF_REQUIRE(ipam_state_decode(&other, data, len) == NULL);
		if (!have)
			first = other;
		else {
			same = same && same_ring(&first.ring, &other.ring);
			ipam_state_free(&other);
		}
		have = true;
	}
	if (have)
		ipam_state_free(&first);
	return same;
}

void
ipams_start_seeded(struct ipams *ipams, size_t n)
{
	ipams_init(ipams, n, 1);
	for (size_t i = 0; i < n; i++) {
		ipams->nodes[i].conf.init = IPAM_INIT_SEED;
		ipams->nodes[i].conf.nseeds = n;
		for (size_t j = 0; j < n; j++)
			ipams->nodes[i].conf.seeds[j] =
			    ipams->nodes[j].conf.peer_id;
	}
	ipams_start_all(ipams);
}
