/* Checks a new configuration, and then puts it in force. */
#include <string.h>

#include "common/log.h"
#include "weaved/parent/keys/passwords.h"
#include "weaved/parent/keys/revocation.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/resources/host_ranges.h"
#include "weaved/parent/resources/http_sockets.h"

/* The reload that is in progress; it may have to write the password's files. */
static struct {
	uint32_t request;
	struct conf *conf;
} reload;

/* A reload that waits until the password's files are written. */
struct queued_reload {
	struct disk_job job;
	uint32_t request;
};

void
parent_merge_targets(void)
{
	const struct conf *conf = parent.conf;
	struct target *target, *next;
	size_t missing = 0;

	TAILQ_FOREACH(target, &parent.targets, entry)
		target->configured = false;
	for (size_t i = 0; i < conf->npeers; i++)
		if ((target = targets_find(&parent.targets, conf->peers[i])) !=
		    NULL)
			target->configured = true;
	TAILQ_FOREACH_SAFE(target, &parent.targets, entry, next) {
		if (target->configured || target->added || target->discovered)
			continue;
		parent_send_target_removal(target->id);
		targets_remove(&parent.targets, target);
		parent.discard_neighbours = true;
	}
	for (size_t i = 0; i < conf->npeers; i++) {
		if (targets_find(&parent.targets, conf->peers[i]) != NULL)
			continue;
		target = targets_add(&parent.targets, conf->peers[i]);
		if (target == NULL) {
			missing++;
			continue;
		}
		target->configured = true;
		parent_send_target(target);
	}
	if (missing > 0)
		log_warn("weaved does not dial %zu of the configured peers, "
			 "because it dials %d others already",
		    missing, CONF_PEERS_MAX);
}

static void
parent_answer_reload(uint32_t request, const struct reason *why)
{
	char text[CAUSE_TEXT_MAX];

	if (why->cause == CAUSE_NONE)
		log_info("configuration reloaded");
	else
		log_error("reload refused: %s", reason_text(why, text));
	if (request != 0)
		parent_answer_id(request, why);
}

/* Puts a checked configuration in force. */
static void
parent_switch_conf(struct conf *conf)
{
	const bool expect_npc_changed =
	    conf->set.expect_npc != parent.conf->set.expect_npc;
	const bool renamed =
	    strcmp(conf->set.nickname, parent.conf->set.nickname) != 0;

	conf_free(parent.conf);
	parent.conf = conf;
	if (expect_npc_changed)
		parent_update_warnings();
	/* The kube process reads these two settings only when it starts. */
	if ((renamed || expect_npc_changed) && conf->set.kubernetes) {
		log_info("restarting the kube process, because %s has changed",
		    renamed ? "nickname" : "expect-npc");
		spawn_renew(parent.procs[PROC_KUBE]);
	}
	parent_send_netcfg();
	log_set_level(conf->set.log);
	for (int i = PROC_ENGINE; i < PROC_MAX; i++) {
		struct imsg_log_level level = {conf->set.log};

		spawn_send(parent.procs[i], IMSG_LOG_LEVEL, 0, -1, &level,
		    sizeof(level));
		if (i != PROC_ENGINE && i != PROC_NETCFG)
			parent_configure(i);
	}
	passwords_configure();
	rotation_driver_configure();
	revocation_sweep();
	kx2_forget_failures(parent.kx2);
	kx3_forget_failures(parent.kx3);
	parent_configure_engine();
	parent_merge_targets();
	host_ranges_commit();
	if (http_sockets_commit())
		parent_apply_http();
	parent_apply_health();
	parent_warn_stale(true);
}

static void
parent_end_reload(const struct reason *why)
{
	if (why->cause == CAUSE_NONE && !parent.stopping)
		parent_switch_conf(reload.conf);
	else {
		http_sockets_abandon();
		conf_free(reload.conf);
	}
	if (!parent.stopping)
		parent_answer_reload(reload.request, why);
}

static bool
parent_begin_queued_reload(struct disk_job *job)
{
	if (!parent.stopping)
		parent_reload(((struct queued_reload *)job)->request);
	return false;
}

static void
parent_queue_reload(uint32_t request)
{
	static const struct disk_job job = {
	    DISK_KEYS, parent_begin_queued_reload};
	struct queued_reload *queued = disk_job_new(&job, sizeof(*queued));

	if (queued == NULL) {
		parent_answer_reload(request, REASON(ROTATION_RUNNING));
		return;
	}
	queued->request = request;
	disk_add(&queued->job);
}

/* Changes nothing unless the whole new configuration is valid. */
void
parent_reload(uint32_t request)
{
	struct reason why = {.cause = CAUSE_CONFIGURATION};
	struct passwords_read read;
	struct conf *conf;

	if (passwords_await_disk()) {
		parent_queue_reload(request);
		return;
	}
	if (!parent_load(&conf, &read, why.detail)) {
		parent_answer_reload(request, &why);
		return;
	}
	if (!conf_can_reload(parent.conf, conf, why.detail) ||
	    !host_ranges_prepare(conf, why.detail) ||
	    !http_sockets_prepare(conf, false, why.detail)) {
		passwords_free_read(&read);
		conf_free(conf);
		parent_answer_reload(request, &why);
		return;
	}
	reload.request = request;
	reload.conf = conf;
	passwords_reload(&read, conf, parent_end_reload);
}

void
parent_passwords_changed(void)
{
	parent_update_warnings();
	parent_configure_engine();
}
