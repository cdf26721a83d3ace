/*
 * Encodes text from others for a terminal or a log line, like strnvis(3) but
 * always within the buffer. libbsd 0.11.7's strnvis(3) writes the NUL past the
 * end of a buffer that is too small.
 */
#ifndef COMMON_VIS_H
#define COMMON_VIS_H

#include <stddef.h>
#include <vis.h>

/*
 * Write text or bytes to out, encoded as by vis(3) with these flags, such as
 * VIS_CSTYLE. size is at least 1; a result that does not fit is cut.
 */
void encode_text(char *out, size_t size, const char *text, int flags);
void encode_bytes(
    char *out, size_t size, const void *bytes, size_t len, int flags);

#endif
