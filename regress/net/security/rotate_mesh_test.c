/*
 * One host rotates the password of a whole mesh under constant traffic. No
 * connection ends and no packet is lost. Whatever process is killed meanwhile,
 * the rotation can be completed or undone.
 */
#include <sys/socket.h>
#include <sys/wait.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"

#define HOSTS 5
#define NEW "canary-5f0c: the password of tomorrow"
#define PACKETS_MAX 200000

static char out[16384];

/* Numbered packets from one pod to the next. */
struct flow {
	int from;
	int to;
	struct sockaddr_in sin;
	uint32_t sent;
	uint32_t got;
	uint32_t twice;
	uint8_t seen[PACKETS_MAX];
};
static struct flow flows[HOSTS];

static char *path_of(struct host *, const char *);
static struct net *start_mesh(void);
static pid_t begin(struct host *, const char *);
static bool ended(pid_t, int *);
static void flows_open(struct net *);
static void flows_pass(void);
static void flows_close(void);
static void restart(struct host *);
static bool has_password(struct host *, const char *);
static bool is_at(struct host *, const char *);

static char *
path_of(struct host *host, const char *name)
{
	static char path[256];

	snprintf(path, sizeof(path), "%s/%s", host->directory, name);
	return path;
}

static struct net *
start_mesh(void)
{
	struct net *net = net_new(NET_ENCRYPTED);

	for (size_t i = 0; i < HOSTS; i++) {
		struct host *host = net_host(net);

		if (i > 0)
			host_peer(host, net->hosts[0].address);
		host_start(host);
	}
	NET_WAIT_LONG(120, net_full_mesh(net));
	for (size_t i = 0; i < HOSTS; i++)
		net_pod(&net->hosts[i], PAIR_MTU);
	NET_WAIT(net_pings_all(net));
	return net;
}

/*
 * Runs "weavectl rotate-key" in another process, whose exit status is that of
 * weavectl.
 */
static pid_t
begin(struct host *host, const char *arguments)
{
	char command[400];
	pid_t pid;

	snprintf(command, sizeof(command), "password %s", arguments);
	if ((pid = net_fork()) == 0) {
		int status = host_ctl(host, out, sizeof(out), command);

		fprintf(stderr, "%s: %d: %s\n", command, status, out);
		_exit(status);
	}
	return pid;
}

static bool
ended(pid_t pid, int *status)
{
	if (waitpid(pid, status, WNOHANG) != pid)
		return false;
	*status = WIFEXITED(*status) ? WEXITSTATUS(*status) : -1;
	return true;
}

static void
flows_open(struct net *net)
{
	for (size_t i = 0; i < HOSTS; i++) {
		struct flow *flow = &flows[i];
		struct pod *to = &net->pods[(i + 1) % HOSTS];

		memset(flow, 0, sizeof(*flow));
		flow->from = traffic_udp(&net->pods[i], 0);
		flow->to = traffic_udp(to, TRAFFIC_PORT);
		flow->sin.sin_family = AF_INET;
		flow->sin.sin_port = htons(TRAFFIC_PORT);
		ATF_REQUIRE_EQ(
		    1, inet_pton(AF_INET, to->address, &flow->sin.sin_addr));
	}
}

static void
flows_pass(void)
{
	uint8_t packet[200];
	uint32_t number;
	ssize_t n;

	for (size_t i = 0; i < HOSTS; i++) {
		struct flow *flow = &flows[i];

		watch_fill(packet, sizeof(packet));
		memcpy(packet + sizeof(packet) - sizeof(flow->sent),
		    &flow->sent, sizeof(flow->sent));
		if (flow->sent < PACKETS_MAX &&
		    sendto(flow->from, packet, sizeof(packet), 0,
			(struct sockaddr *)&flow->sin,
			sizeof(flow->sin)) == (ssize_t)sizeof(packet))
			flow->sent++;
		while ((n = recv(flow->to, packet, sizeof(packet),
			    MSG_DONTWAIT)) > 0) {
			memcpy(&number, packet + n - sizeof(number),
			    sizeof(number));
			ATF_REQUIRE(n == 200 && number < flow->sent);
			flow->got += flow->seen[number] == 0;
			flow->twice += flow->seen[number] != 0;
			flow->seen[number] = 1;
		}
	}
}

