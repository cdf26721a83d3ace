/*
 * Chooses this host's peer ID. If a machine is copied with its state directory,
 * the copy gets a new peer ID.
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/state/keep.h"

/* Identifies the hardware or the virtual machine. Only root can read it. */
#define PRODUCT_UUID "/sys/class/dmi/id/product_uuid"
#define UUID_LEN 36
/* bits in the first byte of a MAC address */
#define MAC_MULTICAST 0x01
#define MAC_LOCAL 0x02

/*
 * Hashes the machine's UUID, in lower case: older kernels print it in upper
 * case, and the hash must not depend on the kernel. Returns false if the
 * machine has no UUID that can be read.
 */
static bool
hash_machine_uuid(uint8_t machine[STATE_MACHINE_LEN])
{
	int file = open(PRODUCT_UUID, O_RDONLY | O_CLOEXEC);
	uint8_t uuid[UUID_LEN];
	ssize_t n;

	if (file == -1)
		return false;
	n = read(file, uuid, sizeof(uuid));
	close(file);
	if (n != (ssize_t)sizeof(uuid))
		return false;
	for (size_t i = 0; i < sizeof(uuid); i++) {
		if (!isxdigit(uuid[i]) && uuid[i] != '-')
			return false;
		uuid[i] = (uint8_t)tolower(uuid[i]);
	}
	return crypto_generichash(machine, STATE_MACHINE_LEN, uuid,
		   sizeof(uuid), NULL, 0) == 0;
}

/* Returns true if the state directory was written on another machine. */
static bool
is_copied(void)
{
	uint8_t here[STATE_MACHINE_LEN], there[STATE_MACHINE_LEN];

	return hash_machine_uuid(here) &&
	    state_load_machine(parent.state, there) &&
	    memcmp(here, there, sizeof(here)) != 0;
}

/* Returns a random MAC address that is unicast and locally administered. */
static uint64_t
random_name(void)
{
	uint8_t bytes[PEER_ID_LEN];

	randombytes_buf(bytes, sizeof(bytes));
	bytes[0] = (uint8_t)((bytes[0] & ~MAC_MULTICAST) | MAC_LOCAL);
	return peer_id_get(bytes);
}

void
parent_warn_quarantine(void)
{
	static struct finding_slot slot;
	const char *dir = parent.conf->state_directory;
	struct reason why = {0};

	if (state_has_quarantine(parent.state))
		reason_set(&why, CAUSE_STATE_QUARANTINED, dir, dir, dir);
	finding_set(&slot, &why);
}

static void
keep_identity(void)
{
	uint8_t machine[STATE_MACHINE_LEN];

	state_keep_peer_id(parent.state, parent.peer_id);
	if (hash_machine_uuid(machine))
		state_keep(
		    parent.state, STATE_FILE_MACHINE, machine, sizeof(machine));
}

/*
 * Returns the first of these that exists: the setting "name", the saved peer
 * ID, the bridge's MAC address, a random ID. A copied machine must not use the
 * saved ID, even if its bridge has that address.
 */
static uint64_t
pick_name(uint64_t saved, bool copied)
{
	uint64_t bridge;

	if (parent.conf->set.peer_id != PEER_ID_UNKNOWN)
		return parent.conf->set.peer_id;
	if (saved != PEER_ID_UNKNOWN && !copied)
		return saved;
	bridge = descriptors_bridge_mac(parent.conf->set.bridge);
	if (bridge == PEER_ID_UNKNOWN || (copied && bridge == saved))
		return random_name();
	return bridge;
}

bool
parent_choose_peer_id(char error[CONF_ERROR_MAX])
{
	const uint64_t saved = state_load_peer_id(parent.state);
	const bool copied = parent.conf->set.peer_id == PEER_ID_UNKNOWN &&
	    saved != PEER_ID_UNKNOWN && is_copied();
	char text[PEER_ID_STRLEN];

	parent.peer_id = pick_name(saved, copied);
	if (copied)
		log_warn("%s has changed, so this machine is a copy of %s",
		    PRODUCT_UUID, peer_id_format(saved, text));
	if (copied && state_quarantine(parent.state, saved) == -1) {
		snprintf(error, CONF_ERROR_MAX,
		    "state-directory %s: cannot set another machine's files aside: %s",
		    parent.conf->state_directory, strerror(errno));
		return false;
	}
	parent_warn_quarantine();
	keep_identity();
	log_info("Our name is %s(%s)", peer_id_format(parent.peer_id, text),
	    parent.conf->set.nickname);
	return true;
}
