/* An enforcer whose API server, netcfg and clock are functions of the test. */
#ifndef LIB_KUBE_ENFORCER_RIG_H
#define LIB_KUBE_ENFORCER_RIG_H

#include "regress/lib/kube/fake_netcfg.h"
#include "weaved/kube/policy/compile/enforce.h"

#define LIST(items) \
	"{\"metadata\":{\"resourceVersion\":\"1\"},\"items\":[" items "]}"
#define META(in, name)                                                \
	"\"metadata\":{\"resourceVersion\":\"2\",\"namespace\":\"" in \
	"\",\"name\":\"" name "\"}"
#define POD(name, addr)                                          \
	"{" META("x", name) ",\"spec\":{\"nodeName\":\"here\"}," \
			    "\"status\":{\"podIP\":\"" addr "\"}}"
#define POLICY(name) "{" META("x", name) ",\"spec\":{}}"
#define EVENT(type, object) "{\"type\":\"" type "\",\"object\":" object "}\n"

#define TIERS ENFORCER_LISTS
#define LOOKUP (TIERS + 1)
#define RIG_WATCHERS (LOOKUP + 1)

struct rig {
	struct enforcer *enforcer;
	struct watcher *watchers[RIG_WATCHERS];
	bool has_tiers; /* otherwise the server lacks their kind */
	size_t nwatchers;
	struct fake_netcfg *applied;
	uint64_t now;
	char path[RIG_WATCHERS][512]; /* of the request, or empty */
	char probe[RIG_WATCHERS][512]; /* the same for an unanswered probe */
	unsigned probes; /* number of probes so far */
	/* The events that a probe gets, or NULL if it gets no answer. */
	const char *missed[RIG_WATCHERS];
	bool cancelled; /* a watcher needs another tick */
	size_t messages;
	uint32_t serial; /* serial of a change that netcfg must answer, or 0 */
	bool full; /* the pipe to netcfg has no room */
	uint32_t bound;
	bool bound_done;
	struct policy_state netcfg; /* as netcfg last reported it */
};

extern struct rig rig;

/* Makes the next watcher, as enforcer_ops does. */
struct watcher *rig_watch(void *arg, const struct watch_kind *kind, void *store,
    watch_listener *on_event, void *event_arg);
void rig_begin(void);
void rig_end(void);
/* Does what is due, and returns when more is due. */
uint64_t rig_tick(void);
/* Lets time pass until nothing is due, or this many ms are over. */
void rig_pass(uint64_t ms);
void rig_answer(enum enforcer_list list, unsigned status, const char *text);
void rig_event(enum enforcer_list list, const char *text);
void rig_result(uint32_t error);
/* Reads lists with two pods and a policy that isolates them. */
void rig_read_lists(void);
enum ctl_netpol_state rig_state(void);
/* Returns the field "outdated_since" of what "weavectl policy" shows. */
uint64_t rig_outdated_since(void);

#endif
