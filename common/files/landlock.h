/*
 * Landlock, by which a process permanently drops access rights for itself and
 * its children. The kernel's constants are repeated here, because older headers
 * lack them.
 */
#ifndef COMMON_FILES_LANDLOCK_H
#define COMMON_FILES_LANDLOCK_H

#include <stdint.h>

/* rights to files */
#define LANDLOCK_EXECUTE 0x1
#define LANDLOCK_WRITE 0x2
#define LANDLOCK_READ_FILE 0x4
#define LANDLOCK_READ 0xc /* files and directories */
#define LANDLOCK_REMOVE_DIRECTORY 0x10
#define LANDLOCK_REMOVE_FILE 0x20
#define LANDLOCK_MAKE_FILE 0x100
#define LANDLOCK_IOCTL 0x8000 /* ioctl(2) on devices */
#define LANDLOCK_FILES 0xffff /* all file rights */
/* rights to bind and connect TCP sockets */
#define LANDLOCK_TCP 0x3
/* rights to reach processes outside the sandbox */
#define LANDLOCK_ABSTRACT_SOCKET 0x1
#define LANDLOCK_SIGNAL 0x2

struct landlock_access {
	uint64_t files;
	uint64_t network;
	uint64_t outside;
};

/* Returns the kernel's version of Landlock (ABI), or 0 if it has none. */
int landlock_version(void);
/*
 * Creates a ruleset that denies these rights, as far as the kernel knows them.
 * Returns its descriptor, or -1.
 */
int landlock_deny(struct landlock_access denied);
/* Allows rights to a file, or below a directory, if that exists. */
void landlock_allow(int rules, const char *path, uint64_t files);
/* Puts the rules in force and closes them. Returns -1 on failure. */
int landlock_enforce(int rules);

#endif
