/*
 * The names of all hosts' containers, merged as Weave Net does it
 * (protocol-weave.md 11). "wall" is the time of day, seconds since 1970.
 *
 * Names can arrive before the topology has their host. So the table stores
 * them, but hides them while their host is unknown.
 */
#ifndef ENGINE_NAMES_TABLE_H
#define ENGINE_NAMES_TABLE_H

#include "weaved/engine/names/entries.h"

#define NAMES_OWN_MAX 16384 /* maximum number of names of this host */
/* maximum number of other hosts' names; deleted ones make room for others */
#define NAMES_OTHERS_MAX 65536
#define NAMES_FOUND_MAX 1024 /* maximum number of results of a look-up */
#define NAMES_CLOCK_S 900 /* largest clock skew that Weave Net accepts */

struct names;

/* Returns true if the mesh has this peer. */
typedef bool names_known(uint64_t peer);
typedef void names_row(void *arg, const struct ctl_name *row);
/* Sends one message of the channel. */
typedef void names_send(void *arg, const uint8_t *data, size_t len);

enum names_verdict {
	NAMES_MERGED,
	NAMES_MALFORMED,
	NAMES_CLOCK /* merged, but the sender's clock differs from ours */
};

/* Returns NULL if there is no memory. */
struct names *names_new(uint64_t self, names_known *known);
void names_free(struct names *names);

/*
 * Adds a fully qualified name of this host. Returns false if the table is full.
 */
bool names_add(struct names *names, const struct ctl_name *name, int64_t wall);
/* Deletes this host's names that match as CTL_NAME_REMOVE says. */
void names_remove(
    struct names *names, const struct ctl_name *pattern, int64_t wall);
/* Deletes this host's names, except those of pods. */
void names_remove_kept(struct names *names, int64_t wall);
/* Deletes the names of this host's pods that have this address. */
void names_remove_pods(struct names *names, uint32_t addr, int64_t wall);
/*
 * Deletes the names of pods for which has_port() returns false now and did so
 * in the last call. One miss is not enough, because the list of ports may be
 * older than the name.
 */
void names_sweep_pods(struct names *names,
    bool (*has_port)(const char *id, uint32_t addr), int64_t wall);
/* Returns true if names_sweep_pods() has anything to check. */
bool names_has_pods(const struct names *names);
/* Returns how many names this host has given. */
size_t names_own(const struct names *names);
/* Returns a number that grows whenever this host's names change. */
uint64_t names_changes(const struct names *names);
/* The same, without the names of pods. */
uint64_t names_kept_changes(const struct names *names);
/* Returns true if a further name of another host would be dropped. */
bool names_is_full(const struct names *names);

/* Finds the entries with this whole name or, if it is empty, this address. */
void names_lookup(struct names *names, const char *name, uint32_t addr,
    names_row *row, void *arg);
/* Finds one entry whose name is below this fully qualified name. */
void names_lookup_below(
    struct names *names, const char *name, names_row *row, void *arg);
void names_list(struct names *names, bool local, names_row *row, void *arg);

/* Merges a peer's message, and calls pass() with the entries that were new. */
enum names_verdict names_receive(struct names *names, const uint8_t *data,
    size_t len, names_send *pass, void *arg, int64_t wall);
/* Returns true if names_send_dirty() has something to send. */
bool names_is_dirty(const struct names *names);
/* Sends this host's entries that have changed since the last call. */
void names_send_dirty(
    struct names *names, names_send *send, void *arg, int64_t wall);
void names_send_all(
    struct names *names, names_send *send, void *arg, int64_t wall);
/*
 * Forgets entries that were deleted long ago, and those whose host is unknown
 * now and was so in the last call.
 */
void names_sweep(struct names *names, int64_t wall);

#endif
