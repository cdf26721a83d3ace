/*
 * Key exchanges that have started and not finished (protocol.md 8). Each
 * has a random handle, with which it can be finished once, within 5 s. The
 * secrets of the exchange are kept in locked memory and wiped with the handle.
 * penalty.h limits how often exchanges may begin and fail. Times are
 * milliseconds of CLOCK_MONOTONIC.
 */
#ifndef PARENT_EXCHANGE_HANDLES_H
#define PARENT_EXCHANGE_HANDLES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/parent/exchange/penalty.h"

#define HANDLE_MS 5000
#define HANDLES_MAX 1024
/*
 * The HANDLES_MAX slots for exchanges are divided among three groups: peers
 * that we dial, known sources that dial us, and unknown sources that dial us
 * (penalty_is_unknown_src()). So no group can use up the slots of another.
 */
#define HANDLES_OUTBOUND_MAX (HANDLES_MAX / 4)
#define HANDLES_INBOUND_MAX (HANDLES_MAX - HANDLES_OUTBOUND_MAX)
#define HANDLES_UNKNOWN_MAX (HANDLES_INBOUND_MAX / 2)
/* maximum number of unfinished exchanges with one address that dialled us */
#define HANDLES_SOURCE_MAX 2

/* The other side of an exchange. */
struct kx_remote {
	struct ipaddr addr;
	bool outbound; /* we dialled the peer */
	bool known; /* the address belongs to a target (targets.h) */
};

/* First member of the structure in which a key exchange keeps its data. */
struct handle {
	uint32_t id; /* id of the exchange, or 0 if the slot is free */
	struct ipaddr addr;
	struct ipaddr source; /* address to which the limits charge it */
	bool outbound;
	bool unknown_src; /* penalty_is_unknown_src() at the start */
	bool charged; /* the exchange counts as failed until it succeeds */
	uint64_t started; /* ms */
};

struct handles {
	uint8_t *slots; /* locked memory for HANDLES_MAX exchanges */
	size_t size; /* memory of one exchange, bytes */
	struct penalty penalty;
};

/*
 * Each exchange gets "size" bytes for its data, which begin with a struct
 * handle. Returns false if there is no memory.
 */
bool handles_init(struct handles *handles, size_t size);
void handles_free(struct handles *handles);
size_t handles_used(const struct handles *handles);
/*
 * Begins a key exchange. Returns the structure for its data, in which only the
 * struct handle is filled in. If the exchange may not begin, returns NULL and
 * writes the reason to *refused. If "charge" is true, the exchange counts as
 * failed until it succeeds.
 */
void *handles_start(struct handles *handles, const struct kx_remote *remote,
    bool charge, uint64_t now, enum penalty_verdict *refused);
/* Returns NULL if there is no such exchange, or if its time is over. */
void *handles_find(struct handles *handles, uint32_t id, uint64_t now);
/*
 * Counts the exchange as failed until it succeeds, unless handles_start() has
 * already done so.
 */
enum penalty_verdict handles_charge(
    struct handles *handles, struct handle *handle, uint64_t now);
/*
 * Ends an exchange and frees its slot. If "succeeded" is true, and
 * handles_start() or handles_charge() has counted the exchange as failed,
 * refunds that failure.
 */
void handles_end(struct handles *handles, struct handle *handle, bool succeeded,
    uint64_t now);
/*
 * Ends the exchange with this id, if there is one. If the exchange was counted
 * as failed, that does not change.
 */
void handles_cancel(struct handles *handles, uint32_t id);

#endif
