/*
 * Loads and saves the parent's own files in the state directory, each in its
 * format; see state.h.
 */
#include <sys/socket.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/addr.h"
#include "common/ctl.h"
#include "common/ipnet.h"
#include "weaved/parent/rotation/rotation.h"
#include "weaved/parent/state/keep.h"
#include "weaved/parent/state/state_internal.h"

/* not files, but words in the file STATE_FILE_EXPOSED */
#define WORD_NO_MASQUERADE "no-masquerade"
#define WORD_GATEWAY "gateway"
#define WORD_FROM_IPAM "ipam"

/* a line of "members": peer ID, blank, 64-bit time and newline, bytes */
#define MEMBER_LINE_MAX 40

/* The file STATE_FILE_HOST_KEY. In format 4 it ends before "check". */
struct host_key_file {
	uint8_t peer_id[PEER_ID_LEN];
	uint8_t seed[KX3_KEY_LEN];
	uint8_t check[crypto_generichash_BYTES_MIN]; /* hash of the above */
};
#define HOST_KEY_CHECKED_LEN offsetof(struct host_key_file, check)

uint64_t
state_load_peer_id(const struct state *state)
{
	FILE *file = state_fopen(state, STATE_FILE_NAME);
	uint64_t peer_id = PEER_ID_UNKNOWN;
	char line[64];

	if (file == NULL)
		return PEER_ID_UNKNOWN;
	if (fgets(line, sizeof(line), file) != NULL) {
		line[strcspn(line, "\n")] = '\0';
		if (!peer_id_parse(line, &peer_id) ||
		    !peer_id_is_unicast(peer_id))
			peer_id = PEER_ID_UNKNOWN;
	}
	fclose(file);
	return peer_id;
}

void
state_keep_peer_id(const struct state *state, uint64_t peer_id)
{
	char text[PEER_ID_STRLEN + 1];

	peer_id_format(peer_id, text);
	strlcat(text, "\n", sizeof(text));
	state_keep(state, STATE_FILE_NAME, text, strlen(text));
}

bool
state_load_machine(
    const struct state *state, uint8_t machine[STATE_MACHINE_LEN])
{
	FILE *file = state_fopen(state, STATE_FILE_MACHINE);
	size_t len;

	if (file == NULL)
		return false;
	len = fread(machine, 1, STATE_MACHINE_LEN, file);
	fclose(file);
	return len == STATE_MACHINE_LEN;
}

int
state_secret(const struct state *state, uint8_t *secret, size_t size)
{
	FILE *file = state_fopen(state, STATE_FILE_SECRET);
	size_t len = 0;

	if (file != NULL) {
		len = fread(secret, 1, size, file);
		fclose(file);
	}
	if (len == size)
		return 0;
	randombytes_buf(secret, size);
	return state_save_file(state, STATE_FILE_SECRET, secret, size);
}

/* Returns true if "file", of which "len" bytes were read, is undamaged. */
static bool
host_key_is_intact(const struct host_key_file *file, ssize_t len)
{
	uint8_t check[sizeof(file->check)];

	/* Format 4 has no checksum. */
	if (len == (ssize_t)HOST_KEY_CHECKED_LEN)
		return peer_id_get(file->peer_id) != 0;
	crypto_generichash(check, sizeof(check), (const uint8_t *)file,
	    HOST_KEY_CHECKED_LEN, NULL, 0);
	return memcmp(check, file->check, sizeof(check)) == 0;
}

/* Fills in *file with a random seed, and saves it. */
static int
host_key_create(
    const struct state *state, uint64_t peer_id, struct host_key_file *file)
{
	randombytes_buf(file, HOST_KEY_CHECKED_LEN);
	peer_id_put(peer_id, file->peer_id);
	crypto_generichash(file->check, sizeof(file->check),
	    (const uint8_t *)file, HOST_KEY_CHECKED_LEN, NULL, 0);
	return state_save_file(state, STATE_FILE_HOST_KEY, file, sizeof(*file));
}

/*
 * A host that has saved its peers' keys has had a key of its own. That key must
 * still exist, unless state_quarantine() has moved it.
 */
static bool
host_key_is_expected(const struct state *state)
{
	return state_has(state, STATE_FILE_HOSTS) &&
	    !state_has_quarantine(state);
}

