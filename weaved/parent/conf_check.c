/*
 * Reads the configuration and checks it against this host, also for option -n.
 */
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/files/membership.h"
#include "common/net/netcheck.h"
#include "weaved/parent/keys/passwords.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/resources/host_ranges.h"
#include "weaved/parent/state/keep.h"
#include "weaved/parent/state/next_boot.h"

bool
parent_load(struct conf **conf, struct passwords_read *read, char *error)
{
	if ((*conf = conf_load(&parent.options->source, error)) == NULL)
		return false;
	if (passwords_read(*conf, read, error))
		return true;
	conf_free(*conf);
	return false;
}

static struct membership_range
parent_range_of(const struct settings *set)
{
	struct membership_range used = {0};

	if (set->ip6map.prefix.family != 0)
		ip6map_format(&set->ip6map, used.range);
	else
		subnet_format(set->ipalloc_range, used.range);
	if (set->ipalloc_subnet.len != 0)
		subnet_format(set->ipalloc_subnet, used.subnet);
	return used;
}

bool
parent_check_range(const struct conf *conf, char *error)
{
	const bool has_ipam = membership_has_ipam(conf->state_directory);
	struct membership_range saved;
	struct netlink *netlink;
	bool ok;

	if (conf->set.ipalloc_range.len == 0)
		return true;
	/* Formats 1 to 8 have no saved range. */
	if (membership_load_range(conf->state_directory, &saved)
		? strcmp(saved.range, parent_range_of(&conf->set).range) == 0
		: has_ipam)
		return true;
	if (!conf->set.ip6map.only && !has_ipam &&
	    !netcheck_name_servers(
		conf->set.ipalloc_range, error, CONF_ERROR_MAX))
		return false;
	if ((netlink = netlink_open(-1)) == NULL) {
		snprintf(error, CONF_ERROR_MAX,
		    "cannot open a netlink socket: %s", strerror(errno));
		return false;
	}
	ok = netcheck_configured(netlink, settings_default_subnet(&conf->set),
	    &conf->set.ip6map, conf->set.bridge, error, CONF_ERROR_MAX);
	netlink_close(netlink);
	return ok;
}

void
parent_save_range(const struct conf *conf)
{
	const struct membership_range used = parent_range_of(&conf->set);
	char line[sizeof(used) + 1];

	if (conf->set.ipalloc_range.len == 0)
		return;
	snprintf(line, sizeof(line), "%s %s\n", used.range, used.subnet);
	state_keep(parent.state, STATE_FILE_IPALLOC, line, strlen(line));
}

/* Returns true if pods may get this address, in either family. */
static bool
is_in_pod_subnet(const struct settings *set, struct ipaddr addr)
{
	const struct subnet pods = set->ipalloc_subnet.len != 0
	    ? set->ipalloc_subnet
	    : set->ipalloc_range;
	struct ipnet nets[2];
	size_t n;

	if (pods.len == 0)
		return false;
	n = ip6map_expand(&set->ip6map, pods.addr, pods.len, nets);
	return ipnet_any_contains(nets, n, addr);
}

/*
 * Checks whether the pod subnet contains Services. The API server's ClusterIP
 * is the only one that we know.
 */
bool
parent_check_services(char error[CONF_ERROR_MAX])
{
	static struct finding_slot services_inside;
	const struct settings *set = &parent.conf->set;
	const char *service = getenv("KUBERNETES_SERVICE_HOST");
	char range[IP6MAP_STRLEN], text[CAUSE_TEXT_MAX];
	struct reason why;
	struct ipaddr addr;

	if (!set->kubernetes || service == NULL ||
	    !ipaddr_parse(service, &addr) || !is_in_pod_subnet(set, addr))
		return true;
	reason_set(&why, CAUSE_SERVICES_INSIDE, service,
	    set->ip6map.prefix.family == 0
		? subnet_format(set->ipalloc_range, range)
		: ip6map_format(&set->ip6map, range));
	if (!state_has_ipam(parent.state)) {
		strlcpy(error, reason_text(&why, text), CONF_ERROR_MAX);
		return false;
	}
	finding_set(&services_inside, &why);
	return true;
}

/*
 * Prints the configuration without reading the passwords, because it may be
 * meant for another host.
 */
static bool
parent_print_conf(char *error)
{
	struct conf *conf = conf_load(&parent.options->source, error);

	if (conf == NULL)
		return false;
	conf_print(conf, stdout);
	conf_free(conf);
	return true;
}

static bool
parent_check_conf(char *error)
{
	struct passwords_read read;
	char text[CAUSE_TEXT_MAX];
	struct reason warning = {0};
	struct conf *conf;
	bool ok;

	if (!parent_load(&conf, &read, error))
		return false;
	passwords_check_read(&read, &warning);
	if (warning.cause != CAUSE_NONE)
		log_warn("%s", reason_text(&warning, text));
	ok = passwords_are_secret(conf, NULL, &read, error) &&
	    parent_check_range(conf, error) && host_ranges_check(conf, error) &&
	    parent.options->check_host(&conf->set, error, CONF_ERROR_MAX);
	passwords_free_read(&read);
	conf_free(conf);
	if (ok)
		printf("configuration OK\n");
	return ok;
}

int
parent_check_or_print(const struct parent_options *options, bool print)
{
	char error[CONF_ERROR_MAX];
	bool ok;

	parent.options = options;
	if (sodium_init() == -1)
		return 1;
	password_init();
	ok = print ? parent_print_conf(error) : parent_check_conf(error);
	if (!ok)
		fprintf(stderr, "weaved: %s\n", error);
	return ok ? 0 : 1;
}

/*
 * A range that is only configured does not count, because the daemon may refuse
 * it for the sake of the machines there.
 */
bool
parent_last_settings(const struct parent_options *options, struct settings *set,
    struct imsg_next_boot *seen)
{
	char error[CONF_ERROR_MAX],
	    line[sizeof("ipalloc-range: ") + IP6MAP_STRLEN];
	struct conf *conf = conf_load(&options->source, error), *last = NULL;
	struct conf_source defaults = options->source;
	struct membership_range saved;
	bool found;

	defaults.file = "/dev/null";
	if (conf == NULL && (conf = conf_load(&defaults, error)) == NULL)
		return false;
	if (membership_load_range(conf->state_directory, &saved)) {
		snprintf(line, sizeof(line), "ipalloc-range: %s", saved.range);
		last = conf_parse_buffer(
		    MEMBERSHIP_RANGE, line, strlen(line), error);
	}
	if ((found = last != NULL)) {
		*set = conf->set;
		set->ipalloc_range = last->set.ipalloc_range;
		set->ip6map = last->set.ip6map;
		next_boot_read(conf->state_directory, seen);
	}
	conf_free(last);
	conf_free(conf);
	return found;
}
