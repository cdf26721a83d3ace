/*
 * Daemons that run as nodes of a Kubernetes cluster: whom they dial, and how
 * they cope with a bad API server and with failing processes.
 */
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/ctl.h"
#include "regress/lib/kube/kube_net.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/hosts/takeover.h"
#include "regress/lib/clients/web.h"
#include "regress/lib/test.h"
#include "weaved/weaved.h"

static char output[65536];

static size_t
count_targets(struct host *host)
{
	size_t n = 0;

	if (host_ctl(host, output, sizeof(output), "status targets") != 0)
		return SIZE_MAX;
	for (const char *c = output; *c != '\0'; c++)
		n += *c == '\n';
	return n;
}

TEST(nodes_become_targets)
{
	struct kube_net it = kube_net_new(3);

	kube_net_start(&it);
	for (size_t i = 1; i < 4; i++)
		for (size_t j = 1; j < 4; j++)
			NET_WAIT(i == j ||
			    host_connected(
				&it.net->hosts[i], &it.net->hosts[j]));
	NET_WAIT(kube_has_target(&it.net->hosts[1], it.net->hosts[2].address) &&
	    kube_has_target(&it.net->hosts[1], it.net->hosts[3].address));
	ATF_CHECK(
	    !kube_has_target(&it.net->hosts[1], it.net->hosts[1].address));
	ATF_CHECK_EQ(2, count_targets(&it.net->hosts[1]));

	kubeapi_node(it.api, "other", "10.77.0.99");
	NET_WAIT(kube_has_target(&it.net->hosts[1], "10.77.0.99"));
	kubeapi_node(it.api, "other", "10.77.0.98");
	NET_WAIT(kube_has_target(&it.net->hosts[1], "10.77.0.98"));
	ATF_CHECK(!kube_has_target(&it.net->hosts[1], "10.77.0.99"));
	kubeapi_node(it.api, "other", NULL);
	NET_WAIT(!kube_has_target(&it.net->hosts[1], "10.77.0.98"));

	/* An internal address that no node can have is not dialled. */
	kubeapi_node(it.api, "evil1", "127.0.0.1");
	kubeapi_node(it.api, "evil2", "224.0.0.1");
	kubeapi_node(it.api, "evil3", "0.0.0.0");
	kubeapi_node(it.api, "last", "10.77.0.97");
	NET_WAIT(kube_has_target(&it.net->hosts[1], "10.77.0.97"));
	ATF_CHECK_EQ(3, count_targets(&it.net->hosts[1]));
	net_check(it.net);
}

/* Peers that the operator configured stay when their node is deleted. */
TEST(operators_targets_stay)
{
	struct kube_net it = kube_net_new(1);
	struct host *host = &it.net->hosts[1];

	kubeapi_node(it.api, "a", "10.77.0.90");
	kubeapi_node(it.api, "b", "10.77.0.91");
	host_peer(host, "10.77.0.90");
	host_start(host);
	NET_WAIT(kube_has_target(host, "10.77.0.91"));
	kubeapi_node(it.api, "a", NULL);
	kubeapi_node(it.api, "b", NULL);
	NET_WAIT(!kube_has_target(host, "10.77.0.91"));
	ATF_CHECK(kube_has_target(host, "10.77.0.90"));
}

/*
 * If a node changes while one of the daemon's processes is down, the change is
 * noticed after the restart.
 */
TEST(node_change_is_noticed_after_child_restarts)
{
	struct kube_net it = kube_net_new(1);
	static const char *const names[] = {"kube", "control", "engine"};
	struct host *host = &it.net->hosts[1];
	char address[16];
	pid_t pid;

	kubeapi_node(it.api, "a", "10.77.0.80");
	host_start(host);
	NET_WAIT(kube_has_target(host, "10.77.0.80"));
	for (unsigned i = 0; i < 3; i++) {
		ATF_REQUIRE((pid = host_process(host, names[i])) > 0);
		kubeapi_pause(it.api);
		ATF_REQUIRE(kill(pid, SIGKILL) == 0);
		snprintf(address, sizeof(address), "10.77.0.%u", 81 + i);
		kubeapi_node(it.api, "a", address);
		NET_WAIT(host_process(host, names[i]) != pid);
		kubeapi_resume(it.api);
		NET_WAIT_LONG(90, kube_has_target(host, address));
		NET_WAIT(count_targets(host) == 1);
	}
}

