/*
 * Several hosts on one machine, for tests:
 *
 *	   pod        pod            pod        pod
 *	    |eth0      |eth0          |eth0      |eth0
 *	+---+----------+---+      +---+----------+---+
 *	|   bridge weave   |      |   bridge weave   |
 *	|  weaved    host1 |      |  host2    weaved |
 *	+--------+---------+      +---------+--------+
 *	         |u0  10.77.0.1             |u0  10.77.0.2
 *	      h1 |                          | h2
 *	+--------+--------------------------+--------+
 *	|        bridge under, the underlay          |  <- watch.h listens
 *	+--------------------------------------------+
 *
 * Each box and each pod is a network namespace without a name. Only the test
 * holds a descriptor of it, so it disappears when the test ends for any reason.
 * A test can make only one network. A function that fails ends the test with
 * atf_tc_fail(). A failed test prints the end of the daemons' logs.
 */
#ifndef LIB_HOSTS_NET_H
#define LIB_HOSTS_NET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <atf-c.h>
#include <jansson.h>

#include "regress/lib/causes.h"

#define NET_CRASHED 70 /* exit status of a test in which a daemon has crashed */
#define NET_HOSTS_MAX 200
#define NET_PODS_MAX 16
#define NET_OPTIONS_MAX 24
#define NET_PASSWORD "the password of this mesh"
#define NET_PORT 6783

enum net_cipher {
	NET_ENCRYPTED,
	NET_PLAIN
};

enum host_kind {
	HOST_WEAVED,
	HOST_WEAVER /* the original Weave router, see regress/interop */
};

struct host {
	struct net *net;
	enum host_kind kind;
	int number; /* 1 to NET_HOSTS_MAX */
	int ns;
	char port[8]; /* the host's port on the bridge "under", such as "h1" */
	char name[18]; /* peer name, such as "5a:00:00:00:00:01" */
	char address[16]; /* IP address of the host's interface u0 */
	char password[64]; /* empty if there is no encryption */
	bool variable; /* the daemon gets the password in WEAVE_PASSWORD */
	const char *environment; /* one more variable, "NAME=value", or NULL */
	char directory[128];
	char log[160];
	char *options[NET_OPTIONS_MAX]; /* "key=value" */
	size_t noptions;
	char *peers[NET_HOSTS_MAX];
	const char *file; /* configuration file for -f, or NULL */
	size_t npeers;
	bool closed; /* start the daemon without descriptors 0 to 2 */
	/*
	 * product_uuid that the daemon finds on the machine: "" if there is
	 * none, NULL for the real one
	 */
	const char *machine;
	pid_t pid; /* 0 if not running */
	bool crashed; /* a fault has ended the parent */
	long log_start; /* offset in the log where the current run begins */
};

struct pod {
	struct net *net;
	struct host *host;
	int ns;
	int number;
	char address[16];
	uint8_t mac[6];
	int mtu;
};

struct net {
	enum net_cipher cipher;
	int host_ns; /* network namespace of the test itself */
	int underlay;
	char directory[96];
	struct host hosts[NET_HOSTS_MAX];
	size_t nhosts;
	struct pod pods[NET_PODS_MAX];
	size_t npods;
	struct watch *watch;
};

/*
 * Returns how many times longer tests must wait on this machine: the
 * environment variable NET_SLOW, or 1. An emulated machine is slow.
 */
int net_slowness(void);

/*
 * Polls until the condition holds. Fails the test after 60 seconds, because a
 * busy machine is slow. net_slowness() makes that time longer.
 */
#define NET_WAIT(condition) NET_WAIT_LONG(60, condition)

