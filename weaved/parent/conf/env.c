/*
 * Reads the configuration from the environment: from Weave Net's variables, and
 * from the flags of Weave Net's router in the variable EXTRA_ARGS. The tables
 * below say which configuration key each variable or flag sets. Those that set
 * no key have no effect, and conf_environment_ignored() names them for the log.
 *
 * WEAVED_DEFAULTS has the same syntax as EXTRA_ARGS. It is read first, then the
 * variables, and last EXTRA_ARGS; a later value replaces an earlier one.
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "weaved/parent/conf/key.h"

#define BLANKS " \t\n"
#define SEPARATORS ", \t\n" /* separators of lists in a variable */

enum setting_kind {
	/* the text of the variable or flag becomes the key's value */
	SETTING_VALUE,
	SETTING_YESNO, /* "false", "0" and "no" mean no, all others yes */
	SETTING_NOT, /* like SETTING_YESNO, but sets the key to the opposite */
	SETTING_OFF, /* yes sets the key to no; no leaves it unchanged */
	SETTING_IGNORED /* accepted for Weave Net's sake; takes no value */
};

struct setting {
	const char *name;
	enum setting_kind kind;
	/* configuration key that the variable or flag sets, or NULL for none */
	const char *key;
};

/*
 * Variables of Weave Net, except for those that are read elsewhere: HOSTNAME,
 * WEAVE_PASSWORD and EXTRA_ARGS.
 */
static const struct setting variables[] = {
    {"CONN_LIMIT", SETTING_VALUE, "connection-limit"},
    {"EXPECT_NPC", SETTING_YESNO, "expect-npc"},
    {"IPALLOC_INIT", SETTING_VALUE, "ipalloc-init"},
    {"IPALLOC_RANGE", SETTING_VALUE, "ipalloc-range"},
    {"KUBE_PEERS", SETTING_VALUE, "peers"},
    {"NO_MASQ_LOCAL", SETTING_YESNO, "no-masq-local"},
    {"WEAVE_EXPOSE_IP", SETTING_VALUE, "expose"},
    {"WEAVE_METRICS_ADDR", SETTING_VALUE, "metrics"},
    {"WEAVE_MTU", SETTING_VALUE, "mtu"},
    {"WEAVE_NO_FASTDP", SETTING_OFF, "fast-path"},
    {"WEAVE_STATUS_ADDR", SETTING_VALUE, "status"},
    {"AWSVPC", SETTING_IGNORED, NULL},
    {"CHECKPOINT_DISABLE", SETTING_IGNORED, NULL},
    {"DB_PREFIX", SETTING_IGNORED, NULL},
    {"HAIRPIN_MODE", SETTING_IGNORED, NULL},
    {"HOST_ROOT", SETTING_IGNORED, NULL},
    {"INIT_CONTAINER", SETTING_IGNORED, NULL},
    {"IPTABLES_BACKEND", SETTING_IGNORED, NULL},
    {"WEAVE_CNI_PLUGIN_DIR", SETTING_IGNORED, NULL},
    {"WEAVE_CONTAINER_NAME", SETTING_IGNORED, NULL},
    {"WEAVE_DEBUG", SETTING_IGNORED, NULL},
    {"WEAVE_DOCKER_ARGS", SETTING_IGNORED, NULL},
    {"WEAVE_HTTP_ADDR", SETTING_IGNORED, NULL},
    {"WEAVE_KUBERNETES_UID", SETTING_IGNORED, NULL},
    {"WEAVE_KUBERNETES_VERSION", SETTING_IGNORED, NULL},
    {"WEAVE_MULTICAST", SETTING_IGNORED, NULL},
    {"WEAVE_NO_BRIDGED_FASTDP", SETTING_IGNORED, NULL},
    {"WEAVE_PORT", SETTING_IGNORED, NULL},
    {"WEAVE_VERSION", SETTING_IGNORED, NULL},
    {"WEAVEEXEC_DOCKER_ARGS", SETTING_IGNORED, NULL},
};

/*
 * Flags of Weave Net's router, weaver(1), without their dashes. A SETTING_VALUE
 * without a key is ignored, too, but takes a value.
 */
