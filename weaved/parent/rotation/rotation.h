/*
 * The protocol between parents that rotates a password on all hosts of a mesh
 * (protocol.md 7, --mesh). It has no sockets, files or clock of its own.
 *
 * Each host takes three steps (keyring.h): "stage" makes it accept the new
 * password, too, "commit" makes it dial with the new password, and "finish"
 * makes it give up the old one.
 *
 * A leader moves the hosts forward by one step at a time, always those at the
 * lowest step. So no host commits before all have staged, no host finishes
 * before all have committed, and hosts that join late catch up. To abort, it
 * moves them back in the same way, always those at the highest step. Between
 * two steps it asks all hosts for their state. By answering, a host also gives
 * this leader, and no other one, the right to command it. If a leader has been
 * replaced meanwhile, its late commands do nothing, because the right to
 * command now belongs to another leader.
 *
 * Each host keeps the id of its rotation on disk. So after a crash of any host,
 * each host that has the new password can continue the rotation, and each host
 * can abort it.
 *
 * When a host begins to lead, it chooses a random number. Its messages contain
 * this number and a byte of 0, except the command to stage, which contains the
 * new password instead. The other hosts remember the number and repeat it in
 * their answers, so that the leader can tell which of them answer its own
 * requests. A host that has committed and cannot finish yet adds a byte of 1 to
 * its answer. A host that refuses because it follows another leader adds the
 * name of that leader. A host that refuses because it wants to be the leader
 * adds its own name. The host that asked then gives up, unless all hosts have
 * already let it lead.
 *
 * Times are milliseconds of CLOCK_MONOTONIC.
 */
#ifndef PARENT_ROTATION_ROTATION_H
#define PARENT_ROTATION_ROTATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/cause.h"
#include "common/ctl.h"
#include "weaved/parent/exchange/session.h"

#define ROTATION_PEERS_MAX 1024
#define ROTATION_WAIT 60000 /* longest wait for missing hosts, ms */
/* time between two tries to send a message, ms */
#define ROTATION_RESEND 1000
/* maximum age of the hosts' answers when a rotation's next step begins, ms */
#define ROTATION_FRESH 10000
/* how long a leader must be silent before a host accepts another one, ms */
#define ROTATION_LEASE 45000
/* size of the buffer that ops->describe() fills with a peer's ID, bytes */
#define ROTATION_NAME_MAX 100

/* from ops->step(): the last step is not in effect yet, so ask again */
#define ROTATION_CHANGING CTL_ROTATION_STEP_MAX

/* Kind of a message's body. */
enum rotation_kind {
	ROTATE_MESH_ASK = 1, /* the leader asks for the host's state */
	/* command to stage the new password, which the message contains */
	ROTATE_MESH_STAGE,
	ROTATE_MESH_COMMIT,
	ROTATE_MESH_FINISH,
	ROTATE_MESH_UNCOMMIT,
	ROTATE_MESH_UNSTAGE,
	ROTATE_MESH_RELEASE, /* the sender does not lead any more */
	/* answer: the host's step, and the id and generation of its rotation */
	ROTATE_MESH_STATE,
	/*
	 * answer: the host refuses, and the field "step" says why, as an enum
	 * rotation_refusal
	 */
	ROTATE_MESH_REFUSE,
	ROTATE_MESH_LEAVE, /* the host leaves the mesh permanently */
	ROTATE_MESH_EVICT, /* see keys/eviction.h */
	ROTATE_MESH_MISSING, /* see trust/members.h */
	ROTATE_MESH_REMOVED, /* see keys/removal.h */
};

enum rotation_refusal {
	ROTATE_MESH_LED = 1, /* the host follows another leader */
	ROTATE_MESH_OTHER, /* the host is in another rotation */
	/*
	 * the leader wants to begin a rotation whose generation is not higher
	 * than that of a rotation that the host has finished
	 */
	ROTATE_MESH_OLD,
	/* the host's configuration forbids rotations by others */
	ROTATE_MESH_DISABLED,
	ROTATE_MESH_FAILED, /* the step failed; the host's log says why */
	ROTATE_MESH_REFUSAL_MAX
};

/*
 * What a host keeps on disk about a rotation. An id of zeros means that there
 * is none.
 */
struct rotation_saved {
	uint8_t id[SESSION_ROTATION_LEN];
	uint64_t generation;
	/* id of the last rotation that was finished */
	uint8_t finished[SESSION_ROTATION_LEN];
	uint64_t finished_generation;
	bool finishing;
};

