/* Reads and writes big-endian numbers, for the formats that are not gob. */
#ifndef ENGINE_GOB_BYTES_H
#define ENGINE_GOB_BYTES_H

#include "weaved/engine/gob/gob.h"

/* Once "error" is set, further reads return 0 or NULL. */
struct reading {
	const uint8_t *p;
	const uint8_t *end;
	const char *error;
};

const uint8_t *bytes_take(struct reading *reading, size_t len);
/* A number has at most 8 bytes. */
uint64_t bytes_take_uint(struct reading *reading, size_t len);
void bytes_put_uint(struct gob_encoder *enc, uint64_t value, size_t len);

#endif
