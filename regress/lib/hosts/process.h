/* Reads what /proc says about a process. */
#ifndef LIB_HOSTS_PROCESS_H
#define LIB_HOSTS_PROCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define PROCESS_CHILDREN_MAX 16

/*
 * Returns the child process of this name ("weaved -P NAME"), or 0 if there is
 * none.
 */
pid_t process_child(pid_t parent, const char *name);
size_t process_children(pid_t parent, pid_t children[PROCESS_CHILDREN_MAX]);
bool process_alive(pid_t pid); /* false for a zombie */
/*
 * Copies the value of a line of /proc/PID/status, such as "CapEff". Returns
 * false if there is no such line.
 */
bool process_status(pid_t pid, const char *key, char *buf, size_t size);
/*
 * Returns the hard limit of this name, such as "Max file size", or UINT64_MAX
 * if it is unlimited.
 */
uint64_t process_limit(pid_t pid, const char *name);
/* Reads a link below /proc/PID, such as "root" or "fd/3". */
bool process_link(pid_t pid, const char *link, char *buf, size_t size);
/*
 * Reads a file below /proc/PID, such as "environ". Returns its length, or -1 if
 * it is not readable.
 */
long process_file(pid_t pid, const char *file, char *buf, size_t size);
/*
 * Returns the number of open descriptors whose link in /proc begins with prefix
 * (such as "socket:"), or of all descriptors if prefix is NULL.
 */
size_t process_descriptors(pid_t pid, const char *prefix);
/* Returns how often these bytes occur in the readable memory of the process. */
size_t process_memory_has(pid_t pid, const void *bytes, size_t len);
/*
 * Like process_memory_has(), but only for the memory that a core dump would
 * contain.
 */
size_t process_core_has(pid_t pid, const void *bytes, size_t len);
/*
 * Returns true if the process may be dumped. The kernel has no query for this,
 * so this function tries to read the process's environment, which an undumpable
 * process hides even from processes with the same uid and capabilities.
 */
bool process_dumpable(pid_t pid);
uint64_t process_rss(pid_t pid); /* resident memory, KiB */
/*
 * Returns true if this much memory is below the limit. With sanitizers it
 * always does, because they keep freed memory and add their own.
 */
bool process_fits(uint64_t memory, uint64_t limit);
/* Copies a descriptor of another process. Returns -1 if it has no such one. */
int process_copy_fd(pid_t pid, int fd);
/*
 * Copies the process's next descriptor from *fd on, and advances *fd past it.
 * Returns -1 after the last one.
 */
int process_next_fd(pid_t pid, int *fd);

#endif