TEST(nodes_are_listed_in_pages)
{
	struct kube_net it = kube_net_new(1);
	char name[16], address[16];

	for (unsigned i = 0; i < 180; i++) {
		snprintf(name, sizeof(name), "n%u", i);
		snprintf(address, sizeof(address), "10.78.0.%u", i + 1);
		kubeapi_node(it.api, name, address);
	}
	kube_net_start(&it);
	NET_WAIT(count_targets(&it.net->hosts[1]) == 180);
	ATF_CHECK(kubeapi_get(it.api, KUBEAPI_LISTS) >= 4);
}

/*
 * The kube process survives whatever the server sends. When the server works
 * again, the list of nodes becomes correct again.
 */
TEST(bad_server_answers_are_survived)
{
	struct kube_net it = kube_net_new(1);
	static const struct {
		enum kubeapi_fault fault;
		const char *said;
		const char *newer; /* the wording of a newer libcurl */
	} faults[] = {
	    {KUBEAPI_GONE, "the API server has discarded changes"},
	    {KUBEAPI_GONE_EVENT, "the API server has discarded changes"},
	    {KUBEAPI_GARBAGE, "nodes: the API server's answer is not a"},
	    {KUBEAPI_DEEP, "nodes: the API server's answer is not a"},
	    {KUBEAPI_HUGE, "larger than 64 MiB"},
	    {KUBEAPI_HANG_UP, "nodes: transfer closed", "unexpected eof"},
	    {KUBEAPI_ERROR, "the API server answered 500: etcd is on fire"},
	};
	struct host *host = &it.net->hosts[1];
	char address[16];
	pid_t pid;

	kubeapi_node(it.api, "a", "10.77.0.80");
	/* With the guard, the kube process would watch namespaces, too. */
	host_option(host, "guard", "no");
	host_start(host);
	NET_WAIT(kube_has_target(host, "10.77.0.80"));
	ATF_REQUIRE((pid = host_process(host, "kube")) > 0);
	for (unsigned i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
		const unsigned lists = kubeapi_get(it.api, KUBEAPI_LISTS);

		kubeapi_set_fault(it.api, faults[i].fault);
		/* The first two are routine, and so are only logged. */
		NET_WAIT_LONG(90,
		    i < 2 ? host_log_has(host, faults[i].said) &&
			    kubeapi_get(it.api, KUBEAPI_LISTS) >= lists + 2
			  : host_doctor_says(host, faults[i].said) ||
			    (faults[i].newer != NULL &&
				host_doctor_says(host, faults[i].newer)));
		snprintf(address, sizeof(address), "10.77.0.%u", 100 + i);
		kubeapi_node(it.api, "a", address);
		kubeapi_set_fault(it.api, KUBEAPI_FINE);
		NET_WAIT_LONG(150, kube_has_target(host, address));
		ATF_CHECK_EQ(1, count_targets(host));
	}
	ATF_CHECK_EQ(pid, host_process(host, "kube"));
	ATF_CHECK(process_fits(process_rss(pid), 200 * 1024));
}

/* The kube process ends a request if the answer takes too long. */
TEST(slow_request_is_ended)
{
	struct kube_net it = kube_net_new(1);
	struct host *host = &it.net->hosts[1];

	kubeapi_node(it.api, "a", "10.77.0.80");
	kubeapi_set_fault(it.api, KUBEAPI_SLOW);
	host_start(host);
	NET_WAIT_LONG(90, host_log_has(host, "timed out"));
	kubeapi_set_fault(it.api, KUBEAPI_FINE);
	NET_WAIT_LONG(90, kube_has_target(host, "10.77.0.80"));
}

