/*
 * A witness follows a probe through one network namespace. A pod can write the
 * rules and counters that it reads there, so it is a process of its own, and
 * confined (confine.c). Nothing that it reports is trusted.
 */
#ifndef WEAVECTL_DOCTOR_WITNESS_H
#define WEAVECTL_DOCTOR_WITNESS_H

#include <sys/types.h>

#include "weavectl/doctor/drops.h"
#include "weavectl/doctor/nftrace.h"

/* The fields are as in struct nftrace. Texts are empty if nothing was found. */
struct witness_result {
	uint8_t traced; /* 0 if the kernel cannot trace */
	uint8_t seen, answered, dropped_answer;
	int32_t out;
	struct ipaddr source;
	struct endpoint destination;
	char dropped[NFTRACE_TEXT_MAX], translated[NFTRACE_TEXT_MAX];
	char counter[DROPS_NAME_MAX]; /* the one that has risen most */
	int32_t counter_link; /* an index, or 0 */
};

struct witness {
	pid_t pid;
	int fd;
};

/*
 * Starts a witness in the namespace "ns", or in ours if that is -1. Returns
 * when it is ready for the probe, or has failed.
 */
void witness_start(
    struct witness *witness, int ns, const struct nftrace *probe);
/*
 * Returns true if the witness has sent its result or has died. It sends the
 * result early if a rule has dropped the probe.
 */
bool witness_has_ended(const struct witness *witness);
/* Ends the witness. If it has failed or takes too long, *result is all zero. */
void witness_finish(struct witness *witness, struct witness_result *result);

#endif
