/* Connects the keys for ESP (esp_peers.h) with the engine and netcfg. */
#include "weaved/parent/exchange/esp_peers.h"
#include "weaved/parent/keys/requests.h"
#include "weaved/parent/resources/context.h"

static struct esp_peers *peers;

static void to_engine(enum imsg_type, const void *, size_t);
static void to_netcfg(enum imsg_type, const void *, size_t);
static bool trusts(uint32_t);

static const struct esp_peers_ops ops = {
    .engine = to_engine,
    .netcfg = to_netcfg,
    .trusts = trusts,
};

bool
parent_start_esp(void)
{
	peers = esp_peers_new(&ops, parent.peer_id, parent.sessions);
	return peers != NULL;
}

void
parent_renew_esp(const struct session *session)
{
	esp_peers_renew(peers, session);
}

static void
to_engine(enum imsg_type type, const void *data, size_t len)
{
	spawn_send(parent.procs[PROC_ENGINE], type, 0, -1, data, len);
}

static void
to_netcfg(enum imsg_type type, const void *data, size_t len)
{
	spawn_send(parent.procs[PROC_NETCFG], type, 0, -1, data, len);
}

static bool
trusts(uint32_t addr)
{
	return ipnet_any_contains(parent.conf->set.trusted,
	    parent.conf->set.ntrusted, ipaddr_from_ipv4(addr));
}

void
parent_enable_esp(bool enabled)
{
	esp_peers_enable(peers, enabled);
}

void
parent_handle_esp_start(void *arg, struct imsg *imsg)
{
	if (!esp_peers_start(peers, imsg->data))
		spawn_protocol_error(arg);
}

void
parent_handle_esp_message(void *arg, struct imsg *imsg)
{
	esp_peers_message(peers, imsg->data);
}

void
parent_handle_esp_end(void *arg, struct imsg *imsg)
{
	const struct imsg_esp_conn *message = imsg->data;

	esp_peers_end(peers, message->conn);
}

void
parent_handle_esp_installed(void *arg, struct imsg *imsg)
{
	esp_peers_installed(peers, imsg->data);
}

void
parent_end_esp(void)
{
	esp_peers_clear(peers);
}
