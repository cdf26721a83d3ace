/*
 * What a connection needs from the parent process and from the overlay: keys,
 * and somebody who uses them. The engine implements these functions. "conn" is
 * the id of the connection.
 */
#ifndef ENGINE_CONNECTION_SERVICES_H
#define ENGINE_CONNECTION_SERVICES_H

#include "common/addr.h"
#include "weaved/engine/connection/wire.h"
#include "weaved/shared/kx3.h"

struct overlay;

struct connection_services {
	/*
	 * Ask the parent for a key exchange (docs/protocol.md 8). When the
	 * parent has answered, call mesh_kx_started() or mesh_kx_finished().
	 * "frame" is the peer's first encrypted body if we let the peer send
	 * first, otherwise NULL.
	 */
	void (*kx_start)(
	    void *arg, uint32_t conn, struct ipaddr addr, bool outbound);
	void (*kx_finish)(void *arg, uint32_t conn, uint32_t handle,
	    const uint8_t key[WIRE_KEY_LEN], bool outbound,
	    const uint8_t *frame, size_t len);
	/* Cancel a key exchange whose connection ended before kx_finish. */
	void (*kx_cancel)(void *arg, uint32_t conn, uint32_t handle);
	/*
	 * Start, finish and cancel key exchanges of protocol version 3; see
	 * parent/exchange/kx3.h.
	 */
	void (*kx3_start)(void *arg, const struct imsg_kx3_start *start);
	void (*kx3_finish)(void *arg, const struct imsg_kx3_finish *finish);
	void (*kx3_cancel)(void *arg, uint32_t handle);
	/*
	 * Ask the parent to authenticate a connection's peer again. When the
	 * parent has answered reauth_start, call mesh_reauth_started(). When it
	 * has answered reauth_finish, call mesh_reauth_finished().
	 * reauth_verdict tells the parent whether the peer accepted us, and
	 * gets no answer.
	 */
	void (*reauth_start)(void *arg, const struct imsg_reauth_start *start);
	void (*reauth_finish)(void *arg, const struct imsg_kx3_finish *finish);
	void (*reauth_verdict)(
	    void *arg, const struct imsg_reauth_verdict *verdict);
	/*
	 * Tell the parent that a neighbour now uses the keys of this session,
	 * or that the session has ended.
	 */
	void (*session)(void *arg, uint32_t session, bool up);
	/*
	 * Give our parent process a message from the peer's parent process; len
	 * is at most KX3_MESSAGE_MAX.
	 */
	void (*parent_message)(
	    void *arg, uint32_t session, const uint8_t *bytes, size_t len);

	/*
	 * For version 3. overlay_rekey() makes the overlay receive with these
	 * keys from now on, and overlay_switch() makes it send with them.
	 * overlay_hold() stops it from sending, because the keys are too old.
	 * overlay_volume() returns the number of bytes carried so far.
	 */
	void (*overlay_rekey)(struct overlay *overlay, uint32_t conn,
	    const uint8_t keys[2][WIRE_KEY_LEN], uint64_t now);
	void (*overlay_switch)(
	    struct overlay *overlay, uint32_t conn, uint64_t now);
	void (*overlay_hold)(struct overlay *overlay, uint32_t conn);
	uint64_t (*overlay_volume)(struct overlay *overlay, uint32_t conn);
	/*
	 * Returns true once we have read a packet that was encrypted with the
	 * current keys. By then, we have also read all packets that arrived
	 * before it.
	 */
	bool (*overlay_settled)(struct overlay *overlay, uint32_t conn);
};

#endif