int
state_host_seed(const struct state *state, uint64_t peer_id,
    uint8_t seed[KX3_KEY_LEN], bool *lost)
{
	struct host_key_file file = {0};
	const int fd = openat(state->dir, file_list[STATE_FILE_HOST_KEY].name,
	    O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	const bool exists = fd != -1;
	const ssize_t len = exists ? read(fd, &file, sizeof(file)) : -1;
	const bool unreadable = len == -1 && errno != ENOENT;
	int result = 0;

	if (exists)
		close(fd);
	*lost = false;
	if (unreadable)
		result = -1;
	else if (!host_key_is_intact(&file, len)) {
		*lost = exists || host_key_is_expected(state);
		result = host_key_create(state, peer_id, &file);
	} else if (peer_id_get(file.peer_id) != peer_id)
		result = host_key_create(state, peer_id, &file);
	memcpy(seed, file.seed, KX3_KEY_LEN);
	sodium_memzero(&file, sizeof(file));
	return result;
}

size_t
state_load_targets(const struct state *state, char ***targets)
{
	FILE *file = state_fopen(state, STATE_FILE_TARGETS);
	char line[CTL_TEXT_MAX], error[CONF_ERROR_MAX];
	size_t n = 0;

	*targets = NULL;
	if (file == NULL)
		return 0;
	if ((*targets = calloc(CONF_PEERS_MAX, sizeof(char *))) == NULL) {
		fclose(file);
		return 0;
	}
	while (n < CONF_PEERS_MAX && fgets(line, sizeof(line), file) != NULL) {
		line[strcspn(line, "\n")] = '\0';
		if (conf_check_peer(line, error) &&
		    ((*targets)[n] = strdup(line)) != NULL)
			n++;
	}
	fclose(file);
	return n;
}

int
state_save_targets(
    const struct state *state, const char *const *targets, size_t n)
{
	char *bytes = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&bytes, &len);
	int result;

	if (out == NULL)
		return -1;
	for (size_t i = 0; i < n; i++)
		fprintf(out, "%s\n", targets[i]);
	if (fclose(out) == EOF)
		return -1;
	result = state_save_file(state, STATE_FILE_TARGETS, bytes, len);
	free(bytes);
	return result;
}

static bool
neighbours_are_recent(FILE *file)
{
	const time_t now = time(NULL);
	struct stat st;

	return fstat(fileno(file), &st) == 0 && st.st_mtime <= now &&
	    now - st.st_mtime <= STATE_NEIGHBOURS_S;
}

/* Reads one endpoint from each line, if the first line begins with "key". */
static size_t
neighbours_read(FILE *file, const char *key, struct endpoint *list, size_t max)
{
	char line[64] = "";
	size_t n = 0;

	if (fgets(line, sizeof(line), file) == NULL ||
	    strncmp(line, key, strlen(key)) != 0)
		return 0;
	while (n < max && fgets(line, sizeof(line), file) != NULL) {
		line[strcspn(line, "\n")] = '\0';
		if (endpoint_parse(line, &list[n]) && list[n].port != 0)
			n++;
	}
	return n;
}

size_t
state_load_neighbours(const struct state *state, const char *key,
    struct endpoint *list, size_t max)
{
	FILE *file = state_fopen(state, STATE_FILE_NEIGHBOURS);
	size_t n = 0;

	if (file == NULL)
		return 0;
	if (neighbours_are_recent(file))
		n = neighbours_read(file, key, list, max);
	fclose(file);
	return n;
}

void
state_keep_neighbours(const struct state *state, const char *key,
    const struct endpoint *list, size_t n)
{
	char text[STATE_KEY_STRLEN + NEIGHBOURS_MAX * ENDPOINT_STRLEN + 1];
	size_t len = (size_t)snprintf(text, sizeof(text), "%s\n", key);

	for (size_t i = 0; i < n; i++) {
		endpoint_format(list[i], text + len);
		len += strlen(text + len);
		text[len++] = '\n';
	}
	state_keep(state, STATE_FILE_NEIGHBOURS, text, len);
}

/*
 * Parses a line such as "10.32.0.1/12", which may end in the word
 * "no-masquerade", "gateway" or "ipam".
 */
