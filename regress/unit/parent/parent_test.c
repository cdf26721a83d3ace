/*
 * The start of the daemon, option -n, a reload, and the warnings about weak
 * passwords. Spies replace all steps, so that each one can fail.
 */
#include <pwd.h>
#include <stdlib.h>

#include "common/net/netcheck.h"
#include "regress/unit/parent/parent_fixture.h"
#include "weaved/parent/confine.h"
#include "weaved/parent/fast.h"
#include "weaved/parent/http_sockets.h"
#include "weaved/parent/keys/known_hosts.h"
#include "weaved/parent/keys/passwords.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/logging.h"
#include "weaved/parent/runtimes/kubernetes.h"
#include "weaved/parent/state/files.h"
#include "weaved/parent/supervisor/supervisor.h"
#include "weaved/parent/workers.h"

#define RANGE "ipalloc-range: 10.32.0.0/12\n"
#define KUBE "kubernetes: yes\nkubernetes-api: 192.0.2.1:443\n" RANGE
/* Makes the name of the failing step the error, and is false. */
#define EXPLAIN(error) (strlcpy(error, failing, CONF_ERROR_MAX) == 0)

static const struct parent_options options = {{"conf"}, .foreground = true};
static struct password weak = {1, "a"};
static struct password strong = {32, "q7Zk2Vx9-Lr4Tm8Wb1Hc6Nd3_Jf5Ps0Y"};
static struct password *passwords[PASSWORD_KINDS];
static struct password_source source = {PASSWORD_FILE};
static struct reason placeholder; /* what passwords_check_read() says */
static bool has_ipam_file;

/* The steps that can fail. */
SPY_AS(uid_t, geteuid, 0, 1, void);
SPY_AS(bool, netcheck_name_servers, true, EXPLAIN(error), struct subnet range,
    char *error, size_t size);
SPY_AS(bool, netcheck_configured, true, EXPLAIN(error), struct netlink *netlink,
    struct subnet range, const struct ip6map *map, const char *bridge,
    char *error, size_t size);
SPY_AS(int, descriptors_open_sockets, 0, EXPLAIN(error) - 1,
    struct descriptors *fds, const struct conf *next,
    char error[CONF_ERROR_MAX]);
SPY_AS(int, descriptors_make_root, 0, EXPLAIN(error) - 1,
    char error[CONF_ERROR_MAX]);
SPY_AS(bool, http_sockets_prepare, true, EXPLAIN(error),
    const struct conf *next, bool starting, char error[CONF_ERROR_MAX]);
SPY_AS(struct state *, state_open, OPAQUE, EXPLAIN(error) ? OPAQUE : NULL,
    const char *directory, char error[CONF_ERROR_MAX]);
SPY_AS(bool, kubernetes_check_range, true, EXPLAIN(error),
    char error[CONF_ERROR_MAX]);
SPY_AS(
    bool, parent_choose_name, true, EXPLAIN(error), char error[CONF_ERROR_MAX]);
SPY_OK(parent_start_exchanges, void);
SPY_OK(parent_start_esp, void);
SPY_AS(int, descriptors_open_tap, 0, EXPLAIN(error) - 1,
    struct descriptors *fds, const struct conf *next,
    char error[CONF_ERROR_MAX]);
SPY_AS(int, descriptors_open_unix, 9, EXPLAIN(error) - 1, const char *path,
    uint32_t gid, const char *key, char error[CONF_ERROR_MAX]);
SPY_AS(bool, docker_open, true, EXPLAIN(error), char error[CONF_ERROR_MAX]);
SPY_AS(int, sandbox_limit_parent, 0, -1, void);
SPY_OK(confine_parent, const struct conf *next, const char *const *files);
SPY_AS(struct connector *, dial_connector_new, OPAQUE, NULL,
    struct event_base *base, struct ipaddr from, dial_done done, void *arg);
SPY_OK(logging_start, void);
SPY_OK(disk_start, struct event_base *base);
SPY_OK(descriptors_await_address, struct ipaddr addr);
SPY_AS(bool, conf_can_reload, true, EXPLAIN(error), const struct conf *running,
    const struct conf *next, char error[CONF_ERROR_MAX]);
SPY_AS(bool, files_prepare_ranges, true, EXPLAIN(error),
    const struct conf *next, char error[CONF_ERROR_MAX]);

