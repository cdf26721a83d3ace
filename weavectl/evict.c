/*
 * "weavectl peer evict": shows the operator which host keys would receive a new
 * password, and makes weaved send it to exactly those.
 */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "common/output/text.h"
#include "weavectl/hosts.h"
#include "weavectl/rotate.h"

/* What the eviction does to a host. */
enum fate {
	UNAFFECTED, /* this host, and hosts that were evicted earlier */
	EVICTED,
	CHOSEN, /* gets the new password; after the eviction: has it */
	/*
	 * The remaining hosts are cut off: they get no new password. With
	 * TOO_NEW and KEYLESS, all hosts also forget the key.
	 */
	TOO_NEW, /* its key was pinned less than --known-for ago */
	KEYLESS, /* it is in the mesh, but has shown no key */
	ABSENT, /* it is not in the mesh now */
	UNPROVED, /* was chosen, but has not shown its pinned key */
	FATES
};

/* Sets of fates, with a bit for each. */
#define ONLY(fate) (1u << (fate))
#define CUT_OFF (ONLY(TOO_NEW) | ONLY(KEYLESS) | ONLY(ABSENT) | ONLY(UNPROVED))

static const char *const reasons[FATES] = {
    [TOO_NEW] = "its key is too new",
    [ABSENT] = "not in the mesh now",
    [KEYLESS] = "has shown no key",
    [UNPROVED] = "did not show its pinned key",
};

struct plan {
	struct report report;
	const struct ctl_host *hosts; /* the first is this host */
	size_t n;
	enum fate *fates; /* one for each host */
	bool *finished; /* for each host: it has confirmed the new password */
	bool yes;
	uint64_t known_for; /* seconds */
	struct ctl_evict request;
};

/* Prints an error and returns false if the call asks for the impossible. */
static bool
begin_plan(const struct call *call, struct plan *plan)
{
	const char *known_for = call->options[OPTION_KNOWN_FOR];
	size_t peers = 0;

	plan->yes = call->options[OPTION_YES] != NULL;
	if (known_for != NULL &&
	    !hosts_parse_duration(known_for, &plan->known_for)) {
		print_error(
		    "peer evict: --known-for needs a time such as 7d, 12h, 30m or 90s");
		return false;
	}
	while (call->arguments[peers] != NULL)
		peers++;
	if (peers > CTL_EVICT_MAX)
		print_error("peer evict: give 1 to %d peers", CTL_EVICT_MAX);
	return peers <= CTL_EVICT_MAX;
}

/*
 * Marks the hosts in the arguments as evicted, and other peer IDs with the same
 * host key.
 */
static bool
mark_evicted(char *const *arg, struct plan *plan)
{
	const struct ctl_host *host;

	for (; *arg != NULL; arg++) {
		if ((host = hosts_find(&plan->report, *arg, false)) == NULL)
			return false;
		plan->request.peer_ids[plan->request.count++] = host->peer_id;
		for (size_t i = 1; i < plan->n; i++)
			if (&plan->hosts[i] == host ||
			    (hosts_has_pinned_key(host) &&
				memcmp(plan->hosts[i].key, host->key,
				    CTL_HOST_KEY_LEN) == 0))
				plan->fates[i] = EVICTED;
	}
	return true;
}

/* Returns the fate of a host that the operator has not named. */
static enum fate
choose_fate(const struct plan *plan, const struct ctl_host *host)
{
	const bool present = hosts_peer(&plan->report, host->peer_id) != NULL;

	if (host->state == CTL_HOST_EVICTED)
		return UNAFFECTED;
	if (!hosts_has_pinned_key(host))
		return present ? KEYLESS : ABSENT;
	if (hosts_key_age(host) < plan->known_for)
		return TOO_NEW;
	return present ? CHOSEN : ABSENT;
}

/* Adds the peer to the hosts to evict, if it is missing and there is room. */
static void
add_to_request(struct ctl_evict *request, uint64_t peer)
{
	for (size_t i = 0; i < request->count; i++)
		if (request->peer_ids[i] == peer)
			return;
	if (request->count < CTL_EVICT_MAX)
		request->peer_ids[request->count++] = peer;
}

/*
 * Classifies all other hosts, and completes the request. Hosts that do not fit
 * into the EVICT message get no new password either, so they lose access a
 * little later.
 */
