/* Settings from the environment and from options, and which source wins. */
#include "regress/lib/test.h"
#include "regress/unit/parent/conf/conf_fixture.h"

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

TEST(environment_overrides_file)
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

TEST(empty_environment_is_unset)
{
	struct conf_source source = {.file = precedence_file(),
	    ENVIRONMENT("WEAVE_MTU=", "CONN_LIMIT=", "KUBE_PEERS=", "HOSTNAME=",
		"EXTRA_ARGS=")};

	conf_expect(source_load(&source), "mtu: 1000\n");
	conf_expect(source_load(&source), "connection-limit: 10\n");
	conf_expect(source_load(&source), "peers:\n  - file\ndiscovery");
}

TEST(options_override_environment)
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

TEST(operands_are_added)
{
	const char *peers[] = {"x", "file", "y:7000"};
	const char *options[] = {"peers="};
	char variable[] = "KUBE_PEERS=env", *environment[] = {variable, NULL};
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
TEST(variables_of_weave_net_set_keys)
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
TEST(file_overrides_hostname_variable)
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

TEST(extra_args_become_settings)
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
	    {"WEAVED_DEFAULTS=-o mtu=1400 -o port=7000", "port: 7000\n"},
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
record_ignored(const char *name)
{
	strlcat(idle_names, name, sizeof(idle_names));
	strlcat(idle_names, ";", sizeof(idle_names));
}

TEST(ignored_variables_are_named)
{
	const struct conf_source source = {ENVIRONMENT("IPTABLES_BACKEND=nft",
	    "WEAVE_MTU=1400", "HOST_ROOT=", "HOME=/", "CHECKPOINT_DISABLE=1",
	    "EXTRA_ARGS=--no-dns --docker-api= --mtu 1400 --bufsz 9 p")};

	conf_environment_ignored(&source, record_ignored);
	ATF_CHECK_STREQ("CHECKPOINT_DISABLE;IPTABLES_BACKEND;"
			"EXTRA_ARGS --no-dns;EXTRA_ARGS --docker-api;"
			"EXTRA_ARGS --bufsz;",
	    idle_names);
}

/* All flags of Weave Net's router that have no effect in weaved. */
TEST(ignored_flags_are_accepted_and_named)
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
	conf_environment_ignored(&source, record_ignored);
	ATF_CHECK_STREQ(wanted, idle_names);
}

TEST(option_overrides_password_file)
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

TEST(bad_option_or_peer_is_named)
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
	    {"mesh=\xed\xa0\x80", "-o mesh: not valid UTF-8"},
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

TEST(bad_defaults_are_refused)
{
	const struct conf_source source = {
	    .file = "/dev/null", ENVIRONMENT("WEAVED_DEFAULTS=--mtu=x")};
	char error[CONF_ERROR_MAX] = "";

	ATF_CHECK(conf_load(&source, error) == NULL);
	ATF_CHECK_MSG(strstr(error, "WEAVED_DEFAULTS: ") == error, "%s", error);
}
