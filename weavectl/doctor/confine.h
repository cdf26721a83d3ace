/* The sandbox of a witness (witness.h), and the programs that it runs. */
#ifndef WEAVECTL_DOCTOR_CONFINE_H
#define WEAVECTL_DOCTOR_CONFINE_H

#include <stdbool.h>
#include <stdio.h>

#define CONFINE_PROGRAM_S 4 /* time for one program */

/*
 * Switches to the user nobody, with only CAP_NET_ADMIN, and with CAP_NET_RAW if
 * it needs iptables-legacy. It can then read only installed software. Returns
 * false on failure.
 */
bool confine_enter(bool legacy);
/* Runs nft or iptables-legacy-save. Returns its output, or NULL. */
FILE *confine_run(const char *const argv[]);
/* Accepts NULL. Returns false if the program has not finished in time. */
bool confine_end(FILE *output);

#endif