/*
 * If the server vanishes without closing its connections, the kube process
 * notices that soon. Otherwise it would wait for changes that never come.
 */
TEST(vanished_server_is_noticed)
{
	struct kube_net it = kube_net_new(1);
	struct host *host = &it.net->hosts[1];

	host_start(host);
	NET_WAIT(kubeapi_get(it.api, KUBEAPI_WATCHES) > 0);
	net_cut(&it.net->hosts[0], host);
	NET_WAIT(host_log_has(host, "cannot read the nodes"));
	kubeapi_node(it.api, "a", "10.77.0.80");
	net_heal(it.net);
	NET_WAIT(kube_has_target(host, "10.77.0.80"));
}

TEST(rotated_token_is_used_and_kept_secret)
{
	struct kube_net it = kube_net_new(1);
	struct host *host = &it.net->hosts[1];
	unsigned denied;

	kubeapi_node(it.api, "a", "10.77.0.80");
	host_start(host);
	NET_WAIT(kube_has_target(host, "10.77.0.80"));
	/* The old token becomes invalid before the new one is written. */
	denied = kubeapi_get(it.api, KUBEAPI_DENIED);
	kubeapi_set_token(it.api, "second-token", false);
	NET_WAIT(kubeapi_get(it.api, KUBEAPI_DENIED) > denied);
	kubeapi_node(it.api, "a", "10.77.0.81");
	kubeapi_set_token(it.api, "third-token", true);
	NET_WAIT_LONG(90, kube_has_target(host, "10.77.0.81"));
	ATF_CHECK(!host_log_has(host, "first-token"));
	ATF_CHECK(!host_log_has(host, "third-token"));
	ATF_CHECK(process_memory_has(
		      host_process(host, "kube"), "third-token", 11) > 0);
	ATF_CHECK_EQ(0,
	    process_memory_has(
		host_process(host, "engine"), "third-token", 11));
}

TEST(absent_server_is_logged_once)
{
	struct kube_net it = kube_net_new(1);
	struct host *host = &it.net->hosts[1];

	kubeapi_node(it.api, "other", "10.77.0.80");
	net_run(it.net->hosts[0].ns,
	    "nft 'add table ip away; add chain ip away in "
	    "{ type filter hook input priority 0; }; "
	    "add rule ip away in tcp flags syn counter reject with tcp reset'");
	host_start(host);
	NET_WAIT(
	    net_try(it.net->hosts[0].ns,
		"nft list table ip away | grep -q 'packets [0-9][0-9]'") == 0);
	net_run(it.net->hosts[0].ns, "nft delete table ip away");
	NET_WAIT(kube_has_target(host, "10.77.0.80"));
	ATF_CHECK_EQ(1, kube_count_log(host, "cannot read the "));
	ATF_CHECK_EQ(1, kube_count_log(host, "the API server answers again"));
}

/*
 * A busy server says when it allows the next try, and the daemon waits that
 * long. Otherwise its first retry would come within a second.
 */
TEST(retry_after_is_obeyed)
{
	struct kube_net it = kube_net_new(1);
	struct host *host = &it.net->hosts[1];
	char text[80];

	kubeapi_node(it.api, "other", "10.77.0.80");
	kubeapi_set_fault(it.api, KUBEAPI_BUSY);
	host_start(host);
	snprintf(text, sizeof(text),
	    "the nodes: the API server answered 429; trying again in %d s",
	    KUBEAPI_BUSY_SECONDS + 1);
	NET_WAIT(host_log_has(host, text));
	kubeapi_set_fault(it.api, KUBEAPI_FINE);
	NET_WAIT(kube_has_target(host, "10.77.0.80"));
	ATF_CHECK_EQ(
	    1, kube_count_log(host, "the nodes: the API server answered"));
}

/*
 * The token is sent only to a server whose certificate was signed by the
 * account's CA.
 */
