/*
 * The line ipalloc-default-subnet that init or join has written into
 * weaved.conf. A comment above it tells it from a line of the operator, to
 * whose settings it yields.
 */
#ifndef COMMON_FILES_INIT_SUBNET_H
#define COMMON_FILES_INIT_SUBNET_H

#include <sys/types.h>

#include <stdbool.h>
#include <stdio.h>

#define INIT_SUBNET_COMMENT "# init or join set %s for one mesh:"

struct init_subnet {
	char value[32];
	size_t line; /* its number; the first line is 1 */
	off_t offset; /* of the line's first byte */
};

/* Finds the last such line that nobody has edited. Returns false if none is. */
bool init_subnet_find(FILE *conf, struct init_subnet *found);

#endif
