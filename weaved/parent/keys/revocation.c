/* Ends the connections that are no longer admitted; see revocation.h. */
#include "weaved/parent/keys/eviction_store.h"
#include "weaved/parent/keys/revocation.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/trust/admission.h"
#include "weaved/parent/trust/hosts_save.h"
#include "weaved/parent/trust/keyrings.h"
#include "weaved/parent/trust/stolen.h"
#include "weaved/privsep/child.h"

/*
 * Sessions of a stolen password end this many ms after we have given it up.
 * Honest peers have proved the new one by then.
 */
#define STOLEN_GRACE 15000

static struct event *grace;

/* Ends all connections of version 2, which prove no key. */
static void
refuse_version2(void)
{
	const struct imsg_session no_session = {0};

	spawn_send(parent.procs[PROC_ENGINE], IMSG_SESSION_REFUSED, 0, -1,
	    &no_session, sizeof(no_session));
}

static void
refuse_session(struct session *session)
{
	const struct imsg_session message = {session->id};

	spawn_send(parent.procs[PROC_ENGINE], IMSG_SESSION_REFUSED, 0, -1,
	    &message, sizeof(message));
	session->up = false;
	rotation_driver_peer_changed(session);
	session_end(session);
}

/* Ends the sessions whose password we no longer accept. */
static void
refuse_revoked(void)
{
	struct session *session = NULL;

	while ((session = sessions_next(parent.sessions, session)) != NULL)
		if (!keyrings_accept(session->keys.serial))
			refuse_session(session);
}

static void
end_grace(evutil_socket_t fd, short what, void *arg)
{
	struct session *session = NULL;

	hosts_save();
	stolen_in_grace = false;
	refuse_revoked();
	/*
	 * A host that was left out may have connected before the eviction
	 * ended, so resend the evictions to all peers.
	 */
	while ((session = sessions_next(parent.sessions, session)) != NULL)
		eviction_store_send(session);
}

static void
begin_grace(void)
{
	if (grace == NULL)
		grace = timer_new(parent.base, end_grace, NULL);
	stolen_in_grace = true;
	event_after(grace, STOLEN_GRACE);
}

void
revocation_sweep(void)
{
	struct session *session = NULL;

	while ((session = sessions_next(parent.sessions, session)) != NULL)
		if (!admission_check(session, NULL))
			refuse_session(session);
	if (stolen_in_force() && parent.engine_started)
		refuse_version2();
}

/*
 * The grace period begun here only serves to refuse handshakes that are still
 * in progress.
 */
void
revocation_end_now(void)
{
	refuse_revoked();
	refuse_version2();
	begin_grace();
}

void
revocation_passwords_changed(void)
{
	if (!stolen_in_force())
		return;
	/* This keeps only the marks of passwords that we still accept. */
	stolen_mark(&(struct marks){0});
	if (stolen_in_force())
		return;
	known_hosts.changed = true;
	hosts_save();
	if (parent.base != NULL)
		begin_grace();
}
