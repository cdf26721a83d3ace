/*
 * The protocol between parents that rotates a password on all nodes of a mesh
 * (docs/protocol.md 7, --mesh). It has no sockets, files or clock of its own.
 *
 * Each node takes three steps (rotation.h): "stage" makes it accept the new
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
#include "weaved/parent/exchange/session.h"

#define ROTATION_PROTOCOL_PEERS_MAX 1024
#define ROTATION_PROTOCOL_WAIT 60000 /* longest wait for missing nodes, ms */
/* time between two tries to send a message, ms */
#define ROTATION_PROTOCOL_RESEND 1000
/* maximum age of the nodes' answers when a rotation's next step begins, ms */
#define ROTATION_PROTOCOL_FRESH 10000
/* how long a leader must be silent before a node accepts another one, ms */
#define ROTATION_PROTOCOL_LEASE 45000
/* size of the buffer that ops->describe() fills with a peer's name, bytes */
#define ROTATION_PROTOCOL_PEER 100

enum rotation_protocol_step {
	ROTATE_MESH_BEFORE,
	ROTATE_MESH_STAGED,
	ROTATE_MESH_COMMITTED,
	ROTATE_MESH_FINISHED,
	/*
	 * only returned by ops->step: the node does not use the new password
	 * yet, so ask again
	 */
	ROTATE_MESH_CHANGING,
	ROTATE_MESH_STEP_MAX
};

/* Kind of a message's body. */
enum rotation_protocol_kind {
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
	 * rotation_protocol_refusal
	 */
	ROTATE_MESH_REFUSE,
	ROTATE_MESH_LEAVE, /* the node leaves the mesh for good */
	ROTATE_MESH_KIND_MAX
};

enum rotation_protocol_refusal {
	ROTATE_MESH_LED = 1, /* the node follows another leader */
	ROTATE_MESH_OTHER, /* the node is in another rotation */
	/*
	 * the leader wants to begin a rotation whose generation is not higher
	 * than that of a rotation that the node has finished
	 */
	ROTATE_MESH_OLD,
	/* the node's configuration forbids rotations by others */
	ROTATE_MESH_DEAF,
	ROTATE_MESH_FAILED, /* the step failed; the node's log says why */
	ROTATE_MESH_REFUSAL_MAX
};

enum rotation_protocol_goal {
	ROTATE_MESH_TO_STAGE,
	ROTATE_MESH_TO_COMMIT,
	ROTATE_MESH_TO_FINISH,
	ROTATE_MESH_TO_ABORT,
	ROTATE_MESH_TO_ASK /* only ask all nodes for their state */
};

/* What a node keeps on disk. An id of zeros means that there is no rotation. */
struct rotation_protocol_record {
	uint8_t id[SESSION_ROTATION_LEN];
	uint64_t generation;
	/* id of the last rotation that was finished */
	uint8_t finished[SESSION_ROTATION_LEN];
	uint64_t finished_generation;
	bool finishing;
};

/* A node that the rotation has to reach. */
struct rotation_protocol_peer {
	uint64_t name;
	bool up; /* the node is a neighbour that speaks version 3 */
};

/*
 * Functions that the protocol calls to rotate the password of this host. A step
 * takes time: while it runs, ops->step returns ROTATE_MESH_CHANGING, and
 * afterwards the step that was reached.
 */
