/*
 * Sends small packets from one network namespace to another. Both ends are in
 * this process, so it knows what has arrived without asking over the network.
 *
 *   packets rate FROM TO ADDRESS MS SIZE
 *   packets echo FROM TO ADDRESS MS PACKETS-PER-SECOND
 *   packets request FROM TO ADDRESS MS SIZE
 *
 * "packets rate" searches for the highest rate at which at most 1 % of the
 * packets are lost. It makes several runs of MS each. The receiving socket
 * has the kernel's default buffer, as in an ordinary application.
 * "packets echo" measures round trips. Both commands send each packet at its
 * fixed time, whatever happened to earlier ones. "packets request" sends on one
 * TCP connection, each time as soon as the last answer has arrived. All print
 * lines "NAME VALUE".
 */
#include <sys/prctl.h>
#include <sys/socket.h>

#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define PORT 5202
#define BATCH 32
#define SIZE_MAX_UDP 1472
#define TICK 1000000 /* packets due within this time are sent together, ns */
#define STEPS 6 /* measurements made to find the highest rate */
#define LOSS_MAX 0.01
/*
 * size of the receive buffer, bytes; large, so that late packets are not lost
 */
#define ECHO_BUFFER (8 << 20)
#define DRAIN_NS 200000000 /* time to wait for the last packets, ns */
#define REQUESTS_MAX 200000 /* in a second */
#define NS 1000000000ull

struct run {
	int from, to; /* sockets */
	/* "number" is the argument SIZE or PACKETS-PER-SECOND. */
	unsigned ms, number;
	atomic_ullong received;
	atomic_bool stop;
	uint32_t *rtt; /* round-trip times of received packets, ns */
	size_t capacity;
};

static uint64_t clock_ns(void);
static void sleep_ns(uint64_t);
static int space_socket(const char *, const char *, int, bool, int);
static void space_connect(int, const char *);
static void run_thread(pthread_t *, void *(*)(void *), struct run *, bool);
static void *rate_receive(void *);
static uint64_t rate_send(struct run *, double);
static double rate_run(struct run *, double, double *);
static void rate(struct run *);
static void *echo_return(void *);
static void *echo_receive(void *);
static uint64_t echo_send(struct run *);
static int rtt_compare(const void *, const void *);
static void echo(struct run *);
static void *request_answer(void *);
static void request(struct run *);

static uint64_t
clock_ns(void)
{
	struct timespec ts;

	clock_gettime(CLOCK_MONOTONIC, &ts);
	return (uint64_t)ts.tv_sec * NS + (uint64_t)ts.tv_nsec;
}

static void
sleep_ns(uint64_t ns)
{
	struct timespec ts = {(time_t)(ns / NS), (long)(ns % NS)};

	nanosleep(&ts, NULL);
}

/*
 * Returns a socket that was made in this namespace and stays in it. "buffer" is
 * the size of its receive buffer in bytes, or 0 for the kernel's default.
 */
static int
space_socket(
    const char *space, const char *address, int type, bool bound, int buffer)
{
	struct timeval timeout = {0, 100000};
	struct sockaddr_in sin = {AF_INET, htons(PORT)};
	int fd, host_ns, there, on = 1;
	char path[256];

	snprintf(path, sizeof(path), "/run/netns/%s", space);
	if ((host_ns = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC)) == -1 ||
	    (there = open(path, O_RDONLY | O_CLOEXEC)) == -1)
		err(1, "%s", path);
	if (setns(there, CLONE_NEWNET) == -1 ||
	    (fd = socket(AF_INET, type, 0)) == -1 ||
	    setns(host_ns, CLONE_NEWNET) == -1)
		err(1, "socket in %s", space);
	close(host_ns);
	close(there);
	if (buffer != 0)
		setsockopt(
		    fd, SOL_SOCKET, SO_RCVBUFFORCE, &buffer, sizeof(buffer));
	if (type == SOCK_STREAM) {
		timeout.tv_sec = 5;
		setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
		setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	}
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
	if (inet_pton(AF_INET, address, &sin.sin_addr) != 1)
		errx(1, "no address: %s", address);
	if (bound && bind(fd, (struct sockaddr *)&sin, sizeof(sin)) == -1)
		err(1, "bind %s", address);
	return fd;
}

static void
space_connect(int fd, const char *address)
{
	struct sockaddr_in sin = {AF_INET, htons(PORT)};

	inet_pton(AF_INET, address, &sin.sin_addr);
	if (connect(fd, (struct sockaddr *)&sin, sizeof(sin)) == -1)
		err(1, "connect %s", address);
}

