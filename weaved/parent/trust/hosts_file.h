/*
 * The file "hosts" has a line "NAME KEY SINCE NICKNAME" for each peer, where
 * KEY is hexadecimal, "none" or "evicted", and a line "stolen MARKS". A line
 * "gone NAME NICKNAME" lets the operator evict a forgotten host by nickname.
 * "reserved NAME KEY" follows the line of such an evicted peer.
 */
#ifndef PARENT_TRUST_HOSTS_FILE_H
#define PARENT_TRUST_HOSTS_FILE_H

#include <stdio.h>

#include "common/ctl_hosts.h"

/* Replaces pins and marks by those in the file, without its damaged lines. */
void hosts_file_read(FILE *file);
/* Lists the host "leaving", which may be NULL, as gone. */
void hosts_file_print(FILE *out, const struct ctl_host *leaving);

#endif
