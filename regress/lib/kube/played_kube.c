#include <sys/stat.h>

#include "common/addr.h"
#include "regress/lib/kube/played_kube.h"

/* Prints the inodes at the other ends of the sockets of the process %d. */
#define PEERS_OF "ss -Hxp | awk '/pid=%d,/ { print $8 }'"

/*
 * The number of kube's sockets does not tell whether the pipe has come, because
 * libraries have sockets too. And netcfg may take its end later than kube.
 */
struct node
kube_take_over(struct host *host, struct takeover *kube)
{
	struct stat pipe;

	NET_WAIT(
	    net_try(host->ns,
		"for i in $(" PEERS_OF "); do "
		"ls -l /proc/%d/fd | grep -qF \"socket:[$i]\" && exit; done; false",
		host_process(host, "netcfg"), host_process(host, "kube")) == 0);
	*kube = takeover_begin(host_process(host, "kube"));
	for (size_t i = 0; i < kube->nothers; i++)
		if (fstat(imsgbuf_fd(kube->others[i]), &pipe) == 0 &&
		    net_try(host->ns, PEERS_OF " | grep -qx %lu",
			host_process(host, "netcfg"),
			(unsigned long)pipe.st_ino) == 0)
			return (struct node){.pipe = kube->others[i]};
	atf_tc_fail("no pipe to netcfg");
}

void
isolate_alone(struct node *node, const struct pod *pod)
{
	uint32_t addr;

	ATF_REQUIRE(ipv4_parse(pod->address, &addr));
	node_begin(node, true);
	node_chain(node, 1, false, NULL, 0);
	node_isolate(node, addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(node));
}
