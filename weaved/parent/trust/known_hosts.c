/* Loads, adds and evicts known hosts; see known_hosts.h. */
#include <errno.h>

#include "common/log.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/trust/hosts_file.h"
#include "weaved/parent/trust/known_hosts.h"
#include "weaved/parent/trust/members.h"
#include "weaved/parent/trust/own_key.h"
#include "weaved/parent/trust/pins.h"

void
known_hosts_start(void)
{
	FILE *file = state_fopen(parent.state, STATE_FILE_HOSTS);

	if (file == NULL && errno != ENOENT)
		log_warn_errno("cannot read the keys of the peers");
	hosts_file_read(file);
	if (file != NULL)
		fclose(file);
	own_key_start();
}

/*
 * Returns the oldest host that is not a member, or NULL. With strict-keys it
 * skips hosts that have a key, because any member can fill the table.
 */
static struct ctl_host *
oldest_replaceable(void)
{
	struct ctl_host *oldest = NULL;

	for (size_t i = 0; i < CTL_HOSTS_MAX; i++) {
		struct ctl_host *host = &known_hosts.all[i];

		if (parent.conf->set.strict_keys &&
		    (hosts_table_has_pin(host) ||
			hosts_table_is_reserved(host)))
			continue;
		if ((oldest == NULL || host->since < oldest->since) &&
		    !members_has(host->peer_id))
			oldest = host;
	}
	return oldest;
}

struct ctl_host *
known_hosts_add(uint64_t peer_id)
{
	struct ctl_host *entry = hosts_table_find(0);

	if (entry == NULL)
		entry = oldest_replaceable();
	if (entry == NULL)
		return NULL;
	pins_announce_eviction(entry, false);
	*entry = (struct ctl_host){.peer_id = peer_id};
	return entry;
}

/* Dates the entry like pins_set(), but keeps its key. */
static void
reserve(struct ctl_host *host)
{
	const struct ctl_host before = *host;
	char name[PEER_ID_STRLEN];

	pins_set(host, before.key);
	peer_id_format(host->peer_id, name);
	log_warn("strict-keys keeps the peer ID %s for its host key; if that "
		 "host is reinstalled, run: weavectl peer trust %s",
	    name, name);
}

bool
known_hosts_evict(uint64_t peer_id, bool led_here)
{
	const struct settings *set = &parent.conf->set;
	struct ctl_host *host = hosts_table_find(peer_id);
	bool had_pin = hosts_table_has_pin(host);

	if (peer_id == 0)
		return false;
	if (host == NULL && led_here)
		host = known_hosts_add(peer_id);
	if (host == NULL || host->state == CTL_HOST_EVICTED)
		return false;
	if (had_pin && set->strict_keys && set->nleaders == 0 && !led_here)
		reserve(host);
	else
		pins_set(host, pins_no_key);
	host->state = CTL_HOST_EVICTED;
	pins_announce_eviction(host, true);
	pins_update_warning(host);
	/* Later rotations must not wait for this peer. */
	members_left(peer_id);
	members_set_up(peer_id, false);
	return had_pin;
}
