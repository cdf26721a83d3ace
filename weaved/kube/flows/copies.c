#include <sys/param.h>

#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/flows/copies.h"

#define KEEPERS 2
/* replace a replica node that does not answer for this long */
#define SILENCE_SECONDS 30
#define RETRY_SECONDS 3
#define CHECK_SECONDS 300 /* interval for checking that a replica exists */
/* interval for replicating if only timestamps have changed */
#define REFRESH_SECONDS 3600
#define BYTES_PER_SECOND 20000 /* limits how often a large record is sent */
/* a replica that its owner has not checked for this long may be evicted */
#define STALE_SECONDS 3600
#define HOUR_LEN sizeof("2026-12-23T19")

enum kind {
	/* from the record's owner; the bytes from "offset" on follow */
	KIND_PART,
	/* from the replica node, which has the bytes before "offset" */
	KIND_HAVE
};

/* Begins each message. On the wire the fields are big-endian. */
struct header {
	uint32_t kind;
	uint32_t id; /* id of the record */
	uint32_t digest; /* hash of this version of the record */
	uint32_t size, offset;
};

struct text {
	uint32_t id, digest;
	size_t size, len; /* "len" of "size" bytes have arrived */
	char *bytes;
};

struct copy {
	char node[NODE_NAME_MAX];
	struct text whole, coming;
	int64_t heard;
};

struct keeper {
	char node[NODE_NAME_MAX]; /* empty if none is chosen */
	uint32_t failures; /* previous replica nodes that timed out */
	size_t has; /* how many bytes of our text it has */
	int64_t asked; /* when we last sent something */
	int64_t awaited; /* since when we wait for an answer, or 0 */
};

struct copies {
	struct flows *flows;
	const struct nodes *nodes;
	copies_send *send;
	void *arg;
	struct text ours;
	uint64_t ours_changes; /* flows->changes when "ours" was made */
	int64_t ours_at;
	struct keeper keepers[KEEPERS];
	struct copy list[COPIES_MAX];
	size_t n;
	size_t bytes; /* total size of the texts in the list */
	uint64_t changes;
};

struct choice {
	const struct copies *copies;
	const struct keeper *keeper;
	const struct node_info *own;
	uint64_t best;
	const char *node;
};

static uint32_t digest(uint32_t, const void *, size_t);
static void tell(
    struct copies *, const char *, struct header, const char *, size_t);
static void text_clear(struct copies *, struct text *);
static void copy_forget(struct copies *, struct copy *);
static struct copy *copy_get(struct copies *, const char *);
static bool make_room(struct copies *, const char *, size_t, int64_t);
static void adopt(struct copies *, struct copy *, int64_t);
static void take_part(struct copies *, const char *, struct header,
    const uint8_t *, size_t, int64_t);
static void consider(const struct node_info *, const char *, void *);
static void choose(struct copies *, struct keeper *);
static void send_part(struct copies *, struct keeper *, int64_t);
static void renew_ours(struct copies *, int64_t);

/* FNV-1a */
static uint32_t
digest(uint32_t hash, const void *data, size_t len)
{
	for (const uint8_t *byte = data; len > 0; len--)
		hash = (hash ^ *byte++) * 16777619;
	return hash;
}

struct copies *
copies_new(struct flows *flows, const struct nodes *nodes, copies_send *send,
    void *arg)
{
	struct copies *copies = calloc(1, sizeof(*copies));

	if (copies == NULL)
		return NULL;
	copies->flows = flows;
	copies->nodes = nodes;
	copies->send = send;
	copies->arg = arg;
	return copies;
}

void
copies_free(struct copies *copies)
{
	if (copies == NULL)
		return;
	while (copies->n > 0)
		copy_forget(copies, &copies->list[0]);
	free(copies->ours.bytes);
	free(copies);
}