static void
flows_close(void)
{
	uint64_t end = net_now() + 5000;
	bool all = false;

	while (!all && net_now() < end) {
		struct flow copy;

		net_pause();
		all = true;
		for (size_t i = 0; i < HOSTS; i++) {
			copy.sent = flows[i].sent;
			all = all && flows[i].got == copy.sent;
		}
		for (size_t i = 0; i < HOSTS && !all; i++) {
			uint8_t packet[200];
			uint32_t number;
			ssize_t n;

			while ((n = recv(flows[i].to, packet, sizeof(packet),
				    MSG_DONTWAIT)) > 0) {
				memcpy(&number, packet + n - sizeof(number),
				    sizeof(number));
				flows[i].got += flows[i].seen[number] == 0;
				flows[i].twice += flows[i].seen[number] != 0;
				flows[i].seen[number] = 1;
			}
		}
	}
	for (size_t i = 0; i < HOSTS; i++) {
		ATF_CHECK(flows[i].sent > 1000);
		ATF_CHECK_EQ(flows[i].sent, flows[i].got);
		ATF_CHECK_EQ(0, flows[i].twice);
		close(flows[i].from);
		close(flows[i].to);
	}
}

/* Kills the daemon and starts it again, with its password file unchanged. */
static void
restart(struct host *host)
{
	FILE *f = fopen(path_of(host, "password"), "r");

	host_kill(host, SIGKILL);
	ATF_REQUIRE(f != NULL);
	ATF_REQUIRE(fgets(host->password, sizeof(host->password), f) != NULL);
	fclose(f);
	host->password[strcspn(host->password, "\n")] = '\0';
	host_start(host);
}

static bool
has_password(struct host *host, const char *password)
{
	char line[128] = "";
	FILE *f = fopen(path_of(host, "password"), "r");

	ATF_REQUIRE(f != NULL);
	ATF_CHECK(fgets(line, sizeof(line), f) != NULL);
	fclose(f);
	line[strcspn(line, "\n")] = '\0';
	return strcmp(line, password) == 0 &&
	    access(path_of(host, "password.next"), F_OK) == -1 &&
	    access(path_of(host, "password.prev"), F_OK) == -1;
}

static bool
is_at(struct host *host, const char *step)
{
	json_t *root = host_show(host, "password status");
	bool is = root != NULL &&
	    strcmp(step,
		json_string_value(
		    json_object_get(json_array_get(root, 0), "Step"))) == 0;

	json_decref(root);
	return is;
}

TEST(rotation_ends_no_connection)
{
	struct net *net = start_mesh();
	uint64_t before[HOSTS], reauths = 0;
	char arguments[300];
	struct host *late;
	int status = -1;
	pid_t pid;

	for (size_t i = 0; i < HOSTS; i++)
		before[i] = host_counter(&net->hosts[i], "mesh.terminations");
	net_write_file(path_of(&net->hosts[2], "wanted"), NEW "\n");
	snprintf(arguments, sizeof(arguments), "rotate --mesh --file %s",
	    path_of(&net->hosts[2], "wanted"));
	flows_open(net);
	for (int i = 0; i < 500; i++) {
		flows_pass();
		usleep(1000);
	}
	pid = begin(&net->hosts[2], arguments);
	for (uint64_t end = net_now() + 200000;
	    !ended(pid, &status) && net_now() < end; usleep(1000))
		flows_pass();
	ATF_CHECK_EQ(0, status);
	/*
	 * Within seconds, all connections authenticate again with the new
	 * password.
	 */
	for (uint64_t end = net_now() + 60000;
	    reauths < HOSTS * (HOSTS - 1) / 2 && net_now() < end;) {
		uint64_t pause = net_now() + 500;

		while (net_now() < pause) {
			flows_pass();
			usleep(1000);
		}
		reauths = 0;
		for (size_t i = 0; i < HOSTS; i++)
			reauths += host_counter(&net->hosts[i], "mesh.reauths");
		/* each reauthentication is counted at both ends */
		reauths /= 2;
	}
	ATF_CHECK(reauths >= HOSTS * (HOSTS - 1) / 2);
	flows_close();
	for (size_t i = 0; i < HOSTS; i++) {
		ATF_CHECK(has_password(&net->hosts[i], NEW));
		ATF_CHECK(is_at(&net->hosts[i], "before"));
		ATF_CHECK_EQ(before[i],
		    host_counter(&net->hosts[i], "mesh.terminations"));
		ATF_CHECK_EQ(
		    0, host_counter(&net->hosts[i], "mesh.reauths.failed"));
	}
	/*
	 * A new host can join with the new password, but not with the old one.
	 */
	late = net_host(net);
	host_peer(late, net->hosts[0].address);
	host_start(late);
	NET_WAIT(host_has_cause(late, CAUSE_PASSWORD));
	host_stop(late);
	strlcpy(late->password, NEW, sizeof(late->password));
	host_start(late);
	NET_WAIT_LONG(120, host_connected(late, &net->hosts[1]));
	net_check(net);
}

