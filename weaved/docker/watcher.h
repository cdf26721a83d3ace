/*
 * Follows Docker's events and inspects the containers, because Docker does not
 * pass their names to the driver. The parent writes the requests; this process
 * reads the answers.
 */
#ifndef DOCKER_WATCHER_H
#define DOCKER_WATCHER_H

#include "weaved/privsep/dispatch.h"

void watcher_init(void);
/*
 * Begins to watch Docker, unless we do so already. Watching ends when Docker
 * stops. Call this function only if Docker is running or starting, because a
 * connection makes systemd start Docker.
 */
void watcher_start(void);
/* IMSG_DOCKER_ANSWER and IMSG_DOCKER_FAILED */
dispatch_handler watcher_handle_answer, watcher_handle_failed;

#endif
