/*
 * A host moves back to Weave Net: "migrate claim --weave-net" tells the router
 * which pods have which addresses. In this test, a stand-in for the router
 * answers the HTTP requests that the command sends.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"

#define PORT 6784
#define RANGE "10.32.0.0/24"
#define OWNED_MAX 8
#define A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define C "cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc"
#define D "dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd"

/*
 * The addresses that the router has assigned. The field "last" is the N of
 * 10.32.0.N, or 0 if the entry is free.
 */
static struct {
	char id[65];
	unsigned last;
} owned[OWNED_MAX];
static char output[8192];

static const char *owner(unsigned);
static void assign(const char *, unsigned);
static int change(const char *, char *);
static void answer(int);
static void *serve(void *);
static struct host *router(void);
static void result_keep(struct host *, const char *, unsigned, const char *);
static int claim(struct host *);

static const char *
owner(unsigned last)
{
	for (size_t i = 0; i < OWNED_MAX; i++)
		if (owned[i].last == last)
			return owned[i].id;
	return "";
}

static void
assign(const char *id, unsigned last)
{
	for (size_t i = 0; i < OWNED_MAX; i++)
		if (owned[i].last == 0) {
			snprintf(owned[i].id, sizeof(owned[i].id), "%s", id);
			owned[i].last = last;
			return;
		}
}

/*
 * Answers PUT and DELETE as Weave Net's router does. Returns the HTTP status.
 */
static int
change(const char *request, char *body)
{
	char id[65];
	unsigned last;

	if (sscanf(request, "PUT /ip/%64[^/]/10.32.0.%u/24 ", id, &last) == 2) {
		if (owner(last)[0] == '\0')
			assign(id, last);
		else if (strcmp(owner(last), id) != 0) {
			sprintf(body,
			    "Unable to claim: address 10.32.0.%u/24 is already "
			    "owned by %s\n",
			    last, owner(last));
			return 400;
		}
		return 204;
	}
	if (sscanf(request, "DELETE /ip/%64[^/]/10.32.0.%u ", id, &last) == 2 &&
	    strcmp(owner(last), id) == 0) {
		for (size_t i = 0; i < OWNED_MAX; i++)
			if (owned[i].last == last)
				owned[i].last = 0;
		return 204;
	}
	return 404;
}

static void
answer(int s)
{
	char request[1024] = "", body[4096] = "", reply[8192];
	const char *comma = "";
	int status = 200;

	if (read(s, request, sizeof(request) - 1) <= 0)
		return;
	if (strncmp(request, "GET /report?format=%7B%7B.IPAM.Range%7D%7D ",
		43) == 0)
		strcpy(body, RANGE);
	else if (strncmp(request, "GET /ip ", 8) == 0) {
		strcpy(body, "{\"owned\":[");
		for (size_t i = 0; i < OWNED_MAX; i++) {
			if (owned[i].last == 0)
				continue;
			sprintf(body + strlen(body),
			    "%s{\"containerid\":\"%s\",\"addrs\":"
			    "[\"10.32.0.%u/24\"]}",
			    comma, owned[i].id, owned[i].last);
			comma = ",";
		}
		strcat(body, "]}\n");
	} else
		status = change(request, body);
	snprintf(reply, sizeof(reply),
	    "HTTP/1.0 %d Answer\r\nContent-Type: text/plain\r\n\r\n%s", status,
	    body);
	if (write(s, reply, strlen(reply)) == -1)
		perror("stand-in");
}

static void *
serve(void *arg)
{
	int listener = *(int *)arg, s;

	while ((s = accept(listener, NULL, NULL)) != -1) {
		answer(s);
		close(s);
	}
	return NULL;
}

