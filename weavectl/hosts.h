/* The commands "peer keys", "peer trust", "peer evict" and "ip range". */
#ifndef WEAVECTL_HOSTS_H
#define WEAVECTL_HOSTS_H

#include "common/ctl_hosts.h"
#include "weavectl/command.h"

command_run hosts_show, hosts_range, hosts_forget_key, evict_run;

/*
 * Fills the report with the status, the peers of the mesh, and a CTL_HOST for
 * each host that is known or in the mesh; this host is first. On failure,
 * prints an error and returns false.
 */
bool hosts_query(struct call *call, struct report *report);
/* Returns the peer's row if it is in the mesh now, otherwise NULL. */
const struct ctl_peer *hosts_peer(
    const struct report *report, uint64_t peer_id);
/*
 * Finds another host by its peer ID, its address, or its first or current
 * nickname. Prints an error and returns NULL unless exactly one host matches
 * or, with prefer_gone, exactly one that is not in the mesh.
 */
const struct ctl_host *hosts_find(
    const struct report *report, const char *text, bool prefer_gone);
/*
 * Looks for "text" among the hosts that have left or were removed, and adds the
 * latest match to the report. If the report has a match already, adds all of
 * them, so that a replacement is not taken for its predecessor. With "any_id",
 * also adds an unknown peer ID. On failure, prints an error and returns false.
 */
bool hosts_add_gone(
    struct call *call, struct report *report, const char *text, bool any_id);
/* Prints peer ID, nickname, host key and the key's age, without a newline. */
void hosts_print(
    const struct report *report, const struct ctl_host *host, FILE *out);
/* Returns true if this host has pinned a key for that host. */
bool hosts_has_pinned_key(const struct ctl_host *host);
/* Returns for how many seconds the key has been pinned. */
uint64_t hosts_key_age(const struct ctl_host *host);
/* Parses a time like "7d". The text may be NULL. */
bool hosts_parse_duration(const char *text, uint64_t *seconds);
/*
 * Asks the operator to confirm. Prints an error and returns false on refusal.
 */
bool hosts_confirm(void);

/* remove.c. On failure, prints an error and returns false. */
bool remove_everywhere(
    struct call *call, const struct report *report, uint64_t peer);

#endif
