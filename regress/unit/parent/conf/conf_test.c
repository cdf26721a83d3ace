/*
 * Tests how weaved.conf is read. Each file in good/ and bad/ has its expected
 * result beside it; for good/, only what differs from the defaults. Other tests
 * check the precedence of the sources, and the examples in the manual and in
 * etc/.
 */
#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <atf-c.h>

#include "weaved/parent/conf/conf.h"

#define TEXT_MAX (4 * CONF_FILE_MAX)

static char *source_path(const char *);
static char *file_read(const char *);
static struct conf *source_load(const struct conf_source *);
static struct conf *text_load(const char *);
static char *conf_text(const struct conf *);
static void conf_expect(struct conf *, const char *);
static void source_expect_error(const struct conf_source *, const char *);
static void reload_expect(const char *, const char *, const char *);
static size_t each_file(const char *, void (*)(const char *));
static bool has_line(const char *, const char *);
static char *defaults_text(void);
static void good_check(const char *);
static void bad_check(const char *);
static void fix_point_check(const char *);
static bool example_next(char **, char *);

static char *
source_path(const char *name)
{
	const char *top = getenv("WEAVED_SRCDIR");
	char *path;

	ATF_REQUIRE_MSG(top != NULL, "WEAVED_SRCDIR is not set");
	ATF_REQUIRE(asprintf(&path, "%s/%s", top, name) != -1);
	return path;
}

static char *
file_read(const char *path)
{
	char *text = malloc(TEXT_MAX);
	FILE *f = fopen(path, "r");
	size_t len;

	ATF_REQUIRE(text != NULL);
	ATF_REQUIRE_MSG(f != NULL, "cannot open %s", path);
	len = fread(text, 1, TEXT_MAX - 1, f);
	text[len] = '\0';
	fclose(f);
	return text;
}

static struct conf *
source_load(const struct conf_source *source)
{
	char error[CONF_ERROR_MAX] = "";
	struct conf *conf = conf_load(source, error);

	ATF_REQUIRE_MSG(conf != NULL, "%s", error);
	return conf;
}

static struct conf *
text_load(const char *text)
{
	char error[CONF_ERROR_MAX] = "";
	struct conf *conf =
	    conf_parse_buffer("text", text, strlen(text), error);

	ATF_REQUIRE_MSG(conf != NULL, "%s in\n%s", error, text);
	return conf;
}

static char *
conf_text(const struct conf *conf)
{
	char *text;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	ATF_REQUIRE(out != NULL);
	ATF_REQUIRE_EQ(0, conf_print(conf, out));
	ATF_REQUIRE_EQ(0, fclose(out));
	return text;
}

/*
 * Requires that conf, printed in the canonical form, contains the given lines.
 * Frees conf.
 */
static void
conf_expect(struct conf *conf, const char *line)
{
	char *text = conf_text(conf);

	ATF_CHECK_MSG(
	    strstr(text, line) != NULL, "no \"%s\" in\n%s", line, text);
	free(text);
	conf_free(conf);
}

static void
source_expect_error(const struct conf_source *source, const char *wanted)
{
	char error[CONF_ERROR_MAX] = "";
	struct conf *conf = conf_load(source, error);

	ATF_CHECK_MSG(conf == NULL, "accepted, wanted: %s", wanted);
	ATF_CHECK_STREQ(wanted, error);
	conf_free(conf);
}

/*
 * Calls check() with the path of each *.conf in a directory, and returns how
 * many of these files there are.
 */
static size_t
each_file(const char *directory, void (*check)(const char *))
{
	char *top = source_path(directory), *path;
	DIR *dir = opendir(top);
	struct dirent *entry;
	size_t n = 0;

	ATF_REQUIRE_MSG(dir != NULL, "cannot open %s", top);
	while ((entry = readdir(dir)) != NULL) {
		size_t len = strlen(entry->d_name);

		if (len < 5 || strcmp(entry->d_name + len - 5, ".conf") != 0)
			continue;
		ATF_REQUIRE(asprintf(&path, "%s/%s", top, entry->d_name) != -1);
		check(path);
		free(path);
		n++;
	}
	closedir(dir);
	free(top);
	return n;
}

