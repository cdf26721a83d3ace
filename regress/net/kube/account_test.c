/* The service account's files, and the API server's name, change. */
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"

/*
 * Only the watches of namespaces and pods are refused; that of the nodes is
 * still open. The token is read again at once. In a minute each would try
 * six times.
 */
TEST(refused_namespace_watch_rereads_token)
{
	struct net *net = net_new(NET_PLAIN);
	struct kubeapi *api = kubeapi_new(net_host(net));
	struct host *host = net_host(net);

	kubeapi_option(api, host);
	kubeapi_node(api, "host2", host->address);
	host_option(host, "guard", "yes");
	host_start(host);
	NET_WAIT(kubeapi_get(api, KUBEAPI_WATCHES) == 1 &&
	    kubeapi_available(api, "host2"));
	kubeapi_expire_token(api, "second-token");
	NET_WAIT(kubeapi_get(api, KUBEAPI_DENIED) > 0);
	NET_WAIT(!says(host, "status", "namespaces"));
	ATF_CHECK(kubeapi_get(api, KUBEAPI_DENIED) <= 8);
	ATF_CHECK_EQ(1, kubeapi_get(api, KUBEAPI_WATCHES));
}

TEST(renewed_certificate_authority_is_read)
{
	struct net *net = net_new(NET_PLAIN);
	struct kubeapi *api = kubeapi_new(net_host(net));
	struct host *host = net_host(net);

	kubeapi_option(api, host);
	kubeapi_node(api, "host2", host->address);
	host_start(host);
	NET_WAIT(kubeapi_available(api, "host2"));
	kubeapi_renew_ca(api);
	kubeapi_node(api, "other", "10.77.0.80");
	NET_WAIT(says(host, "status targets", "10.77.0.80"));
}

/* Replaces a file for this test and its daemons. */
static void
replace(const char *path, const char *by, const char *text)
{
	net_write_file(by, text);
	ATF_REQUIRE(chmod(by, 0644) == 0);
	ATF_REQUIRE(mount(by, path, NULL, MS_BIND, NULL) == 0);
}

/*
 * The name server is silent, as the cluster's is before pods have a network.
 * Later the name is known, then unknown again, and then it moves.
 */
TEST(api_server_is_followed_by_name)
{
	const struct sockaddr_in sin = {
	    AF_INET, htons(53), {htonl(INADDR_LOOPBACK)}};
	struct kubeapi *api;
	struct host *host;
	struct net *net;
	int silent;

	ATF_REQUIRE(unshare(CLONE_NEWNS) == 0 &&
	    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	replace("/etc/hosts", "hosts", "");
	replace("/etc/resolv.conf", "resolv.conf",
	    "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n");
	net = net_new(NET_PLAIN);
	api = kubeapi_new(net_host(net));
	host = net_host(net);
	net_enter(host->ns);
	silent = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	ATF_REQUIRE(
	    bind(silent, (const struct sockaddr *)&sin, sizeof(sin)) == 0);
	net_leave(net);
	kubeapi_option(api, host);
	host_option(host, "kubernetes-api", KUBEAPI_NAME ":%d", KUBEAPI_PORT);
	kubeapi_node(api, "host2", host->address);
	host_start(host);
	NET_WAIT(says(host, "status", "cannot look up " KUBEAPI_NAME));
	ATF_CHECK(strstr(printed, "dnsPolicy") != NULL);

	close(silent);
	net_write_file("hosts", "10.77.0.1 " KUBEAPI_NAME "\n");
	ATF_REQUIRE(kill(host_process(host, "resolver"), SIGKILL) == 0);
	NET_WAIT(kubeapi_available(api, "host2"));

	net_write_file("hosts", "");
	kubeapi_set_token(api, "second-token", true);
	NET_WAIT(host_log_has(host, "cannot look up the API server"));
	kubeapi_node(api, "other", "10.77.0.80");
	NET_WAIT(says(host, "status targets", "10.77.0.80"));

	net_run(net->hosts[0].ns,
	    "ip addr add 10.77.0.50/24 dev u0 && nft 'add table t; add chain t c { type filter hook input priority 0; }; add rule t c ip daddr 10.77.0.1 tcp flags syn reject with tcp reset'");
	kubeapi_listen(api, "10.77.0.50");
	net_write_file("hosts", "10.77.0.50 " KUBEAPI_NAME "\n");
	kubeapi_set_fault(api, KUBEAPI_FINE);
	kubeapi_node(api, "other", "10.77.0.81");
	NET_WAIT(says(host, "status targets", "10.77.0.81"));
}
