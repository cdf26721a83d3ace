#include "weavectl/setup/token_settings.h"

#include <jansson.h>

#include "common/files/membership.h"
#include "weavectl/client/settings.h"
#include "weavectl/setup/programs.h"

/* Returns true if these settings lack the range that the host once had. */
static bool
lacks_range(const struct service *service, const json_t *settings)
{
	struct membership_range used;

	return service_get(settings, token_keys[TOKEN_KEY_RANGE])[0] == '\0' &&
	    (membership_load_range(service->state_directory, &used) ||
		membership_has_ipam(service->state_directory));
}

/*
 * Returns true if a member's file may have lost the token's i-th setting. A
 * default is no sign of that, because hosts may differ. "running" has the
 * daemon's settings, or is NULL.
 */
static bool
may_have_lost(const struct service *service, const struct token *token,
    const json_t *running, size_t i)
{
	if (strcmp(service_get(running, token_keys[i]), token->values[i]) == 0)
		return true;
	return lacks_range(service, service->settings) &&
	    lacks_range(service, running);
}

bool
token_settings_restore(
    struct service *service, const struct token *token, bool connected)
{
	const char *configured =
	    service_get(service->settings, token_keys[TOKEN_KEY_RANGE]);
	json_t *running =
	    service->was_running ? settings_json(service->call) : NULL;
	const char *values[TOKEN_KEYS];
	struct membership_range used;

	for (size_t i = 0; i < TOKEN_KEYS; i++)
		values[i] =
		    token != NULL && may_have_lost(service, token, running, i)
		    ? token->values[i]
		    : "";
	json_decref(running);
	if (token != NULL && !connected)
		values[TOKEN_KEY_MESH] = token->values[TOKEN_KEY_MESH];
	if (membership_load_range(service->state_directory, &used)) {
		values[TOKEN_KEY_RANGE] = used.range;
		values[TOKEN_KEY_SUBNET] = used.subnet;
	}
	if (configured[0] != '\0' &&
	    strcmp(configured, values[TOKEN_KEY_RANGE]) != 0)
		values[TOKEN_KEY_SUBNET] = "";
	for (size_t i = 0; i < TOKEN_KEYS; i++)
		values[i] = service_unless_set(token_keys[i], values[i]);
	return service_set(service, token_keys, values, TOKEN_KEYS);
}

bool
token_settings_take(struct service *service, const struct token *token)
{
	const char *key = token_keys[TOKEN_KEY_SUBNET];
	const char *subnet = token->values[TOKEN_KEY_SUBNET];
	const char *values[TOKEN_KEYS];
	json_t *result;

	if (!service_drop_subnet(service, subnet))
		return false;
	for (size_t i = 0; i < TOKEN_KEYS; i++)
		values[i] = token->values[i];
	values[TOKEN_KEY_SUBNET] = service_unless_set(key, subnet);
	if (!service_set(service, token_keys, values, TOKEN_KEYS))
		return false;
	/* The operator's line may be intended, or left over. */
	result = programs_settings((const char *[]){NULL}, true);
	if (service_has_key(key) &&
	    strcmp(service_get(result, key), subnet) != 0)
		print_error(
		    "warning: " SERVICE_CONF
		    " sets %s to \"%s\", but the token %s%s. "
		    "Pods reach only their own subnet, so unless you want them apart, "
		    "give all hosts the same one, and restart weaved",
		    key, service_get(result, key),
		    subnet[0] != '\0' ? "has " : "does not", subnet);
	json_decref(result);
	return true;
}