/*
 * Reads the expected result of the test file "path". The result is in the file
 * whose name has the given suffix instead of ".conf".
 */
static char *
expected_read(const char *path, const char *suffix)
{
	char *name, *text;

	ATF_REQUIRE(asprintf(&name, "%.*s%s", (int)strlen(path) - 5, path,
			suffix) != -1);
	text = file_read(name);
	free(name);
	return text;
}

/* Returns true if "line", which has no newline, is a whole line of "text". */
static bool
has_line(const char *text, const char *line)
{
	size_t len = strlen(line);

	for (const char *s = text; (s = strstr(s, line)) != NULL; s++)
		if ((s == text || s[-1] == '\n') && s[len] == '\n')
			return true;
	return false;
}

/* Prints the defaults. The nickname has none that is the same on all hosts. */
static char *
defaults_text(void)
{
	struct conf *conf = text_load("nickname: no-default");
	char *text = conf_text(conf);

	conf_free(conf);
	return text;
}

static void
good_check(const char *path)
{
	struct conf_source source = {.file = path};
	struct conf *conf = source_load(&source);
	char *wanted = expected_read(path, ".out"), *usual = defaults_text();
	char *text = conf_text(conf), *rest = text, *line;
	char *got = calloc(1, strlen(text) + 1);

	ATF_REQUIRE(got != NULL);
	while ((line = strsep(&rest, "\n"))[0] != '\0')
		if (!has_line(usual, line))
			strcat(strcat(got, line), "\n");
	ATF_CHECK_MSG(strcmp(wanted, got) == 0, "%s gives\n%s", path, got);
	free(got);
	free(text);
	free(usual);
	free(wanted);
	conf_free(conf);
}

static void
fix_point_check(const char *path)
{
	struct conf_source source = {.file = path};
	struct conf *conf = source_load(&source), *again;
	char error[CONF_ERROR_MAX], *text = conf_text(conf), *text_again;

	again = text_load(text);
	text_again = conf_text(again);
	ATF_CHECK_STREQ(text, text_again);
	ATF_CHECK(conf_can_reload(conf, again, error));
	free(text);
	free(text_again);
	conf_free(conf);
	conf_free(again);
}

static void
bad_check(const char *path)
{
	struct conf_source source = {.file = path};
	char *cause = expected_read(path, ".err"), *wanted;

	cause[strcspn(cause, "\n")] = '\0';
	ATF_REQUIRE(asprintf(&wanted, "%s:%s", path, cause) != -1);
	source_expect_error(&source, wanted);
	free(wanted);
	free(cause);
}

ATF_TC_WITHOUT_HEAD(good);
ATF_TC_BODY(good, tc)
{
	ATF_CHECK(each_file("regress/conf/good", good_check) > 0);
}

ATF_TC_WITHOUT_HEAD(fix_point);
ATF_TC_BODY(fix_point, tc)
{
	ATF_CHECK(each_file("regress/conf/good", fix_point_check) > 0);
}

ATF_TC_WITHOUT_HEAD(bad);
ATF_TC_BODY(bad, tc)
{
	ATF_CHECK(each_file("regress/conf/bad", bad_check) > 0);
}

ATF_TC_WITHOUT_HEAD(bad_file);
ATF_TC_BODY(bad_file, tc)
{
	char error[CONF_ERROR_MAX], *large = calloc(1, CONF_FILE_MAX + 2);
	FILE *f = fopen("large.conf", "w");

	ATF_REQUIRE(f != NULL && large != NULL);
	memset(large, '#', CONF_FILE_MAX + 1);
	fputs(large, f);
	fclose(f);
	source_expect_error(&(struct conf_source){.file = "large.conf"},
	    "large.conf: larger than 65536 bytes");
	source_expect_error(
	    &(struct conf_source){.file = "/"}, "/: is a directory");
	source_expect_error(&(struct conf_source){.file = "none.conf"},
	    "none.conf: No such file or directory");
	source_expect_error(&(struct conf_source){.file = "/dev/zero"},
	    "/dev/zero: larger than 65536 bytes");
	ATF_CHECK(
	    conf_parse_buffer("b", large, CONF_FILE_MAX + 1, error) == NULL);
	ATF_CHECK_STREQ("b:1: larger than 65536 bytes", error);
	free(large);
}