static bool
state_parse_exposed(char *line, struct ctl_expose *exposed)
{
	struct ipnet net;
	char *word;

	memset(exposed, 0, sizeof(*exposed));
	line[strcspn(line, "\n")] = '\0';
	if ((word = strchr(line, ' ')) != NULL)
		*word++ = '\0';
	if (!ipnet_parse(line, &net) || net.family != AF_INET)
		return false;
	exposed->addr = ipnet_ipv4(&net);
	exposed->len = net.len;
	if (word != NULL && strcmp(word, WORD_NO_MASQUERADE) == 0)
		exposed->mode = CTL_EXPOSE_ROUTED;
	if (word != NULL && strcmp(word, WORD_GATEWAY) == 0)
		exposed->mode = CTL_EXPOSE_GATEWAY;
	if (word != NULL && strcmp(word, WORD_FROM_IPAM) == 0)
		exposed->origin = CTL_ORIGIN_IPAM;
	return ctl_expose_ok(exposed);
}

int
state_load_exposed(const struct state *state,
    struct ctl_expose exposed[CTL_EXPOSE_MAX], size_t *n)
{
	FILE *file = state_fopen(state, STATE_FILE_EXPOSED);
	const bool subnets_only = state_has(state, STATE_FILE_SUBNETS_ONLY);
	char line[CTL_TEXT_MAX];

	*n = 0;
	if (file == NULL)
		return -1;
	while (*n < CTL_EXPOSE_MAX && fgets(line, sizeof(line), file) != NULL)
		if (state_parse_exposed(line, &exposed[*n]))
			exposed[(*n)++].subnet_only = subnets_only;
	fclose(file);
	return 0;
}

static int
save_subnets_only(const struct state *state, bool wanted)
{
	if (wanted == state_has(state, STATE_FILE_SUBNETS_ONLY))
		return 0;
	return wanted ? state_save_file(state, STATE_FILE_SUBNETS_ONLY, "", 0)
		      : state_remove_file(state, STATE_FILE_SUBNETS_ONLY);
}

int
state_save_exposed(
    const struct state *state, const struct ctl_expose *exposed, size_t n)
{
	char text[CTL_EXPOSE_MAX * CTL_TEXT_MAX] = "", net[IPNET_STRLEN];

	for (size_t i = 0; i < n; i++) {
		struct ipnet address =
		    ipnet_from_ipv4(exposed[i].addr, exposed[i].len);

		strlcat(text, ipnet_format(&address, net), sizeof(text));
		if (exposed[i].mode == CTL_EXPOSE_ROUTED)
			strlcat(text, " " WORD_NO_MASQUERADE, sizeof(text));
		else if (exposed[i].mode == CTL_EXPOSE_GATEWAY)
			strlcat(text, " " WORD_GATEWAY, sizeof(text));
		else if (exposed[i].origin != CTL_ORIGIN_OPERATOR)
			strlcat(text, " " WORD_FROM_IPAM, sizeof(text));
		strlcat(text, "\n", sizeof(text));
	}
	if (n > 0 && save_subnets_only(state, exposed[0].subnet_only) == -1)
		return -1;
	return state_save_file(state, STATE_FILE_EXPOSED, text, strlen(text));
}

static enum state_file
state_rotation_file(bool hardened)
{
	return hardened ? STATE_FILE_ROTATION_HARDENED : STATE_FILE_ROTATION;
}

static bool
rotation_id_parse(const char *hex, uint8_t id[SESSION_ROTATION_LEN])
{
	return sodium_hex2bin(id, SESSION_ROTATION_LEN, hex, strlen(hex), NULL,
		   NULL, NULL) == 0;
}

/*
 * The file has one line: all fields of struct rotation_saved in their
 * order, the ids in hexadecimal.
 */
