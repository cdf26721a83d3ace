/* Compares output with the expected output in regress/golden. */
#ifndef REGRESS_GOLDEN_H
#define REGRESS_GOLDEN_H

/*
 * Compares the output "text" with the expected output in the file "name". If
 * they differ, the test fails but goes on, and shows the difference; with the
 * variable RENEW_GOLDEN, the file is replaced instead. The test also fails if
 * the output has bytes other than newline and printable ASCII, because they
 * could control a terminal.
 */
void golden_check(const char *name, const char *text);

#endif