/* A newline in a file name is escaped in the error message. */
ATF_TC_WITHOUT_HEAD(one_line);
ATF_TC_BODY(one_line, tc)
{
	char error[CONF_ERROR_MAX];

	ATF_CHECK(conf_parse_buffer("a\nb", "x: 1", 4, error) == NULL);
	ATF_CHECK_STREQ("a\\nb:1: unknown setting \"x\"", error);
}

/* The file "defaults" has those of the releases, which must never change. */
ATF_TC_WITHOUT_HEAD(released_defaults);
ATF_TC_BODY(released_defaults, tc)
{
	char *path = source_path("regress/conf/defaults");
	char *wanted = file_read(path), *rest = wanted, *line;
	char *usual = defaults_text();

	ATF_CHECK(wanted[0] != '\0');
	while ((line = strsep(&rest, "\n"))[0] != '\0')
		ATF_CHECK_MSG(has_line(usual, line), "no longer %s", line);
	free(usual);
	free(wanted);
	free(path);
}

ATF_TC_WITHOUT_HEAD(defaults);
ATF_TC_BODY(defaults, tc)
{
	struct conf_source source = {.file = "/dev/null"};
	struct conf *conf = source_load(&source);
	char host[NICKNAME_MAX] = "";

	ATF_REQUIRE_EQ(0, gethostname(host, sizeof(host) - 1));
	ATF_CHECK_STREQ("weave", conf->set.mesh);
	ATF_CHECK_EQ(CONF_PROTOCOL_HARDENED, conf->set.protocol);
	ATF_CHECK_EQ(PEERNAME_UNKNOWN, conf->set.name);
	ATF_CHECK_STREQ(host, conf->set.nickname);
	ATF_CHECK(conf->set.listen.automatic);
	ATF_CHECK_EQ(6783, conf->set.port);
	ATF_CHECK_EQ(0, conf->npeers);
	ATF_CHECK(conf->set.discovery);
	ATF_CHECK_EQ(200, conf->set.connection_limit);
	ATF_CHECK_EQ(CONF_ENCRYPTION_REQUIRED, conf->set.encryption);
	ATF_CHECK_EQ(CONF_CIPHER_AUTO, conf->set.cipher);
	ATF_CHECK(conf->password_file == NULL);
	ATF_CHECK(!conf->password_file_option);
	ATF_CHECK_EQ(0, conf->set.ntrusted);
	ATF_CHECK_STREQ("weave", conf->set.bridge);
	ATF_CHECK_EQ(1376, conf->set.mtu);
	ATF_CHECK_EQ(CONF_SANDBOX_REQUIRED, conf->set.sandbox);
	ATF_CHECK_STREQ("/run/weaved/weaved.sock", conf->control_socket);
	ATF_CHECK_STREQ("/var/lib/weaved", conf->state_directory);
	ATF_CHECK_EQ(LOGLEVEL_INFO, conf->set.log);
	conf_free(conf);
}

#define ENVIRONMENT(...)                                          \
	.environment = (char *const *)(uintptr_t)(const char *[]) \
	{                                                         \
		"PATH=/bin", __VA_ARGS__, NULL                    \
	}

static const char *
precedence_file(void)
{
	FILE *f = fopen("a.conf", "w");

	ATF_REQUIRE(f != NULL);
	fputs("mtu: 1000\nconnection-limit: 10\npeers: [file]\n"
	      "password-file: /file\nport: 7000\n",
	    f);
	fclose(f);
	return "a.conf";
}

ATF_TC_WITHOUT_HEAD(environment_over_file);
ATF_TC_BODY(environment_over_file, tc)
{
	struct conf_source source = {.file = precedence_file(),
	    ENVIRONMENT("WEAVE_MTU=2000", "CONN_LIMIT=20",
		"KUBE_PEERS= 10.0.1.1,10.0.1.2  10.0.1.3, ")};

	conf_expect(source_load(&source), "mtu: 2000\n");
	conf_expect(source_load(&source), "connection-limit: 20\n");
	conf_expect(source_load(&source),
	    "peers:\n  - \"10.0.1.1\"\n  - \"10.0.1.2\"\n"
	    "  - \"10.0.1.3\"\ndiscovery");
}