/*
 * Kills random processes at random moments during a rotation. Then another host
 * completes the rotation or undoes it.
 */
static void
killed(unsigned seed)
{
	static const char *const processes[] = {"parent", "engine", "control"};
	struct net *net = start_mesh();
	char arguments[300];
	int status;
	pid_t pid;

	srandom(seed);
	net_write_file(path_of(&net->hosts[0], "wanted"), NEW "\n");
	snprintf(arguments, sizeof(arguments), "rotate --mesh --file %s",
	    path_of(&net->hosts[0], "wanted"));
	pid = begin(&net->hosts[0], arguments);
	for (int i = 0; i < 4; i++) {
		struct host *host = &net->hosts[random() % HOSTS];
		const char *process = processes[random() % 3];
		pid_t victim = host_process(host, process);

		usleep((useconds_t)(random() % 1500000));
		if (strcmp(process, "parent") == 0)
			restart(host);
		else if (victim > 0)
			kill(victim, SIGKILL);
	}
	NET_WAIT_LONG(200, ended(pid, &status));
	NET_WAIT_LONG(120, net_full_mesh(net));
	/*
	 * Let one host after another try to complete or abort the rotation: for
	 * a while, nodes may still obey only the host that led it before.
	 */
	for (int tries = 0; tries < 6; tries++) {
		struct host *host = &net->hosts[(tries + 1) % HOSTS];
		bool old = true, new = true;

		for (size_t i = 0; i < HOSTS; i++) {
			new = new && has_password(&net->hosts[i], NEW);
			old = old && has_password(&net->hosts[i], NET_PASSWORD);
		}
		if (old || new)
			break;
		if (host_ctl(host, out, sizeof(out),
			seed % 2 == 0 ? "rotate-key --mesh"
				      : "password abort --mesh") != 0)
			fprintf(stderr, "%s\n", out);
		ATF_REQUIRE(tries < 5);
	}
	for (size_t i = 0; i < HOSTS; i++)
		ATF_CHECK(is_at(&net->hosts[i], "before"));
	NET_WAIT_LONG(120, net_full_mesh(net));
	NET_WAIT(net_pings_all(net));
	net_check(net);
}

TEST(rotation_completes_after_kills)
{
	killed(2);
}

TEST(rotation_is_undone_after_kills)
{
	killed(3);
}

/*
 * If a host is down, the rotation's error names it, and --force goes on without
 * it. unit/parent/rotation/rotation_test checks that without --force the
 * rotation waits for a minute and then stops.
 */
