/* The lines of JSON that kube makes and the parent writes to the log. */
#ifndef IPC_TRAIL_H
#define IPC_TRAIL_H

/* A node writes one line in TRAIL_LINE_MS, after a burst of so many lines. */
#define TRAIL_LINE_MS 50
#define TRAIL_BURST 2000

/* The same for the node's report. */
#define LOGGED_REPORT_MS 60000
#define LOGGED_REPORT_BURST 10
#define LOGGED_REPORT_MAX \
	(512 << 10) /* its longest line, with the NUL, bytes */

#endif