TEST(wrong_ca_is_refused)
{
	struct kube_net it = kube_net_new(1);
	struct host *host = &it.net->hosts[1];

	kubeapi_corrupt_ca(it.api);
	host_start(host);
	NET_WAIT(host_log_has(host, "SSL certificate problem"));
	ATF_CHECK_EQ(0, kubeapi_get(it.api, KUBEAPI_CONNECTIONS));
}

TEST(wrong_name_is_refused)
{
	struct kube_net it = kube_net_new(1);
	struct host *host = &it.net->hosts[1];

	net_run(it.net->hosts[0].ns, "ip address add 10.77.0.200/16 dev u0");
	kubeapi_listen(it.api, "10.77.0.200");
	host_option(host, "kubernetes-api", "10.77.0.200:%d", KUBEAPI_PORT);
	host_start(host);
	NET_WAIT(host_log_has(host, "no alternative certificate subject"));
	ATF_CHECK_EQ(0, kubeapi_get(it.api, KUBEAPI_CONNECTIONS));
}

TEST(network_unavailable_condition_is_cleared)
{
	struct kube_net it = kube_net_new(2);

	/* IPAM starts only if a majority of the nodes runs: two of three. */
	kubeapi_node(it.api, "other", "10.77.0.80");
	kube_net_start(&it);
	NET_WAIT(kubeapi_available(it.api, "host2"));
	NET_WAIT(kubeapi_available(it.api, "host3"));
	ATF_CHECK(!kubeapi_available(it.api, "other"));
	ATF_CHECK_EQ(2, kubeapi_get(it.api, KUBEAPI_PATCHES));
	/*
	 * If somebody sets the condition NetworkUnavailable, the daemon clears
	 * it again.
	 */
	kubeapi_node(it.api, "host2", NULL);
	kubeapi_set_unavailable(it.api, "host2");
	NET_WAIT(kubeapi_available(it.api, "host2"));
}

#define FORWARD "nft list chain ip filter FORWARD"

/*
 * Docker makes the host drop forwarded packets. On a Kubernetes node, the
 * daemon adds rules that accept the pods' packets. These rules must have a form
 * that iptables-nft can read, because otherwise it refuses the whole table. The
 * bridge may have a name that is a keyword of nft(8).
 */
TEST(pods_pass_docker_forward_chain)
{
	struct kube_net it = kube_net_new(1);
	struct host *host = &it.net->hosts[1];

	host_option(host, "bridge", "bridge");
	net_run(host->ns,
	    "iptables-nft -P FORWARD DROP && "
	    "iptables-nft -A FORWARD -s 192.0.2.1 -j DROP");
	host_start(host);
	NET_WAIT(net_try(host->ns, FORWARD " | grep -q oifname") == 0);
	net_run(host->ns,
	    "iptables-nft -S FORWARD | tr '\\n' ' ' | grep -F -- "
	    "'-P FORWARD DROP -A FORWARD -s 192.0.2.1/32 -j DROP "
	    "-A FORWARD -i bridge -j ACCEPT -A FORWARD -o bridge -j ACCEPT'");
	/* Simulate a restart of Docker, which removes weaved's rules. */
	net_run(host->ns, "iptables-nft -F FORWARD");
	NET_WAIT(net_try(host->ns, FORWARD " | grep -q oifname") == 0);
	ATF_CHECK(!host_log_has(host, cause_words(CAUSE_CHAIN_DROPS)));
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(host, output, sizeof(output), "reset"), "%s", output);
	net_run(host->ns, "! " FORWARD " | grep ifname");
}

/*
 * The kube process reads the daemon's status, and must accept one that contains
 * a warning about the host.
 */
