/* Aligned tables and colours for a terminal; see table.h. */
#include <sys/param.h>

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "common/output/table.h"

#define COLUMNS_MAX 10
#define COLUMN_MAX 48 /* a longer cell does not widen its column */

static void measure_or_print(struct table *, int[COLUMNS_MAX], FILE *);

void
table_paint(enum table_colour colour, const char *text, FILE *out)
{
	const char *no_color = getenv("NO_COLOR"), *term = getenv("TERM");

	if ((no_color != NULL && *no_color != '\0') ||
	    (term != NULL && strcmp(term, "dumb") == 0))
		fputs(text, out);
	else
		fprintf(out, "\033[%dm%s\033[m", colour, text);
}

/*
 * If memory is short, returns "out" itself, so the table is printed with its
 * tabs.
 */
FILE *
table_begin(struct table *table, const char *heading, FILE *out)
{
	table->out = out;
	table->cells = open_memstream(&table->text, &table->len);
	if (table->cells != NULL)
		out = table->cells;
	table_paint(TABLE_BOLD, heading, out);
	fputc('\n', out);
	return out;
}

/*
 * Prints the table, or only measures its columns if "out" is NULL. Escape
 * sequences for colours have no width.
 */
static void
measure_or_print(struct table *table, int widths[COLUMNS_MAX], FILE *out)
{
	int column = 0, width = 0;
	bool in_escape = false;

	for (const char *c = table->text; *c != '\0'; c++) {
		if (*c == '\t' && out == NULL && width <= COLUMN_MAX)
			widths[column] = MAX(widths[column], width);
		if (*c == '\t' && out != NULL)
			fprintf(
			    out, "%*s", MAX(widths[column] - width, 0) + 2, "");
		else if (out != NULL)
			fputc(*c, out);
		in_escape |= *c == '\033';
		width += !in_escape;
		in_escape &= *c != 'm';
		if (*c == '\t' || *c == '\n') {
			column =
			    *c == '\n' ? 0 : MIN(column + 1, COLUMNS_MAX - 1);
			width = 0;
		}
	}
}

void
table_end(struct table *table)
{
	int widths[COLUMNS_MAX] = {0};

	if (table->cells == NULL)
		return;
	if (fclose(table->cells) == 0) {
		measure_or_print(table, widths, NULL);
		measure_or_print(table, widths, table->out);
	}
	free(table->text);
}
