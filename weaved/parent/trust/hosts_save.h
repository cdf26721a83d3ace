/* Writes the table of known hosts to the disk. */
#ifndef PARENT_TRUST_HOSTS_SAVE_H
#define PARENT_TRUST_HOSTS_SAVE_H

#include "common/ctl_hosts.h"
#include "weaved/parent/resources/context.h"

/* Saves pins and marks if they have changed. */
void hosts_save(void);
/* Marks the table as changed, and saves it after a short delay. */
void hosts_save_soon(void);

/*
 * The three steps of a job for the disk. The file lists the host "leaving",
 * which may be NULL, as gone.
 */
void hosts_save_prepare(const struct ctl_host *leaving);
int hosts_save_write(struct disk_job *job);
void hosts_save_done(struct disk_job *job, int error);

#endif
