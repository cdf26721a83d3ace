/* Keeps frames that cannot be sent yet; see backlog.h. */
#include "weaved/engine/frame/backlog.h"

#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "weaved/engine/frame/segment.h"

/* Least size of an entry, bytes. It bounds the work of backlog_retry(). */
#define ENTRY_MIN 256
#define QUOTAS 256 /* MAC addresses with the same hash share a quota */

struct entry {
	uint64_t since, until; /* ms */
	uint32_t len;
	bool partial;
	uint8_t data[];
};

struct backlog {
	size_t used;
	uint32_t by_source[QUOTAS], by_dest[QUOTAS]; /* bytes */
	struct entry *retried; /* NULL outside backlog_retry() */
	bool kept; /* that entry has been put back */
	/* The kernel provides a page only when it is first used. */
	_Alignas(struct entry) uint8_t buffer[BACKLOG_BYTES];
};

struct backlog *
backlog_new(void)
{
	return calloc(1, sizeof(struct backlog));
}

void
backlog_free(struct backlog *backlog)
{
	free(backlog);
}

bool
backlog_empty(const struct backlog *backlog)
{
	return backlog->used == 0;
}

static size_t
quota_of(const uint8_t *mac)
{
	return (mac[2] ^ mac[3] ^ mac[4] ^ mac[5]) % QUOTAS;
}

bool
backlog_may_have(const struct backlog *backlog, const uint8_t mac[6])
{
	return backlog->by_dest[quota_of(mac)] != 0;
}

static size_t
entry_size(size_t len)
{
	return roundup(
	    MAX(sizeof(struct entry) + len, ENTRY_MIN), _Alignof(struct entry));
}

static struct entry *
entry_at(struct backlog *backlog, size_t offset)
{
	return (void *)(backlog->buffer + offset);
}

/* Returns room for "len" bytes of this frame, or NULL if a quota is used up. */
static uint8_t *
append(struct backlog *backlog, const struct frame *frame, size_t len,
    uint64_t now)
{
	uint32_t *source =
	    &backlog->by_source[quota_of(frame->data + FRAME_MAC)];
	uint32_t *dest = &backlog->by_dest[quota_of(frame->data)];
	struct entry *entry = entry_at(backlog, backlog->used);
	size_t size = entry_size(len), room = BACKLOG_BYTES - backlog->used;

	if (*source + size > room || *dest + size > room / 2)
		return NULL;
	*source += (uint32_t)size;
	*dest += (uint32_t)size;
	backlog->used += size;
	*entry = (struct entry){
	    now, now + BACKLOG_WAIT, (uint32_t)len, frame->partial};
	return entry->data;
}

static bool
put_back(struct backlog *backlog, const struct frame *frame, bool extend,
    uint64_t now)
{
	struct entry *entry = backlog->retried;

	if (frame->data != entry->data)
		return false;
	if (extend)
		entry->until =
		    MIN(now + BACKLOG_WAIT, entry->since + BACKLOG_WAIT_MAX);
	backlog->kept = now < entry->until;
	return backlog->kept;
}

/*
 * A super-frame is cut here, because the sleeve would read its payload only
 * after backlog_retry() has moved the entries.
 */
bool
backlog_put(struct backlog *backlog, const struct frame *frame, bool extend,
    uint64_t now)
{
	const struct segments *segments = frame->segments;
	uint8_t *out;

	if (backlog->retried != NULL)
		return put_back(backlog, frame, extend, now);
	if (segments == NULL) {
		if ((out = append(backlog, frame, frame->len, now)) != NULL)
			memcpy(out, frame->data, frame->len);
		return out != NULL;
	}
	for (size_t i = 0; i < segment_count(segments); i++) {
		out = append(backlog, frame, segment_len(segments, i), now);
		if (out == NULL)
			return false;
		segment_write(segments, i, out);
	}
	return true;
}

void
backlog_retry(struct backlog *backlog,
    void (*forward)(void *, struct frame *, uint64_t), void *arg, uint64_t now)
{
	size_t kept = 0, size;

	for (size_t at = 0; at < backlog->used; at += size) {
		struct entry *entry = entry_at(backlog, at);
		struct frame frame = {.data = entry->data,
		    .len = entry->len,
		    .partial = entry->partial,
		    .waited = (uint16_t)MIN(now - entry->since, UINT16_MAX)};

		size = entry_size(entry->len);
		backlog->retried = entry;
		backlog->kept = false;
		frame_decode(&frame);
		forward(arg, &frame, now);
		if (backlog->kept) {
			memmove(entry_at(backlog, kept), entry, size);
			kept += size;
			continue;
		}
		backlog->by_source[quota_of(entry->data + FRAME_MAC)] -=
		    (uint32_t)size;
		backlog->by_dest[quota_of(entry->data)] -= (uint32_t)size;
	}
	backlog->retried = NULL;
	backlog->used = kept;
}
