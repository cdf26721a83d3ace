/* Answers the ICMP, TCP and UDP that "weavectl test" sends to a daemon. */
#ifndef ENGINE_FRAME_PING_H
#define ENGINE_FRAME_PING_H

#include "weaved/engine/frame/frame.h"

#define PING_MAX 65535 /* longest frame that is answered, bytes */

/* Returns true if the decoded frame is a whole request from one machine. */
bool ping_is_request(const struct frame *frame);
/* Writes the answer to such a frame, which has the same length. */
void ping_answer(const struct frame *frame, uint8_t out[PING_MAX]);

#endif
