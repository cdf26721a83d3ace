/* The format of the file of known hosts; see hosts_file.h. */
#include <sodium.h>
#include <string.h>

#include "common/log.h"
#include "weaved/parent/trust/hosts_file.h"
#include "weaved/parent/trust/stolen.h"

static bool
unhex(void *bytes, size_t len, const char *text)
{
	return strlen(text) == 2 * len &&
	    sodium_hex2bin(bytes, len, text, 2 * len, NULL, NULL, NULL) == 0;
}

/* Sets state and key from the field KEY. Returns false if it is invalid. */
static bool
parse_key(const char *text, struct ctl_host *host)
{
	if (strcmp(text, "none") == 0)
		host->state = CTL_HOST_KEYLESS;
	else if (strcmp(text, "evicted") == 0)
		host->state = CTL_HOST_EVICTED;
	else if (unhex(host->key, KX3_KEY_LEN, text) &&
	    !sodium_is_zero(host->key, KX3_KEY_LEN))
		host->state = CTL_HOST_UNSEEN;
	else
		return false;
	return true;
}

static bool
load_reserved(const char *name, const char *key)
{
	struct ctl_host parsed = {0}, *host;

	if (!peer_id_parse(name, &parsed.peer_id) || !parse_key(key, &parsed))
		return false;
	host = hosts_table_find(parsed.peer_id);
	if (host == NULL || host->state != CTL_HOST_EVICTED)
		return false;
	memcpy(host->key, parsed.key, KX3_KEY_LEN);
	return true;
}

/*
 * Loads one line of the file; *nhosts counts the used entries of
 * known_hosts.all. Returns false if the line is damaged or does not fit.
 */
static bool
load_line(const char *line, size_t *nhosts)
{
	struct ctl_host host = {.serial = known_hosts.serial};
	char name[32], key[80];
	struct marks stolen;
	long long since;
	int fields = sscanf(line, "%31s %79s %18lld %47[!-~]", name, key,
	    &since, host.nickname);

	if (fields == 2 && strcmp(name, "stolen") == 0 &&
	    unhex(&stolen, sizeof(stolen), key)) {
		known_hosts.stolen = stolen;
		return true;
	}
	if (sscanf(line, "gone %31s %47[!-~]", name, host.nickname) == 2 &&
	    peer_id_parse(name, &host.peer_id)) {
		hosts_table_add_gone(&host);
		return true;
	}
	if (sscanf(line, "reserved %31s %79s", name, key) == 2)
		return load_reserved(name, key);
	/* The line describes a peer. Its fourth field is optional. */
	if (fields < 3 || !parse_key(key, &host) ||
	    !peer_id_parse(name, &host.peer_id))
		return false;
	if (*nhosts == CTL_HOSTS_MAX || hosts_table_find(host.peer_id) != NULL)
		return false;
	host.since = since;
	known_hosts.all[(*nhosts)++] = host;
	return true;
}

void
hosts_file_read(FILE *file)
{
	char line[256];
	size_t nhosts = 0;

	/* Clear only used slots, so that untouched pages stay unallocated. */
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (known_hosts.all[i].peer_id != 0)
			known_hosts.all[i] = (struct ctl_host){0};
	known_hosts.ngone = 0;
	known_hosts.stolen = (struct marks){0};
	/*
	 * An impossible time makes the next hosts_table_follow_clock() check
	 * all dates.
	 */
	known_hosts.booted = -CLOCK_STEP;
	known_hosts.serial = (uint64_t)randombytes_random() << SERIAL_RUN_SHIFT;
	while (file != NULL && fgets(line, sizeof(line), file) != NULL)
		if (!load_line(line, &nhosts))
			log_warn("ignored a damaged line among the saved keys");
}

static void
print_host(FILE *out, const struct ctl_host *host)
{
	char name[PEER_ID_STRLEN], hex[2 * KX3_KEY_LEN + 1];
	const char *key = "none";

	sodium_bin2hex(hex, sizeof(hex), host->key, KX3_KEY_LEN);
	if (hosts_table_has_pin(host))
		key = hex;
	else if (host->state == CTL_HOST_EVICTED)
		key = "evicted";
	fprintf(out, "%s %s %lld %s\n", peer_id_format(host->peer_id, name),
	    key, (long long)host->since, host->nickname);
	if (hosts_table_is_reserved(host))
		fprintf(out, "reserved %s %s\n", name, hex);
}

static void
print_gone(FILE *out, const struct ctl_host *host)
{
	char name[PEER_ID_STRLEN];

	fprintf(out, "gone %s %s\n", peer_id_format(host->peer_id, name),
	    host->nickname);
}

void
hosts_file_print(FILE *out, const struct ctl_host *leaving)
{
	char hex[2 * sizeof(known_hosts.stolen) + 1];

	if (stolen_in_force())
		fprintf(out, "stolen %s\n",
		    sodium_bin2hex(hex, sizeof(hex),
			(const uint8_t *)&known_hosts.stolen,
			sizeof(known_hosts.stolen)));
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (known_hosts.all[i].peer_id != 0 &&
		    &known_hosts.all[i] != leaving)
			print_host(out, &known_hosts.all[i]);
	for (size_t i = 0; i < known_hosts.ngone; i++)
		print_gone(out, &known_hosts.gone[i]);
	if (leaving != NULL && leaving->nickname[0] != '\0')
		print_gone(out, leaving);
}