ATF_TC_WITHOUT_HEAD(empty_environment_is_unset);
ATF_TC_BODY(empty_environment_is_unset, tc)
{
	struct conf_source source = {.file = precedence_file(),
	    ENVIRONMENT("WEAVE_MTU=", "CONN_LIMIT=", "KUBE_PEERS=", "HOSTNAME=",
		"EXTRA_ARGS=")};

	conf_expect(source_load(&source), "mtu: 1000\n");
	conf_expect(source_load(&source), "connection-limit: 10\n");
	conf_expect(source_load(&source), "peers:\n  - file\ndiscovery");
}

ATF_TC_WITHOUT_HEAD(options_over_environment);
ATF_TC_BODY(options_over_environment, tc)
{
	const char *options[] = {"mtu=3000", "mtu=4000", "peers=a", "peers=b,c",
	    "trusted-subnets=10.0.0.0/8,10.1.0.0/16", "connection-limit=40"};
	struct conf_source source = {.file = precedence_file(),
	    .options = options,
	    .noptions = 6,
	    ENVIRONMENT("WEAVE_MTU=2000", "CONN_LIMIT=20",
		"KUBE_PEERS=10.0.1.1", "EXTRA_ARGS=--mtu=2500 10.0.1.2")};

	conf_expect(source_load(&source), "mtu: 4000\n");
	conf_expect(source_load(&source), "port: 7000\n");
	conf_expect(source_load(&source), "connection-limit: 40\n");
	conf_expect(source_load(&source), "peers:\n  - b\n  - c\ndiscovery");
	conf_expect(source_load(&source),
	    "trusted-subnets:\n  - 10.0.0.0/8\n  - 10.1.0.0/16\nbridge");
}

ATF_TC_WITHOUT_HEAD(operands_are_added);
ATF_TC_BODY(operands_are_added, tc)
{
	const char *peers[] = {"x", "file", "y:7000"};
	const char *options[] = {"peers="};
	char *environment[] = {strdup("KUBE_PEERS=env"), NULL};
	struct conf_source source = {
	    .file = precedence_file(), .peers = peers, .npeers = 3};

	conf_expect(source_load(&source),
	    "peers:\n  - file\n  - x\n  - y:7000\ndiscovery");
	source.environment = environment;
	conf_expect(source_load(&source),
	    "peers:\n  - env\n  - x\n  - file\n  - y:7000\ndiscovery");
	source.options = options;
	source.noptions = 1;
	conf_expect(source_load(&source),
	    "peers:\n  - x\n  - file\n  - y:7000\ndiscovery");
}

/*
 * Each environment variable of Weave Net that sets a key, with the
 * configuration that results.
 */
ATF_TC_WITHOUT_HEAD(environment_of_weave);
ATF_TC_BODY(environment_of_weave, tc)
{
	static const struct {
		const char *variable;
		const char *wanted;
	} good[] = {
	    {"CONN_LIMIT=7", "connection-limit: 7\n"},
	    {"EXPECT_NPC=1", "expect-npc: yes\n"},
	    {"EXPECT_NPC=true", "expect-npc: yes\n"},
	    {"EXPECT_NPC=0", "expect-npc: no\n"},
	    {"EXPECT_NPC=no", "expect-npc: no\n"},
	    {"EXPECT_NPC=False", "expect-npc: no\n"},
	    {"HOSTNAME=node-1.example.org", "nickname: node-1.example.org\n"},
	    {"IPALLOC_INIT=consensus=3", "ipalloc-init: consensus=3\n"},
	    {"IPALLOC_RANGE=10.32.0.0/12", "ipalloc-range: 10.32.0.0/12\n"},
	    {"KUBE_PEERS=10.0.1.1", "peers:\n  - \"10.0.1.1\"\n"},
	    {"WEAVE_MTU=1337", "mtu: 1337\n"},
	    {"WEAVE_NO_FASTDP=1", "fast-path: no\n"},
	    {"WEAVE_NO_FASTDP=true", "fast-path: no\n"},
	    {"WEAVE_NO_FASTDP=0", "fast-path: auto\n"},
	    {"WEAVE_NO_FASTDP=false", "fast-path: auto\n"},
	    {"WEAVE_NO_FASTDP=", "fast-path: auto\n"},
	    {"EXTRA_ARGS=--no-fastdp", "fast-path: no\n"},
	    {"WEAVE_EXPOSE_IP=10.32.0.1/12", "expose: 10.32.0.1/12\n"},
	    {"NO_MASQ_LOCAL=1", "no-masq-local: yes\n"},
	    {"NO_MASQ_LOCAL=0", "no-masq-local: no\n"},
	};

	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
		conf_expect(
		    source_load(&(struct conf_source){
			.file = "/dev/null", ENVIRONMENT(good[i].variable)}),
		    good[i].wanted);
}

