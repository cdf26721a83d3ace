/*
 * Commands for hosts that leave the mesh:
 *
 *   ip reclaim    reclaim_run() takes over the addresses of dead hosts
 *   peer remove   remove_run() does that too, and makes all hosts forget
 *                 them (remove.c)
 *   leave         leave_run() gives this host's addresses to a peer, and
 *                 erases its bridge and state
 *
 * With --unreachable-for, the first two choose the dead hosts themselves.
 */
#include <jansson.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "common/addr.h"
#include "common/net/pod.h"
#include "common/output/text.h"
#include "weavectl/client/docker_networks.h"
#include "weavectl/client/settings.h"
#include "weavectl/hosts.h"
#include "weavectl/setup/setup.h"

#define LEAVE_SECONDS 70 /* timeout of the requests of "leave" */
#define ERASE_TRIES 30 /* attempts of erase(), one a second */
#define CUT_OFF \
	"This host reaches no other, so it may be the one that is cut off."

static bool query_absences(struct call *, struct report *);
static int remove_unreachable(struct call *);

/* Makes the daemon take over a peer's addresses, and prints how many. */
static bool
take_over(struct call *call, const char *peer)
{
	struct ctl_target target = {0};
	char name[PEER_ID_STRLEN];
	struct ctl_ip_answer answer;

	if (!call_copy_argument(peer, target.address, sizeof(target.address)) ||
	    call_connect(call, call->seconds * 1000 + CTLCLIENT_TIMEOUT_MS) ==
		NULL ||
	    !ip_query(call, CTL_RMPEER, &target, sizeof(target), &answer))
		return false;
	if (!call->json)
		printf("%u IPs taken over from %s\n", answer.count,
		    peer_id_format(answer.peer, name));
	return true;
}

/*
 * Takes over the addresses of the peer that "text" names. Looks up only an
 * address here, because the daemon itself finds a peer by ID or nickname.
 */
static bool
reclaim_peer(struct call *call, const char *text)
{
	const struct ctl_host *host = NULL;
	char name[PEER_ID_STRLEN];
	struct report report = {0};
	struct endpoint at;
	bool done;

	if (!endpoint_parse(text, &at))
		return take_over(call, text);
	if (query_absences(call, &report))
		host = hosts_find(&report, text, true);
	done = host != NULL &&
	    take_over(call, peer_id_format(host->peer_id, name));
	report_free(&report);
	return done;
}

/* Warns if the hosts that seem dead may only be unreachable from here. */
static bool
warn_if_cut_off(struct call *call)
{
	const struct ctl_show show = {CTL_SHOW_STATUS};
	struct report report = {0};
	const bool done =
	    call_query(call, CTL_SHOW, &show, sizeof(show), &report);

	if (done && report.status.peers <= 1)
		fprintf(stderr,
		    "%s If the others still run, their addresses will be assigned twice.\n",
		    CUT_OFF);
	report_free(&report);
	/* The daemon may close the connection during a prompt. */
	ctlclient_close(call->link);
	call->link = NULL;
	return done;
}

int
reclaim_run(struct call *call)
{
	struct ctl_target target;
	int result = EXIT_DONE;

	if (call->options[OPTION_UNREACHABLE_FOR] != NULL)
		return remove_unreachable(call);
	for (char *const *arg = call->arguments; *arg != NULL; arg++)
		if (!call_copy_argument(
			*arg, target.address, sizeof(target.address)))
			return EXIT_FAILED;
	if (!warn_if_cut_off(call))
		return EXIT_FAILED;
	for (char *const *peer = call->arguments; *peer != NULL; peer++)
		if (!reclaim_peer(call, *peer))
			result = EXIT_FAILED;
	return result;
}

/* Adds a CTL_HOST without a key, unless the peer has one or is unknown (0). */
static void
add_host(struct report *report, uint64_t peer, const char *nickname)
{
	struct ctl_host row = {peer, .state = CTL_HOST_KEYLESS};
	const struct ctl_host *host;

	REPORT_FOREACH(host, report, CTL_HOST)
		if (host->peer_id == peer)
			return;
	strlcpy(row.nickname, nickname, sizeof(row.nickname));
	if (peer != 0)
		report_add(report, CTL_HOST, &row, sizeof(row));
}

