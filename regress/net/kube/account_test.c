/* The service account's files, and the API server's name, change. */
#include <string.h>

#include "regress/lib/kubeapi.h"
#include "regress/lib/net.h"

static char output[65536];

static bool
says(struct host *host, const char *command, const char *text)
{
	host_ctl(host, output, sizeof(output), command);
	return strstr(output, text) != NULL;
}

/*
 * Only the watch of the namespaces is refused, because that of the nodes is
 * still open. The token is read again at once. A minute would cost six tries.
 */
ATF_TC_WITHOUT_HEAD(namespaces_renew_token);
ATF_TC_BODY(namespaces_renew_token, tc)
{
	struct net *net = net_new(NET_PLAIN);
	struct kubeapi *api = kubeapi_new(net_host(net));
	struct host *host = net_host(net);

	kubeapi_option(api, host);
	kubeapi_node(api, "host2", host->address);
	host_option(host, "guard", "yes");
	host_start(host);
	NET_WAIT(30,
	    kubeapi_get(api, KUBEAPI_WATCHES) == 1 &&
		kubeapi_available(api, "host2"));
	kubeapi_expire_token(api, "second-token");
	NET_WAIT(30, kubeapi_get(api, KUBEAPI_DENIED) > 0);
	NET_WAIT(30, !says(host, "status", "namespaces"));
	ATF_CHECK(kubeapi_get(api, KUBEAPI_DENIED) <= 4);
	ATF_CHECK_EQ(1, kubeapi_get(api, KUBEAPI_WATCHES));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, namespaces_renew_token);
	return atf_no_error();
}
