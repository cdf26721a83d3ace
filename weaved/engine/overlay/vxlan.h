/*
 * VXLAN as Weave's fast datapath uses it (protocol-weave.md 8.1, 8.2): the
 * VNI names the peers where a frame enters and leaves the mesh. Offsets are in
 * bytes:
 *
 *	 0        1                   4                   7        8
 *	+--------+-------------------+-------------------+--------+
 *	| 08     | 0                 | VNI               | 0      |
 *	+--------+-------------------+-------------------+--------+
 */
#ifndef ENGINE_OVERLAY_VXLAN_H
#define ENGINE_OVERLAY_VXLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define VXLAN_HEADER_LEN 8
#define VXLAN_SHORT_ID_MAX 0xfff

/*
 * The VNI consists of two 12-bit ids: dst is the id of the peer where the frame
 * leaves the mesh, src that of the peer where it enters.
 */
uint32_t vxlan_vni(uint16_t dst, uint16_t src);
void vxlan_vni_split(uint32_t vni, uint16_t *dst, uint16_t *src);

void vxlan_put_header(uint8_t header[VXLAN_HEADER_LEN], uint32_t vni);

/*
 * Heartbeats are frames of full size, so that receiving one proves that such
 * frames get through. They have zeros in place of the Ethernet header. "length"
 * is the length of the whole frame. Offsets are in bytes:
 *
 *	 0             14               22       24             14 + MTU
 *	+-------------+----------------+--------+--------------+
 *	| zeros       | connection UID | length | zeros        |
 *	+-------------+----------------+--------+--------------+
 */
#define VXLAN_HEARTBEAT_MIN 24
#define VXLAN_MTU_MIN (VXLAN_HEARTBEAT_MIN - 14)
#define VXLAN_MTU_MAX (UINT16_MAX - 14)

/*
 * Writes a heartbeat of 14 + mtu bytes and returns its length. Returns 0 if
 * "mtu" is out of range or the buffer is too small.
 */
size_t vxlan_build_heartbeat(
    uint8_t *frame, size_t size, uint64_t uid, uint32_t mtu);
/* Returns true if both MACs are zero. Such a frame must not be forwarded. */
bool vxlan_is_special(const uint8_t *frame, size_t len);
/*
 * Returns true if the frame is a complete heartbeat of the connection with this
 * uid.
 */
bool vxlan_check_heartbeat(const uint8_t *frame, size_t len, uint64_t uid);

#endif
