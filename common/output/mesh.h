/* "weavectl status mesh": the mesh at one glance. */
#ifndef COMMON_OUTPUT_MESH_H
#define COMMON_OUTPUT_MESH_H

#include <stdio.h>

#include "common/output/map.h"
#include "common/output/report.h"

void output_mesh_text(const struct report *report, FILE *out);
struct json_t *output_mesh_json(const struct report *report);
/*
 * Prints the first line: how many hosts there are and how they are connected.
 */
void output_mesh_head(const struct map *map, FILE *out);
/*
 * Returns true if the row is a failed connection whose peer is unknown, even if
 * weaved is dialling again. Returns false if the connection failed because this
 * host dialled its own address.
 */
bool output_mesh_failed(
    const struct report *report, const struct ctl_connection *row);

#endif
