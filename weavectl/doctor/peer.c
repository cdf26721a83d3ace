/*
 * The search for the peer that "weavectl doctor" examines.
 *
 * doctor_find() fills in a struct doctor from the report. Each of its helpers
 * sets one field, from the argument and from the fields that are known so far:
 *
 *   peer         find_peer() by ID or nickname, find_peer_at() by address
 *   gone         find_gone_peer(), if no peer of the mesh matches
 *   connection   find_connection()
 *   absent       find_absent(), which also sets an unknown address
 *   at           take_advertised_address(), find_address()
 */
#include <netdb.h>
#include <string.h>

#include "common/sockaddr.h"
#include "weavectl/doctor/doctor.h"
#include "common/output/paths.h"

bool
doctor_established(const struct doctor *doctor)
{
	return doctor->connection != NULL &&
	    doctor->connection->state == CTL_ESTABLISHED;
}

bool
doctor_pending(const struct doctor *doctor)
{
	return doctor->connection != NULL &&
	    doctor->connection->state == CTL_PENDING;
}

/*
 * Finds a peer of the mesh by name or nickname. Returns CAUSE_NONE, or why it
 * cannot be examined.
 */
static enum cause
find_peer(struct doctor *doctor)
{
	enum cause cause = CAUSE_NONE;
	const struct ctl_peer *row;
	uint64_t peer_id = PEER_ID_UNKNOWN;

	peer_id_parse(doctor->text, &peer_id);
	REPORT_FOREACH(row, doctor->report, CTL_PEER) {
		const bool matches = peer_id != PEER_ID_UNKNOWN
		    ? row->peer_id == peer_id
		    : strcmp(row->nickname, doctor->text) == 0;

		if (!matches)
			continue;
		if (doctor->peer != NULL)
			cause = CAUSE_SHARED_NICKNAME;
		else if (row->self)
			cause = CAUSE_THIS_HOST;
		doctor->peer = row;
	}
	return cause;
}

/*
 * Finds the peer among the owners of addresses, which include departed peers.
 */
static void
find_gone_peer(struct doctor *doctor)
{
	const struct ctl_ipam_peer *row;
	uint64_t peer_id = PEER_ID_UNKNOWN;

	peer_id_parse(doctor->text, &peer_id);
	REPORT_FOREACH(row, doctor->report, CTL_IPAM_PEER)
		if (!row->self &&
		    (row->peer == peer_id ||
			strcmp(row->nickname, doctor->text) == 0))
			doctor->gone = row;
}

/*
 * Parses an address or looks up a host name. weavectl must look it up itself,
 * because the daemon does so only for its own targets.
 */
static bool
resolve_target(const char *text, struct endpoint *at)
{
	const struct addrinfo only_ipv4 = {.ai_family = AF_INET};
	const char *colon = strrchr(text, ':');
	const char *error = NULL;
	char host[CTL_TEXT_MAX];
	struct addrinfo *found;
	union sockaddr_ip name = {0};

	if (endpoint_parse(text, at))
		return true;
	strlcpy(host, text, sizeof(host));
	if (colon != NULL && (size_t)(colon - text) < sizeof(host)) {
		host[colon - text] = '\0';
		at->port = (uint16_t)strtonum(colon + 1, 1, UINT16_MAX, &error);
	}
	if (error != NULL || host[0] == '\0' ||
	    (getaddrinfo(host, NULL, &only_ipv4, &found) != 0 &&
		getaddrinfo(host, NULL, NULL, &found) != 0))
		return false;
	memcpy(&name, found->ai_addr, found->ai_addrlen);
	at->addr = sockaddr_get(&name).addr;
	freeaddrinfo(found);
	return true;
}

/*
 * Takes the address of the examined peer from other peers' connections to it,
 * because this host can probably reach it there, too.
 */
static bool
take_advertised_address(struct doctor *doctor)
{
	const struct ctl_peer_connection *row;
	struct endpoint at;

	if (doctor->peer == NULL)
		return false;
	REPORT_FOREACH(row, doctor->report, CTL_PEER_CONNECTION) {
		if (row->peer != doctor->peer->peer_id ||
		    !endpoint_parse(row->address, &at))
			continue;
		doctor->at.addr = at.addr;
		if (row->outbound)
			doctor->at.port = at.port;
	}
	return ipaddr_is_set(doctor->at.addr);
}

