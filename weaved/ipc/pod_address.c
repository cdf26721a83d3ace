#include <arpa/inet.h>
#include <string.h>

#include "weaved/ipc/pod_address.h"

/*
 * The start of an announcement on the wire, in network byte order. Namespace
 * and name follow, each with a NUL. Further bytes are ignored.
 */
struct head {
	uint32_t addr, gone, listed, created;
};

_Static_assert(sizeof(struct head) == 16, "size on the wire");
_Static_assert(POD_ADDRESS_WIRE_MAX ==
	sizeof(struct head) + sizeof((struct pod_address){0}.namespace) +
	    sizeof((struct pod_address){0}.name),
    "the longest names fit");

bool
pod_address_valid(const struct pod_address *pod)
{
	return pod->addr != 0 && pod->gone <= 1 &&
	    memchr(pod->namespace, '\0', sizeof(pod->namespace)) != NULL &&
	    memchr(pod->name, '\0', sizeof(pod->name)) != NULL &&
	    memchr(pod->node, '\0', sizeof(pod->node)) != NULL;
}

static size_t
put_string(uint8_t *data, const char *text)
{
	const size_t size = strlen(text) + 1;

	memcpy(data, text, size);
	return size;
}

size_t
pod_address_encode(
    const struct pod_address *pod, uint8_t data[POD_ADDRESS_WIRE_MAX])
{
	const struct head head = {htonl(pod->addr), htonl(pod->gone),
	    htonl(pod->listed), htonl(pod->created)};
	size_t len = sizeof(head);

	memcpy(data, &head, sizeof(head));
	len += put_string(data + len, pod->namespace);
	return len + put_string(data + len, pod->name);
}

/* Returns the number of bytes read, or 0 if no string ends within the field. */
static size_t
get_string(char *field, size_t size, const uint8_t *data, size_t len)
{
	const size_t n = strnlen((const char *)data, len);

	if (n == len || n >= size)
		return 0;
	memcpy(field, data, n + 1);
	return n + 1;
}

bool
pod_address_decode(struct pod_address *pod, const uint8_t *data, size_t len)
{
	struct head head;
	size_t at = sizeof(head), n;

	if (len < sizeof(head))
		return false;
	memcpy(&head, data, sizeof(head));
	*pod = (struct pod_address){ntohl(head.addr), ntohl(head.gone),
	    ntohl(head.listed), ntohl(head.created)};
	n = get_string(
	    pod->namespace, sizeof(pod->namespace), data + at, len - at);
	at += n;
	return n > 0 &&
	    get_string(pod->name, sizeof(pod->name), data + at, len - at) > 0 &&
	    pod_address_valid(pod);
}
