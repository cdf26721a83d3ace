/* Requests to the parent from clients of the control socket. */
#include <errno.h>
#include <string.h>

#include "common/log.h"
#include "weaved/parent/parent_internal.h"

static void parent_answer(const struct imsg *, const struct reason *);
static bool parent_read_target(const struct imsg *, char *, char *);
static void parent_answer_unsaved(const struct imsg *);

void
parent_answer_id(uint32_t id, const struct reason *why)
{
	spawn_send(
	    parent.procs[PROC_CONTROL], IMSG_END, id, -1, why, sizeof(*why));
}

static void
parent_answer(const struct imsg *imsg, const struct reason *why)
{
	parent_answer_id(imsg->hdr.id, why);
}

/*
 * Copies the request's address to "text". Returns false, with the reason in
 * "error", if that is not a valid target.
 */
static bool
parent_read_target(const struct imsg *imsg, char *text, char *error)
{
	struct ctl_target *message = imsg->data;

	message->address[sizeof(message->address) - 1] = '\0';
	strlcpy(text, message->address, CTL_TEXT_MAX);
	return conf_check_peer(text, error);
}

/*
 * Saves the targets that the operator has added, as they will be once "changed"
 * is added or, if "added" is false, removed. Returns false with errno.
 */
bool
parent_save_targets(const struct target *changed, bool added)
{
	const char *texts[CONF_PEERS_MAX];
	struct target *target;
	size_t n = 0;

	if (added == changed->added)
		return true;
	TAILQ_FOREACH(target, &parent.targets, entry) {
		bool will_be_added = target == changed ? added : target->added;

		if (will_be_added && n < CONF_PEERS_MAX)
			texts[n++] = target->text;
	}
	return state_save_targets(parent.state, texts, n) == 0;
}

static void
parent_answer_unsaved(const struct imsg *imsg)
{
	struct reason why;

	reason_set(&why, CAUSE_UNCHANGED, strerror(errno));
	parent_answer(imsg, &why);
}

void
parent_remove_target(struct target *target)
{
	parent_send_target_removal(target->id);
	targets_remove(&parent.targets, target);
	parent.discard_neighbours = true;
}

/*
 * If the target exists already, sends it to the engine again, so that it is
 * dialled at once.
 */
void
parent_handle_connect(void *arg, struct imsg *imsg)
{
	struct reason why = {.cause = CAUSE_CONFIGURATION};
	char text[CTL_TEXT_MAX];
	struct target *target;
	bool known;

	if (!parent_read_target(imsg, text, why.detail)) {
		parent_answer(imsg, &why);
		return;
	}
	target = targets_find(&parent.targets, text);
	known = target != NULL;
	if (!known)
		target = targets_add(&parent.targets, text);
	if (target == NULL) {
		parent_answer(imsg, REASON(TARGETS));
		return;
	}
	if (!parent_save_targets(target, true)) {
		parent_answer_unsaved(imsg);
		if (!known)
			targets_remove(&parent.targets, target);
		return;
	}
	if (known)
		parent_send_target_removal(target->id);
	target->added = true;
	parent_send_target(target);
	parent_answer(imsg, REASON(NONE));
}

void
parent_handle_forget(void *arg, struct imsg *imsg)
{
	struct reason why = {.cause = CAUSE_CONFIGURATION};
	char text[CTL_TEXT_MAX];
	struct target *target;

	if (!parent_read_target(imsg, text, why.detail)) {
		parent_answer(imsg, &why);
		return;
	}
	if ((target = targets_find(&parent.targets, text)) == NULL) {
		reason_set(&why, CAUSE_NO_TARGET, text);
		parent_answer(imsg, &why);
		return;
	}
	if (!parent_save_targets(target, false)) {
		parent_answer_unsaved(imsg);
		return;
	}
	parent_remove_target(target);
	parent_answer(imsg, REASON(NONE));
}

/*
 * Adds a node to our targets, because the API server lists it. The request must
 * give the node's IP address, not a host name, and ipaddr_is_dialable() must
 * accept this address.
 */
void
parent_handle_node_add(void *arg, struct imsg *imsg)
{
	char text[CTL_TEXT_MAX], error[CONF_ERROR_MAX] = "";
	struct target *target;
	struct ipaddr addr;

	if (!parent_read_target(imsg, text, error) ||
	    !ipaddr_parse(text, &addr) || !ipaddr_is_dialable(addr)) {
		parent_answer(imsg, REASON(NODE_ADDRESS));
		return;
	}
	if ((target = targets_find(&parent.targets, text)) == NULL) {
		if ((target = targets_add(&parent.targets, text)) == NULL) {
			parent_answer(imsg, REASON(TARGETS));
			return;
		}
		target->discovered = true;
		parent_send_target(target);
	}
	target->discovered = true;
	parent_answer(imsg, REASON(NONE));
}

/*
 * Removes a node from our targets, because the API server no longer lists it.
 * Keeps the node if the operator has also configured or added it as a peer.
 */
void
parent_handle_node_remove(void *arg, struct imsg *imsg)
{
	char text[CTL_TEXT_MAX], error[CONF_ERROR_MAX];
	struct target *target;

	if (parent_read_target(imsg, text, error) &&
	    (target = targets_find(&parent.targets, text)) != NULL &&
	    target->discovered) {
		target->discovered = false;
		parent.nodes_gone++;
		if (!target->configured && !target->added) {
			parent_send_target_removal(target->id);
			targets_remove(&parent.targets, target);
		}
	}
	parent_answer(imsg, REASON(NONE));
}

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
	struct reason why = {.cause = CAUSE_CONFIGURATION};

	parent_answer(imsg, parent_reload(&why) ? REASON(NONE) : &why);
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
