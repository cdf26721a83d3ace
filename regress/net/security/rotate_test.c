/*
 * The password of running hosts is changed step by step. Connections stay up,
 * and between the first step and the last a host with either password can
 * connect.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"

#define OLD NET_PASSWORD
#define NEW "canary-91be: the password to come"

static char out[8192];

static char *path_of(struct host *, const char *);
static int rotate(struct host *, const char *);
static void require(struct host *, const char *);
static void require_stage(struct host *);
static void refuse(struct host *, const char *, const char *);
static bool is_at(struct host *, const char *);
static void check_files(struct host *, bool, bool, bool);
static uint64_t terminations(struct host *);
static void start_mesh(struct net *, struct pod **);
static void check_untouched(struct net *);
static void kill_and_start(struct pair *, const char *, const char *);
static void reconnect(struct pair *);

static char *
path_of(struct host *host, const char *name)
{
	static char path[256];

	snprintf(path, sizeof(path), "%s/%s", host->directory, name);
	return path;
}

static int
rotate(struct host *host, const char *step)
{
	char command[512];

	snprintf(command, sizeof(command), "password %s", step);
	return host_ctl(host, out, sizeof(out), command);
}

static void
require(struct host *host, const char *step)
{
	ATF_REQUIRE_EQ_MSG(
	    0, rotate(host, step), "host%d %s: %s", host->number, step, out);
}

/*
 * Stages the new password, which weavectl reads from a file and sends to the
 * daemon.
 */
static void
require_stage(struct host *host)
{
	char step[300];

	net_write_file(path_of(host, "wanted"), NEW "\n");
	snprintf(
	    step, sizeof(step), "stage --file %s", path_of(host, "wanted"));
	require(host, step);
	ATF_CHECK(strstr(out, "Rotation: staged") != NULL);
	unlink(path_of(host, "wanted"));
}