static void
classify_hosts(struct plan *plan)
{
	struct ctl_evict *request = &plan->request;

	request->serial = plan->hosts[0].serial;
	for (size_t i = 1; i < plan->n; i++) {
		const struct ctl_host *host = &plan->hosts[i];
		enum fate fate;

		if (plan->fates[i] != EVICTED)
			plan->fates[i] = choose_fate(plan, host);
		fate = plan->fates[i];
		if (fate == CHOSEN && host->slot < CTL_HOSTS_MAX)
			request->chosen[host->slot / 8] |=
			    (uint8_t)(1u << host->slot % 8);
		/*
		 * Evict keyless hosts too: an attacker can hide a key from this
		 * host and present it to others.
		 */
		if (fate == EVICTED || fate == TOO_NEW || fate == KEYLESS)
			add_to_request(request, host->peer_id);
	}
}

/* Returns true if the host has last shown another key, or none. */
static bool
last_proof_differs(const struct ctl_host *host)
{
	/* CTL_HOST_NONE follows CTL_HOST_OTHER, and ends the enum. */
	return host->state >= CTL_HOST_OTHER;
}

/*
 * Lists the hosts whose fate is in the set "group", if there are any. Unless
 * "file" is NULL, the heading asks to copy that file to them.
 */
static void
print_group(const struct plan *plan, unsigned group, FILE *out,
    const char *heading, const char *file)
{
	for (size_t i = 1; i < plan->n; i++) {
		enum fate fate = plan->fates[i];

		if ((group & ONLY(fate)) == 0)
			continue;
		if (heading != NULL)
			fprintf(out,
			    file == NULL ? "%s:\n" : "%s %s to them:\n",
			    heading, file);
		heading = NULL;
		fputs("  ", out);
		hosts_print(&plan->report, &plan->hosts[i], out);
		if (reasons[fate] != NULL)
			fprintf(out, " - %s", reasons[fate]);
		else if (fate == CHOSEN && last_proof_differs(&plan->hosts[i]))
			fputs(" - only if it shows this key again", out);
		fputc('\n', out);
	}
}

/*
 * A host that has joined after a removal knows only the removed host's
 * replacement, which may have the same nickname.
 */
static void
warn_of_present_hosts(const struct plan *plan)
{
	char name[TEXT_CLEAN_MAX];

	for (size_t i = 1; i < plan->n; i++)
		if (plan->fates[i] == EVICTED &&
		    hosts_peer(&plan->report, plan->hosts[i].peer_id) != NULL)
			print_error(
			    "%s is in the mesh now. If you mean an "
			    "earlier host of that name, give its peer ID",
			    text_clean(plan->hosts[i].nickname, name));
}

static bool
confirm(const struct plan *plan, FILE *out)
{
	char file[TEXT_CLEAN_MAX];

	print_group(plan, ONLY(EVICTED), out, "These hosts lose access", NULL);
	print_group(plan, ONLY(CHOSEN), out,
	    "These hosts get a new password. Do you know all of them", NULL);
	print_group(plan, CUT_OFF, out,
	    "These hosts are cut off until you copy",
	    text_clean(plan->report.status.password_source, file));
	fflush(out);
	if (plan->yes)
		return true;
	warn_of_present_hosts(plan);
	return hosts_confirm();
}

/* Notes which hosts have finished the rotation to the new password. */
static const char *
take_row(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct ctl_rotation_node *row = data;
	struct plan *plan = arg;

	for (size_t i = 1; type == CTL_ROTATION_NODE && i < plan->n; i++)
		if (plan->hosts[i].peer_id == row->peer && !row->interim)
			plan->finished[i] = row->step == CTL_ROTATION_FINISHED;
	return NULL;
}

static json_t *
names_json(const struct plan *plan, unsigned group)
{
	char name[PEER_ID_STRLEN];
	json_t *list = json_array();

	for (size_t i = 1; i < plan->n; i++)
		if ((group & ONLY(plan->fates[i])) != 0)
			json_array_append_new(list,
			    json_string(
				peer_id_format(plan->hosts[i].peer_id, name)));
	return list;
}

/* Says how to get back the addresses of the evicted hosts. */
static void
print_address_advice(const struct plan *plan)
{
	char name[PEER_ID_STRLEN];

	if (plan->report.rows[CTL_RANGES].count > 0) {
		puts("Remove the ranges of the evicted from host-ranges.");
		return;
	}
	if (plan->report.rows[CTL_IPAM].count == 0)
		return;
	fputs("To take over the addresses of the evicted: weavectl peer remove",
	    stdout);
	for (size_t i = 1; i < plan->n; i++)
		if (plan->fates[i] == EVICTED)
			printf(" %s",
			    peer_id_format(plan->hosts[i].peer_id, name));
	putchar('\n');
}

