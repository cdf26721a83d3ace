/*
 * A saved record of flows, ours or another node's, then a zero byte, then a
 * file for "policy try". Each line of an answer must be JSON, and a record that
 * loads must load again after it has been saved.
 */
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/kube/flows/replicas.h"
#include "weaved/kube/flows/flow_query.h"

#define NOW 1800000000
#define RANGE ((struct subnet){0x0a200000, 12})

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static void
require(bool good)
{
	if (!good)
		abort();
}

static void
try(struct flows *flows, const char *file, size_t size)
{
	char *text, *rest, *line;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	flow_query_run(flows, file, size, NOW, out);
	require(fclose(out) == 0);
	for (rest = text; (line = strsep(&rest, "\n")), rest != NULL;) {
		json_t *object = json_loads(line, 0, NULL);

		require(json_is_object(object));
		json_decref(object);
	}
	free(text);
}

static void
save_and_load(struct flows *flows)
{
	struct flows *again = flows_new(flows->cluster, RANGE, NOW);
	char *text;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	flows_save(flows, FLOW_SAVED, out);
	require(fclose(out) == 0 && flows_load(again, text, len));
	flows_free(again);
	free(text);
}

static void
discard(void *arg, const char *node, const uint8_t *data, size_t len)
{
}

/* The input is also a file with copies, and two messages of another node. */
static void
keep_replicas(struct flows *flows, const uint8_t *data, size_t size)
{
	struct nodes *nodes = nodes_new("here");
	struct replicas *replicas = replicas_new(flows, nodes, discard, NULL);

	nodes_put(nodes, &(struct node_info){"here"});
	nodes_put(nodes, &(struct node_info){"there"});
	nodes_end(nodes);
	replicas_load(replicas, (const char *)data, size);
	replicas_tick(replicas, NOW);
	replicas_recv(replicas, "there", data, size / 2, NOW);
	replicas_recv(replicas, "there", data + size / 2, size - size / 2, NOW);
	for (int anew = 1; anew >= 0; anew--) {
		char *text;
		size_t len;
		FILE *out = open_memstream(&text, &len);

		replicas_save(replicas, anew, NOW, out);
		require(fclose(out) == 0);
		free(text);
	}
	nodes_delete(nodes, "there");
	replicas_adopt(replicas, NOW);
	replicas_free(replicas);
	nodes_free(nodes);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *text = (const char *)data;
	const size_t len = size == 0 ? 0 : strnlen(text, size);
	struct cluster *cluster = cluster_new("here");
	struct flows *flows = flows_new(cluster, RANGE, NOW);

	log_set_level(LOGLEVEL_ERROR);
	if (flows_load(flows, text, len)) {
		try(flows, NULL, 0);
		if (len < size)
			try(flows, text + len + 1, size - len - 1);
		save_and_load(flows);
		flows_expire(flows, NOW);
	}
	flows_adopt(flows, text, len, NOW);
	keep_replicas(flows, data, size);
	try(flows, NULL, 0);
	flows_free(flows);
	cluster_free(cluster);
	return 0;
}