static void
refuse(struct host *host, const char *step, const char *why)
{
	ATF_CHECK_EQ_MSG(1, rotate(host, step), "%s: %s", step, out);
	ATF_CHECK_MSG(
	    strstr(out, why) != NULL, "%s: \"%s\" is not why", step, out);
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

static void
check_files(struct host *host, bool new, bool next, bool prev)
{
	char line[128] = "";
	FILE *f = fopen(path_of(host, "password"), "r");

	ATF_REQUIRE(f != NULL);
	ATF_CHECK(fgets(line, sizeof(line), f) != NULL);
	fclose(f);
	ATF_CHECK_STREQ(new ? NEW "\n" : OLD "\n", line);
	ATF_CHECK_EQ(next, access(path_of(host, "password.next"), F_OK) == 0);
	ATF_CHECK_EQ(prev, access(path_of(host, "password.prev"), F_OK) == 0);
}

static uint64_t
terminations(struct host *host)
{
	json_t *root = host_show(host, "report");
	uint64_t count;

	ATF_REQUIRE(root != NULL);
	count = (uint64_t)json_integer_value(json_object_get(
	    json_object_get(root, "Router"), "TerminationCount"));
	json_decref(root);
	return count;
}

static void
start_mesh(struct net *net, struct pod **pods)
{
	for (size_t i = 0; i < 3; i++) {
		struct host *host = net_host(net);

		if (i > 0)
			host_peer(host, net->hosts[0].address);
		host_start(host);
	}
	NET_WAIT(net_full_mesh(net));
	for (size_t i = 0; i < 3; i++)
		pods[i] = net_pod(&net->hosts[i], PAIR_MTU);
	NET_WAIT(net_pings_all(net));
}

/* Requires that no connection has ended since the first call. */
static void
check_untouched(struct net *net)
{
	static uint64_t before[3];

	for (size_t i = 0; i < 3; i++) {
		uint64_t count = terminations(&net->hosts[i]);

		if (before[i] == 0)
			before[i] = count + 1;
		ATF_CHECK_EQ(before[i], count + 1);
	}
	ATF_CHECK(net_full_mesh(net));
	ATF_CHECK(net_pings_all(net));
}

TEST(manual_rotation_keeps_mesh_connected)
{
	static const char *const steps[] = {"stage", "commit", "finish"};
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *unknown_src;
	struct pod *pods[3];

	start_mesh(net, pods);
	check_untouched(net);
	for (size_t step = 0; step < 3; step++) {
		for (size_t i = 0; i < 3; i++) {
			if (step == 0)
				require_stage(&net->hosts[i]);
			else
				require(&net->hosts[i], steps[step]);
			check_untouched(net);
			check_files(
			    &net->hosts[i], step > 0, step == 0, step == 1);
		}
	}
	for (size_t i = 0; i < 3; i++) {
		ATF_CHECK(host_log_has(&net->hosts[i], "password changed"));
		ATF_CHECK(!host_log_has(&net->hosts[i], NEW));
		ATF_CHECK(is_at(&net->hosts[i], "before"));
	}
	require(&net->hosts[0], "status");
	ATF_CHECK(strstr(out, "FormerSessions: end in") != NULL);
	/* The old password is no longer accepted. */
	unknown_src = net_host(net);
	host_peer(unknown_src, net->hosts[0].address);
	host_start(unknown_src);
	NET_WAIT(host_has_cause(unknown_src, CAUSE_PASSWORD));
	NET_WAIT(host_has_cause(&net->hosts[0], CAUSE_PASSWORD));
	ATF_CHECK_EQ(0, host_connections(unknown_src, "established", NULL));
	host_stop(unknown_src);
	snprintf(unknown_src->password, sizeof(unknown_src->password), NEW);
	host_start(unknown_src);
	NET_WAIT(net_full_mesh(net));
	net_check(net);
}

TEST(steps_in_wrong_order_are_refused)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_start(&pair, PAIR_MTU);
	refuse(pair.a, "commit", cause_words(CAUSE_ROTATION_NOT_STAGED));
	refuse(pair.a, "finish", cause_words(CAUSE_ROTATION_NO_FINISH));
	refuse(pair.a, "abort", cause_words(CAUSE_ROTATION_NO_ABORT));
	refuse(pair.a, "abort --hardened", cause_words(CAUSE_NO_HARDENED));
	ATF_CHECK_EQ(2, rotate(pair.a, "stage"));
	ATF_CHECK_EQ(2, rotate(pair.a, "stage --generate -"));
	ATF_CHECK_EQ(2, rotate(pair.a, "commit now"));
	refuse(pair.a, "stage --file /nowhere", "No such file");
	refuse(pair.a, "stage - </dev/null", "the password is empty");
	net_write_file(path_of(pair.a, "wanted"), OLD);
	snprintf(out, sizeof(out), "stage - <%s", path_of(pair.a, "wanted"));
	refuse(pair.a, strdup(out), cause_words(CAUSE_PASSWORD_SAME));
	require_stage(pair.a);
	refuse(pair.a, "finish", cause_words(CAUSE_ROTATION_NOT_COMMITTED));
	refuse(pair.a, "stage --generate", cause_words(CAUSE_ROTATION_STAGED));
	require(pair.a, "commit");
	require(pair.a, "commit");
	refuse(
	    pair.a, "stage --generate", cause_words(CAUSE_ROTATION_UNFINISHED));
	require(pair.a, "abort");
	ATF_CHECK(is_at(pair.a, "staged"));
	check_files(pair.a, false, true, false);
	require(pair.a, "abort");
	ATF_CHECK(is_at(pair.a, "before"));
	check_files(pair.a, false, false, false);
	pair_require(&pair);
	net_check(pair.net);
}

/* Breaks the connection and waits until b has dialled again. */
static void
reconnect(struct pair *pair)
{
	const pid_t old = host_process(pair->b, "engine");
	pid_t new;

	ATF_REQUIRE(old > 0 && kill(old, SIGKILL) == 0);
	/* The time without a connection can be too short to be seen. */
	NET_WAIT((new = host_process(pair->b, "engine")) > 0 && new != old);
	NET_WAIT(host_connected(pair->b, pair->a) &&
	    host_connected(pair->a, pair->b));
}

/*
 * Hosts at different steps of a password rotation can connect, as long as they
 * have a password in common.
 */
TEST(hosts_with_common_password_connect)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_start(&pair, PAIR_MTU);
	require_stage(pair.b);
	reconnect(&pair);
	/* from now on b tries the new password first, then the old one */
	require(pair.b, "commit");
	reconnect(&pair);
	require_stage(pair.a);
	reconnect(&pair);
	require(pair.b, "abort"); /* host b dials with the old password again */
	require(pair.a, "commit");
	reconnect(&pair);
	/* host a now accepts only the new password */
	require(pair.a, "finish");
	reconnect(&pair);
	require(pair.b, "abort"); /* host b now has only the old password */
	kill(host_process(pair.b, "engine"), SIGKILL);
	NET_WAIT(host_has_cause(pair.b, CAUSE_PASSWORD));
	net_check(pair.net);
}

static bool
authenticated_by(struct host *host, const char *which)
{
	char word[32];

	snprintf(word, sizeof(word), " password=%s ", which);
	return host_ctl(host, out, sizeof(out), "peer sessions") == 0 &&
	    strstr(out, word) != NULL;
}

