/* Changes the pins of known hosts; see pins.h. */
#include "common/finding.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/trust/hosts_save.h"
#include "weaved/parent/trust/pins.h"
#include "weaved/parent/trust/stolen.h"

const uint8_t pins_no_key[KX3_KEY_LEN];

void
pins_announce_eviction(const struct ctl_host *host, bool begins)
{
	const struct imsg_evicted message = {host->peer_id, begins};

	if (host->state == CTL_HOST_EVICTED && parent.engine_started)
		spawn_send_item(parent.procs[PROC_ENGINE], IMSG_EVICTED,
		    &message, sizeof(message));
}

void
pins_announce_evicted(void)
{
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		pins_announce_eviction(&known_hosts.all[i], true);
}

void
pins_set(struct ctl_host *host, const uint8_t *key)
{
	hosts_table_follow_clock();
	pins_announce_eviction(host, false);
	hosts_table_put_key(host, key);
	host->serial = ++known_hosts.serial;
	hosts_save_soon();
}

void
pins_update_warning(const struct ctl_host *host)
{
	static struct finding_slot changed;
	char name[PEER_ID_STRLEN];
	struct reason warning = {0};

	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (!hosts_table_is_mismatch(host->state))
			host = &known_hosts.all[i];
	peer_id_format(host->peer_id, name);
	if (hosts_table_is_mismatch(host->state))
		reason_set(&warning, CAUSE_KEY_CHANGED,
		    DETAIL("%s(%s)", name, host->nickname),
		    host->state == CTL_HOST_OTHER ? "another key" : "no key",
		    name);
	finding_set(&changed, &warning);
}

bool
pins_record(uint64_t peer_id)
{
	struct ctl_host *host = hosts_table_find(peer_id);

	if (host != NULL)
		return host->state != CTL_HOST_EVICTED;
	/* Use only a free entry, so that a report displaces no host. */
	if ((host = hosts_table_find(0)) != NULL) {
		*host = (struct ctl_host){.peer_id = peer_id};
		pins_set(host, pins_no_key);
	}
	return true;
}

void
pins_left(const struct session *session)
{
	struct ctl_host *host = hosts_table_find(session->peer);

	/*
	 * Keep the pin during an eviction. Otherwise the peer could stay
	 * connected and escape it.
	 */
	if (host == NULL || stolen_in_force() ||
	    (hosts_table_has_pin(host) && !hosts_table_proved(session)))
		return;
	hosts_table_add_gone(host);
	*host = (struct ctl_host){0};
	pins_update_warning(host);
	hosts_save_soon();
}
