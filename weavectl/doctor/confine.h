/* The sandbox of a witness or a lookup, and the programs that run in it. */
#ifndef WEAVECTL_DOCTOR_CONFINE_H
#define WEAVECTL_DOCTOR_CONFINE_H

#include <stdbool.h>
#include <stdio.h>

#define CONFINE_PROGRAM_S 4 /* time for one program */
#define CONFINE_DOCTOR_FD 3 /* the child's socket to doctor */

enum confine_job {
	CONFINE_NFTABLES, /* keeps CAP_NET_ADMIN */
	CONFINE_LEGACY, /* also CAP_NET_RAW, for iptables-legacy */
	CONFINE_LOOKUP /* no capability, but TCP and the resolver's files */
};

/*
 * Gives a child its own process group, enters "ns" unless that is -1, and moves
 * "fd" to CONFINE_DOCTOR_FD. Closes all other descriptors of doctor, such as
 * sockets of the host.
 */
bool confine_isolate(int ns, int fd);
/*
 * Switches to the user nobody, who can then read only installed software.
 * Returns false on failure.
 */
bool confine_enter(enum confine_job job);
/* Runs nft or iptables-legacy-save. Returns its output, or NULL. */
FILE *confine_run(const char *const argv[]);
/* Accepts NULL. Returns false if the program has not finished in time. */
bool confine_end(FILE *output);

#endif
