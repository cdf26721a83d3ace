/*
 * Input or output buffer of a connection: bytes are appended at the end and
 * consumed at the start. The code that appends must limit the size.
 */
#ifndef ENGINE_CONNECTION_BUFFER_H
#define ENGINE_CONNECTION_BUFFER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A zeroed buffer is empty. */
struct buffer {
	uint8_t *data;
	size_t start;
	size_t end;
	size_t size;
};

size_t buffer_len(const struct buffer *buf);
/* Returns the buffer_len() bytes in the buffer, or NULL if it is empty. */
uint8_t *buffer_bytes(const struct buffer *buf);
/*
 * Makes room for len more bytes at the end. Returns false if there is no
 * memory; the contents stay as they are.
 */
bool buffer_reserve(struct buffer *buf, size_t len);
/* Removes len bytes from the start; len is at most buffer_len(). */
void buffer_consume(struct buffer *buf, size_t len);
void buffer_free(struct buffer *buf);

#endif