/*
 * Finds the peer that other peers report at this address. Returns false if they
 * report none, or more than one.
 */
static bool
find_peer_at(struct doctor *doctor)
{
	const struct ctl_peer_connection *advertised;
	const struct ctl_peer *peer;
	uint64_t peer_id = PEER_ID_UNKNOWN;
	struct endpoint at;

	REPORT_FOREACH(advertised, doctor->report, CTL_PEER_CONNECTION) {
		if (!endpoint_parse(advertised->address, &at) ||
		    !ipaddr_equal(at.addr, doctor->at.addr))
			continue;
		if (peer_id != PEER_ID_UNKNOWN && peer_id != advertised->peer)
			return false;
		peer_id = advertised->peer;
	}
	REPORT_FOREACH(peer, doctor->report, CTL_PEER)
		if (peer->peer_id == peer_id && !peer->self)
			doctor->peer = peer;
	return doctor->peer != NULL;
}

/*
 * Completes the address to test. Its sources are, in this order: the
 * connection, the address that is already set, other peers' connections, and a
 * DNS lookup of the argument. The default port is our own.
 */
static void
find_address(struct doctor *doctor)
{
	uint64_t peer_id;
	struct endpoint at;

	if (doctor->connection != NULL &&
	    endpoint_parse(doctor->connection->address, &at)) {
		doctor->at.addr = at.addr;
		if (doctor->connection->outbound && at.port != 0)
			doctor->at.port = at.port;
	} else if (!ipaddr_is_set(doctor->at.addr) &&
	    !take_advertised_address(doctor) &&
	    !peer_id_parse(doctor->text, &peer_id))
		resolve_target(doctor->text, &doctor->at);
	if (doctor->at.port == 0)
		doctor->at.port = doctor->report->status.port;
}

/* Returns true if this host was told to dial the examined peer. */
static bool
is_target(const struct doctor *doctor)
{
	const struct ctl_target *row;
	struct endpoint at;

	REPORT_FOREACH(row, doctor->report, CTL_TARGET)
		if (strcmp(row->address, doctor->text) == 0 ||
		    (ipaddr_is_set(doctor->at.addr) &&
			endpoint_parse(row->address, &at) &&
			ipaddr_equal(at.addr, doctor->at.addr)))
			return true;
	return doctor->absent != NULL ||
	    (doctor->connection != NULL && doctor->connection->targeted);
}

/*
 * Finds the absent host that has the examined peer ID or, if an address is
 * known, that address. Takes address and port from its entry.
 */
static void
find_absent(struct doctor *doctor)
{
	uint64_t peer_id =
	    doctor->gone != NULL ? doctor->gone->peer : PEER_ID_UNKNOWN;
	const struct ctl_absent *row;
	struct endpoint at;

	if (doctor->peer != NULL || doctor->absent != NULL)
		return;
	peer_id_parse(doctor->text, &peer_id);
	REPORT_FOREACH(row, doctor->report, CTL_ABSENT) {
		if (!endpoint_parse(row->address, &at))
			continue;
		if (ipaddr_is_set(doctor->at.addr)
			? ipaddr_equal(at.addr, doctor->at.addr) &&
			    (doctor->at.port == 0 || doctor->at.port == at.port)
			: row->peer == peer_id) {
			doctor->absent = row;
			doctor->at = at;
			return;
		}
	}
}

/*
 * Returns true if the row concerns the examined peer. Compares peer IDs if both
 * sides have one, and otherwise mainly addresses. The port counts only if we
 * dialled, because the source port of an inbound connection is arbitrary.
 */
