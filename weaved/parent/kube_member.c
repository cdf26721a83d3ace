/*
 * Follows this host's membership in the cluster's list of peers.
 *
 * kube may first report that this host is missing from the list
 * (was_removed()). When kube reports that the host is listed, "member" is set
 * and stays set, and IPAM may start.
 */
#include <errno.h>
#include <string.h>

#include "common/log.h"
#include "weaved/parent/kubernetes.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/resources/files.h"
#include "weaved/privsep/child.h"

static struct {
	bool member; /* this host is in the cluster's list of peers */
	uint32_t nodes; /* see kubernetes_node_count() */
	char list_uid[KUBE_LIST_UID_MAX + 1]; /* as kube last reported it */
} kube_state;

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

void
kubernetes_handle_member(struct imsg_kube_member *message)
{
	static struct disk_job quarantine = {
	    DISK_IPAM, .write = quarantine_ipam, .done = quarantine_done};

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
	if (strcmp(kube_state.list_uid, message->list) != 0)
		state_keep_list_uid(parent.state, message->list);
	strlcpy(
	    kube_state.list_uid, message->list, sizeof(kube_state.list_uid));
}

/*
 * Warns if the list of peers is nearly full; "capacity" is 0 if it is not.
 * Other nodes can write that list, and could flood our log by changing it
 * often, so changes are ignored for a second after each one that is handled.
 */
static void
warn_if_nearly_full(uint32_t capacity)
{
	static struct finding_slot nearly_full;
	struct reason warning = {0};
	static struct log_limit limit;
	static uint32_t known;
	uint32_t suppressed;

	if (capacity == known ||
	    !log_limit_pass(&limit, proc_now(), &suppressed))
		return;
	known = capacity;
	if (capacity != 0)
		reason_set(&warning, CAUSE_PEERS_FULL, DETAIL("%u", capacity));
	finding_set(&nearly_full, &warning);
}

void
parent_handle_kube_member(void *arg, struct imsg *imsg)
{
	struct imsg_ipam_members members;
	struct imsg_kube_member *message = imsg->data;

	warn_if_nearly_full(message->capacity);
	kubernetes_handle_member(message);
	if (message->missing)
		return;
	members.count = message->nodes;
	if (parent.conf->set.ipalloc_range.len != 0)
		spawn_send(parent.procs[PROC_ENGINE], IMSG_IPAM_MEMBERS, 0, -1,
		    &members, sizeof(members));
}
