/*
 * The nodes of a Kubernetes cluster restart one after the other with a new
 * password, as after "kubectl rollout restart". Pods reach each other all the
 * while.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

#define OLD NET_PASSWORD
#define NEW "what the Secret has now"
#define LITERAL "valueFrom:secretKeyRef:name=weave-passwd-new:key=weave-passwd"
#define PLACEHOLDER "your-strong-password-here"

static char out[8192];

static struct host *node(struct net *);
static bool is_at(struct host *, const char *);
static int64_t ends_in(struct host *);
static void restart(struct host *, const char *);
static bool has_file(struct host *);
static bool warns(struct host *, enum cause);

/*
 * Makes a host whose daemon gets the password in WEAVE_PASSWORD, as it does
 * with etc/kubernetes/weaved.yaml.
 */
static struct host *
node(struct net *net)
{
	struct host *host = net_host(net);

	host->variable = true;
	host_option(host, "password-reload", "rotate");
	for (size_t i = 0; i + 1 < net->nhosts; i++)
		host_peer(host, net->hosts[i].address);
	return host;
}

/* The daemon must end at its start, with this advice and without the text. */
static void
check_refusal(struct host *host, const char *advice)
{
	int status;

	host_launch(host);
	NET_WAIT((status = host_ended(host)) != -1);
	ATF_CHECK_EQ(1, status);
	ATF_CHECK(host_log_has(host, "is a public text") &&
	    host_log_has(host, advice));
	ATF_CHECK(!host_log_has(host, host->password));
}

static json_t *
rotation(struct host *host, const char *key)
{
	json_t *root = host_show(host, "password status"), *value;

	ATF_REQUIRE(root != NULL);
	value = json_incref(json_object_get(json_array_get(root, 0), key));
	json_decref(root);
	return value;
}

static bool
is_at(struct host *host, const char *step)
{
	json_t *value = rotation(host, "Step");
	bool is = strcmp(step, json_string_value(value)) == 0;

	json_decref(value);
	return is;
}

/* Returns in how many seconds the sessions with the old password end. */
static int64_t
ends_in(struct host *host)
{
	json_t *value = rotation(host, "FormerSessionsEndIn");
	int64_t seconds = json_integer_value(value);

	json_decref(value);
	return seconds;
}

static void
restart(struct host *host, const char *password)
{
	host_stop(host);
	strlcpy(host->password, password, sizeof(host->password));
	host_start(host);
}

static bool
has_file(struct host *host)
{
	char path[256];

	snprintf(path, sizeof(path), "%s/ctl.password", host->directory);
	return access(path, F_OK) == 0;
}

static bool
warns(struct host *host, enum cause cause)
{
	host_ctl(host, out, sizeof(out), "status");
	return strstr(out, cause_words(cause)) != NULL;
}

/* Returns the member of the host's password in its report for an audit. */
static json_int_t
password_is(struct host *host, const char *key)
{
	json_t *root = host_show(host, "config compliance");
	const json_t *value = json_object_get(
	    json_array_get(json_object_get(root, "Passwords"), 0), key);
	const json_int_t number =
	    json_is_true(value) ? 1 : json_integer_value(value);

	ATF_REQUIRE(value != NULL);
	json_decref(root);
	return number;
}

TEST(password_from_a_variable_keeps_its_date)
{
	struct host *host = node(net_new(NET_ENCRYPTED));
	json_int_t age;

	host_start(host);
	NET_WAIT(password_is(host, "Age") >= 3);
	ATF_CHECK(password_is(host, "MayBeOlder"));
	restart(host, NEW);
	ATF_CHECK(!password_is(host, "MayBeOlder"));
	age = password_is(host, "Age");
	/* The old password comes back, as after a rollback. */
	restart(host, OLD);
	ATF_CHECK(password_is(host, "Age") >= age + 2);
	ATF_CHECK(password_is(host, "MayBeOlder"));
}

