/* The list of warnings about this host, which the status shows. */
#include <string.h>

#include "common/log.h"
#include "weaved/parent/parent_internal.h"

static struct reason warnings[HOST_WARNINGS];

void
parent_warn_host(enum host_warning which, const struct reason *warning)
{
	struct reason *known = &warnings[which];
	char text[CAUSE_TEXT_MAX];

	if (known->cause == warning->cause &&
	    strcmp(known->detail, warning->detail) == 0)
		return;
	if (warning->cause != CAUSE_NONE)
		log_warn("%s", reason_text(warning, text));
	else
		log_info("resolved: %s", reason_text(known, text));
	*known = *warning;
}

void
parent_send_host_warnings(void)
{
	for (uint32_t i = 0; i < HOST_WARNINGS; i++) {
		const struct imsg_host_warning message = {i, warnings[i]};

		if (message.warning.cause != CAUSE_NONE)
			spawn_send(parent.procs[PROC_CONTROL],
			    IMSG_HOST_WARNING, 0, -1, &message,
			    sizeof(message));
	}
}

void
parent_handle_host_warning(void *arg, struct imsg *imsg)
{
	const struct imsg_host_warning *message = imsg->data;

	if (message->which < HOST_DROP || message->which >= HOST_WARNINGS ||
	    !reason_valid(&message->warning))
		spawn_distrust(arg);
	else if (message->which == HOST_DROP)
		parent_note_drop(&message->warning);
	else if (message->which == HOST_FORMER)
		exposed_note_former(&message->warning);
	else if (message->which == HOST_MOVED) /* netcfg has logged it */
		warnings[HOST_MOVED] = message->warning;
	else
		parent_warn_host(
		    (enum host_warning)message->which, &message->warning);
}
