/*
 * The saved record of flows, as lines of JSON:
 *
 *	{"Version": 1, "Since": TIME, "Lost": N, "LostAt": TIME, "Ends": N}
 *	[SHOWN, POD]		for each end; see struct end
 *	[CLIENT, SERVER, CLIENT-FURTHER, SERVER-FURTHER, PROTOCOL, PORT, PASSED,
 *	    FIRST, LAST, CLIENT-ADDRESS, SERVER-ADDRESS]	for each flow
 *	{}
 *
 * CLIENT and SERVER count the ends from 0.
 */
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/flows/flows.h"

#define ENDS_MAX (2 * FLOWS_MAX + FLOWS_ENDED_MAX)
#define TIME_MAX ((json_int_t)1 << 40)

struct reader {
	const char *text;
	size_t len;
};

static json_t *next_line(struct reader *);
static bool is_time(json_int_t);
static struct end *load_end(struct flows *, json_t *);
static bool load_flow(struct flows *, json_t *, struct end **, size_t);

void
flows_save(struct flows *flows, FILE *file)
{
	char client[IPADDR_STRLEN], server[IPADDR_STRLEN];
	struct flow *flow;
	struct end *end;
	uintptr_t n = 0;

	RB_FOREACH(end, end_tree, &flows->ends)
		end->made = (void *)n++;
	fprintf(file,
	    "{\"Version\":1,\"Since\":%lld,\"Lost\":%llu,\"LostAt\":%lld,\"Ends\":%zu}\n",
	    (long long)flows->since, (unsigned long long)flows->lost,
	    (long long)flows->lost_at, (size_t)n);
	RB_FOREACH(end, end_tree, &flows->ends)
		fprintf(file, "[%s,%s]\n", end->shown, end->pod);
	RB_FOREACH(flow, flow_tree, &flows->all)
		if (flow->last != 0)
			fprintf(file,
			    "[%zu,%zu,%d,%d,%d,%d,%d,%lld,%lld,\"%s\",\"%s\"]\n",
			    (size_t)flow->ends[EGRESS]->made,
			    (size_t)flow->ends[INGRESS]->made,
			    flow->further[EGRESS], flow->further[INGRESS],
			    flow->protocol, flow->port, flow->passed,
			    (long long)flow->first, (long long)flow->last,
			    ipaddr_format(flow->last_addrs[EGRESS], client),
			    ipaddr_format(flow->last_addrs[INGRESS], server));
	fputs("{}\n", file);
}

/* Returns NULL at the end of the text, or if the line is no JSON. */
static json_t *
next_line(struct reader *reader)
{
	const char *line = reader->text;
	const char *end =
	    reader->len == 0 ? NULL : memchr(line, '\n', reader->len);

	if (end == NULL)
		return NULL;
	reader->text = end + 1;
	reader->len -= (size_t)(reader->text - line);
	return json_loadb(line, (size_t)(end - line), 0, NULL);
}

static bool
is_time(json_int_t time)
{
	return time > 0 && time < TIME_MAX;
}

static struct end *
load_end(struct flows *flows, json_t *line)
{
	json_t *shown = json_array_get(line, 0), *pod = json_array_get(line, 1);
	struct end *end = NULL;

	if (json_is_string(json_object_get(shown, "Name")) &&
	    json_is_object(pod))
		end = flows_end(flows, json_incref(shown), json_incref(pod));
	json_decref(line);
	return end;
}

static bool
load_flow(struct flows *flows, json_t *line, struct end **ends, size_t nends)
{
	int client, server, further[2], protocol, port, passed;
	const char *addrs[2];
	json_int_t first, last;
	struct flow flow;

	if (json_unpack(line, "[iiiiiiiIIss]", &client, &server, &further[0],
		&further[1], &protocol, &port, &passed, &first, &last,
		&addrs[0], &addrs[1]) == -1 ||
	    (size_t)client >= nends || (size_t)server >= nends ||
	    !is_time(first) || !is_time(last))
		return false;
	flow = (struct flow){
	    .ends = {[EGRESS] = ends[client], [INGRESS] = ends[server]},
	    .further =
		{[EGRESS] = further[0] != 0, [INGRESS] = further[1] != 0},
	    .protocol = (uint8_t)protocol,
	    .port = (uint16_t)port,
	    .passed = passed != 0,
	    .first = first,
	    .last = last};
	if (!ipaddr_parse(addrs[0], &flow.last_addrs[EGRESS]) ||
	    !ipaddr_parse(addrs[1], &flow.last_addrs[INGRESS]))
		return false;
	flow.ipv6 = ipaddr_is_ipv6(flow.last_addrs[INGRESS]);
	if (!flows_put(flows, &flow) && flow.passed)
		flows_lose(flows, 1, last);
	return true;
}

bool
flows_load(struct flows *flows, const char *text, size_t len)
{
	struct reader reader = {text, len};
	json_t *line = next_line(&reader);
	json_int_t version, since, lost, lost_at, nends;
	struct end **ends = NULL;
	size_t n = 0;
	bool good = json_unpack(line, "{s:I, s:I, s:I, s:I, s:I}", "Version",
			&version, "Since", &since, "Lost", &lost, "LostAt",
			&lost_at, "Ends", &nends) == 0 &&
	    version == 1 && is_time(since) && lost >= 0 && lost < TIME_MAX &&
	    (lost_at == 0 || is_time(lost_at)) && nends >= 0 &&
	    nends <= ENDS_MAX &&
	    (ends = calloc((size_t)nends + 1, sizeof(struct end *))) != NULL;

	json_decref(line);
	if (!good)
		return false;
	flows->since = since;
	flows_lose(flows, (uint64_t)lost, lost_at);
	while (good && n < (size_t)nends)
		good =
		    (ends[n++] = load_end(flows, next_line(&reader))) != NULL;
	for (bool last = false; good && !last; json_decref(line)) {
		line = next_line(&reader);
		last = json_is_object(line);
		good = last || load_flow(flows, line, ends, n);
	}
	while (n > 0)
		flows_drop(flows, ends[--n]);
	free(ends);
	return good;
}
