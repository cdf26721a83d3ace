/*
 * Puts what the learner has read into the sets of domain_rules.h, and has the
 * kernel evaluate queued packets again. Only the rules can accept a packet.
 */
#ifndef DOMAINS_H
#define DOMAINS_H

#include "common/cause.h"
#include "weaved/netcfg/nft/nft.h"
#include "weaved/netcfg/policy/mirror.h"
#include "weaved/privsep/dispatch.h"

/* Has the parent start or stop the learner. */
void domains_want(bool wanted);
/*
 * Call this when the table in force has changed. "mirror" is NULL for the table
 * of an earlier process.
 */
void domains_changed(const struct mirror *mirror);
/*
 * Gives a pattern's new sets the addresses that the table in force has for that
 * pattern and for those that it covers, and the mirror's answers for it.
 */
void domains_inherit(struct nft_batch *batch, const struct mirror *mirror,
    const struct domain_id *id);
/* Adds an earlier answer to its pattern's sets in the table in force. */
void domains_replay(
    struct nft_batch *batch, const struct policy_answer *answer);
/* Fills in the fields about domainNames. */
void domains_state(struct policy_state *state);
/* Takes over fd, a pipe to the learner. */
void domains_connect(int fd);
dispatch_handler domains_handle_socket;
/* Updates the findings, and retries what has failed. */
void domains_poll(void);

#endif
