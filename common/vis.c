#include <string.h>

#include "common/vis.h"

void
encode_text(char *out, size_t size, const char *text, int flags)
{
	encode_bytes(out, size, text, strlen(text), flags);
}

void
encode_bytes(char *out, size_t size, const void *bytes, size_t len, int flags)
{
	out[0] = '\0';
	strnvisx(out, size - 1, bytes, len, flags);
}
