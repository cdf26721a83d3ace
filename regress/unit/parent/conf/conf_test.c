/*
 * Tests how weaved.conf is read, also the examples in the manual and in etc/.
 * Each file in regress/conf/good and bad has its expected result beside it; for
 * good/, only what differs from the defaults.
 */
#include "regress/lib/test.h"
#include "regress/unit/parent/conf/conf_fixture.h"
#include "weaved/parent/conf/key.h"

#define TEXT_MAX (4 * CONF_FILE_MAX)

static char *source_path(const char *);
static char *file_read(const char *);
static struct conf *text_load(const char *);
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
text_load(const char *text)
{
	char error[CONF_ERROR_MAX] = "";
	struct conf *conf =
	    conf_parse_buffer("text", text, strlen(text), error);

	ATF_REQUIRE_MSG(conf != NULL, "%s in\n%s", error, text);
	return conf;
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

TEST(good_files_dump_as_expected)
{
	ATF_CHECK(each_file("regress/conf/good", good_check) > 0);
}

TEST(host_ranges_refuse_unsafe_settings)
{
	static const char *const refused[][2] = {
	    {"encryption: none", "encryption"}, {"protocol: mixed", "hardened"},
	    {"trusted-subnets: [10.0.0.0/8]", "trusted-subnets"},
	    {"fast-path: yes", "fast-path"}, {"", "ipalloc-range"},
	    {"ipalloc-range: fd00::/64", "ipalloc-range"},
	    {"ipalloc-range: 10.32.0.0/12", "kubernetes: yes"}};
	char text[128] = "host-ranges: k8s", error[CONF_ERROR_MAX];

	ATF_CHECK(conf_parse_buffer("f", text, strlen(text), error) == NULL &&
	    strstr(error, "absolute path") != NULL);
	for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
		snprintf(text, sizeof(text), "host-ranges: kubernetes\n%s\n",
		    refused[i][0]);
		ATF_REQUIRE(
		    conf_parse_buffer("f", text, strlen(text), error) == NULL);
		ATF_CHECK_MSG(strstr(error, "host-ranges needs") != NULL &&
			strstr(error, refused[i][1]) != NULL,
		    "%s", error);
	}
}

/* Loads one value. If that succeeds, it must survive printing and reading. */
static bool
takes(const struct conf_key *key, const char *value)
{
	struct conf *conf = text_load("nickname: x"), *again;
	char cause[CONF_CAUSE_MAX], error[CONF_ERROR_MAX], *text;
	bool taken = conf_key_set(key, conf, value, ",", cause);

	text = conf_text(conf);
	again = conf_parse_buffer("f", text, strlen(text), error);
	/* Some values need other settings, and these decide the scope auto. */
	if (again != NULL && conf->set.scope != CONF_SCOPE_AUTO)
		ATF_CHECK_MSG(conf_difference(conf, again, key->fixed) == NULL,
		    "%s: %s", key->name, value);
	free(text);
	conf_free(again);
	conf_free(conf);
	return taken;
}

/* A new key of a present type needs no test of its own. */
TEST(each_key_parses_by_its_type)
{
	char text[32];

	for (const struct conf_key *key = conf_keys;
	    key < conf_keys + conf_nkeys; key++) {
		const long long edges[] = {
		    key->min, key->max, key->min - 1LL, key->max + 1LL};

		for (size_t i = 0; key->type == &conf_type_number && i < 4;
		    i++) {
			snprintf(text, sizeof(text), "%lld", edges[i]);
			ATF_CHECK_MSG(takes(key, text) == (i < 2), "%s: %s",
			    key->name, text);
		}
		for (size_t i = 0;
		    key->words != NULL && key->words[i].word != NULL; i++)
			ATF_CHECK(takes(key, key->words[i].word));
		if (key->type == &conf_type_yesno)
			ATF_CHECK(takes(key, "yes") && takes(key, "no"));
		ATF_CHECK_MSG(!takes(key, "\1"), "%s", key->name);
		for (const struct conf_key *other = conf_keys; other < key;
		    other++)
			ATF_CHECK_MSG(other->offset != key->offset,
			    "%s and %s share a field", other->name, key->name);
	}
}

TEST(printed_configuration_reads_back)
{
	ATF_CHECK(each_file("regress/conf/good", fix_point_check) > 0);
}

TEST(bad_files_fail_as_expected)
{
	ATF_CHECK(each_file("regress/conf/bad", bad_check) > 0);
}

TEST(unreadable_or_large_file_is_refused)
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
TEST(newline_in_file_name_is_escaped)
{
	char error[CONF_ERROR_MAX];

	ATF_CHECK(conf_parse_buffer("a\nb", "x: 1", 4, error) == NULL);
	ATF_CHECK_STREQ("a\\nb:1: unknown setting \"x\"", error);
}

/* The file "defaults" has those of the releases, which must never change. */
TEST(released_defaults_are_kept)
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