/* Returns a host that runs the stand-in for Weave Net's router. */
static struct host *
router(void)
{
	static int listener;
	const struct sockaddr_in at = {.sin_family = AF_INET,
	    .sin_port = htons(PORT),
	    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	pthread_t thread;

	net_enter(host->ns);
	listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	net_leave(net);
	ATF_REQUIRE(
	    bind(listener, (const struct sockaddr *)&at, sizeof(at)) == 0);
	ATF_REQUIRE(listen(listener, 8) == 0);
	ATF_REQUIRE_EQ(0, pthread_create(&thread, NULL, serve, &listener));
	pthread_detach(thread);
	return host;
}

/*
 * Writes the file in which a container runtime would keep the network plugin's
 * result for this pod.
 */
static void
result_keep(struct host *host, const char *id, unsigned last, const char *name)
{
	static const char format[] =
	    "{\"kind\":\"cniCacheV1\",\"containerId\":\"%s\","
	    "\"ifName\":\"eth0\",\"networkName\":\"weave\",\"cniArgs\":"
	    "[[\"K8S_POD_NAMESPACE\",\"shop\"],[\"K8S_POD_NAME\",\"%s\"]],"
	    "\"result\":{\"cniVersion\":\"0.3.0\",\"ips\":[{\"version\":\"4\","
	    "\"address\":\"10.32.0.%u/24\"}]}}";
	char path[256], text[1024];

	net_run(host->ns, "mkdir -p %s/results", host->directory);
	snprintf(path, sizeof(path), "%s/results/weave-%s-eth0",
	    host->directory, id);
	snprintf(text, sizeof(text), format, id, name, last);
	net_write_file(path, text);
}

static int
claim(struct host *host)
{
	char line[256];
	int result;

	snprintf(line, sizeof(line), "migrate claim --weave-net %s/results",
	    host->directory);
	net_enter(host->ns);
	result = host_ctl(host, output, sizeof(output), line);
	net_leave(host->net);
	return result;
}

/*
 * "weavectl migrate claim" tells Weave Net's router which addresses the pods
 * have. If the router had assigned such an address to a container that has
 * ended, it now assigns the address to the pod. The router's other assignments
 * stay.
 */
TEST(claim_teaches_router_pod_addresses)
{
	struct host *host = router();

	result_keep(host, A, 2, "old");
	result_keep(host, B, 3, "new");
	result_keep(host, C, 4, "newer");
	assign("weave:expose", 1);
	assign(A, 2);
	assign(D, 3);
	for (int i = 0; i < 2; i++) {
		ATF_CHECK_EQ_MSG(0, claim(host), "%s", output);
		ATF_CHECK(strstr(output, A " 10.32.0.2\n") != NULL);
		ATF_CHECK(strstr(output, B " 10.32.0.3\n") != NULL);
		ATF_CHECK(strstr(output, C " 10.32.0.4\n") != NULL);
		ATF_CHECK_STREQ("weave:expose", owner(1));
		ATF_CHECK_STREQ(A, owner(2));
		ATF_CHECK_STREQ(B, owner(3));
		ATF_CHECK_STREQ(C, owner(4));
	}
}

/*
 * If Weave Net's router has already given a pod's address to a second pod,
 * "weavectl migrate claim" fails and names both pods. If the container runtime
 * has not saved the CNI result of the second pod yet, weavectl finds that pod
 * by the name of its bridge port.
 */
TEST(claim_names_both_pods_of_a_duplicate)
{
	struct host *host = router();

	result_keep(host, A, 2, "first");
	result_keep(host, B, 2, "second");
	result_keep(host, C, 3, "third");
	assign(B, 2);
	assign(D, 3);
	net_run(
	    host->ns, "ip link add vethwepl%.7s type veth peer name other", D);
	ATF_CHECK_EQ(1, claim(host));
	ATF_CHECK_MSG(strstr(output,
			  "two pods have the address 10.32.0.2; delete one of "
			  "them: -n shop first, or -n shop second") != NULL,
	    "%s", output);
	ATF_CHECK_MSG(
	    strstr(output, "-n shop third, or " D) != NULL, "%s", output);
	ATF_CHECK_STREQ(B, owner(2));
	ATF_CHECK_STREQ(D, owner(3));
}

/*
 * Weave Net's router has given the host itself an address that a pod already
 * uses. "weavectl migrate claim" leaves the address to the host, and says that
 * the pod must be deleted.
 */
TEST(claim_leaves_host_address_to_host)
{
	struct host *host = router();

	result_keep(host, A, 1, "first");
	assign("weave:expose", 1);
	ATF_CHECK_EQ(1, claim(host));
	ATF_CHECK_MSG(
	    strstr(output,
		"this host and a pod both have the address 10.32.0.1; "
		"delete that pod: -n shop first") != NULL,
	    "%s", output);
	ATF_CHECK_STREQ("weave:expose", owner(1));
}

/*
 * "migrate claim --weave-net" claims nothing if Weave Net's router does not
 * run, or if weaved listens at the address where that router would listen.
 */
TEST(claim_without_router_claims_nothing)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);

	result_keep(host, A, 2, "old");
	ATF_CHECK_EQ(1, claim(host));
	ATF_CHECK_MSG(strstr(output,
			  "no answer from Weave Net at "
			  "127.0.0.1:6784: Connection refused") != NULL,
	    "%s", output);
	host_option(host, "status", "127.0.0.1:%d", PORT);
	host_start(host);
	ATF_CHECK_EQ(1, claim(host));
	ATF_CHECK_MSG(strstr(output, "127.0.0.1:6784") != NULL, "%s", output);
}
