/*
 * The RTT and the loss of one path, estimated from pings as in RFC 9002,
 * section 5. RTTs are in microseconds, all other times in ms. A zeroed
 * structure has no samples.
 */
#ifndef ENGINE_SLEEVE_RTT_ESTIMATE_H
#define ENGINE_SLEEVE_RTT_ESTIMATE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/addr.h"

#define ESTIMATE_RECENT 8 /* RTT samples that count as recent */
#define ESTIMATE_PINGS 16 /* minimum of pings to evaluate a path */
#define ESTIMATE_MISSING 3 /* unanswered pings in a row that rule a path out */
#define ESTIMATE_GAP 2500 /* frames that are further apart are no flow, ms */
/* RTT differences below this are ignored, us. */
#define ESTIMATE_NEAR 10000

/* A run of samples that are all clearly above the lowest RTT. */
struct rtt_rise {
	uint64_t since;
	uint32_t lowest; /* minimum of these samples; 0 if there is no run */
	uint32_t pings, lost; /* during the run */
	bool loaded; /* see estimate_note_load() */
};

struct estimate {
	uint32_t smoothed;
	uint32_t variation;
	uint32_t lowest; /* minimum of the samples on the present route */
	struct rtt_rise rise;
	uint32_t recent[ESTIMATE_RECENT];
	uint32_t samples; /* number of RTT samples so far */
	uint16_t pings; /* number of the next ping */
	uint8_t history_len; /* how many bits of "answered" are valid */
	uint64_t answered; /* bit 0: the last ping was answered, and so on */
	uint64_t sampled; /* time of the last answer */
};

/*
 * The loss of datagrams with frames, which pings can miss: a policer, for
 * example, lets small packets pass. The peer reports how many datagrams it has
 * got, and each interval compares that with the number sent.
 */
struct frame_loss {
	uint32_t sent; /* datagrams in this interval */
	uint32_t reported; /* the peer's count at its beginning */
	uint64_t began; /* 0 before the first report */
	unsigned intervals; /* lossy ones in a row */
	unsigned loss; /* in the last one, per thousand */
};

/* What is known about the paths of one connection's packets. */
struct estimates {
	struct estimate direct; /* by UDP, between these two addresses */
	struct ipaddr local;
	struct endpoint remote;
	struct estimate fallback; /* through a relay, or by TCP */
	uint64_t active; /* when frames last flowed, rather than came singly */
	bool loaded; /* our own frames may fill the path's queues */
	/* packets have just passed, and the path is not suspected */
	bool lively;
	unsigned frame_loss; /* see frame_loss_get() */
};

/* Counts a ping, and returns its number. */
uint16_t estimate_ping(struct estimate *estimate, uint64_t now);
/* Call this for the answer to the ping with this number. */
void estimate_answer(
    struct estimate *estimate, uint16_t number, uint32_t rtt, uint64_t now);
/* Call this while our own frames may fill a queue. */
void estimate_note_load(struct estimate *estimate);
/* Adds the RTT of a ping that does not count towards the loss. */
void estimate_sample(struct estimate *estimate, uint32_t rtt, uint64_t now);

/* Returns after how many ms an answer is overdue. */
uint32_t estimate_timeout(const struct estimate *estimate);
/* Returns the lowest recent RTT, or 0 if there is none. */
uint32_t estimate_floor(const struct estimate *estimate);
/* Returns how many of the latest pings in a row have no answer yet. */
unsigned estimate_missing(const struct estimate *estimate);
/* Returns the recent loss of pings or their answers, per thousand. */
unsigned estimate_loss(const struct estimate *estimate);
/* Returns true if pings were lost on several occasions, the last one lately. */
bool estimate_keeps_losing(const struct estimate *estimate);

/* Returns true if any traffic fills a queue, such as a backup. */
bool estimate_queues(const struct estimate *estimate);
/* Returns true if our own frames fill a queue, and so may cause the loss. */
bool estimate_congested(const struct estimate *estimate, bool loaded);
/* Returns true if a path loses so much that any much cleaner one is better. */
bool estimate_lossy(const struct estimate *estimate);
/* Returns true if a path loses enough to make relays worth measuring. */
bool estimate_impaired(const struct estimate *estimate);

/* Takes the peer's count of our datagrams. */
void frame_loss_report(struct frame_loss *frames, uint32_t count, uint64_t now);
/* Returns the loss per thousand if it is high and lasting, otherwise 0. */
unsigned frame_loss_get(const struct frame_loss *frames, uint64_t now);

/* What another path is, compared with the direct path in use. */
enum standing {
	OTHER_RELAY,
	OTHER_DETOUR, /* a relay that frames take already */
	OTHER_PAIR,
	OTHER_PREFERRED /* a pair with preferred addresses */
};
/* Returns true if frames should take the other path. */
bool estimate_better(const struct estimate *other, enum standing standing,
    const struct estimate *used, bool loaded);

#endif
