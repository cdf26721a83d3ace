/* Finds the DNS messages in the IP packets of name servers, by UDP and TCP. */
#ifndef REPLIES_H
#define REPLIES_H

#include "weaved/learner/answer.h"

/* Sets the reader's client. */
void replies_read(const uint8_t *packet, size_t len, struct reader *reader);

#endif