static const struct setting flags[] = {
    {"conn-limit", SETTING_VALUE, "connection-limit"},
    {"expect-npc", SETTING_YESNO, "expect-npc"},
    {"host", SETTING_VALUE, "listen"},
    {"ipalloc-default-subnet", SETTING_VALUE, "ipalloc-default-subnet"},
    {"ipalloc-init", SETTING_VALUE, "ipalloc-init"},
    {"ipalloc-range", SETTING_VALUE, "ipalloc-range"},
    {"log-level", SETTING_VALUE, "log"},
    {"metrics-addr", SETTING_VALUE, "metrics"},
    {"mtu", SETTING_VALUE, "mtu"},
    {"name", SETTING_VALUE, "name"},
    {"nickname", SETTING_VALUE, "nickname"},
    {"no-discovery", SETTING_NOT, "discovery"},
    {"no-fastdp", SETTING_OFF, "fast-path"},
    {"no-masq-local", SETTING_YESNO, "no-masq-local"},
    {"port", SETTING_VALUE, "port"},
    {"status-addr", SETTING_VALUE, "status"},
    {"trusted-subnets", SETTING_VALUE, "trusted-subnets"},
    {"weave-bridge", SETTING_VALUE, "bridge"},
    {"advertise-address", SETTING_VALUE, NULL},
    {"awsvpc", SETTING_IGNORED, NULL},
    {"bufsz", SETTING_VALUE, NULL},
    {"datapath", SETTING_VALUE, NULL},
    {"db-prefix", SETTING_VALUE, NULL},
    {"dns-domain", SETTING_VALUE, NULL},
    {"dns-fallback-timeout", SETTING_VALUE, NULL},
    {"dns-listen-address", SETTING_VALUE, NULL},
    {"dns-ttl", SETTING_VALUE, NULL},
    {"docker-api", SETTING_VALUE, NULL},
    {"docker-bridge", SETTING_VALUE, NULL},
    {"H", SETTING_VALUE, NULL},
    {"host-root", SETTING_VALUE, NULL},
    {"hostname-from-label", SETTING_VALUE, NULL},
    {"hostname-match", SETTING_VALUE, NULL},
    {"hostname-replacement", SETTING_VALUE, NULL},
    {"http-addr", SETTING_VALUE, NULL},
    {"min-protocol-version", SETTING_VALUE, NULL},
    {"no-bridged-fastdp", SETTING_IGNORED, NULL},
    {"no-default-ipalloc", SETTING_IGNORED, NULL},
    {"no-dns", SETTING_IGNORED, NULL},
    {"no-multicast-route", SETTING_IGNORED, NULL},
    {"no-rewrite-hosts", SETTING_IGNORED, NULL},
    {"peer-discovery-url", SETTING_VALUE, NULL},
    {"pkt-debug", SETTING_IGNORED, NULL},
    {"plugin", SETTING_IGNORED, NULL},
    {"plugin-mesh-socket", SETTING_VALUE, NULL},
    {"plugin-socket", SETTING_VALUE, NULL},
    {"plugin-v2", SETTING_IGNORED, NULL},
    {"plugin-v2-multicast", SETTING_IGNORED, NULL},
    {"proc-path", SETTING_VALUE, NULL},
    {"profile", SETTING_VALUE, NULL},
    {"proxy", SETTING_IGNORED, NULL},
    {"resolv-conf", SETTING_VALUE, NULL},
    {"resume", SETTING_IGNORED, NULL},
    {"rewrite-inspect", SETTING_IGNORED, NULL},
    {"tls", SETTING_IGNORED, NULL},
    {"tlscacert", SETTING_VALUE, NULL},
    {"tlscert", SETTING_VALUE, NULL},
    {"tlskey", SETTING_VALUE, NULL},
    {"tlsverify", SETTING_IGNORED, NULL},
    {"token", SETTING_VALUE, NULL},
    {"without-dns", SETTING_IGNORED, NULL},
};

#define COUNT(a) (sizeof(a) / sizeof((a)[0]))

/* State while reading the arguments in EXTRA_ARGS. */
struct arguments {
	/* configuration to fill in, or NULL to call only on_ignored() */
	struct conf *conf;
	/* called for each flag that has no effect, or NULL */
	void (*on_ignored)(const char *);
	char *rest;
	char cause[CONF_CAUSE_MAX];
};

const char *
conf_environment_get(const struct conf_source *source, const char *name)
{
	size_t len = strlen(name);

	for (char *const *v = source->environment; v != NULL && *v != NULL; v++)
		if (strncmp(*v, name, len) == 0 && (*v)[len] == '=')
			return (*v)[len + 1] == '\0' ? NULL : *v + len + 1;
	return NULL;
}

static const struct conf_key *
setting_key(const struct setting *setting)
{
	return setting->key == NULL ? NULL : conf_key_find(setting->key);
}

/* Returns the text as "yes" or "no"; for SETTING_NOT, the opposite. */
static const char *
yesno(enum setting_kind kind, const char *text)
{
	bool no = strcasecmp(text, "false") == 0 ||
	    strcasecmp(text, "no") == 0 || strcmp(text, "0") == 0;

	if (kind == SETTING_NOT)
		return no ? "yes" : "no";
	return no ? "no" : "yes";
}

static bool
setting_apply(const struct setting *setting, struct conf *conf,
    const char *text, const char *separators, char cause[CONF_CAUSE_MAX])
{
	const struct conf_key *key = setting_key(setting);

	if (key == NULL || conf == NULL)
		return true;
	if (setting->kind != SETTING_VALUE)
		text = yesno(setting->kind, text);
	if (setting->kind == SETTING_OFF) {
		if (strcmp(text, "no") == 0)
			return true;
		text = "no";
	}
	return conf_key_set(key, conf, text, separators, cause);
}

