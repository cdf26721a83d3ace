/*
 * The file with the record of flows, then a zero byte, then steps (steps.h):
 * files for "policy try", messages of another node, time and saves. Each line
 * of an answer must be JSON. What was saved, whole or by appending, must load.
 */
#include "common/log.h"
#include "regress/fuzz/steps.h"
#include "weaved/kube/flows/replicas.h"
#include "weaved/kube/flows/flow_query.h"

#define NOW 1800000000
#define RANGE ((struct subnet){0x0a200000, 12})

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

enum kind {
	TRY,
	MESSAGE, /* from the node "there" */
	WAIT, /* one byte: multiples of 20 minutes */
	SAVE,
	DELETE_NODE,
	KINDS
};

static struct {
	struct flows *flows;
	struct nodes *nodes;
	struct replicas *replicas;
	int64_t now;
	char *file; /* as the parent would have it */
	size_t len;
} it;

static void
try(const char *file, size_t size)
{
	char *text, *rest, *line;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	flow_query_run(it.flows, file, size, it.now, out);
	require(fclose(out) == 0);
	for (rest = text; (line = strsep(&rest, "\n")), rest != NULL;) {
		json_t *object = json_loads(line, 0, NULL);

		require(json_is_object(object));
		json_decref(object);
	}
	free(text);
}

static void
check_message(void *arg, const char *node, const uint8_t *data, size_t len)
{
	require(len <= REPLICAS_MESSAGE_MAX);
}

static void
save(void)
{
	char *text;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	if (replicas_save(it.replicas, it.len == 0, it.now, out))
		it.len = 0;
	require(fclose(out) == 0);
	require((it.file = realloc(it.file, it.len + len)) != NULL);
	memcpy(it.file + it.len, text, len);
	it.len += len;
	free(text);
}

/* As in recorder.c, a new record replaces a damaged one. */
static bool
load(struct cluster *cluster, const char *file, size_t len)
{
	bool good;

	it.flows = flows_new(cluster, RANGE, it.now);
	if (!(good = flows_load(it.flows, file, len))) {
		flows_free(it.flows);
		it.flows = flows_new(cluster, RANGE, it.now);
	}
	it.replicas = replicas_new(it.flows, it.nodes, check_message, NULL);
	replicas_load(it.replicas, file, len);
	return good;
}

static void
unload(void)
{
	replicas_free(it.replicas);
	flows_free(it.flows);
}

static void
take(const struct step *step)
{
	uint8_t periods;

	switch (step->kind) {
	case TRY:
		try(step->data, step->len);
		break;
	case MESSAGE:
		replicas_recv(
		    it.replicas, "there", step->data, step->len, it.now);
		break;
	case WAIT:
		step_fill(step, &periods, sizeof(periods));
		it.now += INT64_C(1200) * periods;
		replicas_tick(it.replicas, it.now);
		break;
	case SAVE:
		save();
		break;
	default:
		nodes_delete(it.nodes, "there");
		replicas_adopt(it.replicas, it.now);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *file = (const char *)data;
	const size_t len = size == 0 ? 0 : strnlen(file, size);
	struct cluster *cluster = cluster_new("here");

	log_set_level(LOGLEVEL_ERROR);
	it.now = NOW;
	it.len = 0;
	it.nodes = nodes_new("here");
	nodes_put(it.nodes, &(struct node_info){"here"});
	nodes_put(it.nodes, &(struct node_info){"there"});
	nodes_end(it.nodes);
	load(cluster, file, len);
	if (len < size)
		steps_run(data + len + 1, size - len - 1, KINDS, take);
	try(NULL, 0);
	save();
	unload();
	require(load(cluster, it.file, it.len));
	unload();
	nodes_free(it.nodes);
	cluster_free(cluster);
	return 0;
}
