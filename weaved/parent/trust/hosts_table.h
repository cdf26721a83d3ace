/*
 * The table of the hosts that this host knows, with their keys.
 *
 * A host's "pin" is the first key that it has proved. Each known host has one
 * of these states (CTL_HOST_*):
 *
 *    state     pin   meaning
 *    OWN       no    0; in known_hosts.all, a free entry
 *    KEYLESS   no    it has shown no key, or we know it only from reports
 *    EVICTED   no    an eviction has removed its pin
 *    UNSEEN    yes   loaded from the file, and not connected since
 *    SAME      yes   it last proved the pinned key
 *    OTHER     yes   it last proved another key
 *    NONE      yes   it last connected without a key
 *
 * With strict-keys, no member may free a peer ID for another key. So an evicted
 * peer ID can be "reserved": the entry keeps the key, which grants nothing, but
 * is the only one that may be pinned again.
 */
#ifndef PARENT_TRUST_HOSTS_TABLE_H
#define PARENT_TRUST_HOSTS_TABLE_H

#include <time.h>

#include "common/ctl_hosts.h"
#include "weaved/parent/exchange/kx3.h"
#include "weaved/parent/exchange/session.h"

/*
 * The upper half of a pin's serial identifies the run of the daemon. The lower
 * half counts the pins of that run, and is 0 for a pin loaded from the file.
 */
#define SERIAL_RUN_SHIFT 32
#define SERIAL_COUNT_MASK UINT32_MAX
#define CLOCK_STEP 3 /* smaller clock changes may be rounding, s */

/* The marks (kx3_mark()) of up to two passwords; unused ones are zeros. */
struct marks {
	uint8_t of[KX3_SLOTS_MAX][KX3_MARK_LEN];
};

struct hosts_table {
	struct ctl_host all[CTL_HOSTS_MAX];
	/* hosts that have left or were removed, the oldest first */
	struct ctl_host gone[CTL_HOSTS_PAGE];
	size_t ngone;
	uint64_t serial; /* serial number of the latest pin */
	time_t booted; /* time of the boot, by the clock at our last check */
	struct marks stolen; /* see stolen.h */
	bool changed; /* changed since the last save */
};

extern struct hosts_table known_hosts;

/* Returns the host in this slot. Its "name" is 0 if the slot is free. */
const struct ctl_host *hosts_table_at(size_t slot);
/* Returns true if the host has a pinned key. "host" may be NULL. */
bool hosts_table_has_pin(const struct ctl_host *host);
/* Returns true for the states in which a peer did not prove its pinned key. */
bool hosts_table_is_mismatch(enum ctl_host_state state);
/*
 * Returns false if this serial (struct ctl_host) is from an earlier run of the
 * daemon.
 */
bool hosts_table_serial_valid(uint64_t serial);
/* Returns true if the peer has proved its pinned key. */
bool hosts_table_proved(const struct session *session);
/* Returns true if this key is pinned for any peer. */
bool hosts_table_key_is_pinned(const uint8_t key[KX3_KEY_LEN]);
bool hosts_table_is_reserved(const struct ctl_host *host);
/* Finds the host with this peer ID, or a free slot if "name" is 0. */
struct ctl_host *hosts_table_find(uint64_t peer_id);
/* A key of zeros leaves the host without a pin. */
void hosts_table_put_key(struct ctl_host *host, const uint8_t *key);
/*
 * Appends the host to known_hosts.gone. Drops its earlier entry or, from a full
 * list, the oldest.
 */
void hosts_table_add_gone(const struct ctl_host *host);
/*
 * Adjusts the dates of pins when the wall clock is stepped, because a host
 * often boots with a wrong clock. Keys pinned in this run keep their age;
 * otherwise "peer evict --known-for" would treat them as old. A key with an
 * impossible date is dated now.
 */
void hosts_table_follow_clock(void);

#endif