/*
 * Starts a thread, with real-time priority if it is urgent. All hosts of the
 * benchmark share the CPUs of this machine, so without that priority the
 * thread would have to wait while other traffic keeps the CPUs busy.
 */
static void
run_thread(
    pthread_t *thread, void *(*function)(void *), struct run *run, bool urgent)
{
	struct sched_param param = {.sched_priority = 1};

	if (pthread_create(thread, NULL, function, run) != 0)
		errx(1, "no thread");
	if (urgent && pthread_setschedparam(*thread, SCHED_FIFO, &param) != 0)
		warnx("no real-time priority");
}

static void *
rate_receive(void *arg)
{
	static char bytes[BATCH][SIZE_MAX_UDP];
	struct run *run = arg;
	struct mmsghdr msgs[BATCH] = {0};
	struct iovec iov[BATCH];
	int n;

	for (int i = 0; i < BATCH; i++) {
		iov[i] = (struct iovec){bytes[i], sizeof(bytes[i])};
		msgs[i].msg_hdr.msg_iov = &iov[i];
		msgs[i].msg_hdr.msg_iovlen = 1;
	}
	while (!run->stop)
		if ((n = recvmmsg(run->to, msgs, BATCH, MSG_WAITFORONE, NULL)) >
		    0)
			run->received += (unsigned)n;
	return NULL;
}

/*
 * Sends this many packets a second, or as many as possible if "packets" is 0.
 * Sends each packet with its own system call.
 */
static uint64_t
rate_send(struct run *run, double packets)
{
	char bytes[SIZE_MAX_UDP] = {0};
	uint64_t start = clock_ns(), end = start + run->ms * (NS / 1000);
	uint64_t sent = 0, due = UINT64_MAX;

	for (uint64_t now = start; now < end; now = clock_ns()) {
		if (packets > 0)
			due = (uint64_t)((double)(now - start + TICK) / NS *
			    packets);
		for (int i = 0; i < BATCH && sent < due; i++)
			if (send(run->from, bytes, run->number, 0) != -1)
				sent++;
		if (sent >= due)
			sleep_ns(TICK - (now - start) % TICK);
	}
	return sent;
}

/*
 * Returns how many packets a second arrived. *loss gets the fraction that was
 * lost.
 */
static double
rate_run(struct run *run, double packets, double *loss)
{
	pthread_t thread;
	uint64_t sent;

	run->received = 0;
	run->stop = false;
	run_thread(&thread, rate_receive, run, false);
	sent = rate_send(run, packets);
	sleep_ns(DRAIN_NS);
	run->stop = true;
	pthread_join(thread, NULL);
	*loss = sent == 0 ? 1 : 1 - (double)run->received / (double)sent;
	return (double)run->received * 1000 / run->ms;
}

static void
rate(struct run *run)
{
	double best = 0, most = 0, loss, best_loss = 1, got;
	double next = rate_run(run, 0, &loss);

	for (int i = 0; i < STEPS; i++) {
		got = rate_run(run, next, &loss);
		if (loss > LOSS_MAX) {
			most = next;
			next = best > 0 ? (best + most) / 2 : most * 0.6;
			continue;
		}
		if (got > best) {
			best = got;
			best_loss = loss;
		}
		/*
		 * Hardly any packets were lost, but clearly fewer arrived than
		 * the sender was told to send. So it cannot send any faster.
		 */
		if (got < 0.93 * next)
			break;
		next = most > 0 ? (best + most) / 2 : next * 1.5;
	}
	printf("rate %.0f\nloss %.5f\n", best, best_loss);
}

static void *
echo_return(void *arg)
{
	struct run *run = arg;
	struct sockaddr_in sin;
	uint64_t stamp;
	socklen_t len;

	while (!run->stop) {
		len = sizeof(sin);
		if (recvfrom(run->to, &stamp, sizeof(stamp), 0,
			(struct sockaddr *)&sin, &len) == sizeof(stamp))
			sendto(run->to, &stamp, sizeof(stamp), MSG_DONTWAIT,
			    (struct sockaddr *)&sin, len);
	}
	return NULL;
}

static void *
echo_receive(void *arg)
{
	struct run *run = arg;
	uint64_t stamp;

	while (!run->stop)
		if (recv(run->from, &stamp, sizeof(stamp), 0) ==
			sizeof(stamp) &&
		    run->received < run->capacity)
			run->rtt[run->received++] =
			    (uint32_t)(clock_ns() - stamp);
	return NULL;
}