/*
 * Some shells export HOSTNAME although nobody told them to. So it must not
 * override the nickname in the operator's configuration file.
 */
ATF_TC_WITHOUT_HEAD(hostname_under_file);
ATF_TC_BODY(hostname_under_file, tc)
{
	FILE *f = fopen("n.conf", "w");

	ATF_REQUIRE(f != NULL);
	fputs("nickname: mine\n", f);
	fclose(f);
	conf_expect(source_load(&(struct conf_source){
			.file = "n.conf", ENVIRONMENT("HOSTNAME=shell")}),
	    "nickname: mine\n");
	source_expect_error(&(struct conf_source){.file = "/dev/null",
				ENVIRONMENT("HOSTNAME=a\nb")},
	    "HOSTNAME: control character, such as a tab or a newline; "
	    "remove it");
}

ATF_TC_WITHOUT_HEAD(extra_args);
ATF_TC_BODY(extra_args, tc)
{
	static const struct {
		const char *variable;
		const char *wanted;
	} good[] = {
	    {"EXTRA_ARGS=--trusted-subnets=10.0.0.0/8,10.1.0.0/16",
		"trusted-subnets:\n  - 10.0.0.0/8\n  - 10.1.0.0/16\n"},
	    {"EXTRA_ARGS=  --log-level debug  --no-dns ", "log: debug\n"},
	    {"EXTRA_ARGS=--docker-api= --port=7000", "port: 7000\n"},
	    {"EXTRA_ARGS=--db-prefix /x -mtu 1400", "mtu: 1400\n"},
	    {"EXTRA_ARGS=--no-discovery", "discovery: no\n"},
	    {"EXTRA_ARGS=--no-discovery=false", "discovery: yes\n"},
	    {"EXTRA_ARGS=-o protocol=mixed", "protocol: mixed\n"},
	    {"EXTRA_ARGS=10.0.1.1 10.0.1.2",
		"peers:\n  - \"10.0.1.1\"\n  - \"10.0.1.2\"\n"},
	};
	static const struct {
		const char *variable;
		const char *wanted;
	} bad[] = {
	    {"EXTRA_ARGS=--mtu", "EXTRA_ARGS: --mtu: a value is missing"},
	    {"EXTRA_ARGS=--mtu 1",
		"EXTRA_ARGS: --mtu: 1 is out of range (576 to 65521)"},
	    {"EXTRA_ARGS=--mtu=1 2",
		"EXTRA_ARGS: --mtu: 1 is out of range (576 to 65521)"},
	    {"EXTRA_ARGS=--mtux 1", "EXTRA_ARGS: unknown flag --mtux"},
	    {"EXTRA_ARGS=--password=secret",
		"EXTRA_ARGS: --password: other users could read it here; "
		"set WEAVE_PASSWORD instead"},
	    {"EXTRA_ARGS=-o", "EXTRA_ARGS: -o: SETTING=VALUE is missing"},
	    {"EXTRA_ARGS=-o x=y", "EXTRA_ARGS: -o x: unknown setting \"x\""},
	    {"EXTRA_ARGS=fe80::1",
		"EXTRA_ARGS: \"fe80::1\": a peer needs a unicast address "
		"that is not link-local"},
	};

	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
		conf_expect(
		    source_load(&(struct conf_source){
			.file = "/dev/null", ENVIRONMENT(good[i].variable)}),
		    good[i].wanted);
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		source_expect_error(&(struct conf_source){.file = "/dev/null",
					ENVIRONMENT(bad[i].variable)},
		    bad[i].wanted);
}

static char idle_names[2048];

