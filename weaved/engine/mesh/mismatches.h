/*
 * Counts the handshakes that have failed because of the password. During a
 * rotation, a host tries its new password first, and its old one next. That is
 * no failure, so a mismatch counts only if its address has not authenticated
 * within MISMATCH_GRACE. Times are in ms.
 */
#ifndef ENGINE_MESH_MISMATCHES_H
#define ENGINE_MESH_MISMATCHES_H

#include "common/addr.h"

#define MISMATCH_GRACE 10000
#define MISMATCHES_MAX 1024 /* a host may dial that many peers at its start */

/* Begins as all zeros. */
struct mismatches {
	/* a ring of the last ones; the oldest counts when it is overwritten */
	struct mismatch {
		struct ipaddr addr;
		uint64_t counts_at; /* 0 if it was forgiven */
	} last[MISMATCHES_MAX];
	uint64_t added, forgiven;
};

void mismatches_add(
    struct mismatches *mismatches, struct ipaddr addr, uint64_t now);
/* Call this when a host at this address has proved the password. */
void mismatches_forgive(
    struct mismatches *mismatches, struct ipaddr addr, uint64_t now);
/* The count never decreases. */
uint64_t mismatches_count(const struct mismatches *mismatches, uint64_t now);

#endif
