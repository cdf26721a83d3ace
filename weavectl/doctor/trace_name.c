/*
 * The line "dns" of a trace. If the target is a name, the client's own lookup
 * decides which address is examined. If that lookup fails, the trace goes on
 * with the address that this host knows.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <jansson.h>
#include <netdb.h>
#include <string.h>

#include "common/podid.h"
#include "weavectl/client/settings.h"
#include "weavectl/doctor/lookup.h"
#include "weavectl/doctor/trace_internal.h"

/* musl, Go and Java treat search domains and several servers differently. */
#define BY_OUR_LIBRARY "tried with this host's C library"

/*
 * Like most clients, takes the first address that accepts the connection. Some
 * try only one, so an address that fails beside it is worth a note.
 */
static struct ipaddr
choose_address(const struct trace *trace, int client_ns,
    const struct lookup *lookup, struct doctor_check *check)
{
	struct ipaddr working = {0}, failing = {0};
	char text[IPADDR_STRLEN];
	int host_ns;

	if (lookup->count == 1 || trace->at.port == 0 || trace->udp ||
	    (host_ns = netlink_enter(client_ns)) == -1)
		return lookup->addresses[0];
	for (size_t i = lookup->count; i-- > 0;) {
		const struct endpoint at = {
		    lookup->addresses[i], trace->at.port};
		struct doctor_probe probe = {.any_service = true};

		doctor_probe(at, true, &probe);
		if (probe.tcp_error == 0)
			working = at.addr;
		/* These errors mean that the client lacks that family. */
		else if (probe.tcp_error != ENETUNREACH &&
		    probe.tcp_error != EADDRNOTAVAIL)
			failing = at.addr;
	}
	netlink_leave(host_ns);
	if (!ipaddr_is_set(working))
		return lookup->addresses[0];
	if (ipaddr_is_set(failing)) {
		check->verdict = DOCTOR_NOTE;
		doctor_advise(check,
		    "it also gets %s, to which it cannot connect",
		    ipaddr_format(failing, text));
	}
	return working;
}

/*
 * A runtime can give its containers the mesh's name server. "pod attach" does
 * not, so for such a client a name usually only says which pod is meant.
 */
static bool
expects_mesh_names(
    struct call *call, const struct trace *client, struct ipaddr server)
{
	struct endpoint ours;
	json_t *settings;
	const char *dns;
	bool asks_us;

	if (strncmp(client->pod.id, PODID_NETNS, strlen(PODID_NETNS)) != 0)
		return true;
	settings = settings_json(call);
	dns = json_string_value(json_object_get(settings, "dns"));
	asks_us = dns != NULL && endpoint_parse(dns, &ours) &&
	    ipaddr_equal(ours.addr, server);
	json_decref(settings);
	return asks_us;
}

/* A name that only doctor knows, such as a container's ID, need not resolve. */
static void
report_failure(const struct trace *trace, const struct lookup *lookup,
    bool expects_names, struct doctor_check *check)
{
	char name[TEXT_CLEAN_MAX], server[IPADDR_STRLEN] = "no name server";
	char at[ENDPOINT_STRLEN] = "SERVER:53";

	if (ipaddr_is_set(lookup->server))
		ipaddr_format(lookup->server, server);
	/* Docker's resolver on localhost only forwards. */
	if (ipaddr_is_set(lookup->server) &&
	    !ipaddr_is_loopback(lookup->server))
		endpoint_format((struct endpoint){lookup->server, 53}, at);
	doctor_set_result(check, DOCTOR_PROBLEM,
	    "the client cannot look up %s: %s (its resolv.conf names %s; " BY_OUR_LIBRARY
	    ")",
	    text_clean(trace->name, name), gai_strerror(lookup->error), server);
	if (trace->in_mesh_dns && expects_names)
		doctor_advise(check,
		    "the mesh has that name, so the client must ask and reach the address of the setting dns; with Docker, give it by --dns. "
		    "To try its name server, run: weavectl doctor %s %s/udp",
		    trace->sender, at);
	else if (trace->in_mesh_dns || trace->inside || trace->is_nickname) {
		check->verdict = DOCTOR_NOTE;
		doctor_advise(
		    check, "it must use the address %s", trace->address);
	} else if (lookup->error == EAI_AGAIN)
		doctor_advise(check,
		    "to try the client's name server, run: weavectl doctor %s %s/udp",
		    trace->sender, at);
}

/*
 * Call this after trace_resolve(), also if that has failed. "client_ns" may be
 * -1. Leaves the line empty unless the target can be a host name.
 */
void
trace_look_up(struct call *call, struct trace *trace,
    const struct trace *client, int client_ns, struct doctor_check *check)
{
	char name[TEXT_CLEAN_MAX];
	struct lookup lookup;
	struct in_addr number;

	/* The resolver would take an ID such as 1234 for an address. */
	if (strpbrk(trace->name, "/:") != NULL ||
	    inet_aton(trace->name, &number) != 0)
		return;
	if (client_ns == -1 ||
	    !lookup_in_pod(client_ns, trace->name, &lookup)) {
		if (trace->net.family != 0)
			doctor_set_result(check, DOCTOR_UNKNOWN,
			    "this host has resolved the name, not the client, whose resolv.conf it cannot find");
	} else if (lookup.error != 0)
		report_failure(trace, &lookup,
		    expects_mesh_names(call, client, lookup.server), check);
	else {
		trace_retarget(
		    trace, choose_address(trace, client_ns, &lookup, check));
		doctor_set_result(check, check->verdict,
		    "the client resolves %s to %s",
		    text_clean(trace->name, name), trace->address);
		if (check->verdict == DOCTOR_OK)
			strlcat(check->text, " (" BY_OUR_LIBRARY ")",
			    sizeof(check->text));
	}
}
