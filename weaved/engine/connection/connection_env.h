/*
 * Operations that a connection needs from the parent process (key exchanges)
 * and from the overlay (use of the keys). The engine implements them. "conn" is
 * the id of the connection.
 */
#ifndef ENGINE_CONNECTION_CONNECTION_ENV_H
#define ENGINE_CONNECTION_CONNECTION_ENV_H

#include "common/addr.h"
#include "weaved/engine/connection/wire.h"
#include "weaved/weaved.h"

struct overlay;

/* The payload of each request to the parent, under the name of its type. */
union parent_request {
	struct imsg_dial IMSG_DIAL;
	struct imsg_target_id IMSG_RESOLVE;
	struct imsg_neighbour IMSG_NEIGHBOUR;
	struct imsg_kx2_start IMSG_KX2_START;
	struct imsg_kx2_finish IMSG_KX2_FINISH;
	struct imsg_kx2_cancel IMSG_KX2_CANCEL;
	struct imsg_kx3_start IMSG_KX3_START;
	struct imsg_kx3_finish IMSG_KX3_FINISH, IMSG_REAUTH_FINISH;
	struct imsg_kx3_cancel IMSG_KX3_CANCEL;
	struct imsg_session IMSG_SESSION_UP, IMSG_SESSION_END;
	struct imsg_reauth_start IMSG_REAUTH_START;
	struct imsg_reauth_verdict IMSG_REAUTH_VERDICT;
	struct imsg_parent_message IMSG_PARENT_MESSAGE;
	struct imsg_esp_start IMSG_ESP_START;
	struct imsg_esp_message IMSG_ESP_MESSAGE;
	struct imsg_esp_conn IMSG_ESP_END;
};

#define PAYLOAD_OF(type) __typeof__(((union parent_request *)0)->type)
/*
 * Arguments for send_parent(). The conditional operator is a type check: it
 * compiles only if the payload belongs to the type.
 */
#define TO_PARENT(type, ...) \
	type, 1 ? &(__VA_ARGS__) : (PAYLOAD_OF(type) *)0, sizeof(__VA_ARGS__)

struct connection_env {
	/*
	 * Sends the parent a request. Its answers go to mesh_handle_parent().
	 */
	void (*send_parent)(
	    void *arg, uint32_t type, const void *data, size_t len);

	/*
	 * For version 3. overlay_rekey() makes the overlay receive with these
	 * keys from now on, and overlay_switch_keys() makes it send with them.
	 * overlay_hold() stops it from sending, because the keys are too old.
	 * overlay_volume() returns the number of bytes carried so far.
	 */
	void (*overlay_rekey)(struct overlay *overlay, uint32_t conn,
	    const uint8_t keys[2][WIRE_KEY_LEN], uint64_t now);
	void (*overlay_switch_keys)(
	    struct overlay *overlay, uint32_t conn, uint64_t now);
	void (*overlay_hold)(struct overlay *overlay, uint32_t conn);
	uint64_t (*overlay_volume)(struct overlay *overlay, uint32_t conn);
	/*
	 * Returns true once we have read a packet that was encrypted with the
	 * current keys. By then, we have also read all packets that arrived
	 * before it.
	 */
	bool (*overlay_key_confirmed)(struct overlay *overlay, uint32_t conn);
};

#endif
