/*
 * The protocol between parents that rotates a password on all nodes of a mesh
 * (docs/protocol.md 7, --mesh). It has no sockets, files or clock of its own.
 *
 * Each node takes three steps (keyring.h): "stage" makes it accept the new
 * password, too, "commit" makes it dial with the new password, and "finish"
 * makes it give up the old one.
 *
 * A leader moves the nodes forward by one step at a time, always those at the
 * lowest step. So no node commits before all have staged, no node finishes
 * before all have committed, and nodes that join late catch up. To abort, it
 * moves them back in the same way, always those at the highest step. Between
 * two steps it asks all nodes for their state. By answering, a node also gives
 * this leader, and no other one, the right to command it. If a leader has been
 * replaced meanwhile, its late commands do nothing, because the right to
 * command now belongs to another leader.
 *
 * Each node keeps the id of its rotation on disk. So after a crash of any node,
 * each node that has the new password can continue the rotation, and each node
 * can abort it.
 *
 * When a node begins to lead, it chooses a random number. Its messages contain
 * this number and a byte of 0, except the command to stage, which contains the
 * new password instead. The other nodes remember the number and repeat it in
 * their answers, so that the leader can tell which of them answer its own
 * requests. A node that has committed and cannot finish yet adds a byte of 1 to
 * its answer. A node that refuses because it follows another leader adds the
 * name of that leader. A node that refuses because it wants to be the leader
 * adds its own name. The node that asked then gives up, unless all nodes have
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
#define ROTATION_WAIT 60000 /* longest wait for missing nodes, ms */
/* time between two tries to send a message, ms */
#define ROTATION_RESEND 1000
/* maximum age of the nodes' answers when a rotation's next step begins, ms */
#define ROTATION_FRESH 10000
/* how long a leader must be silent before a node accepts another one, ms */
#define ROTATION_LEASE 45000
/* size of the buffer that ops->describe() fills with a peer's name, bytes */
#define ROTATION_NAME_MAX 100

/* from ops->step(): the last step is not in effect yet, so ask again */
#define ROTATION_CHANGING CTL_ROTATION_STEP_MAX

/* Kind of a message's body. */
enum rotation_kind {
	ROTATE_MESH_ASK = 1, /* the leader asks for the node's state */
	/* command to stage the new password, which the message contains */
	ROTATE_MESH_STAGE,
	ROTATE_MESH_COMMIT,
	ROTATE_MESH_FINISH,
	ROTATE_MESH_UNCOMMIT,
	ROTATE_MESH_UNSTAGE,
	ROTATE_MESH_RELEASE, /* the sender does not lead any more */
	/* answer: the node's step, and the id and generation of its rotation */
	ROTATE_MESH_STATE,
	/*
	 * answer: the node refuses, and the field "step" says why, as an enum
	 * rotation_refusal
	 */
	ROTATE_MESH_REFUSE,
	ROTATE_MESH_LEAVE, /* the node leaves the mesh for good */
	ROTATE_MESH_EVICT, /* see keys/eviction.h */
	ROTATE_MESH_KIND_MAX
};

enum rotation_refusal {
	ROTATE_MESH_LED = 1, /* the node follows another leader */
	ROTATE_MESH_OTHER, /* the node is in another rotation */
	/*
	 * the leader wants to begin a rotation whose generation is not higher
	 * than that of a rotation that the node has finished
	 */
	ROTATE_MESH_OLD,
	/* the node's configuration forbids rotations by others */
	ROTATE_MESH_DISABLED,
	ROTATE_MESH_FAILED, /* the step failed; the node's log says why */
	ROTATE_MESH_REFUSAL_MAX
};

/* What a node keeps on disk. An id of zeros means that there is no rotation. */
struct rotation_record {
	uint8_t id[SESSION_ROTATION_LEN];
	uint64_t generation;
	/* id of the last rotation that was finished */
	uint8_t finished[SESSION_ROTATION_LEN];
	uint64_t finished_generation;
	bool finishing;
};

/* A node that the rotation has to reach. */
struct rotation_peer {
	uint64_t name;
	bool up; /* the node is a neighbour that speaks version 3 */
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
	 * that is impossible; the log then says why.
	 */
	bool (*change)(void *arg, enum ctl_rotate_action action,
	    const uint8_t *password, size_t len);
	/* In the step "committed", returns true if finishing can succeed. */
	bool (*may_finish)(void *arg);
	void (*keep)(void *arg, const struct rotation_record *record);
	/* Writes a peer's name and nickname for the operator. */
	void (*describe)(uint64_t peer, char text[ROTATION_NAME_MAX]);
	/*
	 * The leader calls progress() when it has learned the step of a node,
	 * and for each of them before it calls ended(). After success, "step"
	 * says which step all nodes have taken.
	 */
	void (*progress)(const struct ctl_rotation_node *node);
	void (*ended)(void *arg, const struct reason *why, const char *step);
};

struct rotation;

/*
 * "record" must have the content that ops->keep() saved last, or be all zeros
 * if nothing was saved. Returns NULL if there is no memory.
 */
struct rotation *rotation_new(uint64_t name,
    const struct rotation_record *record, const struct rotation_ops *ops,
    void *arg);
/* Frees the structure and wipes the password in it. It can be NULL. */
void rotation_free(struct rotation *rotation);
/*
 * Call this with true before this node revokes the old password without a
 * command from a leader. If a leader then wants to abort the rotation, it is
 * told that this node has already finished it. Call this with false if the old
 * password was kept after all.
 */
void rotation_finishing(struct rotation *rotation, bool finishing);
/*
 * If disabled is true, as with "mesh-rotation: no", this node refuses all
 * commands and requests of other nodes.
 */
void rotation_set_disabled(struct rotation *rotation, bool disabled);

/*
 * Begins to lead all nodes to the goal; ops->ended() is called at the end.
 * CTL_ROTATE_STATUS only asks for their state. If password is NULL, continues
 * the current rotation. Otherwise begins a new one with this password, which
 * has 1 to SESSION_PASSWORD_MAX bytes. On failure, returns false and sets *why.
 */
bool rotation_lead(struct rotation *rotation, enum ctl_rotate_action goal,
    const uint8_t *password, size_t len, bool force, uint64_t now,
    struct reason *why);
/*
 * Makes way for an eviction that "peer" leads: stops leading with this reason,
 * and ends the lease of any other leader.
 */
void rotation_yield(
    struct rotation *rotation, uint64_t peer, const struct reason *why);
bool rotation_leading(const struct rotation *rotation);
/*
 * Call this after rotation_lead() to delay the first step until the
 * next rotation_view().
 */
void rotation_wait_view(struct rotation *rotation);
/*
 * If this node leads a rotation, adds "peers" to the nodes that the rotation
 * has to reach, and notes which nodes are up.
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
 * node does not lead.
 */
uint64_t rotation_tick(struct rotation *rotation, uint64_t now);
const char *rotation_step_text(enum ctl_rotation_step step);

#endif