TEST(rolling_restart_changes_password)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *unknown_pod;

	for (size_t i = 0; i < 3; i++)
		host_start(node(net));
	NET_WAIT(net_full_mesh(net));
	for (size_t i = 0; i < 3; i++)
		net_pod(&net->hosts[i], PAIR_MTU);
	NET_WAIT(net_pings_all(net));
	for (size_t i = 0; i < 3; i++) {
		restart(&net->hosts[i], NEW);
		ATF_CHECK(host_log_has(&net->hosts[i], "password changed"));
		NET_WAIT(net_full_mesh(net));
		NET_WAIT(net_pings_all(net));
		/*
		 * As long as one node has only the old password, the others
		 * accept that password, too.
		 */
		if (i < 2)
			ATF_CHECK(is_at(&net->hosts[0], "committed") &&
			    warns(&net->hosts[0], CAUSE_ROTATION_UNDER_WAY));
		ATF_CHECK(!warns(&net->hosts[0], CAUSE_REAUTH_REFUSED));
	}
	for (size_t i = 0; i < 3; i++) {
		NET_WAIT(is_at(&net->hosts[i], "before"));
		ATF_CHECK(!host_log_has(&net->hosts[i], NEW));
	}
	ATF_CHECK(net_full_mesh(net));
	ATF_CHECK(net_pings_all(net));
	unknown_pod = node(net);
	host_start(unknown_pod);
	NET_WAIT(host_has_cause(unknown_pod, CAUSE_PASSWORD));
	ATF_CHECK_EQ(0, host_connections(unknown_pod, "established", NULL));
	net_check(net);
}

static void
reload_with(struct host *host, const char *text)
{
	net_write_file(host->file, text);
	ATF_CHECK_EQ(0, host_ctl(host, out, sizeof(out), "config reload"));
}

TEST(saving_of_the_password_follows_a_reload)
{
	static char file[256];
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host;

	host_start(node(net));
	host = net_host(net);
	host_peer(host, net->hosts[0].address);
	snprintf(file, sizeof(file), "%s/weaved.conf", host->directory);
	host->file = file;
	net_write_file(file, "password-reload: replace\n");
	host_start(host);
	NET_WAIT(net_full_mesh(net));
	ATF_CHECK(!has_file(host));
	reload_with(host, "password-reload: rotate\n");
	restart(host, NEW);
	NET_WAIT(net_full_mesh(net));
	ATF_CHECK(has_file(host));
	reload_with(host, "password-reload: replace\n");
	ATF_CHECK(!has_file(host));
}

/*
 * A node that is restarted with a wrong password, which no other node has, is
 * not cut off, because it still accepts its old password for a time. Further
 * restarts do not prolong that time.
 */
TEST(wrong_password_does_not_cut_node_off)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a = node(net), *b = node(net);
	int64_t left;

	host_start(a);
	host_start(b);
	NET_WAIT(net_full_mesh(net));
	NET_WAIT(has_file(b));
	restart(b, "a mistake");
	NET_WAIT(net_full_mesh(net));
	left = ends_in(b);
	ATF_CHECK_MSG(
	    left > 86000 && left <= 86400, "ends in %lld s", (long long)left);
	ATF_CHECK_EQ(0, host_ctl(b, out, sizeof(out), "password status"));
	ATF_CHECK_MSG(
	    strstr(out, "Old: ") != NULL && strstr(out, "Warning") == NULL,
	    "%s", out);
	/*
	 * An abort is refused. Peers can request one, too, and a peer that has
	 * only the old password could otherwise keep that password in use.
	 */
	ATF_CHECK_EQ(1, host_ctl(b, out, sizeof(out), "password abort"));
	NET_WAIT(ends_in(b) < left);
	restart(b, "a mistake");
	NET_WAIT(net_full_mesh(net));
	ATF_CHECK(ends_in(b) < left);
	restart(b, NEW);
	NET_WAIT(net_full_mesh(net));
	ATF_CHECK(ends_in(b) < left);
	restart(b, OLD);
	NET_WAIT(net_full_mesh(net));
	ATF_CHECK(is_at(b, "before"));
	net_check(net);
}

