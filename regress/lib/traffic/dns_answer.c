#include <arpa/inet.h>
#include <string.h>

#include "regress/lib/traffic/dns_answer.h"

static void
put(struct dns_message *message, const void *data, size_t len)
{
	memcpy(message->data + message->len, data, len);
	message->len += len;
}

/* Compresses the name if it is that of the question. */
static void
put_name(struct dns_message *message, const char *name)
{
	const size_t start = message->len;

	for (uint8_t n = 1; n > 0; name += n + (name[n] == '.')) {
		n = (uint8_t)strcspn(name, ".");
		put(message, &n, 1);
		put(message, name, n);
	}
	if (start > 12 &&
	    memcmp(message->data + 12, message->data + start,
		message->len - start) == 0) {
		message->len = start;
		put(message, "\xc0\x0c", 2);
	}
}

void
message_begin(struct dns_message *message, const char *question)
{
	*message = (struct dns_message){{[2] = 0x81, [5] = 1}, 12};
	put_name(message, question);
	put(message, "\0\1\0\1", 4);
}

void
message_add(struct dns_message *message, const char *name, uint16_t ttl,
    const char *value)
{
	uint8_t addr[16];
	const uint16_t type = inet_pton(AF_INET, value, addr) == 1 ? 1
	    : inet_pton(AF_INET6, value, addr) == 1                ? 28
								   : 5;
	const uint16_t fields[5] = {htons(type), htons(1), 0, htons(ttl)};
	size_t start;

	if (++message->data[7] == 0)
		message->data[6]++;
	put_name(message, name);
	put(message, fields, sizeof(fields));
	start = message->len;
	if (type == 5)
		put_name(message, value);
	else
		put(message, addr, type == 1 ? 4 : 16);
	message->data[start - 1] = (uint8_t)(message->len - start);
}
