/*
 * Runs the original router, Weave Net 2.8.1, as the daemon of a host. The
 * environment variable WEAVER names its program, which is not part of this
 * project.
 */
#ifndef LIB_HOSTS_WEAVER_H
#define LIB_HOSTS_WEAVER_H

#include "regress/lib/hosts/net.h"

/* Skips the test if the environment variable WEAVER is not set. */
void weaver_required(void);
/*
 * Adds a host that runs Weave Net's router instead of weaved. host_option()
 * then sets the router's own options, such as "no-discovery=true".
 */
struct host *weaver_host(struct net *net);

/*
 * Sends a request such as "POST", "/ip/x" to the router's HTTP interface.
 * Returns true if a 2xx answer comes within 5 s. The body of any answer is put
 * into buf.
 */
bool weaver_http(struct host *host, const char *method, const char *path,
    char *buf, size_t size);

/*
 * The functions of net.h call these for a host that runs the original router.
 */
void weaver_arguments(struct host *host, const char **args, size_t max);
bool weaver_answers(struct host *host);
size_t weaver_connections(
    struct host *host, const char *state, const struct host *other);

#endif
