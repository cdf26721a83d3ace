/*
 * Compiled into each program of "make coverage", with another COUNTERS each
 * time, because LLVM cannot tell all programs apart by itself. "%m" makes all
 * runs of the program share the file, and "%c" maps the counters from it.
 */
#ifndef COUNTERS
#define COUNTERS "counters"
#endif

const char __llvm_profile_filename[] = COUNTERS "%m%c";

/* LLVM's runtime complains about a program that has no counter at all. */
__attribute__((constructor)) static void
count_once(void)
{
}
