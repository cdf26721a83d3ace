/*
 * Prints as JSON the tables of weaved and weavectl that the chart, the scripts
 * and the manual need, too. from_daemon.py and findings_page.py read it.
 */
#include <err.h>
#include <jansson.h>

#include "common/output/policy.h"
#include "common/output/spelling.h"
#include "weavectl/command.h"
#include "weaved/kube/flows/workload.h"
#include "weaved/kube/nodes/nodes.h"
#include "weaved/netcfg/nft/nft.h"
#include "weaved/netcfg/nft/table_list.h"
#include "weaved/parent/conf/key.h"

/* A row of cause_table.h. The words in capitals are as it has them. */
struct row {
	int number; /* 0 in a row that has only the next one's placeholders */
	const char *name;
	const char *topic; /* only of a cause that is no finding */
	const char *severity, *finder, *wrong, *advice; /* only of a finding */
	const char *const *placeholders;
};

#define ROW(number, name, word, topic, sentence, advice) \
	{number, #name, #topic},
#define FINDING(number, name, severity, finder, topic, wrong, advice) \
	{number, #name, NULL, #severity, #finder, wrong, advice},
#define PLUGIN(number, name, severity, wrong, advice) \
	{number, #name, NULL, #severity, "BY_PLUGIN", wrong, advice},
#define PLACEHOLDERS(...) \
	{.placeholders = (const char *const[]){__VA_ARGS__, NULL}},

static const struct row rows[] = {
#include "common/cause_table.h"
};

static void
append(json_t *list, json_t *item)
{
	if (json_array_append_new(list, item) == -1)
		errx(1, "entry %zu of a table is incomplete",
		    json_array_size(list));
}

/* "strings" ends with NULL, or is NULL. */
static json_t *
list_strings(const char *const *strings)
{
	json_t *list = json_array();

	for (; strings != NULL && *strings != NULL; strings++)
		append(list, json_string(*strings));
	return list;
}

static json_t *
list_settings(void)
{
	json_t *list = json_array();

	for (size_t i = 0; i < conf_nkeys; i++) {
		const struct conf_key *key = &conf_keys[i];

		append(list,
		    json_pack("{s:s, s:s, s:b}", "name", key->name, "default",
			key->fallback != NULL ? key->fallback : "", "vital",
			key->vital));
	}
	return list;
}

static json_t *
list_causes(void)
{
	const char *const *placeholders = NULL;
	json_t *list = json_array();

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		const struct row *row = &rows[i];

		/* clang-format off */
		if (row->number != 0)
			append(list, json_pack(
			    "{s:i, s:s, s:s*, s:s*, s:s*, s:s*, s:s*, s:o}",
			    "number", row->number,
			    "name", row->name,
			    "topic", row->topic,
			    "severity", row->severity,
			    "finder", row->finder,
			    "wrong", row->wrong,
			    "advice", row->advice,
			    "placeholders", list_strings(placeholders)));
		/* clang-format on */
		placeholders = row->placeholders;
	}
	return list;
}

static json_t *
list_commands(void)
{
	json_t *list = json_array();

	for (size_t i = 0; command_at(i) != NULL; i++)
		append(list, json_string(command_at(i)->words));
	for (size_t i = 0; alias_at(i) != NULL; i++)
		append(list, json_string(alias_at(i)->words));
	return list;
}

static json_t *
list_virtual_labels(void)
{
	json_t *list = json_array();

	for (const struct node_label *label = node_virtual_labels;
	    label->key != NULL; label++)
		append(list,
		    json_pack("{s:s, s:s}", "key", label->key, "value",
			label->value));
	return list;
}

static json_t *
list_verdicts(void)
{
	json_t *list = json_array();

	for (uint32_t verdict = 0; verdict < CTL_VERDICT_MAX; verdict++)
		append(list,
		    json_pack("{s:s, s:b}", "word",
			output_verdict_word(verdict), "refuses",
			output_verdict_refuses(verdict)));
	return list;
}

static const char *
family_word(uint8_t family)
{
	switch (family) {
	case NFPROTO_BRIDGE:
		return "bridge";
	case NFPROTO_NETDEV:
		return "netdev";
	case NFPROTO_INET:
		return "inet";
	default:
		return NULL;
	}
}

static const char *
life_word(enum table_life life)
{
	switch (life) {
	case TABLE_STAYS:
		return "stays";
	case TABLE_STAYS_PROTECTED:
		return "stays-protected";
	case TABLE_UNTIL_STOP:
		return "until-stop";
	case TABLE_UNTIL_EXIT:
		return "until-exit";
	}
	return NULL;
}

static json_t *
list_nftables(void)
{
	json_t *list = json_array();

	for (size_t i = 0; i < TABLES; i++) {
		const struct table_entry *table = &table_list[i];

		/* clang-format off */
		append(list, json_pack("{s:s, s:s, s:s, s:s, s:s}",
		    "family", family_word(table->family),
		    "prefix", table->prefix,
		    "suffix", table->suffix,
		    "life", life_word(table->life),
		    "purpose", table->purpose));
		/* clang-format on */
	}
	return list;
}

int
main(void)
{
	/* clang-format off */
	json_t *tables = json_pack(
	    "{s:o, s:o, s:o, s:{s:i, s:i}, s:{s:o, s:o, s:o}, s:o, s:o}",
	    "settings", list_settings(),
	    "causes", list_causes(),
	    "commands", list_commands(),
	    "typos",
		"most", SPELLING_TYPOS_MAX,
		"lettersForEach", SPELLING_LETTERS_PER_TYPO,
	    "labels",
		"virtualNodes", list_virtual_labels(),
		"volatile", list_strings(workload_volatile_labels),
		"name", list_strings(workload_name_labels),
	    "verdicts", list_verdicts(),
	    "nftables", list_nftables());
	/* clang-format on */

	if (json_dumpf(tables, stdout, JSON_INDENT(2)) == -1 ||
	    puts("") == EOF || fflush(stdout) == EOF)
		errx(1, "cannot print the tables");
	json_decref(tables);
	return 0;
}