static void
tell(struct copies *copies, const char *node, struct header header,
    const char *bytes, size_t len)
{
	uint8_t message[COPIES_MESSAGE_MAX];

	header = (struct header){htobe32(header.kind), htobe32(header.id),
	    htobe32(header.digest), htobe32(header.size),
	    htobe32(header.offset)};
	memcpy(message, &header, sizeof(header));
	memcpy(message + sizeof(header), bytes, len);
	copies->send(copies->arg, node, message, sizeof(header) + len);
}

static void
text_clear(struct copies *copies, struct text *text)
{
	copies->bytes -= text->size;
	free(text->bytes);
	*text = (struct text){0};
}

static void
copy_forget(struct copies *copies, struct copy *copy)
{
	text_clear(copies, &copy->whole);
	text_clear(copies, &copy->coming);
	*copy = copies->list[--copies->n];
	copies->changes++;
}

/* Finds or adds a node's replica. Returns NULL if the table is full. */
static struct copy *
copy_get(struct copies *copies, const char *node)
{
	struct copy *copy = copies->list;

	while (copy < copies->list + copies->n && strcmp(copy->node, node) != 0)
		copy++;
	if (copy < copies->list + copies->n)
		return copy;
	if (copies->n == COPIES_MAX)
		return NULL;
	*copy = (struct copy){0};
	strlcpy(copy->node, node, sizeof(copy->node));
	copies->n++;
	return copy;
}

/*
 * Evicts stale replicas until a new replica of this node fits beside those of
 * other nodes. The node's previous replica is not counted, although it stays
 * until the new one is complete. Returns false if the new replica cannot fit.
 */
static bool
make_room(struct copies *copies, const char *node, size_t size, int64_t now)
{
	for (;;) {
		struct copy *stalest = NULL;
		size_t n = 0, bytes = copies->bytes;

		for (size_t i = 0; i < copies->n; i++) {
			struct copy *copy = &copies->list[i];

			if (strcmp(copy->node, node) == 0) {
				bytes -= copy->whole.size + copy->coming.size;
				continue;
			}
			n++;
			if (stalest == NULL || copy->heard < stalest->heard)
				stalest = copy;
		}
		if (n < COPIES_MAX && bytes + size <= COPIES_BYTES_MAX)
			return true;
		if (size > COPIES_BYTES_MAX || stalest == NULL ||
		    now - stalest->heard < STALE_SECONDS)
			return false;
		copy_forget(copies, stalest);
	}
}

static void
adopt(struct copies *copies, struct copy *copy, int64_t now)
{
	if (copy->whole.bytes != NULL)
		flows_adopt(
		    copies->flows, copy->whole.bytes, copy->whole.len, now);
}

void
copies_adopt(struct copies *copies, int64_t now)
{
	for (size_t i = copies->n; nodes_listed(copies->nodes) && i-- > 0;) {
		struct copy *copy = &copies->list[i];

		if (!nodes_has(copies->nodes, copy->node))
			adopt(copies, copy, now);
		else if (now - copy->heard <= FLOWS_KEEP_SECONDS)
			continue;
		copy_forget(copies, copy);
	}
}

/*
 * Stores a part of a node's record. If it does not fit, sends no answer, so
 * that the node chooses another replica node.
 */
static void
take_part(struct copies *copies, const char *node, struct header header,
    const uint8_t *bytes, size_t len, int64_t now)
{
	struct copy *copy;
	struct text *text;

	if (header.size == 0 || !nodes_has(copies->nodes, node) ||
	    !make_room(copies, node, header.size, now) ||
	    (copy = copy_get(copies, node)) == NULL)
		return;
	copy->heard = now;
	text = copy->whole.digest == header.digest &&
		copy->whole.size == header.size
	    ? &copy->whole
	    : &copy->coming;
	if (text->digest != header.digest || text->size != header.size) {
		text_clear(copies, text);
		if ((text->bytes = malloc(header.size)) == NULL)
			return;
		text->id = header.id;
		text->digest = header.digest;
		copies->bytes += text->size = header.size;
	}
	if (header.offset == text->len && len <= text->size - text->len) {
		memcpy(text->bytes + text->len, bytes, len);
		text->len += len;
	}
	header.kind = KIND_HAVE;
	header.offset = (uint32_t)text->len;
	if (text == &copy->coming && text->len == text->size) {
		if (text->id != copy->whole.id)
			adopt(copies, copy, now);
		text_clear(copies, &copy->whole);
		copy->whole = *text;
		*text = (struct text){0};
		copies->changes++;
	}
	tell(copies, node, header, "", 0);
}