void
state_load_rotation(
    const struct state *state, bool hardened, struct rotation_saved *record)
{
	FILE *file = state_fopen(state, state_rotation_file(hardened));
	char id[2 * SESSION_ROTATION_LEN + 1];
	char finished[2 * SESSION_ROTATION_LEN + 1];
	unsigned long long generation, last;
	unsigned finishing;

	memset(record, 0, sizeof(*record));
	if (file == NULL)
		return;
	if (fscanf(file, "%32[0-9a-f] %llu %32[0-9a-f] %llu %u", id,
		&generation, finished, &last, &finishing) == 5 &&
	    rotation_id_parse(id, record->id) &&
	    rotation_id_parse(finished, record->finished)) {
		record->generation = generation;
		record->finished_generation = last;
		record->finishing = finishing != 0;
	} else
		memset(record, 0, sizeof(*record));
	fclose(file);
}

void
state_keep_rotation(const struct state *state, bool hardened,
    const struct rotation_saved *record)
{
	char id[2 * SESSION_ROTATION_LEN + 1];
	char finished[2 * SESSION_ROTATION_LEN + 1], text[160];

	sodium_bin2hex(id, sizeof(id), record->id, sizeof(record->id));
	sodium_bin2hex(finished, sizeof(finished), record->finished,
	    sizeof(record->finished));
	snprintf(text, sizeof(text), "%s %llu %s %llu %d\n", id,
	    (unsigned long long)record->generation, finished,
	    (unsigned long long)record->finished_generation, record->finishing);
	state_keep(state, state_rotation_file(hardened), text, strlen(text));
}

bool
state_load_password_dates(
    const struct state *state, struct state_password_dates *dates)
{
	FILE *file = state_fopen(state, STATE_FILE_PASSWORD_DATES);
	const size_t len =
	    file != NULL ? fread(dates, 1, sizeof(*dates), file) : 0;
	const bool complete = len == sizeof(*dates) ||
	    len == offsetof(struct state_password_dates, boot_id);
	const size_t kept = complete ? len : 0;

	if (file != NULL)
		fclose(file);
	memset((char *)dates + kept, 0, sizeof(*dates) - kept);
	return complete;
}

void
state_keep_password_dates(
    const struct state *state, const struct state_password_dates *dates)
{
	state_keep(state, STATE_FILE_PASSWORD_DATES, dates, sizeof(*dates));
}

size_t
state_load_members(const struct state *state, struct state_member *members)
{
	FILE *file = state_fopen(state, STATE_FILE_MEMBERS);
	char name[PEER_ID_STRLEN];
	long long last_peer_time;
	size_t n = 0;

	if (file == NULL)
		return 0;
	while (n < ROTATION_PEERS_MAX &&
	    fscanf(file, "%17s %lld", name, &last_peer_time) == 2)
		if (peer_id_parse(name, &members[n].peer_id))
			members[n++].last_peer_time = (time_t)last_peer_time;
	fclose(file);
	return n;
}

void
state_keep_members(
    const struct state *state, const struct state_member *members, size_t n)
{
	char text[ROTATION_PEERS_MAX * MEMBER_LINE_MAX], name[PEER_ID_STRLEN];
	size_t len = 0;

	for (size_t i = 0; i < n; i++)
		len += (size_t)snprintf(text + len, sizeof(text) - len,
		    "%s %lld\n", peer_id_format(members[i].peer_id, name),
		    (long long)members[i].last_peer_time);
	state_keep(state, STATE_FILE_MEMBERS, text, len);
}

void
state_load_list_uid(const struct state *state, char *uid, size_t size)
{
	FILE *file = state_fopen(state, STATE_FILE_LIST);

	uid[0] = '\0';
	if (file == NULL)
		return;
	if (fgets(uid, (int)size, file) == NULL)
		uid[0] = '\0';
	uid[strcspn(uid, "\n")] = '\0';
	fclose(file);
}

void
state_keep_list_uid(const struct state *state, const char *uid)
{
	char text[CTL_TEXT_MAX];

	snprintf(text, sizeof(text), "%s\n", uid);
	state_keep(state, STATE_FILE_LIST, text, strlen(text));
}

void
state_keep_restored(const struct state *state)
{
	struct imsg_conf conf;

	state_describe_ipam(state, &conf);
	if (conf.copied && conf.had_peers && state_has_ipam(state))
		state_keep(state, STATE_FILE_RESTORED, "", 0);
}

void
state_keep_had_peers(const struct state *state)
{
	state_keep_absent(state, STATE_FILE_RESTORED);
	state_keep(state, STATE_FILE_HAD_PEERS, "", 0);
}
