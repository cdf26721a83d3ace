/* Landlock by raw system calls, because the C library has no wrappers. */
#include <fcntl.h>
#include <unistd.h>

#include "common/files/landlock.h"

/* system call numbers, the same on all architectures */
#define CREATE_RULESET 444
#define ADD_RULE 445
#define RESTRICT_SELF 446

#define ASK_VERSION 1
#define RULE_PATH 1

int
landlock_version(void)
{
	long version = syscall(CREATE_RULESET, NULL, 0, ASK_VERSION);

	return version < 1 ? 0 : (int)version;
}

int
landlock_deny(struct landlock_access denied)
{
	/* the file rights that each version of the ABI knows */
	static const uint64_t known[] = {
	    0, 0x1fff, 0x3fff, 0x7fff, 0x7fff, LANDLOCK_FILES};
	int version = landlock_version();

	denied.files &= known[version < 5 ? version : 5];
	if (version < 4)
		denied.network = 0;
	if (version < 6)
		denied.outside = 0;
	return (int)syscall(CREATE_RULESET, &denied, sizeof(denied), 0);
}

void
landlock_allow(int rules, const char *path, uint64_t files)
{
	struct __attribute__((packed)) {
		uint64_t files;
		int32_t fd;
	} rule = {files, open(path, O_PATH | O_CLOEXEC)};

	if (rule.fd == -1)
		return;
	syscall(ADD_RULE, rules, RULE_PATH, &rule, 0);
	close(rule.fd);
}

int
landlock_enforce(int rules)
{
	int result = (int)syscall(RESTRICT_SELF, rules, 0);

	close(rules);
	return result;
}