/*
 * A connection that was made with the old password continues after that
 * password is revoked.
 */
TEST(connection_survives_revocation)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_start(&pair, PAIR_MTU);
	require_stage(pair.b);
	require(pair.b, "commit");
	reconnect(&pair);
	ATF_CHECK_MSG(authenticated_by(pair.b, "secondary"), "%s", out);
	require_stage(pair.a);
	require(pair.a, "commit");
	require(pair.b, "finish");
	require(pair.a, "finish");
	NET_WAIT(authenticated_by(pair.b, "primary"));
	net_check(pair.net);
}

/*
 * Kills the parent and starts the daemon again, with this password in its file.
 * Checks that the daemon is then at this step of the rotation.
 */
static void
kill_and_start(struct pair *pair, const char *step, const char *password)
{
	host_kill(pair->b, SIGKILL);
	strlcpy(pair->b->password, password, sizeof(pair->b->password));
	host_start(pair->b);
	ATF_CHECK_MSG(is_at(pair->b, step), "not %s", step);
	NET_WAIT(host_connected(pair->b, pair->a) &&
	    host_connected(pair->a, pair->b));
}

TEST(rotation_step_survives_kill)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_start(&pair, PAIR_MTU);
	require_stage(pair.a);
	require_stage(pair.b);
	kill_and_start(&pair, "staged", OLD);
	require(pair.b, "commit");
	kill_and_start(&pair, "committed", NEW);
	require(pair.b, "abort");
	kill_and_start(&pair, "staged", OLD);
	require(pair.b, "abort");
	kill_and_start(&pair, "before", OLD);
	require_stage(pair.b);
	require(pair.b, "commit");
	require(pair.a, "commit");
	require(pair.b, "finish");
	kill_and_start(&pair, "before", NEW);
	require(pair.a, "finish");
	/*
	 * If the control process dies, the rotation stays at the step that it
	 * has reached.
	 */
	require(pair.b, "stage --generate");
	kill(host_process(pair.b, "control"), SIGKILL);
	NET_WAIT(is_at(pair.b, "staged"));
	require(pair.b, "abort");
	net_check(pair.net);
}

/* A generated password is only in its file and in the parent's memory. */
TEST(generated_password_stays_in_parent)
{
	static const char *const children[] = {"engine", "control", "resolver"};
	struct pair pair = pair_new(NET_ENCRYPTED);
	char generated[128] = "", line[300];
	FILE *f;

	pair_start(&pair, PAIR_MTU);
	require(pair.b, "stage --generate");
	ATF_CHECK(strstr(out, path_of(pair.b, "password.next")) != NULL);
	ATF_REQUIRE((f = fopen(path_of(pair.b, "password.next"), "r")) != NULL);
	ATF_CHECK(fgets(generated, sizeof(generated), f) != NULL);
	fclose(f);
	generated[strcspn(generated, "\n")] = '\0';
	ATF_CHECK_EQ(43, strlen(generated)); /* 256 bits */
	ATF_CHECK(strstr(out, generated) == NULL);
	net_write_file(path_of(pair.a, "wanted"), generated);
	snprintf(line, sizeof(line), "stage - <%s", path_of(pair.a, "wanted"));
	require(pair.a, line);
	for (size_t i = 0; i < 2; i++) {
		struct host *host = i == 0 ? pair.a : pair.b;

		require(host, "commit");
		for (size_t j = 0; j < 3; j++) {
			pid_t pid = host_process(host, children[j]);

			ATF_CHECK_EQ(
			    0, process_memory_has(pid, OLD, strlen(OLD)));
			ATF_CHECK_EQ(0,
			    process_memory_has(
				pid, generated, strlen(generated)));
		}
		ATF_CHECK(process_memory_has(host->pid, OLD, strlen(OLD)) > 0);
		ATF_CHECK(process_memory_has(
			      host->pid, generated, strlen(generated)) > 0);
		require(host, "finish");
		ATF_CHECK_EQ(
		    0, process_memory_has(host->pid, OLD, strlen(OLD)));
		ATF_CHECK(!host_log_has(host, generated));
	}
	pair_require(&pair);
	net_check(pair.net);
}

/*
 * The password can be rotated even if its file is a symbolic link that only
 * another program changes, as in a mounted Kubernetes Secret.
 */