/*
 * Like hosts_query(), but also fetches how long peers have been unreachable,
 * and adds a CTL_HOST for each peer that owns addresses or is dialled. Only
 * "peer remove" can drop a host from the address books.
 */
static bool
query_absences(struct call *call, struct report *report)
{
	const struct ctl_show show = {CTL_SHOW_IPAM | CTL_SHOW_RING};
	const struct ctl_ipam_peer *owner;
	const struct ctl_connection *connection;
	const struct ctl_remembered *remembered;

	if (!hosts_query(call, report) ||
	    !call_query(call, CTL_SHOW, &show, sizeof(show), report))
		return false;
	REPORT_FOREACH(owner, report, CTL_IPAM_PEER)
		add_host(report, owner->peer, owner->nickname);
	REPORT_FOREACH(connection, report, CTL_CONNECTION)
		add_host(report, connection->peer, connection->nickname);
	if (call->command->request != CTL_REMOVAL)
		report->rows[CTL_REMEMBERED].count = 0;
	REPORT_FOREACH(remembered, report, CTL_REMEMBERED)
		add_host(report, remembered->peer, "");
	return true;
}

/*
 * Returns for how many seconds the peer has been unreachable. The row of peer 0
 * holds the default.
 */
static uint64_t
absence_of(const struct report *report, uint64_t peer)
{
	const struct ctl_absence *row;
	uint64_t seconds = 0;

	REPORT_FOREACH(row, report, CTL_ABSENCE)
		if (row->peer == 0 || row->peer == peer)
			seconds = row->seconds;
	return seconds;
}

/* Returns how many addresses rmpeer would take over; 0 with host-ranges. */
static uint32_t
owned_count(const struct report *report, uint64_t peer)
{
	const struct ctl_ipam_peer *owner;

	REPORT_FOREACH(owner, report, CTL_IPAM_PEER)
		if (owner->peer == peer && report->rows[CTL_RANGES].count == 0)
			return owner->addresses;
	return 0;
}

/*
 * Only pinned keys (serial != 0) can be forgotten. The entry of an evicted host
 * must stay.
 */
static bool
can_forget(const struct ctl_host *host)
{
	return host->serial != 0 && host->state != CTL_HOST_EVICTED;
}

static bool
is_remembered(const struct report *report, uint64_t peer)
{
	const struct ctl_remembered *row;

	REPORT_FOREACH(row, report, CTL_REMEMBERED)
		if (row->peer == peer)
			return true;
	return false;
}

/*
 * Returns true if the host has been unreachable for that long, and there is
 * something to remove: its key, its addresses or its address book entry.
 */
static bool
is_removable(
    const struct report *report, const struct ctl_host *host, uint64_t seconds)
{
	return host->state != CTL_HOST_OWN &&
	    hosts_peer(report, host->peer_id) == NULL &&
	    absence_of(report, host->peer_id) >= seconds &&
	    (can_forget(host) || owned_count(report, host->peer_id) > 0 ||
		is_remembered(report, host->peer_id));
}

/* Lists the unreachable hosts. Returns how many are to be removed. */
static size_t
list_absent(const struct report *report, uint64_t seconds, FILE *out)
{
	char peer[TEXT_PEER_MAX], age[TEXT_AGE_MAX];
	const struct ctl_host *host;
	size_t n = 0;

	REPORT_FOREACH(host, report, CTL_HOST) {
		const bool removed = is_removable(report, host, seconds);

		if (removed)
			n++;
		/* Also list the hosts that have not been absent long enough. */
		if (is_removable(report, host, 0))
			fprintf(out,
			    "%-6s %-30s %u IPs, unreachable for at least %s\n",
			    removed ? "remove" : "keep",
			    text_peer(host->peer_id, host->nickname, peer),
			    owned_count(report, host->peer_id),
			    text_age(absence_of(report, host->peer_id), age));
	}
	if (n == 0)
		fputs(
		    "No host is known to be unreachable for that long.\n", out);
	else if (report->rows[CTL_PEER].count <= 1)
		fprintf(out, "%s\n", CUT_OFF);
	fflush(out);
	return n;
}

/*
 * Takes over the host's addresses and forgets its key, where it has any. "peer
 * remove" (CTL_REMOVAL) also makes the other hosts forget it.
 */
