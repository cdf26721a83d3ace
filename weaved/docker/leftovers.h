/*
 * A container that ends while weaved is stopped leaves its veth pair and its
 * address behind, because Docker gives up calling the driver after a while.
 */
#ifndef DOCKER_LEFTOVERS_H
#define DOCKER_LEFTOVERS_H

/* Begins to remove these pairs and to release their addresses. */
void leftovers_remove(void);

#endif
