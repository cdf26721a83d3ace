/*
 * A struct notice joins the two reports of one removal, which come in any
 * order:
 *
 *     verify_and_flood()   our operator's request, or a sealed REMOVED
 *     removal_handle()     the engine's report, repeated until we answer
 *
 * The engine's report waits up to SEALED_WAIT for the verification. Then obey()
 * removes what it may, which is less for an unverified notice. The engine gets
 * the result when that is on disk, and again for a repeated report; a late
 * verification makes obey() run again.
 */
#include "weaved/parent/keys/hosts_forget.h"
#include "weaved/parent/keys/removal.h"
#include "weaved/parent/trust/hosts_table.h"

#include <sys/endian.h>

#include "common/log.h"
#include "common/ratelimit.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/resources/target_requests.h"
#include "weaved/parent/rotation/rotation.h"
#include "weaved/parent/trust/session_send.h"
#include "weaved/privsep/child.h"

/*
 * Token bucket for new notices, because each can cause disk writes: the cost of
 * one, and the burst, ms.
 */
#define NOTICE_PAUSE 50
#define NOTICE_CREDIT 5000
/* How long a notice is valid, ms. The client repeats its request for 3 s. */
#define NOTICE_LIFE 10000
#define NOTICES_MAX ((NOTICE_CREDIT + NOTICE_LIFE) / NOTICE_PAUSE + 1)
/* How long the engine's report of a removal waits for the sealed notice, ms. */
#define SEALED_WAIT 1000

/* The text of REMOVED. */
struct wire {
	uint8_t id[4];
	uint8_t peer[PEER_ID_LEN];
};

static struct notice {
	uint64_t peer;
	uint32_t id; /* as in struct ctl_removal */
	uint64_t since; /* time of the first report, ms */
	bool verified; /* confirmed by a sealed notice or by our operator */
	bool done; /* obey() has run; verify_and_flood() resets this */
	uint32_t kept; /* if done: CTL_REMOVAL_ bits for what was not removed */
	unsigned pending; /* parts of obey() that wait for the disk */
	struct imsg_removal report; /* the latest one of the engine */
} notices[NOTICES_MAX];

/* Returns NULL if the rate limit, or a stalled disk, allows no new notice. */
static struct notice *
find_or_add(uint64_t peer, uint32_t id)
{
	static uint64_t ratelimit;
	static size_t count;
	const uint64_t now = proc_now();
	struct notice *notice;

	for (size_t i = 0; i < count && i < NOTICES_MAX; i++)
		if (notices[i].peer == peer && notices[i].id == id &&
		    (now < notices[i].since + NOTICE_LIFE ||
			notices[i].pending > 0))
			return &notices[i];
	if (notices[count % NOTICES_MAX].pending > 0 ||
	    !ratelimit_take(&ratelimit, NOTICE_PAUSE, NOTICE_CREDIT, now))
		return NULL;
	notice = &notices[count++ % NOTICES_MAX];
	*notice = (struct notice){peer, id, now};
	return notice;
}

/*
 * Marks the removal as confirmed, and floods it. Does so only once, so that the
 * flood ends.
 */
static void
verify_and_flood(uint64_t peer, uint32_t id)
{
	struct session_body body = {
	    .kind = ROTATE_MESH_REMOVED, .len = sizeof(struct wire)};
	struct wire *wire = (struct wire *)body.payload;
	struct notice *notice = find_or_add(peer, id);
	struct session *session = NULL;

	if (notice == NULL || notice->verified)
		return;
	notice->verified = true;
	notice->done = false;
	be32enc(wire->id, id);
	peer_id_put(peer, wire->peer);
	while ((session = sessions_next(parent.sessions, session)) != NULL)
		session_send(session, &body);
}

void
removal_handle_request(void *arg, struct imsg *imsg)
{
	const struct ctl_removal *request = imsg->data;

	verify_and_flood(request->peer, request->id);
}

void
removal_receive(const struct session *from, const struct session_body *body)
{
	const struct wire *wire = (const struct wire *)body->payload;

	if (body->len == sizeof(*wire) && hosts_table_proved(from))
		verify_and_flood(peer_id_get(wire->peer), be32dec(wire->id));
}

static void
answer(struct notice *notice)
{
	notice->report.left = notice->kept;
	spawn_send(parent.procs[PROC_ENGINE], IMSG_REMOVAL_DONE, 0, -1,
	    &notice->report, sizeof(notice->report));
}

static void
part_done(void *arg, uint32_t left)
{
	struct notice *notice = arg;

	notice->kept |= left;
	notice->pending--;
	if (notice->pending == 0 && notice->done && parent.engine_started)
		answer(notice);
}

/*
 * Without a password no notice is sealed, and any host of the network can send
 * the engine one. So the engine's report then suffices to remove targets.
 */
static bool
is_unencrypted(void)
{
	return parent.conf->set.encryption == CONF_ENCRYPTION_NONE;
}

/* The key counts as pending from the start, so that no answer comes early. */
static void
obey(struct notice *notice)
{
	const bool may_drop_added = notice->verified || is_unencrypted();

	notice->done = true;
	notice->kept = 0;
	notice->pending = 1;
	for (size_t i = 0; i < REMOVAL_TARGETS_MAX; i++) {
		const struct target *target =
		    targets_find_id(&parent.targets, notice->report.targets[i]);

		if (target == NULL)
			continue;
		if (target->added && !may_drop_added) {
			notice->kept |= CTL_REMOVAL_TARGET;
			continue;
		}
		notice->pending++;
		parent_drop_target(target, part_done, notice);
	}
	hosts_forget_removed(notice->peer, notice->verified, part_done, notice);
}

/* The engine asks again if it gets no answer. */
void
removal_handle(void *arg, struct imsg *imsg)
{
	const struct imsg_removal *message = imsg->data;
	struct notice *notice = find_or_add(message->peer, message->id);
	bool needs_seal;

	if (notice == NULL || notice->pending > 0)
		return;
	needs_seal = !notice->verified && !is_unencrypted();
	if (needs_seal && proc_now() < notice->since + SEALED_WAIT)
		return;
	notice->report = *message;
	if (notice->done)
		answer(notice);
	else
		obey(notice);
}