static const struct setting *
flag_find(const char *name, size_t len)
{
	for (size_t i = 0; i < COUNT(flags); i++)
		if (strlen(flags[i].name) == len &&
		    strncmp(flags[i].name, name, len) == 0)
			return &flags[i];
	return NULL;
}

static char *
arguments_next(struct arguments *args)
{
	char *word;

	while ((word = strsep(&args->rest, BLANKS)) != NULL)
		if (word[0] != '\0')
			return word;
	return NULL;
}

/*
 * Applies "-o KEY=VALUE", a flag of weaved for keys that have no flag in Weave
 * Net.
 */
static bool
arguments_option(struct arguments *args, const char *option)
{
	char error[CONF_ERROR_MAX];

	if (option == NULL)
		return conf_cause(args->cause, "-o: SETTING=VALUE is missing");
	if (args->conf == NULL ||
	    conf_set_option(args->conf, option, error) == 0)
		return true;
	return conf_cause(args->cause, "%.300s", error);
}

/*
 * Applies a flag. "name" points to the text after the dashes. "value" points to
 * the text after "=", or is NULL if there is no "=".
 */
static bool
arguments_flag(struct arguments *args, const char *name, const char *value)
{
	size_t len = value == NULL ? strlen(name) : (size_t)(value - name - 1);
	const struct setting *flag = flag_find(name, len);
	char cause[CONF_CAUSE_MAX], ignored[96];

	if (len == 8 && strncmp(name, "password", len) == 0)
		return conf_cause(args->cause,
		    "--password: other users could read it here; set "
		    "WEAVE_PASSWORD instead");
	if (flag == NULL)
		return conf_cause(
		    args->cause, "unknown flag --%.*s", (int)len, name);
	if (value == NULL)
		value =
		    flag->kind != SETTING_VALUE ? "true" : arguments_next(args);
	if (value == NULL)
		return conf_cause(
		    args->cause, "--%s: a value is missing", flag->name);
	if (args->on_ignored != NULL && setting_key(flag) == NULL) {
		snprintf(
		    ignored, sizeof(ignored), "EXTRA_ARGS --%s", flag->name);
		args->on_ignored(ignored);
	}
	if (setting_apply(flag, args->conf, value, ",", cause))
		return true;
	return conf_cause(args->cause, "--%s: %.300s", flag->name, cause);
}

/*
 * Applies one word of EXTRA_ARGS. Flags begin with one or two dashes, as in
 * Weave Net. A word without a dash is a peer.
 */
static bool
arguments_word(struct arguments *args, const char *word)
{
	const struct conf_key *peers = conf_key_find("peers");
	const char *value = strchr(word, '=');

	if (strcmp(word, "-o") == 0)
		return arguments_option(args, arguments_next(args));
	if (word[0] == '-')
		return arguments_flag(args, word + (word[1] == '-' ? 2 : 1),
		    value == NULL ? NULL : value + 1);
	return args->conf == NULL ||
	    peers->type->parse(peers, args->conf, word, args->cause);
}

static bool
arguments_read(struct arguments *args, const struct conf_source *source,
    const char *variable)
{
	const char *text = conf_environment_get(source, variable), *word;
	char *copy;
	bool good = true;

	if (text == NULL)
		return true;
	if ((copy = args->rest = strdup(text)) == NULL)
		return conf_cause(args->cause, "out of memory");
	while (good && (word = arguments_next(args)) != NULL)
		good = arguments_word(args, word);
	free(copy);
	return good;
}

int
conf_environment_read(struct conf *conf, const struct conf_source *source,
    char error[CONF_ERROR_MAX])
{
	struct arguments args = {.conf = conf};
	char cause[CONF_CAUSE_MAX];

	if (!arguments_read(&args, source, "WEAVED_DEFAULTS"))
		return conf_error(error, "WEAVED_DEFAULTS: %s", args.cause);
	for (size_t i = 0; i < COUNT(variables); i++) {
		const char *text =
		    conf_environment_get(source, variables[i].name);

		if (text == NULL ||
		    setting_apply(&variables[i], conf, text, SEPARATORS, cause))
			continue;
		return conf_error(error, "%s: %s", variables[i].name, cause);
	}
	if (arguments_read(&args, source, "EXTRA_ARGS"))
		return 0;
	return conf_error(error, "EXTRA_ARGS: %s", args.cause);
}

void
conf_environment_ignored(
    const struct conf_source *source, void (*on_ignored)(const char *name))
{
	struct arguments args = {.on_ignored = on_ignored};

	for (size_t i = 0; i < COUNT(variables); i++)
		if (setting_key(&variables[i]) == NULL &&
		    conf_environment_get(source, variables[i].name) != NULL)
			on_ignored(variables[i].name);
	arguments_read(&args, source, "EXTRA_ARGS");
}
