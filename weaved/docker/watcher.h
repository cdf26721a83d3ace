/*
 * Follows Docker's events and inspects the containers, because the driver is
 * told no names. The parent writes the requests; this process reads the
 * answers.
 */
#ifndef DOCKER_WATCHER_H
#define DOCKER_WATCHER_H

#include "weaved/dispatch.h"

void watcher_init(void);
/*
 * Begins to watch, unless it does already. It ends when Docker does. Call this
 * only if Docker runs, because a connection makes systemd start it.
 */
void watcher_start(void);
/* IMSG_DOCKER_ANSWER and IMSG_DOCKER_FAILED */
dispatch_handler watcher_handle_answer, watcher_handle_failed;

#endif