/* What else would act on this machine, or needs the steps above. */
SPY(logging_to_stderr, void);
SPY_AS(int, sandbox_hide_parent, 0, -1, void);
SPY_AS(struct netlink *, netlink_open, OPAQUE, NULL, int ns);
SPY(netlink_close, struct netlink *netlink);
SPY_AS(int, access, has_ipam_file ? 0 : -1, -1, const char *path, int mode);
SPY_AS(int, unlink, 0, -1, const char *path);
SPY_AS(struct passwd *, getpwnam, NULL, NULL, const char *name);
SPY_AS(unsigned, workers_count, 1, 1, const struct conf *next);
SPY_OK(workers_may_poll, unsigned lanes);
SPY(parent_warn_servers, void);
SPY(parent_warn_stale, bool reloaded);
SPY(left_start, const struct passwords_read *read);
SPY(known_hosts_start, void);
SPY(known_hosts_sweep, void);
SPY(known_hosts_save, void);
SPY(passwords_keep, const struct conf *next, const struct state *state);
SPY(passwords_start, struct passwords_read *read);
SPY(fast_remove_stale, const struct conf *next);
SPY(fast_load, const struct conf *next);
SPY(fast_prepare, const struct conf *next);
SPY(exposed_load, void);
SPY(files_read_ranges, void);
SPY(files_commit_ranges, void);
SPY(rotation_driver_start, void);
SPY(rotation_driver_configure, void);
SPY(rotation_driver_free, void);
SPY_AS(struct event *, watch_new, NULL, NULL, struct event_base *base, int fd,
    short what, event_callback_fn call, void *arg);
SPY(parent_make_children, void);
SPY(parent_start_children, void);
SPY(parent_send_netcfg, void);
SPY(parent_apply_health, void);
SPY(supervised_watch, int supervisor);
SPY(spawn_renew, struct spawn *spawn);
SPY(kx2_forget_failures, struct kx2 *kx2);
SPY(kx3_forget_failures, struct kx3 *kx3);
SPY(state_describe_ipam, const struct state *state, struct imsg_conf *message);
SPY_AS(size_t, state_load_targets, (*targets = NULL, 0), 0,
    const struct state *state, char ***targets);
SPY_AS(struct state *, state_open_unlocked, OPAQUE, NULL, const char *directory,
    char error[CONF_ERROR_MAX]);
SPY_AS(bool, supervised_await_start, prepare(), false, int supervisor,
    bool (*prepare)(void));
SPY_AS(struct keyring *, passwords_keyring, (void *)passwords[kind], NULL,
    enum password_kind kind);
SPY_AS(const struct password_source *, keyring_source, &source, NULL,
    const struct keyring *keyring);

FAKE(void, passwords_reload, struct passwords_read *read,
    const struct conf *next, passwords_result *done)
{
	const struct reason refusal = {CAUSE_CONFIGURATION, "passwords_reload"};

	done(spy_record("passwords_reload") ? REASON(NONE) : &refusal);
}

FAKE(struct password_slot, keyring_slot, const struct keyring *keyring,
    size_t index)
{
	return (struct password_slot){(const void *)keyring, 1};
}

FAKE(bool, passwords_read, const struct conf *next, struct passwords_read *read,
    char *error)
{
	memset(read, 0, sizeof(*read));
	return spy_record("passwords_read") || EXPLAIN(error);
}

FAKE(void, passwords_check_read, const struct passwords_read *read,
    struct reason *warning)
{
	*warning = placeholder;
}

/* Runs the parent in this process, which ends with the parent's status. */
FAKE(void, supervisor_run, const char *record, const struct conf *next,
    struct state *state, int (*run)(int))
{
	_exit(run(9));
}

static void
write_conf(const char *text)
{
	atf_utils_create_file("conf", "%s", text);
}

/*
 * Runs the daemon, or option -n, in a new process. Checks its exit status, and
 * that it prints or logs these words.
 */
static void
check_run(const char *option, int status, const char *words)
{
	if (apart_begin()) {
		int result;

		log_init(log_print, NULL);
		result = option == NULL ? parent_main(&options)
					: parent_check_or_print(&options,
					      strcmp(option, "-nv") == 0);
		fflush(stdout);
		_exit(result);
	}
	ATF_CHECK_EQ_MSG(status, apart_wait(), "%s", words);
	ATF_CHECK_MSG(apart_said(words), "%s", words);
}

TEST(daemon_does_not_start_if_a_step_fails)
{
	static const char *const steps[][2] = {{"geteuid", "started by root"},
	    {"passwords_read"}, {"netcheck_configured"},
	    {"descriptors_open_sockets"}, {"descriptors_make_root"},
	    {"http_sockets_prepare"}, {"state_open"},
	    {"kubernetes_check_range"}, {"parent_choose_name"},
	    {"parent_start_exchanges", "no memory"},
	    {"parent_start_esp", "no memory"}, {"descriptors_open_tap"},
	    {"descriptors_open_unix"}, {"docker_open"},
	    {"sandbox_limit_parent", "capabilities"},
	    {"confine_parent", "cannot confine"},
	    {"dial_connector_new", "event loop"}, {"logging_start", "thread"},
	    {"disk_start", "thread"}};

	write_conf(RANGE);
	check_run(NULL, 0, "stopped");
	for (size_t i = 0; i < sizeof(steps) / sizeof(*steps); i++) {
		failing = steps[i][0];
		check_run(NULL, 1, steps[i][1] != NULL ? steps[i][1] : failing);
	}
	/* A parent without a supervisor waits for none. */
	failing = "supervised_await_start";
	check_run(NULL, 0, "stopped");
}

