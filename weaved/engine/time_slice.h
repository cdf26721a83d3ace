/*
 * Asks the scheduler for short time slices. The engine gets no more CPU time by
 * that, but gets it sooner: when a packet wakes a lane, it need not wait for
 * the end of a busy neighbour's slice. Linux 6.12 grants this to any user.
 */
#ifndef ENGINE_TIME_SLICE_H
#define ENGINE_TIME_SLICE_H

/* Call this before the lanes start, which inherit it. A refusal is ignored. */
void time_slice_shorten(void);

#endif