static void
idle_note(const char *name)
{
	strlcat(idle_names, name, sizeof(idle_names));
	strlcat(idle_names, ";", sizeof(idle_names));
}

ATF_TC_WITHOUT_HEAD(variables_without_effect);
ATF_TC_BODY(variables_without_effect, tc)
{
	const struct conf_source source = {ENVIRONMENT("IPTABLES_BACKEND=nft",
	    "WEAVE_MTU=1400", "HOST_ROOT=", "HOME=/", "CHECKPOINT_DISABLE=1",
	    "EXTRA_ARGS=--no-dns --docker-api= --mtu 1400 --bufsz 9 p")};

	conf_environment_idle(&source, idle_note);
	ATF_CHECK_STREQ("CHECKPOINT_DISABLE;IPTABLES_BACKEND;"
			"EXTRA_ARGS --no-dns;EXTRA_ARGS --docker-api;"
			"EXTRA_ARGS --bufsz;",
	    idle_names);
}

/* All flags of Weave Net's router that have no effect in weaved. */
ATF_TC_WITHOUT_HEAD(flags_without_effect);
ATF_TC_BODY(flags_without_effect, tc)
{
	static const char values[] =
	    "advertise-address bufsz datapath db-prefix dns-domain "
	    "dns-fallback-timeout dns-listen-address dns-ttl docker-api "
	    "docker-bridge H host-root hostname-from-label hostname-match "
	    "hostname-replacement http-addr min-protocol-version "
	    "peer-discovery-url plugin-mesh-socket plugin-socket proc-path "
	    "profile resolv-conf tlscacert tlscert tlskey token";
	static const char switches[] =
	    "awsvpc no-bridged-fastdp no-default-ipalloc no-dns "
	    "no-multicast-route no-rewrite-hosts pkt-debug plugin plugin-v2 "
	    "plugin-v2-multicast proxy resume rewrite-inspect tls tlsverify "
	    "without-dns";
	char text[2048] = "EXTRA_ARGS=", wanted[2048] = "", all[1024], *word;
	const struct conf_source source = {
	    .file = "/dev/null", ENVIRONMENT(text)};
	size_t nvalues = 0;

	snprintf(all, sizeof(all), "%s %s", values, switches);
	for (char *rest = all; (word = strsep(&rest, " ")) != NULL;) {
		strlcat(text, word[1] == '\0' ? "-" : "--", sizeof(text));
		strlcat(text, word, sizeof(text));
		nvalues += strlen(word) + 1;
		strlcat(text, nvalues <= sizeof(values) ? " /x " : " ",
		    sizeof(text));
		snprintf(wanted + strlen(wanted),
		    sizeof(wanted) - strlen(wanted), "EXTRA_ARGS --%s;", word);
	}
	strlcat(text, "--mtu 1400", sizeof(text));
	conf_expect(source_load(&source), "mtu: 1400\n");
	conf_environment_idle(&source, idle_note);
	ATF_CHECK_STREQ(wanted, idle_names);
}

ATF_TC_WITHOUT_HEAD(password_file_option);
ATF_TC_BODY(password_file_option, tc)
{
	const char *options[] = {"password-file=/option", "password-file="};
	struct conf_source source = {
	    .file = precedence_file(), .options = options};
	struct conf *conf = source_load(&source);

	ATF_CHECK_STREQ("/file", conf->password_file);
	ATF_CHECK(!conf->password_file_option);
	conf_free(conf);
	source.noptions = 1;
	conf = source_load(&source);
	ATF_CHECK_STREQ("/option", conf->password_file);
	ATF_CHECK(conf->password_file_option);
	conf_free(conf);
	source.noptions = 2;
	conf = source_load(&source);
	ATF_CHECK(conf->password_file == NULL);
	ATF_CHECK(!conf->password_file_option);
	conf_free(conf);
}

