/*
 * Puts what the learner has read into the sets of domain_rules.h, and has the
 * kernel evaluate queued packets again. Only the rules can accept a packet.
 */
#ifndef DOMAINS_H
#define DOMAINS_H

#include "common/cause.h"
#include "weaved/privsep/dispatch.h"

/* Has the parent start or stop the learner. */
void domains_want(bool wanted);
/* Takes over fd, a pipe to the learner. */
void domains_connect(int fd);
dispatch_handler domains_handle_socket;
/* Updates the findings, and retries what has failed. */
void domains_check(void);

#endif
