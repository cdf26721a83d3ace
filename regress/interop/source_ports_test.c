/*
 * A host with four lanes sends from all their ports to the last release and to
 * Weave Net's router, which knows only one port. Each side dials once.
 */
#include "regress/lib/hosts/lanes.h"
#include "regress/lib/hosts/releases.h"
#include "regress/lib/hosts/weaver.h"
#include "regress/lib/test.h"

/* The other host runs Weave Net's router if "release" is NULL. */
static void
with(const char *release, bool we_dial)
{
	struct host *ours, *other;
	struct load *load;
	struct net *net;

	if (release == NULL)
		weaver_required();
	net = net_new(NET_ENCRYPTED);
	ours = net_host(net);
	other = release == NULL ? weaver_host(net) : net_host(net);
	lanes_option(ours, 4);
	host_peer(we_dial ? ours : other, (we_dial ? other : ours)->address);
	if (release == NULL) {
		host_option(ours, "protocol", "mixed");
		host_option(ours, "fast-path", "no");
		host_start(other);
	} else
		host_start_release(other, release);
	host_start(ours);
	load = load_start(net_pod(ours, PAIR_MTU), net_pod(other, PAIR_MTU));
	lanes_require(ours, load, LANES_FOUR);
	ATF_CHECK_EQ(0, host_counter(ours, "mesh.terminations"));
	ATF_CHECK_EQ(0, host_counter(ours, "overlay.drop.bad_packet"));
	if (release == NULL)
		ATF_CHECK(!host_log_has(other, "ecrypt"));
	else {
		ATF_CHECK_EQ(0, host_counter(other, "overlay.drop.bad_packet"));
		ATF_CHECK_EQ(0, host_counter(other, "overlay.drop.replay"));
	}
	lanes_finish(net, load);
}

static void
dials(const char *release)
{
	with(release, true);
}
RELEASES(RELEASE_CASE, dials)

static void
dialled_by(const char *release)
{
	with(release, false);
}
RELEASES(RELEASE_CASE, dialled_by)

TEST(lanes_work_towards_dialled_router)
{
	dials(NULL);
}

TEST(lanes_work_when_router_dials)
{
	dialled_by(NULL);
}
