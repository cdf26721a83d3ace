/*
 * Merges what three sources say about each peer into one struct known:
 *
 *     sessions       members_set_up() sets "up" and "last_peer_time"
 *     the engine     members_handle_part() for each part of its list, and then
 *                    members_end_list(), set "listed" and "is_weave_net"
 *     other hosts    members_recv() advances "last_peer_time"
 *
 * A peer is a member if it is up, listed, or was connected recently
 * (is_remembered()). Only the times are saved for the next daemon.
 *
 * A peer that leaves permanently (members_left()) may stay in the engine's list
 * for a while, and in other hosts' reports for a day. "left" makes us ignore
 * the list, and "left_until_return" the reports.
 */
#include <sys/endian.h>

#include <string.h>
#include <time.h>

#include "common/vis.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/trust/hosts_table.h"
#include "weaved/parent/trust/members.h"
#include "weaved/parent/trust/pins.h"
#include "weaved/parent/trust/session_send.h"
#include "weaved/privsep/child.h"

/* a rotation must reach all peers that were connected within this time */
#define REMEMBER_SECONDS 86400
/*
 * delay before a changed list of peers is saved, ms; often several peers
 * connect at once, and one save is enough for all of them
 */
#define SAVE_SOON_MS 10000
/*
 * time between saves of the list of peers while no peer comes or goes, ms; each
 * save updates the times when the peers were last connected
 */
#define SAVE_EVERY_MS 3600000
/* The engine gives shortcuts addresses in 100::/16; these are the 16 bits. */
#define SHORTCUT_PREFIX 0x0100
#define MINUTE_SECONDS 60

/* An entry in the message MISSING. */
struct missing_entry {
	uint8_t peer[PEER_ID_LEN];
	uint8_t minutes[2]; /* since the peer was last connected; big-endian */
};

/*
 * A peer that we know because the engine reported it, because we had a session
 * with it, or because an earlier run of the daemon saved it.
 */
struct known {
	uint64_t peer_id;
	/* when the session with the peer last came up or ended, or 0 */
	time_t last_peer_time;
	bool up; /* the peer is a neighbour now */
	/*
	 * the peer has announced that it leaves the mesh permanently; reset
	 * when the engine's list no longer has it, because it may come back
	 */
	bool left;
	/* like "left", but only the peer's return resets it */
	bool left_until_return;
	time_t left_at; /* when that was set */
	/*
	 * its last session was a shortcut, whose end does not show that the
	 * peer is gone
	 */
	bool via_shortcut;
	/* the peer is in the engine's list, and is no router of Weave Net */
	bool listed;
	/* the peer is in the engine's list, and is a router of Weave Net */
	bool is_weave_net;
	bool in_new_list; /* in the list that the engine is sending */
	char nickname[IMSG_NICKNAME_MAX]; /* as sent by the peer, unchecked */
};

static struct {
	struct known known[ROTATION_PEERS_MAX];
	size_t nknown;
	struct event *save_timer; /* timer for saving the list */
	/* the timer is set to SAVE_SOON_MS, not to SAVE_EVERY_MS */
	bool save_is_soon;
} members;

static struct known *known_find_or_add(uint64_t);
static void on_save_timer(evutil_socket_t, short, void *);

void
members_start(void)
{
	struct state_member saved[ROTATION_PEERS_MAX];
	size_t n = state_load_members(parent.state, saved);

	for (size_t i = 0; i < n; i++)
		known_find_or_add(saved[i].peer_id)->last_peer_time =
		    saved[i].last_peer_time;
	members.save_timer = timer_new(parent.base, on_save_timer, NULL);
}

void
members_free(void)
{
	if (members.save_timer != NULL)
		event_free(members.save_timer);
	memset(&members, 0, sizeof(members));
}

/*
 * Returns true if peer "a" should be forgotten before peer "b" when there are
 * too many. A new rotation does not include a forgotten peer, which may then be
 * left with the old password.
 */
static bool
known_matters_less(const struct known *a, const struct known *b)
{
	if (a->up != b->up)
		return b->up;
	if (a->listed != b->listed)
		return b->listed;
	if (a->last_peer_time != b->last_peer_time)
		return a->last_peer_time < b->last_peer_time;
	return a->left_at < b->left_at;
}