static bool
remove_host(
    struct call *call, const struct report *report, const struct ctl_host *host)
{
	const struct ctl_hosts key = {host->peer_id};
	char name[PEER_ID_STRLEN];

	if (owned_count(report, host->peer_id) > 0 &&
	    !take_over(call, peer_id_format(host->peer_id, name)))
		return false;
	if (can_forget(host) &&
	    !call_query(call, CTL_HOSTS, &key, sizeof(key), NULL))
		return false;
	if (call->command->request == CTL_REMOVAL)
		return remove_everywhere(call, report, host->peer_id);
	return true;
}

/* Asks only at a terminal. Prints an error and returns false on refusal. */
static bool
confirm(struct call *call, const char *consequence)
{
	if (call->options[OPTION_YES] != NULL || !isatty(STDIN_FILENO) ||
	    !isatty(STDERR_FILENO))
		return true;
	fprintf(stderr, "%s\n", consequence);
	return hosts_confirm();
}

/* Removes the listed hosts, except those that came back during the prompt. */
static bool
remove_absent(struct call *call, const struct report *listed, uint64_t seconds)
{
	char name[PEER_ID_STRLEN];
	const struct ctl_host *host;
	struct report fresh = {0};
	bool done = true;

	/* The daemon may have closed the connection meanwhile. */
	ctlclient_close(call->link);
	call->link = NULL;
	if (!query_absences(call, &fresh)) {
		report_free(&fresh);
		return false;
	}
	REPORT_FOREACH(host, listed, CTL_HOST) {
		if (!is_removable(listed, host, seconds))
			continue;
		if (!is_removable(&fresh, host, seconds)) {
			print_error(
			    "%s is skipped, because it may have returned",
			    peer_id_format(host->peer_id, name));
			done = false;
		} else if (!remove_host(call, &fresh, host))
			done = false;
	}
	report_free(&fresh);
	return done;
}

/* Handles --unreachable-for: lists the hosts, asks, and removes them. */
static int
remove_unreachable(struct call *call)
{
	struct report report = {0};
	uint64_t seconds;
	bool done;

	if (!hosts_parse_duration(
		call->options[OPTION_UNREACHABLE_FOR], &seconds)) {
		print_error(
		    "%s: --unreachable-for needs a time such as 7d, 12h, 30m or 90s",
		    call->command->words);
		return EXIT_USAGE;
	}
	done = query_absences(call, &report);
	if (done &&
	    list_absent(&report, seconds, call->json ? stderr : stdout) > 0)
		done = (call->options[OPTION_YES] != NULL || hosts_confirm()) &&
		    remove_absent(call, &report, seconds);
	report_free(&report);
	return done ? EXIT_DONE : EXIT_FAILED;
}

/* Removes the host that "text" names, unless it is still in the mesh. */
static bool
remove_named(struct call *call, const struct report *report, const char *text)
{
	const struct ctl_host *host = hosts_find(report, text, true);

	if (host == NULL)
		return false;
	if (hosts_peer(report, host->peer_id) != NULL) {
		print_error(
		    "%s is still in the mesh; run weavectl leave on it or, to lock it out, run here: weavectl peer evict %s",
		    text, text);
		return false;
	}
	if (!remove_host(call, report, host))
		return false;
	if (report->rows[CTL_RANGES].count > 0)
		print_error(
		    "left to do on all hosts: delete the lines of %s from host-ranges",
		    text);
	return true;
}

int
remove_run(struct call *call)
{
	int result = EXIT_DONE;

	if (call->options[OPTION_UNREACHABLE_FOR] != NULL)
		return remove_unreachable(call);
	if (!warn_if_cut_off(call) ||
	    !confirm(call,
		"If such a host still runs, other pods can get the addresses of its pods."))
		return EXIT_FAILED;
	for (char *const *arg = call->arguments; *arg != NULL; arg++) {
		struct report report = {0};

		if (!query_absences(call, &report) ||
		    !remove_named(call, &report, *arg))
			result = EXIT_FAILED;
		report_free(&report);
	}
	return result;
}

static void
count_pod(void *arg, const struct pod_row *row)
{
	unsigned *pods = arg;

	/* Count only pod ports: the daemon removes no others. */
	if (pod_is_port(&row->port))
		(*pods)++;
}

/*
 * Hands this host's addresses to a peer, unless an earlier attempt has done so.
 * Only warns if no peer has confirmed that.
 */
