/*
 *	[ADDRESS, OURS, TIME, SHOWN, POD]	for each ended pod
 *	{"Read": TIME, "LeftOut": N, "Waiting": [CONNECTION, ...]}
 *
 * A connection is [CLIENT, SERVER, PROTOCOL, PORT, PASSED, TRAIL-ONLY, TIME].
 * Of the lines with an object, only the last one counts.
 */
#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "weaved/kube/flows/recent.h"

/* No connection that is still unresolved belongs to an older ended pod. */
#define KEEP_SECONDS (FLOWS_ENDED_SECONDS + 2 * FLOWS_WAIT_SECONDS)

static void
print_waiting(const struct waiting *waiting, FILE *out)
{
	const struct policy_denied *connection = &waiting->connection;
	char client[IPADDR_STRLEN], server[IPADDR_STRLEN];

	fprintf(out, "[\"%s\",\"%s\",%d,%d,%d,%d,%lld]",
	    ipaddr_format(connection->client, client),
	    ipaddr_format(connection->server, server), connection->protocol,
	    connection->port, waiting->passed, waiting->trail_only,
	    (long long)(waiting->at - connection->ago));
}

void
recent_print(const struct flows *flows, size_t first, struct recent recent,
    int64_t now, FILE *out)
{
	const size_t next = flows->next_ended;
	char text[IPV4_STRLEN];

	for (size_t n = MIN(next - first, FLOWS_ENDED_MAX); n > 0; n--) {
		const struct ended_pod *pod =
		    &flows->ended[(next - n) % FLOWS_ENDED_MAX];

		if (pod->end != NULL && pod->at > now - KEEP_SECONDS)
			fprintf(out, "[\"%s\",%d,%lld,%s,%s]\n",
			    ipv4_format(pod->addr, text), pod->ours,
			    (long long)pod->at, pod->end->shown, pod->end->pod);
	}
	fprintf(out, "{\"Read\":%lld,\"LeftOut\":%llu,\"Waiting\":[",
	    (long long)recent.read_at, (unsigned long long)recent.left_out);
	for (size_t i = 0; i < flows->nwaiting; i++) {
		if (i > 0)
			fputc(',', out);
		print_waiting(&flows->waiting[i], out);
	}
	fputs("]}\n", out);
}

static void
parse_ended(struct flows *flows, json_t *line, int64_t now)
{
	const char *text, *name, *namespace;
	json_t *shown, *pod;
	struct ipaddr addr;
	json_int_t at;
	int ours;

	if (json_unpack(line, "[siIoo]", &text, &ours, &at, &shown, &pod) ==
		-1 ||
	    json_unpack(shown, "{s:s, s:s}", "Name", &name, "Namespace",
		&namespace) == -1 ||
	    !json_is_object(pod) || !ipaddr_parse(text, &addr) ||
	    !ipaddr_is_ipv4(addr) || at <= now - KEEP_SECONDS)
		return;
	flows_add_ended(flows,
	    (struct ended_pod){ipaddr_ipv4(addr), ours != 0, MIN(at, now),
		flows_ref_end(flows, json_incref(shown), json_incref(pod))});
}

static void
parse_waiting(struct flows *flows, json_t *item, int64_t now)
{
	struct policy_denied connection = {0};
	int protocol, port, passed, trail_only;
	const char *client, *server;
	struct waiting *waiting;
	json_int_t at;

	if (json_unpack(item, "[ssiiiiI]", &client, &server, &protocol, &port,
		&passed, &trail_only, &at) == -1 ||
	    !ipaddr_parse(client, &connection.client) ||
	    !ipaddr_parse(server, &connection.server) || at <= 0)
		return;
	connection.protocol = (uint8_t)protocol;
	connection.port = (uint16_t)port;
	waiting =
	    ARRAY_APPEND(flows->waiting, flows->nwaiting, FLOWS_WAITING_MAX);
	if (waiting != NULL)
		*waiting = (struct waiting){
		    connection, passed != 0, MIN(at, now), trail_only != 0};
}

struct recent
recent_parse(struct flows *flows, const char *text, size_t len, int64_t now)
{
	json_t *last = NULL, *waiting = NULL, *item;
	json_int_t read_at = 0, left_out = 0;
	const char *end;
	size_t i;

	for (; len > 0 && (end = memchr(text, '\n', len)) != NULL;
	    len -= (size_t)(end + 1 - text), text = end + 1) {
		json_t *line = json_loadb(text, (size_t)(end - text), 0, NULL);

		if (json_is_object(line)) {
			json_decref(last);
			last = json_incref(line);
		} else
			parse_ended(flows, line, now);
		json_decref(line);
	}
	json_unpack(last, "{s:I, s:I, s:o}", "Read", &read_at, "LeftOut",
	    &left_out, "Waiting", &waiting);
	json_array_foreach(waiting, i, item)
		parse_waiting(flows, item, now);
	json_decref(last);
	return (struct recent){MAX(read_at, 0), (uint64_t)MAX(left_out, 0)};
}
