#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/ip.h>
#include <linux/udp.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/traffic/cleartext.h"

/*
 * size of the socket buffer, bytes: enough for a burst of ten thousand packets
 */
#define WATCH_BUFFER (64 << 20)
#define VXLAN_PORT 6784
/* longest wait for a packet until the socket counts as empty again, ms */
#define EMPTY_WAIT 20

struct watch_shared {
	_Atomic uint64_t packets;
	/* how often the process has found that no packet was waiting */
	_Atomic uint64_t emptied;
	_Atomic uint64_t clear;
	_Atomic uint32_t ignored; /* address whose VXLAN packets do not count */
	char first[96];
};

struct watch {
	pid_t pid;
	struct watch_shared *shared;
};

static struct watch the_watch;

static void capture_loop(int, struct watch_shared *) __attribute__((noreturn));
static bool watch_ignores(const struct watch_shared *, const uint8_t *, size_t);
static void watch_record(struct watch_shared *, const uint8_t *, size_t);

struct watch *
watch_start(struct net *net)
{
	struct watch *watch = &the_watch;
	int s, size = WATCH_BUFFER;

	watch->shared = mmap(NULL, sizeof(*watch->shared),
	    PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	ATF_REQUIRE(watch->shared != MAP_FAILED);
	net_enter(net->underlay);
	s = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, htons(ETH_P_ALL));
	net_leave(net);
	ATF_REQUIRE_MSG(s != -1, "packet socket: %s", strerror(errno));
	setsockopt(s, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size));
	ATF_REQUIRE((watch->pid = fork()) != -1);
	if (watch->pid == 0)
		capture_loop(s, watch->shared);
	close(s);
	return watch;
}

static void
capture_loop(int s, struct watch_shared *shared)
{
	static uint8_t buf[1 << 17];
	struct pollfd wait = {.fd = s, .events = POLLIN};
	ssize_t n;

	prctl(PR_SET_PDEATHSIG, SIGKILL);
	for (;;) {
		if ((n = recv(s, buf, sizeof(buf), MSG_DONTWAIT)) == -1) {
			if (errno != EAGAIN && errno != EINTR &&
			    errno != ENETDOWN)
				_exit(1);
			atomic_fetch_add(&shared->emptied, errno == EAGAIN);
			poll(&wait, 1, EMPTY_WAIT);
			continue;
		}
		if (memmem(buf, (size_t)n, WATCH_MARKER, WATCH_MARKER_LEN) &&
		    !watch_ignores(shared, buf, (size_t)n))
			watch_record(shared, buf, (size_t)n);
		atomic_fetch_add(&shared->packets, 1);
	}
}

void
watch_ignore_vxlan(struct watch *watch, const char *address)
{
	atomic_store(&watch->shared->ignored, inet_addr(address));
}

static bool
watch_ignores(const struct watch_shared *shared, const uint8_t *frame, size_t n)
{
	const struct {
		struct ethhdr ethernet;
		struct iphdr ip;
		struct udphdr udp;
	} __attribute__((packed)) *packet = (const void *)frame;

	return n > sizeof(*packet) &&
	    packet->ethernet.h_proto == htons(ETH_P_IP) &&
	    packet->ip.saddr == atomic_load(&shared->ignored) &&
	    packet->ip.protocol == IPPROTO_UDP &&
	    packet->udp.dest == htons(VXLAN_PORT);
}

static void
watch_record(struct watch_shared *shared, const uint8_t *frame, size_t len)
{
	const uint8_t *ip = frame + ETH_HLEN;

	if (atomic_fetch_add(&shared->clear, 1) > 0 || len < ETH_HLEN + 24)
		return;
	snprintf(shared->first, sizeof(shared->first),
	    "%u.%u.%u.%u > %u.%u.%u.%u protocol %u, %zu bytes", ip[12], ip[13],
	    ip[14], ip[15], ip[16], ip[17], ip[18], ip[19], ip[9], len);
}

/*
 * Waits until the watch process has read all packets that were sent before the
 * call.
 */
struct watch_result
watch_result(const struct watch *watch)
{
	struct watch_result result;
	uint64_t before = atomic_load(&watch->shared->emptied);

	/*
	 * Count twice, because the first time may belong to a look at the
	 * socket that began before the call.
	 */
	while (atomic_load(&watch->shared->emptied) < before + 2) {
		ATF_REQUIRE_MSG(kill(watch->pid, 0) == 0 &&
			waitpid(watch->pid, NULL, WNOHANG) == 0,
		    "the watch has ended");
		usleep(1000);
	}
	result.packets = atomic_load(&watch->shared->packets);
	result.clear = atomic_load(&watch->shared->clear);
	memcpy(result.first, watch->shared->first, sizeof(result.first));
	result.first[sizeof(result.first) - 1] = '\0';
	return result;
}

void
watch_stop(struct watch *watch)
{
	if (watch == NULL || watch->pid == 0)
		return;
	kill(watch->pid, SIGKILL);
	waitpid(watch->pid, NULL, 0);
	watch->pid = 0;
}

void
watch_fill(void *buf, size_t len)
{
	size_t i;

	for (i = 0; i < len; i++)
		((char *)buf)[i] = WATCH_MARKER[i % WATCH_MARKER_LEN];
}
