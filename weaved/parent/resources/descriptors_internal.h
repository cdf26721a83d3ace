/* What the files descriptors*.c share. */
#ifndef PARENT_RESOURCES_DESCRIPTORS_INTERNAL_H
#define PARENT_RESOURCES_DESCRIPTORS_INTERNAL_H

#include "weaved/parent/resources/descriptors.h"

#define BUSY_TRIES 200 /* attempts to get a busy socket or device */
#define LISTEN_BACKLOG 128

/* Writes "WHAT NAME: " and the text of errno to "error". Returns -1. */
int descriptors_fail(char *error, const char *what, const char *name);
/*
 * Sleeps before the caller tries again to get a socket or device that is in
 * use. The children of a daemon that was just killed hold its sockets and
 * devices a little longer. Returns false after "most" tries.
 */
bool descriptors_wait_retry(int *tries, int most);

#endif
