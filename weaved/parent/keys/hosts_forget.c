/* Forgets the key of a host; see hosts_forget.h. */
#include <errno.h>
#include <string.h>

#include "common/log.h"
#include "weaved/parent/keys/hosts_forget.h"
#include "weaved/parent/keys/revocation.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/trust/hosts_save.h"
#include "weaved/parent/trust/members.h"
#include "weaved/parent/trust/pins.h"
#include "weaved/parent/trust/stolen.h"

/* A request to forget a host, which takes effect once it is on disk. */
struct forgetting {
	struct disk_job job;
	uint64_t peer_id;
	uint32_t request; /* of the operator */
	void (*forgot)(void);
	/* or the arguments of hosts_forget_removed() */
	bool verified;
	void (*removed)(void *, uint32_t);
	void *arg;
	uint32_t kept; /* why that keeps the host, as CTL_REMOVAL_ bits */
	/* the host's entry; its "name" is 0 if nothing is forgotten */
	struct ctl_host before;
	bool repins; /* the host is connected, and has proved "key" */
	uint8_t key[KX3_KEY_LEN];
};

/*
 * Prepares the file without the host's key. If the host is connected, the file
 * gets its current key instead.
 */
static bool
begin_forgetting(struct disk_job *job)
{
	struct forgetting *forgetting = (struct forgetting *)job;
	const struct session *session =
	    sessions_of_peer(parent.sessions, forgetting->peer_id);
	struct ctl_host *host = hosts_table_find(forgetting->peer_id);

	if (host == NULL)
		return false;
	forgetting->before = *host;
	forgetting->repins = session != NULL && !stolen_in_force();
	if (!forgetting->repins) {
		hosts_save_prepare(host);
		return true;
	}
	memcpy(forgetting->key, session->key, KX3_KEY_LEN);
	hosts_table_put_key(host, session->key);
	hosts_save_prepare(NULL);
	*host = forgetting->before;
	return true;
}

/*
 * Applies what is on disk now, unless the host's entry has got another pin, or
 * was evicted, during the write. Later rotations do not wait for an absent
 * host.
 */
static void
forget_host(const struct forgetting *forgetting)
{
	const uint64_t peer_id = forgetting->before.peer_id;
	struct ctl_host *host = hosts_table_find(peer_id);
	char text[PEER_ID_STRLEN];

	if (host == NULL || host->serial != forgetting->before.serial)
		return;
	if (forgetting->repins)
		pins_set(host, forgetting->key);
	else {
		pins_announce_eviction(host, false);
		hosts_table_add_gone(host);
		*host = (struct ctl_host){0};
	}
	log_info("forgot the key of %s", peer_id_format(peer_id, text));
	pins_update_warning(host);
	revocation_sweep();
	if (sessions_of_peer(parent.sessions, peer_id) == NULL) {
		members_left(peer_id);
		members_set_up(peer_id, false);
	}
}

static void
request_done(struct disk_job *job, int error)
{
	const struct forgetting *forgetting = (struct forgetting *)job;
	char text[PEER_ID_STRLEN];
	struct reason why = {0};

	hosts_save_done(job, error);
	if (error != 0)
		reason_set(&why, CAUSE_HOSTS_UNSAVED, strerror(error));
	else if (forgetting->before.peer_id == 0)
		reason_set(&why, CAUSE_HOST_UNKNOWN,
		    peer_id_format(forgetting->peer_id, text));
	else
		forget_host(forgetting);
	forgetting->forgot();
	parent_answer_id(forgetting->request, &why);
}

void
hosts_forget(uint32_t request, uint64_t peer_id, void (*forgot)(void))
{
	static const struct disk_job job = {
	    DISK_KEYS, begin_forgetting, hosts_save_write, request_done};
	struct forgetting *forgetting = disk_job_new(&job, sizeof(*forgetting));
	struct reason why;

	if (forgetting == NULL) {
		reason_set(&why, CAUSE_HOSTS_UNSAVED, strerror(errno));
		parent_answer_id(request, &why);
		return;
	}
	forgetting->peer_id = peer_id;
	forgetting->request = request;
	forgetting->forgot = forgot;
	disk_add(&forgetting->job);
}

static bool
begin_removal(struct disk_job *job)
{
	struct forgetting *forgetting = (struct forgetting *)job;
	const struct settings *set = &parent.conf->set;
	const struct ctl_host *host = hosts_table_find(forgetting->peer_id);
	const bool peers_may_remove_keys =
	    !set->strict_keys && set->mesh_rotation && set->nleaders == 0;

	if (forgetting->peer_id == 0 || host == NULL ||
	    host->state == CTL_HOST_EVICTED)
		return false;
	if (sessions_of_peer(parent.sessions, host->peer_id) != NULL)
		forgetting->kept = CTL_REMOVAL_ALIVE;
	else if (!forgetting->verified || !peers_may_remove_keys ||
	    stolen_in_force())
		forgetting->kept = CTL_REMOVAL_KEY;
	return forgetting->kept == 0 && begin_forgetting(job);
}

static void
removal_done(struct disk_job *job, int error)
{
	struct forgetting *forgetting = (struct forgetting *)job;

	hosts_save_done(job, error);
	if (error != 0)
		forgetting->kept = CTL_REMOVAL_UNSAVED;
	else if (forgetting->before.peer_id != 0)
		forget_host(forgetting);
	if (forgetting->removed != NULL)
		forgetting->removed(forgetting->arg, forgetting->kept);
}

void
hosts_forget_removed(uint64_t peer_id, bool verified,
    void (*done)(void *arg, uint32_t left), void *arg)
{
	static const struct disk_job job = {
	    DISK_KEYS, begin_removal, hosts_save_write, removal_done};
	struct forgetting *forgetting = disk_job_new(&job, sizeof(*forgetting));

	if (forgetting == NULL) {
		if (done != NULL)
			done(arg, CTL_REMOVAL_UNSAVED);
		return;
	}
	forgetting->peer_id = peer_id;
	forgetting->verified = verified;
	forgetting->removed = done;
	forgetting->arg = arg;
	disk_add(&forgetting->job);
}
