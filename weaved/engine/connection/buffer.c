#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "weaved/engine/connection/buffer.h"

/*
 * An empty buffer keeps at most this much memory, bytes. Larger memory is
 * freed, because hundreds of peers are idle most of the time.
 */
#define BUFFER_KEPT 1024

size_t
buffer_len(const struct buffer *buf)
{
	return buf->end - buf->start;
}

uint8_t *
buffer_bytes(const struct buffer *buf)
{
	return buffer_len(buf) == 0 ? NULL : buf->data + buf->start;
}

bool
buffer_reserve(struct buffer *buf, size_t len)
{
	if (buf->start > 0 && buf->size - buf->end < len) {
		memmove(buf->data, buf->data + buf->start, buffer_len(buf));
		buf->end -= buf->start;
		buf->start = 0;
	}
	return buf->size - buf->end >= len ||
	    ARRAY_RESERVE(buf->data, buf->size, buf->end + len, SIZE_MAX);
}

void
buffer_consume(struct buffer *buf, size_t len)
{
	buf->start += len;
	if (buf->start < buf->end)
		return;
	buf->start = buf->end = 0;
	if (buf->size > BUFFER_KEPT)
		buffer_free(buf);
}

void
buffer_free(struct buffer *buf)
{
	free(buf->data);
	memset(buf, 0, sizeof(*buf));
}
