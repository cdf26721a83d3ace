/* "weavectl peer list": an overview of the mesh. */
#ifndef COMMON_OUTPUT_MESH_H
#define COMMON_OUTPUT_MESH_H

#include <stdio.h>

#include "common/output/map.h"
#include "common/output/paths.h"
#include "common/output/report.h"

/* What this host has measured of another one. Unknown figures are "-". */
struct mesh_figures {
	char address[IPADDR_STRLEN];
	char rtt[TEXT_DELAY_MAX];
	char loss[TEXT_BYTES_MAX];
	char sent[TEXT_BYTES_MAX];
	char received[TEXT_BYTES_MAX];
};

void output_mesh_text(const struct report *report, FILE *out);
/*
 * Prints only the text above the table. Returns the map to be freed, or NULL.
 */
struct map *output_mesh_summary(const struct report *report, FILE *out);
struct json_t *output_mesh_json(const struct report *report);
/*
 * Prints the first line: how many hosts there are and how they are connected.
 */
void output_mesh_head(const struct map *map, FILE *out);
/* Returns the path to a host, such as "direct" or "sealed through host2". */
const char *output_mesh_path(const struct map *map, const struct map_host *host,
    char buf[OUTPUT_PATH_MAX]);
struct mesh_figures output_mesh_figures(const struct map_host *host);
/*
 * Returns true if the row is a failed connection whose peer is unknown, even if
 * weaved is dialling again. Returns false if the connection failed because this
 * host dialled its own address.
 */
bool output_mesh_failed(
    const struct report *report, const struct ctl_connection *row);

#endif
