/* Tables and colours for a terminal. */
#ifndef COMMON_OUTPUT_TABLE_H
#define COMMON_OUTPUT_TABLE_H

#include <stdio.h>

enum table_colour {
	TABLE_BOLD = 1,
	TABLE_RED = 31,
	TABLE_GREEN,
	TABLE_YELLOW
};

struct table {
	FILE *out;
	FILE *cells;
	char *text;
	size_t len;
};

/*
 * Returns the stream for the table's lines, whose cells are separated by tabs.
 * table_end() prints them to "out", in aligned columns below the heading.
 */
FILE *table_begin(struct table *table, const char *heading, FILE *out);
void table_end(struct table *table);
/* Prints the text in a colour, unless NO_COLOR or TERM forbid that. */
void table_paint(enum table_colour colour, const char *text, FILE *out);

#endif
