/*
 * The whole kube process on the node "own". The test plays the other processes,
 * and the API server in the place of libcurl. Its JSON has ' for ".
 */
#ifndef UNIT_KUBE_KUBE_FIXTURE_H
#define UNIT_KUBE_KUBE_FIXTURE_H

#include <fcntl.h>

#include "regress/unit/played_fixture.h"
#include "weaved/ipc/policy.h"
#include "weaved/kube/api/api.h"

/* The node with the address 192.0.2.N and the podCIDR 10.32.N.0/24. */
#define NODE(name, n, annotations)                              \
	"{'metadata':{'name':'" name "','resourceVersion':'2'," \
	"'annotations':{" annotations "}},"                     \
	"'spec':{'podCIDRs':['10.32." #n ".0/24']},"            \
	"'status':{'addresses':[{'type':'InternalIP',"          \
	"'address':'192.0.2." #n "'}],'conditions':["           \
	"{'type':'NetworkUnavailable','status':'False'}]}}"
#define NODES NODE("own", 0, "") "," NODE("a", 1, "") "," NODE("b", 2, "")

/* The requests that the server has not ended yet; "ops" is NULL in others. */
static struct api_call {
	const struct api_ops *ops;
	void *arg;
	char path[512], body[4096];
} requests[32];
static struct played service, netcfg, learner;

FAKE(struct api_call *, api_start, struct api *api, const char *method,
    const char *path, const char *type, const char *body, unsigned seconds,
    const struct api_ops *ops, void *arg, char *error)
{
	struct api_call *call = requests;

	while (call->ops != NULL)
		ATF_REQUIRE(++call < requests + NROWS(requests));
	*call = (struct api_call){ops, arg};
	strlcpy(call->path, path, sizeof(call->path));
	strlcpy(call->body, body == NULL ? "" : body, sizeof(call->body));
	return call;
}

FAKE(struct api_call *, api_get, struct api *api, struct api_channel *channel,
    const char *path, unsigned seconds, const struct api_ops *ops, void *arg,
    char *error)
{
	return api_start(
	    api, "GET", path, NULL, NULL, seconds, ops, arg, error);
}

FAKE(void, api_cancel, struct api *api, struct api_call *call)
{
	call->ops = NULL;
}

/* Returns the request whose path has this part, or NULL. */
static inline struct api_call *
request_for(const char *part, bool watch)
{
	for (size_t i = 0; i < NROWS(requests); i++)
		if (requests[i].ops != NULL &&
		    strstr(requests[i].path, part) != NULL &&
		    (strstr(requests[i].path, "watch=1") != NULL) == watch)
			return &requests[i];
	return NULL;
}

static inline void
server_writes(const struct api_call *call, const char *json)
{
	ATF_REQUIRE(call != NULL);
	for (const char *c = json; *c != '\0'; c++)
		call->ops->data(call->arg, *c == '\'' ? "\"" : c, 1);
}

static inline void
server_ends(struct api_call *call, unsigned status, unsigned retry_after)
{
	const struct api_ops *ops = call->ops;

	call->ops = NULL;
	ops->done(
	    call->arg, status, retry_after, status == 200 ? NULL : "refused");
	advance(0);
}

/* Answers each request for a list whose path has this part. */
static inline void
server_lists(const char *part, const char *items)
{
	struct api_call *call;

	while ((call = request_for(part, false)) != NULL) {
		server_writes(
		    call, "{'metadata':{'resourceVersion':'1'},'items':[");
		server_writes(call, items);
		server_writes(call, "]}");
		server_ends(call, 200, 0);
	}
}

static inline void
list_cluster(const char *pods)
{
	server_lists("/nodes?", NODES);
	server_lists("/namespaces?", "{'metadata':{'name':'x'}}");
	server_lists("/networkpolicies?", "");
	server_lists("/pods?", pods);
	server_lists("/customresourcedefinitions?", "");
	server_lists("/services?", "");
	server_lists("/clusternetworkpolicies?", "");
	advance(1000);
}

static inline void
start_kube(bool with_policies)
{
	settings.kubernetes = true;
	settings.expect_npc = with_policies;
	strlcpy(settings.nickname, "own", sizeof(settings.nickname));
	strlcpy(settings.kubernetes_api, "[2001:db8::1]:443",
	    sizeof(settings.kubernetes_api));
	conf.peer_id = 1;
	start_child(kube_main);
	atf_utils_create_file("account", "played");
	play(&parent, IMSG_KUBE_CA, 0, open("account", O_RDONLY), NULL, 0);
	play(&parent, IMSG_KUBE_TOKEN, 0, open("account", O_RDONLY), NULL, 0);
	connect_as(&service, IMSG_SERVICE, PROC_CONTROL);
	connect_as(&netcfg, IMSG_PIPE, PROC_NETCFG);
	connect_as(&learner, IMSG_PIPE, PROC_LEARNER);
}

static inline void
netcfg_is_ready(void)
{
	PLAY(&netcfg, POLICY_STATE, 0, (struct policy_state){0});
}

#endif
