/* Finds the DNS messages in the IP packets of name servers, by UDP and TCP. */
#ifndef REPLIES_H
#define REPLIES_H

#include "weaved/learner/answer.h"

void replies_read(const uint8_t *packet, size_t len, answer_take *take);

#endif
