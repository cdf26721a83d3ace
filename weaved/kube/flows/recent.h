/*
 * The file "recent-flows": what the next daemon needs to go on where this one
 * has stopped. That daemon reads the kernel's last minute again, so it must
 * know the pods that have ended meanwhile.
 */
#ifndef KUBE_FLOWS_RECENT_H
#define KUBE_FLOWS_RECENT_H

#include "weaved/kube/flows/flows.h"

struct recent {
	/* when the trail last got the kernel's flows, or 0 without a trail */
	int64_t read_at;
	uint64_t left_out; /* lines that no LeftOut has counted yet */
};

/*
 * Writes lines of JSON with the ended pods from the number "first" on, the
 * waiting connections, and "recent". They may be appended to earlier ones.
 */
void recent_print(const struct flows *flows, size_t first, struct recent recent,
    int64_t now, FILE *out);
/* Gives a new record its pods and connections. Skips damaged lines. */
struct recent recent_parse(
    struct flows *flows, const char *text, size_t len, int64_t now);

#endif
