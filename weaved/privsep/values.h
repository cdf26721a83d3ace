/*
 * Keeps another process informed of values. A value is sent only if it has
 * changed, and again to the next process at the end of the pipe. The receiver
 * needs only an ordinary row in its dispatch table.
 */
#ifndef PRIVSEP_VALUES_H
#define PRIVSEP_VALUES_H

#include "weaved/privsep/dispatch.h"

/* All zero at first. Only the functions below change the fields. */
struct values {
	struct pipe *pipe; /* NULL while there is no receiver */
	struct value *list; /* the last one of each type */
	size_t n;
};

/*
 * Sets the value of this type of message, and returns true if it has changed.
 * Values are compared as bytes, so their padding must be zero. Exits if out of
 * memory.
 */
bool values_publish(
    struct values *values, uint32_t type, const void *data, size_t len);
/* Sends all values to this pipe, and later changes, too. It may be NULL. */
void values_connect(struct values *values, struct pipe *pipe);

#endif
