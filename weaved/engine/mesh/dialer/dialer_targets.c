/*
 * The targets: the addresses and host names that the operator gave, and
 * the addresses that the resolver found for the names.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/engine/mesh/dialer/dialer_internal.h"

/*
 * How long the addresses found for a host name are used, ms. This lets one
 * look-up serve all dials that waited for it.
 */
#define RESOLVE_FRESH 5000

void
dialer_targets_free(struct dialer *dialer)
{
	struct dialer_target *target;

	while ((target = TAILQ_FIRST(&dialer->targets)) != NULL) {
		TAILQ_REMOVE(&dialer->targets, target, entry);
		free(target);
	}
}

static struct dialer_target *
target_find(const struct dialer *dialer, uint32_t id)
{
	struct dialer_target *target;

	TAILQ_FOREACH(target, &dialer->targets, entry) {
		if (target->id == id)
			return target;
	}
	return NULL;
}

static bool
target_parse(struct dialer_target *target, const char *text)
{
	struct endpoint at;
	const char *colon, *error;
	size_t len;

	if (strlcpy(target->text, text, sizeof(target->text)) >=
	    sizeof(target->text))
		return false;
	if (endpoint_parse(text, &at)) {
		target->host[0] = '\0';
		target->addrs[0] = at.addr;
		target->naddrs = 1;
		target->port = at.port;
		return true;
	}
	colon = strrchr(text, ':');
	target->port = 0;
	if (colon != NULL) {
		target->port = (uint16_t)strtonum(colon + 1, 1, 65535, &error);
		if (error != NULL)
			return false;
	}
	len = colon == NULL ? strlen(text) : (size_t)(colon - text);
	memcpy(target->host, text, len);
	target->host[len] = '\0';
	return len > 0;
}

int
dialer_target_add(
    struct dialer *dialer, uint32_t id, const char *text, uint64_t now)
{
	struct dialer_target *target;
	struct dialer_target fresh = {.id = id,
	    .restart = true,
	    .try_at = now,
	    .interval = DIALER_BACKOFF_FIRST,
	    .since = now};

	if (!target_parse(&fresh, text))
		return -1;
	target = target_find(dialer, id);
	if (target == NULL) {
		if (dialer->ntargets == MESH_TARGETS_MAX)
			return -1;
		target = malloc(sizeof(*target));
		if (target == NULL)
			return -1;
		TAILQ_INSERT_TAIL(&dialer->targets, target, entry);
		dialer->ntargets++;
	}
	fresh.entry = target->entry;
	*target = fresh;
	return 0;
}

void
dialer_target_remove(struct dialer *dialer, uint32_t id)
{
	struct dialer_target *target = target_find(dialer, id);

	if (target == NULL)
		return;
	TAILQ_REMOVE(&dialer->targets, target, entry);
	dialer->ntargets--;
	free(target);
}

void
dialer_target_mark_added(struct dialer *dialer, uint32_t id)
{
	struct dialer_target *target = target_find(dialer, id);

	if (target != NULL)
		target->added = true;
}

bool
dialer_target_is_added(const struct dialer *dialer, uint32_t id)
{
	const struct dialer_target *target = target_find(dialer, id);

	return target != NULL && target->added;
}

/* Returns the target's i-th address, with our own port if it gives none. */
static struct endpoint
target_endpoint(
    const struct dialer *dialer, const struct dialer_target *target, size_t i)
{
	return (struct endpoint){
	    target->addrs[i], target->port != 0 ? target->port : dialer->port};
}

bool
dialer_target_address(
    const struct dialer *dialer, uint32_t id, size_t i, struct endpoint *at)
{
	const struct dialer_target *target = target_find(dialer, id);

	if (target == NULL || i >= target->naddrs)
		return false;
	*at = target_endpoint(dialer, target, i);
	return true;
}

size_t
dialer_target_count(const struct dialer *dialer)
{
	return dialer->ntargets;
}

size_t
dialer_count_self_targets(const struct dialer *dialer)
{
	const struct dialer_target *target;
	const struct attempt *attempt;
	struct endpoint at;
	size_t n = 0;

	TAILQ_FOREACH(target, &dialer->targets, entry) {
		bool all_self = target->naddrs > 0;

		for (size_t i = 0; i < target->naddrs; i++) {
			at = target_endpoint(dialer, target, i);
			/*
			 * Skip loopback addresses, which /etc/hosts may have
			 * for the host's own name, and IPv6 addresses that we
			 * need not dial.
			 */
			if (target->host[0] != '\0' &&
			    (ipaddr_is_loopback(at.addr) ||
				(target->has_ipv4 && ipaddr_is_ipv6(at.addr))))
				continue;
			attempt = dialer_attempt_at(dialer, at);
			all_self = all_self && attempt != NULL &&
			    attempt_is_self(attempt);
		}
		if (all_self)
			n++;
	}
	return n;
}