ATF_TC_WITHOUT_HEAD(bad_sources);
ATF_TC_BODY(bad_sources, tc)
{
	static const struct {
		const char *option;
		const char *wanted;
	} bad[] = {
	    {"port", "-o port: not of the form setting=value"},
	    {"port=0", "-o port: 0 is out of range (1 to 65534)"},
	    {"port=", "-o port: \"\" is not a whole number"},
	    {"prot=1",
		"-o prot: unknown setting \"prot\", did you mean \"port\"?"},
	    {"=1", "-o : unknown setting \"\""},
	    {"mesh=\xff", "-o mesh: not valid UTF-8"},
	    {"mesh=a\nb",
		"-o mesh: control character, such as a tab or a newline; "
		"remove it"},
	    {"peers=a,fe80::1",
		"-o peers: \"fe80::1\": a peer needs a unicast address "
		"that is not link-local"},
	    {"protocol=fixed",
		"-o protocol: \"fixed\" is unknown; use one of: weave, mixed, "
		"hardened"},
	};
	static const char *const both[][2] = {
	    {"metrics=127.0.0.1:6784", "status=127.0.0.1:6784"},
	    {"metrics=:6784", "status=127.0.0.1:6784"},
	    {"metrics=127.0.0.1:6784", "status=:6784"}};
	const char *peer = "fe80::1";

	for (size_t i = 0; i < sizeof(both) / sizeof(both[0]); i++)
		source_expect_error(
		    &(struct conf_source){.file = "/dev/null",
			.options = (const char **)(uintptr_t)both[i],
			.noptions = 2},
		    "the settings metrics and status have the same address; "
		    "status also serves the metrics, so remove metrics, or "
		    "give it another port");
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		const char *option = bad[i].option;

		source_expect_error(
		    &(struct conf_source){
			.file = "/dev/null", .options = &option, .noptions = 1},
		    bad[i].wanted);
	}
	source_expect_error(&(struct conf_source){.file = "/dev/null",
				ENVIRONMENT("WEAVE_MTU=12")},
	    "WEAVE_MTU: 12 is out of range (576 to 65521)");
	source_expect_error(&(struct conf_source){.file = "/dev/null",
				ENVIRONMENT("CONN_LIMIT=x")},
	    "CONN_LIMIT: \"x\" is not a whole number");
	source_expect_error(&(struct conf_source){.file = "/dev/null",
				ENVIRONMENT("KUBE_PEERS=a b;c")},
	    "KUBE_PEERS: \"b;c\" is not a host name");
	source_expect_error(
	    &(struct conf_source){
		.file = "/dev/null", .peers = &peer, .npeers = 1},
	    "peer \"fe80::1\": a peer needs a unicast address "
	    "that is not link-local");
}

ATF_TC_WITHOUT_HEAD(check_peer);
ATF_TC_BODY(check_peer, tc)
{
	char error[CONF_ERROR_MAX] = "";

	ATF_CHECK(conf_check_peer("10.0.1.11", error));
	ATF_CHECK(conf_check_peer("host.example.org:1", error));
	ATF_CHECK(conf_check_peer("[fd00::1]:1", error));
	ATF_CHECK(!conf_check_peer("", error));
	ATF_CHECK(!conf_check_peer("[fe80::1]", error));
	ATF_CHECK_STREQ("\"[fe80::1]\": a peer needs a unicast address "
			"that is not link-local",
	    error);
}

/*
 * Requires that a reload from one configuration to the other is refused because
 * of this key, or is possible if key is NULL.
 */
static void
reload_expect(const char *running, const char *wanted, const char *key)
{
	struct conf *a = text_load(running), *b = text_load(wanted);
	char error[CONF_ERROR_MAX] = "", line[CONF_ERROR_MAX] = "";

	if (key != NULL)
		snprintf(line, sizeof(line),
		    "%s cannot change without a restart", key);
	ATF_CHECK_EQ(key == NULL, conf_can_reload(a, b, error));
	ATF_CHECK_STREQ(line, error);
	conf_free(a);
	conf_free(b);
}

