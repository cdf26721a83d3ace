#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/log.h"
#include "weaved/child.h"
#include "weaved/parent/ipam.h"
#include "weaved/parent/kubernetes.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/weaved.h"

/*
 * Saves may follow each other without a pause until they have taken this many
 * milliseconds together. Then the next save is delayed.
 */
#define SAVE_BURST_MS 10000

/* The file that the engine is sending now. */
static struct {
	uint8_t *data;
	size_t len;
	size_t room;
	/*
	 * engine that has sent the whole file and waits until we have saved it,
	 * or NULL
	 */
	struct spawn *whole;
} incoming;

/*
 * The parent can do nothing else while it saves the IPAM file. Saves are
 * therefore spaced to take at most half of its time on average. Until a save
 * has ended, the engine does not request another one. The next file then has
 * all changes that the engine has made in the meantime.
 */
static struct {
	struct event *timer;
	/*
	 * The time, ms, by which the past saves will have taken only half of
	 * the parent's time. Each save moves it forward by twice the save's
	 * duration. The next save waits while this time is more than
	 * SAVE_BURST_MS in the future.
	 */
	uint64_t paid;
} turn;

/*
 * true if other peers have taken over this host's addresses. The present engine
 * still has the old state. We do not save this state, and will kill the engine.
 */
static bool discard;
static bool aside; /* IPAM's saved file was renamed, because it is damaged */

static void incoming_clear(void);
static bool incoming_append(const void *, size_t);
static void save(evutil_socket_t, short, void *);
static void send_conf(
    struct spawn *, const struct conf *, const struct state *);
static void send_file(
    struct spawn *, const struct conf *, const struct state *);

static void
incoming_clear(void)
{
	free(incoming.data);
	memset(&incoming, 0, sizeof(incoming));
}

static bool
incoming_append(const void *data, size_t len)
{
	if (!ARRAY_RESERVE(incoming.data, incoming.room, incoming.len + len,
		IPAM_FILE_MAX))
		return false;
	memcpy(incoming.data + incoming.len, data, len);
	incoming.len += len;
	return true;
}

static void
send_conf(
    struct spawn *engine, const struct conf *conf, const struct state *state)
{
	const struct conf_ipalloc_init *init = &conf->ipalloc_init;
	struct subnet subnet = conf->ipalloc_subnet;
	struct imsg_ipam_conf message = {0};
	struct imsg_ipam_seed seed;

	if (subnet.len == 0)
		subnet = conf->ipalloc_range;
	message.range_addr = conf->ipalloc_range.addr;
	message.range_len = conf->ipalloc_range.len;
	message.range6 = conf->twins.prefix;
	message.subnet_addr = subnet.addr;
	message.subnet_len = subnet.len;
	message.init = (uint8_t)init->mode;
	message.count = init->count;
	message.await = kubernetes_awaits(conf);
	message.rebooted = state_ipam_is_older_than_boot(state);
	message.expose = conf->kubernetes && conf->expose.addr == 0;
	if (message.count == 0)
		message.count = kubernetes_members();
	spawn_send(engine, IMSG_IPAM_CONF, 0, -1, &message, sizeof(message));
	for (size_t i = 0; i < init->nseeds; i++) {
		seed.name = init->seeds[i];
		spawn_send(engine, IMSG_IPAM_SEED, 0, -1, &seed, sizeof(seed));
	}
}

static void
send_file(
    struct spawn *engine, const struct conf *conf, const struct state *state)
{
	size_t len = 0, piece;
	uint8_t *data = state_load_ipam(state, IPAM_FILE_MAX, &len);

	if (data == NULL && errno != ENOENT) {
		log_error(
		    "IPAM: cannot read the saved state: %s", strerror(errno));
		ipam_handle_damaged(conf, state);
	}
	for (size_t at = 0; data != NULL && at < len; at += piece) {
		piece = len - at < IMSG_DATA_MAX ? len - at : IMSG_DATA_MAX;
		spawn_send(engine, IMSG_IPAM_STATE, 0, -1, data + at, piece);
	}
	free(data);
	in_use_send(engine);
	spawn_send(engine, IMSG_IPAM_STATE_END, 0, -1, NULL, 0);
}

void
ipam_start_engine(
    struct spawn *engine, const struct conf *conf, const struct state *state)
{
	incoming_clear();
	discard = aside = false;
	if (conf->ipalloc_range.len == 0)
		return;
	send_conf(engine, conf, state);
	send_file(engine, conf, state);
}

void
ipam_discard(void)
{
	discard = true;
}

void
ipam_handle_save(void *engine, struct imsg *imsg)
{
	if (incoming.whole != NULL)
		spawn_distrust(engine);
	else if (!incoming_append(imsg->data, imsg->len)) {
		log_error("IPAM: the state is too large to be saved");
		incoming_clear();
		spawn_distrust(engine);
	}
}

void
ipam_handle_save_end(void *engine, struct imsg *imsg)
{
	uint64_t free_at = proc_now() + SAVE_BURST_MS;

	if (incoming.whole != NULL) {
		spawn_distrust(engine);
		return;
	}
	incoming.whole = engine;
	if (turn.timer == NULL &&
	    (turn.timer = evtimer_new(parent.base, save, NULL)) == NULL)
		fatalx("out of memory");
	event_after(turn.timer, turn.paid > free_at ? turn.paid - free_at : 0);
}

static void
save(evutil_socket_t fd, short what, void *arg)
{
	struct imsg_ipam_saved message = {0};
	struct spawn *engine = incoming.whole;
	uint64_t begun = proc_now(), now;

	if (engine == NULL)
		return;
	if (!discard &&
	    state_save_ipam(parent.state, incoming.data, incoming.len) == -1)
		message.error = (uint32_t)errno;
	incoming_clear();
	now = proc_now();
	if (turn.paid < begun)
		turn.paid = begun;
	turn.paid += 2 * (now - begun + 1);
	spawn_send(engine, IMSG_IPAM_SAVED, 0, -1, &message, sizeof(message));
}

bool
ipam_handle_damaged(const struct conf *conf, const struct state *state)
{
	if (aside)
		return false;
	aside = true;
	if (state_set_ipam_aside(state) == -1) {
		log_warn_errno("IPAM: cannot rename the damaged file %s/ipam",
		    conf->state_directory);
		return true;
	}
	log_error("IPAM: %s/ipam is damaged and was renamed to ipam.damaged; "
		  "addresses in use on this host may be assigned twice unless "
		  "you claim them again with weavectl",
	    conf->state_directory);
	return true;
}
