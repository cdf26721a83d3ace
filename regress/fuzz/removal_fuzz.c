/*
 * A message of the channel "weaved-removal" (protocol.md 20). Only a
 * notice of 30 bytes has an effect, and only on the absent peer that it names.
 * The mesh has only this host.
 */
#include <setjmp.h>
#include <sodium.h>
#include <stdlib.h>

#include "weaved/engine/engine_internal.h"
#include "weaved/privsep/child.h"

#define SOURCE 0x77
#define SELF 1
#define LEN 30
#define PEER_AT 6

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static uint64_t now, named;
static unsigned removed;
static struct event_base *base;
static jmp_buf started;

void
__wrap_child_init(enum proc_id proc, const struct dispatch_entry *table,
    size_t entries, void *arg)
{
	if (sodium_init() == -1 || (base = event_base_new()) == NULL)
		abort();
}

struct event_base *
__wrap_child_base(void)
{
	return base;
}

void
__wrap_child_run(void)
{
	longjmp(started, 1);
}

uint64_t
__wrap_proc_now(void)
{
	return now;
}

void
__wrap_child_send(uint32_t type, uint32_t id, const void *data, size_t len)
{
	const struct imsg_removal *message = data;

	if (type != IMSG_PEER_REMOVED || len != sizeof(*message) ||
	    message->peer != named || message->origin != SOURCE)
		abort();
	removed++;
}

static void
start(void)
{
	static struct imsg_conf conf = {.peer_id = SELF, .mtu = 1376};

	if (setjmp(started) == 0)
		engine_main();
	engine_start_workers(&(struct imsg_start){.lanes = 1});
	child_configure(NULL, &(struct imsg){.data = &conf});
}

/* Sends a flood of the message, of which a burst of 100 may pass. */
int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	const bool is_notice = len == LEN && data[0] == 0;
	unsigned burst;

	if (base == NULL)
		start();
	named = is_notice ? peer_id_get(data + PEER_AT) : 0;
	burst = is_notice && named != SELF ? 100 : 0;
	removed = 0;
	now += 60000;
	for (int i = 0; i < 110; i++)
		engine_removal_receive(SOURCE, data, len);
	if (removed < burst || removed > burst + burst / 100)
		abort();
	return 0;
}