/* An operator can make a host refuse the old password at once. */
TEST(old_password_can_be_revoked_early)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a = node(net), *b = node(net);

	host_start(a);
	host_start(b);
	NET_WAIT(net_full_mesh(net));
	NET_WAIT(has_file(b));
	restart(b, NEW);
	NET_WAIT(net_full_mesh(net));
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(b, out, sizeof(out), "password finish"), "%s", out);
	ATF_CHECK(is_at(b, "before"));
	ATF_CHECK(!has_file(b));
	kill(host_process(b, "engine"), SIGKILL);
	NET_WAIT(host_has_cause(b, CAUSE_PASSWORD));
	ATF_CHECK(!host_connected(a, b));
	/*
	 * Host b has given up the old password for good: it does not accept
	 * that password after a restart either. So host a must get the new one,
	 * too.
	 */
	restart(b, NEW);
	ATF_CHECK(is_at(b, "before"));
	restart(a, NEW);
	NET_WAIT(net_full_mesh(net));
	NET_WAIT(has_file(b));
	ATF_CHECK_EQ_MSG(0, host_ctl(b, out, sizeof(out), "reset"), "%s", out);
	NET_WAIT(host_ended(b) != -1);
	ATF_CHECK(!has_file(b));
	net_check(net);
}

/* A guide's "kubectl set env" sets the reference to the Secret as a text. */
TEST(literal_secret_reference_is_reported)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a = node(net), *b = node(net), *unknown_pod;

	host_start(a);
	host_start(b);
	NET_WAIT(net_full_mesh(net));
	for (int i = 0; i < 2; i++) {
		restart(a, LITERAL);
		restart(b, LITERAL);
		NET_WAIT(net_full_mesh(net));
		ATF_CHECK(!host_log_has(a, "password changed"));
		ATF_CHECK(host_log_has(a, "kubectl weave password rotate"));
		ATF_CHECK_EQ(0, host_ctl(a, out, sizeof(out), "config reload"));
		ATF_CHECK(warns(a, CAUSE_PASSWORD_KEPT));
		ATF_CHECK(strstr(out, "kubectl weave password rotate") != NULL);
	}
	unknown_pod = node(net);
	strlcpy(unknown_pod->password, LITERAL, sizeof(unknown_pod->password));
	check_refusal(unknown_pod, "kubectl weave password rotate");
	/* The right command continues the rotation. */
	restart(a, NEW);
	NET_WAIT(host_connected(a, b));
	ATF_CHECK(is_at(a, "committed"));
	ATF_CHECK(!warns(a, CAUSE_PASSWORD_KEPT));
}

TEST(plain_host_neither_starts_with_a_placeholder_nor_changes_to_one)
{
	struct host *a = net_host(net_new(NET_ENCRYPTED));
	char path[256];

	strlcpy(a->password, PLACEHOLDER, sizeof(a->password));
	check_refusal(a, "/dev/urandom");
	net_run(a->ns,
	    "WEAVE_PASSWORD=" PLACEHOLDER " %s -n -f /dev/null 2>said; "
	    "test $? = 1 && grep -q 'is a public text' said",
	    net_program("weaved"));
	strlcpy(a->password, NEW, sizeof(a->password));
	host_start(a);
	snprintf(path, sizeof(path), "%s/password", a->directory);
	net_write_file(path, PLACEHOLDER);
	ATF_CHECK_EQ(0, host_ctl(a, out, sizeof(out), "config reload"));
	ATF_CHECK(warns(a, CAUSE_PASSWORD_KEPT));
	net_run(a->ns,
	    "%s -s %s/ctl password stage --file %s 2>&1 | grep -qF '%s'",
	    net_program("weavectl"), a->directory, path,
	    cause_words(CAUSE_ROTATION_PUBLIC));
	net_write_file(path, NEW);
	ATF_CHECK_EQ(0, host_ctl(a, out, sizeof(out), "config reload"));
	ATF_CHECK(!warns(a, CAUSE_PASSWORD_KEPT));
}