const char *
dialer_target_text(const struct dialer *dialer, size_t index)
{
	struct dialer_target *target;

	TAILQ_FOREACH(target, &dialer->targets, entry) {
		if (index-- == 0)
			return target->text;
	}
	return NULL;
}

void
dialer_resolved(struct dialer *dialer, uint32_t id, const struct ipaddr *addrs,
    size_t naddrs, const char *error, uint64_t now)
{
	struct dialer_target *target = target_find(dialer, id);

	if (target == NULL || !target->resolving)
		return;
	target->resolving = false;
	if (error == NULL && naddrs == 0)
		error = "no address";
	if (error != NULL) {
		if (target->error[0] == '\0')
			target->since = now;
		snprintf(target->error, sizeof(target->error), "%s", error);
		target->try_at = dialer_back_off(&target->interval, now);
	} else {
		target->error[0] = '\0';
		target->interval = DIALER_BACKOFF_FIRST;
		if (naddrs > MESH_TARGET_ADDRS_MAX)
			naddrs = MESH_TARGET_ADDRS_MAX;
		memcpy(target->addrs, addrs, naddrs * sizeof(*addrs));
		target->naddrs = naddrs;
		target->has_ipv4 = false;
		for (size_t i = 0; i < naddrs; i++)
			if (ipaddr_is_ipv4(addrs[i]) &&
			    !ipaddr_is_loopback(addrs[i]))
				target->has_ipv4 = true;
		if (target->has_ipv4)
			target->ipv6_at = now + DIALER_IPV6_WAIT;
	}
	/*
	 * If the look-up failed, this lets us dial the addresses that the last
	 * successful one found.
	 */
	target->usable_until = now + RESOLVE_FRESH;
}

void
dialer_lookup(struct dialer *dialer, struct dialer_target *target, uint64_t now)
{
	if (target->resolving && now < target->asked_at + DIALER_RESOLVE)
		return;
	target->resolving = true;
	target->asked_at = now;
	dialer->ops->resolve(dialer->arg, target->id, target->host);
}

/* Looks up a host that has no address yet. Returns when to call again. */
static uint64_t
target_tick(struct dialer *dialer, struct dialer_target *target, uint64_t now)
{
	if (target->host[0] == '\0' || target->naddrs > 0)
		return DIALER_NEVER;
	if (target->try_at <= now)
		dialer_lookup(dialer, target, now);
	return target->resolving ? target->asked_at + DIALER_RESOLVE
				 : target->try_at;
}

uint64_t
dialer_lookup_unresolved(struct dialer *dialer, uint64_t now)
{
	struct dialer_target *target;
	uint64_t at, next = DIALER_NEVER;

	TAILQ_FOREACH(target, &dialer->targets, entry) {
		at = target_tick(dialer, target, now);
		if (at < next)
			next = at;
	}
	return next;
}

void
dialer_remember(struct dialer *dialer, struct endpoint at, uint64_t peer)
{
	struct attempt *attempt = dialer_attempt_at(dialer, at);

	if (attempt != NULL)
		attempt->remembered = peer;
}

/*
 * Returns the peer that was last at this address, by the most recent evidence
 * that we have, or PEER_ID_UNKNOWN. "attempt" can be NULL.
 */
static uint64_t
last_peer(const struct attempt *attempt)
{
	if (attempt == NULL)
		return PEER_ID_UNKNOWN;
	if (attempt->peer != PEER_ID_UNKNOWN)
		return attempt->peer;
	if (attempt->established_peer != PEER_ID_UNKNOWN)
		return attempt->established_peer;
	return attempt->remembered;
}

void
dialer_targets_of(const struct dialer *dialer, uint64_t peer,
    struct endpoint at, uint32_t *ids, size_t max)
{
	const struct dialer_target *target;

	TAILQ_FOREACH(target, &dialer->targets, entry) {
		bool found = false, in_use = false;

		for (size_t i = 0; i < target->naddrs; i++) {
			const struct endpoint to =
			    target_endpoint(dialer, target, i);
			const struct attempt *attempt =
			    dialer_attempt_at(dialer, to);
			const uint64_t last = last_peer(attempt);

			if (attempt != NULL &&
			    (attempt->state == ATTEMPT_CONNECTED ||
				attempt->state == ATTEMPT_SUSPENDED))
				in_use = true;
			if (last != PEER_ID_UNKNOWN)
				found |= last == peer;
			else
				found |= endpoint_equal(to, at);
		}
		if (found && !in_use && max > 0) {
			*ids++ = target->id;
			max--;
		}
	}
}