TEST(defaults_are_as_released)
{
	struct conf_source source = {.file = "/dev/null"};
	struct conf *conf = source_load(&source);
	char host[NICKNAME_MAX] = "";

	ATF_REQUIRE_EQ(0, gethostname(host, sizeof(host) - 1));
	ATF_CHECK_STREQ("weave", conf->set.mesh);
	ATF_CHECK_EQ(CONF_PROTOCOL_HARDENED, conf->set.protocol);
	ATF_CHECK_EQ(PEER_ID_UNKNOWN, conf->set.peer_id);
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

TEST(peer_syntax_is_checked)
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

TEST(fixed_keys_refuse_reload)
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
TEST(example_file_has_every_key)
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

TEST(examples_of_manual_parse)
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

static void
text_expect_error(const char *text, const char *wanted)
{
	char error[CONF_ERROR_MAX] = "";
	struct conf *conf = conf_parse_buffer("f", text, strlen(text), error);

	ATF_CHECK_MSG(conf == NULL && strstr(error, wanted) != NULL,
	    "%s: \"%s\" lacks \"%s\"", text, error, wanted);
	conf_free(conf);
}

TEST(unusable_values_are_refused_with_their_reason)
{
	static const char *const refused[][2] = {
	    {"peers: [host-.example]", "host-.example"},
	    {"trusted-subnets: [\"fd00::/129\"]", "not an IPv6 subnet"},
	    {"trusted-subnets: [\"fd00::1/64\"]", "has host bits set"},
	    {"ipalloc-default-subnet: fd00::/64", "not an IPv4 subnet"},
	    {"ipalloc-range: 0.1.0.0/16", "is reserved"},
	    {"ipalloc-range: 127.1.0.0/16", "is reserved"},
	    {"ipalloc-range: 10.0.0.0/7", "from 8 to 30"},
	    {"ipalloc-range: \"fd00::/64,\"", "at most one subnet"},
	    {"ipalloc-default-subnet: 10.32.0.0/24", "set ipalloc-range, too"},
	    {"dns: 0.0.0.0:53", "one IPv4 address"},
	    {"dns: \"[fd00::1]:53\"", "one IPv4 address"},
	    {"docker: yes\nipalloc-range: fd00::/64", "need addresses"},
	    {"mesh: \"a\\x7f\"", "mesh"},
	    {"kubernetes: yes\nencryption-scope: node-to-node\n"
	     "encryption: none\nipalloc-range: 10.32.0.0/12",
		"needs encryption"},
	    {"kubernetes: yes\nencryption-scope: node-to-node\n"
	     "ipalloc-range: \"\"",
		"needs ipalloc-range"}};

	for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++)
		text_expect_error(refused[i][0], refused[i][1]);
}

TEST(long_values_are_refused_and_not_cut)
{
	char text[1024], error[CONF_ERROR_MAX];

	snprintf(text, sizeof(text), "ipalloc-range: 10.32.0.0/12%*s,fd00::/64",
	    600, "");
	text_expect_error(text, "at most one subnet");
	snprintf(
	    text, sizeof(text), "encryption-exempt-ports: 22%*s,23", 600, "");
	text_expect_error(text, "too long");
	/* The name has the maximum length, so the port no longer fits. */
	snprintf(text, sizeof(text), "a%062d.a%062d.a%062d.a%060d", 0, 0, 0, 0);
	ATF_CHECK_MSG(conf_check_peer(text, error), "%s", error);
	strlcat(text, ":6783", sizeof(text));
	ATF_CHECK(!conf_check_peer(text, error));
}

TEST(exempt_ports_are_limited_and_empty_items_do_not_count)
{
	char text[256] = "encryption-exempt-ports: 1,";
	struct conf *conf;

	for (int port = 2; port <= CTL_EXEMPT_PORTS_MAX; port++)
		snprintf(text + strlen(text), 8, ",%d", port);
	conf = text_load(text);
	ATF_CHECK_EQ(CTL_EXEMPT_PORTS_MAX, conf->set.exempt_ports.n);
	conf_free(conf);
	strlcat(text, ",99", sizeof(text));
	text_expect_error(text, "more than 32 ports");
}

TEST(nickname_must_be_shortest_utf8_of_a_code_point)
{
	const char *overlong = "nickname=\xe0\x83\xa4";
	const char *beyond = "nickname=\xf4\x90\x80\x80";
	const char *last = "nickname=\xf4\x8f\xbf\xbd";
	struct conf_source source = {
	    .file = "/dev/null", .options = &last, .noptions = 1};
	char error[CONF_ERROR_MAX];

	conf_free(source_load(&source));
	source.options = &overlong;
	ATF_CHECK(conf_load(&source, error) == NULL);
	source.options = &beyond;
	ATF_CHECK(conf_load(&source, error) == NULL);
}

TEST(ipv6_address_in_brackets_gets_the_default_port)
{
	conf_expect(text_load("metrics: \"[fd00::1]\""), "[fd00::1]:6782");
}

TEST(repeated_subnet_is_kept_once)
{
	struct conf *conf =
	    text_load("trusted-subnets: [10.0.0.0/8, 10.0.0.0/8]");

	ATF_CHECK_EQ(1, conf->set.ntrusted);
	conf_free(conf);
}

TEST(guard_broadcasts_does_not_override_guard_multicast)
{
	conf_expect(text_load("guard-multicast: 77\nguard-broadcasts: 55"),
	    "guard-multicast: 77\n");
}