/* Finds or adds a peer. In a full list, replaces the least important one. */
static struct known *
known_find_or_add(uint64_t peer_id)
{
	struct known *least = &members.known[0], *known;

	for (size_t i = 0; i < members.nknown; i++) {
		known = &members.known[i];
		if (known->peer_id == peer_id)
			return known;
		if (known_matters_less(known, least))
			least = known;
	}
	if (members.nknown < ROTATION_PEERS_MAX)
		least = &members.known[members.nknown++];
	*least = (struct known){.peer_id = peer_id};
	return least;
}

/* Returns true if the peer was connected in the last REMEMBER_SECONDS. */
static bool
is_remembered(const struct known *known, time_t now)
{
	return known->last_peer_time != 0 &&
	    now - known->last_peer_time < REMEMBER_SECONDS;
}

/*
 * Updates the peers' times, and saves those of the peers that were connected
 * recently. If "trust_clock" is true, we trust this host's clock. Then a time
 * that lies in the future must be wrong, and the present time replaces it.
 */
static void
save_known(bool trust_clock)
{
	struct state_member list[ROTATION_PEERS_MAX];
	const time_t now = time(NULL);
	size_t n = 0;

	for (size_t i = 0; i < members.nknown; i++) {
		struct known *known = &members.known[i];

		if (known->up || (trust_clock && known->last_peer_time > now))
			known->last_peer_time = now;
		if (is_remembered(known, now) && !known->left_until_return)
			list[n++] = (struct state_member){
			    known->peer_id, known->last_peer_time};
	}
	state_keep_members(parent.state, list, n);
}

/* Trusts the clock only in the hourly save, not in one soon after a change. */
static void
on_save_timer(evutil_socket_t fd, short what, void *arg)
{
	save_known(!members.save_is_soon);
	members.save_is_soon = false;
	event_after(members.save_timer, SAVE_EVERY_MS);
}

static void
save_soon(void)
{
	if (!members.save_is_soon)
		event_after(members.save_timer, SAVE_SOON_MS);
	members.save_is_soon = true;
}

void
members_handle_part(void *arg, struct imsg *imsg)
{
	struct imsg_peers *message = imsg->data;
	struct known *known;

	if (message->n > IMSG_PEERS_MAX) {
		spawn_protocol_error(arg);
		return;
	}
	for (size_t i = 0; i < message->n; i++) {
		if (message->peers[i].peer_id == parent.peer_id)
			continue;
		message->peers[i].nickname[IMSG_NICKNAME_MAX - 1] = '\0';
		known = known_find_or_add(message->peers[i].peer_id);
		known->in_new_list = true;
		/*
		 * Weave routers take no part in rotations, because they cannot
		 * change their password without a restart.
		 */
		known->is_weave_net = message->peers[i].version == 2;
		known->listed = !known->is_weave_net && !known->left;
		strlcpy(known->nickname, message->peers[i].nickname,
		    sizeof(known->nickname));
	}
}

void
members_end_list(void)
{
	for (size_t i = 0; i < members.nknown; i++) {
		struct known *known = &members.known[i];

		if (!known->in_new_list)
			known->listed = known->is_weave_net = known->left =
			    false;
		known->in_new_list = false;
	}
}

void
members_engine_gone(void)
{
	for (size_t i = 0; i < members.nknown; i++) {
		struct known *known = &members.known[i];

		known->up = known->listed = known->is_weave_net =
		    known->in_new_list = false;
	}
}

void
members_set_up(uint64_t peer_id, bool up)
{
	struct known *known = known_find_or_add(peer_id);

	known->up = up;
	if (up)
		known->left = known->left_until_return = false;
	known->last_peer_time = known->left ? 0 : time(NULL);
	save_soon();
}

/* Saves immediately, because the next daemon would wait a day for the peer. */
void
members_left(uint64_t peer_id)
{
	struct known *known = known_find_or_add(peer_id);
	const bool is_in_file =
	    is_remembered(known, time(NULL)) && !known->left_until_return;

	known->left = known->left_until_return = true;
	known->left_at = time(NULL);
	known->listed = false;
	if (is_in_file)
		save_known(false);
}

void
members_on_connect(struct session *session)
{
	known_find_or_add(session->peer)->via_shortcut =
	    be16dec(session->addr.bytes) == SHORTCUT_PREFIX;
	members_send(session);
}

/*
 * Ages are rounded up, so that peers cannot keep an entry alive by echoing it
 * to each other.
 */
static uint16_t
minutes_absent(const struct known *known, time_t now)
{
	if (known->last_peer_time >= now)
		return 1;
	return (uint16_t)((now - known->last_peer_time) / MINUTE_SECONDS + 1);
}

