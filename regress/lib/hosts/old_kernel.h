/* Runs weaved's programs with regress/shims/old_kernel. */
#ifndef LIB_HOSTS_OLD_KERNEL_H
#define LIB_HOSTS_OLD_KERNEL_H

/*
 * The programs that start from now on see this version of Linux, such as "6.1".
 * regress/tests.mk must list the test as one that needs them.
 */
void old_kernel_imitate(const char *version);

#endif
