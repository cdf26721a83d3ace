/* New network namespaces that are the same on every machine. */
#ifndef LIB_HOSTS_NETNS_H
#define LIB_HOSTS_NETNS_H

/* Moves the test into a new network namespace, and returns its descriptor. */
int enter_new_namespace(void);

#endif