/*
 * Ranks a node as a candidate for a replica. An autoscaler often deletes nodes
 * together that it created together, so the first replica goes to a node
 * created in an earlier hour, if there is one.
 */
static void
consider(const struct node_info *node, const char *detail, void *arg)
{
	struct choice *choice = arg;
	const struct keeper *keeper = choice->keeper;
	const struct keeper *keepers = choice->copies->keepers;
	uint64_t rank = digest(digest(choice->copies->flows->id, node->name,
				   strlen(node->name)),
			    &keeper->failures, sizeof(keeper->failures)) +
	    UINT64_C(1);

	if (node->foreign || strcmp(node->name, choice->own->name) == 0 ||
	    strcmp(node->name, keepers[keeper == keepers].node) == 0)
		return;
	if (keeper == keepers && keeper->failures % 2 == 0 &&
	    strncmp(node->created, choice->own->created, HOUR_LEN - 1) < 0)
		rank += UINT64_C(1) << 33;
	if (strcmp(node->name, keeper->node) == 0)
		rank = 1; /* it has timed out */
	if (rank > choice->best) {
		choice->best = rank;
		choice->node = node->name;
	}
}

static void
choose(struct copies *copies, struct keeper *keeper)
{
	struct choice choice = {
	    copies, keeper, nodes_own(copies->nodes), .node = ""};

	if (choice.own != NULL)
		nodes_each(copies->nodes, consider, &choice);
	*keeper = (struct keeper){.failures = keeper->failures};
	strlcpy(keeper->node, choice.node, sizeof(keeper->node));
}

/*
 * Sends the next part. If the replica is complete, the part is empty and only
 * checks that the replica still exists.
 */
static void
send_part(struct copies *copies, struct keeper *keeper, int64_t now)
{
	const struct text *ours = &copies->ours;

	keeper->asked = now;
	if (keeper->awaited == 0)
		keeper->awaited = now;
	tell(copies, keeper->node,
	    (struct header){KIND_PART, ours->id, ours->digest,
		(uint32_t)ours->size, (uint32_t)keeper->has},
	    ours->bytes + keeper->has,
	    MIN(ours->size - keeper->has,
		COPIES_MESSAGE_MAX - sizeof(struct header)));
}

static void
renew_ours(struct copies *copies, int64_t now)
{
	struct text text = {copies->flows->id};
	FILE *file;

	if (copies->ours.bytes != NULL &&
	    llabs(now - copies->ours_at) <
		(copies->ours_changes != copies->flows->changes
			? (int64_t)copies->ours.size / BYTES_PER_SECOND
			: REFRESH_SECONDS))
		return;
	if ((file = open_memstream(&text.bytes, &text.size)) == NULL)
		return;
	flows_save(copies->flows, file);
	if (fclose(file) != 0) {
		free(text.bytes);
		return;
	}
	text.digest = digest(0, text.bytes, text.size);
	free(copies->ours.bytes);
	copies->ours = text;
	copies->ours_at = now;
	copies->ours_changes = copies->flows->changes;
	for (size_t i = 0; i < KEEPERS; i++)
		copies->keepers[i].has = copies->keepers[i].asked = 0;
}

