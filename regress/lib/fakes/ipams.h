/*
 * IPAM allocators wired together in one process, under one fake clock, each
 * with its own simulated disk. Messages and disk writes wait until the test
 * lets them through, so that it can kill a node, cut a connection or reorder
 * messages between any two steps.
 */
#ifndef LIB_FAKES_IPAMS_H
#define LIB_FAKES_IPAMS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/engine/ipam/allocator.h"

#define IPAMS_MAX 8
#define IPAMS_MESSAGES_MAX 4096
#define IPAMS_ANSWERS_MAX 64
#define IPAMS_PORTS_MAX 32

struct ipams;

struct ipam_node {
	struct ipams *ipams;
	struct ipam *ipam; /* NULL if not running */
	struct ipam_conf conf;
	unsigned group; /* only nodes of the same group reach each other */
	uint8_t *disk;
	size_t disk_len;
	uint8_t *write; /* disk write in progress, or NULL */
	size_t write_len;
	bool disk_full;
	/* number of a look that "ports" has yet to answer, or 0 */
	uint32_t scanning;
	struct ipam_in_use ports[IPAMS_PORTS_MAX];
	size_t nports;
	uint32_t targets;
	/* The latest answers, by request number: */
	struct {
		uint32_t request;
		struct reason refusal; /* CAUSE_NONE after success */
		struct ipam_answer answer;
	} answers[IPAMS_ANSWERS_MAX];
	/* number of other nodes' broadcasts that this node forwarded */
	unsigned relays;
	const char *damaged;
	uint64_t removed; /* argument of the last ops->removed */
	uint32_t hidden; /* argument of the last ops->hide */
};

struct ipams_message {
	uint64_t to;
	uint64_t from;
	bool gossip, broadcast;
	/*
	 * Data of a unicast, or NULL for gossip. Gossip is composed only when
	 * the message is delivered.
	 */
	uint8_t *data;
	size_t len;
};

struct ipams {
	uint64_t now;
	uint64_t seed;
	size_t n;
	struct ipam_node nodes[IPAMS_MAX];
	struct ipams_message messages[IPAMS_MESSAGES_MAX];
	size_t nmessages;
	uint64_t uids;
	/* If set, called for every answer. */
	void (*answered)(struct ipam_node *node, uint32_t request,
	    const struct ipam_answer *answer);
	/* If set, called for each unicast. Returns true to drop the message. */
	bool (*drop)(const struct ipams_message *message);
};

/*
 * Prepares n nodes named 0a:...:01 and up, with the range 10.32.0.0/24 and the
 * setting "ipalloc-init: consensus=n". Does not start them.
 */
void ipams_init(struct ipams *ipams, size_t n, uint64_t seed);
void ipams_free(struct ipams *ipams);
void ipams_start(struct ipams *ipams, size_t i);
void ipams_start_all(struct ipams *ipams);
/*
 * Starts n nodes whose configuration divides the range among them. Node 0 gets
 * the first part.
 */
void ipams_start_seeded(struct ipams *ipams, size_t n);
/* Kills a node as SIGKILL does: it loses everything that is not on its disk. */
void ipams_kill(struct ipams *ipams, size_t i);
uint32_t ipams_random(struct ipams *ipams, uint32_t bound);
/*
 * Delivers one waiting message, chosen at random. Returns false if no message
 * waits.
 */
bool ipams_deliver(struct ipams *ipams);
/* Completes the disk write that node i has in progress. */
bool ipams_write(struct ipams *ipams, size_t i);
/* Node i sends gossip to all nodes that it reaches. */
void ipams_gossip(struct ipams *ipams, size_t i);
/*
 * Delivers messages, completes disk writes and answers the nodes' questions
 * about ports of the bridge, until there is nothing left to do.
 */
void ipams_converge(struct ipams *ipams);
/*
 * Lets this much time pass. Meanwhile, calls ipam_tick() every second, lets the
 * nodes send gossip periodically, delivers messages and completes disk writes.
 */
void ipams_run(struct ipams *ipams, uint64_t ms);

/*
 * Make a request and wait up to 60 s for its answer. They return 0 or false if
 * the request failed; ipams_refusal() then says why.
 */
uint32_t ipams_allocate(struct ipams *ipams, size_t i, const char *id);
bool ipams_claim(struct ipams *ipams, size_t i, const char *id, uint32_t addr);
bool ipams_release(struct ipams *ipams, size_t i, const char *id);
/* Allocates an address as the CNI plugin does, and makes a port with it. */
uint32_t ipams_pod(struct ipams *ipams, size_t i, const char *id);
/* Waits as they do, for a request that the test has made itself. */
bool ipams_wait(struct ipams *ipams, size_t i, uint32_t request);
/* Adds a port to the bridge. It is foreign if its id begins with "port:". */
void ipams_plug(struct ipams *ipams, size_t i, const char *id, uint32_t addr);
size_t ipams_warnings(struct ipams *ipams, size_t i, enum cause cause);
const struct ipam_answer *ipams_answer(
    const struct ipams *ipams, size_t i, uint32_t request);
const struct reason *ipams_refusal(const struct ipams *ipams);
/* Returns how many addresses peer j owns according to node i. */
uint32_t ipams_owned(struct ipams *ipams, size_t i, size_t j);
struct ctl_ipam ipams_status(struct ipams *ipams, size_t i);
uint64_t ipams_counter(struct ipams *ipams, size_t i, const char *name);
/* Returns true if all running nodes have the same ring. */
bool ipams_agree(struct ipams *ipams);
/*
 * Returns how many address conflicts node i reports. If text is not NULL,
 * counts only those whose message contains it.
 */
size_t ipams_conflicts(struct ipams *ipams, size_t i, const char *text);

#endif