static bool
row_is_about_peer(const struct doctor *doctor, const struct ctl_connection *row)
{
	struct endpoint at;

	if (doctor->peer != NULL && row->has_peer)
		return row->peer == doctor->peer->peer_id;
	if (strcmp(row->address, doctor->text) == 0 ||
	    (doctor->gone != NULL && row->peer == doctor->gone->peer))
		return true;
	return ipaddr_is_set(doctor->at.addr) &&
	    endpoint_parse(row->address, &at) &&
	    ipaddr_equal(at.addr, doctor->at.addr) &&
	    (at.port == 0 || !row->outbound || doctor->at.port == 0 ||
		at.port == doctor->at.port);
}

/*
 * Ranks connected peers first, then failed connections with a known cause. Of
 * these failed connections, those that we dialled come first.
 */
static int
row_rank(const struct ctl_connection *row)
{
	if (row->state == CTL_ESTABLISHED)
		return 4;
	if (row->state == CTL_PENDING)
		return 3;
	if (row->cause[0] == '\0')
		return 0;
	return row->outbound ? 2 : 1;
}

/*
 * Of two rows with the same rank, the newer one is better, because the older
 * one may give a reason that no longer applies.
 */
static bool
row_is_better(
    const struct ctl_connection *row, const struct ctl_connection *best)
{
	if (best == NULL)
		return true;
	if (row_rank(row) != row_rank(best))
		return row_rank(row) > row_rank(best);
	return row->age < best->age;
}

/* Chooses the best row for what is known about the peer so far. */
static void
find_connection(struct doctor *doctor)
{
	const struct ctl_connection *row, *best = NULL;

	REPORT_FOREACH(row, doctor->report, CTL_CONNECTION)
		if (row_is_about_peer(doctor, row) && row_is_better(row, best))
			best = row;
	doctor->connection = best;
}

/*
 * The argument may be a peer ID, a nickname, an address or a host name. Peer,
 * address and connection each help to find the others, so the search for the
 * connection is repeated whenever more is known.
 */
enum cause
doctor_find(
    const struct report *report, const char *text, struct doctor *doctor)
{
	const struct ctl_peer *row;
	enum cause cause;

	memset(doctor, 0, sizeof(*doctor));
	doctor->report = report;
	doctor->text = text;
	if ((cause = find_peer(doctor)) != CAUSE_NONE)
		return cause;
	if (doctor->peer != NULL)
		take_advertised_address(doctor);
	else if (!endpoint_parse(text, &doctor->at))
		find_gone_peer(doctor);
	find_absent(doctor);
	find_connection(doctor);
	find_address(doctor);
	/* Search again, because a host name may have become an address. */
	find_absent(doctor);
	if (doctor->connection == NULL && ipaddr_is_set(doctor->at.addr))
		find_connection(doctor);
	/* The peer at this address may be connected at another one. */
	if (doctor->peer == NULL && ipaddr_is_set(doctor->at.addr) &&
	    (doctor->connection == NULL || !doctor->connection->has_peer) &&
	    find_peer_at(doctor))
		find_connection(doctor);
	doctor->target = is_target(doctor);
	/* If the peer is still unknown, take it from the connection. */
	if (doctor->peer == NULL && doctor->connection != NULL &&
	    doctor->connection->has_peer)
		REPORT_FOREACH(row, report, CTL_PEER)
			if (row->peer_id == doctor->connection->peer)
				doctor->peer = row;
	if (doctor->peer != NULL)
		doctor->path = output_path_find(report, doctor->peer->peer_id);
	return CAUSE_NONE;
}

bool
doctor_punched(const struct doctor *doctor)
{
	return doctor->path != NULL && !doctor->path->neighbour &&
	    doctor->path->kind == CTL_PATH_DIRECT;
}

bool
doctor_is_on_demand(const struct doctor *doctor)
{
	const struct ctl_path *path = doctor->path;
	enum cause_topic topic = doctor->connection == NULL
	    ? TOPIC_NONE
	    : cause_topic(report_cause(doctor->report, doctor->connection));

	return path != NULL && !path->neighbour && !doctor->target &&
	    topic == TOPIC_NONE &&
	    (path->kind == CTL_PATH_DIRECT || path->kind == CTL_PATH_SEALED ||
		(path->kind == CTL_PATH_READABLE &&
		    findings_path_undecided(path)));
}