TEST(kube_accepts_status_with_warning)
{
	struct kube_net it = kube_net_new(1);
	struct host *host = &it.net->hosts[1];
	pid_t control;

	host_option(host, "expose", "10.32.0.9/24");
	kubeapi_pause(it.api);
	net_run(host->ns, "echo 0 >/proc/sys/net/ipv4/ip_forward");
	host_start(host);
	NET_WAIT(host_log_has(host, cause_words(CAUSE_NO_FORWARDING)));
	control = host_process(host, "control");
	kubeapi_resume(it.api);
	NET_WAIT(kubeapi_available(it.api, "host2"));
	ATF_CHECK_EQ(control, host_process(host, "control"));
}

/* Returns true if one of the last ten lines of the log has this text. */
static bool
log_ends_with(struct host *host, const char *text)
{
	char lines[10][1024] = {""};
	FILE *f = fopen(host->log, "re");
	bool found = false;
	size_t n = 0;

	ATF_REQUIRE(f != NULL);
	while (fgets(lines[n % 10], sizeof(lines[0]), f) != NULL)
		n++;
	fclose(f);
	for (size_t i = 0; i < 10; i++)
		found |= strstr(lines[i], text) != NULL;
	return found;
}

/*
 * "kubectl logs -l name=weave-net | grep -i encrypt" searches only the last ten
 * lines of each pod's log. So these lines must contain the state of the mesh,
 * however much is logged.
 */
TEST(last_log_lines_have_mesh_state)
{
	struct kube_net it = kube_net_new(2);
	static const char state[] =
	    "Encryption enabled, established connections: 1, of these encrypted: 1";
	struct host *host = &it.net->hosts[1];
	size_t n;

	kube_net_start(&it);
	NET_WAIT(log_ends_with(host, state));
	n = kube_count_log(host, state);
	for (unsigned i = 0; i < 12; i++)
		ATF_REQUIRE_EQ(
		    0, host_ctl(host, output, sizeof(output), "config reload"));
	NET_WAIT(log_ends_with(host, state));
	ATF_CHECK(kube_count_log(host, state) > n);
}

/*
 * The test has taken the place of the control process. Waits for the next
 * request from the kube process, and returns the pipe on which it came.
 */
static struct imsgbuf *
next_question(struct takeover *control, struct imsg *imsg)
{
	struct pollfd fds[TAKEOVER_PIPES_MAX];

	for (size_t i = 0; i < control->nothers; i++)
		fds[i] =
		    (struct pollfd){imsgbuf_fd(control->others[i]), POLLIN, 0};
	ATF_REQUIRE(poll(fds, control->nothers, 60000) > 0);
	for (size_t i = 0; i < control->nothers; i++)
		if (fds[i].revents != 0) {
			ATF_REQUIRE(takeover_get(control->others[i], imsg));
			return control->others[i];
		}
	atf_tc_fail("nobody asks");
}

/*
 * While the engine is away, the kube process repeats its request, but at most
 * about once a second.
 */
TEST(request_is_repeated_while_engine_is_away)
{
	struct kube_net it = kube_net_new(1);
	const struct ctl_end busy = {.status = 1, .text = "it is starting"};
	struct takeover control;
	struct imsgbuf *pipe;
	uint64_t answered = 0;
	struct host *host = &it.net->hosts[1];
	struct imsg imsg;

	kubeapi_pause(it.api);
	host_start(host);
	NET_WAIT(host_log_has(host, "cannot read the "));
	control = takeover_begin(host_process(host, "control"));
	kubeapi_resume(it.api);
	for (unsigned i = 0; i < 3; i++) {
		pipe = next_question(&control, &imsg);
		ATF_REQUIRE_EQ(CTL_SHOW, imsg.hdr.type);
		ATF_CHECK(i == 0 || net_now() - answered >= 900);
		ATF_REQUIRE(imsg_compose(pipe, CTL_END, imsg.hdr.id, -1, &busy,
				sizeof(busy)) == 0);
		answered = net_now();
		ATF_REQUIRE(imsgbuf_write(pipe) != -1);
		imsg_clear(&imsg);
	}
	takeover_end(&control);
}

