/* The devices of the fast path. */
#include <bpf/bpf.h>

#include "regress/lib/hosts/own_host.h"
#include "weaved/netcfg/fastlinks.h"

/* Loads a program that lets every packet pass. */
static int
load_program(void)
{
	const struct bpf_insn code[] = {
	    {BPF_ALU64 | BPF_MOV | BPF_K}, {BPF_JMP | BPF_EXIT}};
	const int fd = bpf_prog_load(
	    BPF_PROG_TYPE_SCHED_CLS, NULL, "", code, NROWS(code), NULL);

	if (fd == -1)
		atf_tc_skip("cannot load a BPF program");
	return fd;
}

/* The settings and the programs of a reload come in separate messages. */
TEST(change_of_links_during_reload_keeps_fast_path)
{
	static const struct imsg_conf conf = {
	    .tap = "tap0", .miss = "miss0", .vxlan = "vx0", .vxlan_port = 6784};
	struct imsg_netcfg_fast state;

	own_host();
	SH("ip link add tap0 type veth peer name miss0");
	fastlinks_init(netlink_open(-1), NULL);
	fastlinks_configure(&conf);
	fastlinks_set_out_prog(load_program());
	fastlinks_set_in_prog(load_program());
	fastlinks_setup(&state);
	ATF_REQUIRE_EQ(CAUSE_NONE, state.why.cause);

	fastlinks_configure(&conf);
	fastlinks_setup(&state);
	ATF_CHECK_EQ(CAUSE_NONE, state.why.cause);
}
