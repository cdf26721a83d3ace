/* Suggests the host or DNS name that the user may have meant. */
#ifndef WEAVECTL_CLIENT_SUGGEST_H
#define WEAVECTL_CLIENT_SUGGEST_H

#include "common/output/report.h"
#include "common/output/text.h"

/* Returns "did you mean NAME?" for a name of the report, or "otherwise". */
const char *suggest_name(const struct report *report, const char *typed,
    const char *otherwise, char buf[TEXT_CLEAN_MAX]);

#endif