/* The same for a condition that depends on a timer of a minute or more. */
#define NET_WAIT_LONG(seconds, condition)                                 \
	do {                                                              \
		int net_limit = net_slowness() * (seconds);               \
		uint64_t net_wait_begun = net_now();                      \
		while (!(condition)) {                                    \
			if (net_now() - net_wait_begun >                  \
			    net_limit * UINT64_C(1000))                   \
				atf_tc_fail("%s:%d: not within %d s: %s", \
				    __FILE__, __LINE__, net_limit,        \
				    #condition);                          \
			net_pause_since(net_wait_begun);                  \
		}                                                         \
	} while (0)

/*
 * Prints how long something took, ms. A busy machine breaks any limit, so only
 * "make bench-recovery" judges it, by setting NET_TIMED.
 */
void net_took(const char *what, uint64_t took, uint64_t limit);

/* Returns CLOCK_MONOTONIC, ms. */
uint64_t net_now(void);
void net_pause(void);
/*
 * Pauses before the caller checks again whether a condition holds. "begun" is
 * when the caller began to wait for it. The longer the caller has waited, the
 * longer is the pause. This saves processor time, because most checks start a
 * process that asks a daemon.
 */
void net_pause_since(uint64_t begun);

/*
 * Makes an underlay without hosts, and starts a process that searches all its
 * packets for the payload of pods.
 */
struct net *net_new(enum net_cipher cipher);
/*
 * In an encrypted network, fails if the payload of a pod was seen on the
 * underlay. In a plain one, fails if it was not seen, because then the code
 * that watches the underlay does not work.
 */
void net_check(struct net *net);
/* Returns a new network namespace with loopback up. */
int net_namespace(struct net *net);
/* Switch the test to a namespace and back to its own. */
void net_enter(int ns);
void net_leave(struct net *net);
/*
 * Runs a shell command in a namespace. The test fails if the command fails.
 */
void net_run(int ns, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* Forks. The child gets 0 and is killed when the test ends, however it ends. */
pid_t net_fork(void);
int net_try(int ns, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/*
 * Makes the process "listener" lose messages about changes to the packet filter
 * of a namespace: stops it, leaves its socket no room, makes many changes, runs
 * the command, and lets the process continue.
 */
void net_lose_messages(
    int ns, pid_t listener, const char *table, const char *command);
/* Returns "/proc/PID/fd/N" of a namespace, for ip(8), in a static buffer. */
const char *net_path(int ns);
/* Returns the path of a program of the build under test, such as "weaved". */
const char *net_program(const char *name);
/*
 * Runs all further programs from this directory, or from the build under test
 * if directory is NULL.
 */
void net_set_build(const char *directory);
void net_write_file(const char *path, const char *text);

/* Adds the next host, number N, to the underlay, with address 10.77.0.N. */
struct host *net_host(struct net *net);
/*
 * Kills the daemon, and gives the host a new namespace with only its uplink.
 * The host's files stay.
 */
void host_reboot(struct host *host);
/* Drops all packets between these two hosts until net_heal(). */
void net_cut(struct host *a, struct host *b);
/* Drops only the UDP packets from one host to the other until net_heal(). */
void net_cut_udp(struct host *from, struct host *to);
void net_heal(struct net *net);
void net_set_mtu(struct net *net, int mtu);
/*
 * Drops IP packets above this size that the host sends or receives, without
 * telling the sender. If size is 0, drops none.
 */
void net_set_hole(struct host *host, int size);

/*
 * Sets the options that most tests have in common, and those in the environment
 * variable NET_OPTIONS ("key=value key=value"). net_host() calls this function.
 */
void host_defaults(struct host *host);
/*
 * Sets an option; it replaces an earlier value of the same key. To be called
 * before host_start().
 */
void host_option(struct host *host, const char *key, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
void host_peer(struct host *host, const char *address);
/*
 * Start the daemon. host_start() also waits until the daemon answers weavectl.
 */
void host_launch(struct host *host);
void host_start(struct host *host);
/* Starts the daemon of a release; see releases.h. */
void host_start_release(struct host *host, const char *commit);
/* Sends SIGTERM and waits until the daemon has ended. */
void host_stop(struct host *host);
void host_kill(struct host *host, int signal);
/*
 * Returns the exit status if the daemon has ended by itself, -1 while it runs.
 */
int host_ended(struct host *host);
/*
 * Returns true if a process of any run of the daemon has crashed, or if a
 * sanitizer has reported anything. Prints that part of the log.
 */
bool host_crashed(struct host *host);
bool host_log_has(struct host *host, const char *text);

/*
 * Returns the output of "weavectl -j COMMAND", or NULL if it failed. The caller
 * calls json_decref().
 */
json_t *host_show(struct host *host, const char *command);
/*
 * Runs weavectl without -j, puts its output into buf and returns its exit
 * status.
 */
int host_ctl(struct host *host, char *buf, size_t size, const char *command);
/* Returns true if "weavectl doctor" reports a problem with this text. */
bool host_doctor_says(struct host *host, const char *text);
/*
 * Counts connections in this state, such as "established". If other is not
 * NULL, counts only those to that host.
 */
size_t host_connections(
    struct host *host, const char *state, const struct host *other);
bool host_connected(struct host *host, const struct host *other);
/*
 * Returns true if the host is connected, and all its connections use this
 * overlay: "fastdp" or "sleeve".
 */
bool host_uses(struct host *host, const char *overlay);
/*
 * Waits until all connections use the fast path. Skips the test if this machine
 * does not support it.
 */
void host_await_fast(struct host *host);
/* Returns true if every host has an established connection to every other. */
bool net_full_mesh(struct net *net);
/*
 * Returns true if the host's status shows this cause for a connection, or if
 * the host's log mentions it. Another cause counts, too, if cause_fits()
 * accepts it in place of this one.
 */
bool host_has_cause(struct host *host, enum cause cause);
/* Returns the sum of an attribute, such as "Replays", over all connections. */
uint64_t host_sum(struct host *host, const char *attribute);
/* Returns a counter of "weavectl report", such as "mesh.rekeys". */
uint64_t host_counter(struct host *host, const char *name);
/*
 * Returns the daemon's process of this name, such as "parent" or "engine", or 0
 * if there is none.
 */
pid_t host_process(struct host *host, const char *name);

/* Makes a pod on the host's bridge; waits until the bridge exists. */
struct pod *net_pod(struct host *host, int mtu);
/* Moves a pod to another host; it keeps its address and MAC. */
void pod_move(struct pod *pod, struct host *host);

#endif