/* A host that the rotation has to reach. */
struct rotation_peer {
	uint64_t peer_id;
	bool up; /* the host is a neighbour that speaks version 3 */
	bool is_weave_net; /* it cannot take part */
};

/*
 * Functions that the protocol calls to rotate the password of this host. A step
 * takes time: while it runs, ops->step returns ROTATION_CHANGING, and
 * afterwards the step that was reached.
 */
struct rotation_ops {
	/*
	 * Sends a message to a peer. The message is lost if the peer has no
	 * session.
	 */
	void (*send)(void *arg, uint64_t peer, const struct session_body *body);
	enum ctl_rotation_step (*step)(void *arg);
	/* Returns the password to dial with (slot 0), or the second one. */
	const uint8_t *(*password)(void *arg, size_t slot, size_t *len);
	/*
	 * Begins a step; only CTL_ROTATE_STAGE has a password. Returns false if
	 * that is impossible; the log then says why. If the step fails later,
	 * the caller calls rotation_step_failed().
	 */
	bool (*change)(void *arg, enum ctl_rotate_action action,
	    const uint8_t *password, size_t len);
	/* In the step "committed", returns true if finishing can succeed. */
	bool (*may_finish)(void *arg);
	void (*keep)(void *arg, const struct rotation_saved *record);
	/* Writes a peer's ID and nickname for the operator. */
	void (*describe)(uint64_t peer, char text[ROTATION_NAME_MAX]);
	/*
	 * The leader calls progress() when it has learned the step of a host,
	 * and for each of them before it calls ended(). After success it also
	 * reports the hosts that it has left out, and "step" says which step
	 * all others have taken.
	 */
	void (*progress)(const struct ctl_rotation_node *node);
	void (*ended)(void *arg, const struct reason *why, const char *step);
};

struct rotation;

/*
 * "record" must have the content that ops->keep() saved last, or be all zeros
 * if nothing was saved. Returns NULL if there is no memory.
 */
struct rotation *rotation_new(uint64_t peer_id,
    const struct rotation_saved *record, const struct rotation_ops *ops,
    void *arg);
/* Frees the structure and wipes the password in it. It can be NULL. */
void rotation_free(struct rotation *rotation);
/*
 * Call this with true before this host revokes the old password without a
 * command from a leader. If a leader then wants to abort the rotation, it is
 * told that this host has already finished it. Call this with false if the old
 * password was kept after all.
 */
void rotation_set_finishing(struct rotation *rotation, bool finishing);
/*
 * Call this if a step that ops->change() has begun has failed. The leader
 * repeats its command until it has an answer, and then gets a refusal.
 */
void rotation_step_failed(struct rotation *rotation);
/*
 * If disabled is true, as with "mesh-rotation: no", this host refuses all
 * commands and requests of other hosts.
 */
void rotation_set_disabled(struct rotation *rotation, bool disabled);

/*
 * Begins to lead all hosts to the goal; ops->ended() is called at the end.
 * CTL_ROTATE_STATUS only asks for their state. If password is NULL, continues
 * the current rotation. Otherwise begins a new one with this password, which
 * has 1 to SESSION_PAYLOAD_MAX bytes. On failure, returns false and sets *why.
 */
bool rotation_lead(struct rotation *rotation, enum ctl_rotate_action goal,
    const uint8_t *password, size_t len, bool force, uint64_t now,
    struct reason *why);
/*
 * Yields to an eviction that "peer" leads: stops leading with this reason, and
 * ends the lease of any other leader.
 */
void rotation_yield(
    struct rotation *rotation, uint64_t peer, const struct reason *why);
bool rotation_leading(const struct rotation *rotation);
/*
 * Call this after rotation_lead() to delay the first step until the
 * next rotation_view().
 */
void rotation_expect_view(struct rotation *rotation);
/*
 * If this host leads a rotation, adds "peers" to the hosts that the rotation
 * has to reach, and records which hosts are up.
 */
void rotation_view(struct rotation *rotation, const struct rotation_peer *peers,
    size_t count, uint64_t now);
/*
 * Handles a message from the peer's parent process. The message may be
 * malformed or hostile. If the password of its session was "revoked", the peer
 * can learn our step, but can neither lead us nor change anything.
 */
void rotation_receive(struct rotation *rotation, uint64_t peer, bool revoked,
    const struct session_body *body, uint64_t now);
/*
 * Sends what is due. Returns the time of the next call, or UINT64_MAX if this
 * host does not lead.
 */
uint64_t rotation_tick(struct rotation *rotation, uint64_t now);
const char *rotation_step_text(enum ctl_rotation_step step);

#endif
