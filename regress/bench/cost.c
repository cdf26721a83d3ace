/*
 * Measures the processor time that a packet costs on its whole way from a
 * socket in one network namespace to a socket in another. This works only if
 * the kernel alone carries the packets, because the time of other processes is
 * not counted. One thread on one processor does all the work, so other programs
 * hardly change the result.
 *
 *   cost packet|kilobyte|elapsed FROM TO ADDRESS
 *
 * Prints "packet NS", for a UDP packet of 22 bytes, or "kilobyte NS", for 1024
 * bytes of a TCP stream: the median of many runs. "elapsed" is like "packet",
 * but reads the wall clock, for a machine whose clock counts instructions.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <time.h>

#define PORT 5203
#define RUNS 201
#define RUNS_ELAPSED 9 /* counts hardly vary, and emulation is slow */
#define PACKETS 200 /* packets in a run */
#define BURST 8 /* packets that are sent before the first one is read */
#define PACKET_SIZE 22
#define STREAM (4 << 20) /* bytes that a run sends by TCP */

static char buf[1 << 18];
static clockid_t clock_id = CLOCK_THREAD_CPUTIME_ID;
static size_t runs = RUNS;

static uint64_t now_ns(void);
static int space_socket(const char *, int, const struct sockaddr_in *);
static int compare(const void *, const void *);
static uint64_t median(uint64_t (*)(int, int), int, int);
static uint64_t packets(int, int);
static uint64_t stream(int, int);

static uint64_t
now_ns(void)
{
	struct timespec ts;

	clock_gettime(clock_id, &ts);
	return (uint64_t)ts.tv_sec * 1000000000 + (uint64_t)ts.tv_nsec;
}

/* Makes a socket in this namespace, and binds it unless "address" is NULL. */
static int
space_socket(const char *space, int type, const struct sockaddr_in *address)
{
	const struct timeval timeout = {.tv_sec = 10};
	char path[256];
	int there, fd, on = 1;

	snprintf(path, sizeof(path), "/run/netns/%s", space);
	if ((there = open(path, O_RDONLY | O_CLOEXEC)) == -1 ||
	    setns(there, CLONE_NEWNET) == -1 ||
	    (fd = socket(AF_INET, type, 0)) == -1)
		err(1, "socket in %s", space);
	close(there);
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
	if (address != NULL &&
	    bind(fd, (const struct sockaddr *)address, sizeof(*address)) == -1)
		err(1, "bind");
	return fd;
}

static int
compare(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

static uint64_t
median(uint64_t (*run)(int, int), int from, int to)
{
	uint64_t results[RUNS];

	for (size_t i = 0; i < runs; i++)
		results[i] = run(from, to);
	qsort(results, runs, sizeof(results[0]), compare);
	return results[runs / 2];
}

static uint64_t
packets(int from, int to)
{
	uint64_t start = now_ns();

	for (int i = 0; i < PACKETS; i += BURST) {
		for (int j = 0; j < BURST; j++)
			if (send(from, buf, PACKET_SIZE, 0) == -1)
				err(1, "send");
		for (int j = 0; j < BURST; j++)
			if (recv(to, buf, sizeof(buf), 0) == -1)
				err(1, "recv");
	}
	return (now_ns() - start) / PACKETS;
}

static uint64_t
stream(int from, int to)
{
	uint64_t start = now_ns();
	size_t got = 0;
	ssize_t n;

	while (got < STREAM) {
		if (send(from, buf, 65536, MSG_DONTWAIT) == -1 &&
		    errno != EAGAIN)
			err(1, "send");
		while ((n = recv(to, buf, sizeof(buf), MSG_DONTWAIT)) > 0)
			got += (size_t)n;
	}
	return (now_ns() - start) * 1024 / got;
}

int
main(int argc, char **argv)
{
	struct sockaddr_in sin = {
	    .sin_family = AF_INET, .sin_port = htons(PORT)};
	cpu_set_t first;
	int from, to;
	bool tcp;

	if (argc != 5 || inet_pton(AF_INET, argv[4], &sin.sin_addr) != 1)
		errx(2, "usage: cost packet|kilobyte|elapsed FROM TO ADDRESS");
	tcp = strcmp(argv[1], "kilobyte") == 0;
	if (strcmp(argv[1], "elapsed") == 0) {
		clock_id = CLOCK_MONOTONIC;
		runs = RUNS_ELAPSED;
	}
	CPU_ZERO(&first);
	CPU_SET(0, &first);
	sched_setaffinity(0, sizeof(first), &first);
	to = space_socket(argv[3], tcp ? SOCK_STREAM : SOCK_DGRAM, &sin);
	from = space_socket(argv[2], tcp ? SOCK_STREAM : SOCK_DGRAM, NULL);
	if ((tcp && listen(to, 1) == -1) ||
	    connect(from, (struct sockaddr *)&sin, sizeof(sin)) == -1 ||
	    (tcp && (to = accept(to, NULL, NULL)) == -1))
		err(1, "connect");
	printf("%s %ju\n", tcp ? "kilobyte" : "packet",
	    (uintmax_t)median(tcp ? stream : packets, from, to));
	return 0;
}
