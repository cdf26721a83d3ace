/*
 * Garbage collection of orphans: a container that exits while weaved is stopped
 * leaves its veth pair and its address behind, because Docker eventually stops
 * retrying the driver.
 */
#ifndef DOCKER_ORPHANS_H
#define DOCKER_ORPHANS_H

/* Begins to remove these pairs and to release their addresses. */
void orphans_remove(void);

#endif
