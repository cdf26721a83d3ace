/* The kernel lacks a part of nftables, or refuses a table otherwise. */
#include <sys/socket.h>
#include <sys/syscall.h>

#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/clients/web.h"
#include "regress/lib/hosts/table_owner.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/test.h"
#include "weaved/netcfg/nft/nft.h"

#define HTTP "127.0.0.1:6782"

static const char *missing;

/* Misspells one name in libmnl's requests, so that the kernel lacks it. */
ssize_t
sendto(int fd, const void *data, size_t len, int flags, __CONST_SOCKADDR_ARG to,
    socklen_t size)
{
	char *name;

	while (missing != NULL &&
	    (name = memmem((void *)(uintptr_t)data, len, missing,
		 strlen(missing) + 1)) != NULL)
		name[0] = 'z';
	return syscall(SYS_sendto, fd, data, len, flags, to.__sockaddr__, size);
}

TEST(error_names_missing_kernel_option)
{
	static const char *const parts[][2] = {{"nat", "needs CONFIG_NFT_NAT "},
	    {"ct", "needs CONFIG_NFT_CT "},
	    {"limit", "needs CONFIG_NFT_LIMIT "},
	    {"masq", "needs CONFIG_NFT_MASQ "}};
	struct net *net = net_new(NET_PLAIN);
	char text[CAUSE_TEXT_MAX];
	struct nft_batch batch;
	struct reason why;

	net_enter(net_namespace(net));
	ATF_REQUIRE(nft_open());
	net_leave(net);
	for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
		missing = parts[i][0];
		nft_begin(&batch, NFPROTO_INET, "t");
		nft_replace_table(&batch);
		nft_add_hook(&batch, "a", "filter", NF_INET_FORWARD, 0);
		nft_add_hook(&batch, "b", "nat", NF_INET_POST_ROUTING, 0);
		nft_add_rule(&batch, "a", "ct state invalid drop");
		nft_add_rule(
		    &batch, "a", "ct state invalid udp dport { 1, 3 } drop");
		nft_add_rule(
		    &batch, "a", "limit rate 1/second burst 2 packets drop");
		nft_add_rule(&batch, "b", "masquerade fully-random");
		ATF_REQUIRE(!nft_commit(&batch, &why));
		ATF_CHECK_MSG(
		    strstr(reason_text(&why, text), parts[i][1]) != NULL, "%s",
		    text);
	}
}

/* With no table in force, a pod would be open whatever the policies say. */
TEST(pods_do_not_start_if_kernel_refuses_policies)
{
	struct net *net = net_new(NET_PLAIN);
	struct kubeapi *api = kubeapi_new(net_host(net));
	struct host *host = net_host(net);
	const struct cni_call call = {.host = host,
	    .command = "ADD",
	    .container = "c",
	    .ifname = "eth0",
	    .netns = cni_netns(net_namespace(net)),
	    .more = {"CNI_ARGS=K8S_POD_NAMESPACE=shop;K8S_POD_NAME=db"},
	    .conf = CNI_CONF};
	FILE *owner =
	    table_own(net, host->ns, "inet weaved-weave-network-policy-1");

	kubeapi_option(api, host);
	kubeapi_node(api, "host2", host->address);
	host_option(host, "expect-npc", "yes");
	host_option(host, "ipalloc-range", "10.32.0.0/24");
	host_option(host, "metrics", HTTP);
	host_start(host);
	NET_WAIT(host_has_cause(host, CAUSE_POLICIES_REFUSED));
	ATF_CHECK_EQ(11, cni_run(&call)->code); /* try again later */
	net_run(host->ns, "! ip link | grep vethwepl");
	NET_WAIT(
	    strstr(web_get(host, HTTP, "/readyz")->body, "refused") != NULL);
	ATF_CHECK_EQ(503, web_get(host, HTTP, "/readyz")->status);
	pclose(owner);
	NET_WAIT(web_get(host, HTTP, "/readyz")->status == 200);
	ATF_CHECK_EQ(0, cni_run(&call)->status);
}
