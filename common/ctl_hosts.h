/*
 * The messages of the control protocol (ctl.h) about other hosts: their pinned
 * keys, and their eviction, invitation and removal.
 */
#ifndef COMMON_CTL_HOSTS_H
#define COMMON_CTL_HOSTS_H

#include <stdint.h>

#define CTL_HOSTS_MAX 4096 /* slots in the daemon's table of hosts */
#define CTL_HOSTS_PAGE 512 /* slots that one answer covers */
#define CTL_HOST_KEY_LEN 32 /* length of a public key, bytes */
#define CTL_HOST_KEY_STRLEN 44 /* the same in base64 without padding, and NUL */
#define CTL_HOST_NICKNAME_MAX 48 /* size of a nickname; longer ones are cut */
#define CTL_EVICT_MAX 64 /* hosts in one eviction */

struct ctl_hosts {
	/* name of a peer whose key is to be forgotten, or 0 to list hosts */
	uint64_t forget;
	/* first slot to list; CTL_HOSTS_MAX lists the removed hosts */
	uint64_t from;
};

enum ctl_host_state {
	CTL_HOST_OWN, /* this host; the first row of the first page */
	/* Hosts in these states have no pinned key. */
	CTL_HOST_KEYLESS,
	CTL_HOST_EVICTED,
	/*
	 * Hosts in these states have a pinned key. The state says what the peer
	 * has proved last.
	 */
	CTL_HOST_UNSEEN, /* nothing since the daemon started */
	CTL_HOST_SAME, /* the pinned key */
	CTL_HOST_OTHER, /* a different key */
	CTL_HOST_NONE, /* that it has no key */

	CTL_HOST_STATES
};

struct ctl_host {
	uint64_t peer_id;
	/*
	 * The daemon gives each key a serial number when it pins the key. The
	 * upper 32 bits are random in each run. The row CTL_HOST_OWN has the
	 * latest number.
	 */
	uint64_t serial;
	int64_t since; /* when the key was pinned, seconds since 1970 */
	uint32_t slot;
	uint32_t state; /* enum ctl_host_state */
	uint8_t key[CTL_HOST_KEY_LEN]; /* zeros if there is none */
	/* the host's nickname when its key was pinned */
	char nickname[CTL_HOST_NICKNAME_MAX];
};

struct ctl_evict {
	/* from CTL_HOST_OWN; keys that were pinned later get no password */
	uint64_t serial;
	/* hosts in "names"; 0 only asks whether this host can evict */
	uint64_t count;
	uint64_t peer_ids[CTL_EVICT_MAX];
	/* a bit for each slot whose key shall get the new password */
	uint8_t chosen[CTL_HOSTS_MAX / 8];
};

/*
 * Makes the daemon dial an address during the next CTL_INVITE_MS. The client
 * repeats the request, so the dials stop when it exits. If a member is
 * connected there, the daemon instead saves the address as a joined one: in the
 * address book's file, below the line CTL_JOINED_LINE.
 */
#define CTL_INVITE_MS 1500
#define CTL_JOINED_LINE "joined"
struct ctl_invite {
	uint8_t addr[16]; /* as in struct ipaddr */
	uint16_t port;
	uint16_t anybody; /* 0 accepts only a host that the daemon knows */
};

/* A dead peer that all hosts shall forget. */
struct ctl_removal {
	uint64_t peer;
	uint32_t id; /* random; the same when the request is repeated */
	uint32_t port; /* with "addr": where the peer was dialled, or zeros */
	uint8_t addr[16];
};

/*
 * What a host could not remove of that peer. These bits are also on the wire.
 */
#define CTL_REMOVAL_CONFIGURED 0x01 /* a target in the setting peers */
#define CTL_REMOVAL_NODE 0x02 /* a target that is a node of Kubernetes */
#define CTL_REMOVAL_KEY 0x04 /* the pinned key */
#define CTL_REMOVAL_UNSAVED 0x08 /* something that it could not save */
#define CTL_REMOVAL_ALIVE 0x10 /* everything: the peer is in the mesh */
/* a target of "peer add", which only a verified request may remove */
#define CTL_REMOVAL_TARGET 0x20
#define CTL_REMOVAL_SILENT 0x100 /* the host has not answered yet */

struct ctl_removal_host {
	uint64_t host;
	uint64_t left; /* CTL_REMOVAL_* */
};

#endif
