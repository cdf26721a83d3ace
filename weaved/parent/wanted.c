/* Decides which processes the configuration needs, also after a reload. */
#include "weaved/ipc/health.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/resources/http_sockets.h"

bool
parent_wants(enum proc_id proc)
{
	switch (proc) {
	case PROC_HTTP:
		return http_sockets_wanted();
	case PROC_DNS:
		return parent.fds.dns_tcp != -1;
	case PROC_LEARNER:
		return parent.learner;
	case PROC_HEALTH:
		return settings_want_health(&parent.conf->set);
	case PROC_DOCKER:
		return parent.conf->set.docker;
	case PROC_KUBE:
		return parent.conf->set.kubernetes;
	default:
		return true;
	}
}

void
parent_apply_http(void)
{
	struct spawn *http = parent.procs[PROC_HTTP];

	if (!http_sockets_wanted()) {
		spawn_stop(http);
		spawn_kill(http);
	} else if (spawn_pipe(http) != NULL)
		http_sockets_send(http);
	else
		spawn_start_or_retry(http);
}

void
parent_apply_health(void)
{
	struct spawn *health = parent.procs[PROC_HEALTH];

	if (parent_wants(PROC_HEALTH)) {
		spawn_start_or_retry(health);
		return;
	}
	spawn_stop(health);
	spawn_kill(health);
	descriptors_close_health();
}
