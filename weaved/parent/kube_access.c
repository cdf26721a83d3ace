/*
 * Gives kube what it needs to reach the API server, and may not get itself: the
 * service account's files, and the address of the server's name.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/parent/kubernetes.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/privsep/child.h"

#define ACCOUNT_INTERVAL_MS 1000

static struct {
	bool resolving; /* the resolver looks up the API server's name */
	/* time when the service account's files were last opened, ms */
	uint64_t opened;
	struct log_problem account;
} kube_state;

/*
 * Opens a file of the service account. O_NONBLOCK keeps a FIFO or a device from
 * blocking the parent.
 */
static int
account_open(const struct conf *conf, const char *name)
{
	char path[1100];
	struct stat st;
	int fd;

	snprintf(path, sizeof(path), "%s/%s", conf->kubernetes_account, name);
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	if (fd != -1 && (fstat(fd, &st) == -1 || !S_ISREG(st.st_mode))) {
		close(fd);
		errno = EINVAL;
		fd = -1;
	}
	if (fd == -1) {
		int error = errno;

		log_problem(&kube_state.account,
		    "cannot read the Kubernetes service account: %s: %s", path,
		    strerror(error));
		errno = error;
	}
	return fd;
}

void
kubernetes_handle_account(struct spawn *kube, const struct conf *conf)
{
	struct imsg_kube_no_account failed = {.error = EAGAIN};
	uint64_t now = proc_now();
	int ca = -1, token = -1;

	if (kube_state.opened == 0 ||
	    now - kube_state.opened >= ACCOUNT_INTERVAL_MS) {
		kube_state.opened = now;
		kubernetes_lookup();
		if ((ca = account_open(conf, "ca.crt")) == -1 ||
		    (token = account_open(conf, "token")) == -1)
			failed.error = (uint32_t)errno;
	}
	if (token != -1) {
		log_solved(&kube_state.account);
		spawn_send(kube, IMSG_KUBE_CA, 0, ca, NULL, 0);
		spawn_send(kube, IMSG_KUBE_TOKEN, 0, token, NULL, 0);
		return;
	}
	if (ca != -1)
		close(ca);
	spawn_send(kube, IMSG_KUBE_NO_ACCOUNT, 0, -1, &failed, sizeof(failed));
}

/*
 * Does nothing if the API server is given by address, or a lookup is running.
 */
void
kubernetes_lookup(void)
{
	const struct settings *set = &parent.conf->set;
	struct imsg_lookup lookup = {.target = KUBERNETES_TARGET};
	struct endpoint at;

	if (!set->kubernetes || kube_state.resolving ||
	    endpoint_parse(set->kubernetes_api, &at) ||
	    spawn_pipe(parent.procs[PROC_RESOLVER]) == NULL)
		return;
	kube_state.resolving = true;
	strlcpy(lookup.host, set->kubernetes_api, sizeof(lookup.host));
	lookup.host[strcspn(lookup.host, ":")] = '\0';
	spawn_send(parent.procs[PROC_RESOLVER], IMSG_LOOKUP, 0, -1, &lookup,
	    sizeof(lookup));
}

void
kubernetes_resolved(const struct imsg_resolved *answer)
{
	if (answer != NULL && kube_state.resolving)
		spawn_send(parent.procs[PROC_KUBE], IMSG_RESOLVED, 0, -1,
		    answer, sizeof(*answer));
	kube_state.resolving = false;
}
