#include <atf-c.h>
#include <string.h>

#include "common/log.h"
#include "regress/lib/kube/enforcer_rig.h"

struct rig rig;

static void rig_get(void *, const char *, unsigned);
static void rig_cancel(void *);
static uint32_t rig_random(void *, uint32_t);
static bool rig_send(void *, uint32_t, const void *, size_t);
static void rig_bound(void *, uint32_t, bool);
static void rig_no_memory(void *);

/* "arg" is the list's entry in rig.path. */
static void
rig_get(void *arg, const char *path, unsigned seconds)
{
	ATF_REQUIRE(*(char *)arg == '\0');
	strlcpy(arg, path, sizeof(rig.path[0]));
	if (arg == rig.path[TIERS] && !rig.has_tiers) {
		rig.path[TIERS][0] = '\0';
		watcher_done(rig.watchers[TIERS], 404, NULL, rig.now);
	}
}

static void
rig_cancel(void *arg)
{
	*(char *)arg = '\0';
	rig.cancelled = true;
}

static uint32_t
rig_random(void *arg, uint32_t bound)
{
	return 0;
}

static char *
probe_of(void *arg)
{
	return rig.probe[(char(*)[sizeof(rig.path[0])])arg - rig.path];
}

static void
rig_probe(void *arg, const char *path, unsigned seconds)
{
	ATF_REQUIRE(*probe_of(arg) == '\0');
	strlcpy(probe_of(arg), path, sizeof(rig.probe[0]));
	rig.probes++;
}

static void
rig_cancel_probe(void *arg)
{
	rig_cancel(probe_of(arg));
}

static void
rig_promote_probe(void *arg)
{
	strlcpy(arg, probe_of(arg), sizeof(rig.path[0]));
}

static void
answer_probes(void)
{
	for (size_t i = 0; i < rig.nwatchers; i++) {
		if (rig.probe[i][0] == '\0' || rig.missed[i] == NULL)
			continue;
		watcher_probe_data(rig.watchers[i], rig.missed[i],
		    strlen(rig.missed[i]), rig.now);
		rig.probe[i][0] = '\0';
		rig.missed[i] = "";
		rig.cancelled = true;
	}
}

struct watcher *
rig_watch(void *arg, const struct watch_kind *kind, void *store,
    watch_listener *on_event, void *event_arg)
{
	static const struct watcher_ops ops = {rig_get, rig_cancel, rig_random,
	    rig_probe, rig_cancel_probe, rig_promote_probe};
	struct watcher *watcher =
	    watcher_new(kind, store, &ops, rig.path[rig.nwatchers]);

	ATF_REQUIRE(watcher != NULL);
	watcher_listen(watcher, on_event, event_arg);
	rig.watchers[rig.nwatchers++] = watcher;
	if (!kind->optional && !kind->on_demand)
		watcher_tick(watcher, rig.now);
	return watcher;
}

static bool
rig_send(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct policy_serial *serial = data;

	if (rig.full)
		return false;
	rig.messages++;
	ATF_REQUIRE_EQ(0, rig.serial);
	fake_netcfg_take(rig.applied, type, data, len);
	if (type == POLICY_COMMIT)
		rig.serial = serial->serial;
	return true;
}

static void
rig_bound(void *arg, uint32_t id, bool done)
{
	rig.bound = id;
	rig.bound_done = done;
}

static void
rig_no_memory(void *arg)
{
	atf_tc_fail("no memory");
}

static const struct enforcer_ops ops = {
    rig_watch, rig_send, rig_bound, rig_no_memory};

void
rig_begin(void)
{
	log_set_level(LOGLEVEL_ERROR);
	memset(&rig, 0, sizeof(rig));
	rig.now = 1000;
	rig.netcfg.enforced = 1;
	rig.applied = fake_netcfg_new();
	rig.enforcer = enforcer_new("here", &ops, NULL);
	ATF_REQUIRE(rig.enforcer != NULL);
	enforcer_connected(rig.enforcer, rig.now);
	watcher_tick(rig.watchers[ENFORCER_PODS], rig.now);
	enforcer_tick(rig.enforcer, rig.now);
}

void
rig_end(void)
{
	enforcer_free(rig.enforcer);
	for (size_t i = 0; i < rig.nwatchers; i++)
		watcher_free(rig.watchers[i]);
	fake_netcfg_free(rig.applied);
}

uint64_t
rig_tick(void)
{
	uint64_t next = UINT64_MAX, due;
	const size_t before = rig.nwatchers;

	for (size_t i = 0; i < rig.nwatchers; i++)
		if ((due = watcher_tick(rig.watchers[i], rig.now)) < next)
			next = due;
	/* The server's version never goes back. */
	for (size_t i = 0; i < rig.nwatchers; i++)
		if (strcmp(strchrnul(rig.path[i], '?'), "?limit=1") == 0) {
			rig_answer((enum enforcer_list)i, 200,
			    "{\"metadata\":{\"resourceVersion\":\"9999\"}}");
			next = rig.now;
		}
	rig.cancelled = false;
	answer_probes();
	due = enforcer_tick(rig.enforcer, rig.now);
	if (rig.cancelled || rig.nwatchers > before)
		return rig.now;
	return due < next ? due : next;
}

void
rig_pass(uint64_t ms)
{
	uint64_t end = rig.now + ms, next;

	while ((next = rig_tick()) <= end)
		rig.now = next > rig.now ? next : rig.now + 1;
	rig.now = end;
}

void
rig_answer(enum enforcer_list list, unsigned status, const char *text)
{
	ATF_REQUIRE(rig.path[list][0] != '\0');
	if (status == 200)
		watcher_data(rig.watchers[list], text, strlen(text), rig.now);
	rig.path[list][0] = '\0';
	watcher_done(rig.watchers[list], status,
	    status == 200 ? NULL : "it is forbidden", rig.now);
}

void
rig_event(enum enforcer_list list, const char *text)
{
	ATF_REQUIRE(strstr(rig.path[list], "watch=1") != NULL);
	watcher_data(rig.watchers[list], text, strlen(text), rig.now);
}

void
rig_result(uint32_t error)
{
	const struct policy_result message = {rig.serial, error};

	ATF_REQUIRE(rig.serial != 0);
	rig.serial = 0;
	enforcer_result(rig.enforcer, &message, rig.now);
}

void
rig_read_lists(void)
{
	rig_answer(ENFORCER_POLICIES, 200, LIST(POLICY("p")));
	rig_answer(ENFORCER_NAMESPACES, 200, LIST(""));
	rig_pass(100);
	ATF_CHECK_EQ_MSG(0, rig.messages, "not before all lists are complete");
	rig_answer(ENFORCER_PODS, 200,
	    LIST(POD("a", "10.32.0.1") "," POD("b", "10.32.0.2")));
	rig_pass(100);
	ATF_REQUIRE(rig.serial != 0);
	ATF_CHECK_EQ(2, fake_netcfg_pods(rig.applied));
}

enum ctl_netpol_state
rig_state(void)
{
	struct ctl_netpol policies = {0};

	enforcer_describe(rig.enforcer, &rig.netcfg, &policies);
	return (enum ctl_netpol_state)policies.state;
}

uint64_t
rig_outdated_since(void)
{
	struct ctl_netpol policies = {0};

	enforcer_describe(rig.enforcer, &rig.netcfg, &policies);
	return policies.outdated_since;
}
