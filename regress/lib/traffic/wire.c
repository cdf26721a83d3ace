#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/queue.h>

#include <err.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "regress/lib/traffic/wire.h"

#define FRAME_MAX 2048

struct delayed {
	STAILQ_ENTRY(delayed) entry;
	uint64_t due; /* us */
	size_t len;
	uint8_t data[];
};

struct direction {
	STAILQ_HEAD(, delayed) frames;
	uint64_t busy; /* when the queue will be empty, us */
};

int
wire_tap(const char *name)
{
	struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI};
	int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);

	strlcpy(request.ifr_name, name, sizeof(request.ifr_name));
	if (fd != -1 && ioctl(fd, TUNSETIFF, &request) == -1) {
		close(fd);
		return -1;
	}
	return fd;
}

/* Returns true for ARP and for neighbour discovery. */
static bool
finds_neighbours(const uint8_t *frame, size_t len)
{
	return len > 14 + 40
	    ? frame[12] == 0x86 && frame[20] == 58 && frame[21] == 255
	    : frame[12] == 0x08 && frame[13] == 0x06;
}

static void
take(struct direction *direction, const uint8_t *data, size_t len,
    struct wire_shape shape)
{
	uint64_t now = clock_us(CLOCK_MONOTONIC);
	struct delayed *frame;

	direction->busy = MAX(direction->busy, now);
	if (!finds_neighbours(data, len) &&
	    ((unsigned)lrand48() % 100 < shape.loss ||
		direction->busy - now > shape.queue * UINT64_C(1000)))
		return;
	if (shape.rate != 0)
		direction->busy += len * 8000 / shape.rate;
	if ((frame = malloc(sizeof(*frame) + len)) == NULL)
		err(1, "wire");
	frame->due = direction->busy + shape.delay * UINT64_C(1000);
	frame->len = len;
	memcpy(frame->data, data, len);
	STAILQ_INSERT_TAIL(&direction->frames, frame, entry);
}

/* Returns how many us the next frame still has to wait. */
static uint64_t
deliver(struct direction *direction, int tap)
{
	uint64_t now = clock_us(CLOCK_MONOTONIC);
	struct delayed *frame;

	while ((frame = STAILQ_FIRST(&direction->frames)) != NULL) {
		if (frame->due > now)
			return frame->due - now;
		STAILQ_REMOVE_HEAD(&direction->frames, entry);
		/* A device that is down refuses the frame. */
		(void)!write(tap, frame->data, frame->len);
		free(frame);
	}
	return UINT32_MAX;
}

void
wire_run(const int taps[2], const volatile struct wire_shape *shape)
{
	struct pollfd fds[2] = {{taps[0], POLLIN}, {taps[1], POLLIN}};
	struct direction directions[2] = {
	    {STAILQ_HEAD_INITIALIZER(directions[0].frames)},
	    {STAILQ_HEAD_INITIALIZER(directions[1].frames)}};
	uint8_t data[FRAME_MAX];
	uint64_t wait, next;
	ssize_t len;

	for (;;) {
		wait = 999999;
		for (size_t i = 0; i < 2; i++) {
			if (fds[i].revents & POLLERR)
				_exit(0); /* the device has been deleted */
			while ((len = read(taps[i], data, sizeof(data))) >= 14)
				take(&directions[i], data, (size_t)len, *shape);
			next = deliver(&directions[i], taps[!i]);
			wait = MIN(wait, next);
		}
		ppoll(fds, 2, &(struct timespec){0, (long)wait * 1000}, NULL);
	}
}