TEST(missing_host_is_named_and_force_skips_it)
{
	struct net *net = start_mesh();

	host_stop(&net->hosts[4]);
	ATF_CHECK_EQ(1,
	    host_ctl(
		&net->hosts[1], out, sizeof(out), "password status --mesh"));
	ATF_CHECK_MSG(strstr(out, "(host5)") != NULL, "%s", out);
	ATF_CHECK_MSG(strstr(out, cause_words(CAUSE_MESH_FORCE)) != NULL &&
		strstr(out, net->hosts[4].name) != NULL,
	    "%s", out);
	ATF_CHECK_EQ_MSG(0,
	    host_ctl(&net->hosts[1], out, sizeof(out),
		"password stage --mesh --force --generate"),
	    "%s", out);
	ATF_CHECK_MSG(strstr(out, "(host5): left out") != NULL, "%s", out);
	for (size_t i = 0; i < HOSTS - 1; i++)
		ATF_CHECK(is_at(&net->hosts[i], "staged"));
	/*
	 * The missing host returns with the old password. Any other host can
	 * then complete the rotation.
	 */
	host_start(&net->hosts[4]);
	NET_WAIT_LONG(120, net_full_mesh(net));
	ATF_CHECK_EQ_MSG(0,
	    host_ctl(&net->hosts[3], out, sizeof(out), "rotate-key --mesh"),
	    "%s", out);
	for (size_t i = 0; i < HOSTS; i++) {
		ATF_CHECK(is_at(&net->hosts[i], "before"));
		ATF_CHECK(!has_password(&net->hosts[i], NET_PASSWORD));
	}
	net_check(net);
}

/* A rotation does not wait for a host that has left the mesh by a reset. */
TEST(departed_host_is_not_awaited)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a = net_host(net), *b = net_host(net), *c = net_host(net);

	host_peer(b, a->address);
	host_peer(c, a->address);
	for (size_t i = 0; i < 3; i++)
		host_start(&net->hosts[i]);
	NET_WAIT(net_full_mesh(net));
	ATF_CHECK_EQ(0, host_ctl(c, out, sizeof(out), "reset"));
	NET_WAIT(host_ended(c) != -1);
	NET_WAIT(host_connections(b, "established", NULL) == 1);
	ATF_CHECK_EQ_MSG(0,
	    host_ctl(a, out, sizeof(out), "password status --mesh"), "%s", out);
	ATF_CHECK_MSG(strstr(out, c->name) == NULL, "%s", out);
	ATF_CHECK_MSG(strstr(out, "(host2) before") != NULL, "%s", out);
	ATF_CHECK_EQ_MSG(0,
	    host_ctl(b, out, sizeof(out), "rotate-key --mesh --generate"), "%s",
	    out);
	ATF_CHECK(!has_password(a, NET_PASSWORD));
}

/*
 * If a host has mesh-rotation off, the rotation fails, names that host, and
 * leaves the old password in place.
 */
TEST(host_with_rotation_off_fails_rotation)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_option(pair.b, "mesh-rotation", "no");
	pair_start(&pair, PAIR_MTU);
	ATF_CHECK_EQ(1,
	    host_ctl(pair.a, out, sizeof(out), "rotate-key --mesh --generate"));
	ATF_CHECK_MSG(strstr(out, "(mesh-rotation no") != NULL, "%s", out);
	ATF_CHECK(has_password(pair.a, NET_PASSWORD));
	ATF_CHECK(has_password(pair.b, NET_PASSWORD));
	net_check(pair.net);
}

/*
 * If the operator has just replaced the passwords by hand, the connections are
 * still authenticated with the old password. They authenticate again before the
 * rotation starts.
 */
TEST(rotation_follows_manual_replacement)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct host *hosts[] = {pair.a, pair.b};

	pair_start(&pair, PAIR_MTU);
	for (size_t i = 0; i < 2; i++) {
		net_write_file(path_of(hosts[i], "password"), NEW "\n");
		ATF_REQUIRE_EQ_MSG(0,
		    host_ctl(hosts[i], out, sizeof(out), "config reload"), "%s",
		    out);
	}
	for (size_t i = 0; i < 2; i++)
		NET_WAIT(host_log_has(hosts[i],
		    "the key made from the "
		    "password is ready"));
	for (size_t i = 0; i < 2; i++)
		ATF_CHECK_EQ_MSG(0,
		    host_ctl(hosts[i], out, sizeof(out),
			"rotate-key --mesh --generate"),
		    "%s", out);
	ATF_CHECK(!has_password(pair.a, NEW));
	ATF_CHECK(!has_password(pair.b, NEW));
	pair_require(&pair);
	net_check(pair.net);
}
