/*
 * Plays Docker: makes its calls to the driver, moves interfaces as it does, and
 * answers the watcher's questions.
 */
#ifndef LIB_CLIENTS_DOCKER_H
#define LIB_CLIENTS_DOCKER_H

#include <sys/un.h>

#include "regress/lib/hosts/guarded.h"

#define DOCKER_POOL "weave-10.32.0.0/24-10.32.0.0/24"
/* The id of an endpoint or container, from its number and 0. */
#define DOCKER_ID "%09d%055d"
#define DOCKER_LOCKED 999999 /* Docker never answers about this container */
#define CONTAINER_NETWORKS 2

/* A container's place in one network. */
struct joined {
	char subnet[20]; /* empty if the container is not in a network here */
	char wanted[16]; /* --ip, or empty */
	char mac[18]; /* --mac-address, or empty */
	char address[16]; /* empty while it has none */
	int endpoint;
};

struct container {
	struct host *host;
	int number;
	int ns;
	char name[32];
	char hostname[32]; /* may be empty */
	char alias[32]; /* may be empty */
	bool running;
	bool restarts; /* --restart always */
	struct joined in[CONTAINER_NETWORKS];
};

/* The last answer of the driver, with its headers, as one line. */
extern char docker_answer[8192];

#define DOCKER_HAS(text, part) \
	ATF_REQUIRE_MSG(strstr(text, part) != NULL, "%s", docker_answer)

/* Like guarded_host(), with the driver. */
struct host *docker_host(struct net *net, int hosts);
/* Returns the address of a socket in the host's docker-directory. */
struct sockaddr_un docker_socket(const struct host *host, const char *name);

/*
 * Calls the driver and returns docker_answer, which is empty if weaved is
 * stopped. The body has ' for ". Host 2 is called by the name of Weave Net's
 * driver.
 */
const char *docker_call(struct host *host, const char *method, const char *fmt,
    ...) __attribute__((format(printf, 3, 4)));
/* Do the same in two steps. */
int docker_begin(struct host *host, const char *method, const char *body);
const char *docker_finish(int fd);

/* Starts Docker's API on this host. If it runs, restarts it (live-restore). */
void docker_start(struct host *host);
/* Makes the API answer nothing, as while Docker starts, or answer again. */
void docker_freeze(const struct host *host, bool on);
/* Sets what the API says about a container; NULL if the container is gone. */
void docker_describe(const struct host *host, int number, const char *json);
/* Makes the list of containers 65 MiB long from now on. */
void docker_babble(const struct host *host);
/* Sends this text to the readers of events. */
void docker_send_event(const struct host *host, const char *text);

/* Makes a stopped container in one network, which has this subnet. */
void container_init(struct container *container, struct host *host,
    const char *name, const char *subnet);
/* These two return false if the driver refuses; docker_answer says why. */
bool container_start(struct container *container);
bool container_connect(struct container *container, size_t i);
/* These ignore the driver's answers, as Docker does. */
void container_disconnect(struct container *container, size_t i);
void container_stop(struct container *container);
void container_rename(struct container *container, const char *name);
/* Stops the container, and makes Docker forget it. */
void container_remove(struct container *container);

#endif