void
copies_tick(struct copies *copies, int64_t now)
{
	renew_ours(copies, now);
	for (size_t i = 0; copies->ours.bytes != NULL && i < KEEPERS; i++) {
		struct keeper *keeper = &copies->keepers[i];
		const bool silent = keeper->awaited != 0 &&
		    llabs(now - keeper->awaited) >= SILENCE_SECONDS;

		keeper->failures += silent;
		if (silent || !nodes_has(copies->nodes, keeper->node))
			choose(copies, keeper);
		if (keeper->node[0] != '\0' &&
		    llabs(now - keeper->asked) >=
			(keeper->awaited != 0 ? RETRY_SECONDS : CHECK_SECONDS))
			send_part(copies, keeper, now);
	}
}

void
copies_hear(struct copies *copies, const char *node, const uint8_t *data,
    size_t len, int64_t now)
{
	struct header header;

	if (len < sizeof(header))
		return;
	memcpy(&header, data, sizeof(header));
	header = (struct header){be32toh(header.kind), be32toh(header.id),
	    be32toh(header.digest), be32toh(header.size),
	    be32toh(header.offset)};
	if (header.kind == KIND_PART)
		take_part(copies, node, header, data + sizeof(header),
		    len - sizeof(header), now);
	for (size_t i = 0; header.kind == KIND_HAVE && i < KEEPERS; i++) {
		struct keeper *keeper = &copies->keepers[i];

		/*
		 * Ignore duplicate acknowledgements, which would double the
		 * traffic.
		 */
		if (keeper->awaited == 0 || strcmp(keeper->node, node) != 0 ||
		    header.digest != copies->ours.digest ||
		    header.offset > copies->ours.size ||
		    (header.offset == keeper->has &&
			header.offset < copies->ours.size))
			continue;
		keeper->awaited = 0;
		if ((keeper->has = header.offset) < copies->ours.size)
			send_part(copies, keeper, now);
	}
}

uint64_t
copies_changes(const struct copies *copies)
{
	return copies->changes;
}

/* Each replica is a line [NODE, ID, HEARD, SIZE], followed by SIZE bytes. */
void
copies_save(const struct copies *copies, FILE *file)
{
	for (size_t i = 0; i < copies->n; i++) {
		const struct copy *copy = &copies->list[i];

		if (copy->whole.bytes == NULL)
			continue;
		fprintf(file, "[\"%s\",%u,%lld,%zu]\n", copy->node,
		    copy->whole.id, (long long)copy->heard, copy->whole.size);
		fwrite(copy->whole.bytes, 1, copy->whole.size, file);
	}
}

void
copies_load(struct copies *copies, const char *file, size_t len)
{
	const char *at = len > 0 ? memmem(file, len, "\n{}\n", 4) : NULL, *end;
	const char *node;
	json_int_t id, heard, size;
	struct copy *copy;

	for (at = at != NULL ? at + 4 : NULL; at != NULL &&
	    (end = memchr(at, '\n', len - (size_t)(at - file))) != NULL;) {
		json_t *line = json_loadb(at, (size_t)(end++ - at), 0, NULL);

		at = NULL;
		if (json_unpack(line, "[sIII]", &node, &id, &heard, &size) ==
			0 &&
		    node_name_valid(node) && heard > 0 && size > 0 &&
		    size <= file + len - end &&
		    copies->bytes + (size_t)size <= COPIES_BYTES_MAX &&
		    (copy = copy_get(copies, node)) != NULL &&
		    copy->whole.bytes == NULL &&
		    (copy->whole.bytes = malloc((size_t)size)) != NULL) {
			copy->whole = (struct text){(uint32_t)id,
			    digest(0, end, (size_t)size), (size_t)size,
			    (size_t)size,
			    memcpy(copy->whole.bytes, end, (size_t)size)};
			copy->heard = heard;
			copies->bytes += (size_t)size;
			at = end + size;
		}
		json_decref(line);
	}
}
