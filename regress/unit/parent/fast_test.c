/*
 * How the parent brings the fast path up and down. Fakes stand for libbpf and
 * the kernel, and the test plays kube and netcfg.
 */
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/utsname.h>

#include <bpf/libbpf.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <stdlib.h>

#include "common/net/netlink.h"
#include "common/net/xfrm.h"
#include "regress/unit/parent/parent_fixture.h"
#include "weaved/ipc/fast.h"
#include "weaved/parent/fast.h"

#define OPAQUE ((void *)&conf) /* stands for an object of libbpf */

static int memory; /* stands for each map, program and device */
static const char *release = "6.1";
static bool has_cap_bpf;
static unsigned ndevices; /* that the kernel has made */

REAL(open);

FAKE(struct netlink *, netlink_open, int ns)
{
	return NULL;
}

FAKE(bool, xfrm_open, void)
{
	return false;
}

FAKE(struct bpf_object *, bpf_object__open_mem, const void *data, size_t len,
    const struct bpf_object_open_opts *options)
{
	return OPAQUE;
}

FAKE(int, bpf_object__load, struct bpf_object *object)
{
	if (refuses("bpf_object__load"))
		return -EPERM;
	return 0;
}

FAKE(void, bpf_object__close, struct bpf_object *object)
{
}

FAKE(int, bpf_object__find_map_fd_by_name, const struct bpf_object *object,
    const char *name)
{
	return memory;
}

FAKE(struct bpf_map *, bpf_object__next_map, const struct bpf_object *object,
    const struct bpf_map *map)
{
	return map == NULL ? OPAQUE : NULL;
}

FAKE(const char *, bpf_map__name, const struct bpf_map *map)
{
	if (refuses("bpf_map__name"))
		return "other";
	return "weaved.bss";
}

FAKE(int, bpf_map__fd, const struct bpf_map *map)
{
	return memory;
}

FAKE(struct bpf_program *, bpf_object__find_program_by_name,
    const struct bpf_object *object, const char *name)
{
	return OPAQUE;
}

FAKE(int, bpf_program__fd, const struct bpf_program *program)
{
	return memory;
}

FAKE(int, setrlimit, int resource, const struct rlimit *limit)
{
	return 0;
}

FAKE(int, uname, struct utsname *kernel)
{
	strlcpy(kernel->release, release, sizeof(kernel->release));
	return 0;
}

FAKE(int, prctl, int option, ...)
{
	return has_cap_bpf;
}

FAKE(int, open, const char *path, int flags, ...)
{
	if (strcmp(path, "/dev/net/tun") != 0)
		return __real_open(path, flags);
	return refuses("open") ? -1 : dup(memory);
}

FAKE(int, ioctl, int fd, unsigned long request, ...)
{
	if (refuses(request == TUNSETIFF ? "TUNSETIFF" : "TUNGETIFF"))
		return -1;
	ndevices += request == TUNSETIFF;
	return 0;
}

static void
load(void)
{
	memory = memfd_create("table", 0);
	ATF_REQUIRE_EQ(0, ftruncate(memory, sizeof(struct fast)));
	fast_load(&conf);
}

static struct imsg_conf *
state(void)
{
	static struct imsg_conf message;

	memset(&message, 0, sizeof(message));
	fast_fill_conf(&message);
	return &message;
}

/* Returns true if the fast path stays off for this cause, and is harmless. */
static bool
stays_off(const char *step, uint32_t cause)
{
	refused_call = step;
	load();
	fast_send_programs(parent.procs[PROC_NETCFG]);
	fast_setup_engine(parent.procs[PROC_ENGINE]);
	fast_clear_table();
	fast_end();
	return (cause == CAUSE_NONE || found(cause)) &&
	    logged("Fastdp disabled") &&
	    !fast_handle_report(&(struct imsg_netcfg_fast){0}) &&
	    !fast_usable() && state()->vxlan_port == 0 &&
	    sent[IMSG_NETCFG_FAST_IN].count == 0 &&
	    sent[IMSG_FAST_TABLE].count == 0;
}

TEST(fast_path_stays_off_if_a_step_fails)
{
	CHECK_APART(stays_off("open", CAUSE_FAST_DEVICE));
	CHECK_APART(stays_off("TUNSETIFF", CAUSE_FAST_DEVICE));
	CHECK_APART(stays_off("bpf_map__name", CAUSE_FAST_PROGRAM));
	has_cap_bpf = true;
	CHECK_APART(stays_off("bpf_object__load", CAUSE_FAST_RIGHT));
	/* Before Linux 5.11, the limit on locked memory also gives EPERM. */
	release = "5.10";
	CHECK_APART(stays_off("bpf_object__load", CAUSE_FAST_MEMORY));
	has_cap_bpf = false;
	CHECK_APART(stays_off("bpf_object__load", CAUSE_FAST_RIGHT));
	conf.set.fast_path = CONF_FAST_NO;
	CHECK_APART(stays_off("", CAUSE_NONE));
}

static bool
starts_after(enum conf_fast_path choice)
{
	DELIVER(fast_handle_choice, IMSG_KUBE_FAST, 0,
	    &(struct imsg_kube_fast){choice});
	return state()->vxlan_port != 0;
}

TEST(node_waits_for_the_choice_of_the_configmap)
{
	atf_utils_create_file("configmap", "{}");
	setenv("WEAVE_NET_CONFIG", "configmap", 1);
	conf.set.kubernetes = true;
	open_state();
	load();
	ATF_CHECK_EQ(0, state()->vxlan_port);
	CHECK_APART(!starts_after(CONF_FAST_NO) && logged("ConfigMap"));
	ATF_CHECK(starts_after(CONF_FAST_YES));
	ATF_CHECK_EQ(0, take(&killed));
	starts_after(CONF_FAST_NO);
	ATF_CHECK_EQ(1, take(&killed));
}

static bool
report(uint32_t cause)
{
	return fast_handle_report(
	    &(struct imsg_netcfg_fast){.why.cause = cause});
}

TEST(use_follows_the_reports_of_netcfg_but_the_offer_stays)
{
	load();
	ATF_CHECK(!logged("Fastdp disabled") && !fast_usable());
	ATF_CHECK(!report(CAUSE_FAST_KERNEL) && logged("Fastdp disabled"));
	ATF_CHECK(!state()->fast_offered);
	ATF_CHECK(report(CAUSE_NONE) && logged("Fastdp enabled"));
	ATF_CHECK(!report(CAUSE_NONE) && !logged("Fastdp"));
	ATF_CHECK(fast_usable());
	ATF_CHECK(report(CAUSE_FAST_KERNEL) && !fast_usable());
	ATF_CHECK(state()->fast_offered);
}

TEST(new_engine_gets_an_empty_table_and_a_device_that_exists)
{
	struct fast *table;

	load();
	table = mmap(NULL, sizeof(*table), PROT_READ | PROT_WRITE, MAP_SHARED,
	    memory, 0);
	ATF_CHECK_EQ(FAST_IDS, table->self);
	table->self = 1;
	fast_clear_table();
	ATF_CHECK_EQ(FAST_IDS, table->self);
	fast_setup_engine(parent.procs[PROC_ENGINE]);
	ATF_CHECK_EQ(1, ndevices);
	refused_call = "TUNGETIFF";
	fast_setup_engine(parent.procs[PROC_ENGINE]);
	ATF_CHECK_EQ(2, ndevices);
	ATF_CHECK_EQ(2, take(&sent[IMSG_FAST_MISS]));
}