ATF_TC_WITHOUT_HEAD(reload);
ATF_TC_BODY(reload, tc)
{
	reload_expect("mesh: a", "mesh: a", NULL);
	reload_expect("mesh: a", "mesh: b", "mesh");
	reload_expect("", "name: 00:00:00:00:00:01", "name");
	reload_expect("", "listen: 10.0.1.10", "listen");
	reload_expect("", "port: 7000", "port");
	reload_expect("", "bridge: b", "bridge");
	reload_expect("", "control-socket: /s", "control-socket");
	reload_expect("", "state-directory: /s", "state-directory");
	reload_expect("", "sandbox: strict", "sandbox");
	reload_expect("", "encryption: none", "encryption");
	reload_expect("", "workers: 2", "workers");
	reload_expect("", "cipher: library", "cipher");
	reload_expect("cipher: auto", "cipher: xsalsa20", "cipher");
	reload_expect("",
	    "peers: [a]\ndiscovery: no\nmtu: 1400\nlog: debug\n"
	    "nickname: n\nconnection-limit: 1\npassword-file: /p\n"
	    "trusted-subnets: [10.0.0.0/8]\n",
	    NULL);
}

/*
 * The example file contains every key, commented out. It is valid as it is, and
 * also with all keys enabled.
 */
ATF_TC_WITHOUT_HEAD(example);
ATF_TC_BODY(example, tc)
{
	char *path = source_path("etc/weaved.conf.example");
	char *text = file_read(path), *bare = calloc(1, strlen(text) + 1);
	char *rest = text, *line, *canonical;
	struct conf *conf = text_load(text), *plain = text_load("");

	canonical = conf_text(plain);
	conf_expect(conf, canonical);
	while ((line = strsep(&rest, "\n")) != NULL)
		if (line[0] == '#' && line[1] != ' ' && line[1] != '\0')
			strcat(strcat(bare, line + 1), "\n");
	conf_free(text_load(bare));
	rest = canonical;
	while ((line = strsep(&rest, "\n")) != NULL) {
		line[strcspn(line, ":")] = '\0';
		ATF_CHECK_MSG(strstr(bare, line) != NULL, "no %s", line);
	}
	free(canonical);
	free(bare);
	free(text);
	free(path);
	conf_free(plain);
}

/*
 * Copies the next literal block of the manual to text and moves *page past it.
 * Returns false if there is no further block.
 */
static bool
example_next(char **page, char *text)
{
	char *line;
	bool inside = false;

	while ((line = strsep(page, "\n")) != NULL) {
		if (strncmp(line, ".Bd -literal", 12) == 0)
			inside = true;
		else if (strcmp(line, ".Ed") == 0)
			return true;
		else if (inside)
			text = stpcpy(stpcpy(text, line), "\n");
	}
	return false;
}

ATF_TC_WITHOUT_HEAD(manual_examples);
ATF_TC_BODY(manual_examples, tc)
{
	char *path = source_path("weaved.conf.5"), *page = file_read(path);
	char *rest = strstr(page, ".Sh EXAMPLES");
	char *text = calloc(1, TEXT_MAX);
	size_t n = 0;

	ATF_REQUIRE(rest != NULL && text != NULL);
	for (; example_next(&rest, text); n++) {
		conf_free(text_load(text));
		text[0] = '\0';
	}
	ATF_CHECK(n >= 3);
	free(text);
	free(page);
	free(path);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, good);
	ATF_TP_ADD_TC(tp, fix_point);
	ATF_TP_ADD_TC(tp, bad);
	ATF_TP_ADD_TC(tp, bad_file);
	ATF_TP_ADD_TC(tp, one_line);
	ATF_TP_ADD_TC(tp, released_defaults);
	ATF_TP_ADD_TC(tp, defaults);
	ATF_TP_ADD_TC(tp, environment_over_file);
	ATF_TP_ADD_TC(tp, empty_environment_is_unset);
	ATF_TP_ADD_TC(tp, options_over_environment);
	ATF_TP_ADD_TC(tp, operands_are_added);
	ATF_TP_ADD_TC(tp, environment_of_weave);
	ATF_TP_ADD_TC(tp, hostname_under_file);
	ATF_TP_ADD_TC(tp, extra_args);
	ATF_TP_ADD_TC(tp, variables_without_effect);
	ATF_TP_ADD_TC(tp, flags_without_effect);
	ATF_TP_ADD_TC(tp, password_file_option);
	ATF_TP_ADD_TC(tp, bad_sources);
	ATF_TP_ADD_TC(tp, check_peer);
	ATF_TP_ADD_TC(tp, reload);
	ATF_TP_ADD_TC(tp, example);
	ATF_TP_ADD_TC(tp, manual_examples);
	return atf_no_error();
}
