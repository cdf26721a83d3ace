/*
 * Frames from and to the TAP device (IFF_TAP | IFF_NO_PI, non-blocking), each
 * with a virtio header in front if the device has IFF_VNET_HDR.
 */
#ifndef ENGINE_OVERLAY_TAP_H
#define ENGINE_OVERLAY_TAP_H

#include <sys/uio.h>

#include <linux/virtio_net.h>
#include <stdbool.h>

#include "weaved/engine/frame/packet.h"

struct tap {
	int fd; /* -1 if there is no TAP */
	bool header; /* the device has IFF_VNET_HDR */
};

/*
 * Reads one frame or super-frame into *packet and returns 1. Returns 0 if no
 * frame is waiting, and -1 with errno on errors. *header is zero if the TAP has
 * no virtio headers.
 */
int tap_read(const struct tap *tap, struct packet *packet,
    struct virtio_net_hdr *header);
/*
 * Writes one frame or super-frame. iov[0] must always be its virtio header, but
 * is not written if the TAP has no virtio headers. Returns 0 or errno.
 */
int tap_write(const struct tap *tap, const struct iovec *iov, int count);

#endif
