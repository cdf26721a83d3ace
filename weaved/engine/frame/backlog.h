/*
 * Frames from the TAP that cannot be sent yet, in their order of arrival. They
 * lie one after the other in a buffer of fixed size.
 *
 * The backlog does not know what a frame waits for. backlog_retry() has each
 * frame forwarded again, and a frame that still cannot go is put back.
 */
#ifndef ENGINE_FRAME_BACKLOG_H
#define ENGINE_FRAME_BACKLOG_H

#include "weaved/engine/frame/frame.h"

/*
 * A source MAC address may take as much as stays free, and a destination half
 * as much. So one flow gets at most a third, and leaves room for all others.
 */
#define BACKLOG_BYTES (4 * 1024 * 1024)
#define BACKLOG_WAIT 5000 /* how long a frame waits, ms */
#define BACKLOG_WAIT_MAX 30000 /* the same with all extensions */

struct backlog;

/* Returns NULL if out of memory. */
struct backlog *backlog_new(void);
void backlog_free(struct backlog *backlog);
bool backlog_empty(const struct backlog *backlog);
/* Returns false if certainly no frame waits for this destination. */
bool backlog_may_have(const struct backlog *backlog, const uint8_t mac[6]);

/*
 * Keeps a copy of the frame, or of each segment of a super-frame. "extend" lets
 * its time begin again. Returns false if there is no room, or its time is over.
 */
bool backlog_put(struct backlog *backlog, const struct frame *frame,
    bool extend, uint64_t now);
/*
 * Calls forward() for each frame, decoded and with frame->waited. The frame
 * keeps its place if forward() gives it to backlog_put(), which meanwhile
 * refuses all other frames.
 */
void backlog_retry(struct backlog *backlog,
    void (*forward)(void *arg, struct frame *frame, uint64_t now), void *arg,
    uint64_t now);

#endif
