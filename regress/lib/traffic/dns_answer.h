/* Writes DNS answers. */
#ifndef LIB_TRAFFIC_DNS_ANSWER_H
#define LIB_TRAFFIC_DNS_ANSWER_H

#include <stddef.h>
#include <stdint.h>

struct dns_message {
	uint8_t data[20000];
	size_t len;
};

void message_begin(struct dns_message *message, const char *question);
/* "value" is an address, or else the target of a CNAME. */
void message_add(struct dns_message *message, const char *name, uint16_t ttl,
    const char *value);

#endif
