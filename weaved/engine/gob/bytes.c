#include <sys/endian.h>

#include "weaved/engine/gob/bytes.h"

const uint8_t *
bytes_take(struct reading *reading, size_t len)
{
	const uint8_t *p = reading->p;

	if (reading->error != NULL)
		return NULL;
	if ((size_t)(reading->end - p) < len) {
		reading->error = "unexpected end";
		return NULL;
	}
	reading->p += len;
	return p;
}

uint64_t
bytes_take_uint(struct reading *reading, size_t len)
{
	const uint8_t *p = bytes_take(reading, len);
	uint64_t value = 0;

	for (size_t i = 0; p != NULL && i < len; i++)
		value = value << 8 | p[i];
	return value;
}

void
bytes_put_uint(struct gob_encoder *enc, uint64_t value, size_t len)
{
	uint8_t bytes[sizeof(value)];

	be64enc(bytes, value);
	gob_encode_raw(enc, bytes + sizeof(bytes) - len, len);
}
