/* Shows which path this host's frames take to each peer (struct ctl_path). */
#ifndef COMMON_OUTPUT_PATHS_H
#define COMMON_OUTPUT_PATHS_H

#include <jansson.h>
#include <stdio.h>

#include "common/output/report.h"
#include "common/output/text.h"

#define OUTPUT_PATH_MAX 1024

/* Returns the path to this peer, or NULL if the daemon has not reported it. */
const struct ctl_path *output_path_find(
    const struct report *report, uint64_t peer);
size_t output_path_count(const struct report *report, enum ctl_path_kind kind);
/* Returns "none", "direct", "sealed", "readable", "tcp" or "blocked". */
const char *output_path_word(uint32_t kind);
/* Returns a text like "sealed through host1", without the reason. */
const char *output_path_summary(
    const struct ctl_path *path, char buf[OUTPUT_PATH_MAX]);
/* Prints the lines of "status connections" for peers that are no neighbours. */
void output_paths_distant(const struct report *report, FILE *out);
/* Returns NULL if path is NULL. */
json_t *output_path_json(const struct ctl_path *path);

#endif
