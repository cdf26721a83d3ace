/* Requests to the parent from clients of the control socket. */
#include <string.h>

#include "common/log.h"
#include "weaved/parent/parent_internal.h"

void
parent_handle_log_level(void *arg, struct imsg *imsg)
{
	const struct ctl_log_level *message = imsg->data;
	struct imsg_log_level level;

	if (message->level > LOGLEVEL_ERROR) {
		parent_answer(imsg, REASON(NO_LOG_LEVEL));
		return;
	}
	level.level = message->level;
	log_set_level((enum log_level)message->level);
	for (int i = PROC_ENGINE; i < PROC_MAX; i++)
		spawn_send(parent.procs[i], IMSG_LOG_LEVEL, 0, -1, &level,
		    sizeof(level));
	parent_answer(imsg, REASON(NONE));
}

void
parent_handle_reload(void *arg, struct imsg *imsg)
{
	parent_reload(imsg->hdr.id);
}

/* No setting holds a secret; the passwords are given by their paths. */
void
parent_handle_settings(void *control, struct imsg *imsg)
{
	struct ctl_settings_text row = {""};
	struct conf conf = *parent.conf;
	char *text = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);
	bool done;

	conf.set.log = log_get_level();
	done = out != NULL && conf_print(&conf, out) == 0;
	for (size_t at = 0; done && at < len; at += sizeof(row.text) - 1) {
		strlcpy(row.text, text + at, sizeof(row.text));
		pipe_row(spawn_pipe(control), imsg->hdr.id, CTL_SETTINGS_TEXT,
		    &row, sizeof(row));
	}
	if (out != NULL)
		fclose(out);
	free(text);
	parent_answer(imsg, done ? REASON(NONE) : REASON(NO_MEMORY));
}