void
members_send(struct session *to)
{
	struct session_body body = {.kind = ROTATE_MESH_MISSING};
	time_t now = time(NULL);

	for (size_t i = 0;
	    i < members.nknown && body.len < sizeof(body.payload); i++) {
		const struct known *known = &members.known[i];
		struct missing_entry *entry = (void *)(body.payload + body.len);

		if (known->up || known->via_shortcut ||
		    known->peer_id == to->peer || !is_remembered(known, now))
			continue;
		peer_id_put(known->peer_id, entry->peer);
		be16enc(entry->minutes, minutes_absent(known, now));
		body.len += sizeof(*entry);
	}
	if (body.len > 0)
		session_send(to, &body);
}

/* Never restores a host that has left or was evicted. */
static void
merge_missing(const struct missing_entry *entry)
{
	const uint64_t peer_id = peer_id_get(entry->peer);
	const time_t age = MINUTE_SECONDS * (time_t)be16dec(entry->minutes);
	struct known *known;

	if (peer_id == 0 || peer_id == parent.peer_id ||
	    age >= REMEMBER_SECONDS)
		return;
	known = known_find_or_add(peer_id);
	if (known->left_until_return ||
	    known->last_peer_time >= time(NULL) - age)
		return;
	if (!pins_record(peer_id))
		return;
	known->last_peer_time = time(NULL) - age;
	save_soon();
}

/* Returns true if the peer is no member, and no host still reports it. */
static bool
is_obsolete(const struct known *known, time_t now)
{
	if (known->up || known->listed || known->is_weave_net || known->left ||
	    known->in_new_list)
		return false;
	return !is_remembered(known, now) &&
	    now - known->left_at >= REMEMBER_SECONDS;
}

/* Returns false if the list is full, and none of its entries is obsolete. */
static bool
make_room(void)
{
	const time_t now = time(NULL);

	for (size_t i = 0;
	    i < members.nknown && members.nknown == ROTATION_PEERS_MAX; i++)
		if (is_obsolete(&members.known[i], now))
			members.known[i] = members.known[--members.nknown];
	return members.nknown < ROTATION_PEERS_MAX;
}

/* Stops when our list is full, so that a peer displaces none of our entries. */
void
members_recv(const struct session_body *missing)
{
	const struct missing_entry *entries = (const void *)missing->payload;
	const size_t n = missing->len / sizeof(*entries);

	for (size_t i = 0; i < n && make_room(); i++)
		merge_missing(&entries[i]);
}

bool
members_has(uint64_t peer_id)
{
	for (size_t i = 0; i < members.nknown; i++)
		if (members.known[i].peer_id == peer_id)
			return members.known[i].up ||
			    is_remembered(&members.known[i], time(NULL));
	return false;
}

size_t
members_list(struct rotation_peer peers[ROTATION_PEERS_MAX])
{
	time_t now = time(NULL);
	size_t n = 0;

	for (size_t i = 0; i < members.nknown; i++) {
		const struct known *known = &members.known[i];

		if (known->up || known->listed || known->is_weave_net ||
		    is_remembered(known, now))
			peers[n++] = (struct rotation_peer){
			    known->peer_id, known->up, known->is_weave_net};
	}
	return n;
}

/*
 * Returns the nickname from the engine's list or, for a host that has been
 * absent since our start, the one that it had when its key was pinned.
 */
static const char *
nickname_of(uint64_t peer)
{
	for (size_t i = 0; i < members.nknown; i++)
		if (members.known[i].peer_id == peer &&
		    members.known[i].nickname[0] != '\0')
			return members.known[i].nickname;
	for (size_t i = 0; i < CTL_HOSTS_MAX; i++)
		if (hosts_table_at(i)->peer_id == peer)
			return hosts_table_at(i)->nickname;
	return "";
}

void
members_describe(uint64_t peer, char text[ROTATION_NAME_MAX])
{
	char name[PEER_ID_STRLEN], nickname[ROTATION_NAME_MAX / 2];

	encode_text(nickname, sizeof(nickname), nickname_of(peer),
	    VIS_OCTAL | VIS_CSTYLE | VIS_NL);
	peer_id_format(peer, name);
	if (nickname[0] == '\0')
		strlcpy(text, name, ROTATION_NAME_MAX);
	else
		snprintf(text, ROTATION_NAME_MAX, "%s(%s)", name, nickname);
}
