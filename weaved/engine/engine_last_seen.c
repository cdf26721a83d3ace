/*
 * Records when each peer left the mesh, for "rmpeer --unreachable-for", and
 * warns of a peer that leaves again and again.
 */
#include <sys/param.h>

#include "weaved/engine/engine_internal.h"

#define DEPARTURES_MAX 1024
#define FLAP_REPEATS 3 /* departures after the first that are a warning */
#define FLAP_MS 55000 /* longest pause between these departures */

/*
 * The first entry has the peer ID 0 and stands for all peers without an entry:
 * they left before its time.
 */
static struct departure {
	uint64_t peer;
	uint64_t at; /* ms; 0 if the entry is free */
	unsigned repeats; /* departures in a row within FLAP_MS of the last */
} departures[DEPARTURES_MAX];

/*
 * Updates the entry of the peer. A new peer takes a free entry or the oldest
 * one, whose time then passes to the first entry. The engine calls this with
 * the peer ID 0 when it starts.
 */
void
engine_last_seen_record(uint64_t peer, uint64_t now)
{
	struct departure *oldest = &departures[1];

	for (size_t i = 0; i < DEPARTURES_MAX; i++) {
		if (departures[i].peer == peer) {
			departures[i].repeats = now - departures[i].at < FLAP_MS
			    ? departures[i].repeats + 1
			    : 0;
			departures[i].at = now;
			return;
		}
		if (i > 0 && departures[i].at < oldest->at)
			oldest = &departures[i];
	}
	departures[0].at = MAX(departures[0].at, oldest->at);
	*oldest = (struct departure){peer, now};
}

void
engine_last_seen_show(uint32_t parts, uint64_t now)
{
	for (size_t i = 0; (parts & CTL_SHOW_RING) && i < DEPARTURES_MAX &&
	    departures[i].at != 0;
	    i++) {
		const struct ctl_absence row = {
		    departures[i].peer, (now - departures[i].at) / 1000};

		engine_emit(NULL, CTL_ABSENCE, &row, sizeof(row));
	}
}

/* Reports only one peer, because a fault of this host makes all flap. */
void
engine_last_seen_findings(struct finding_slot *slot, uint64_t now)
{
	char name[PEER_ID_STRLEN];
	struct reason why = {0};

	for (size_t i = 1; i < DEPARTURES_MAX && departures[i].at != 0; i++)
		if (departures[i].repeats >= FLAP_REPEATS &&
		    now - departures[i].at < FLAP_MS)
			reason_set(&why, CAUSE_PEER_FLAPS,
			    peer_id_format(departures[i].peer, name));
	finding_add(slot, &why);
}