/*
 * If the daemon's list of addresses to dial is full, so that the daemon refuses
 * a node's address, the kube process sends that address again later.
 */
TEST(refused_target_is_sent_again)
{
	struct kube_net it = kube_net_new(1);
	const struct ctl_end refusal = {.status = 1, .text = "it is full"};
	const struct ctl_end *answer, done = {0};
	struct takeover control;
	struct imsgbuf *pipe;
	struct host *host = &it.net->hosts[1];
	struct imsg imsg;

	kubeapi_node(it.api, "other", "10.77.0.80");
	kubeapi_pause(it.api);
	host_start(host);
	NET_WAIT(host_log_has(host, "cannot read the "));
	control = takeover_begin(host_process(host, "control"));
	kubeapi_resume(it.api);
	for (unsigned refused = 0; refused < 2;) {
		pipe = next_question(&control, &imsg);
		answer = imsg.hdr.type == CTL_CONNECT ? &refusal : &done;
		refused += imsg.hdr.type == CTL_CONNECT;
		ATF_REQUIRE(imsg_compose(pipe, CTL_END, imsg.hdr.id, -1, answer,
				sizeof(*answer)) == 0);
		ATF_REQUIRE(imsgbuf_write(pipe) != -1);
		imsg_clear(&imsg);
	}
	ATF_CHECK(host_log_has(host, "10.77.0.80: it is full"));
	takeover_end(&control);
}

/*
 * If the kube process reports that another process has misbehaved, the parent
 * restarts that process. But if the kube process has no pipe to that process,
 * the report must be false, so the parent restarts the kube process itself.
 */
TEST(false_accusation_restarts_kube_itself)
{
	struct kube_net it = kube_net_new(1);
	static const enum proc_id procs[] = {PROC_ENGINE, PROC_HTTP, PROC_KUBE};
	struct imsg_pipe message;
	struct takeover kube;
	struct host *host = &it.net->hosts[1];
	pid_t engine;

	host_start(host);
	engine = host_process(host, "engine");
	for (size_t i = 0; i < 3; i++) {
		NET_WAIT(host_process(host, "kube") > 0);
		kube = takeover_begin(host_process(host, "kube"));
		message.proc = procs[i];
		takeover_send(kube.parent, IMSG_PROTOCOL_ERROR, &message,
		    sizeof(message));
		NET_WAIT(host_process(host, "kube") != kube.pid);
		takeover_end(&kube);
	}
	ATF_CHECK_EQ(engine, host_process(host, "engine"));
}

/*
 * If expect-npc is set on a host outside the Kubernetes cluster, the daemon
 * warns that it enforces no network policies, but works otherwise.
 */
TEST(host_outside_cluster_warns_of_no_policies)
{
	struct kube_net it = kube_net_new(1);
	const char *text = cause_words(CAUSE_NO_POLICIES);
	struct host *host;

	host_option(&it.net->hosts[1], "expect-npc", "yes");
	host = net_host(it.net);
	host_option(host, "expect-npc", "yes");
	host_option(host, "metrics", "127.0.0.1:6782");
	host_peer(host, it.net->hosts[1].address);
	kube_net_start(&it);
	NET_WAIT(host_connected(host, &it.net->hosts[1]));
	ATF_CHECK(host_log_has(host, text));
	ATF_CHECK_EQ(0, host_ctl(host, output, sizeof(output), "status"));
	ATF_CHECK_MSG(strstr(output, text) != NULL, "%s", output);
	ATF_CHECK_EQ(1,
	    web_metric(
		web_get(host, "127.0.0.1:6782", "/metrics"), "weaved_warning"));
	/*
	 * The other host is a node of the cluster and enforces network
	 * policies, so it does not give this warning.
	 */
	ATF_CHECK(!host_log_has(&it.net->hosts[1], text));
	ATF_CHECK_EQ(
	    0, host_ctl(&it.net->hosts[1], output, sizeof(output), "status"));
	ATF_CHECK_MSG(strstr(output, text) == NULL, "%s", output);
}
