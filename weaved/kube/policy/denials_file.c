/*
 * The file has lines of JSON. Times are in ms since 1970.
 *
 *	[COMPLETE-SINCE, HASH-OF-NODES]
 *	[LAST, CLIENT-ADDRESS, SERVER-ADDRESS, PROTOCOL, PORT, KERNEL'S-PACKETS,
 *	    CLIENT, SERVER, PACKETS, REFUSED-BY, [ROW...]]
 *
 * A ROW is [POSITION, KIND, TEXT] for a note, and for a rule:
 *
 *	[POSITION, BY-DOMAIN, RULE, BASELINE, ACTION, UNCERTAIN, POLICY, NAME]
 *
 * The files of 0.11.0 have no HASH-OF-NODES.
 * Further fields are ignored. A later line may replace an earlier one.
 */
#include <sys/param.h>

#include <string.h>

#include "weaved/kube/policy/denials_internal.h"

/* Converts between the record's times and those of the file. */
static json_int_t
to_wall(int64_t at, struct moment moment)
{
	return MAX(moment.wall - ((int64_t)moment.now - at), 0);
}

static int64_t
from_wall(json_int_t at, struct moment moment)
{
	return (int64_t)moment.now - MAX(moment.wall - MAX(at, 0), 0);
}

/* Returns NULL for an IPv6 address, which follows from the connection. */
static json_t *
pack_row(const struct denial_row *row)
{
	const struct ctl_decider *rule = &row->decider;

	if (row->type == CTL_POLICY_ADDRESS)
		return NULL;
	if (row->type == CTL_POLICY_NOTE)
		return json_pack("[iis]", (int)row->position,
		    (int)row->note.kind, row->note.text);
	return json_pack("[ibibibss]", (int)row->position,
	    row->type == CTL_DOMAIN_RULE, (int)rule->rule, rule->baseline,
	    rule->action, rule->uncertain, rule->policy, rule->name);
}

void
denials_file_print_since(
    int64_t since, uint32_t nodes, struct moment moment, FILE *out)
{
	fprintf(out, "[%lld,%u]\n", (long long)to_wall(since, moment), nodes);
}

void
denials_file_print(const struct denial *record, struct moment moment, FILE *out)
{
	const struct evaluation *evaluation = record->evaluation;
	const struct ctl_denial *denial = &evaluation->denial;
	const struct policy_denied *denied = &record->denied;
	char client[IPADDR_STRLEN], server[IPADDR_STRLEN];
	json_t *rows = json_array(), *line;

	for (size_t i = 0; i < evaluation->n; i++)
		json_array_append_new(rows, pack_row(&evaluation->rows[i]));
	line = json_pack("[IssiiIssIio]", to_wall(record->last, moment),
	    ipaddr_format(denied->client, client),
	    ipaddr_format(denied->server, server), denied->protocol,
	    denied->port, (json_int_t)denied->packets, denial->client,
	    denial->server, (json_int_t)denial->packets, denial->refused_by,
	    rows);
	json_dumpf(line, out, JSON_COMPACT);
	fputc('\n', out);
	json_decref(line);
}

bool
denials_file_parse_since(
    json_t *line, struct moment moment, int64_t *since, uint32_t *nodes)
{
	json_int_t at, hash = 0;

	if (json_unpack(line, "[II!]", &at, &hash) != 0 &&
	    json_unpack(line, "[I!]", &at) != 0)
		return false;
	*nodes = (uint32_t)hash;
	*since = from_wall(at, moment);
	return true;
}

static void
parse_row(json_t *json, struct evaluation *evaluation)
{
	int position, kind, by_domain, number, baseline, action, uncertain;
	const char *text, *name;

	if (json_unpack(json, "[iis]", &position, &kind, &text) == 0) {
		struct ctl_policy_note note = {position != 0, (uint32_t)kind};

		strlcpy(note.text, text, sizeof(note.text));
		evaluation_add(
		    evaluation, CTL_POLICY_NOTE, &note, sizeof(note));
	} else if (json_unpack(json, "[ibibibss]", &position, &by_domain,
		       &number, &baseline, &action, &uncertain, &text,
		       &name) == 0) {
		struct ctl_decider rule = {position != 0, (uint32_t)number,
		    (uint8_t)baseline, (uint8_t)action, (uint8_t)uncertain};

		strlcpy(rule.policy, text, sizeof(rule.policy));
		strlcpy(rule.name, name, sizeof(rule.name));
		evaluation_add(evaluation,
		    by_domain ? CTL_DOMAIN_RULE : CTL_DECIDER, &rule,
		    sizeof(rule));
	}
}

static void
add_address(
    struct evaluation *evaluation, uint32_t position, struct ipaddr addr)
{
	struct ctl_policy_address row = {position};

	memcpy(row.addr, addr.bytes, sizeof(row.addr));
	if (ipaddr_is_ipv6(addr))
		evaluation_add(
		    evaluation, CTL_POLICY_ADDRESS, &row, sizeof(row));
}

bool
denials_file_parse(json_t *line, struct moment moment, struct denial *record)
{
	struct evaluation *evaluation = record->evaluation;
	struct ctl_denial *denial = &evaluation->denial;
	struct policy_denied *denied = &record->denied;
	const char *client_addr, *server_addr, *client, *server;
	json_int_t last, counted, packets;
	int protocol, port, refused_by;
	json_t *rows, *row;
	size_t i;

	*denied = (struct policy_denied){0};
	if (json_unpack(line, "[IssiiIssIio]", &last, &client_addr,
		&server_addr, &protocol, &port, &counted, &client, &server,
		&packets, &refused_by, &rows) != 0 ||
	    !ipaddr_parse(client_addr, &denied->client) ||
	    !ipaddr_parse(server_addr, &denied->server))
		return false;
	record->last = from_wall(last, moment);
	denied->port = (uint16_t)port;
	denied->protocol = (uint8_t)protocol;
	denied->packets = (uint64_t)counted;
	*denial = (struct ctl_denial){(uint64_t)packets,
	    ipaddr_ipv4(denied->client), ipaddr_ipv4(denied->server), 0,
	    denied->port, denied->protocol, (uint8_t)refused_by};
	strlcpy(denial->client, client, sizeof(denial->client));
	strlcpy(denial->server, server, sizeof(denial->server));
	evaluation->n = 0;
	add_address(evaluation, 0, denied->client);
	add_address(evaluation, 1, denied->server);
	json_array_foreach(rows, i, row)
		parse_row(row, evaluation);
	return true;
}
