/* Decides who may connect; see admission.h. */
#include <sodium.h>
#include <string.h>

#include "weaved/parent/resources/context.h"
#include "weaved/parent/trust/admission.h"
#include "weaved/parent/trust/hosts_save.h"
#include "weaved/parent/trust/keyrings.h"
#include "weaved/parent/trust/known_hosts.h"
#include "weaved/parent/trust/pins.h"
#include "weaved/parent/trust/stolen.h"

/* Returns the state that this session would give a host that has a pin. */
static enum ctl_host_state
state_shown_by(const struct session *session)
{
	if (hosts_table_proved(session))
		return CTL_HOST_SAME;
	return sodium_is_zero(session->key, KX3_KEY_LEN) ? CTL_HOST_NONE
							 : CTL_HOST_OTHER;
}

/*
 * The grace period counts, too, because a handshake with a stolen password can
 * complete after the password's mark was removed.
 */
static bool
must_prove_pin(const struct session *session)
{
	return stolen_in_force() ||
	    (stolen_in_grace && !keyrings_accept(session->keys.serial));
}

/* Trust on first use. A keyless host that stays keyless keeps its entry. */
static void
pin_first_key(struct ctl_host *host, const uint8_t *key)
{
	if (host->state == CTL_HOST_KEYLESS && sodium_is_zero(key, KX3_KEY_LEN))
		return;
	host->nickname[0] = '\0';
	pins_set(host, key);
}

/* An impostor changes nothing while the real host is connected. */
static void
update_state(struct ctl_host *host, const struct session *session,
    enum ctl_host_state shown)
{
	if (shown == host->state)
		return;
	if (!session->up &&
	    sessions_of_peer(parent.sessions, host->peer_id) != NULL)
		return;
	host->state = shown;
	pins_update_warning(host);
}

/* Replaces characters that the file cannot hold by "?". */
static void
keep_first_nickname(struct ctl_host *host, const char *nickname)
{
	size_t len;

	if (nickname == NULL || *nickname == '\0' || *host->nickname != '\0')
		return;
	len = strnlen(nickname, CTL_HOST_NICKNAME_MAX - 1);
	for (size_t i = 0; i < len; i++)
		host->nickname[i] =
		    nickname[i] > ' ' && nickname[i] <= '~' ? nickname[i] : '?';
	host->nickname[len] = '\0';
	hosts_save_soon();
}

/*
 * The first rule that applies decides:
 *
 *  1. A peer that has proved its pinned key is admitted.
 *  2. Any other is refused while a password is marked as stolen or, during the
 *     grace period, if its password is revoked.
 *  3. A peer whose ID is pinned to or reserved for another key, or for which
 *     the table has no room, is admitted only without strict-keys.
 *  4. A peer without a pin, even an evicted one, is admitted. Its key, if it
 *     has one, is pinned.
 */
bool
admission_check(const struct session *session, const char *nickname)
{
	const bool strict = parent.conf->set.strict_keys;
	const enum ctl_host_state shown = state_shown_by(session);
	struct ctl_host *host = hosts_table_find(session->peer);

	if (shown != CTL_HOST_SAME && must_prove_pin(session))
		return false;
	if (session->peer == 0)
		return !strict;
	if (host == NULL)
		host = known_hosts_add(session->peer);
	if (host == NULL)
		return !strict;
	if (strict && hosts_table_is_reserved(host) &&
	    memcmp(host->key, session->key, KX3_KEY_LEN) != 0)
		return false;
	if (hosts_table_has_pin(host)) {
		update_state(host, session, shown);
		if (hosts_table_is_mismatch(shown))
			return !strict;
	} else
		pin_first_key(host, session->key);
	keep_first_nickname(host, nickname);
	return true;
}

bool
admission_may_lead(const uint8_t key[KX3_KEY_LEN])
{
	const struct settings *set = &parent.conf->set;

	for (size_t i = 0; i < set->nleaders; i++)
		if (memcmp(set->leaders[i], key, KX3_KEY_LEN) == 0)
			return true;
	return set->nleaders == 0;
}
