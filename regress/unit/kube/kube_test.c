/* How the kube process keeps the daemon's targets and its own Node in step. */
#include "regress/unit/kube/kube_fixture.h"
#include "weaved/kube/nodes/nodes.h"

#define BRIDGE "'" NODE_BRIDGE_ANNOTATION "':'10.32.0.1'"
#define SCOPE "'" NODE_SCOPE_ANNOTATION "':'pod-to-node'"
#define OWN_NODE_HAS(annotations) \
	"{'type':'MODIFIED','object':" NODE("own", 0, annotations) "}\n"

static struct played control;
static struct ctl_target targets[4]; /* of the daemon */
static uint32_t refused_type; /* the daemon refuses such requests */

static void
serve_request(const struct imsg *imsg)
{
	static const struct ctl_status status = {.tap = "weave-tap"};
	const struct ctl_target *target = imsg->data;
	const uint32_t type = imsg->hdr.type, id = imsg->hdr.id;

	if (type == CTL_HELLO)
		return;
	if (type == CTL_CONNECT || type == CTL_FORGET)
		note("%c%s", type == CTL_CONNECT ? '+' : '-', target->address);
	if (type == CTL_SHOW && type != refused_type) {
		reply(&control, CTL_STATUS, id, &status, sizeof(status));
		for (size_t i = 0; i < NROWS(targets); i++)
			reply(&control, CTL_TARGET, id, &targets[i],
			    sizeof(*targets));
	}
	reply_end(&control, id, type == refused_type ? "full" : NULL);
}

static void
begin(void)
{
	start_kube(true);
	control.on_message = serve_request;
	connect_as_control(&control);
	server_lists("/nodes?", NODES);
}

TEST(failed_listing_is_repeated_and_targets_of_the_operator_stay)
{
	memcpy(targets,
	    (struct ctl_target[]){
		{"192.0.2.1"}, {"192.0.2.9"}, {"2001:DB8::1"}, {"host"}},
	    sizeof(targets));
	refused_type = CTL_SHOW;
	begin();
	CHECK_TEXT("", transcript());
	refused_type = 0;
	advance(1000);
	CHECK_TEXT("-192.0.2.9; +192.0.2.2", transcript());
}

TEST(first_refusal_is_logged_and_all_are_repeated_later)
{
	refused_type = CTL_CONNECT;
	begin();
	CHECK_HAS(log_text, "cannot connect to the node at 192.0.2.1: full");
	CHECK_LACKS(log_text, "192.0.2.2");
	advance(29999);
	CHECK_TEXT("+192.0.2.1; +192.0.2.2", transcript());
	advance(1);
	CHECK_TEXT("+192.0.2.1; +192.0.2.2", transcript());
}

static void
begin_exposed(void)
{
	begin();
	PLAY(&parent, IMSG_KUBE_EXPOSED, 0, (struct imsg_kube_exposed){POD(1)});
}

/* Answers the PATCH of our Node that comes in this time. Returns it, or "". */
static const char *
patch_after(uint64_t ms, unsigned status, unsigned retry_after)
{
	static char body[sizeof(requests->body)];
	struct api_call *call;

	advance(ms);
	if ((call = request_for("/own/status", false)) == NULL)
		return "";
	strlcpy(body, call->body, sizeof(body));
	server_ends(call, status, retry_after);
	return body;
}

static void
watch_shows(const char *event)
{
	server_writes(request_for("/nodes?", true), event);
	advance(0);
}

TEST(retry_after_can_only_delay_next_write)
{
	begin_exposed();
	CHECK_HAS(patch_after(0, 429, 1), "10.32.0.1");
	CHECK_TEXT("", patch_after(14999, 200, 0));
	CHECK_HAS(patch_after(1, 429, 60), "10.32.0.1");
	CHECK_TEXT("", patch_after(59999, 200, 0));
	CHECK_HAS(patch_after(1, 200, 0), "10.32.0.1");
}

TEST(bridge_is_written_once_and_again_after_its_removal)
{
	begin_exposed();
	CHECK_HAS(patch_after(0, 200, 0), "10.32.0.1");
	CHECK_TEXT("", patch_after(20000, 200, 0));
	watch_shows(OWN_NODE_HAS(BRIDGE));
	watch_shows(OWN_NODE_HAS(""));
	CHECK_HAS(patch_after(0, 200, 0), "10.32.0.1");
}

TEST(scope_is_published_once_netcfg_has_it_and_repaired_within_a_second)
{
	settings.scope = SCOPE_POD_TO_NODE;
	begin_exposed();
	server_lists("/configmaps?", "");
	CHECK_TEXT("", patch_after(1000, 200, 0));
	play(&netcfg, POLICY_NODES_READY, 0, -1, NULL, 0);
	CHECK_HAS(patch_after(0, 200, 0), "pod-to-node");
	watch_shows(OWN_NODE_HAS(BRIDGE "," SCOPE));
	watch_shows(OWN_NODE_HAS(BRIDGE));
	CHECK_HAS(patch_after(1000, 200, 0), "pod-to-node");
}