TEST(new_daemon_waits_for_its_address_and_its_turn)
{
	setenv("WEAVED_HANDOVER", "record", 1);
	write_conf("listen: 192.0.2.1\n");
	/* The supervisor has opened the state directory. */
	failing = "state_open";
	check_run(NULL, 0, "stopped");
	failing = "descriptors_await_address";
	check_run(NULL, 1, "lacks that address");
	ATF_CHECK(!apart_said("starting"));
}

TEST(check_says_ok_only_if_all_is_valid)
{
	check_run("-nv", 1, "weaved: conf");
	write_conf(RANGE);
	check_run("-nv", 0, "10.32.0.0/12");
	check_run("-n", 0, "configuration OK");
	ATF_CHECK(!apart_said("weaved:"));
	reason_set(&placeholder, CAUSE_CONFIGURATION, "a placeholder");
	check_run("-n", 0, "a placeholder");
	failing = "passwords_read";
	check_run("-n", 1, failing);
	failing = "netcheck_configured";
	check_run("-n", 1, failing);
	ATF_CHECK(!apart_said("OK"));
}

TEST(name_server_in_the_range_is_refused_only_before_its_first_use)
{
	failing = "netcheck_name_servers";
	write_conf(RANGE);
	check_run("-n", 1, failing);
	write_conf("ipalloc-range: fd00:32::/64\n");
	check_run("-n", 0, "configuration OK");
	write_conf(RANGE);
	has_ipam_file = true;
	check_run("-n", 0, "configuration OK");
}

static const struct reason *
answer_to_reload(void)
{
	parent_reload(1);
	ATF_REQUIRE_EQ(1, take(&sent[IMSG_END]));
	return LAST_SENT(IMSG_END, reason);
}

static void
reload(const char *text)
{
	const struct reason *why;

	write_conf(text);
	why = answer_to_reload();
	ATF_REQUIRE_MSG(why->cause == CAUSE_NONE, "%s", why->detail);
}

static void
start(const char *text)
{
	parent.options = &options;
	write_conf(text);
	parent.conf = conf_load(&options.source, log_text);
	ATF_REQUIRE_MSG(parent.conf != NULL, "%s", log_text);
}

TEST(refused_reload_changes_nothing)
{
	static const char *const steps[] = {"passwords_read", "conf_can_reload",
	    "files_prepare_ranges", "http_sockets_prepare", "passwords_reload"};
	struct imsg_conf message;

	start("nickname: old\n");
	write_conf("nickname: new\n");
	for (size_t i = 0; i < sizeof(steps) / sizeof(*steps); i++) {
		failing = steps[i];
		ATF_CHECK_STREQ(failing, answer_to_reload()->detail);
		ATF_CHECK_STREQ("old", parent.conf->set.nickname);
	}
	failing = "";
	parent_fill_conf(&message);
	ATF_CHECK_STREQ("", message.peers_hash);
	reload("peers: [192.0.2.1]\n");
	parent_fill_conf(&message);
	ATF_CHECK(message.peers_hash[0] != '\0');
}

TEST(reload_restarts_kube_only_for_what_it_reads_at_its_start)
{
	start("nickname: a\nexpect-npc: no\n");
	reload("nickname: b\nexpect-npc: yes\n");
	ATF_CHECK(found(CAUSE_NO_POLICIES));
	reload(KUBE "nickname: b\nexpect-npc: yes\n");
	ATF_CHECK_EQ(0, calls("spawn_renew"));
	reload(KUBE "nickname: c\nexpect-npc: yes\n");
	ATF_CHECK_EQ(1, calls("spawn_renew"));
	reload(KUBE "nickname: c\nexpect-npc: no\n");
	ATF_CHECK_EQ(1, calls("spawn_renew"));
}

static const char *
advice(struct password *common, struct password *hardened)
{
	passwords[PASSWORD_COMMON] = common;
	passwords[PASSWORD_HARDENED] = hardened;
	parent_passwords_changed();
	return finding_detail(CAUSE_WEAK_PASSWORD);
}

TEST(advice_for_a_weak_password_fits_its_source)
{
	conf.set.protocol = CONF_PROTOCOL_MIXED;
	conf.set.mesh_rotation = true;
	advice(&strong, &strong);
	ATF_CHECK_EQ(0, findings());
	advice(&weak, NULL);
	ATF_CHECK(found(CAUSE_WEAK_MIXED));
	ATF_CHECK_MATCH("password rotate --hardened", advice(&strong, &weak));
	conf.set.protocol = CONF_PROTOCOL_HARDENED;
	ATF_CHECK_MATCH(
	    "weavectl password rotate --generate", advice(&weak, NULL));
	source.origin = PASSWORD_ENVIRONMENT;
	ATF_CHECK_MATCH("WEAVE_PASSWORD", advice(&weak, NULL));
	conf.set.kubernetes = true;
	ATF_CHECK_MATCH("kubectl weave", advice(&weak, NULL));
}
