/*
 * A link with delay, loss, a rate and a queue, between two TAP devices. Many
 * kernels lack netem, so a process passes the frames.
 */
#ifndef REGRESS_LIB_TRAFFIC_WIRE_H
#define REGRESS_LIB_TRAFFIC_WIRE_H

/* What happens to frames in each direction. ARP and its like are not lost. */
struct wire_shape {
	unsigned delay; /* ms */
	unsigned loss; /* per cent */
	unsigned rate; /* kbit/s, or 0 for any */
	unsigned queue; /* a frame that would wait longer is dropped, ms */
};

/* Makes a TAP device in the caller's network namespace. Returns -1 on error. */
int wire_tap(const char *name);
/* Passes frames for ever. Another process may change *shape meanwhile. */
_Noreturn void wire_run(
    const int taps[2], const volatile struct wire_shape *shape);

#endif
