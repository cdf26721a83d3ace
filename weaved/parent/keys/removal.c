/*
 * A struct notice joins the two reports of one removal, which come in any
 * order:
 *
 *     verify_and_flood()   our operator's request, or a sealed REMOVED
 *     removal_handle()     the engine's report, repeated until we answer
 *
 * The engine's report waits up to SEALED_WAIT for the verification. Then obey()
 * removes what it may, which is less for an unverified notice. The result is
 * kept for repeated reports; a late verification makes obey() run again.
 */
#include "weaved/parent/keys/removal.h"

#include <sys/endian.h>

#include "common/log.h"
#include "common/ratelimit.h"
#include "weaved/parent/keys/known_hosts.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/rotation/rotation.h"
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
	uint8_t peer[PEERNAME_LEN];
};

static struct notice {
	uint64_t peer;
	uint32_t id; /* as in struct ctl_removal */
	uint64_t since; /* time of the first report, ms */
	bool verified; /* confirmed by a sealed notice or by our operator */
	bool done; /* obey() has run; verify_and_flood() resets this */
	uint32_t kept; /* if done: CTL_REMOVAL_ bits for what was not removed */
} notices[NOTICES_MAX];

static struct notice *find_or_add(uint64_t, uint32_t);
static void verify_and_flood(uint64_t, uint32_t);
static uint32_t stop_dialling(struct target *, bool);
static bool is_unencrypted(void);
static uint32_t obey(const struct imsg_removal *, bool);

/* Returns NULL if the rate limit allows no new notice. */
static struct notice *
find_or_add(uint64_t peer, uint32_t id)
{
	static uint64_t ratelimit;
	static size_t count;
	const uint64_t now = proc_now();
	struct notice *notice;

	for (size_t i = 0; i < count && i < NOTICES_MAX; i++)
		if (notices[i].peer == peer && notices[i].id == id &&
		    now < notices[i].since + NOTICE_LIFE)
			return &notices[i];
	if (!ratelimit_take(&ratelimit, NOTICE_PAUSE, NOTICE_CREDIT, now))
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
	struct wire *wire = (struct wire *)body.password;
	struct notice *notice = find_or_add(peer, id);
	struct session *session = NULL;

	if (notice == NULL || notice->verified)
		return;
	notice->verified = true;
	notice->done = false;
	be32enc(wire->id, id);
	peername_put(peer, wire->peer);
	while ((session = sessions_next(parent.sessions, session)) != NULL)
		rotation_driver_send(session, &body);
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
	const struct wire *wire = (const struct wire *)body->password;

	if (body->len == sizeof(*wire) && known_hosts_proved(from))
		verify_and_flood(peername_get(wire->peer), be32dec(wire->id));
}

/* Returns what is left to do, as in struct ctl_removal_host. */
static uint32_t
stop_dialling(struct target *target, bool verified)
{
	if (target == NULL)
		return 0;
	if (target->added && !verified)
		return CTL_REMOVAL_TARGET;
	if (!parent_save_targets(target, false))
		return CTL_REMOVAL_UNSAVED;
	target->added = false;
	if (target->configured)
		return CTL_REMOVAL_CONFIGURED;
	if (target->discovered)
		return CTL_REMOVAL_NODE;
	log_info("no longer dialling %s, which was removed", target->text);
	parent_remove_target(target);
	return 0;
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

static uint32_t
obey(const struct imsg_removal *message, bool verified)
{
	uint32_t left = known_hosts_remove(message->peer, verified);

	for (size_t i = 0; i < REMOVAL_TARGETS_MAX; i++)
		left |= stop_dialling(
		    targets_find_id(&parent.targets, message->targets[i]),
		    verified || is_unencrypted());
	return left;
}

/* The engine asks again if it gets no answer. */
void
removal_handle(void *arg, struct imsg *imsg)
{
	struct imsg_removal *message = imsg->data;
	struct notice *notice = find_or_add(message->peer, message->id);
	bool needs_seal;

	if (notice == NULL)
		return;
	needs_seal = !notice->verified && !is_unencrypted();
	if (needs_seal && proc_now() < notice->since + SEALED_WAIT)
		return;
	if (!notice->done)
		notice->kept = obey(message, notice->verified);
	notice->done = true;
	message->left = notice->kept;
	spawn_send(parent.procs[PROC_ENGINE], IMSG_REMOVAL_DONE, 0, -1, message,
	    sizeof(*message));
}
