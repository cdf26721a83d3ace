/* Copies a table of iptables-legacy from the kernel, and indexes it. */
#include <sys/socket.h>

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/array.h"
#include "weaved/netcfg/foreign/legacy.h"
#include "weaved/netcfg/foreign/legacy_table.h"

/*
 * Lists the tables that exist in this namespace. We ask the kernel only about
 * these, because it would create any other table that we ask about.
 */
#define TABLES_FILE "/proc/self/net/ip_tables_names"

const char *const legacy_tables[] = {
    [LEGACY_FILTER] = "filter", "nat", "mangle"};

struct legacy legacy = {.socket = -1};

void
legacy_open(void)
{
	int file = open(TABLES_FILE, O_RDONLY | O_CLOEXEC);
	char names[256] = "", *name, *rest = names;
	ssize_t n;

	if (file == -1)
		return;
	if ((n = read(file, names, sizeof(names) - 1)) > 0)
		names[n] = '\0';
	close(file);
	while ((name = strsep(&rest, "\n")) != NULL)
		for (size_t i = 0; i < LEGACY_TABLES; i++)
			legacy.has[i] |= strcmp(name, legacy_tables[i]) == 0;
	if (names[0] != '\0')
		legacy.socket = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
}

void
legacy_appeared(int fd)
{
	if (legacy.socket != -1)
		close(legacy.socket);
	legacy.socket = fd;
	legacy.has[LEGACY_FILTER] = true;
}

struct ipt_entry *
legacy_entry_at(const struct legacy_table *table, unsigned offset)
{
	return (struct ipt_entry *)(void *)((char *)table->entries->entrytable +
	    offset);
}

struct xt_entry_target *
legacy_target_of(struct ipt_entry *entry)
{
	return (struct xt_entry_target *)(void *)((char *)entry +
	    entry->target_offset);
}

int *
legacy_verdict_of(struct ipt_entry *entry)
{
	struct xt_entry_target *target = legacy_target_of(entry);

	return target->u.user.name[0] != '\0'
	    ? NULL
	    : &((struct xt_standard_target *)(void *)target)->verdict;
}

const char *
legacy_chain_begun_by(struct ipt_entry *entry)
{
	struct xt_entry_target *target = legacy_target_of(entry);

	return strcmp(target->u.user.name, XT_ERROR_TARGET) != 0
	    ? NULL
	    : ((struct xt_error_target *)(void *)target)->errorname;
}

struct legacy_rule *
legacy_find_rule(const struct legacy_table *table, unsigned offset)
{
	size_t i =
	    ARRAY_LOWER_BOUND_BY(table->rules, table->nrules, offset, offset);

	return i < table->nrules && table->rules[i].offset == offset
	    ? &table->rules[i]
	    : NULL;
}

bool
legacy_is_jump(
    const struct legacy_table *table, struct ipt_entry *entry, unsigned offset)
{
	const int *verdict = legacy_verdict_of(entry);

	return verdict != NULL && *verdict >= 0 &&
	    (unsigned)*verdict != offset + entry->next_offset;
}

bool
legacy_drops_by_default(const struct legacy_table *table, unsigned hook)
{
	const int *verdict = legacy_verdict_of(
	    legacy_entry_at(table, table->info.underflow[hook]));

	return verdict != NULL && *verdict == STORED_DROP;
}

bool
legacy_read_table(struct legacy_table *table, const char *name)
{
	socklen_t len = sizeof(table->info);
	struct ipt_get_entries *entries;

	memset(&table->info, 0, sizeof(table->info));
	strlcpy(table->info.name, name, sizeof(table->info.name));
	if (getsockopt(legacy.socket, IPPROTO_IP, IPT_SO_GET_INFO, &table->info,
		&len) == -1)
		return false;
	len = (socklen_t)(sizeof(*entries) + table->info.size);
	if ((entries = calloc(1, len)) == NULL)
		return false;
	table->entries = entries;
	strlcpy(entries->name, name, sizeof(entries->name));
	entries->size = table->info.size;
	return getsockopt(legacy.socket, IPPROTO_IP, IPT_SO_GET_ENTRIES,
		   entries, &len) == 0;
}

bool
legacy_list_rules(struct legacy_table *table)
{
	const unsigned size = table->info.size;
	unsigned offset = 0;

	table->rules =
	    calloc(table->info.num_entries, sizeof(struct legacy_rule));
	while (table->rules != NULL && offset < size &&
	    table->nrules < table->info.num_entries) {
		const struct ipt_entry *entry = legacy_entry_at(table, offset);

		if (size - offset < sizeof(*entry) ||
		    entry->next_offset < entry->target_offset +
			    sizeof(struct xt_standard_target) ||
		    entry->next_offset > size - offset)
			break;
		table->rules[table->nrules++].offset = offset;
		offset += entry->next_offset;
	}
	errno = table->rules == NULL ? ENOMEM : EINVAL;
	return table->nrules == table->info.num_entries && offset == size;
}
