/* The table of known hosts; see hosts_table.h. */
#include <sodium.h>
#include <string.h>

#include "weaved/parent/password/previous.h"
#include "weaved/parent/trust/hosts_table.h"

#define EARLIEST 1735689600 /* 2025-01-01; weaved pinned no key before that */

struct hosts_table known_hosts;

bool
hosts_table_is_mismatch(enum ctl_host_state state)
{
	return state == CTL_HOST_OTHER || state == CTL_HOST_NONE;
}

bool
hosts_table_has_pin(const struct ctl_host *host)
{
	return host != NULL &&
	    (host->state == CTL_HOST_UNSEEN || host->state == CTL_HOST_SAME ||
		hosts_table_is_mismatch(host->state));
}

bool
hosts_table_is_reserved(const struct ctl_host *host)
{
	return host->state == CTL_HOST_EVICTED &&
	    !sodium_is_zero(host->key, KX3_KEY_LEN);
}

struct ctl_host *
hosts_table_find(uint64_t peer_id)
{
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (known_hosts.all[i].peer_id == peer_id)
			return &known_hosts.all[i];
	return NULL;
}

const struct ctl_host *
hosts_table_at(size_t slot)
{
	return &known_hosts.all[slot];
}

bool
hosts_table_key_is_pinned(const uint8_t key[KX3_KEY_LEN])
{
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (hosts_table_has_pin(&known_hosts.all[i]) &&
		    memcmp(known_hosts.all[i].key, key, KX3_KEY_LEN) == 0)
			return true;
	return false;
}

bool
hosts_table_proved(const struct session *session)
{
	const struct ctl_host *host = hosts_table_find(session->peer);

	return hosts_table_has_pin(host) &&
	    memcmp(host->key, session->key, KX3_KEY_LEN) == 0;
}

bool
hosts_table_serial_valid(uint64_t serial)
{
	return serial >> SERIAL_RUN_SHIFT ==
	    known_hosts.serial >> SERIAL_RUN_SHIFT;
}

void
hosts_table_put_key(struct ctl_host *host, const uint8_t *key)
{
	memcpy(host->key, key, KX3_KEY_LEN);
	host->state =
	    sodium_is_zero(key, KX3_KEY_LEN) ? CTL_HOST_KEYLESS : CTL_HOST_SAME;
	host->since = time(NULL);
}

static void
remove_gone(size_t index)
{
	known_hosts.ngone--;
	memmove(known_hosts.gone + index, known_hosts.gone + index + 1,
	    (known_hosts.ngone - index) * sizeof(known_hosts.gone[0]));
}

void
hosts_table_add_gone(const struct ctl_host *host)
{
	struct ctl_host entry = {host->peer_id, .state = CTL_HOST_KEYLESS};
	size_t i = 0;

	if (host->nickname[0] == '\0')
		return;
	memcpy(entry.nickname, host->nickname, sizeof(entry.nickname));
	while (i < known_hosts.ngone &&
	    known_hosts.gone[i].peer_id != entry.peer_id)
		i++;
	if (i < known_hosts.ngone)
		remove_gone(i);
	else if (known_hosts.ngone == CTL_HOSTS_PAGE)
		remove_gone(0);
	known_hosts.gone[known_hosts.ngone++] = entry;
}

void
hosts_table_follow_clock(void)
{
	time_t now = time(NULL);
	time_t booted = now - (time_t)(prev_password_uptime() / 1000);
	time_t step = booted - known_hosts.booted;

	if (step > -CLOCK_STEP && step < CLOCK_STEP)
		return;
	known_hosts.booted = booted;
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++) {
		struct ctl_host *host = &known_hosts.all[i];

		if (host->peer_id == 0)
			continue;
		if ((host->serial & SERIAL_COUNT_MASK) != 0) /* of this run */
			host->since += step;
		else if (host->since < EARLIEST && now >= EARLIEST)
			host->since = now;
		else
			continue;
		known_hosts.changed = true;
	}
}