TEST(rotation_works_with_mounted_secret)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	ATF_REQUIRE_EQ(0, symlink("secret", path_of(pair.b, "password")));
	host_option(pair.b, "password-reload", "rotate");
	pair_start(&pair, PAIR_MTU);
	refuse(
	    pair.b, "stage --generate", cause_words(CAUSE_PASSWORD_GENERATED));
	require_stage(pair.b);
	ATF_CHECK(strstr(out, "so it forgets the new password") != NULL);
	require(pair.b, "commit");
	check_files(pair.b, false, false, false);
	refuse(pair.b, "finish", cause_words(CAUSE_PASSWORD_OLD));
	reconnect(&pair);
	require(pair.b, "abort");
	require(pair.b, "abort");
	/*
	 * After another program has changed the password file, a reload stages
	 * and commits the new password.
	 */
	net_write_file(path_of(pair.b, "secret"), NEW "\n");
	kill(pair.b->pid, SIGHUP);
	NET_WAIT(is_at(pair.b, "committed"));
	NET_WAIT(
	    host_log_has(pair.b, "password changed: the new one is in use"));
	NET_WAIT(
	    host_log_has(pair.b, "the key made from the password is ready"));
	reconnect(&pair);
	require_stage(pair.a);
	require(pair.a, "commit");
	require(pair.b, "finish");
	reconnect(&pair);
	pair_require(&pair);
	net_check(pair.net);
}

/*
 * Protocol version 3 can have a password of its own, which is rotated
 * separately.
 */
TEST(hardened_password_rotates_separately)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct host *hosts[] = {pair.a, pair.b};
	char path[256], step[300];
	size_t i;

	host_option(pair.a, "protocol", "mixed");
	host_option(pair.b, "protocol", "mixed");
	snprintf(pair.a->password, sizeof(pair.a->password), "not for these");
	for (i = 0; i < 2; i++) {
		strlcpy(path, path_of(hosts[i], "hardened"), sizeof(path));
		net_write_file(path, OLD "\n");
		host_option(hosts[i], "password-hardened", "%s", path);
	}
	pair_start(&pair, PAIR_MTU);
	for (i = 0; i < 2; i++) {
		net_write_file(path_of(hosts[i], "wanted"), NEW);
		snprintf(step, sizeof(step), "stage --hardened --file %s",
		    path_of(hosts[i], "wanted"));
		require(hosts[i], step);
	}
	require(pair.a, "commit --hardened");
	reconnect(&pair);
	require(pair.b, "commit --hardened");
	require(pair.a, "finish --hardened");
	require(pair.b, "finish --hardened");
	reconnect(&pair);
	ATF_CHECK(is_at(pair.a, "before"));
	pair_require(&pair);
	net_check(pair.net);
}

/*
 * With protocol version 2, the daemon finds out from the peer's first sealed
 * message which password the peer uses.
 */
TEST(version_2_detects_peers_password)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_option(pair.a, "protocol", "weave");
	host_option(pair.b, "protocol", "weave");
	pair_start(&pair, PAIR_MTU);
	require_stage(pair.a);
	require_stage(pair.b);
	reconnect(&pair);
	require(pair.b, "commit");
	reconnect(&pair);
	require(pair.a, "commit");
	require(pair.a, "finish");
	reconnect(&pair);
	require(pair.b, "finish");
	pair_require(&pair);
	net_check(pair.net);
}

TEST(rotation_needs_a_password)
{
	struct pair pair = pair_new(NET_PLAIN);

	host_start(pair.a);
	refuse(pair.a, "stage --generate", cause_words(CAUSE_ROTATION_PLAIN));
	require(pair.a, "status");
	ATF_CHECK_STREQ("", out);
}

/*
 * One host has revoked the old password, but the other never got the new one.
 * Ten minutes after the revocation, their connection ends.
 */
TEST_WITH(revoked_password_ends_connection_after_grace, "timeout", "900")
{
	uint64_t finished, ended;
	struct pair pair;

	if (getenv("SOAK_SECONDS") == NULL)
		atf_tc_skip("takes ten minutes: make soak SOAKS=grace");
	pair = pair_new(NET_ENCRYPTED);
	pair_start(&pair, PAIR_MTU);
	require_stage(pair.a);
	require(pair.a, "commit");
	require(pair.a, "finish");
	finished = net_now();
	ATF_CHECK_MSG(authenticated_by(pair.a, "former"), "%s", out);
	NET_WAIT_LONG(700, terminations(pair.a) > 0);
	ended = net_now();
	printf("ended after %lu ms\n", ended - finished);
	ATF_CHECK(ended - finished >= 600000);
	ATF_CHECK(host_log_has(pair.a, cause_words(CAUSE_RETIRED)));
	ATF_CHECK_EQ(0, host_connections(pair.a, "established", NULL));
	net_check(pair.net);
}
