/* Aligned tables and colours for a terminal; see table.h. */
#include <sys/param.h>

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "common/output/table.h"

#define COLUMNS_MAX 10
#define CELL_WIDTH_MAX 48 /* a longer cell does not widen its column */
#define COLUMN_GAP 2 /* spaces between columns */

/* A position in the table's text. */
struct cursor {
	int column;
	int width; /* visible characters of the cell so far */
	bool in_escape; /* inside a colour's sequence, from ESC to "m" */
};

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

/* Moves the cursor past a character. Escape sequences have no width. */
static void
advance(struct cursor *at, char c)
{
	if (c == '\033')
		at->in_escape = true;
	else if (!at->in_escape)
		at->width++;
	else if (c == 'm')
		at->in_escape = false;
	if (c == '\t' || c == '\n') {
		at->column =
		    c == '\n' ? 0 : MIN(at->column + 1, COLUMNS_MAX - 1);
		at->width = 0;
	}
}

static void
measure_columns(const struct table *table, int widths[COLUMNS_MAX])
{
	struct cursor at = {0};

	for (const char *c = table->text; *c != '\0'; c++) {
		if (*c == '\t' && at.width <= CELL_WIDTH_MAX)
			widths[at.column] = MAX(widths[at.column], at.width);
		advance(&at, *c);
	}
}

/* Prints the text, with spaces up to the next column in place of each tab. */
static void
print_aligned(const struct table *table, const int widths[COLUMNS_MAX])
{
	struct cursor at = {0};

	for (const char *c = table->text; *c != '\0'; c++) {
		if (*c == '\t')
			fprintf(table->out, "%*s",
			    MAX(widths[at.column] - at.width, 0) + COLUMN_GAP,
			    "");
		else
			fputc(*c, table->out);
		advance(&at, *c);
	}
}

void
table_end(struct table *table)
{
	int widths[COLUMNS_MAX] = {0};

	if (table->cells == NULL)
		return;
	if (fclose(table->cells) == 0) {
		measure_columns(table, widths);
		print_aligned(table, widths);
	}
	free(table->text);
}
