/* Prints the state of the setting encryption-scope, as text and as JSON. */
#include <sys/param.h>

#include "common/output/scope.h"

/* Without a password, no scope is encrypted. */
static const struct ctl_scope *
find_row(const struct report *report)
{
	return report->status.encryption ? report->rows[CTL_SCOPE].data : NULL;
}

static const char *
families_text(const struct ctl_scope *row)
{
	if (!row->ipv6)
		return "IPv4";
	return row->ipv4 ? "IPv4 and IPv6" : "IPv6";
}

void
output_scope_line(const struct report *report, int width, FILE *out)
{
	const struct ctl_scope *row = find_row(report);

	if (row == NULL)
		return;
	fprintf(out, "%*s: %s", width, "EncryptionScope",
	    ctl_scope_name(row->in_force));
	if (row->in_force != row->setting)
		fprintf(
		    out, "; %s is not in force", ctl_scope_name(row->setting));
	else if (row->in_force != SCOPE_POD_TO_POD)
		fprintf(out, ", with %u of %u other nodes, by %s", row->covered,
		    row->nodes, families_text(row));
	fputc('\n', out);
}

json_t *
output_scope_json(const struct report *report)
{
	const struct ctl_scope *row = find_row(report);
	json_t *ports;

	if (row == NULL)
		return NULL;
	ports = json_array();
	for (size_t i = 0; i < MIN(row->exempt.n, CTL_EXEMPT_PORTS_MAX); i++)
		json_array_append_new(ports, json_integer(row->exempt.list[i]));
	/* clang-format off */
	return json_pack("{s:s, s:s, s:I, s:I, s:b, s:b, s:o}",
	    "Setting", ctl_scope_name(row->setting),
	    "InForce", ctl_scope_name(row->in_force),
	    "Nodes", (json_int_t)row->nodes,
	    "Covered", (json_int_t)row->covered,
	    "IPv4", row->ipv4,
	    "IPv6", row->ipv6,
	    "ExemptPorts", ports);
	/* clang-format on */
}