static int
give_addresses(struct call *call, const struct report *report)
{
	const struct ctl_ipam *ipam = report->rows[CTL_IPAM].data;
	struct ctl_ip_answer answer = {.count = ipam->owned};
	char name[PEER_ID_STRLEN];

	if (ipam->state != CTL_IPAM_LEFT &&
	    !ip_query(call, CTL_RESET, NULL, 0, &answer))
		return EXIT_FAILED;
	if (answer.peer == 0 && answer.count > 0)
		print_error(
		    "no other host has confirmed that it got the %u "
		    "addresses of this host; on one of them, run: weavectl "
		    "peer remove %s",
		    answer.count, peer_id_format(report->status.peer_id, name));
	else if (!call->json && answer.peer != 0)
		printf("%u IPs given to %s\n", answer.count,
		    peer_id_format(answer.peer, name));
	return EXIT_DONE;
}

/*
 * Repeats the request while netcfg is busy or restarting, because the pods must
 * not keep addresses that were given away.
 */
static int
erase(struct call *call, bool addresses_given)
{
	char error[CTLCLIENT_ERROR_MAX];

	for (int tries = 1;; tries++) {
		enum cause cause;

		if (ctlclient_query(call->link, CTL_ERASE, NULL, 0, NULL, NULL,
			error) != -1)
			return EXIT_DONE;
		cause = ctlclient_refusal(call->link);
		if (cause != CAUSE_NETCFG_BUSY && cause != CAUSE_NETCFG_ENDED)
			break;
		if (tries == ERASE_TRIES)
			break;
		sleep(1);
	}
	print_error("%s", error);
	if (addresses_given)
		print_error("other hosts may now assign the addresses of this "
			    "host's pods; run weavectl leave again");
	return EXIT_FAILED;
}

static void
block_signals(void)
{
	sigset_t signals;

	sigemptyset(&signals);
	sigaddset(&signals, SIGHUP);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGPIPE);
	sigaddset(&signals, SIGTERM);
	sigprocmask(SIG_BLOCK, &signals, NULL);
}

/*
 * Hands the addresses to another peer before it requests the erasure, because
 * weaved exits after that. Signals are blocked meanwhile, because between these
 * steps the pods use addresses that belong to that peer.
 */
static int
leave(struct call *call, const struct report *report)
{
	const bool has_ipam = report->rows[CTL_IPAM].count > 0;
	json_t *settings = settings_json(call);
	char error[POD_ERROR_MAX];
	unsigned pods = 0;
	int result;

	pod_list(report->status.bridge, count_pod, &pods, error);
	block_signals();
	result = has_ipam ? give_addresses(call, report) : EXIT_DONE;
	if (result == EXIT_DONE)
		result = erase(call, has_ipam);
	if (result == EXIT_DONE && !call->json)
		printf(
		    "removed the bridge %s, the interfaces of %u pods, the "
		    "TAP device %s, firewall rules and the state of weaved\n",
		    report->status.bridge, pods, report->status.tap);
	if (result == EXIT_DONE)
		setup_leave(call, &report->status, settings);
	json_decref(settings);
	return result;
}

int
leave_run(struct call *call)
{
	const struct ctl_show show = {CTL_SHOW_STATUS | CTL_SHOW_IPAM};
	const struct ctl_process *process;
	struct report report = {0};
	int result = EXIT_FAILED;

	if (setup_leave_again(call))
		return EXIT_DONE;
	if (call_connect(call, LEAVE_SECONDS * 1000) == NULL ||
	    !call_query(call, CTL_SHOW, &show, sizeof(show), &report)) {
		report_free(&report);
		return EXIT_FAILED;
	}
	/*
	 * Warn now, because Docker removes networks slowly without the driver.
	 */
	REPORT_FOREACH(process, &report, CTL_PROCESS)
		if (strcmp(process->name, "docker") == 0)
			docker_networks_warn();
	/* The daemon may close the connection during the prompt. */
	ctlclient_close(call->link);
	call->link = NULL;
	if (confirm(call,
		"This cuts off all pods of this host, and erases its identity and state.") &&
	    call_connect(call, LEAVE_SECONDS * 1000) != NULL)
		result = leave(call, &report);
	report_free(&report);
	return result;
}
