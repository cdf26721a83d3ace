/* Prints help texts, labels and values in Prometheus' text format. */
#include <inttypes.h>
#include <string.h>

#include "common/output/text.h"
#include "weaved/http/metrics_internal.h"

/* Prints the help text and the type of a metric family. */
void
prom_family(FILE *out, const char *name, const char *type, const char *help)
{
	fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

/*
 * Prints one label after the character '{' or ','. The label's text may come
 * from other hosts. text_clean() leaves only ASCII without control characters,
 * so only quotes and backslashes need escaping.
 */
void
prom_label(FILE *out, char separator, const char *key, const char *text)
{
	char clean[TEXT_CLEAN_MAX];

	text_clean(text, clean);
	clean[METRICS_LABEL_MAX] = '\0';
	fprintf(out, "%c%s=\"", separator, key);
	for (const char *c = clean; *c != '\0'; c++) {
		if (*c == '"' || *c == '\\')
			fputc('\\', out);
		fputc(*c, out);
	}
	fputc('"', out);
}

void
prom_peer_label(FILE *out, char separator, const char *key, uint64_t peer_id)
{
	char text[PEER_ID_STRLEN];

	prom_label(out, separator, key, peer_id_format(peer_id, text));
}

/*
 * Prints integers without an exponent, which makes them easier to read.
 * Counters above 2^53 are rounded, because "number" is a double.
 */
void
prom_value(FILE *out, double number)
{
	if (number == (double)(int64_t)number)
		fprintf(out, " %" PRId64 "\n", (int64_t)number);
	else
		fprintf(out, " %.9g\n", number);
}

/* Prints a metric family that has one value and no labels. */
void
prom_single(FILE *out, const char *name, const char *type, const char *help,
    double number)
{
	prom_family(out, name, type, help);
	fputs(name, out);
	prom_value(out, number);
}

/*
 * Returns the family's value in a row: a 64-bit or 32-bit field divided by its
 * unit, or else whether the field's first byte is set.
 */
double
prom_number_of(const void *row, const struct number_family *family)
{
	const char *at = (const char *)row + family->offset;
	uint64_t number;
	uint32_t word;

	if (family->size == sizeof(number)) {
		memcpy(&number, at, sizeof(number));
		return (double)number / family->unit;
	}
	if (family->size == sizeof(word)) {
		memcpy(&word, at, sizeof(word));
		return word / family->unit;
	}
	return *at != 0;
}
