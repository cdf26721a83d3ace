/* When the parent configures netcfg, and what it does with netcfg's reports. */
#include <errno.h>

#include "regress/unit/parent/parent_fixture.h"
#include "weaved/parent/fast.h"
#include "weaved/shared/health.h"

static uint32_t drop; /* the cause that sysctls.c has got last */
static bool old_range;

SPY(parent_configure, enum proc_id proc);
SPY(parent_configure_engine, void);
SPY(parent_host_ready, void);
SPY(parent_enable_esp, bool enabled);
SPY(exposed_configured, void);
SPY(exposed_answered, const struct netcfg_request *request,
    const struct reason *why);
SPY_OK(fast_handle_report, const struct imsg_netcfg_fast *message);
SPY_AS(int, descriptors_renew_tap, 0, -1, struct descriptors *fds,
    const struct conf *given, char error[CONF_ERROR_MAX]);
SPY_AS(int, descriptors_open_loopback, 9, -1, void);
SPY_AS(
    int, descriptors_open_health, 9, (errno = EBUSY, -1), const char *bridge);

FAKE(void, parent_record_drop, const struct reason *why)
{
	drop = why->cause;
}

FAKE(void, exposed_handle_old_range, bool used)
{
	old_range = used;
}

static void
configured(void)
{
	DELIVER(
	    parent_handle_netcfg_done, 0, 0, &(struct imsg_netcfg_done){""});
}

static void
ask(void)
{
	parent_request_netcfg(IMSG_HIDE, &(struct ctl_expose){POD(1), 12});
}

static void
answer(void)
{
	DELIVER(parent_handle_netcfg_answer, 0, 0, &(struct reason){0});
}

TEST(configuration_waits_until_netcfg_has_answered_all)
{
	parent.host_ready = true;
	parent_send_netcfg();
	parent_send_netcfg();
	ask();
	answer();
	ask();
	ATF_CHECK_EQ(1, take(&sent[IMSG_NETCFG_END]));
	configured();
	parent_send_netcfg();
	ATF_CHECK_EQ(0, take(&sent[IMSG_NETCFG_END]));
	answer();
	ATF_CHECK_EQ(1, take(&sent[IMSG_NETCFG_END]));
	ATF_CHECK_EQ(0, calls("spawn_protocol_error"));
	answer();
	ATF_CHECK_EQ(1, calls("spawn_protocol_error"));
}

TEST(loopback_socket_is_sent_only_for_policies)
{
	for (int i = 0; i < 3; i++) {
		conf.set.kubernetes = conf.set.expect_npc = i > 0;
		failing = i == 2 ? "descriptors_open_loopback" : "";
		parent_send_netcfg();
		configured();
		ATF_CHECK_EQ(i == 1, take(&sent[IMSG_NETCFG_LOOPBACK]));
	}
}

TEST(health_check_gets_its_device_and_only_addresses_of_pods)
{
	conf.set.ipalloc_range = (struct subnet){POD(0), 12};
	parent_handle_health_open(NULL, NULL);
	ATF_CHECK_EQ(0, calls("descriptors_open_health"));
	conf.set.health_check = true;
	parent_handle_health_open(NULL, NULL);
	failing = "descriptors_open_health";
	parent_handle_health_open(NULL, NULL);
	ATF_CHECK_EQ(1, take(&sent[IMSG_HEALTH_TAP]));
	ATF_CHECK_EQ(0,
	    memcmp(sent[IMSG_HEALTH_PORT].data, &(uint32_t){EBUSY},
		sizeof(uint32_t)));
	DELIVER(
	    parent_handle_ipam_spare, 0, 0, &(struct imsg_spare){{POD(1), 0}});
	ATF_CHECK_EQ(0, calls("spawn_protocol_error"));
	DELIVER(
	    parent_handle_ipam_spare, 0, 0, &(struct imsg_spare){{POD(1), 1}});
	ATF_CHECK_EQ(1, calls("spawn_protocol_error"));
}

TEST(engine_is_notified_only_of_a_change_of_the_fast_path)
{
	DELIVER(parent_handle_netcfg_fast, 0, 0, &(struct imsg_netcfg_fast){0});
	ATF_CHECK_EQ(1, calls("parent_configure_engine"));
	failing = "fast_handle_report";
	DELIVER(parent_handle_netcfg_fast, 0, 0, &(struct imsg_netcfg_fast){0});
	ATF_CHECK_EQ(0, calls("parent_configure_engine"));
}

TEST(findings_of_the_firewall_are_left_to_the_checks_of_the_host)
{
	static const uint32_t causes[] = {CAUSE_OLD_RANGE, CAUSE_FIREWALLD,
	    CAUSE_CHAIN_DROPS, CAUSE_IPTABLES_DROPS};

	for (size_t i = 0; i < sizeof(causes) / sizeof(*causes); i++) {
		DELIVER(
		    parent_handle_finding, 0, 0, &(struct reason){causes[i]});
		DELIVER(
		    parent_handle_finding, 0, 0, &(struct reason){CAUSE_NONE});
		ATF_CHECK_EQ(i == 0 ? CAUSE_NONE : causes[i], drop);
		ATF_CHECK_EQ(i == 0, findings());
		ATF_CHECK_EQ(i == 0, old_range);
	}
}
