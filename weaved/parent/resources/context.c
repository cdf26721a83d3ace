#include "weaved/parent/resources/context.h"

struct parent parent;

void
parent_answer_id(uint32_t id, const struct reason *why)
{
	spawn_send(
	    parent.procs[PROC_CONTROL], IMSG_END, id, -1, why, sizeof(*why));
}

void
parent_answer(const struct imsg *request, const struct reason *why)
{
	parent_answer_id(request->hdr.id, why);
}