static void
print_result(struct plan *plan, bool json)
{
	char text[TEXT_CLEAN_MAX];
	size_t with_password = 1;

	for (size_t i = 1; i < plan->n; i++) {
		if (plan->fates[i] == CHOSEN && !plan->finished[i])
			plan->fates[i] = UNPROVED;
		if (plan->fates[i] == CHOSEN)
			with_password++;
	}
	if (json) {
		output_json_print(json_pack("{s:o, s:o, s:o}", "Evicted",
				      names_json(plan, ONLY(EVICTED)),
				      "Changed", names_json(plan, ONLY(CHOSEN)),
				      "CutOff", names_json(plan, CUT_OFF)),
		    stdout);
		return;
	}
	if (with_password == 1)
		puts("Only this host has the new password.");
	else
		printf("%zu hosts have the new password, this one included.\n",
		    with_password);
	print_group(plan, CUT_OFF, stdout,
	    "These hosts still have the stolen one; copy",
	    text_clean(plan->report.status.password_source, text));
	print_address_advice(plan);
}

/*
 * A host without a key was evicted only as a precaution, because it might be
 * the attacker's. Remove it from the list of evicted hosts: a Weave Net host
 * never proves the new password to this host, which would then drop its frames
 * for ever.
 */
static void
forget_keyless(struct call *call, const struct plan *plan)
{
	char error[CTLCLIENT_ERROR_MAX];

	for (size_t i = 1; i < plan->n; i++) {
		const struct ctl_hosts request = {plan->hosts[i].peer_id};

		if (plan->fates[i] == KEYLESS &&
		    ctlclient_query(call->link, CTL_HOSTS, &request,
			sizeof(request), NULL, NULL, error) != 0 &&
		    ctlclient_refusal(call->link) != CAUSE_HOST_UNKNOWN)
			print_error("%s", error);
	}
}

static bool
execute(struct call *call, struct plan *plan)
{
	char error[CTLCLIENT_ERROR_MAX];

	/* The daemon may have closed the connection during the prompt. */
	ctlclient_close(call->link);
	call->link = NULL;
	if (call_connect(call, ROTATE_MESH_SECONDS * 1000) == NULL)
		return false;
	fputs("evicting; this takes a minute if a host does not answer\n",
	    stderr);
	if (ctlclient_query(call->link, CTL_EVICT, &plan->request,
		sizeof(plan->request), take_row, plan, error) == 0) {
		forget_keyless(call, plan);
		print_result(plan, call->json);
		return true;
	}
	print_error("%s", error);
	print_error(
	    "the eviction is not finished; repeat the command, and add any "
	    "host that cannot take part");
	return false;
}

/* Fills plan->report with the known hosts and those in the arguments. */
static bool
query_hosts(struct call *call, struct plan *plan)
{
	/* The empty request only asks whether this host can evict. */
	if (!call_query(
		call, CTL_EVICT, &plan->request, sizeof(plan->request), NULL) ||
	    !hosts_query(call, &plan->report))
		return false;
	/*
	 * Accept an unknown peer ID only if the operator confirms, because a
	 * mistyped ID would leave the stolen host in the mesh.
	 */
	for (char *const *arg = call->arguments; *arg != NULL; arg++)
		if (!hosts_add_gone(call, &plan->report, *arg, !plan->yes))
			return false;
	return true;
}

/* Decides the fate of each host in plan->report. */
static bool
make_plan(char *const *arguments, struct plan *plan)
{
	plan->hosts = plan->report.rows[CTL_HOST].data;
	plan->n = plan->report.rows[CTL_HOST].count;
	plan->fates = calloc(plan->n + 1, sizeof(*plan->fates));
	plan->finished = calloc(plan->n + 1, sizeof(*plan->finished));
	if (plan->fates == NULL || plan->finished == NULL) {
		print_error("out of memory");
		return false;
	}
	if (!mark_evicted(arguments, plan))
		return false;
	classify_hosts(plan);
	return true;
}

int
evict_run(struct call *call)
{
	struct plan plan = {0};
	bool ok;

	if (!begin_plan(call, &plan))
		return EXIT_USAGE;
	ok = query_hosts(call, &plan) && make_plan(call->arguments, &plan) &&
	    confirm(&plan, call->json ? stderr : stdout) &&
	    execute(call, &plan);
	free(plan.fates);
	free(plan.finished);
	report_free(&plan.report);
	return ok ? EXIT_DONE : EXIT_FAILED;
}
