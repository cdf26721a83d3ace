/*
 * Four independent jobs, in this order: passing the service account's files to
 * kube, resolving the API server's name, checking the pod subnet against the
 * Services, and following this host's membership in the cluster's list of
 * peers.
 *
 * For the last job, kube may first report that this host is missing from the
 * list (was_removed()). When kube reports that the host is listed,
 * "member" is set and stays set, and IPAM may start.
 */
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/parent/files.h"
#include "weaved/parent/kubernetes.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/privsep/child.h"

#define ACCOUNT_INTERVAL_MS 1000

static struct {
	bool member; /* this host is in the cluster's list of peers */
	bool resolving; /* the resolver looks up the API server's name */
	uint32_t nodes; /* see kubernetes_node_count() */
	/* time when the service account's files were last opened, ms */
	uint64_t opened;
	/* UID of the cluster's list of peers: reported, being saved, on disk */
	char list_uid[KUBE_LIST_UID_MAX + 1];
	char saving_uid[KUBE_LIST_UID_MAX + 1];
	char saved_uid[KUBE_LIST_UID_MAX + 1];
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

/* Returns true if pods may get this address, in either family. */
static bool
is_in_pod_subnet(const struct settings *set, struct ipaddr addr)
{
	const struct subnet pods = set->ipalloc_subnet.len != 0
	    ? set->ipalloc_subnet
	    : set->ipalloc_range;
	struct ipnet nets[2];
	size_t n;

	if (pods.len == 0)
		return false;
	n = ip6map_expand(&set->ip6map, pods.addr, pods.len, nets);
	return ipnet_any_contains(nets, n, addr);
}

/*
 * Checks whether the pod subnet contains Services. The API server's ClusterIP
 * is the only one that we know.
 */
bool
kubernetes_check_range(char error[CONF_ERROR_MAX])
{
	static struct finding_slot services_inside;
	const struct settings *set = &parent.conf->set;
	const char *service = getenv("KUBERNETES_SERVICE_HOST");
	char range[IP6MAP_STRLEN], text[CAUSE_TEXT_MAX];
	struct reason why;
	struct ipaddr addr;

	if (!set->kubernetes || service == NULL ||
	    !ipaddr_parse(service, &addr) || !is_in_pod_subnet(set, addr))
		return true;
	reason_set(&why, CAUSE_SERVICES_INSIDE, service,
	    set->ip6map.prefix.family == 0
		? subnet_format(set->ipalloc_range, range)
		: ip6map_format(&set->ip6map, range));
	if (!state_has_ipam(parent.state)) {
		strlcpy(error, reason_text(&why, text), CONF_ERROR_MAX);
		return false;
	}
	finding_set(&services_inside, &why);
	return true;
}

bool
kubernetes_awaits_membership(const struct conf *conf)
{
	return conf->set.kubernetes && !kube_state.member;
}

uint32_t
kubernetes_node_count(void)
{
	return kube_state.nodes;
}

/*
 * Returns true if this host, which is missing from the cluster's list, was in
 * it before. The other peers have then removed this one as lost and taken its
 * ranges. If the list has another UID, the list was deleted and created again,
 * so a missing peer proves nothing.
 */
static bool
was_removed(const struct imsg_kube_member *message)
{
	char list[KUBE_LIST_UID_MAX + 1];

	state_load_list_uid(parent.state, list, sizeof(list));
	return !kube_state.member && list[0] != '\0' &&
	    strcmp(list, message->list) == 0 &&
	    parent.conf->set.ipalloc_range.len != 0;
}

/* Lets kube add this host to the list. */
static void
send_cleared(void)
{
	spawn_send(parent.procs[PROC_KUBE], IMSG_KUBE_CLEARED, 0, -1, NULL, 0);
}

static int
quarantine_ipam(struct disk_job *job)
{
	return state_quarantine_ipam(parent.state);
}

/* Ends the engine, so that a new one begins without ranges. */
static void
quarantine_done(struct disk_job *job, int error)
{
	static struct log_limit limit;
	uint32_t suppressed;

	if (error == 0) {
		log_warn(
		    "this host was removed from the cluster's list of "
		    "peers, and other peers own its previous addresses now; "
		    "IPAM starts without those addresses");
		/*
		 * The running engine still has the old state, and must not save
		 * it.
		 */
		files_discard(STATE_FILE_IPAM);
		files_discard(STATE_FILE_NAMES);
		exposed_lost();
		spawn_renew(parent.procs[PROC_ENGINE]);
	} else if (error != ENOENT &&
	    log_limit_pass(&limit, proc_now(), &suppressed))
		log_warn("cannot rename the saved state of IPAM: %s",
		    strerror(error));
	send_cleared();
}

static bool
begin_uid(struct disk_job *job)
{
	strlcpy(kube_state.saving_uid, kube_state.list_uid,
	    sizeof(kube_state.saving_uid));
	return strcmp(kube_state.saving_uid, kube_state.saved_uid) != 0;
}

static int
write_uid(struct disk_job *job)
{
	return state_save_list_uid(parent.state, kube_state.saving_uid);
}

static void
uid_written(struct disk_job *job, int error)
{
	static struct log_limit limit;
	uint32_t suppressed;

	if (error == 0)
		strlcpy(kube_state.saved_uid, kube_state.saving_uid,
		    sizeof(kube_state.saved_uid));
	else if (log_limit_pass(&limit, proc_now(), &suppressed))
		log_warn(
		    "cannot save the UID of the cluster's list of peers: %s",
		    strerror(error));
}

void
kubernetes_handle_member(struct imsg_kube_member *message)
{
	static struct disk_job quarantine = {
	    DISK_IPAM, .write = quarantine_ipam, .done = quarantine_done};
	static struct disk_job uid = {
	    DISK_IPAM, begin_uid, write_uid, uid_written};

	message->list[sizeof(message->list) - 1] = '\0';
	if (strspn(message->list, "0123456789abcdefABCDEF-") !=
	    strlen(message->list))
		message->list[0] = '\0';
	if (message->missing) {
		if (was_removed(message))
			disk_add(&quarantine);
		else
			send_cleared();
		return;
	}
	kube_state.nodes = message->nodes;
	kube_state.member = true;
	strlcpy(
	    kube_state.list_uid, message->list, sizeof(kube_state.list_uid));
	disk_add(&uid);
}
