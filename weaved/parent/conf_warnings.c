/* Warns of a configuration or a password that is allowed, but unwise. */
#include "weaved/parent/keys/passwords.h"
#include "weaved/parent/parent_internal.h"

#define WEAK_BITS 80 /* warn of passwords with fewer bits of entropy */

void
parent_log_ignored(const char *name)
{
	log_warn("%s is set, but weaved ignores it", name);
}

static bool
parent_password_is_weak(enum password_kind kind)
{
	const struct keyring *keyring = passwords_keyring(kind);

	return keyring != NULL &&
	    password_bits(keyring_slot(keyring, 0).password) < WEAK_BITS;
}

/* Returns how the operator can replace the weak password. */
static const char *
parent_weak_advice(void)
{
	const struct settings *set = &parent.conf->set;
	/* This host may refuse a rotation over the mesh. */
	const bool by_hand = !set->mesh_rotation || set->nleaders > 0;

	if (parent_password_is_weak(PASSWORD_HARDENED))
		return by_hand
		    ? "to change it on each host, first run: weavectl password stage --hardened --generate"
		    : "run: weavectl password rotate --hardened --generate";
	if (set->kubernetes)
		return "run: kubectl weave password rotate";
	if (keyring_source(passwords_keyring(PASSWORD_COMMON))->origin ==
	    PASSWORD_ENVIRONMENT)
		return "restart all hosts with a long, random WEAVE_PASSWORD";
	return by_hand
	    ? "to change it on each host, first run: weavectl password stage --generate"
	    : "run: weavectl password rotate --generate";
}

/*
 * Reports a weak password. With protocol version 3, which allows only online
 * guessing, the severity is only "note".
 */
static void
parent_warn_weak(const struct settings *set)
{
	static struct finding_slot slot;
	struct reason why = {0};

	if (set->protocol != CONF_PROTOCOL_HARDENED &&
	    parent_password_is_weak(PASSWORD_COMMON))
		reason_set_cause(&why,
		    set->protocol == CONF_PROTOCOL_WEAVE ? CAUSE_WEAK_WEAVE
							 : CAUSE_WEAK_MIXED);
	else if (parent_password_is_weak(PASSWORD_HARDENED) ||
	    parent_password_is_weak(PASSWORD_COMMON))
		reason_set(&why, CAUSE_WEAK_PASSWORD, parent_weak_advice());
	finding_set(&slot, &why);
}

void
parent_update_warnings(void)
{
	static struct finding_slot no_policies, poor_password;
	const struct conf *conf = parent.conf;
	struct reason poor = {0};

	finding_set(&no_policies,
	    conf->set.expect_npc && !conf->set.kubernetes ? REASON(NO_POLICIES)
							  : REASON(NONE));
	if (conf->set.encryption == CONF_ENCRYPTION_NONE) {
		log_info("Encryption disabled");
		if (conf->set.strict_keys)
			parent_log_ignored("strict-keys");
		if (password_exists(conf))
			log_warn("the setting encryption is none, so weaved "
				 "ignores the password and encrypts nothing");
	} else {
		log_info(
		    "Encryption enabled, password from %s", passwords_source());
		parent_warn_weak(&conf->set);
	}
	passwords_check(&poor);
	finding_set(&poor_password, &poor);
}
