/* Calls the CNI plugins as a container runtime on a host does. */
#ifndef LIB_CLIENTS_CNI_H
#define LIB_CLIENTS_CNI_H

#include <jansson.h>

#include "regress/lib/hosts/net.h"

#define CNI_VARIABLES_MAX 8

/* Members that are zero or NULL are not passed to the plugin. */
struct cni_call {
	struct host *host;
	const char *program; /* plugin to run, or NULL for "weave-net" */
	const char *command;
	const char *container;
	const char *ifname;
	const char *netns;
	const char *conf; /* network configuration, for standard input */
	/* additional environment variables, "NAME=value" */
	const char *more[CNI_VARIABLES_MAX];
	bool bare; /* leave CNI_PATH and WEAVED_CONTROL unset */
};

/* The network configuration that most tests use. */
#define CNI_CONF                                            \
	"{\"cniVersion\": \"1.0.0\", \"name\": \"weave\", " \
	"\"type\": \"weave-net\"}"

struct cni_answer {
	int status; /* exit status */
	int code; /* CNI error code, or 0 if there is no error */
	char msg[1024]; /* CNI error message, or empty */
	json_t *root; /* parsed standard output, or NULL if it was empty */
};

/*
 * Calls the plugin and waits for it. The answer is valid until the next call.
 */
const struct cni_answer *cni_run(const struct cni_call *call);
/*
 * Do in two steps what cni_run() does. If the plugin was killed by a signal,
 * cni_wait() returns status -1.
 */
pid_t cni_start(const struct cni_call *call);
const struct cni_answer *cni_wait(pid_t pid);
/* Directory in CNI_PATH with the plugins of other projects. */
#define CNI_OTHERS "/usr/lib/cni"

/* Returns "/proc/PID/fd/N" for a namespace. The last 64 results stay valid. */
const char *cni_netns(int ns);
/*
 * Makes a pod and calls ADD for it with this container id. The test fails if
 * the plugin fails.
 */
struct pod *cni_pod(struct host *host, const char *container);
/* Like cni_pod(), for the pod "name" in the Kubernetes namespace "shop". */
struct pod *cni_pod_named(
    struct host *host, const char *container, const char *name);
/* Like cni_pod_named(), with another namespace and network configuration. */
struct pod *cni_pod_with(struct host *host, const char *container,
    const char *namespace, const char *name, const char *conf);
/*
 * Returns the member of an answer at a path such as "ips.0.address", or NULL if
 * there is none.
 */
const json_t *cni_get(const json_t *root, const char *path);
const char *cni_text(const json_t *root, const char *path);

#endif
