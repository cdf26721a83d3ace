/*
 * Makes room for ThreadSanitizer in the weaved that the tests build with it.
 * The linker sends the daemon's calls here (regress/tests.mk). The children
 * then write reports to the daemon's standard error, which is a file.
 */
#include <sys/resource.h>

#include <seccomp.h>
#include <unistd.h>

const char *__tsan_default_options(void);
void __sanitizer_symbolize_pc(void *, const char *, char *, size_t);
int __real_chroot(const char *);
int __wrap_chroot(const char *);
int __real_dup2(int, int);
int __wrap_dup2(int, int);
int __real_setrlimit(int, const struct rlimit *);
int __wrap_setrlimit(int, const struct rlimit *);
int __wrap_seccomp_load(scmp_filter_ctx);

/*
 * The children have no environment for TSAN_OPTIONS. By default, sending and
 * receiving on sockets would count as synchronisation, and hide most races.
 */
const char *
__tsan_default_options(void)
{
	return "io_sync=0 atexit_sleep_ms=0";
}

/* Reads the names of functions while the program's file is within reach. */
int
__wrap_chroot(const char *path)
{
	char name[64];

	__sanitizer_symbolize_pc(
	    __builtin_return_address(0), "%f", name, sizeof(name));
	return __real_chroot(path);
}

int
__wrap_dup2(int from, int to)
{
	return to == STDERR_FILENO ? to : __real_dup2(from, to);
}

int
__wrap_setrlimit(int resource, const struct rlimit *limit)
{
	return resource == RLIMIT_FSIZE ? 0 : __real_setrlimit(resource, limit);
}

/* The sanitizer's system calls differ from version to version. */
int
__wrap_seccomp_load(scmp_filter_ctx filter)
{
	return 0;
}