struct rotation_protocol_ops {
	/*
	 * Sends a message to a peer. The message is lost if the peer has no
	 * session.
	 */
	void (*send)(void *arg, uint64_t peer, const struct session_body *body);
	enum rotation_protocol_step (*step)(void *arg);
	/*
	 * Begin a step of the rotation. Return false if that is impossible; the
	 * log then says why.
	 */
	bool (*stage)(void *arg, const uint8_t *password, size_t len);
	bool (*commit)(void *arg);
	bool (*finish)(void *arg);
	bool (*abort)(void *arg); /* goes back by one step of the rotation */
	/* In the step "committed", returns true if finish() can succeed. */
	bool (*may_finish)(void *arg);
	/*
	 * is_primary() returns true if this is the password to dial with,
	 * is_new() if it is the new one that is staged.
	 */
	bool (*is_primary)(void *arg, const uint8_t *password, size_t len);
	bool (*is_new)(void *arg, const uint8_t *password, size_t len);
	/*
	 * Copies the newest password that we have. Returns its length, or 0 if
	 * it is too long to be sent.
	 */
	size_t (*new_password)(
	    void *arg, uint8_t password[SESSION_PASSWORD_MAX]);
	void (*keep)(void *arg, const struct rotation_protocol_record *record);
	/*
	 * Returns false if the password of the peer's session was revoked. Such
	 * a peer learns our step if it asks, but does not become our leader.
	 */
	bool (*may_lead)(void *arg, uint64_t peer);
	/* Writes a peer's name and nickname for the operator. */
	void (*describe)(
	    void *arg, uint64_t peer, char text[ROTATION_PROTOCOL_PEER]);
	/*
	 * The leader calls progress() when it has learned the step of a peer,
	 * and ended() when it stops leading. After success, the cause in "why"
	 * is CAUSE_NONE, and "step" says which step all nodes have taken.
	 */
	void (*progress)(
	    void *arg, uint64_t peer, enum rotation_protocol_step step);
	void (*ended)(void *arg, const struct reason *why, const char *step);
};

struct rotation_protocol;

/*
 * "record" must have the content that ops->keep() saved last, or be all zeros
 * if nothing was saved. Returns NULL if there is no memory.
 */
struct rotation_protocol *rotation_protocol_new(uint64_t name,
    const struct rotation_protocol_record *record,
    const struct rotation_protocol_ops *ops, void *arg);
/* Frees the structure and wipes the password in it. "mesh" can be NULL. */
void rotation_protocol_free(struct rotation_protocol *mesh);
/*
 * Call this with true before this node revokes the old password without a
 * command from a leader. If a leader then wants to abort the rotation, it is
 * told that this node has already finished it. Call this with false if the old
 * password was kept after all.
 */
void rotation_protocol_finishing(
    struct rotation_protocol *mesh, bool finishing);
/*
 * If deaf is true, as with "mesh-rotation: no", this node refuses all commands
 * and requests of other nodes.
 */
void rotation_protocol_set_deaf(struct rotation_protocol *mesh, bool deaf);

/*
 * Begins to lead all nodes to the goal; ops->ended() is called at the end. If
 * password is NULL, continues the current rotation. Otherwise begins a new one
 * with this password, which has 1 to SESSION_PASSWORD_MAX bytes. On failure,
 * returns false with the reason in "why".
 */
bool rotation_protocol_lead(struct rotation_protocol *mesh,
    enum rotation_protocol_goal goal, const uint8_t *password, size_t len,
    bool force, uint64_t now, struct reason *why);
bool rotation_protocol_leading(const struct rotation_protocol *mesh);
/*
 * Call this after rotation_protocol_lead() to delay the first step until the
 * next rotation_protocol_view().
 */
void rotation_protocol_wait_view(struct rotation_protocol *mesh);
/*
 * If this node leads a rotation, adds "peers" to the nodes that the rotation
 * has to reach, and notes which nodes are up.
 */
void rotation_protocol_view(struct rotation_protocol *mesh,
    const struct rotation_protocol_peer *peers, size_t count, uint64_t now);
/*
 * Handles a message from the peer's parent process. The message may be
 * malformed or hostile.
 */
void rotation_protocol_receive(struct rotation_protocol *mesh, uint64_t peer,
    const struct session_body *body, uint64_t now);
/*
 * Sends what is due. Returns the time of the next call, or UINT64_MAX if this
 * node does not lead.
 */
uint64_t rotation_protocol_tick(struct rotation_protocol *mesh, uint64_t now);
const char *rotation_protocol_step_text(enum rotation_protocol_step step);

#endif
