/*
 * The direct peers: the addresses and host names that the operator gave, and
 * the addresses that the resolver found for the names.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/engine/mesh/dialer_internal.h"

/*
 * How long the addresses found for a host name are used, ms. This lets one
 * look-up serve all dials that waited for it.
 */
#define RESOLVE_FRESH 5000

static struct direct *direct_find(const struct dialer *dialer, uint32_t target);
static bool direct_parse(struct direct *direct, const char *text);
static uint64_t direct_tick(
    struct dialer *dialer, struct direct *direct, uint64_t now);

void
dialer_targets_free(struct dialer *dialer)
{
	struct direct *direct;

	while ((direct = TAILQ_FIRST(&dialer->directs)) != NULL) {
		TAILQ_REMOVE(&dialer->directs, direct, entry);
		free(direct);
	}
}

static struct direct *
direct_find(const struct dialer *dialer, uint32_t target)
{
	struct direct *direct;

	TAILQ_FOREACH(direct, &dialer->directs, entry) {
		if (direct->id == target)
			return direct;
	}
	return NULL;
}

static bool
direct_parse(struct direct *direct, const char *text)
{
	struct endpoint at;
	const char *colon, *error;
	size_t len;

	if (strlcpy(direct->text, text, sizeof(direct->text)) >=
	    sizeof(direct->text))
		return false;
	if (endpoint_parse(text, &at)) {
		direct->host[0] = '\0';
		direct->addrs[0] = at.addr;
		direct->naddrs = 1;
		direct->port = at.port;
		return true;
	}
	colon = strrchr(text, ':');
	direct->port = 0;
	if (colon != NULL) {
		direct->port = (uint16_t)strtonum(colon + 1, 1, 65535, &error);
		if (error != NULL)
			return false;
	}
	len = colon == NULL ? strlen(text) : (size_t)(colon - text);
	memcpy(direct->host, text, len);
	direct->host[len] = '\0';
	return len > 0;
}

int
dialer_target_add(
    struct dialer *dialer, uint32_t target, const char *text, uint64_t now)
{
	struct direct *direct;
	struct direct fresh = {.id = target,
	    .restart = true,
	    .try_at = now,
	    .interval = DIALER_FIRST,
	    .since = now};

	if (!direct_parse(&fresh, text))
		return -1;
	direct = direct_find(dialer, target);
	if (direct == NULL) {
		if (dialer->ndirects == MESH_TARGETS_MAX)
			return -1;
		direct = malloc(sizeof(*direct));
		if (direct == NULL)
			return -1;
		TAILQ_INSERT_TAIL(&dialer->directs, direct, entry);
		dialer->ndirects++;
	}
	fresh.entry = direct->entry;
	*direct = fresh;
	return 0;
}

void
dialer_target_remove(struct dialer *dialer, uint32_t target)
{
	struct direct *direct = direct_find(dialer, target);

	if (direct == NULL)
		return;
	TAILQ_REMOVE(&dialer->directs, direct, entry);
	dialer->ndirects--;
	free(direct);
}

size_t
dialer_target_count(const struct dialer *dialer)
{
	return dialer->ndirects;
}

size_t
dialer_targets_self(const struct dialer *dialer)
{
	const struct direct *direct;
	const struct attempt *attempt;
	struct endpoint at;
	size_t n = 0;

	TAILQ_FOREACH(direct, &dialer->directs, entry) {
		bool all = direct->naddrs > 0;

		at.port = direct->port != 0 ? direct->port : dialer->port;
		for (size_t i = 0; i < direct->naddrs; i++) {
			at.addr = direct->addrs[i];
			/*
			 * Skip loopback addresses, which /etc/hosts may have
			 * for the host's own name, and IPv6 addresses that we
			 * need not dial.
			 */
			if (direct->host[0] != '\0' &&
			    (ipaddr_is_loopback(at.addr) ||
				(direct->has_ipv4 && ipaddr_is_ipv6(at.addr))))
				continue;
			attempt = dialer_attempt_at(dialer, at);
			all = all && attempt != NULL &&
			    attempt->try_at == DIALER_NEVER;
		}
		n += all;
	}
	return n;
}

const char *
dialer_target_text(const struct dialer *dialer, size_t index)
{
	struct direct *direct;

	TAILQ_FOREACH(direct, &dialer->directs, entry) {
		if (index-- == 0)
			return direct->text;
	}
	return NULL;
}

void
dialer_resolved(struct dialer *dialer, uint32_t target,
    const struct ipaddr *addrs, size_t naddrs, const char *error, uint64_t now)
{
	struct direct *direct = direct_find(dialer, target);

	if (direct == NULL || !direct->resolving)
		return;
	direct->resolving = false;
	if (error == NULL && naddrs == 0)
		error = "no address";
	if (error != NULL) {
		if (direct->error[0] == '\0')
			direct->since = now;
		snprintf(direct->error, sizeof(direct->error), "%s", error);
		direct->try_at = dialer_back_off(&direct->interval, now);
	} else {
		direct->error[0] = '\0';
		direct->interval = DIALER_FIRST;
		if (naddrs > MESH_TARGET_ADDRS_MAX)
			naddrs = MESH_TARGET_ADDRS_MAX;
		memcpy(direct->addrs, addrs, naddrs * sizeof(*addrs));
		direct->naddrs = naddrs;
		direct->has_ipv4 = false;
		for (size_t i = 0; i < naddrs; i++)
			if (ipaddr_is_ipv4(addrs[i]) &&
			    !ipaddr_is_loopback(addrs[i]))
				direct->has_ipv4 = true;
		if (direct->has_ipv4)
			direct->ipv6_at = now + DIALER_IPV6_WAIT;
	}
	/*
	 * If the look-up failed, this lets us dial the addresses that the last
	 * successful one found.
	 */
	direct->usable_until = now + RESOLVE_FRESH;
}

void
dialer_look_up(struct dialer *dialer, struct direct *direct, uint64_t now)
{
	if (direct->resolving && now < direct->asked_at + DIALER_RESOLVE)
		return;
	direct->resolving = true;
	direct->asked_at = now;
	dialer->ops->resolve(dialer->arg, direct->id, direct->host);
}

/* Looks up a host that has no address yet. Returns when to call again. */
static uint64_t
direct_tick(struct dialer *dialer, struct direct *direct, uint64_t now)
{
	if (direct->host[0] == '\0' || direct->naddrs > 0)
		return DIALER_NEVER;
	if (direct->try_at <= now)
		dialer_look_up(dialer, direct, now);
	return direct->resolving ? direct->asked_at + DIALER_RESOLVE
				 : direct->try_at;
}

uint64_t
dialer_look_up_new(struct dialer *dialer, uint64_t now)
{
	struct direct *direct;
	uint64_t at, next = DIALER_NEVER;

	TAILQ_FOREACH(direct, &dialer->directs, entry) {
		at = direct_tick(dialer, direct, now);
		if (at < next)
			next = at;
	}
	return next;
}
