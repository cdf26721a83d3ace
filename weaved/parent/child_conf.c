/* Makes the configuration that the children get. */
#include <string.h>

#include "common/files/membership.h"
#include "weaved/parent/fast.h"
#include "weaved/parent/kubernetes.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/state/next_boot.h"

void
parent_fill_conf(struct imsg_conf *message)
{
	const struct settings *set = &parent.conf->set;
	bool encrypted = set->encryption != CONF_ENCRYPTION_NONE;

	/* Clear the padding, which would leak the parent's stack to a child. */
	memset(message, 0, sizeof(*message));
	memcpy(&message->set, set, sizeof(*set));
	message->peer_id = parent.peer_id;
	message->mtu = parent_mtu();
	message->port_mtu = parent_port_mtu();
	message->guest_mtu = next_boot_guest_mtu();
	message->offloads = parent.fds.offloads;
	message->members = kubernetes_node_count();
	if (parent.kx3 != NULL)
		memcpy(
		    message->host_key, kx3_host_key(parent.kx3), KX3_KEY_LEN);
	message->encrypted = encrypted;
	/* Without encryption there is no password, which version 3 needs. */
	message->version_min =
	    encrypted && set->protocol == CONF_PROTOCOL_HARDENED ? 3 : 2;
	message->version_max =
	    encrypted && set->protocol != CONF_PROTOCOL_WEAVE ? 3 : 2;
	message->adopt = exposed_adopts();
	message->await = kubernetes_awaits_membership(parent.conf);
	state_describe_ipam(parent.state, message);
	message->lost = membership_is_lost(parent.conf->state_directory);
	if (parent.conf->npeers > 0)
		parent_peers_hash(message->peers_hash);
	strlcpy(message->tap, parent.fds.tap_name, sizeof(message->tap));
	fast_fill_conf(message);
}

void
parent_configure(enum proc_id proc)
{
	struct imsg_conf message;

	parent_fill_conf(&message);
	spawn_send(
	    parent.procs[proc], IMSG_CONF, 0, -1, &message, sizeof(message));
}

void
parent_configure_engine(void)
{
	if (parent.engine_started)
		parent_configure(PROC_ENGINE);
}
