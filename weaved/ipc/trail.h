/* The trail of flows, which kube makes and the parent writes to the log. */
#ifndef IPC_TRAIL_H
#define IPC_TRAIL_H

/* A node writes one line in TRAIL_LINE_MS, after a burst of so many lines. */
#define TRAIL_LINE_MS 50
#define TRAIL_BURST 2000

#endif