static uint64_t
echo_send(struct run *run)
{
	uint64_t start = clock_ns(), due, now;
	struct timespec ts;

	for (size_t i = 0; i < run->capacity; i++) {
		due = start + i * NS / run->number;
		ts = (struct timespec){(time_t)(due / NS), (long)(due % NS)};
		clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &ts, NULL);
		now = clock_ns();
		send(run->from, &now, sizeof(now), MSG_DONTWAIT);
	}
	return run->capacity;
}

static int
rtt_compare(const void *a, const void *b)
{
	const uint32_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

static void
echo(struct run *run)
{
	struct sched_param param = {.sched_priority = 1};
	pthread_t there, here;
	uint64_t sent;
	size_t n, at50, at99;

	run->capacity = (size_t)run->ms * run->number / 1000;
	if ((run->rtt = calloc(run->capacity, sizeof(*run->rtt))) == NULL)
		err(1, NULL);
	run_thread(&there, echo_return, run, true);
	run_thread(&here, echo_receive, run, true);
	sched_setscheduler(0, SCHED_FIFO, &param);
	sent = echo_send(run);
	sleep_ns(DRAIN_NS);
	run->stop = true;
	pthread_join(there, NULL);
	pthread_join(here, NULL);
	if ((n = run->received) == 0)
		errx(1, "no packet came back");
	qsort(run->rtt, n, sizeof(*run->rtt), rtt_compare);
	at50 = n / 2;
	at99 = n * 99 / 100;
	printf("p50 %.1f\np99 %.1f\nmax %.1f\nloss %.5f\n",
	    run->rtt[at50] / 1e3, run->rtt[at99] / 1e3, run->rtt[n - 1] / 1e3,
	    1 - (double)n / (double)sent);
	free(run->rtt);
}

static void *
request_answer(void *arg)
{
	struct run *run = arg;
	int fd = accept(run->to, NULL, NULL);
	char bytes[SIZE_MAX_UDP];
	ssize_t n;

	while ((n = recv(fd, bytes, sizeof(bytes), 0)) > 0)
		send(fd, bytes, (size_t)n, MSG_NOSIGNAL);
	close(fd);
	return NULL;
}

static void
request(struct run *run)
{
	uint64_t now = clock_ns(), end = now + run->ms * (NS / 1000), sent;
	char bytes[SIZE_MAX_UDP] = {0};
	pthread_t there;
	size_t n = 0;

	run->capacity = (size_t)run->ms * REQUESTS_MAX / 1000;
	if ((run->rtt = calloc(run->capacity, sizeof(*run->rtt))) == NULL)
		err(1, NULL);
	run_thread(&there, request_answer, run, false);
	do {
		sent = now;
		if (send(run->from, bytes, run->number, 0) != run->number ||
		    recv(run->from, bytes, run->number, MSG_WAITALL) !=
			run->number)
			errx(1, "no answer");
		now = clock_ns();
		run->rtt[n++] = (uint32_t)(now - sent);
	} while (now < end && n < run->capacity);
	close(run->from);
	pthread_join(there, NULL);
	qsort(run->rtt, n, sizeof(*run->rtt), rtt_compare);
	n /= 2;
	printf("p50 %.1f\n", run->rtt[n] / 1e3);
	free(run->rtt);
}

int
main(int argc, char **argv)
{
	struct run run = {0};
	bool echoes;
	int buffer, type;

	if (argc != 7)
		errx(
		    2, "usage: packets rate|echo|request FROM TO ADDRESS MS N");
	echoes = strcmp(argv[1], "echo") == 0;
	type = strcmp(argv[1], "request") == 0 ? SOCK_STREAM : SOCK_DGRAM;
	run.ms = (unsigned)strtonum(argv[5], 100, 3600000, NULL);
	run.number = (unsigned)strtonum(
	    argv[6], 1, echoes ? 100000 : SIZE_MAX_UDP, NULL);
	if (run.ms == 0 || run.number == 0)
		errx(2, "no number: %s %s", argv[5], argv[6]);
	prctl(PR_SET_TIMERSLACK, 1);
	buffer = echoes ? ECHO_BUFFER : 0;
	run.from = space_socket(argv[2], argv[4], type, false, buffer);
	run.to = space_socket(argv[3], argv[4], type, true, buffer);
	if (type == SOCK_STREAM && listen(run.to, 1) == -1)
		err(1, "listen");
	space_connect(run.from, argv[4]);
	if (type == SOCK_STREAM)
		request(&run);
	else if (echoes)
		echo(&run);
	else
		rate(&run);
	return 0;
}
