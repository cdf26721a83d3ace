/* Formats the paths to peers, as text and as JSON. */
#include <stdlib.h>
#include <string.h>

#include "common/output/paths.h"

static const struct {
	const char *word;
	const char *phrase; /* followed by the relay, if there is one */
} kinds[CTL_PATH_KINDS] = {
    [CTL_PATH_NONE] = {"none", "no path"},
    [CTL_PATH_DIRECT] = {"direct", "direct"},
    [CTL_PATH_SEALED] = {"sealed", "sealed through "},
    [CTL_PATH_READABLE] = {"readable", "relayed by "},
    [CTL_PATH_TCP] = {"tcp", "by TCP"},
    [CTL_PATH_BLOCKED] = {"blocked", "blocked by sealed-only"},
};

static int
compare_peer(const void *key, const void *row)
{
	uint64_t a = *(const uint64_t *)key;
	uint64_t b = ((const struct ctl_path *)row)->peer;

	return (a > b) - (a < b);
}

const struct ctl_path *
output_path_find(const struct report *report, uint64_t peer)
{
	const struct rows *rows = &report->rows[CTL_PATH];

	return rows->count == 0
	    ? NULL
	    : bsearch(&peer, rows->data, rows->count, rows->size, compare_peer);
}

size_t
output_path_count(const struct report *report, enum ctl_path_kind kind)
{
	const struct ctl_path *path;
	size_t n = 0;

	REPORT_FOREACH(path, report, CTL_PATH)
		n += path->kind == kind;
	return n;
}

static uint32_t
known_kind(uint32_t kind)
{
	return kind < CTL_PATH_KINDS ? kind : CTL_PATH_NONE;
}

const char *
output_path_word(uint32_t kind)
{
	return kinds[known_kind(kind)].word;
}

const char *
output_path_summary(const struct ctl_path *path, char buf[OUTPUT_PATH_MAX])
{
	char via[TEXT_PEER_MAX];

	strlcpy(buf, kinds[known_kind(path->kind)].phrase, OUTPUT_PATH_MAX);
	if (path->kind == CTL_PATH_SEALED || path->kind == CTL_PATH_READABLE)
		strlcat(buf,
		    text_peer_short(path->via, path->via_nickname, via),
		    OUTPUT_PATH_MAX);
	if (path->kind == CTL_PATH_READABLE)
		strlcat(buf, ", which can read", OUTPUT_PATH_MAX);
	return buf;
}

void
output_paths_distant(const struct report *report, FILE *out)
{
	char peer[TEXT_PEER_MAX], text[TEXT_PEER_MAX];
	const struct ctl_path *path;

	REPORT_FOREACH(path, report, CTL_PATH) {
		if (path->neighbour || path->kind == CTL_PATH_NONE)
			continue;
		if (path->via == PEER_ID_UNKNOWN)
			fprintf(
			    out, "-- %-21s", text_clean(path->address, text));
		else
			fprintf(out, "-- by %-18s",
			    text_peer_short(
				path->via, path->via_nickname, text));
		fprintf(out, " %-11s %s", output_path_word(path->kind),
		    text_peer(path->peer, path->nickname, peer));
		if (path->mtu != 0)
			fprintf(out, " mtu=%u", path->mtu);
		if (path->why[0] != '\0')
			fprintf(out, ", %s", text_clean(path->why, text));
		fputc('\n', out);
	}
}

json_t *
output_path_json(const struct ctl_path *path)
{
	char via[PEER_ID_STRLEN], address[TEXT_CLEAN_MAX], why[TEXT_CLEAN_MAX];

	if (path == NULL)
		return NULL;
	/* clang-format off */
	return json_pack("{s:s, s:s?, s:s?, s:o, s:s, s:I, s:I, s:I}",
	    "Kind", output_path_word(path->kind),
	    "Relay", path->via == 0 ? NULL : peer_id_format(path->via, via),
	    "Address",
		path->address[0] == '\0' ? NULL
					 : text_clean(path->address, address),
	    "MTU", path->mtu == 0 ? json_null() : json_integer(path->mtu),
	    "Cause", text_clean(path->why, why),
	    "CauseNumber", (json_int_t)path->cause,
	    "BytesSent", (json_int_t)path->bytes_sent,
	    "BytesReceived", (json_int_t)path->bytes_received);
	/* clang-format on */
}
