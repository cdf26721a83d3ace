/*
 * Follows Docker's events and inspects the containers, because Docker does not
 * pass their names to the driver. When Docker 26 stops, it waits 5 s for us, as
 * for any reader of its events.
 */
#ifndef DOCKER_WATCHER_H
#define DOCKER_WATCHER_H

#include <stdbool.h>

void watcher_init(void);
/*
 * Begins to watch Docker, unless we do so already. Watching ends when Docker
 * stops. Call this function only if Docker is running or starting (dockerd.h).
 * "for_container" is true if one needs its names now; a failure is then a
 * warning.
 */
void watcher_start(bool for_container);
/*
 * Returns 0 unless we wait for Docker's first answer, as we do while it starts.
 * Otherwise returns a number that is new for each such wait.
 */
unsigned watcher_awaits_docker(void);

#endif
