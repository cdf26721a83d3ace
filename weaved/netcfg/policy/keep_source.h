/* Lets a pod keep its address through a Service; see the C file. */
#ifndef POLICY_KEEP_SOURCE_H
#define POLICY_KEEP_SOURCE_H

#include <stdbool.h>

/* Writes the table if "wanted" is true and policies are on; else removes it. */
void keep_source_set(bool wanted);
/* Keeps an earlier process's table, until kube says whether it is wanted. */
void keep_source_inherit(void);

#endif
