/*
 * Remembers the first host key that each peer has proved, and decides by it who
 * may connect (protocol.md 4). While a password is marked as stolen, only
 * peers with a pinned key may connect, and no new key is pinned.
 */
#ifndef PARENT_KEYS_KNOWN_HOSTS_H
#define PARENT_KEYS_KNOWN_HOSTS_H

#include <stdio.h>

#include "weaved/privsep/dispatch.h"
#include "weaved/parent/exchange/kx3.h"

/* The marks (kx3_mark()) of up to two passwords; unused ones are zeros. */
struct marks {
	uint8_t of[KX3_SLOTS_MAX][KX3_MARK_LEN];
};

/*
 * Loads our key and the pins. Call this before passwords_start(). forgot() is
 * called after each request of the operator to forget a key.
 */
void known_hosts_start(void (*forgot)(void));
/* Makes our key, if a full disk has prevented that so far. */
void known_hosts_retry_key(void);
/* Replaces pins and marks by those in the file, without its damaged lines. */
void known_hosts_read(FILE *file);
/* Saves pins and marks if they have changed. */
void known_hosts_save(void);
/* Sends a new engine the evicted peers. */
void known_hosts_announce(void);
/* Returns the host in this slot. Its "name" is 0 if the slot is free. */
const struct ctl_host *known_hosts_at(size_t slot);
/* Returns true if the host has a pinned key. "host" may be NULL. */
bool known_hosts_has_pin(const struct ctl_host *host);
/* Returns true for the states in which a peer did not prove its pinned key. */
bool known_hosts_is_mismatch(enum ctl_host_state state);
/*
 * Returns false if this serial (struct ctl_host) is from an earlier run of the
 * daemon.
 */
bool known_hosts_serial_valid(uint64_t serial);

/*
 * Decides on a session after its handshake, and again when it comes up. May pin
 * its key. Returns false if the session must end. nickname may be NULL.
 */
bool known_hosts_admit(const struct session *session, const char *nickname);
/* Ends the sessions and connections that are no longer admitted. */
void known_hosts_sweep(void);
/* Ends the connections whose password was revoked, without a grace period. */
void known_hosts_end_revoked(void);
/* Returns true if the peer has proved its pinned key. */
bool known_hosts_proved(const struct session *session);
/* Returns true if this key is pinned for any peer. */
bool known_hosts_pinned(const uint8_t key[KX3_KEY_LEN]);
/* Returns false if the setting rotation-leaders excludes this key. */
bool known_hosts_may_lead(const uint8_t key[KX3_KEY_LEN]);
/*
 * Records a peer that we know only from other hosts' reports, so that an
 * eviction lists it as cut off. Returns false if that peer is evicted.
 */
bool known_hosts_record(uint64_t name);
/* Forgets a peer that has announced that it leaves the mesh permanently. */
void known_hosts_left(const struct session *session);
/*
 * Forgets a peer that some member reports as removed, unless it is connected or
 * evicted, the report is not verified, or this host lets no other host decide
 * about keys. Calls done(), which may be NULL, with what is left to do, as in
 * struct ctl_removal_host.
 */
void known_hosts_remove(uint64_t name, bool verified,
    void (*done)(void *arg, uint32_t left), void *arg);
/*
 * Removes a peer's pin, and returns true if it had one. With "led_here", also
 * lists an unknown peer as evicted, so that the operator can repeat the
 * command. With strict-keys, only this host and rotation-leaders free the peer
 * ID for another key.
 */
bool known_hosts_evict(uint64_t name, bool led_here);

/* Returns true if we accept one of these passwords. */
bool known_hosts_accepts_any(const struct marks *marks);
/*
 * Returns true if our password in this slot is marked as stolen, here or in
 * "marks".
 */
bool known_hosts_is_stolen(size_t slot, const struct marks *marks);
/*
 * Marks these passwords as stolen. Returns true if that has newly marked one of
 * ours.
 */
bool known_hosts_mark(const struct marks *marks);
/*
 * Returns true while one of our passwords is marked as stolen, so that only
 * peers with their pinned key may connect.
 */
bool known_hosts_pinned_only(void);
/* Call this when the accepted passwords have changed. */
void known_hosts_passwords_changed(void);

dispatch_handler known_hosts_handle; /* for IMSG_HOSTS from control */

#endif
